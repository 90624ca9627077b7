import { isLoadingData } from '../../core/model/answers/node-answers';
import { isStopped } from '../../core/model/capabilities';
import { clusterViewOf } from '../../core/model/cluster-facts';
import {
  backupNotice,
  hasAllWritesOf,
  haveComparableOffsets,
  shareReplicationHistory,
  wasLinkedLater,
} from '../../core/model/copies/compare-replies';
import { Failure } from '../../core/model/failure';
import { formatBytes } from '../../core/model/format';
import { allSentinelViews, monitoredMasterName } from '../../core/model/health/node-health';
import { fullSyncState } from '../../core/model/health/replica-progress';
import { joinNames } from '../../core/model/node-names';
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
  topologyStructure,
  votingMasters,
} from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { vitalMachines } from '../create/placement';
import { pauseMethodOf } from '../nodes/pause-commands';
import { findFailingOverSentinel, shardFor } from '../nodes/shard-roles';
import {
  type FailoverCandidate,
  type FailoverPlan,
  type FailoverStep,
  nodeByRef,
  nodeRef,
  PROMOTE_COMMAND,
  type PromoteMethod,
  type Promotion,
  replicaOfCommand,
  type SwitchPlan,
  saveRoleCommand,
  stepOn,
  switchSteps,
} from './failover-plan';
import { newMasterRef } from './master-address';

/** The replicas of a shard, the best successor first. Those that cannot take over come last, with the reason. */
export function failoverCandidates(shard: Shard, snapshot: TopologySnapshot): FailoverCandidate[] {
  return shard.replicas
    .filter((n) => n.intended !== 'sentinel')
    .map((node) => ({
      node,
      lagBytes: lagBytes(node, snapshot),
      unfitReason: describeUnfitReason(node, shard, snapshot),
    }))
    .sort(
      (a, b) =>
        Number(a.unfitReason !== undefined) - Number(b.unfitReason !== undefined) ||
        Number(isNeverElected(a.node)) - Number(isNeverElected(b.node)) ||
        (a.lagBytes ?? Number.MAX_SAFE_INTEGER) - (b.lagBytes ?? Number.MAX_SAFE_INTEGER) ||
        replicationOffsetOf(b.node) - replicationOffsetOf(a.node),
    );
}

/** The replica that takes over if the user does not choose one, among those that fit; undefined if there is none. */
export const successorIn = (
  shard: Shard,
  snapshot: TopologySnapshot,
  isEligible: (node: NodeSnapshot) => boolean = () => true,
): FailoverCandidate | undefined =>
  failoverCandidates(shard, snapshot).find(
    ({ node, unfitReason }) => !unfitReason && !isNeverElected(node) && isEligible(node),
  );

/** `replica-priority 0` means that this replica becomes master only if a user chooses it. */
export const isNeverElected = ({ answer }: NodeSnapshot): boolean =>
  answer.kind === 'data' && answer.replication.role === 'replica' && answer.replication.priority === 0;

function describeUnfitReason(node: NodeSnapshot, shard: Shard, snapshot: TopologySnapshot): Text | undefined {
  if (node.answer.kind === 'unreachable' && node.answer.reason === 'loading')
    return text('{0} is loading its data', node.name);
  if (node.answer.kind !== 'data') return text('{0} is not responding', node.name);
  const { replication } = node.answer;
  if (replication.role !== 'replica' || !shard.master) return undefined;
  if (masterOf(node, snapshot)?.id !== shard.master.id)
    return text('{0} does not replicate {1} directly', node.name, shard.master.name);
  if (replication.syncInProgress && fullSyncState(node, snapshot) !== 'unlisted')
    return text('{0} is still synchronizing', node.name);
  if (replication.link === 'down')
    return text('the replication link from {0} to its master is down', node.name);
  return undefined;
}

/** Whether more than half of the masters with slots answer. Otherwise no replica can be elected. */
function mostMastersAnswer(snapshot: TopologySnapshot): boolean {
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
  const shard = shardFor(snapshot, nodeId);
  if (!shard)
    return impossibleFailover(
      text('Specify which master of {0} to fail over, or one of that master’s replicas', snapshot.name),
    );
  return planShardFailover(snapshot, shard, nodeId);
}

