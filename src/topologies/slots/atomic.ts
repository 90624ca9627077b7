import { setTimeout as sleep } from 'node:timers/promises';
import { causeOptionsOf, errorMessage, Failure, ignoreErrors, isInstanceOf } from '../../core/model/failure';
import {
  type AtomicMigrationJob,
  type AtomicMigrationState,
  parseAtomicMigrationJobs,
} from '../../core/model/parse/slot-jobs';
import { toSlotRanges } from '../../core/model/slot-ranges';
import type { ServerFacts } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import type { NodeConnection } from '../../core/redis/connection';
import { ConnectionLostError, isLoadingError, ServerError } from '../../core/redis/reply';
import { awaitAllThenThrow } from '../nodes/wait';
import { assertMigrationNodesWritable } from './accepts-writes';
import { copyNewlyLoadedLibraries } from './copy-non-key-data';
import { countNodeKeysInSlots, type SlotMoveWithKeyCounts, totalKeysOf } from './count-keys';
import {
  listMigrationJobs,
  PauseRefusedFailure,
  SlotHandoverGuard,
  withWritesPaused,
} from './handover-guard';
import type { MigrationContext } from './migrate';
import { MAX_RESENDS, type MigrationNode, type MigrationNodePool, ownsAnySlot } from './migration-node';
import { KeysMissingFailure, readKeyRemovalCounters } from './moved-key-verifier';
import {
  atomicBatchesOf,
  losesRejectedMigrationKeys,
  parseClusterMigrationStatus,
} from './plans/migration-method';
import { describeInterruption, unresponsiveNodeOf } from './unresponsive-node';

const POLL_INTERVAL_MS = 20;

/** Slots that the servers move by themselves. Each part moves completely or not at all. */
interface AtomicMoveBatch {
  readonly moves: readonly SlotMoveWithKeyCounts[];
  /** @throws ServerError when the server refuses */
  start(parts: readonly SlotMoveWithKeyCounts[]): Promise<void>;
  /** The state of each part that was started. */
  readStates(): Promise<readonly AtomicMigrationState[]>;
  /** Cancels the parts that are not done, so that their slots stay with their owner. */
  cancel(guard: Pick<SlotHandoverGuard, 'interruptWithWritesPaused'>): Promise<void>;
}

/**
 * Makes the servers move whole slots, in batches that are checked one by one. Servers cannot pause a migration, so
 * pausing cancels it and continuing starts it again.
 * @returns the moves that the servers could not perform, to be continued key by key, after adding a remark with the
 * reason
 * @throws Failure when a server does not respond or rejects writes; WritesAtRiskFailure, KeysMissingFailure
 */
export async function moveSlotsAtomically(
  migration: MigrationContext,
  moves: readonly SlotMoveWithKeyCounts[],
): Promise<SlotMoveWithKeyCounts[]> {
  await assertMigrationNodesWritable(migration.nodePool, moves, 'atomic');
  const fallbackMoves: SlotMoveWithKeyCounts[] = [];
  const batches = moves.map((move) => atomicBatchesOf(move.slots).map((slots) => ({ ...move, slots })));
  while (batches.some((pending) => pending.length > 0) && !migration.control.signal.aborted) {
    const round = batches.flatMap((pending) => pending.splice(0, 1));
    const failedMoves = await moveRound(migration, round);
    const hasFailed = (move: SlotMoveWithKeyCounts) =>
      failedMoves.some(({ from, to }) => from === move.from && to === move.to);
    fallbackMoves.push(
      ...failedMoves,
      ...batches.flatMap((pending) => (pending.some(hasFailed) ? pending.splice(0) : [])),
    );
  }
  return groupBy(fallbackMoves, ({ from }) => from).flatMap(mergeByTarget);
}

const serverFactsOf = ({ topology }: MigrationContext, id: string | undefined): ServerFacts | undefined =>
  topology.nodes.flatMap((n) =>
    n.id === id && n.pollResult.kind === 'data' ? [n.pollResult.server] : [],
  )[0];

/** @returns the moves that the servers could not perform */
async function moveRound(
  migration: MigrationContext,
  moves: readonly SlotMoveWithKeyCounts[],
): Promise<SlotMoveWithKeyCounts[]> {
  const { nodePool: nodes } = migration;
  if (serverFactsOf(migration, moves[0]?.from)?.product === 'valkey')
    return (
      await awaitAllThenThrow(createValkeyMigrationJobs(nodes, moves).map((job) => runJob(job, migration)))
    ).flat();
  // A Redis node takes part in only one migration task at a time.
  const failedMoves: SlotMoveWithKeyCounts[] = [];
  for (const job of createRedisMigrationJobs(nodes, moves))
    failedMoves.push(...(await runJob(job, migration)));
  return failedMoves;
}

