import { setTimeout as sleep } from 'node:timers/promises';
import { causedBy, Failure, ignoring, isA } from '../../core/model/failure';
import { type JobState, type SlotJob, slotJobs } from '../../core/model/parse/slot-jobs';
import { rangesOf } from '../../core/model/slot-ranges';
import type { ServerFacts } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import type { NodeConnection } from '../../core/redis/connection';
import { ConnectionLost, isLoading, ServerError } from '../../core/redis/reply';
import { settleAll } from '../nodes/wait';
import { assertAcceptWrites } from './accepts-writes';
import { carryAgain } from './carry-beside-keys';
import { type CountedMove, countKeys, keysIn } from './count-keys';
import { HandoverGuard, listJobs, PauseRefused, withWritesPaused } from './handover-guard';
import { KeysMissing, readRemovals } from './key-ledger';
import type { MigrationContext } from './migrate';
import { MAX_REPEATS, type MigrationNode, type MigrationNodes, ownsAny } from './migration-node';
import { atomicBatchesOf, dropsRejectedKeys, migrationTasks } from './plans/migration-method';

/** How often servers are asked for the progress, in ms. */
const LOOK_MS = 20;

/** Slots that the servers move by themselves. Each part moves completely or not at all. */
interface AtomicJob {
  readonly parts: readonly CountedMove[];
  /** @throws ServerError when the server refuses */
  start(parts: readonly CountedMove[]): Promise<void>;
  /** The state of each part that was started. */
  look(): Promise<readonly JobState[]>;
  /** Cancels the parts that are not done, so that their slots stay with their owner. */
  cancel(guard: Pick<HandoverGuard, 'interrupt'>): Promise<void>;
}

/**
 * Makes the servers move whole slots, in batches that are checked one by one. Servers cannot pause a migration, so
 * pausing cancels it and continuing starts it again.
 * @returns the moves that the servers could not perform, to be continued key by key, after adding a remark with the
 *   reason
 * @throws Failure when a server does not respond or rejects writes; WritesAtRisk, KeysMissing
 */
export async function moveAtomically(
  migration: MigrationContext,
  moves: readonly CountedMove[],
): Promise<CountedMove[]> {
  await assertAcceptWrites(migration.nodes, moves, 'atomic');
  const left: CountedMove[] = [];
  const batches = moves.map((move) => atomicBatchesOf(move.slots).map((slots) => ({ ...move, slots })));
  while (batches.some((own) => own.length > 0) && !migration.control.signal.aborted) {
    const round = batches.flatMap((own) => own.splice(0, 1));
    const failed = await moveRound(migration, round);
    const hasFailed = (move: CountedMove) =>
      failed.some(({ from, to }) => from === move.from && to === move.to);
    left.push(...failed, ...batches.flatMap((own) => (own.some(hasFailed) ? own.splice(0) : [])));
  }
  return groupBy(left, ({ from }) => from).flatMap(merged);
}

const serverOf = ({ topology }: MigrationContext, id: string | undefined): ServerFacts | undefined =>
  topology.nodes.flatMap((n) => (n.id === id && n.answer.kind === 'data' ? [n.answer.server] : []))[0];

/** @returns the moves that the servers could not perform */
async function moveRound(migration: MigrationContext, moves: readonly CountedMove[]): Promise<CountedMove[]> {
  const { nodes } = migration;
  if (serverOf(migration, moves[0]?.from)?.product === 'valkey')
    return (await settleAll(valkeyJobs(nodes, moves).map((job) => carryOut(job, migration)))).flat();
  // A Redis node takes part in only one migration task at a time.
  const left: CountedMove[] = [];
  for (const job of redisJobs(nodes, moves)) left.push(...(await carryOut(job, migration)));
  return left;
}

/**
 * Whether a node takes part in an atomic migration. Servers carry on when the process that started one is gone.
 * @throws NoRoute, NoReply
 */
export async function isMigratingAtomically(connection: NodeConnection): Promise<boolean> {
  return (await listJobs(connection, 'EXPORT')).some(({ how }) => how.state === 'running');
}

