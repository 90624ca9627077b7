import { assertChecksPassed, type ReadinessCheck } from '../../core/model/checks';
import {
  causeOptionsOf,
  errorMessage,
  Failure,
  throwIfCancelled,
  withNothingChanged,
} from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { NodeRef } from '../../core/model/node-ref';
import { LockLostFailure, NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { parseInfo } from '../../core/model/parse/info';
import { render, type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { NoRouteError } from '../../core/redis/dial';
import { isLoadingError, NoReplyError, ServerError } from '../../core/redis/reply';
import { poll, retry } from '../../core/wait';
import { KILL_NORMAL_CLIENTS_COMMAND, type RedisCommand } from '../nodes/commands';
import { type FailoverNode, readRole } from '../nodes/node-handle';
import { CLIENT_UNPAUSE_COMMAND } from '../nodes/pause-commands';
import {
  type CheckRetryOptions,
  checkEachNode,
  verifyReplicationLinks,
  verifyWriteReplicates,
} from '../verify/checks';
import type { WritePause, WritePauseStrategy } from '../write-pause/pause-writes';
import { masterUnchangedFailure, pauseUntilSynced } from './catch-up';
import {
  type FailoverOutcome,
  PROMOTE_COMMAND,
  type RoleSwitchPlan,
  replicaOfCommand,
} from './failover-plan';
import type { RoleSaver } from './save-roles';

/**
 * The switch does not start with less of the write pause left than this, because demotion and promotion must both fit
 * in.
 */
const MIN_REMAINING_PAUSE_MS = 900;

export interface FailoverOptions {
  /** A last check of the replica, while writes are paused and it has caught up. If it throws, nothing is changed. */
  readonly checkBeforeSwitch?: (() => Promise<void>) | undefined;
  /**
   * Leaves the old master's clients connected, as a changed DNS name would. It is a replica before writes resume, so they
   * get READONLY. Only for drills: many clients never recover from that.
   */
  readonly keepClientsConnected?: boolean | undefined;
}

export interface FailoverContext extends FailoverOptions {
  readonly plan: RoleSwitchPlan;
  readonly pauseStrategy: WritePauseStrategy;
  readonly master: FailoverNode;
  readonly to: FailoverNode;
  readonly otherReplicas: readonly FailoverNode[];
  readonly steps: FailoverStepLog;
  readonly signal: AbortSignal;
  /** Whether the new master is expected to accept writes. */
  readonly isNewMasterWritable: boolean;
  readonly saveRoles: RoleSaver;
  /** Called once the replica has confirmed that it is master. After that, there is no way back. */
  readonly onPromoted: () => void;
}

export type RoleSwitchResult = Pick<FailoverOutcome, 'writesPausedMs' | 'lostBytes' | 'checks'>;

/**
 * The role switch itself: pause writes, wait until the replica is in sync, make the old master follow it, promote it,
 * inform the sentinels, disconnect the old master's clients, and save the new roles. Between demotion and promotion no
 * node accepts writes, so this process may stall at any point without a write being lost. Until the replica is master
 * every step is reversible and is undone on failure; after that there is no way back.
 * @param catchUpTimeoutMs how long writes may be paused for the replica to catch up
 * @param prepareSentinels prepares informing the sentinels; called when only an unresponsive server can still stop the
 * switch. The function it returns informs them and does not throw; it is awaited before clients are disconnected to
 * look for the new master
 * @returns how long writes were paused, in ms; no byte is lost, or the switch was undone
 * @throws Failure, Cancelled, and connection errors before the promotion
 */
export async function switchRoles(
  context: FailoverContext,
  catchUpTimeoutMs: number,
  prepareSentinels?: () => Promise<() => Promise<void>>,
): Promise<{ writesPausedMs: number; lostBytes: number }> {
  const { plan, master, to, otherReplicas, steps, signal, keepClientsConnected } = context;
  const pause = await pauseUntilSynced(
    master,
    to,
    context.pauseStrategy,
    catchUpTimeoutMs,
    signal,
    steps.log,
  );
  let writesResumedAt: number;
  let redirections: Promise<PromiseSettledResult<void>[]> | undefined;
  try {
    steps.report(text('{0} has received everything that {1} acknowledged', to.name, master.name));
    await context.checkBeforeSwitch?.();
    throwIfCancelled(signal);
    assertPauseTimeLeft(pause, master);
    const notifySentinels = await prepareSentinels?.();
    await demoteMaster(master, to);
    await promoteOrUndoDemotion(master, to, pause);
    context.onPromoted();
    steps.report(text('{0} is master', to.name));
    redirections = Promise.allSettled(otherReplicas.map((o) => redirectReplica(o, to)));
    // Sentinels immediately query the nodes they are told about. The old master must already report its new role: a
    // sentinel that still sees the old one needs 10 s to agree.
    await notifySentinels?.();
    const finalCommands = [
      ...(keepClientsConnected ? [] : [KILL_NORMAL_CLIENTS_COMMAND]),
      ...(plan.pauseMethod === 'pause' ? [CLIENT_UNPAUSE_COMMAND] : []),
    ];
    if (finalCommands.length > 0)
      await sendUntilAccepted(
        master,
        finalCommands,
        (cause) => new NodeNotFollowingFailure(master, to, cause),
      );
    writesResumedAt = performance.now();
    steps.report(
      keepClientsConnected
        ? text('{0} follows the new master; clients stay connected to the old master', master.name)
        : text('{0} follows the new master; its clients reconnect to the new master', master.name),
    );
  } finally {
    await pause.release();
    // Also if a node does not follow: otherwise, the others would return to their old roles when they restart.
    if (redirections) {
      await redirections;
      steps.remarks.push(...(await context.saveRoles(to, [master, ...otherReplicas])));
    }
  }
  for (const outcome of await redirections) if (outcome.status === 'rejected') throw outcome.reason;
  return { writesPausedMs: writesResumedAt - pause.startedAtMs, lostBytes: 0 };
}

/**
 * Refuses to start a switch when the write pause is about to expire: this process may not have been scheduled for a
 * while.
 * @throws Failure
 */
function assertPauseTimeLeft(pause: WritePause, master: FailoverNode): void {
  if (pause.expiresAtMs - performance.now() > MIN_REMAINING_PAUSE_MS) return;
  throw new Failure(text('Writes could not be paused long enough on {0}', master.name), {
    next: withNothingChanged(text('{0} is still the master.', master.name)),
    remedies: ['retry'],
  });
}

/** After this time without a confirmation, the replica is asked for its role. */
const PROMOTE_TIMEOUT_MS = 300;

const QUERY_TIMEOUT_MS = 400;

/** After the promotion there is no way back, so commands to the other nodes are repeated for this long. */
const RETRY_TIMEOUT_MS = 10_000;

/** No node accepts writes until the old master is master again, so this is retried for longer. */
const UNDO_DEMOTION_TIMEOUT_MS = 30_000;

/** How long to wait for a replica that may still become a second master. Clients can write meanwhile. */
const FROZEN_REPLICA_TIMEOUT_MS = 30_000;

/**
 * Promotes a replica. If it does not respond, it is asked once more for its role; if that fails too, it counts as not
 * promoted, and the old master stays.
 * @throws Failure
 */
export async function promoteToMaster(replica: FailoverNode): Promise<void> {
  try {
    const [reply, role] = await replica.sendUnderLock([PROMOTE_COMMAND, ['ROLE']], PROMOTE_TIMEOUT_MS);
    if (reply instanceof ServerError) throw reply;
    if (Array.isArray(role) && role[0] === 'master') return;
    throw new NoReplyError(`it reports the role ${Array.isArray(role) ? String(role[0]) : String(role)}`);
  } catch (error) {
    if (error instanceof LockLostFailure) throw error;
    const currentRole = await readRole(replica, QUERY_TIMEOUT_MS).catch((roleError: unknown) =>
      errorMessage(roleError),
    );
    if (currentRole === 'master') return;
    throw new Failure(text('{0} did not become master', replica.name), {
      ...causeOptionsOf(error),
      next: text(
        'The old master is still the master. When {0} responds again, check that it is still replicating.',
        replica.name,
      ),
      remedies: ['showLog'],
    });
  }
}

/** A master that has not confirmed its demotion within this time is made master again. */
const DEMOTE_TIMEOUT_MS = 500;

/** The replica's missing bytes may still be in transit when its master disconnects from it. */
const IN_TRANSIT_TIMEOUT_MS = 100;

/**
 * Makes the master follow its replica, which is not promoted yet: from now on no node accepts writes. If the write
 * pause expired early, the master may have accepted writes in its last moment. Either the replica has received them, or
 * the demotion is undone.
 * @throws Failure when the old master remains
 */
async function demoteMaster(master: FailoverNode, successor: FailoverNode): Promise<void> {
  try {
    const commands = [replicaOfCommand(successor.ref), ['INFO', 'replication']];
    const replies = await master.sendUnderLock(commands, DEMOTE_TIMEOUT_MS);
    for (const reply of replies) if (reply instanceof ServerError) throw reply;
    const finalOffset = Number(parseInfo(String(replies.at(-1))).get('master_repl_offset'));
    const readMissingBytes = () => readReplicaOffset(successor).then((offset) => finalOffset - offset);
    const missingBytes = await poll(readMissingBytes, (count) => count <= REPLICATION_PING_BYTES, {
      timeoutMs: IN_TRANSIT_TIMEOUT_MS,
      intervalMs: 2,
    });
    if (missingBytes <= REPLICATION_PING_BYTES) return;
    throw new NoReplyError(`${successor.name} lacks ${missingBytes} bytes of its last moment`);
  } catch (error) {
    if (error instanceof LockLostFailure) throw error;
    await undoDemotion(master, successor);
    throw masterUnchangedFailure(
      master,
      text('{0} could not be failed over', master.name),
      errorMessage(error),
      error,
    );
  }
}

/**
 * How much of the replication stream a replica has applied, in bytes, whether its link is up or not.
 * @throws NoRouteError, NoReplyError, ServerError
 */
async function readReplicaOffset(replica: FailoverNode): Promise<number> {
  const info = parseInfo(String(await replica.connection.run(['INFO', 'replication'], QUERY_TIMEOUT_MS)));
  return Number(info.get('slave_repl_offset') ?? 0);
}

/** @throws Failure when the replica did not become master; the old one is master again */
async function promoteOrUndoDemotion(
  master: FailoverNode,
  successor: FailoverNode,
  pause: WritePause,
): Promise<void> {
  try {
    await promoteToMaster(successor);
  } catch (error) {
    if (error instanceof LockLostFailure) throw error;
    await undoDemotion(master, successor);
    await pause.release();
    const isRefused = error instanceof Failure && error.cause instanceof ServerError;
    // A frozen replica executes its promotion when it wakes up, and would then remain as a second master.
    if (!isRefused) await redirectReplica(successor, master, FROZEN_REPLICA_TIMEOUT_MS);
    throw error;
  }
}

/** Makes the old master master again. @throws LockLostFailure, Failure */
const undoDemotion = (master: FailoverNode, successor: FailoverNode) =>
  sendUntilAccepted(
    master,
    [PROMOTE_COMMAND],
    (cause) => noMasterFailure(master, successor, cause),
    UNDO_DEMOTION_TIMEOUT_MS,
  );

/** Makes a replica follow the master. @param timeoutMs how long to repeat the command @throws LockLostFailure, Failure */
export function redirectReplica(
  replica: FailoverNode,
  master: FailoverNode,
  timeoutMs = RETRY_TIMEOUT_MS,
): Promise<void> {
  const toFailure = (cause: unknown): Failure => new NodeNotFollowingFailure(replica, master, cause);
  return sendUntilAccepted(replica, [replicaOfCommand(master.ref)], toFailure, timeoutMs);
}

/** Repeats commands that a node must receive until it confirms them. @throws LockLostFailure, Failure */
async function sendUntilAccepted(
  node: FailoverNode,
  commands: readonly RedisCommand[],
  toFailure: (cause: unknown) => Failure,
  timeoutMs = RETRY_TIMEOUT_MS,
) {
  const send = async () => {
    const replies = await node.sendUnderLock(commands, 1000);
    for (const reply of replies) if (reply instanceof ServerError) throw reply;
  };
  const isTransient = (error: unknown): boolean =>
    error instanceof NoReplyError || error instanceof NoRouteError || isLoadingError(error);
  return retry(send, isTransient, { timeoutMs, intervalMs: 20 }).catch((error: unknown) => {
    throw error instanceof LockLostFailure ? error : toFailure(error);
  });
}

/** The master was demoted and cannot be reached to undo that. */
const noMasterFailure = (master: FailoverNode, successor: FailoverNode, cause: unknown): Failure =>
  new Failure(
    text(
      '{0} is not responding, and may be following {1}, which is not a master',
      master.name,
      successor.name,
    ),
    {
      ...causeOptionsOf(cause),
      next: text(
        'No write was lost. When {0} is responding again, repair the problem that is reported.',
        master.name,
      ),
      remedies: ['showLog'],
    },
  );

/** A node could not be made to follow the master. */
export class NodeNotFollowingFailure extends Failure {
  readonly node: NodeRef;

  constructor(node: FailoverNode, master: FailoverNode, cause: unknown) {
    super(text('{0} is now master, but {1} is not replicating from it', master.name, node.name), {
      ...causeOptionsOf(cause),
      next: isLoadingError(cause)
        ? replicaWasLoadingRemark(node.name)
        : text(
            'Stop {0} until it can be reconfigured, because any writes that it accepts will be lost.',
            node.name,
          ),
      remedies: ['showLog'],
    });
    this.node = node.ref;
  }
}

/**
 * The size of the heartbeat that a master adds to its replication stream every 10 s, a RESP array with only PING. Every
 * write is longer.
 */
const REPLICATION_PING_BYTES = 14;

/** How much of the 100 ms that writers may wait is available for the replica to catch up. */
const CATCH_UP_TIMEOUT_MS = 50;

/** Fails over a replication group without sentinels. @throws Failure, Cancelled */
export async function failOverReplication(context: FailoverContext): Promise<RoleSwitchResult> {
  const switchResult = await switchRoles(context, CATCH_UP_TIMEOUT_MS);
  const checks = await verifyRolesAfterFailover(
    context.to,
    [context.master, ...context.otherReplicas],
    context.isNewMasterWritable,
  );
  assertChecksPassed(checks);
  context.steps.report(text('Every replica follows {0}', context.to.name));
  return { ...switchResult, checks };
}

/**
 * How long replicas may take to follow, and sentinels and nodes to agree. A full synchronization may be needed.
 */
export const CONVERGENCE_WAIT_OPTIONS: CheckRetryOptions = { timeoutMs: 20_000, signal: NEVER_ABORTED };

/**
 * Checks that there is exactly one master, that every participating replica follows it, and that writes reach the
 * replicas.
 */
export async function verifyRolesAfterFailover(
  master: FailoverNode,
  replicas: readonly FailoverNode[],
  isNewMasterWritable: boolean,
): Promise<ReadinessCheck[]> {
  const what = text('{0} is the only master', master.name);
  const singleMasterCheck = checkEachNode(
    what,
    [master, ...replicas],
    CONVERGENCE_WAIT_OPTIONS,
    async (node) => {
      const role = await readRole(node, 1000);
      return { ok: (role === 'master') === (node.ref.id === master.ref.id), evidenceLine: role };
    },
  );
  const checks = await Promise.all([
    singleMasterCheck,
    verifyReplicationLinks(master, replicas, CONVERGENCE_WAIT_OPTIONS),
  ]);
  if (!isNewMasterWritable) return checks;
  return [...checks, await verifyWriteReplicates(master, replicas, undefined, CONVERGENCE_WAIT_OPTIONS)];
}

/** Reports each step as it happens and logs it with its time. */
export class FailoverStepLog {
  /** The remarks for the outcome. */
  readonly remarks: Text[] = [];
  readonly #startedAt = performance.now();

  constructor(
    private readonly operation: OperationContext,
    readonly log: Log,
  ) {}

  report(what: Text): void {
    const atMs = Math.round((performance.now() - this.#startedAt) * 10) / 10;
    this.log.debug(`${atMs} ms: ${render(what)}`);
    this.operation.reportStep(what);
  }
}

export const replicaWasLoadingRemark = (name: string): Text =>
  text(
    '{0} was loading its data, so it does not follow the new master yet. When it is done, use {1}.',
    name,
    userActionTitle('repair'),
  );
