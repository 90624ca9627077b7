import { chainDepths, isAstray } from '../../src/core/model/health/replica-chains';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { leaderOf, observedRole, type Shard } from '../../src/core/model/topology';
import { el, type VNode } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { links } from './links';
import { nodeCard } from './node-card';

/**
 * The cards of masters and their replicas, with the arrows between them. Each replica is indented beneath its source.
 * @param order the same nodes in the order shown; by default, each follows the node that it replicates
 */
export function shardRows(shards: readonly Shard[], scene: Scene, order?: readonly NodeSnapshot[]): VNode {
  const depths = new Map(shards.flatMap((shard) => [...chainDepths(shard, scene.snapshot)]));
  const rows = order ?? [...depths.keys()];
  const leaders = shards.map((shard) => leaderOf(shard, scene.snapshot));
  // A master that has just failed keeps its place.
  const isHead = (node: NodeSnapshot): boolean =>
    leaders.includes(node) || (node === rows[0] && !observedRole(node));
  const indentOf = (node: NodeSnapshot): number =>
    (depths.get(node) ?? 0) + (isAstray(node, scene.snapshot) ? 0 : 1);
  const indents = new Map(rows.map((node) => [node, isHead(node) ? 0 : indentOf(node)]));
  return el(
    'div',
    { key: 'branch', class: 'branch', css: { '--cards': `${rows.length}` } },
    ...links(indents, shards, scene),
    el('ul', { key: 'nodes' }, ...rows.map((node) => nodeCard(node, scene, indents.get(node)))),
  );
}
