import { claimedSlotsOf, clusterPeersOf, clusterViewOf, myselfEntryOf } from '../../core/model/cluster-facts';
import { formatCount } from '../../core/model/format';
import { allSentinelViews, monitoredMasterName } from '../../core/model/health/node-health';
import { joinNames } from '../../core/model/node-names';
import type { NodeRef } from '../../core/model/node-ref';
import { majorityOf, quorumRemarks } from '../../core/model/sizes';
import { countSlots, formatSlots, type SlotRange } from '../../core/model/slot-ranges';
import type { SlotMove } from '../../core/model/slots/migration-progress';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  dataNodes,
  hostOf,
  mastersOf,
  observedRole,
  requireContainer,
  type Shard,
  shardNodesOf,
  slotOwningMasters,
  topologyStructure,
} from '../../core/model/topology';
import { singlePointOfFailureMachines } from '../create/placement';
import {
  createNodeCommandStep,
  type NodeCommandStep,
  setQuorumStep,
  toNodeRef,
} from '../failover/failover-plan';
import { findBestSuccessor } from '../failover/plan-failover';
import { findFailingOverSentinel } from '../nodes/shard-roles';
import { planSlotMoves } from '../slots/plans/plan-migration';
import { describeLastCopyLoss } from './last-copy';

/** A failover needs votes from a majority of the masters with slots. With fewer than three, losing one leaves none. */
const MIN_MASTERS = 3;

const impossibleRemoval = (why: Text): RemovalChoices => ({ kind: 'cannot', why });

const refuseWithoutSingleMaster = (masters: readonly NodeSnapshot[]): RemovalChoices =>
  impossibleRemoval(
    text('{0} nodes claim to be master, but there must be exactly one master', masters.length),
  );

const noReplicaRemark = ({ name }: NodeSnapshot): Text =>
  text('{0} will have no replica, so its data is lost if that node is lost', name);

function planClusterRemoval(snapshot: TopologySnapshot, node: NodeSnapshot): RemovalChoices {
  if (!snapshot.nodes.some((n) => n !== node && observedRole(n) !== undefined))
    return impossibleRemoval(text('No other cluster node is responding'));
  if (openSlots(snapshot).length > 0)
    return impossibleRemoval(text('Slots are being migrated, or were left open'));
  const shard = topologyStructure(snapshot).shards.find((s) => s.master === node);
  return shard ? planMasterRemoval(snapshot, node, shard) : planReplicaRemoval(snapshot, node);
}

function planReplicaRemoval(snapshot: TopologySnapshot, node: NodeSnapshot): RemovalChoices {
  const slots = reportedSlots(snapshot, node);
  if (slots.length > 0)
    return impossibleRemoval(
      text(
        '{0} is not responding and owns slots {1}: fail over to a replica first',
        node.name,
        formatSlots(slots),
      ),
    );
  const shard = topologyStructure(snapshot).shards.find((s) => s.replicas.includes(node));
  const otherReplicas = shard?.replicas.filter((r) => r !== node && observedRole(r) === 'replica') ?? [];
  const remarks = shard?.master && otherReplicas.length === 0 ? [noReplicaRemark(shard.master)] : [];
  return { kind: 'ways', plans: [clusterRemovalPlan(snapshot, [node], remarks)] };
}

