import { createHash } from 'node:crypto';
import { probePortFromContainer } from '../../core/docker/exec/exec';
import { nothingChangedFailure, withNothingChanged } from '../../core/model/failure';
import type { NodeRef } from '../../core/model/node-ref';
import { parseInfo } from '../../core/model/parse/info';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import { type Text, text } from '../../core/model/text';
import type { EngineAccess, RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { ServerError } from '../../core/redis/reply';
import { compareReplicaWithMaster } from '../compare-data/compare-replica';
import {
  countEvictionsBetween,
  describeEvictions,
  describeOutOfMemory,
  parseServerMemory,
  type ServerMemory,
} from '../nodes/memory-limits';
import { createFailoverNodeResolver, type FailoverNode } from '../nodes/node-handle';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { readMemoryAfterEviction } from '../nodes/read-memory';
import { rethrowAsFailure } from '../nodes/server-errors';
import { readServerSettings } from '../nodes/server-settings';
import { describeUnownedSlotKeyLoss } from '../nodes/stranded-keys';
import { awaitAllThenThrow } from '../nodes/wait';
import { type FailoverOutcome, findNodeByRef } from './failover-plan';
import { assertAllSentinelsNotifiable } from './find-sentinels';
import {
  describeClientsLosingAccess,
  describeFailoverMemoryLoss,
  describeWriteRejections,
  type FailoverNodeSettings,
  findReplicationProblem,
  mayStayOverMaxmemory,
  replicationUser,
  settingDifferenceRemarks,
} from './readiness';
import { describeUnreachableNodeRisks, unredirectedReplicaRemarks } from './unqueried-nodes';

interface FailoverRoles<Node = FailoverNode> {
  /** Undefined if the master is lost. */
  readonly master?: Node;
  readonly to: Node;
  readonly otherReplicas: readonly Node[];
  /** The old master is about to be started as a replica. Until then, min-replicas-to-write loses nothing. */
  readonly isBeforeOldMasterStart?: boolean | undefined;
}

export interface FailoverReadiness {
  readonly newMasterMemory: ServerMemory;
  /** False if the new master may reject writes: the user has accepted that, or the old one was as full. */
  readonly isNewMasterWritable: boolean;
  /** Replicas that cannot follow the new master, which the user has accepted. */
  readonly strandedReplicas: readonly FailoverNode[];
  readonly remarks: readonly Text[];
}

/**
 * Checks that a replica can do the job of a master, and that the other nodes can follow it. Changes nothing.
 * @param predictReplica returns the replica as it will be at the failover, for a check ahead of time
 * @throws Failure if a planned failover would break replication; LossNotAcceptedFailure; Cancelled, and connection errors
 */
export async function checkFailoverReadiness(
  scope: TopologyOperationScope,
  { master, to, otherReplicas, isBeforeOldMasterStart }: FailoverRoles,
  predictReplica: (replica: FailoverNodeSettings) => FailoverNodeSettings = (replica) => replica,
): Promise<FailoverReadiness> {
  const { monitor, topology, operation } = scope;
  await assertAllSentinelsNotifiable(monitor, topology);
  const unreachableNodeRisks = master ? [] : describeUnreachableNodeRisks(topology, to.ref.id);
  const newMaster = predictReplica(await readParticipant(to));
  // Our own nodes share a network, and cluster nodes are connected to each other already.
  const mustProbeConnection = topology.origin === 'discovered' && topology.shape !== 'cluster';
  const followers = await awaitAllThenThrow(
    [...(master ? [master] : []), ...otherReplicas].map(async (node) => {
      const participant = await readParticipant(node);
      const problem =
        findReplicationProblem(participant, newMaster, to.ref) ??
        (await findReplicationAclProblem(participant, to)) ??
        (mustProbeConnection ? await findConnectionProblem(scope, node, to) : undefined);
      return { node, participant, problem };
    }),
  );
  const problems = followers.flatMap(({ problem }) => problem ?? []);
  // Without a master, a promotion that leaves a replica behind may still be the best that can be done.
  if (master && problems[0])
    throw nothingChangedFailure(
      text('The master of {0} cannot be failed over: {1}', topology.name, problems[0]),
    );
  const oldMaster = master && followers[0]?.participant;
  const memoryLossMessage = describeFailoverMemoryLoss(newMaster, oldMaster);
  const followerCount = followers.length - problems.length;
  const writeProblems = [
    ...(memoryLossMessage ? [memoryLossMessage] : []),
    ...describeWriteRejections(newMaster, isBeforeOldMasterStart ? Number.POSITIVE_INFINITY : followerCount),
  ];
  const isNewMasterWritable =
    !memoryLossMessage &&
    describeWriteRejections(newMaster, followerCount).length === 0 &&
    !mayStayOverMaxmemory(newMaster);
  const hasRejectedCommands = Number(newMaster.info.get('unexpected_error_replies')) > 0;
  const rejectedWriteLosses =
    master && hasRejectedCommands ? await describeRejectedWriteLoss(scope, master, to) : [];
  const masterNode = master && findNodeByRef(topology, master.ref);
  const strandedKeyLosses = masterNode
    ? await describeUnownedSlotKeyLoss(monitor, masterNode, 'failover')
    : [];
  assertLossAccepted(
    operation,
    [
      ...unreachableNodeRisks,
      ...rejectedWriteLosses,
      ...strandedKeyLosses,
      ...writeProblems,
      ...(oldMaster ? describeClientsLosingAccess(oldMaster, newMaster) : []),
      // A replica that is left behind loses nothing, and the start would otherwise not be possible.
      ...(isBeforeOldMasterStart ? [] : problems),
    ],
    withNothingChanged(text('Correct that first, or fail over to another replica.')),
  );
  const uncheckedSettingsRemarks = [newMaster, ...followers.map(({ participant }) => participant)]
    .filter(({ config, users }) => !config || !users)
    .map(({ name }) =>
      text('The settings and users of {0} were not checked, because it refuses CONFIG or ACL.', name),
    );
  return {
    newMasterMemory: parseServerMemory(newMaster.info),
    isNewMasterWritable,
    strandedReplicas: followers.filter(({ problem }) => problem).map(({ node }) => node),
    remarks: [
      ...(isNewMasterWritable ? [] : [text('Whether {0} accepts writes was not checked.', to.name)]),
      ...problems,
      ...(oldMaster ? settingDifferenceRemarks(oldMaster, newMaster) : []),
      ...uncheckedSettingsRemarks,
      ...(master ? unredirectedReplicaRemarks(topology, master.ref.id) : []),
    ],
  };
}

/**
 * {@link checkFailoverReadiness} for the nodes of a plan that does not run yet.
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export async function checkPlannedFailover(
  scope: TopologyOperationScope,
  { master, to, otherReplicas }: FailoverRoles<NodeRef>,
  predictReplica?: (replica: FailoverNodeSettings) => FailoverNodeSettings,
): Promise<void> {
  const failoverNodeOf = await createFailoverNodeResolver(scope);
  const roles = {
    ...(master && { master: failoverNodeOf(master) }),
    to: failoverNodeOf(to),
    otherReplicas: otherReplicas.map(failoverNodeOf),
  };
  await checkFailoverReadiness(scope, roles, predictReplica).catch(
    rethrowAsFailure(text('{0} could not be checked', scope.topology.name)),
  );
}

async function readParticipant({ name, connection }: FailoverNode): Promise<FailoverNodeSettings> {
  const [settings, info] = await Promise.all([readServerSettings(connection), connection.run(['INFO'])]);
  const password = settings.config?.get('masterauth');
  const masterauthHash = password ? createHash('sha256').update(password).digest('hex') : undefined;
  return { name, ...settings, info: parseInfo(String(info)), masterauthHash };
}

async function findReplicationAclProblem(
  follower: FailoverNodeSettings,
  successor: FailoverNode,
): Promise<Text | undefined> {
  if (!follower.config) return undefined;
  const user = replicationUser(follower);
  const replies = await successor.connection.runAllSettled([
    ['ACL', 'DRYRUN', user, 'PSYNC', '?', '-1'],
    ['ACL', 'DRYRUN', user, 'REPLCONF'],
  ]);
  // A denial is a plain reply. An error means that DRYRUN is not available, as before Redis 7.0.
  if (replies.every((reply) => reply === 'OK' || reply instanceof ServerError)) return undefined;
  return text(
    '{0} would not be able to replicate from {1}. Allow the user {2} to run PSYNC and REPLCONF on {1}.',
    follower.name,
    successor.name,
    user,
  );
}

/** Other errors of a probe, such as an option that the image's `nc` lacks, say nothing about the network. */
const UNREACHABLE_PATTERN =
  /no response$|timed out|no route|unreachable|bad address|not known|name resolution|Invalid argument$/i;

async function findConnectionProblem(
  { monitor, operation }: TopologyOperationScope<EngineAccess>,
  follower: FailoverNode,
  successor: FailoverNode,
): Promise<Text | undefined> {
  const refusal = await probeReplicaOfRefusal(follower);
  if (refusal)
    return text('{0} refuses REPLICAOF ({1}). Allow that command on it.', follower.name, refusal.message);
  const { ip, port } = successor.ref;
  const probeError = await probePortFromContainer(
    await monitor.connect(),
    follower.containerId,
    ip,
    port,
    operation.signal,
  );
  return probeError === undefined || !UNREACHABLE_PATTERN.test(probeError)
    ? undefined
    : text(
        '{0} cannot reach {1} ({2}). Check their networks, and the address that {1} announces.',
        follower.name,
        successor.name,
        probeError,
      );
}

/**
 * The error of a node that would not obey REPLICAOF: our user lacks the permission, or the command was renamed. A port
 * that is no number is rejected only after the command itself was accepted, so nothing changes.
 * @throws NoRouteError, NoReplyError
 */
export async function probeReplicaOfRefusal({ connection }: FailoverNode): Promise<ServerError | undefined> {
  const [reply] = await connection.runAllSettled([['REPLICAOF', 'nobody', 'nowhere']]);
  return reply instanceof ServerError && /^NOPERM|unknown command/.test(reply.message) ? reply : undefined;
}

/** Reads back what the new master's memory limit has cost, and gathers all remarks. @throws Failure */
export async function readEvictionsAndRemarks(
  { name, connection }: FailoverNode,
  { newMasterMemory: memory, remarks }: FailoverReadiness,
  laterRemarks: readonly Text[],
): Promise<Pick<FailoverOutcome, 'evictedKeys' | 'remarks'>> {
  const memoryAfter = await readMemoryAfterEviction(connection).catch(
    rethrowAsFailure(text('{0} is now master, but not all nodes could be checked', name)),
  );
  const reports = [describeEvictions(name, memory, memoryAfter), describeOutOfMemory(name, memoryAfter)];
  return {
    evictedKeys: countEvictionsBetween(memory, memoryAfter),
    remarks: [...reports.filter((report) => report !== undefined), ...remarks, ...laterRemarks],
  };
}

/**
 * Describes the loss if the new master has rejected commands of its old master, as a replica of another version does. A
 * later full synchronization may have made up for them, so the data of both is compared.
 * @throws Failure, Cancelled, and connection errors
 */
async function describeRejectedWriteLoss(
  scope: TopologyOperationScope<RedisServerAccess>,
  master: FailoverNode,
  successor: FailoverNode,
): Promise<Text[]> {
  const comparison = await compareReplicaWithMaster(scope, master.ref, successor.ref);
  return comparison.kind === 'different'
    ? [
        text(
          '{0} has rejected writes replicated from {1}, so a failover would lose those writes (for example {2}).',
          successor.name,
          master.name,
          comparison.firstDifference,
        ),
      ]
    : [];
}