/**
 * Whether a node takes part in an atomic migration. Servers carry on when the process that started one is gone.
 * @throws NoRouteError, NoReplyError
 */
export async function isMigratingAtomically(connection: NodeConnection): Promise<boolean> {
  return (await listMigrationJobs(connection, 'EXPORT')).some(({ status: how }) => how.state === 'running');
}

async function runJob(job: AtomicMoveBatch, migration: MigrationContext): Promise<SlotMoveWithKeyCounts[]> {
  const { progressTracker: counter, control, nodePool: nodes } = migration;
  let remaining = [...job.moves];
  while (remaining.length > 0) {
    await control.waitToContinue();
    if (control.signal.aborted) return [];
    await copyNewlyLoadedLibraries(migration, remaining, 'atomic');
    const states = await runJobAndVerifyKeys(job, remaining, migration);
    const source = nodes.nodeById(remaining[0]?.from ?? '');
    const failedState = states.find((s) => s.state === 'failed');
    const failedPart = failedState && remaining[states.indexOf(failedState)];
    remaining = remaining.filter((_, i) => states[i]?.state !== 'done');
    if (failedState && failedPart) {
      counter.addRemark(
        text(
          'The atomic migration from {0} to {1} failed ({2}): continuing key by key',
          source.name,
          nodes.nodeById(failedPart.to).name,
          failedState.why,
        ),
      );
      return remaining;
    }
    if (remaining.length > 0 && !control.signal.aborted && !control.isPaused) await sleep(POLL_INTERVAL_MS);
  }
  return [];
}

/** Runs a job if its targets accept writes, and checks that the keys have arrived. */
async function runJobAndVerifyKeys(
  job: AtomicMoveBatch,
  parts: readonly SlotMoveWithKeyCounts[],
  migration: MigrationContext,
): Promise<readonly AtomicMigrationState[]> {
  const { nodePool: nodes, movedKeyVerifier } = migration;
  const source = nodes.nodeById(parts[0]?.from ?? '');
  const expectedTransfers = await awaitAllThenThrow(
    parts.map(async (part) => {
      const target = nodes.nodeById(part.to);
      const slots = slotsOf(part);
      const countersBeforePart = await movedKeyVerifier.readRemovalCounters([source, target], 0);
      return {
        target,
        slots,
        removalCountersBefore: countersBeforePart,
        keyCounts: await countNodeKeysInSlots(source, slots),
      };
    }),
  );
  await assertMigrationNodesWritable(nodes, parts, 'atomic');
  // Our own check counts as a rejected write if it had to wait for a replica.
  const countersBefore = await movedKeyVerifier.readRemovalCounters(
    expectedTransfers.flatMap(({ target }) => {
      const server = serverFactsOf(migration, target.id);
      return server && losesRejectedMigrationKeys(server) ? [target] : [];
    }),
    0,
  );
  const findRejectingTarget = async (): Promise<MigrationNode | undefined> => {
    for (const [target, { rejectedWrites }] of countersBefore)
      if ((await readKeyRemovalCounters(target)).rejectedWrites > rejectedWrites) return target;
    return undefined;
  };
  const states = await withPauseIfMultiDatabase(source, () =>
    startAndAwaitJob(job, parts, migration, findRejectingTarget),
  );
  for (const [i, part] of expectedTransfers.entries())
    if (states[i]?.state === 'done') await movedKeyVerifier.verifyBatch(part);
  // Counting keys is not enough: if the target rejected a SET of an existing key, the count is right but the value is old.
  const rejectingTarget = states.some(({ state }) => state === 'done')
    ? await findRejectingTarget()
    : undefined;
  if (!rejectingTarget) return states;
  throw new KeysMissingFailure(
    text(
      '{0} rejected writes while it imported slots, so keys or changes to them may be lost',
      rejectingTarget.name,
    ),
    rejectingTarget.name,
    'NOREPLICAS Not enough good replicas to write.',
  );
}

/**
 * A Valkey source sends its snapshot and then the writes since, but does not select their database again, so they can
 * end up in the snapshot's last database (seen on 9.1.2). With numbered databases, clients therefore have to wait.
 */