function planMasterRemoval(snapshot: TopologySnapshot, node: NodeSnapshot, shard: Shard): RemovalChoices {
  const plans: NodeRemovalPlan[] = [];
  const successor = findBestSuccessor(shard, snapshot);
  if (successor && claimedSlotsOf(node).length > 0) {
    const remarks = shard.replicas.length > 1 ? [] : [noReplicaRemark(successor.node)];
    plans.push(
      withFailoverFirst(clusterRemovalPlan(snapshot, [node], remarks), node, toNodeRef(successor.node)),
    );
  }
  const drainPlan = planSlotMoves(snapshot, { kind: 'drain', from: node.id, includeEmpty: false });
  if (drainPlan.kind === 'cannot')
    return plans.length > 0 ? { kind: 'ways', plans } : impossibleRemoval(drainPlan.why);
  const moves = drainPlan.kind === 'move' ? drainPlan.moves : [];
  const planWithDrain = (removedNodes: readonly NodeSnapshot[]) => {
    const plan = clusterRemovalPlan(snapshot, removedNodes, fewMastersRemarks(snapshot, node));
    return {
      ...plan,
      slotMoves: moves,
      steps: [...moves.map((move) => drainStep(snapshot, node, move)), ...plan.steps],
    };
  };
  if (shard.replicas.length === 0)
    plans.push({ ...planWithDrain([node]), strategy: moves.length > 0 ? 'together' : 'leave' });
  else {
    if (shard.replicas.every((r) => observedRole(r) === 'replica'))
      plans.push(withReassignedReplicas(planWithDrain([node]), shard.replicas));
    plans.push({ ...planWithDrain([node, ...shard.replicas]), strategy: 'together' });
  }
  return { kind: 'ways', plans };
}

function withReassignedReplicas(plan: NodeRemovalPlan, replicas: readonly NodeSnapshot[]): NodeRemovalPlan {
  const steps = replicas.map((r) =>
    createNodeCommandStep(r, text('{0} follows one of the remaining masters', r.name), 'CLUSTER REPLICATE'),
  );
  const insertIndex = plan.steps.findIndex((s) => s.commands.length === 0);
  return {
    ...plan,
    strategy: 'repoint',
    replicasToReassign: replicas.map(toNodeRef),
    steps: [...plan.steps.slice(0, insertIndex), ...steps, ...plan.steps.slice(insertIndex)],
  };
}

function drainStep(
  { nodes }: TopologySnapshot,
  node: NodeSnapshot,
  { to, slots }: SlotMove,
): NodeCommandStep {
  const target = nodes.find((n) => n.id === to)?.name ?? to;
  return createNodeCommandStep(
    node,
    text('{0} slots move to {1}', formatCount(countSlots(slots)), target),
    formatSlots(slots),
  );
}

function fewMastersRemarks(snapshot: TopologySnapshot, node: NodeSnapshot): Text[] {
  const remainingMasters = slotOwningMasters(snapshot).filter((n) => n !== node);
  return remainingMasters.length >= MIN_MASTERS
    ? []
    : [
        text(
          '{0} masters are left: with fewer than 3, the cluster cannot fail over automatically when a master fails',
          remainingMasters.length,
        ),
      ];
}

function clusterRemovalPlan(
  snapshot: TopologySnapshot,
  removedNodes: readonly NodeSnapshot[],
  remarks: readonly Text[],
): NodeRemovalPlan {
  const ids = removedNodes.flatMap((n) => clusterViewOf(n)?.myId ?? []);
  const names = joinNames(removedNodes);
  const otherNodes = snapshot.nodes.filter((n) => !removedNodes.includes(n) && observedRole(n) !== undefined);
  const forgetStep = {
    what: text('Each of the {0} other nodes forgets {1}', otherNodes.length, names),
    node: otherNodes[0]?.name ?? '',
    commands: ids.length > 0 ? ids.map((id) => `CLUSTER FORGET ${id}`) : ['CLUSTER FORGET'],
  };
  return basicRemovalPlan(snapshot, removedNodes, {
    steps: [forgetStep],
    remarks: [...remarks, text('For 60 s, the other nodes do not let {0} rejoin the cluster', names)],
  });
}

/** The last steps of every removal: stop the servers, make the others forget them (`steps`), remove containers and volumes. */
function basicRemovalPlan(
  snapshot: TopologySnapshot,
  removedNodes: readonly NodeSnapshot[],
  { steps, remarks }: Pick<NodeRemovalPlan, 'steps' | 'remarks'>,
): NodeRemovalPlan {
  const stopSteps = removedNodes.map((removedNode) =>
    createNodeCommandStep(removedNode, text('{0} is stopped', removedNode.name)),
  );
  const deleteSteps = removedNodes.map((removedNode) =>
    createNodeCommandStep(
      removedNode,
      text(
        'Container {0} and its volume are removed, including the data',
        requireContainer(removedNode).name,
      ),
    ),
  );
  const [node] = removedNodes;
  if (!node) throw new RangeError('nobody leaves');
  return {
    strategy: 'leave',
    node: toNodeRef(node),
    nodesToRemove: removedNodes.map(toNodeRef),
    successor: undefined,
    slotMoves: [],
    replicasToReassign: [],
    newQuorum: undefined,
    steps: [...stopSteps, ...steps, ...deleteSteps],
    remarks: [...remarks, ...unresponsiveNodeRemarks(snapshot, removedNodes)],
  };
}

