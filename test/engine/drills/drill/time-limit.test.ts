// @module-tag release
// A program that only knows the first master's address stays with it, so a drill would wait for it as long as it may.
import { expect, test } from 'vitest';
import { cli, succeed } from '../../../fixtures/command-line';
import { quickFailover } from '../../../fixtures/fixture';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { startLogging } from '../programs/own-log';

const { create } = topologiesPerTest();

async function drillWithin(timeout: string, ...options: string[]) {
  const { name } = await create('sentinel', 'redis:8.0', {
    ...quickFailover(1000),
    replicas: 1,
    clients: 'host',
  });
  const variables = JSON.parse(await succeed('env', name, '--json'));
  await startLogging([{ name: 'stuck', library: 'ioredis', fixed: true }], variables);
  const { code, stdout, stderr } = await cli(
    '--timeout',
    timeout,
    'drill',
    name,
    '--fault',
    'freeze',
    '--hold',
    '5m',
    '--json',
    ...options,
  );
  expect(stderr).toBe('');
  return { code, ...JSON.parse(stdout) };
}

test('a hold ends in time for the topology to recover, and the program is not said to have hung', async () => {
  expect(await drillWithin('40s')).toMatchObject({
    code: 0,
    recovered: true,
    programs: [{ name: 'stuck', hung: false, cutShort: true }],
    notes: [expect.stringContaining('was cut short')],
  });
}, 120_000);

test('a program that could still pass is waited for, and the recovery that this leaves no time for is unknown', async () => {
  expect(await drillWithin('20s', '--max-program-outage', '1m')).toMatchObject({
    code: 1,
    programs: [{ name: 'stuck', hung: false, cutShort: true }],
    expectations: [
      { failure: expect.stringContaining('it is unknown whether the topology recovered') },
      { failure: expect.stringContaining('ended too early to tell') },
    ],
  });
}, 120_000);
