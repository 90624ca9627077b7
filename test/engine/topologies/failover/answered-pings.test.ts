import { afterAll, expect, test } from 'vitest';
import { pauseContainer, unpauseContainer } from '../../../../src/core/docker/containers/containers';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import type { NodeConnection } from '../../../../src/core/redis/connection';
import { verifyBusPingsAnswered } from '../../../../src/topologies/failover/cluster-failover';
import { createNodeHandles } from '../../../../src/topologies/nodes/node-handle';
import { Fixture } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

test('a link that is listed as connected does not count until its ping is answered', async () => {
  const topology = await fixture.create(await fixture.spec('cluster', 'redis:8.0', { replicasPerMaster: 0 }));
  const [sender, silent] = await createNodeHandles(fixture.monitor, topology);
  if (!sender || !silent) throw new Error('too few nodes');
  // Stands for a node that answers us, but not yet its peers.
  const id = await silent.connection.run(['CLUSTER', 'MYID']);
  const receiver = { connection: { run: async () => id } as unknown as NodeConnection };
  await pauseContainer(await fixture.engine(), silent.containerId);
  await expect
    .poll(() => sender.connection.run(['CLUSTER', 'NODES']), { timeout: 20_000 })
    .toMatch(new RegExp(`${id} \\S+ \\S+ - [1-9]\\d+ \\d+ \\d+ connected`));
  expect((await verifyBusPingsAnswered([sender], [receiver], 0, NEVER_ABORTED)).evidence).toEqual([
    expect.stringContaining('no pong'),
  ]);
  await unpauseContainer(await fixture.engine(), silent.containerId);
  expect((await verifyBusPingsAnswered([sender], [receiver], 20_000, NEVER_ABORTED)).outcome).toBe('passed');
}, 90_000);
