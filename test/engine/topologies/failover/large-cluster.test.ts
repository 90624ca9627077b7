import { expect, test } from 'vitest';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { work } from '../../../fixtures/fixture';
import { headOf } from '../../../fixtures/shards';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';

const { fixture, create } = topologiesPerTest();

test('a failover succeeds in a cluster of 15 masters, where most nodes seldom hear from the old master', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  // More ports than a block has: these are above all blocks (lab/port-blocks.ts).
  const t = await create('cluster', 'redis:8.0', { masters: 15, nodeTimeoutMs: 60_000, firstPort: 22_650 });
  const { from } = await runFailover({ monitor: fixture.monitor, operation: work() }, t.id, headOf(t).id);
  expect(from).toBe(headOf(t).name);
});
