import { expect, test } from 'vitest';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import {
  checkContainersRunning,
  runReadinessChecks,
} from '../../../../src/topologies/verify/verify-topology';

test('a topology without nodes is not running', () => {
  expect(checkContainersRunning({ nodes: [] }).outcome).toBe('failed');
});

test.each(['replication', 'sentinel', 'cluster'] as const)(
  'no check of a %s topology passes without a node to ask',
  async (shape) => {
    const checks = await runReadinessChecks({ shape, name: 'shop' }, [], 0, NEVER_ABORTED);
    expect(new Set(checks.map(({ outcome }) => outcome))).toEqual(new Set(['failed']));
  },
);
