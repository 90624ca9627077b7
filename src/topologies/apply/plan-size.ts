import { ownSlots } from '../../core/model/cluster-facts';
import { countSlots } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { observedRole, type Shard, shardNodesOf, topologyStructure } from '../../core/model/topology';
import { type MasterSlots, type MovePlan, slotsByMaster } from '../slots/plans/moves';
import { DEFAULT_REBALANCE_THRESHOLD, planRebalance } from '../slots/plans/plan-migration';
import type { SizeStep } from './apply-plan';
import type { ApplyGoal } from './wanted-spec';

const wasLeaving = ({ unfinishedChange }: TopologySnapshot, { container }: NodeSnapshot): boolean =>
  unfinishedChange?.leaving.includes(container?.volumeName ?? '') ?? false;

/**
 * The nodes that an interrupted change was about to remove, and on which nothing depends anymore. They may be stopped or
 * partly forgotten, so their removal is finished whatever is wanted now.
 */
export function releasedNodes(topology: TopologySnapshot): NodeSnapshot[] {
  const neededNodes = topologyStructure(topology).shards.flatMap((shard) => {
    const { master } = shard;
    if (!master || !wasLeaving(topology, master)) return [];
    return topology.shape !== 'cluster' || ownSlots(master).length > 0
      ? shardNodesOf(shard).filter(observedRole)
      : [];
  });
  return topology.nodes.filter((node) => wasLeaving(topology, node) && !neededNodes.includes(node));
}

export function withoutReleased(topology: TopologySnapshot): TopologySnapshot {
  const released = releasedNodes(topology);
  return { ...topology, nodes: topology.nodes.filter((node) => !released.includes(node)) };
}

/** The moves that empty the leaving masters and give the others equal shares. */
export const planEqualShares = (
  masterSlots: readonly MasterSlots[],
  leaving: readonly NodeSnapshot[],
): MovePlan =>
  planRebalance(masterSlots, {
    kind: 'rebalance',
    weights: Object.fromEntries(leaving.map(({ id }) => [id, 0])),
    thresholdPercent: DEFAULT_REBALANCE_THRESHOLD,
    includeEmpty: true,
  });

/** The steps to the wanted size. Nodes are added before any is removed, and no slot moves twice. */
export function planSize(topology: TopologySnapshot, { wanted, coversField }: ApplyGoal): SizeStep[] {
  const { shards, sentinels } = topologyStructure(topology);
  const isCluster = wanted.shape === 'cluster';
  const masters = isCluster ? wanted.masters : shards.length;
  const replicas = isCluster ? wanted.replicasPerMaster : wanted.replicas;
  const ranked = [...shards].sort((a, b) => removalRank(topology, a) - removalRank(topology, b));
  const drained = ranked.slice(masters).flatMap(shardNodesOf);
  const steps: SizeStep[] = [];
  const leaving = [...drained];

  if (coversField(isCluster ? 'replicasPerMaster' : 'replicas'))
    for (const shard of ranked.slice(0, masters)) {
      const [master, ...currentReplicas] = shardNodesOf(shard);
      if (!master) continue;
      for (let i = currentReplicas.length; i < replicas; i++) steps.push({ kind: 'addReplica', master });
      leaving.push(...surplusNodes(currentReplicas, replicas, [master]));
    }

  const newMasters: MasterSlots[] = [];
  for (let i = shards.length; i < masters; i++) {
    steps.push({ kind: 'addShard', replicas });
    newMasters.push({ id: `new-${i}`, name: '', slots: [] });
  }
  if (masters !== shards.length || topology.unfinishedChange?.rebalance) {
    const plan = planEqualShares([...slotsByMaster(topology), ...newMasters], drained);
    if (plan.kind === 'move')
      steps.push({
        kind: 'moveSlots',
        slots: countSlots(plan.moves.flatMap(({ slots }) => slots)),
        masters,
        drained,
      });
  }

  if (wanted.shape === 'sentinel') {
    if (wanted.sentinels > sentinels.length)
      steps.push({ kind: 'addSentinels', count: wanted.sentinels - sentinels.length, quorum: wanted.quorum });
    leaving.push(...surplusNodes(sentinels, wanted.sentinels, []));
  }
  return leaving.length > 0 ? [...steps, { kind: 'remove', nodes: leaving }] : steps;
}

/** How readily a shard is removed: higher values leave first. Among equals, the newest shards leave. */
function removalRank(topology: TopologySnapshot, { master }: Shard): number {
  if (!master) return 0;
  return ownSlots(master).length === 0 ? 2 : Number(wasLeaving(topology, master));
}

/**
 * The nodes beyond a count. Nodes stay if they are in sync, on a machine of their own, and oldest, in this order of
 * priority.
 */
function surplusNodes(
  nodes: readonly NodeSnapshot[],
  count: number,
  stayingNodes: readonly NodeSnapshot[],
): NodeSnapshot[] {
  const penaltyOf = ({ answer, container }: NodeSnapshot, i: number): number => {
    const isCutOff =
      answer.kind === 'data' && answer.replication.role === 'replica' && answer.replication.link === 'down';
    const hasNeighbor = [...stayingNodes, ...nodes.slice(0, i)].some(
      (other) => other.container?.machine === container?.machine,
    );
    return 2 * Number(isCutOff) + Number(hasNeighbor);
  };
  return nodes
    .map((node, i) => ({ node, penalty: penaltyOf(node, i) }))
    .sort((a, b) => a.penalty - b.penalty)
    .slice(count)
    .map(({ node }) => node);
}