async function carryOut(job: AtomicJob, migration: MigrationContext): Promise<CountedMove[]> {
  const { counter, control, nodes } = migration;
  let left = [...job.parts];
  while (left.length > 0) {
    await control.pass();
    if (control.signal.aborted) return [];
    await carryAgain(migration, left, 'atomic');
    const states = await runChecked(job, left, migration);
    const source = nodes.of(left[0]?.from ?? '');
    const failed = states.find((s) => s.state === 'failed');
    left = left.filter((_, i) => states[i]?.state !== 'done');
    if (failed?.state === 'failed') {
      counter.remark(
        text('{0} aborted the atomic migration ({1}): continuing key by key', source.name, failed.why),
      );
      return left;
    }
    if (left.length > 0 && !control.signal.aborted && !control.paused) await sleep(LOOK_MS);
  }
  return [];
}

/** Runs a job if its targets accept writes, and checks that the keys have arrived. */
async function runChecked(
  job: AtomicJob,
  parts: readonly CountedMove[],
  migration: MigrationContext,
): Promise<readonly JobState[]> {
  const { nodes, ledger } = migration;
  const source = nodes.of(parts[0]?.from ?? '');
  const expected = await settleAll(
    parts.map(async (part) => {
      const target = nodes.of(part.to);
      const slots = slotsOf(part);
      const since = await ledger.read([source, target], 0);
      return { target, slots, since, keys: await countKeys(source, slots) };
    }),
  );
  await assertAcceptWrites(nodes, parts, 'atomic');
  // Our own check counts as a rejected write if it had to wait for a replica.
  const droppers = await ledger.read(
    expected.flatMap(({ target }) => {
      const server = serverOf(migration, target.id);
      return server && dropsRejectedKeys(server) ? [target] : [];
    }),
    0,
  );
  const rejecting = async (): Promise<MigrationNode | undefined> => {
    for (const [target, { rejected }] of droppers)
      if ((await readRemovals(target)).rejected > rejected) return target;
    return undefined;
  };
  const states = await withOneDatabaseAtATime(source, () => start(job, parts, migration, rejecting));
  for (const [i, part] of expected.entries()) if (states[i]?.state === 'done') await ledger.confirm(part);
  // Counting keys is not enough: if the target rejected a SET of an existing key, the count is right but the value is old.
  const rejecter = states.some(({ state }) => state === 'done') ? await rejecting() : undefined;
  if (!rejecter) return states;
  throw new KeysMissing(
    text(
      '{0} rejected writes while it imported slots, so keys or changes to them may be lost',
      rejecter.name,
    ),
    rejecter.name,
    'NOREPLICAS Not enough good replicas to write.',
  );
}

/**
 * A Valkey source sends its snapshot and then the writes since, but does not select their database again, so they can
 * end up in the snapshot's last database (seen on 9.1.2). With numbered databases, clients therefore have to wait.
 */
async function withOneDatabaseAtATime<T>(source: MigrationNode, act: () => Promise<T>): Promise<T> {
  if (!/^db[1-9]\d*:/m.test(String(await source.control.run(['INFO', 'keyspace'])))) return act();
  return withWritesPaused(source, async (isUnbroken) => {
    const result = await act();
    if (isUnbroken()) return result;
    throw new Failure(
      text(
        'Writes on {0} were not paused throughout the move, so some may be in the wrong database',
        source.name,
      ),
      { next: text('Check the latest writes to the moved slots.'), remedies: ['showLog'] },
    );
  });
}

/** How often the handover is checked while a server takes its time to answer, in ms. */
const GUARD_MS = 100;

/** Asks servers something, without leaving the handover unguarded while one of them is frozen. */
async function guarded<T>(guard: HandoverGuard, ask: () => Promise<T>): Promise<T> {
  for (;;) {
    const { holds } = guard;
    const asking = ask();
    const settled = Promise.allSettled([asking]);
    while (!(await Promise.race([settled, sleep(GUARD_MS, undefined, { ref: false })]))) await guard.check();
    await guard.check();
    if (guard.holds === holds) return asking;
  }
}

/**
 * Starts a job and waits until it ends.
 * @param rejecting finds a target that has begun to reject keys
 */
