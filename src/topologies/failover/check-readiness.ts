import { createHash } from 'node:crypto';
import { probePort } from '../../core/docker/exec/exec';
import { nothingChanged, refusedWith } from '../../core/model/failure';
import {
  evictedBetween,
  evictionReport,
  fullReport,
  type Memory,
  memoryOf,
} from '../../core/model/memory-limits';
import type { NodeRef } from '../../core/model/node-ref';
import { refuseLoss } from '../../core/model/operation-context';
import { parseInfo } from '../../core/model/parse/info';
import { type Text, text } from '../../core/model/text';
import { ServerError } from '../../core/redis/reply';
import { compareReplica } from '../compare-data/compare-replica';
import { connectNodes, type FailoverNode, failWith, type Task } from '../nodes/node-handle';
import { memoryAfterEviction } from '../nodes/node-state';
import { readSettings } from '../nodes/server-settings';
import { lossOfStrandedKeys } from '../nodes/stranded-keys';
import { settleAll } from '../nodes/wait';
import { type FailoverOutcome, nodeByRef } from './failover-plan';
import { assertAllSentinels } from './find-sentinels';
import {
  accessLosses,
  differenceRemarks,
  followProblem,
  mayStayFull,
  memoryLoss,
  type Participant,
  replicationUser,
  writeLosses,
} from './readiness';
import { leftBehind, unaskedInPromotion } from './unaccounted';

interface Roles<Node = FailoverNode> {
  /** Undefined if it is lost. */
  readonly master?: Node;
  readonly to: Node;
  readonly others: readonly Node[];
  /** The old master is about to be started as a replica. Until then, min-replicas-to-write loses nothing. */
  readonly isForStart?: boolean | undefined;
}

export interface Readiness {
  /** Of the new master, before the failover. */
  readonly memory: Memory;
  /** False if the new master may reject writes: the user has accepted that, or the old one was as full. */
  readonly isWritable: boolean;
  /** Replicas that cannot follow it, which the user has accepted. */
  readonly stranded: readonly FailoverNode[];
  readonly remarks: readonly Text[];
}

/**
 * Checks that a replica can do the job of a master, and that the other nodes can follow it. Changes nothing.
 * @param willBe the replica as it will be by then, for a check ahead of time
 * @throws Failure if a planned failover would break replication; LossRefused; Cancelled, and connection errors
 */
export async function checkReadiness(
  task: Task,
  { master, to, others, isForStart }: Roles,
  willBe: (replica: Participant) => Participant = (replica) => replica,
): Promise<Readiness> {
  const { monitor, topology, operation } = task;
  await assertAllSentinels(monitor, topology);
  const unasked = master ? [] : unaskedInPromotion(topology, to.place.id);
  const next = willBe(await examine(to));
  // Our own nodes share a network, and cluster nodes are connected to each other already.
  const mustProbe = topology.origin === 'discovered' && topology.shape !== 'cluster';
  const followers = await settleAll(
    [...(master ? [master] : []), ...others].map(async (node) => {
      const facts = await examine(node);
      const problem =
        followProblem(facts, next, to.place) ??
        (await permissionProblem(facts, to)) ??
        (mustProbe ? await connectionProblem(task, node, to) : undefined);
      return { node, facts, problem };
    }),
  );
  const problems = followers.flatMap(({ problem }) => problem ?? []);
  // Without a master, a promotion that leaves a replica behind may still be the best that can be done.
  if (master && problems[0])
    throw refusedWith(text('The master of {0} cannot be failed over: {1}', topology.name, problems[0]));
  const old = master && followers[0]?.facts;
  const tooFull = memoryLoss(next, old);
  const replicas = followers.length - problems.length;
  const unwritable = [
    ...(tooFull ? [tooFull] : []),
    ...writeLosses(next, isForStart ? Number.POSITIVE_INFINITY : replicas),
  ];
  const isWritable = !tooFull && writeLosses(next, replicas).length === 0 && !mayStayFull(next);
  const hasRejected = Number(next.info.get('unexpected_error_replies')) > 0;
  const skipped = master && hasRejected ? await skippedWrites(task, master, to) : [];
  const present = master && nodeByRef(topology, master.place);
  const stranded = present ? await lossOfStrandedKeys(monitor, present, 'failover') : [];
  refuseLoss(
    operation,
    [
      ...unasked,
      ...skipped,
      ...stranded,
      ...unwritable,
      ...(old ? accessLosses(old, next) : []),
      // A replica that is left behind loses nothing, and the start would otherwise not be possible.
      ...(isForStart ? [] : problems),
    ],
    nothingChanged(text('Correct that first, or fail over to another replica.')),
  );
  const unchecked = [next, ...followers.map(({ facts }) => facts)]
    .filter(({ config, users }) => !config || !users)
    .map(({ name }) =>
      text('The settings and users of {0} were not checked, because it refuses CONFIG or ACL.', name),
    );
  return {
    memory: memoryOf(next.info),
    isWritable,
    stranded: followers.filter(({ problem }) => problem).map(({ node }) => node),
    remarks: [
      ...(isWritable ? [] : [text('Whether {0} accepts writes was not checked.', to.name)]),
      ...problems,
      ...(old ? differenceRemarks(old, next) : []),
      ...unchecked,
      ...(master ? leftBehind(topology, master.place.id) : []),
    ],
  };
}

