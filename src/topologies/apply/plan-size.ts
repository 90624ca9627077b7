import { ownSlots } from '../../core/model/cluster-facts';
import { countSlots } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { membersOf, observedRole, type Shard, topologyStructure } from '../../core/model/topology';
import { type MasterSlots, type MovePlan, slotsByMaster } from '../slots/plans/moves';
import { DEFAULT_THRESHOLD, planRebalance } from '../slots/plans/plan-migration';
import type { SizeStep } from './apply-plan';
import type { Goal } from './wanted-spec';

const wasLeaving = ({ unfinishedChange }: TopologySnapshot, { container }: NodeSnapshot): boolean =>
  unfinishedChange?.leaving.includes(container?.volumeName ?? '') ?? false;

/**
 * The nodes that an interrupted change was about to remove, and on which nothing depends anymore. They may be stopped or
 * partly forgotten, so their removal is finished whatever is wanted now.
 */
export function releasedNodes(topology: TopologySnapshot): NodeSnapshot[] {
  const needed = topologyStructure(topology).shards.flatMap((shard) => {
    const { master } = shard;
    if (!master || !wasLeaving(topology, master)) return [];
    return topology.shape !== 'cluster' || ownSlots(master).length > 0
      ? membersOf(shard).filter(observedRole)
      : [];
  });
  return topology.nodes.filter((node) => wasLeaving(topology, node) && !needed.includes(node));
}

export function withoutReleased(topology: TopologySnapshot): TopologySnapshot {
  const released = releasedNodes(topology);
  return { ...topology, nodes: topology.nodes.filter((node) => !released.includes(node)) };
}

/** The moves that empty the leaving masters and give the others equal shares. */
export const planShares = (held: readonly MasterSlots[], leaving: readonly NodeSnapshot[]): MovePlan =>
  planRebalance(held, {
    kind: 'rebalance',
    weights: Object.fromEntries(leaving.map(({ id }) => [id, 0])),
    thresholdPercent: DEFAULT_THRESHOLD,
    includeEmpty: true,
  });

/** The steps to the wanted size. Nodes are added before any is removed, and no slot moves twice. */
export function planSize(topology: TopologySnapshot, { wanted, concerns }: Goal): SizeStep[] {
  const { shards, sentinels } = topologyStructure(topology);
  const isCluster = wanted.shape === 'cluster';
  const masters = isCluster ? wanted.masters : shards.length;
  const replicas = isCluster ? wanted.replicasPerMaster : wanted.replicas;
  const ranked = [...shards].sort((a, b) => dispensability(topology, a) - dispensability(topology, b));
  const drained = ranked.slice(masters).flatMap(membersOf);
  const steps: SizeStep[] = [];
  const leaving = [...drained];

  if (concerns(isCluster ? 'replicasPerMaster' : 'replicas'))
    for (const shard of ranked.slice(0, masters)) {
      const [master, ...present] = membersOf(shard);
      if (!master) continue;
      for (let i = present.length; i < replicas; i++) steps.push({ kind: 'addReplica', master });
      leaving.push(...surplus(present, replicas, [master]));
    }

  const empty: MasterSlots[] = [];
  for (let i = shards.length; i < masters; i++) {
    steps.push({ kind: 'addShard', replicas });
    empty.push({ id: `new-${i}`, name: '', slots: [] });
  }
  if (masters !== shards.length || topology.unfinishedChange?.rebalance) {
    const plan = planShares([...slotsByMaster(topology), ...empty], drained);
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
    leaving.push(...surplus(sentinels, wanted.sentinels, []));
  }
  return leaving.length > 0 ? [...steps, { kind: 'remove', nodes: leaving }] : steps;
}

/** Among equals, the newest shards leave. */
function dispensability(topology: TopologySnapshot, { master }: Shard): number {
  if (!master) return 0;
  return ownSlots(master).length === 0 ? 2 : Number(wasLeaving(topology, master));
}

/** The nodes beyond a number. Those stay that are in sync, on a machine of their own, and oldest, in this order. */
function surplus(
  nodes: readonly NodeSnapshot[],
  count: number,
  beside: readonly NodeSnapshot[],
): NodeSnapshot[] {
  const flaws = ({ answer, container }: NodeSnapshot, i: number): number => {
    const isCutOff =
      answer.kind === 'data' && answer.replication.role === 'replica' && answer.replication.link === 'down';
    const hasNeighbor = [...beside, ...nodes.slice(0, i)].some(
      (other) => other.container?.machine === container?.machine,
    );
    return 2 * Number(isCutOff) + Number(hasNeighbor);
  };
  return nodes
    .map((node, i) => ({ node, flaws: flaws(node, i) }))
    .sort((a, b) => a.flaws - b.flaws)
    .slice(count)
    .map(({ node }) => node);
}
