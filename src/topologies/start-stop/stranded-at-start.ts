/** After an interrupted slot move, a master may have keys in slots that it does not own. Newer servers delete those as they start. */

import { formatCount } from '../../core/model/format';
import { versionOf } from '../../core/model/images/server-version';
import type { OperationContext } from '../../core/model/operation-context';
import { serverFacts } from '../../core/model/parse/info';
import { includesSlot } from '../../core/model/slot-ranges';
import { keySlotOfBytes } from '../../core/model/slots/key-slot';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { dataNodes, isUp } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { backUpNode } from '../backup/create-backup';
import { infoOf, scanKeys } from '../compare-data/keyspace';
import { explained } from '../nodes/node-handle';
import type { Remark } from '../nodes/remark';
import { DELETES_STRANDED_KEYS } from '../nodes/stranded-keys';
import { settleAll } from '../nodes/wait';
import { clusterViewOf } from './newest-copy/find-shards';
import { ShardReader } from './newest-copy/shard-reader';

/**
 * Backs up those of the starting cluster masters that would delete keys. Their files are read only while some node has an
 * open slot.
 * @throws Failure, Cancelled
 */
export async function backUpStrandedKeys(
  monitor: NodeControl,
  topology: TopologySnapshot,
  starting: readonly NodeSnapshot[],
  operation: OperationContext,
): Promise<Remark[]> {
  if (topology.shape !== 'cluster' || starting.every(isUp)) return [];
  const nodes = dataNodes(topology).filter(({ container }) => container);
  const views = await settleAll(nodes.map((node) => clusterViewOf(monitor, topology, node)));
  if (views.every((view) => !view?.open.length)) return [];
  const remarks: Remark[] = [];
  for (const [i, node] of nodes.entries()) {
    const view = views[i];
    const self = view?.peers.find(({ flags }) => flags.includes('myself'));
    if (!view || !self?.flags.includes('master') || isUp(node) || !starting.some(({ id }) => id === node.id))
      continue;
    const isOwn = (slot: number): boolean =>
      includesSlot(self.slots, slot) || view.open.some((open) => open.slot === slot);
    const reader = new ShardReader(monitor, topology, { nodes: [node], named: undefined }, operation);
    try {
      const server = await reader.loaded(node);
      const version = server && versionOf(serverFacts(await infoOf(server, 'server')));
      if (!server || (version && !DELETES_STRANDED_KEYS.start(version))) continue;
      let stranded = 0;
      for await (const { keys } of scanKeys(server, operation.signal))
        stranded += keys.filter((key) => !isOwn(keySlotOfBytes(key))).length;
      if (stranded === 0) continue;
      const { name } = await backUpNode(monitor, topology, node, operation, server);
      const what = text(
        '{0} had keys in slots that it does not own, which its server deletes when it starts (keys: {1}). They are in the backup “{2}”.',
        node.name,
        formatCount(stranded),
        name,
      );
      remarks.push({ node: node.id, what, isAboutData: true });
    } catch (error) {
      throw explained(text('{0} could not be checked', node.name), error);
    } finally {
      await reader.close();
    }
  }
  return remarks;
}