async function withPauseIfMultiDatabase<T>(source: MigrationNode, run: () => Promise<T>): Promise<T> {
  if (!/^db[1-9]\d*:/m.test(String(await source.controlConnection.run(['INFO', 'keyspace'])))) return run();
  return withWritesPaused(source, async (isPauseUnbroken) => {
    const result = await run();
    if (isPauseUnbroken()) return result;
    throw new Failure(
      text(
        'Writes on {0} were not paused throughout the move, so some may be in the wrong database',
        source.name,
      ),
      { next: text('Check the latest writes to the moved slots.'), remedies: ['showLog'] },
    );
  });
}

/** How often the handover is checked while a server takes its time to answer. */
const GUARD_INTERVAL_MS = 100;

/** Queries servers, without leaving the handover unguarded while one of them is frozen. */
async function queryWithGuard<T>(guard: SlotHandoverGuard, query: () => Promise<T>): Promise<T> {
  for (;;) {
    const { pauseCount } = guard;
    const reply = query();
    const settled = Promise.allSettled([reply]);
    while (!(await Promise.race([settled, sleep(GUARD_INTERVAL_MS, undefined, { ref: false })])))
      await guard.check();
    await guard.check();
    if (guard.pauseCount === pauseCount) return reply;
  }
}

/**
 * Starts a job and waits until it ends.
 * @param findRejectingTarget finds a target that has begun to reject keys
 */
async function startAndAwaitJob(
  job: AtomicMoveBatch,
  parts: readonly SlotMoveWithKeyCounts[],
  { monitor, progressTracker: counter, control, nodePool: nodes, promotionBlockRecorder }: MigrationContext,
  findRejectingTarget: () => Promise<MigrationNode | undefined>,
): Promise<readonly AtomicMigrationState[]> {
  const guard = new SlotHandoverGuard(monitor, nodes, parts, promotionBlockRecorder, (remark) =>
    counter.addRemark(remark),
  );
  let isCancelSent = false;
  const countedParts = new Set<SlotMoveWithKeyCounts>();
  for (const part of parts) counter.beginSlots(part.from, part.to, slotsOf(part));
  try {
    await guard.ignoreExistingJobs();
    await control.assertLockHeld();
    await job.start(parts);
    for (;;) {
      const states = await queryWithGuard(guard, () => job.readStates());
      const doneParts = parts.filter((_, i) => states[i]?.state === 'done');
      for (const part of doneParts.filter((p) => !countedParts.has(p))) {
        countedParts.add(part);
        counter.endSlots(part.from, part.to, slotsOf(part), true);
        counter.keysDone += totalKeysOf([part]);
      }
      if (states.every((s) => s.state !== 'running')) return states;
      if (
        !isCancelSent &&
        (control.signal.aborted || control.isPaused || (await queryWithGuard(guard, findRejectingTarget)))
      ) {
        isCancelSent = true;
        await queryWithGuard(guard, () => job.cancel(guard));
      }
      await sleep(POLL_INTERVAL_MS);
    }
  } catch (error) {
    if (error instanceof Failure) throw error;
    if (error instanceof ServerError) return parts.map(() => ({ state: 'failed', why: error.message }));
    throw interruptedJobFailure(error);
  } finally {
    for (const part of parts) counter.endSlots(part.from, part.to, slotsOf(part), false);
  }
}

const slotsOf = ({ slots }: SlotMoveWithKeyCounts) => slots.map(({ slot }) => slot);

const rangeArgs = (move: SlotMoveWithKeyCounts): string[] => toSlotRanges(slotsOf(move)).flat().map(String);

const interruptedJobFailure = (cause: unknown) =>
  new Failure(describeInterruption(cause), {
    ...causeOptionsOf(cause),
    next: text('The servers may finish the migration by themselves. If not, the slots stay where they were.'),
    remedies: ['retry', 'showLog'],
  });

const REPLY_TIMEOUT_MS = 5000;

/**
 * Sends the command that starts a job. If its reply is lost, the server's list of jobs shows whether it has arrived.
 * @returns the reply, or the name of the job that was found
 */
async function startJobAtMostOnce(
  { controlConnection, assertLockHeld }: MigrationNode,
  command: readonly string[],
  findStartedJob: () => Promise<AtomicMigrationJob | undefined>,
): Promise<string> {
  for (let resendCount = 0; ; resendCount++) {
    try {
      return String(await controlConnection.run(command));
    } catch (error) {
      if (!(error instanceof ConnectionLostError) || resendCount === MAX_RESENDS) throw error;
      const startedJob = await findStartedJob();
      if (startedJob) return startedJob.name;
      await assertLockHeld();
    }
  }
}

