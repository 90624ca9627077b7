import { chainDepths, isOrphanedReplica } from '../../src/core/model/health/replica-chains';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { observedRole, type Shard, shardMasterOf } from '../../src/core/model/topology';
import { el, type VNode } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { replicationArrows } from './links';
import { nodeCard } from './node-card';

/**
 * The cards of masters and their replicas, with the arrows between them. Each replica is indented beneath its source.
 * @param order the same nodes in the order shown; by default, each follows the node that it replicates
 */
export function shardRows(
  shards: readonly Shard[],
  scene: PageScene,
  order?: readonly NodeSnapshot[],
): VNode {
  const depths = new Map(shards.flatMap((shard) => [...chainDepths(shard, scene.snapshot)]));
  const rows = order ?? [...depths.keys()];
  const leaders = shards.map((shard) => shardMasterOf(shard, scene.snapshot));
  // A master that has just failed keeps its place.
  const isHead = (node: NodeSnapshot): boolean =>
    leaders.includes(node) || (node === rows[0] && !observedRole(node));
  const indentOf = (node: NodeSnapshot): number =>
    (depths.get(node) ?? 0) + (isOrphanedReplica(node, scene.snapshot) ? 0 : 1);
  const indents = new Map(rows.map((node) => [node, isHead(node) ? 0 : indentOf(node)]));
  return el(
    'div',
    { key: 'branch', class: 'branch', css: { '--cards': `${rows.length}` } },
    ...replicationArrows(indents, shards, scene),
    el('ul', { key: 'nodes' }, ...rows.map((node) => nodeCard(node, scene, indents.get(node)))),
  );
}