async function start(
  job: AtomicJob,
  parts: readonly CountedMove[],
  { monitor, counter, control, nodes, holdRecords }: MigrationContext,
  rejecting: () => Promise<MigrationNode | undefined>,
): Promise<readonly JobState[]> {
  const source = nodes.of(parts[0]?.from ?? '');
  const guard = new HandoverGuard(monitor, nodes, parts, holdRecords, (remark) => counter.remark(remark));
  let told = false;
  const done = new Set<CountedMove>();
  for (const part of parts) counter.begin(part.from, part.to, slotsOf(part));
  try {
    await guard.begin();
    await control.proveLock();
    await job.start(parts);
    for (;;) {
      const states = await guarded(guard, () => job.look());
      const now = parts.filter((_, i) => states[i]?.state === 'done');
      for (const part of now.filter((p) => !done.has(p))) {
        done.add(part);
        counter.end(part.from, part.to, slotsOf(part), true);
        counter.keysDone += keysIn([part]);
      }
      if (states.every((s) => s.state !== 'running')) return states;
      if (!told && (control.signal.aborted || control.paused || (await guarded(guard, rejecting)))) {
        told = true;
        await guarded(guard, () => job.cancel(guard));
      }
      await sleep(LOOK_MS);
    }
  } catch (error) {
    if (error instanceof Failure) throw error;
    if (error instanceof ServerError) return parts.map(() => ({ state: 'failed', why: error.message }));
    throw lost(source, error);
  } finally {
    for (const part of parts) counter.end(part.from, part.to, slotsOf(part), false);
  }
}

const slotsOf = ({ slots }: CountedMove) => slots.map(({ slot }) => slot);

const rangeWords = (move: CountedMove): string[] => rangesOf(slotsOf(move)).flat().map(String);

const lost = (source: MigrationNode, cause: unknown) =>
  new Failure(text('{0} stopped responding while its keys were migrated', source.name), {
    ...causedBy(cause),
    next: text('The servers may finish the migration by themselves. If not, the slots stay where they were.'),
    remedies: ['retry', 'showLog'],
  });

const ANSWER_MS = 5000;

/**
 * Sends the command that starts a job. If its reply is lost, the server's list of jobs shows whether it has arrived.
 * @returns the reply, or the name of the job that was found
 */
async function startOnce(
  { control, proveLock }: MigrationNode,
  command: readonly string[],
  findStarted: () => Promise<SlotJob | undefined>,
): Promise<string> {
  for (let repeats = 0; ; repeats++) {
    try {
      return String(await control.run(command));
    } catch (error) {
      if (!(error instanceof ConnectionLost) || repeats === MAX_REPEATS) throw error;
      const started = await findStarted();
      if (started) return started.name;
      await proveLock();
    }
  }
}

/**
 * For up to 5 s after a migration, the search module makes its source refuse the next one. The target tries again every
 * second by itself (cluster_asm.c).
 */
const TRIM_DISABLED = /Trim is disabled by module/;

const TRIM_DISABLED_MS = 15_000;

/**
 * Redis 8.4 and later: the target is told which slots to import, all from one source
 * (redis.io/commands/cluster-migration). One task per move.
 */