/**
 * For up to 5 s after a migration, the search module makes its source refuse the next one. The target tries again every
 * second by itself (cluster_asm.c).
 */
const TRIM_DISABLED_PATTERN = /Trim is disabled by module/;

const TRIM_DISABLED_GRACE_MS = 15_000;

/**
 * Redis 8.4 and later: the target is told which slots to import, all from one source
 * (redis.io/commands/cluster-migration). One task per move.
 */
export function createRedisMigrationJobs(
  nodes: Pick<MigrationNodePool, 'nodeById'>,
  moves: readonly SlotMoveWithKeyCounts[],
): AtomicMoveBatch[] {
  return moves.map((move) => {
    const { controlConnection } = nodes.nodeById(move.to);
    let taskId = '';
    let startedAt = 0;
    const readStatus = async (): Promise<AtomicMigrationState> => {
      const reply = await controlConnection.run(['CLUSTER', 'MIGRATION', 'STATUS', 'ID', taskId]);
      const unknownTaskState: AtomicMigrationState = {
        state: 'failed',
        why: 'the server no longer knows the task',
      };
      return (
        parseClusterMigrationStatus(reply).find(({ name }) => name === taskId)?.status ?? unknownTaskState
      );
    };
    const cancelOn = async (nodeId: string): Promise<void> => {
      await nodes.nodeById(nodeId).controlConnection.run(['CLUSTER', 'MIGRATION', 'CANCEL', 'ID', taskId]);
    };
    return {
      moves: [move],
      async start() {
        const ranges = rangeArgs(move);
        const listTasks = async () =>
          parseClusterMigrationStatus(await controlConnection.run(['CLUSTER', 'MIGRATION', 'STATUS', 'ALL']));
        const earlierTaskNames = new Set((await listTasks()).map(({ name }) => name));
        taskId = await startJobAtMostOnce(
          nodes.nodeById(move.to),
          ['CLUSTER', 'MIGRATION', 'IMPORT', ...ranges],
          async () => (await listTasks()).find(({ name }) => !earlierTaskNames.has(name)),
        );
        startedAt = performance.now();
      },
      async readStates() {
        const state = await readStatus();
        if (state.state === 'running' || state.state === 'done') return [state];
        const mayTryAgain = state.state === 'failed' && TRIM_DISABLED_PATTERN.test(state.why);
        if (mayTryAgain && performance.now() - startedAt < TRIM_DISABLED_GRACE_MS)
          return [{ state: 'running' }];
        // A failed task stays active, and its node refuses SETSLOT for its slots (seen on 8.6).
        if (state.state === 'failed') {
          // The target also keeps trying, and its next try may even have succeeded by now.
          await cancelOn(move.to);
          const finalState = await readStatus();
          if (finalState.state === 'done') return [finalState];
        }
        // The source regards a task that the target has canceled as failed. It is told last: canceling ends its write
        // pause, which is only safe once the target can no longer take over.
        await cancelOn(move.from);
        return [state];
      },
      cancel: () => cancelOn(move.to),
    };
  });
}

/** After its source gives up a job, a target learns of it immediately or is disconnected. */
const TARGET_JOB_END_TIMEOUT_MS = 3000;

/**
 * Valkey 9.0 and later: the source is told which slots go to which target, all in one command
 * (valkey.io/commands/cluster-migrateslots). One job per source.
 */