/** Makes each responding sentinel monitor the master anew, one after another. */
function sentinelForgetSteps(
  snapshot: TopologySnapshot,
  removedNodes: readonly NodeSnapshot[],
): NodeCommandStep[] {
  const masterName = monitoredMasterName(snapshot);
  const names = joinNames(removedNodes);
  const commands = [`SENTINEL REMOVE ${masterName}`, `SENTINEL MONITOR ${masterName} …`];
  return snapshot.nodes
    .filter((n) => observedRole(n) === 'sentinel' && !removedNodes.includes(n))
    .map((s) =>
      createNodeCommandStep(
        s,
        text('{0} forgets {1} and rediscovers the others', s.name, names),
        ...commands,
      ),
    );
}

/** Remarks about remaining nodes that do not respond. They will still know the removed node when they come back. */
function unresponsiveNodeRemarks({ nodes }: TopologySnapshot, removedNodes: readonly NodeSnapshot[]): Text[] {
  const names = joinNames(removedNodes);
  return nodes
    .filter((n) => observedRole(n) === undefined && !removedNodes.includes(n))
    .map((n) => text('{0} is not responding, so it will still list {1} when it comes back', n.name, names));
}

/** The ways to remove a data node from a replication or Sentinel topology. */
function planDataNodeRemoval(snapshot: TopologySnapshot, node: NodeSnapshot): RemovalChoices {
  const masters = mastersOf(snapshot);
  if (masters.length !== 1) return refuseWithoutSingleMaster(masters);
  const otherDataNodes = dataNodes(snapshot).filter((n) => n !== node && observedRole(n) !== undefined);
  const basePlan = basicRemovalPlan(snapshot, [node], {
    steps: sentinelForgetSteps(snapshot, [node]),
    remarks:
      otherDataNodes.length > 1
        ? []
        : [text('No replica will be left, so the data will be on only one node')],
  });
  if (masters[0] !== node) return { kind: 'ways', plans: [basePlan] };
  const [shard] = topologyStructure(snapshot).shards;
  const successor = shard && findBestSuccessor(shard, snapshot);
  if (!successor)
    return impossibleRemoval(text('{0} is the master, and no replica can take over from it', node.name));
  return { kind: 'ways', plans: [withFailoverFirst(basePlan, node, toNodeRef(successor.node))] };
}

interface IpAndPort {
  readonly ip: string | undefined;
  readonly port: number;
}

/**
 * Whether a node that we created is the one that others list at an address. Podman does not tell the address of a stopped
 * container. The port is enough then, as no two nodes that we create have the same.
 */
export const matchesListedAddress = (node: IpAndPort, listed: IpAndPort): boolean =>
  node.port === listed.port && (node.ip === undefined || node.ip === listed.ip);

/** The slots that others list for a node that does not answer itself. */
function reportedSlots({ nodes }: TopologySnapshot, node: NodeSnapshot): readonly SlotRange[] {
  const address = { ip: hostOf(node), port: node.port };
  return (
    nodes.flatMap(clusterPeersOf).find((p) => matchesListedAddress(address, p) && p.slots.length > 0)
      ?.slots ?? []
  );
}

/** Plans how a node can be removed from a topology, or says why it cannot. Pure. */
export function planNodeRemoval(snapshot: TopologySnapshot, nodeId: string): RemovalChoices {
  const node = snapshot.nodes.find((n) => n.id === nodeId);
  if (!node) return impossibleRemoval(text('This node no longer exists.'));
  const why = removalObstacle(snapshot);
  if (why) return impossibleRemoval(why);
  const removal = planByRole(snapshot, node);
  if (removal.kind === 'cannot') return removal;
  const loss = describeLastCopyLoss(snapshot, node);
  const plans = removal.plans.map((plan) => ({
    ...plan,
    lastCopyLoss: loss,
    remarks: [...(loss ? [loss] : []), ...plan.remarks, ...machineFailureRemarks(snapshot, plan)],
  }));
  return { kind: 'ways', plans };
}