export function redisJobs(sites: Pick<MigrationNodes, 'of'>, moves: readonly CountedMove[]): AtomicJob[] {
  return moves.map((move) => {
    const { control } = sites.of(move.to);
    let task = '';
    let startedAt = 0;
    const status = async (): Promise<JobState> => {
      const reply = await control.run(['CLUSTER', 'MIGRATION', 'STATUS', 'ID', task]);
      const gone: JobState = { state: 'failed', why: 'the server no longer knows the task' };
      return migrationTasks(reply).find(({ name }) => name === task)?.how ?? gone;
    };
    const cancelOn = async (nodeId: string): Promise<void> => {
      await sites.of(nodeId).control.run(['CLUSTER', 'MIGRATION', 'CANCEL', 'ID', task]);
    };
    return {
      parts: [move],
      async start() {
        const ranges = rangeWords(move);
        const list = async () => migrationTasks(await control.run(['CLUSTER', 'MIGRATION', 'STATUS', 'ALL']));
        const before = new Set((await list()).map(({ name }) => name));
        task = await startOnce(sites.of(move.to), ['CLUSTER', 'MIGRATION', 'IMPORT', ...ranges], async () =>
          (await list()).find(({ name }) => !before.has(name)),
        );
        startedAt = performance.now();
      },
      async look() {
        const state = await status();
        if (state.state === 'running' || state.state === 'done') return [state];
        const mayTryAgain = state.state === 'failed' && TRIM_DISABLED.test(state.why);
        if (mayTryAgain && performance.now() - startedAt < TRIM_DISABLED_MS) return [{ state: 'running' }];
        // A failed task stays active, and its node refuses SETSLOT for its slots (seen on 8.6).
        if (state.state === 'failed') {
          // The target also keeps trying, and its next try may even have succeeded by now.
          await cancelOn(move.to);
          const last = await status();
          if (last.state === 'done') return [last];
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

/** After its source gives up a job, a target learns of it immediately or is disconnected. In ms. */
const SETTLED_MS = 3000;

/**
 * Valkey 9.0 and later: the source is told which slots go to which target, all in one command
 * (valkey.io/commands/cluster-migrateslots). One job per source.
 */
export function valkeyJobs(nodes: MigrationNodes, moves: readonly CountedMove[]): AtomicJob[] {
  return [...new Set(moves.map((m) => m.from))].map((from) => {
    const source = nodes.of(from);
    const list = () => jobsOf(source, 'EXPORT');
    let before = new Set<string>();
    let targets: { readonly node: MigrationNode; readonly slot: number }[] = [];
    let settling: number | undefined;
    return {
      parts: merged(moves.filter((m) => m.from === from)),
      async start(parts) {
        before = new Set((await list()).map((job) => job.name));
        // A part moves completely or not at all, so checking one slot is enough.
        targets = parts.map(({ to, slots }) => ({ node: nodes.of(to), slot: slots[0]?.slot ?? 0 }));
        const blocks = parts.flatMap((part) => [
          'SLOTSRANGE',
          ...rangeWords(part),
          'NODE',
          nodes.of(part.to).clusterId,
        ]);
        await startOnce(source, ['CLUSTER', 'MIGRATESLOTS', ...blocks], async () =>
          (await list()).find(({ name }) => !before.has(name)),
        );
      },
      async look() {
        const listed = await list().catch((error: unknown) => {
          // It has forgotten its jobs; see `outcome`.
          if (isLoading(error)) return [];
          throw error;
        });
        const jobs = listed.filter((job) => !before.has(job.name));
        const ofTargets = targets.map((target) => ({
          target,
          job: jobs.find((job) => job.target === target.node.clusterId),
        }));
        if (ofTargets.some(({ job }) => job?.how.state === 'running')) settling = undefined;
        else settling ??= performance.now() + SETTLED_MS;
        const late = settling !== undefined && performance.now() > settling;
        return Promise.all(ofTargets.map(({ target, job }) => outcome(job, target.node, target.slot, late)));
      },
      async cancel(guard) {
        const cancel = async (): Promise<SlotJob[]> => {
          // In one batch, so that no job advances in between. If all have ended, the next look tells how.
          const [jobs] = await source.control.batch(
            [
              ['CLUSTER', 'GETSLOTMIGRATIONS'],
              ['CLUSTER', 'CANCELSLOTMIGRATIONS'],
            ],
            ANSWER_MS,
          );
          return slotJobs(jobs, 'EXPORT');
        };
        // Canceling without a pause can lose writes, so the batch is completed instead.
        await guard.interrupt(cancel).catch(ignoring(isA(PauseRefused)));
      },
    };
  });
}

const jobsOf = async ({ control }: MigrationNode, side: 'EXPORT' | 'IMPORT', timeoutMs?: number) =>
  slotJobs(await control.run(['CLUSTER', 'GETSLOTMIGRATIONS'], timeoutMs), side);

/**
 * The state of a job. A source may report a job as failed just after its target took over the slots, so the target's
 * own slots decide.
 * @param slot one of the job's slots
 * @param late whether to stop waiting for the target
 */
async function outcome(
  job: SlotJob | undefined,
  target: MigrationNode,
  slot: number,
  late: boolean,
): Promise<JobState> {
  // A source forgets its jobs when it restarts, but also after success: once it has given away its last slot, it loads
  // the target's data as a replica (cluster_migrateslots.c, clusterCleanSlotImportsBeforeLoad).
  const how: JobState = job?.how ?? { state: 'failed', why: 'the server no longer knows the job' };
  if (how.state === 'running' || how.state === 'done') return how;
  try {
    const there = (await jobsOf(target, 'IMPORT', ANSWER_MS)).find((one) => one.name === job?.name)?.how;
    if (there?.state === 'running' && !late) return there;
    return (await ownsAny(target, [slot], ANSWER_MS)) ? { state: 'done' } : how;
  } catch {
    // Retried for a while. If the target stays silent, the source has not heard from it either.
    return late ? how : { state: 'running' };
  }
}

/** Combines the moves of a source into one part per target. */
function merged(moves: readonly CountedMove[]): CountedMove[] {
  return groupBy(moves, ({ to }) => to).map((own) => ({
    from: own[0].from,
    to: own[0].to,
    slots: own.flatMap((m) => m.slots),
  }));
}
