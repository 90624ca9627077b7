import { expect, test } from 'vitest';
import type { Answer, NodeSnapshot } from '../../../src/domain/snapshot';
import { mayHaveTheOnlyCopy } from '../../../src/operations/failover/keep-newest-copy';
import { master, observed, replica, topology } from '../../fixtures/offline/observed';

const withKeys = (answer: Answer): Answer =>
  answer.kind === 'data' ? { ...answer, server: { ...answer.server, keys: 5 } } : answer;
const silent: Answer = { kind: 'unreachable', since: 1, reason: 'timeout', cause: 'no reply' };
const notRunning: Answer = { kind: 'notRunning', since: 1 };
const paused = observed(0, notRunning, { container: { state: 'paused' } });
const stopped = observed(1, notRunning, { container: { state: 'exited' } });
const first = (node: NodeSnapshot, ...others: NodeSnapshot[]) =>
  mayHaveTheOnlyCopy({ node, topology: topology('replication', [node, ...others]) });

test('a node that runs but does not respond may have the only copy of the data', () => {
  expect(first(observed(0, silent), stopped)).toBe(true);
  expect(first(paused, stopped)).toBe(true);
  expect(first(paused, observed(1, replica(0)))).toBe(true);
});

test('a node does not have the only copy if another one has keys, or if it has none itself', () => {
  expect(first(paused, observed(1, withKeys(replica(0))))).toBe(false);
  expect(first(observed(0, master()), stopped)).toBe(false);
  expect(first(observed(0, withKeys(master())), stopped)).toBe(true);
});

test('a server without replicas is a cache', () => {
  expect(first(observed(0, withKeys(master())))).toBe(false);
});
