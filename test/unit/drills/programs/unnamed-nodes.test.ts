import { expect, test } from 'vitest';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { withoutNodeConnections } from '../../../../src/drills/programs/sampled/node-connections';
import { client } from './looks';

const sentinelAt = (ip: string) =>
  ({ intendedRole: 'sentinel', container: { ip, state: 'running' } }) as NodeSnapshot;
const unnamed = (host: string, command = 'publish') => client({ name: '', library: '', host, command });
const link = (kind: string, host = '127.0.0.1') => client({ name: `sentinel-1a2b3c4d-${kind}`, host });

test('an unnamed publisher at the address of a sentinel is left out, but not a writer there or a publisher elsewhere', () => {
  const programs = [unnamed('10.0.0.5', 'set'), unnamed('10.0.0.1')];
  expect(withoutNodeConnections([unnamed('10.0.0.5'), ...programs], [sentinelAt('10.0.0.5')])).toEqual(
    programs,
  );
});

test('on the loopback address, an unnamed publisher is left out only if a sentinel lacks a connection', () => {
  const nodes = [sentinelAt('127.0.0.1')];
  expect(withoutNodeConnections([link('pubsub'), unnamed('127.0.0.1')], nodes)).toEqual([link('pubsub')]);
  const all = [link('pubsub'), link('cmd'), unnamed('127.0.0.1')];
  expect(withoutNodeConnections(all, nodes)).toEqual(all);
});

test('an unnamed publisher at the address of a sentinel that has both of its connections is a program', () => {
  const all = [link('pubsub', '10.0.0.5'), link('cmd', '10.0.0.5'), unnamed('10.0.0.5')];
  expect(withoutNodeConnections(all, [sentinelAt('10.0.0.5')])).toEqual(all);
});

test('at the address of a data node, a connection that logs in is left out, but not a publisher or a subscriber', () => {
  const replica = {
    intendedRole: 'replica',
    container: { ip: '10.0.0.6', state: 'running' },
  } as NodeSnapshot;
  const programs = [unnamed('10.0.0.6', 'publish'), unnamed('10.0.0.6', 'subscribe')];
  expect(withoutNodeConnections([unnamed('10.0.0.6', 'auth'), ...programs], [replica])).toEqual(programs);
});
