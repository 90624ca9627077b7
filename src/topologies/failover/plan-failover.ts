import { clusterViewOf } from '../../core/model/cluster-facts';
import { areAllNodesStopped } from '../../core/model/container-capabilities';
import {
  hasAllWritesOf,
  haveComparableOffsets,
  overwriteBackupRemarks,
  shareReplicationHistory,
  wasLinkedToMasterLaterThan,
} from '../../core/model/copies/compare-replies';
import { Failure } from '../../core/model/failure';
import { formatBytes } from '../../core/model/format';
import { allSentinelViews, monitoredMasterName } from '../../core/model/health/node-health';
import { fullSyncState } from '../../core/model/health/replica-progress';
import { joinNames } from '../../core/model/node-names';
import { isLoadingData } from '../../core/model/poll-results/poll-results';
import { isMajority, majorityOf } from '../../core/model/sizes';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  findNodeAt,
  keyCountOf,
  lagBytes,
  masterOf,
  observedRole,
  refusesOurPassword,
  replicationOffsetOf,
  type Shard,
  sentinelNodes,
  slotOwningMasters,
  topologyStructure,
} from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { singlePointOfFailureMachines } from '../create/placement';
import { writePauseMethodOf } from '../nodes/pause-commands';
import { findFailingOverSentinel, shardOfNode } from '../nodes/shard-roles';
import {
  createNodeCommandStep,
  displayedSaveRoleCommand,
  type FailoverCandidate,
  type FailoverPlan,
  findNodeByRef,
  type NodeCommandStep,
  PROMOTE_COMMAND,
  type PromoteMethod,
  type PromotionPlan,
  planRoleSwitchSteps,
  type RoleSwitchPlan,
  replicaOfCommand,
  toNodeRef,
} from './failover-plan';
import { refWithMasterAddress } from './master-address';

/** The replicas of a shard, the best successor first. Those that cannot take over come last, with the reason. */
export function rankFailoverCandidates(shard: Shard, snapshot: TopologySnapshot): FailoverCandidate[] {
  return shard.replicas
    .filter((n) => n.intendedRole !== 'sentinel')
    .map((node) => ({
      node,
      lagBytes: lagBytes(node, snapshot),
      unfitReason: describeUnfitReason(node, shard, snapshot),
    }))
    .sort(
      (a, b) =>
        Number(a.unfitReason !== undefined) - Number(b.unfitReason !== undefined) ||
        Number(hasZeroReplicaPriority(a.node)) - Number(hasZeroReplicaPriority(b.node)) ||
        (a.lagBytes ?? Number.MAX_SAFE_INTEGER) - (b.lagBytes ?? Number.MAX_SAFE_INTEGER) ||
        replicationOffsetOf(b.node) - replicationOffsetOf(a.node),
    );
}

/** The replica that takes over if the user does not choose one, among those that fit; undefined if there is none. */
export const findBestSuccessor = (
  shard: Shard,
  snapshot: TopologySnapshot,
  isEligible: (node: NodeSnapshot) => boolean = () => true,
): FailoverCandidate | undefined =>
  rankFailoverCandidates(shard, snapshot).find(
    ({ node, unfitReason }) => !unfitReason && !hasZeroReplicaPriority(node) && isEligible(node),
  );

/** `replica-priority 0` means that this replica becomes master only if a user chooses it. */
export const hasZeroReplicaPriority = ({ pollResult }: NodeSnapshot): boolean =>
  pollResult.kind === 'data' &&
  pollResult.replication.role === 'replica' &&
  pollResult.replication.priority === 0;

function describeUnfitReason(node: NodeSnapshot, shard: Shard, snapshot: TopologySnapshot): Text | undefined {
  if (node.pollResult.kind === 'unreachable' && node.pollResult.reason === 'loading')
    return text('{0} is loading its data', node.name);
  if (node.pollResult.kind !== 'data') return text('{0} is not responding', node.name);
  const { replication } = node.pollResult;
  if (replication.role !== 'replica' || !shard.master) return undefined;
  if (masterOf(node, snapshot)?.id !== shard.master.id)
    return text('{0} does not replicate {1} directly', node.name, shard.master.name);
  if (replication.syncInProgress && fullSyncState(node, snapshot) !== 'unlisted')
    return text('{0} is still synchronizing', node.name);
  if (replication.linkStatus === 'down')
    return text('the replication link from {0} to its master is down', node.name);
  return undefined;
}