/** {@link checkReadiness} for the nodes of a plan that does not run yet. @throws LossRefused, Failure, Cancelled */
export async function checkFailover(
  task: Task,
  { master, to, others }: Roles<NodeRef>,
  willBe?: (replica: Participant) => Participant,
): Promise<void> {
  const handle = await connectNodes(task);
  const roles = { ...(master && { master: handle(master) }), to: handle(to), others: others.map(handle) };
  await checkReadiness(task, roles, willBe).catch(
    failWith(text('{0} could not be checked', task.topology.name)),
  );
}

async function examine({ name, connection }: FailoverNode): Promise<Participant> {
  const [settings, info] = await Promise.all([readSettings(connection), connection.run(['INFO'])]);
  const password = settings.config?.get('masterauth');
  const masterauthHash = password ? createHash('sha256').update(password).digest('hex') : undefined;
  return { name, ...settings, info: parseInfo(String(info)), masterauthHash };
}

async function permissionProblem(follower: Participant, to: FailoverNode): Promise<Text | undefined> {
  if (!follower.config) return undefined;
  const user = replicationUser(follower);
  const replies = await to.connection.batch([
    ['ACL', 'DRYRUN', user, 'PSYNC', '?', '-1'],
    ['ACL', 'DRYRUN', user, 'REPLCONF'],
  ]);
  // A denial is a plain reply. An error means that DRYRUN is not available, as before Redis 7.0.
  if (replies.every((reply) => reply === 'OK' || reply instanceof ServerError)) return undefined;
  return text(
    '{0} would not be able to replicate from {1}. Allow the user {2} to run PSYNC and REPLCONF on {1}.',
    follower.name,
    to.name,
    user,
  );
}

/** Other errors of a probe, such as an option that the image's `nc` lacks, say nothing about the network. */
const UNREACHABLE =
  /no response$|timed out|no route|unreachable|bad address|not known|name resolution|Invalid argument$/i;

async function connectionProblem(
  { monitor, operation }: Task,
  follower: FailoverNode,
  to: FailoverNode,
): Promise<Text | undefined> {
  const refusal = await replicaOfRefusal(follower);
  if (refusal)
    return text('{0} refuses REPLICAOF ({1}). Allow that command on it.', follower.name, refusal.message);
  const { ip, port } = to.place;
  const why = await probePort(await monitor.connect(), follower.containerId, ip, port, operation.signal);
  return why === undefined || !UNREACHABLE.test(why)
    ? undefined
    : text(
        '{0} cannot reach {1} ({2}). Check their networks, and the address that {1} announces.',
        follower.name,
        to.name,
        why,
      );
}

/**
 * The error of a node that would not obey REPLICAOF: our user lacks the permission, or the command was renamed. A port
 * that is no number is rejected only after the command itself was accepted, so nothing changes.
 * @throws NoRoute, NoReply
 */
export async function replicaOfRefusal({ connection }: FailoverNode): Promise<ServerError | undefined> {
  const [reply] = await connection.batch([['REPLICAOF', 'nobody', 'nowhere']]);
  return reply instanceof ServerError && /^NOPERM|unknown command/.test(reply.message) ? reply : undefined;
}

/** Reads back what the new master's memory limit has cost, and gathers all remarks. @throws Failure */
export async function readConsequences(
  { name, connection }: FailoverNode,
  { memory, remarks }: Readiness,
  laterRemarks: readonly Text[],
): Promise<Pick<FailoverOutcome, 'evictedKeys' | 'remarks'>> {
  const after = await memoryAfterEviction(connection).catch(
    failWith(text('{0} is now master, but not all nodes could be checked', name)),
  );
  const reports = [evictionReport(name, memory, after), fullReport(name, after)];
  return {
    evictedKeys: evictedBetween(memory, after),
    remarks: [...reports.filter((report) => report !== undefined), ...remarks, ...laterRemarks],
  };
}

/**
 * The loss if a replica takes over that has rejected commands of its master, as one of another version does. A full
 * synchronization since may have made up for them, so their data decides.
 * @throws Failure, Cancelled, and connection errors
 */
async function skippedWrites(task: Task, master: FailoverNode, to: FailoverNode): Promise<Text[]> {
  const comparison = await compareReplica(task.monitor, master.place, to.place, task.operation);
  return comparison.kind === 'different'
    ? [
        text(
          '{0} has rejected writes replicated from {1}, so a failover would lose those writes (for example {2}).',
          to.name,
          master.name,
          comparison.example,
        ),
      ]
    : [];
}