/** {@link planFailover} for a given shard. */
export function planShardFailover(snapshot: TopologySnapshot, shard: Shard, nodeId?: string): FailoverPlan {
  if (!shard.master) {
    const locked = shard.replicas.filter(refusesOurPassword);
    if (locked.length > 0) return impossibleFailover(describePasswordNeeded(locked));
    const chosen = shard.replicas.find((r) => r.id === nodeId && observedRole(r) === 'replica');
    const possiblePromotions = planPromotions(snapshot, shard, chosen);
    const emptyReplica =
      possiblePromotions.length === 0 && (chosen ? [chosen] : shard.replicas).find(awaitsFirstSync);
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
  const rankedCandidates = failoverCandidates(shard, snapshot);
  const chosen = rankedCandidates.find((c) => c.node.id === nodeId) ?? rankedCandidates[0];
  if (!chosen) return impossibleFailover(text('{0} has no replica', shard.master.name));
  if (chosen.unfitReason) return impossibleFailover(chosen.unfitReason);
  if (chosen.node.id !== nodeId && isNeverElected(chosen.node))
    return impossibleFailover(
      text('{0} has replica-priority 0: it becomes master only if you choose it', chosen.node.name),
    );
  if (snapshot.shape === 'cluster' && !mostMastersAnswer(snapshot))
    return {
      kind: 'cannot',
      why: text('Most masters of the cluster are not responding, so no replica can be elected'),
      promotions: planPromotions(snapshot, shard, chosen.node),
    };
  const obstacle = snapshot.shape === 'sentinel' ? sentinelObstacle(snapshot, shard.master) : undefined;
  return obstacle ? impossibleFailover(obstacle) : planSwitch(snapshot, shard, shard.master, chosen.node);
}

const hasOpenSlots = (master: NodeSnapshot): boolean => (clusterViewOf(master)?.open.length ?? 0) > 0;

/** @throws Failure if slots are being migrated from or to this master */
export function assertNoOpenSlots(master: NodeSnapshot, topology: TopologySnapshot): void {
  if (!hasOpenSlots(master)) return;
  const what = text('{0} has partly migrated slots: finish or undo the migration first', master.name);
  throw new Failure(what, { remedies: ['finishMigration'], about: topology.id });
}

const describePasswordNeeded = (locked: readonly NodeSnapshot[]): Text =>
  text('{0} cannot be queried without a password: use {1}', joinNames(locked), userAction('enterPassword'));

const impossibleFailover = (why: Text): FailoverPlan => ({ kind: 'cannot', why, promotions: [] });

function planSwitch(
  snapshot: TopologySnapshot,
  shard: Shard,
  master: NodeSnapshot,
  chosen: NodeSnapshot,
): FailoverPlan {
  const pauseMethod = snapshot.shape === 'cluster' ? 'server' : pauseMethodOf(master);
  if (!pauseMethod)
    return impossibleFailover(text('{0} is too old: it does not support REPLICAOF', master.name));
  const sentinels = sentinelNodes(snapshot);
  const others = shard.replicas.filter((r) => r.id !== chosen.id);
  const isResponding = (n: NodeSnapshot) => n.answer.kind === 'data' || n.answer.kind === 'sentinel';
  const absent = [...others, ...sentinels].filter((n) => !isResponding(n)).map(nodeRef);
  const roles = {
    method: methodFor(snapshot),
    pauseMethod,
    master: nodeRef(master),
    to: newMasterRef(snapshot, chosen),
    others: others.filter(isResponding).map(nodeRef),
    sentinels: sentinels.filter(isResponding).map(nodeRef),
    absent,
  } as const;
  return {
    kind: 'failover',
    ...roles,
    steps: switchSteps(roles, monitoredMasterName(snapshot), saveRoleCommand(snapshot)),
    consequences: [
      ...describeConsequences(snapshot, roles),
      ...masterCrowdingWarnings(snapshot, master, chosen),
    ],
  };
}

function methodFor(snapshot: TopologySnapshot): SwitchPlan['method'] {
  if (snapshot.shape === 'cluster') return 'clusterFailover';
  if (snapshot.shape === 'replication') return 'switch';
  return allSentinelViews(snapshot).some((v) => v.view.otherSentinels.length > 0) ? 'announce' : 'monitor';
}

/** Describes what prevents the sentinels from agreeing on a new master, if anything does. */
function sentinelObstacle(snapshot: TopologySnapshot, master: NodeSnapshot): Text | undefined {
  const views = allSentinelViews(snapshot);
  const locked = sentinelNodes(snapshot).filter(refusesOurPassword);
  if (locked.length > 0 && locked.length >= views.length) return describePasswordNeeded(locked);
  if (views.length === 0) return text('No sentinel is responding');
  const busySentinel = findFailingOverSentinel(snapshot);
  if (busySentinel !== undefined) return text('{0} is already failing over', busySentinel);
  // One sentinel may know the master by name, and another by its IP address.
  const masters = views.map(
    ({ view: { masterIp, masterPort } }) =>
      findNodeAt(snapshot, masterIp, masterPort)?.id ?? `${masterIp}:${masterPort}`,
  );
  if (new Set(masters).size > 1) return text('The sentinels disagree about the master');
  const knownSentinelCount = Math.max(...views.map((v) => v.view.otherSentinels.length + 1));
  if (!isMajority(views.length, knownSentinelCount))
    return text(
      'Only {0} of {1} sentinels are responding, which is not a majority',
      views.length,
      knownSentinelCount,
    );
  const runId = master.answer.kind === 'data' && master.answer.server.runId;
  return masters[0] === master.id || views[0]?.view.masterRunId === runId
    ? undefined
    : text('The sentinels report a different master');
}

function describeConsequences(
  snapshot: TopologySnapshot,
  { pauseMethod, absent }: Pick<SwitchPlan, 'pauseMethod' | 'absent'>,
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
  for (const ref of absent) {
    const node = nodeByRef(snapshot, ref);
    const isStoppedDataNode = node && node.intended !== 'sentinel' && isStopped({ nodes: [node] });
    // The configuration file of a stopped node is changed instead, and a cluster node learns from the others.
    if (node && isLoadingData(node))
      messages.push(text('The failover waits until {0} has loaded its data', ref.name));
    else if (!isStoppedDataNode) messages.push(text('{0} is not responding and is left unchanged', ref.name));
  }
  return messages;
}

/** Warns if a failover puts so many masters on one machine of a Swarm that the cluster would stop without it. */
function masterCrowdingWarnings(
  snapshot: TopologySnapshot,
  master: NodeSnapshot,
  chosen: NodeSnapshot,
): Text[] {
  const mastersBefore = votingMasters(snapshot);
  const mastersAfter = mastersBefore.map((one) => (one.id === master.id ? chosen : one));
  const needed = majorityOf(mastersBefore.length);
  if (vitalMachines(mastersBefore, needed).length > 0) return [];
  return vitalMachines(mastersAfter, needed).map((machine) =>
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
const awaitsFirstSync = ({ answer }: NodeSnapshot): boolean =>
  answer.kind === 'data' &&
  answer.server.keys === 0 &&
  answer.replication.role === 'replica' &&
  answer.replication.link === 'down' &&
  answer.replication.offset <= 1;

/**
 * How each responding replica (or only the chosen one) could become master when a regular failover is not possible, the
 * most up-to-date first. Those that have not received any data yet are left out. In a cluster this takes a vote (FORCE)
 * if enough masters are left to vote, and a TAKEOVER only if not.
 */
export function planPromotions(
  snapshot: TopologySnapshot,
  shard: Shard,
  chosen: NodeSnapshot | undefined,
): Promotion[] {
  const liveReplicas = shard.replicas.filter((n) => n.answer.kind === 'data' && !awaitsFirstSync(n));
  const aheadOf = (node: NodeSnapshot) => liveReplicas.filter((other) => !hasAllWritesOf(node, other));
  const isOutdated = (node: NodeSnapshot) =>
    aheadOf(node).some((other) => hasAllWritesOf(other, node) || wasLinkedLater(other, node));
  const isOneHistory = liveReplicas.every((a) =>
    liveReplicas.every((b) => shareReplicationHistory(a, b) && haveComparableOffsets(a, b)),
  );
  // Offsets of unrelated replication ids cannot be compared. Key counts can: a node with 5 keys cannot hold another's 8.
  const byData = (a: NodeSnapshot, b: NodeSnapshot) =>
    isOneHistory
      ? replicationOffsetOf(b) - replicationOffsetOf(a)
      : Number(isOutdated(a)) - Number(isOutdated(b)) || keyCountOf(b) - keyCountOf(a);
  return liveReplicas
    .filter((n) => chosen === undefined || n.id === chosen.id)
    .sort((a, b) => Number(isNeverElected(a)) - Number(isNeverElected(b)) || byData(a, b))
    .map((n) => planPromotion(snapshot, shard, n, liveReplicas));
}

function planPromotion(
  snapshot: TopologySnapshot,
  shard: Shard,
  node: NodeSnapshot,
  liveReplicas: readonly NodeSnapshot[],
): Promotion {
  const related = liveReplicas.filter(
    (other) => shareReplicationHistory(node, other) && haveComparableOffsets(node, other),
  );
  const behindBytes = Math.max(
    0,
    ...related.map((other) => replicationOffsetOf(other) - replicationOffsetOf(node)),
  );
  const overwritten = liveReplicas.filter((other) => !hasAllWritesOf(node, other));
  const unrelated = overwritten.filter((other) => !related.includes(other) && !wasLinkedLater(node, other));
  const saveCommand = saveRoleCommand(snapshot);
  const method = promoteMethodFor(snapshot);
  const shardPeers = [...shard.replicas, ...(shard.master ? [shard.master] : [])].filter(
    (n) => n.id !== node.id,
  );
  const sentinels = sentinelNodes(snapshot);
  const others = shardPeers.filter((n) => n.answer.kind === 'data').map(nodeRef);
  const oldMaster = masterOf(node, snapshot);
  // Cluster nodes learn from each other who is master, so only here could the old master come back as a second one.
  const isSilent =
    method === 'promote' &&
    oldMaster &&
    oldMaster.answer.kind !== 'data' &&
    !isStopped({ nodes: [oldMaster] });
  const fenced = oldMaster && isSilent && oldMaster.container ? nodeRef(oldMaster) : undefined;
  const to = newMasterRef(snapshot, node);
  const becomesMaster = text('{0} becomes master', to.name);
  return {
    method,
    to,
    others,
    sentinels: sentinels.filter((n) => n.answer.kind === 'sentinel').map(nodeRef),
    absent: shardPeers.filter((n) => n.answer.kind !== 'data').map(nodeRef),
    fenced,
    behindBytes,
    overwrites: overwritten.map((other) => ({
      node: other.id,
      by: node.id,
      needsConsent: unrelated.includes(other),
    })),
    steps:
      method === 'promote'
        ? [
            ...(oldMaster && fenced ? [killStep(oldMaster)] : []),
            stepOn(to, becomesMaster, PROMOTE_COMMAND, saveCommand),
            ...others.map((o) =>
              stepOn(o, text('{0} follows {1}', o.name, to.name), replicaOfCommand(to), saveCommand),
            ),
          ]
        : [stepOn(to, becomesMaster, `CLUSTER FAILOVER ${method.toUpperCase()}`)],
    losses: [
      ...describePromotionLosses(method, node, behindBytes, unrelated),
      ...backupNotice(overwritten.map(({ name }) => name)),
    ],
  };
}

function killStep(oldMaster: NodeSnapshot): FailoverStep {
  const what = text('Kill {0}, because it might otherwise come back as a second master', oldMaster.name);
  return stepOn(oldMaster, what, `docker kill ${oldMaster.container?.name}`);
}

function promoteMethodFor(snapshot: TopologySnapshot): PromoteMethod {
  if (snapshot.shape !== 'cluster') return 'promote';
  return mostMastersAnswer(snapshot) ? 'force' : 'takeover';
}

function describePromotionLosses(
  method: PromoteMethod,
  node: NodeSnapshot,
  behindBytes: number,
  unrelated: readonly NodeSnapshot[],
): Text[] {
  const messages = [
    text('Writes that the old master acknowledged but had not sent to {0} are lost', node.name),
  ];
  if (behindBytes > 0)
    messages.push(
      text('{0} is missing {1} of data that another replica has', node.name, formatBytes(behindBytes)),
    );
  else if (unrelated.length === 0)
    messages.push(text('No responding replica is more up to date than {0}', node.name));
  for (const { name } of unrelated)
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