/** Whether more than half of the masters with slots answer. Otherwise no replica can be elected. */
function isMasterMajorityResponding(snapshot: TopologySnapshot): boolean {
  const { shards } = topologyStructure(snapshot);
  const respondingCount = shards.filter((s) => s.master && observedRole(s.master) === 'master').length;
  return isMajority(respondingCount, shards.length);
}

/**
 * Plans the handover of a master to a replica, or says why it is not possible and what can be done instead. Pure: the
 * plan depends on the snapshot alone, so it can be shown before it is carried out.
 * @param nodeId the replica to promote, or the master to hand over to its most up-to-date replica
 */
export function planFailover(snapshot: TopologySnapshot, nodeId?: string): FailoverPlan {
  const shard = shardOfNode(snapshot, nodeId);
  if (!shard)
    return impossibleFailover(
      text('Specify which master of {0} to fail over, or one of that master’s replicas', snapshot.name),
    );
  return planShardFailover(snapshot, shard, nodeId);
}

/** {@link planFailover} for a given shard. */
export function planShardFailover(snapshot: TopologySnapshot, shard: Shard, nodeId?: string): FailoverPlan {
  if (!shard.master) {
    const passwordRefusingNodes = shard.replicas.filter(refusesOurPassword);
    if (passwordRefusingNodes.length > 0)
      return impossibleFailover(describePasswordNeeded(passwordRefusingNodes));
    const chosenReplica = shard.replicas.find((r) => r.id === nodeId && observedRole(r) === 'replica');
    const possiblePromotions = planPromotions(snapshot, shard, chosenReplica);
    const emptyReplica =
      possiblePromotions.length === 0 &&
      (chosenReplica ? [chosenReplica] : shard.replicas).find(awaitsFirstSync);
    return {
      kind: 'cannot',
      why: emptyReplica
        ? text('{0} has not received any data from its master yet', emptyReplica.name)
        : text('The master is unavailable, so a planned failover is not possible'),
      promotions: possiblePromotions,
    };
  }
  // A replica does not know about open slots. As master it would report migrated keys as missing instead of redirecting
  // clients to the node that has them.
  if (hasOpenSlots(shard.master))
    return impossibleFailover(
      text('{0} has partly migrated slots: finish or undo the migration first', shard.master.name),
    );
  const rankedCandidates = rankFailoverCandidates(shard, snapshot);
  const chosenCandidate = rankedCandidates.find((c) => c.node.id === nodeId) ?? rankedCandidates[0];
  if (!chosenCandidate) return impossibleFailover(text('{0} has no replica', shard.master.name));
  if (chosenCandidate.unfitReason) return impossibleFailover(chosenCandidate.unfitReason);
  if (chosenCandidate.node.id !== nodeId && hasZeroReplicaPriority(chosenCandidate.node))
    return impossibleFailover(
      text('{0} has replica-priority 0: it becomes master only if you choose it', chosenCandidate.node.name),
    );
  if (snapshot.shape === 'cluster' && !isMasterMajorityResponding(snapshot))
    return {
      kind: 'cannot',
      why: text('Most masters of the cluster are not responding, so no replica can be elected'),
      promotions: planPromotions(snapshot, shard, chosenCandidate.node),
    };
  const obstacle =
    snapshot.shape === 'sentinel' ? describeSentinelObstacle(snapshot, shard.master) : undefined;
  return obstacle
    ? impossibleFailover(obstacle)
    : planRoleSwitch(snapshot, shard, shard.master, chosenCandidate.node);
}

const hasOpenSlots = (master: NodeSnapshot): boolean => (clusterViewOf(master)?.open.length ?? 0) > 0;

/** @throws Failure if slots are being migrated from or to this master */
export function assertNoOpenSlots(master: NodeSnapshot, topology: TopologySnapshot): void {
  if (!hasOpenSlots(master)) return;
  const what = text('{0} has partly migrated slots: finish or undo the migration first', master.name);
  throw new Failure(what, { remedies: ['finishMigration'], remedyTargetId: topology.id });
}

const describePasswordNeeded = (passwordRefusingNodes: readonly NodeSnapshot[]): Text =>
  text(
    '{0} cannot be queried without a password: use {1}',
    joinNames(passwordRefusingNodes),
    userActionTitle('enterPassword'),
  );