function planByRole(snapshot: TopologySnapshot, node: NodeSnapshot): RemovalChoices {
  if (snapshot.shape === 'cluster') return planClusterRemoval(snapshot, node);
  return node.intendedRole === 'sentinel'
    ? planSentinelRemoval(snapshot, node)
    : planDataNodeRemoval(snapshot, node);
}

/**
 * Warns if a removal leaves a whole shard, or too many of the nodes that vote on a failover, on one machine of a Swarm.
 * Where too few nodes are left for any failover, other remarks say so.
 */
function machineFailureRemarks(
  snapshot: TopologySnapshot,
  {
    nodesToRemove: removedNodes,
    replicasToReassign: repointed,
    successor,
    newQuorum: quorum,
  }: NodeRemovalPlan,
): Text[] {
  const isStaying = (node: NodeSnapshot) => ![...removedNodes, ...repointed].some(({ id }) => id === node.id);
  const newSinglePointsOfFailure = (
    before: readonly NodeSnapshot[],
    after: readonly NodeSnapshot[],
    neededBefore = 1,
    neededAfter = 1,
  ) => {
    if (after.length <= neededAfter) return [];
    const existingSinglePoints = singlePointOfFailureMachines(before, neededBefore);
    return singlePointOfFailureMachines(after, neededAfter).filter(
      (machine) => !existingSinglePoints.includes(machine),
    );
  };
  const { shards, sentinels } = topologyStructure(snapshot);
  const isCluster = snapshot.shape === 'cluster';
  const voters = isCluster ? slotOwningMasters(snapshot) : sentinels;
  const promoted = snapshot.nodes.filter(({ id }) => isCluster && id === successor?.id);
  const nodesByShard = shards.map(shardNodesOf);
  const remainingVoters = [...voters.filter(isStaying), ...promoted];
  const currentQuorum = Math.max(0, ...allSentinelViews(snapshot).map(({ view }) => view.quorum));
  const votesBefore = Math.max(majorityOf(voters.length), currentQuorum);
  const votesAfter = Math.max(majorityOf(remainingVoters.length), quorum ?? currentQuorum);
  const machines = new Set([
    ...newSinglePointsOfFailure(voters, remainingVoters, votesBefore, votesAfter),
    ...nodesByShard.flatMap((nodes) => newSinglePointsOfFailure(nodes, nodes.filter(isStaying))),
  ]);
  return [...machines].map((machine) =>
    text('Afterwards, the other machines cannot take over if machine {0} fails', machine),
  );
}

/**
 * Whether a node that has not fully joined may have the only copy of some data: it has become master, or its master does
 * not respond. Pure.
 * @param port identifies the node: a stopped one has no address, and no two nodes that we create have the same port
 */
export function mayHaveLastDataCopy({ shape, nodes }: TopologySnapshot, port: number): boolean {
  const masters = nodes.filter((n) => observedRole(n) === 'master');
  if (shape !== 'cluster' || masters.length === 0) return masters.length === 0;
  const views = nodes.flatMap((n) => clusterViewOf(n) ?? []);
  const respondingMasterIds = new Set(masters.map((m) => myselfEntryOf(m)?.id));
  return views.some(({ peers }) => {
    const nodeEntry = peers.find((p) => p.port === port);
    const slotOwner =
      nodeEntry?.masterId === undefined ? nodeEntry : peers.find((p) => p.id === nodeEntry.masterId);
    return slotOwner !== undefined && slotOwner.slots.length > 0 && !respondingMasterIds.has(slotOwner.id);
  });
}