export function createValkeyMigrationJobs(
  nodes: MigrationNodePool,
  moves: readonly SlotMoveWithKeyCounts[],
): AtomicMoveBatch[] {
  return [...new Set(moves.map((m) => m.from))].map((from) => {
    const source = nodes.nodeById(from);
    const listExports = () => readSlotJobs(source, 'EXPORT');
    let earlierJobNames = new Set<string>();
    let targets: { readonly node: MigrationNode; readonly slot: number }[] = [];
    let targetJobEndDeadline: number | undefined;
    return {
      moves: mergeByTarget(moves.filter((m) => m.from === from)),
      async start(parts) {
        earlierJobNames = new Set((await listExports()).map((job) => job.name));
        // A part moves completely or not at all, so checking one slot is enough.
        targets = parts.map(({ to, slots }) => ({ node: nodes.nodeById(to), slot: slots[0]?.slot ?? 0 }));
        const rangeBlocks = parts.flatMap((part) => [
          'SLOTSRANGE',
          ...rangeArgs(part),
          'NODE',
          nodes.nodeById(part.to).clusterId,
        ]);
        await startJobAtMostOnce(source, ['CLUSTER', 'MIGRATESLOTS', ...rangeBlocks], async () =>
          (await listExports()).find(({ name }) => !earlierJobNames.has(name)),
        );
      },
      async readStates() {
        const allJobs = await listExports().catch((error: unknown) => {
          // The source has forgotten its jobs; see `resolveJobState`.
          if (isLoadingError(error)) return [];
          throw error;
        });
        const jobs = allJobs.filter((job) => !earlierJobNames.has(job.name));
        const jobsByTarget = targets.map((target) => ({
          target,
          job: jobs.find((job) => job.target === target.node.clusterId),
        }));
        if (jobsByTarget.some(({ job }) => job?.status.state === 'running')) targetJobEndDeadline = undefined;
        else targetJobEndDeadline ??= performance.now() + TARGET_JOB_END_TIMEOUT_MS;
        const isOverdue = targetJobEndDeadline !== undefined && performance.now() > targetJobEndDeadline;
        return Promise.all(
          jobsByTarget.map(({ target, job }) => resolveJobState(job, target.node, target.slot, isOverdue)),
        );
      },
      async cancel(guard) {
        const cancel = async (): Promise<AtomicMigrationJob[]> => {
          // The commands go in one batch, so that no job advances in between. If all jobs have ended, the next poll
          // shows their outcome.
          const [jobs] = await source.controlConnection.runAllSettled(
            [
              ['CLUSTER', 'GETSLOTMIGRATIONS'],
              ['CLUSTER', 'CANCELSLOTMIGRATIONS'],
            ],
            REPLY_TIMEOUT_MS,
          );
          return parseAtomicMigrationJobs(jobs, 'EXPORT');
        };
        // Canceling without a pause can lose writes, so the batch is completed instead.
        await guard.interruptWithWritesPaused(cancel).catch(ignoreErrors(isInstanceOf(PauseRefusedFailure)));
      },
    };
  });
}

const readSlotJobs = async (
  { controlConnection }: MigrationNode,
  side: 'EXPORT' | 'IMPORT',
  timeoutMs?: number,
) => parseAtomicMigrationJobs(await controlConnection.run(['CLUSTER', 'GETSLOTMIGRATIONS'], timeoutMs), side);

/**
 * The state of a job. A source may report a job as failed just after its target took over the slots, so the target's
 * own slots decide.
 * @param slot one of the job's slots
 * @param isOverdue whether to stop waiting for the target
 */
async function resolveJobState(
  job: AtomicMigrationJob | undefined,
  target: MigrationNode,
  slot: number,
  isOverdue: boolean,
): Promise<AtomicMigrationState> {
  // A source forgets its jobs when it restarts, but also after success: once it has given away its last slot, it loads
  // the target's data as a replica (cluster_migrateslots.c, clusterCleanSlotImportsBeforeLoad).
  const sourceState: AtomicMigrationState = job?.status ?? {
    state: 'failed',
    why: 'the server no longer knows the job',
  };
  if (sourceState.state === 'running' || sourceState.state === 'done') return sourceState;
  try {
    const targetState = (await readSlotJobs(target, 'IMPORT', REPLY_TIMEOUT_MS)).find(
      (one) => one.name === job?.name,
    )?.status;
    if (targetState?.state === 'running' && !isOverdue) return targetState;
    return (await ownsAnySlot(target, [slot], REPLY_TIMEOUT_MS)) ? { state: 'done' } : sourceState;
  } catch (error) {
    // Retried for a while. If the target stays silent, the source has not heard from it either.
    if (!isOverdue) return { state: 'running' };
    if (sourceState.state !== 'failed') return sourceState;
    const targetProblem = unresponsiveNodeOf(error)
      ? `${target.name} is not responding`
      : `the state of ${target.name} could not be read: ${errorMessage(error)}`;
    return { state: 'failed', why: `${sourceState.why}; ${targetProblem}` };
  }
}

/** Combines the moves of a source into one part per target. */
function mergeByTarget(moves: readonly SlotMoveWithKeyCounts[]): SlotMoveWithKeyCounts[] {
  return groupBy(moves, ({ to }) => to).map((group) => ({
    from: group[0].from,
    to: group[0].to,
    slots: group.flatMap((m) => m.slots),
  }));
}