const impossibleFailover = (why: Text): FailoverPlan => ({ kind: 'cannot', why, promotions: [] });

function planRoleSwitch(
  snapshot: TopologySnapshot,
  shard: Shard,
  master: NodeSnapshot,
  successor: NodeSnapshot,
): FailoverPlan {
  const pauseMethod = snapshot.shape === 'cluster' ? 'server' : writePauseMethodOf(master);
  if (!pauseMethod)
    return impossibleFailover(text('{0} is too old: it does not support REPLICAOF', master.name));
  const sentinels = sentinelNodes(snapshot);
  const otherReplicas = shard.replicas.filter((r) => r.id !== successor.id);
  const isResponding = (n: NodeSnapshot) => n.pollResult.kind === 'data' || n.pollResult.kind === 'sentinel';
  const unresponsiveNodes = [...otherReplicas, ...sentinels].filter((n) => !isResponding(n)).map(toNodeRef);
  const roles = {
    method: failoverMethodFor(snapshot),
    pauseMethod,
    master: toNodeRef(master),
    to: refWithMasterAddress(snapshot, successor),
    otherReplicas: otherReplicas.filter(isResponding).map(toNodeRef),
    sentinels: sentinels.filter(isResponding).map(toNodeRef),
    unresponsiveNodes,
  } as const;
  return {
    kind: 'failover',
    ...roles,
    steps: planRoleSwitchSteps(roles, monitoredMasterName(snapshot), displayedSaveRoleCommand(snapshot)),
    consequences: [
      ...describeConsequences(snapshot, roles),
      ...mastersPerMachineWarnings(snapshot, master, successor),
    ],
  };
}

function failoverMethodFor(snapshot: TopologySnapshot): RoleSwitchPlan['method'] {
  if (snapshot.shape === 'cluster') return 'clusterFailover';
  if (snapshot.shape === 'replication') return 'switch';
  return allSentinelViews(snapshot).some((v) => v.view.otherSentinels.length > 0) ? 'announce' : 'monitor';
}

/** Describes what prevents the sentinels from agreeing on a new master, if anything does. */
function describeSentinelObstacle(snapshot: TopologySnapshot, master: NodeSnapshot): Text | undefined {
  const views = allSentinelViews(snapshot);
  const passwordRefusingNodes = sentinelNodes(snapshot).filter(refusesOurPassword);
  if (passwordRefusingNodes.length > 0 && passwordRefusingNodes.length >= views.length)
    return describePasswordNeeded(passwordRefusingNodes);
  if (views.length === 0) return text('No sentinel is responding');
  const failingOverSentinel = findFailingOverSentinel(snapshot);
  if (failingOverSentinel !== undefined) return text('{0} is already failing over', failingOverSentinel);
  // One sentinel may know the master by name, and another by its IP address.
  const reportedMasterIds = views.map(
    ({ view: { masterIp, masterPort } }) =>
      findNodeAt(snapshot, masterIp, masterPort)?.id ?? `${masterIp}:${masterPort}`,
  );
  if (new Set(reportedMasterIds).size > 1) return text('The sentinels disagree about the master');
  const knownSentinelCount = Math.max(...views.map((v) => v.view.otherSentinels.length + 1));
  if (!isMajority(views.length, knownSentinelCount))
    return text(
      'Only {0} of {1} sentinels are responding, which is not a majority',
      views.length,
      knownSentinelCount,
    );
  const runId = master.pollResult.kind === 'data' && master.pollResult.server.runId;
  return reportedMasterIds[0] === master.id || views[0]?.view.masterRunId === runId
    ? undefined
    : text('The sentinels report a different master');
}

function describeConsequences(
  snapshot: TopologySnapshot,
  { pauseMethod, unresponsiveNodes }: Pick<RoleSwitchPlan, 'pauseMethod' | 'unresponsiveNodes'>,
): Text[] {
  const messages = [
    pauseMethod === 'refuse'
      ? text(
          'Until the replica has taken over, writes fail with NOREPLICAS, because this server cannot pause them',
        )
      : text('Writes pause until the replica has caught up and taken over'),
    text('No acknowledged write is lost'),
  ];
  if (snapshot.shape !== 'cluster')
    messages.push(text('Connections to the old master are closed, so that clients reconnect to the new one'));
  for (const ref of unresponsiveNodes) {
    const node = findNodeByRef(snapshot, ref);
    const isStoppedDataNode =
      node && node.intendedRole !== 'sentinel' && areAllNodesStopped({ nodes: [node] });
    // The configuration file of a stopped node is changed instead, and a cluster node learns from the others.
    if (node && isLoadingData(node))
      messages.push(text('The failover waits until {0} has loaded its data', ref.name));
    else if (!isStoppedDataNode) messages.push(text('{0} is not responding and is left unchanged', ref.name));
  }
  return messages;
}

