import { describe, expect, test } from 'vitest';
import {
  hottestSlots,
  isSlotStats,
  readSlotStats,
  slotRatesPerSecond,
  supportsSlotStats,
  UNKNOWN_SLOT_VALUE,
} from '../../../../src/core/model/slots/slot-stats';
import type { PollResult, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { parsePageCall } from '../../../../src/protocol-calls';
import { master, observed, topology } from '../../../fixtures/offline/observed';

function read(reply: unknown): unknown[] {
  const put: unknown[] = [];
  readSlotStats(reply, (...what) => put.push(what));
  return put;
}

describe('CLUSTER SLOT-STATS', () => {
  test('a reply with only key counts, the default of Valkey 9.1, is parsed', () => {
    expect(
      read([
        [12182, ['key-count', 3]],
        [12183, ['key-count', 0]],
      ]),
    ).toEqual([
      ['keys', 12182, 3],
      ['keys', 12183, 0],
    ]);
  });
  test('with cluster-slot-stats-enabled, CPU time is parsed, and network bytes of both directions are added', () => {
    const stats = ['key-count', 1, 'cpu-usec', 94, 'network-bytes-in', 84, 'network-bytes-out', 14];
    expect(read([[12182, stats]])).toEqual([
      ['keys', 12182, 1],
      ['cpu', 12182, 94],
      ['network', 12182, 98],
    ]);
  });
  test('a malformed reply gives no statistics', () => {
    for (const reply of [null, 'OK', [1, 2], [['x', ['key-count', 1]]], [[1, ['key-count', 'many']]]]) {
      expect(read(reply)).toEqual([]);
    }
  });
});

test('rates per second are unknown for slots whose counter fell or was not reported', () => {
  expect(slotRatesPerSecond([100, 50, UNKNOWN_SLOT_VALUE, 7], [400, 20, 9, 7], 3000)).toEqual([
    100,
    UNKNOWN_SLOT_VALUE,
    UNKNOWN_SLOT_VALUE,
    0,
  ]);
  expect(slotRatesPerSecond([1], [2], 0)).toEqual([UNKNOWN_SLOT_VALUE]);
});

test('the hottest slots are listed highest first, without idle or unknown ones', () => {
  const numbers = [0, 5, UNKNOWN_SLOT_VALUE, 9, 1, 9, 0];
  expect(hottestSlots(numbers, 3)).toEqual([
    { slot: 3, value: 9 },
    { slot: 5, value: 9 },
    { slot: 1, value: 5 },
  ]);
  expect(hottestSlots([0, UNKNOWN_SLOT_VALUE], 3)).toEqual([]);
});

describe('which servers count per slot', () => {
  const clusterOf = (product: 'redis' | 'valkey', version: string): TopologySnapshot => {
    const answer = master() as Extract<PollResult, { kind: 'data' }>;
    const server = { ...answer.server, product, version };
    return topology('cluster', [observed(0, { ...answer, server })]);
  };
  test.each([
    ['redis', '8.0.2', false],
    ['redis', '8.2.0', true],
    ['redis', '10.0.1', true],
    ['valkey', '7.2.5', false],
    ['valkey', '8.0.1', true],
    ['valkey', '9.1.2', true],
  ] as const)('%s %s: %s', (product, version, counts) => {
    expect(supportsSlotStats(clusterOf(product, version))).toBe(counts);
  });
  test('a topology that is not a cluster has no slot statistics', () => {
    expect(supportsSlotStats({ ...clusterOf('valkey', '9.1.2'), shape: 'replication' })).toBe(false);
  });
});

test('a malformed message with slot statistics is refused', () => {
  const numbers = new Array(16384).fill(0);
  const mastersWithoutStats = [{ node: 'a', why: 'b' }];
  expect(isSlotStats({ at: 1, metrics: { keys: numbers }, mastersWithoutStats })).toBe(true);
  for (const broken of [
    undefined,
    {},
    { at: 1, metrics: { keys: [1] }, mastersWithoutStats },
    { at: 1, metrics: { heat: numbers }, mastersWithoutStats },
    { at: 1, metrics: {}, mastersWithoutStats: [null] },
    { at: 1, metrics: { keys: [...numbers.slice(1), 'x'] }, mastersWithoutStats },
  ]) {
    expect(isSlotStats(broken)).toBe(false);
  }
});

test('the page’s call for slot statistics is accepted', () => {
  expect(parsePageCall({ name: 'slotStats', node: 'ignored' })).toEqual({ name: 'slotStats' });
});
