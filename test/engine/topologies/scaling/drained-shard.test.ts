import { expect, onTestFinished, test } from 'vitest';
import { Cancelled, requireTopologyExists } from '../../../../src/core/model/failure';
import type { OperationContext } from '../../../../src/core/model/operation-context';
import { parseInfo } from '../../../../src/core/model/parse/info';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { shardNodesOf, topologyStructure } from '../../../../src/core/model/topology';
import { proposeApply } from '../../../../src/topologies/apply/apply';
import { applyRequestForFields } from '../../../../src/topologies/apply/requested-changes';
import type { RemovalStrategy } from '../../../../src/topologies/scaling/plan-removal';
import { proposeNodeRemovals } from '../../../../src/topologies/scaling/scaling';
import { waitUntilTopologyReady } from '../../../../src/topologies/up/bring-up';
import { AppFixture } from '../../../fixtures/app-fixture';
import { work } from '../../../fixtures/fixture';
import { fill } from '../../../fixtures/slot-data';
import { harm, UNHARMED } from '../../../fixtures/slot-moves';
import { onEveryServer } from '../../../fixtures/variants';

const lab = new AppFixture();
const { app } = lab;

const shardsOf = (id: string): NodeSnapshot[][] =>
  topologyStructure(lab.get(id)).shards.map((shard) => [...shardNodesOf(shard)]);

const removeLastShard = (id: string, way: RemovalStrategy, operation: OperationContext = work()) =>
  requireTopologyExists(
    proposeNodeRemovals(app, lab.get(id), shardsOf(id).at(-1)?.[0]?.name ?? '', way)[0],
  ).run(operation);

/** How many full synchronizations the masters that stay have served during an action. */
async function fullSyncsDuring(id: string, act: () => Promise<unknown>): Promise<number> {
  const { nodes } = lab.get(id);
  const count = async (node: NodeSnapshot): Promise<number> =>
    Number(parseInfo(String(await lab.run(node, 'INFO', 'stats'))).get('sync_full'));
  const before = new Map(await Promise.all(nodes.map(async (one) => [one.id, await count(one)] as const)));
  await act();
  let served = 0;
  for (const one of lab.get(id).nodes) served += (await count(one)) - (before.get(one.id) ?? 0);
  return served;
}

const SETTING = 'cluster-allow-replica-migration';

const settingsOf = (nodes: readonly NodeSnapshot[]): Promise<unknown[]> =>
  Promise.all(nodes.map(async (one) => String(await lab.run(one, 'CONFIG', 'GET', SETTING)).split(',')[1]));

onEveryServer('redis:8.0', (image) => {
  test('the nodes of a shard that is removed copy no data, except a replica that gets a new master', async () => {
    const topology = await lab.create(await lab.spec('cluster', image, { masters: 6 }));
    const { id } = topology;
    await fill(lab.monitor, topology, 1);
    expect.soft(await fullSyncsDuring(id, () => removeLastShard(id, 'together')), 'together').toBe(0);
    const shrink = await proposeApply(app, lab.get(id), applyRequestForFields({ masters: 4 }), work());
    expect.soft(await fullSyncsDuring(id, () => shrink.run(work())), 'apply').toBe(0);
    expect.soft(await fullSyncsDuring(id, () => removeLastShard(id, 'repoint')), 'repoint').toBe(1);
    expect(new Set(await settingsOf(lab.get(id).nodes))).toEqual(new Set(['yes']));
    expect(await harm(lab, id, 1)).toEqual(UNHARMED);
  });

  test('a canceled removal sets back what it changed, and a shard that keeps the setting still fails over', {
    tags: ['release'],
  }, async () => {
    const topology = await lab.create(await lab.spec('cluster', image, { masters: 4, nodeTimeoutMs: 2000 }));
    const { id } = topology;
    await fill(lab.monitor, topology, 1);
    const shard = requireTopologyExists(shardsOf(id).at(-1));
    const [master, replica] = [requireTopologyExists(shard[0]), requireTopologyExists(shard[1])];
    await lab.run(replica, 'CONFIG', 'SET', SETTING, 'no');
    const canceling = new AbortController();
    onTestFinished(app.migrations.onChange(() => canceling.abort()));
    await expect(removeLastShard(id, 'together', { ...work(), signal: canceling.signal })).rejects.toThrow(
      Cancelled,
    );
    expect(await settingsOf(shard)).toEqual(['yes', 'no']);

    // This is what a process leaves that is killed while the slots move.
    await lab.run(master, 'CONFIG', 'SET', SETTING, 'no');
    await lab.run(replica, 'CLUSTER', 'FAILOVER');
    await lab.see(id, 'swapped roles', 30_000, (now) =>
      topologyStructure(now).shards.some(
        (one) => one.master?.id === replica.id && one.replicas[0]?.id === master.id,
      ),
    );
    await waitUntilTopologyReady(app, lab.get(id), work());
    await requireTopologyExists(proposeNodeRemovals(app, lab.get(id), replica.name, 'together')[0]).run(
      work(),
    );
    expect(await harm(lab, id, 1)).toEqual(UNHARMED);
  });
});