/** Warns if a failover puts so many masters on one machine of a Swarm that the cluster would stop without it. */
function mastersPerMachineWarnings(
  snapshot: TopologySnapshot,
  master: NodeSnapshot,
  successor: NodeSnapshot,
): Text[] {
  const mastersBefore = slotOwningMasters(snapshot);
  const mastersAfter = mastersBefore.map((one) => (one.id === master.id ? successor : one));
  const majority = majorityOf(mastersBefore.length);
  if (singlePointOfFailureMachines(mastersBefore, majority).length > 0) return [];
  return singlePointOfFailureMachines(mastersAfter, majority).map((machine) =>
    text(
      'After the failover, machine {0} runs so many masters that the cluster stops if that machine fails',
      machine,
    ),
  );
}

/**
 * Whether a replica has nothing yet because its first synchronization is not complete. As master it would make all
 * others empty too, including the old master. A server that has no position in its master's stream reports 0 or 1.
 */
const awaitsFirstSync = ({ pollResult }: NodeSnapshot): boolean =>
  pollResult.kind === 'data' &&
  pollResult.server.keyCount === 0 &&
  pollResult.replication.role === 'replica' &&
  pollResult.replication.linkStatus === 'down' &&
  pollResult.replication.offset <= 1;

/**
 * How each responding replica (or only the chosen one) could become master when a regular failover is not possible, the
 * most up-to-date first. Those that have not received any data yet are left out. In a cluster this takes a vote (FORCE)
 * if enough masters are left to vote, and a TAKEOVER only if not.
 */
export function planPromotions(
  snapshot: TopologySnapshot,
  shard: Shard,
  chosenReplica: NodeSnapshot | undefined,
): PromotionPlan[] {
  const liveReplicas = shard.replicas.filter((n) => n.pollResult.kind === 'data' && !awaitsFirstSync(n));
  const replicasAheadOf = (node: NodeSnapshot) =>
    liveReplicas.filter((other) => !hasAllWritesOf(node, other));
  const isOutdated = (node: NodeSnapshot) =>
    replicasAheadOf(node).some(
      (other) => hasAllWritesOf(other, node) || wasLinkedToMasterLaterThan(other, node),
    );
  const shareOneHistory = liveReplicas.every((a) =>
    liveReplicas.every((b) => shareReplicationHistory(a, b) && haveComparableOffsets(a, b)),
  );
  // Offsets of unrelated replication ids cannot be compared. Key counts can: a node with 5 keys cannot hold another's 8.
  const byNewestData = (a: NodeSnapshot, b: NodeSnapshot) =>
    shareOneHistory
      ? replicationOffsetOf(b) - replicationOffsetOf(a)
      : Number(isOutdated(a)) - Number(isOutdated(b)) || keyCountOf(b) - keyCountOf(a);
  return liveReplicas
    .filter((n) => chosenReplica === undefined || n.id === chosenReplica.id)
    .sort(
      (a, b) => Number(hasZeroReplicaPriority(a)) - Number(hasZeroReplicaPriority(b)) || byNewestData(a, b),
    )
    .map((n) => planPromotion(snapshot, shard, n, liveReplicas));
}

