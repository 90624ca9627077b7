import { isOrphanedReplica, replicaChainDepths } from '../../src/core/model/health/replica-chains';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { observedRole, type Shard, shardMasterOf } from '../../src/core/model/topology';
import { el, type VNode } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { replicationArrows } from './links';
import { nodeCard } from './node-card';

/**
 * The cards of masters and their replicas, with the arrows between them. Each replica is indented beneath its source.
 * @param order the same nodes in the order shown; by default, each follows the node that it replicates
 */
export function shardNodeCards(
  shards: readonly Shard[],
  context: RenderContext,
  order?: readonly NodeSnapshot[],
): VNode {
  const depths = new Map(shards.flatMap((shard) => [...replicaChainDepths(shard, context.snapshot)]));
  const rows = order ?? [...depths.keys()];
  const masters = shards.map((shard) => shardMasterOf(shard, context.snapshot));
  // A master that has just failed keeps its place.
  const isShownAsMaster = (node: NodeSnapshot): boolean =>
    masters.includes(node) || (node === rows[0] && !observedRole(node));
  const indentOf = (node: NodeSnapshot): number =>
    (depths.get(node) ?? 0) + (isOrphanedReplica(node, context.snapshot) ? 0 : 1);
  const indents = new Map(rows.map((node) => [node, isShownAsMaster(node) ? 0 : indentOf(node)]));
  return el(
    'div',
    { key: 'branch', class: 'branch', css: { '--cards': `${rows.length}` } },
    ...replicationArrows(indents, shards, context),
    el('ul', { key: 'nodes' }, ...rows.map((node) => nodeCard(node, context, indents.get(node)))),
  );
}
