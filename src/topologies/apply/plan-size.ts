import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { countSlots } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { observedRole, type Shard, shardNodesOf, topologyStructure } from '../../core/model/topology';
import { type MasterSlots, type SlotMovePlan, slotsByMaster } from '../slots/plans/moves';
import { DEFAULT_REBALANCE_THRESHOLD_PERCENT, planRebalance } from '../slots/plans/plan-migration';
import type { ResizeStep } from './apply-plan';
import type { ApplyGoal } from './wanted-spec';

const wasBeingRemoved = ({ unfinishedChange }: TopologySnapshot, { container }: NodeSnapshot): boolean =>
  unfinishedChange?.leaving.includes(container?.volumeName ?? '') ?? false;

/**
 * The nodes that an interrupted change was about to remove, and on which nothing depends anymore. They may be stopped or
 * partly forgotten, so their removal is finished whatever is wanted now.
 */
export function nodesPendingRemoval(topology: TopologySnapshot): NodeSnapshot[] {
  const neededNodes = topologyStructure(topology).shards.flatMap((shard) => {
    const { master } = shard;
    if (!master || !wasBeingRemoved(topology, master)) return [];
    return topology.shape !== 'cluster' || claimedSlotsOf(master).length > 0
      ? shardNodesOf(shard).filter(observedRole)
      : [];
  });
  return topology.nodes.filter((node) => wasBeingRemoved(topology, node) && !neededNodes.includes(node));
}

export function withoutNodesPendingRemoval(topology: TopologySnapshot): TopologySnapshot {
  const pendingNodes = nodesPendingRemoval(topology);
  return { ...topology, nodes: topology.nodes.filter((node) => !pendingNodes.includes(node)) };
}

/** The moves that empty the leaving masters and give the others equal shares. */
export const planEqualSlotShares = (
  masterSlots: readonly MasterSlots[],
  leavingMasters: readonly NodeSnapshot[],
): SlotMovePlan =>
  planRebalance(masterSlots, {
    kind: 'rebalance',
    weights: Object.fromEntries(leavingMasters.map(({ id }) => [id, 0])),
    thresholdPercent: DEFAULT_REBALANCE_THRESHOLD_PERCENT,
    includeEmpty: true,
  });

/** The steps to the wanted size. Nodes are added before any is removed, and no slot moves twice. */
export function planResizeSteps(
  topology: TopologySnapshot,
  { wantedSpec: wanted, coversField }: ApplyGoal,
): ResizeStep[] {
  const { shards, sentinels } = topologyStructure(topology);
  const isCluster = wanted.shape === 'cluster';
  const masters = isCluster ? wanted.masters : shards.length;
  const replicas = isCluster ? wanted.replicasPerMaster : wanted.replicas;
  const shardsByKeepPriority = [...shards].sort(
    (a, b) => removalRank(topology, a) - removalRank(topology, b),
  );
  const drainedNodes = shardsByKeepPriority.slice(masters).flatMap(shardNodesOf);
  const steps: ResizeStep[] = [];
  const leavingNodes = [...drainedNodes];

  if (coversField(isCluster ? 'replicasPerMaster' : 'replicas'))
    for (const shard of shardsByKeepPriority.slice(0, masters)) {
      const [master, ...currentReplicas] = shardNodesOf(shard);
      if (!master) continue;
      for (let i = currentReplicas.length; i < replicas; i++) steps.push({ kind: 'addReplica', master });
      leavingNodes.push(...surplusNodes(currentReplicas, replicas, [master]));
    }

  const newMasters: MasterSlots[] = [];
  for (let i = shards.length; i < masters; i++) {
    steps.push({ kind: 'addShard', replicas });
    newMasters.push({ id: `new-${i}`, name: '', slots: [] });
  }
  if (masters !== shards.length || topology.unfinishedChange?.rebalance) {
    const plan = planEqualSlotShares([...slotsByMaster(topology), ...newMasters], drainedNodes);
    if (plan.kind === 'move')
      steps.push({
        kind: 'moveSlots',
        slots: countSlots(plan.moves.flatMap(({ slots }) => slots)),
        masters,
        drainedMasters: drainedNodes,
      });
  }

  if (wanted.shape === 'sentinel') {
    if (wanted.sentinels > sentinels.length)
      steps.push({ kind: 'addSentinels', count: wanted.sentinels - sentinels.length, quorum: wanted.quorum });
    leavingNodes.push(...surplusNodes(sentinels, wanted.sentinels, []));
  }
  return leavingNodes.length > 0 ? [...steps, { kind: 'remove', nodes: leavingNodes }] : steps;
}

/** How readily a shard is removed: higher values leave first. Among equals, the newest shards leave. */
function removalRank(topology: TopologySnapshot, { master }: Shard): number {
  if (!master) return 0;
  return claimedSlotsOf(master).length === 0 ? 2 : Number(wasBeingRemoved(topology, master));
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
  const penaltyOf = ({ pollResult, container }: NodeSnapshot, i: number): number => {
    const isCutOff =
      pollResult.kind === 'data' &&
      pollResult.replication.role === 'replica' &&
      pollResult.replication.linkStatus === 'down';
    const sharesMachine = [...stayingNodes, ...nodes.slice(0, i)].some(
      (other) => other.container?.machine === container?.machine,
    );
    return 2 * Number(isCutOff) + Number(sharesMachine);
  };
  return nodes
    .map((node, i) => ({ node, penalty: penaltyOf(node, i) }))
    .sort((a, b) => a.penalty - b.penalty)
    .slice(count)
    .map(({ node }) => node);
}
