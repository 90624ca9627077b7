import { expect, test } from 'vitest';
import { outageOf } from '../../../../../src/core/model/health/outage';
import { findConfirmedOutage, OutageLog } from '../../../../../src/core/monitor/history/outage-log';
import { replication, withNode } from '../../../../page/snapshots/replication';
import { stopped } from '../../../../page/snapshots/states';

const GAP_MS = 4000;

test('an outage lasts from the failure to the recovery, and is kept for five minutes', () => {
  const log = new OutageLog();
  log.observe(undefined, 1000, GAP_MS);
  for (const now of [2000, 3000]) log.observe({ since: 1500 }, now, GAP_MS);
  for (const now of [4000, 5000, 304_000]) log.observe(undefined, now, GAP_MS);
  expect(log.periods).toEqual([[1500, 4000]]);
  log.observe(undefined, 305_000, GAP_MS);
  expect(log.periods).toEqual([]);
});

test('an outage covers neither a time when all was well nor one when nobody looked', () => {
  const log = new OutageLog();
  log.observe(undefined, 9000, GAP_MS);
  log.observe({ since: 1000 }, 10_000, GAP_MS);
  log.observe(undefined, 60_000, GAP_MS);
  expect(log.periods).toEqual([[9000, 10_000]]);
});

test('a stopped master is recorded, but not one that was asked just after it had handed over', () => {
  const down = { ...withNode(replication(), 'cache-6379', stopped), spec: undefined };
  expect(findConfirmedOutage(down)?.lostMaster?.name).toBe('cache-6379');
  const demoted = withNode(replication(), 'cache-6379', (n) => ({
    ...n,
    pollResult: down.nodes[1]?.pollResult ?? n.pollResult,
  }));
  expect(outageOf({ ...demoted, spec: undefined })).toBeDefined();
  expect(findConfirmedOutage({ ...demoted, spec: undefined })).toBeUndefined();
});
