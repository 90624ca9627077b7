import { expect, test } from 'vitest';
import { NEVER } from '../../../../src/core/model/operation-context';
import { checkRunning, checkTopology } from '../../../../src/topologies/verify/verify-topology';

test('a topology without nodes is not running', () => {
  expect(checkRunning({ nodes: [] }).outcome).toBe('failed');
});

test.each(['replication', 'sentinel', 'cluster'] as const)(
  'no check of a %s topology passes without a node to ask',
  async (shape) => {
    const checks = await checkTopology({ shape, name: 'shop' }, [], 0, NEVER);
    expect(new Set(checks.map(({ outcome }) => outcome))).toEqual(new Set(['failed']));
  },
);