function removalObstacle(snapshot: TopologySnapshot): Text | undefined {
  const { name, origin, state, joiningNodes: joining = [] } = snapshot;
  if (origin !== 'created')
    return text('{0} was not created by this extension, so its nodes cannot be removed here', name);
  if (state !== 'complete') return text('{0} is incomplete', name);
  if (joining.length > 0)
    return text('{0} is still being added. First finish adding it, or remove it', joinNames(joining));
  const failingOverSentinel = findFailingOverSentinel(snapshot);
  return failingOverSentinel === undefined
    ? undefined
    : text('{0} is already failing over', failingOverSentinel);
}

/**
 * How a node is removed.
 *
 * - `leave`: nothing depends on it.
 * - `failover`: a replica becomes master first.
 * - `repoint`: its slots move to other masters first, and its replicas then follow other masters.
 * - `together`: its slots move to other masters first, and its replicas are removed with it.
 */
export type RemovalStrategy = 'leave' | 'failover' | 'repoint' | 'together';

/** Everything that a removal will do, as plain data. */
export interface NodeRemovalPlan {
  readonly strategy: RemovalStrategy;
  readonly node: NodeRef;
  /** All nodes to be removed, starting with the selected one. */
  readonly nodesToRemove: readonly NodeRef[];
  /** The replica that becomes master first. */
  readonly successor: NodeRef | undefined;
  /** Slots to move first. */
  readonly slotMoves: readonly SlotMove[];
  /** Replicas of its shard that will follow other masters. */
  readonly replicasToReassign: readonly NodeRef[];
  /** New quorum for the remaining sentinels; undefined: unchanged. */
  readonly newQuorum: number | undefined;
  readonly steps: readonly NodeCommandStep[];
  /** Set if it may delete the last copy of some data, which the user has to accept. Also the first remark. */
  readonly lastCopyLoss?: Text | undefined;
  /** Facts that the user should know, one sentence each. */
  readonly remarks: readonly Text[];
}

/** The possible ways, least intrusive first, or the reason why there are none. */
type RemovalChoices =
  | { readonly kind: 'ways'; readonly plans: readonly NodeRemovalPlan[] }
  | { readonly kind: 'cannot'; readonly why: Text };

/** The ways to remove a sentinel. */
function planSentinelRemoval(snapshot: TopologySnapshot, node: NodeSnapshot): RemovalChoices {
  const otherSentinels = snapshot.nodes.filter((n) => n.intendedRole === 'sentinel' && n.id !== node.id);
  if (otherSentinels.length === 0)
    return impossibleRemoval(
      text('{0} is the last sentinel: the master would no longer be monitored', node.name),
    );
  const masters = mastersOf(snapshot);
  if (masters.length !== 1) return refuseWithoutSingleMaster(masters);
  const currentQuorum = Math.max(0, ...allSentinelViews(snapshot).map(({ view }) => view.quorum));
  const quorum = quorumAfterRemoval(currentQuorum, otherSentinels.length + 1);
  const forgetSteps = sentinelForgetSteps(snapshot, [node]);
  const quorumSteps = otherSentinels.map((s) => setQuorumStep(s, monitoredMasterName(snapshot), quorum));
  const plan = basicRemovalPlan(snapshot, [node], {
    steps: [...forgetSteps, ...(quorum === currentQuorum ? [] : quorumSteps)],
    remarks: quorumRemarks(otherSentinels.length, quorum),
  });
  return { kind: 'ways', plans: [{ ...plan, newQuorum: quorum === currentQuorum ? undefined : quorum }] };
}

/** A quorum that was a majority stays one. Any other quorum stays the same, up to the number of sentinels. */
function quorumAfterRemoval(quorum: number, countBefore: number): number {
  const countAfter = countBefore - 1;
  return quorum === majorityOf(countBefore) ? majorityOf(countAfter) : Math.min(quorum, countAfter);
}

/** A removal that starts with a failover to a replica. */
function withFailoverFirst(
  basePlan: NodeRemovalPlan,
  node: NodeSnapshot,
  successor: NodeRef,
): NodeRemovalPlan {
  const failoverStep = createNodeCommandStep(
    successor,
    text('{0} fails over to {1} without losing a write', node.name, successor.name),
  );
  return { ...basePlan, strategy: 'failover', successor, steps: [failoverStep, ...basePlan.steps] };
}