function planPromotion(
  snapshot: TopologySnapshot,
  shard: Shard,
  node: NodeSnapshot,
  liveReplicas: readonly NodeSnapshot[],
): PromotionPlan {
  const sameHistoryReplicas = liveReplicas.filter(
    (other) => shareReplicationHistory(node, other) && haveComparableOffsets(node, other),
  );
  const behindBytes = Math.max(
    0,
    ...sameHistoryReplicas.map((other) => replicationOffsetOf(other) - replicationOffsetOf(node)),
  );
  const overwrittenReplicas = liveReplicas.filter((other) => !hasAllWritesOf(node, other));
  const otherHistoryReplicas = overwrittenReplicas.filter(
    (other) => !sameHistoryReplicas.includes(other) && !wasLinkedToMasterLaterThan(node, other),
  );
  const saveCommand = displayedSaveRoleCommand(snapshot);
  const method = promoteMethodFor(snapshot);
  const shardPeers = [...shard.replicas, ...(shard.master ? [shard.master] : [])].filter(
    (n) => n.id !== node.id,
  );
  const sentinels = sentinelNodes(snapshot);
  const otherReplicas = shardPeers.filter((n) => n.pollResult.kind === 'data').map(toNodeRef);
  const oldMaster = masterOf(node, snapshot);
  // Cluster nodes learn from each other who is master, so only here could the old master come back as a second one.
  const isOldMasterUnresponsive =
    method === 'promote' &&
    oldMaster &&
    oldMaster.pollResult.kind !== 'data' &&
    !areAllNodesStopped({ nodes: [oldMaster] });
  const masterToKill =
    oldMaster && isOldMasterUnresponsive && oldMaster.container ? toNodeRef(oldMaster) : undefined;
  const successor = refWithMasterAddress(snapshot, node);
  const becomesMasterMessage = text('{0} becomes master', successor.name);
  return {
    method,
    to: successor,
    otherReplicas,
    sentinels: sentinels.filter((n) => n.pollResult.kind === 'sentinel').map(toNodeRef),
    unresponsiveNodes: shardPeers.filter((n) => n.pollResult.kind !== 'data').map(toNodeRef),
    masterToKill,
    behindBytes,
    overwrites: overwrittenReplicas.map((other) => ({
      node: other.id,
      sourceNodeId: node.id,
      needsConsent: otherHistoryReplicas.includes(other),
    })),
    steps:
      method === 'promote'
        ? [
            ...(oldMaster && masterToKill ? [killStep(oldMaster)] : []),
            createNodeCommandStep(successor, becomesMasterMessage, PROMOTE_COMMAND, saveCommand),
            ...otherReplicas.map((o) =>
              createNodeCommandStep(
                o,
                text('{0} follows {1}', o.name, successor.name),
                replicaOfCommand(successor),
                saveCommand,
              ),
            ),
          ]
        : [
            createNodeCommandStep(
              successor,
              becomesMasterMessage,
              `CLUSTER FAILOVER ${method.toUpperCase()}`,
            ),
          ],
    losses: [
      ...describePromotionLosses(method, node, behindBytes, otherHistoryReplicas),
      ...overwriteBackupRemarks(overwrittenReplicas.map(({ name }) => name)),
    ],
  };
}

function killStep(oldMaster: NodeSnapshot): NodeCommandStep {
  const what = text('Kill {0}, because it might otherwise come back as a second master', oldMaster.name);
  return createNodeCommandStep(oldMaster, what, `docker kill ${oldMaster.container?.name}`);
}

function promoteMethodFor(snapshot: TopologySnapshot): PromoteMethod {
  if (snapshot.shape !== 'cluster') return 'promote';
  return isMasterMajorityResponding(snapshot) ? 'force' : 'takeover';
}

function describePromotionLosses(
  method: PromoteMethod,
  node: NodeSnapshot,
  behindBytes: number,
  otherHistoryReplicas: readonly NodeSnapshot[],
): Text[] {
  const messages = [
    text('Writes that the old master acknowledged but had not sent to {0} are lost', node.name),
  ];
  if (behindBytes > 0)
    messages.push(
      text('{0} is missing {1} of data that another replica has', node.name, formatBytes(behindBytes)),
    );
  else if (otherHistoryReplicas.length === 0)
    messages.push(text('No responding replica is more up to date than {0}', node.name));
  for (const { name } of otherHistoryReplicas)
    messages.push(
      text(
        '{0} and {1} have different replication histories, so their offsets do not show which is newer',
        node.name,
        name,
      ),
    );
  if (method === 'force')
    messages.push(
      text(
        'FORCE: the old master is not asked to pause writes and send its remaining data; the other masters still vote',
      ),
    );
  if (method === 'takeover')
    messages.push(
      text(
        'TAKEOVER: no vote takes place. If the rest of the cluster is alive elsewhere and elects another master, one of the two loses its writes',
      ),
    );
  return messages;
}
