import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, Failure, ignoring, isA, warnOf } from '../../core/model/failure';
import type { SettingChange } from '../../core/model/observed/change-note';
import { parseClusterNodes } from '../../core/model/parse/cluster-nodes';
import { fieldsOf } from '../../core/model/parse/sentinel';
import { type SlotJob, slotJobs } from '../../core/model/parse/slot-jobs';
import { type Text, text } from '../../core/model/text';
import type { NodeControl } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { NoRoute } from '../../core/redis/dial';
import { NoReply, ServerError } from '../../core/redis/reply';
import { explained, failWith } from '../nodes/node-handle';
import type { HoldRecords } from '../start-stop/holds';
import { NO_CHANGES, noteChanges } from '../temporary-changes/note-changes';
import type { CountedMove } from './count-keys';
import { type MigrationNode, type MigrationNodes, ownsAny } from './migration-node';
import { migrationTasks } from './plans/migration-method';

const ANSWER_MS = 5000;

/** A handover takes a few ms. The source's own pause lasts for 2 s at least, and usually for 10 s. In ms. */
const STALLED_MS = 300;

/** How long clients are kept waiting for a target that may still take over, in ms. */
const HOLD_MS = 60_000;

const NO_FAILOVER = 'cluster-replica-no-failover';

/** How Valkey and Redis report that their own pause ended before the target had taken over. */
const UNPAUSED_TOO_SOON = /may have succeeded with lost writes|Write pause timeout during slot handoff/;

/** A migration may have lost acknowledged writes. */
export class WritesAtRisk extends Failure {
  constructor(source: string, why: string) {
    super(
      text(
        'Writes to the migrated slots may be lost, because {0} started accepting writes again before the target node had taken over the slots',
        source,
      ),
      {
        why,
        next: text(
          'Stop the programs that write to these slots until the target node responds, and check whether their latest writes were kept.',
        ),
        remedies: ['showLog'],
      },
    );
  }
}

/** The atomic migrations that a node takes part in, or has. @throws NoRoute, NoReply */
export async function listJobs(connection: NodeConnection, side: 'EXPORT' | 'IMPORT'): Promise<SlotJob[]> {
  // A server knows one of these at most, and its error counts as an empty list.
  const [tasks, jobs] = await connection.batch(
    [
      ['CLUSTER', 'MIGRATION', 'STATUS', 'ALL'],
      ['CLUSTER', 'GETSLOTMIGRATIONS'],
    ],
    ANSWER_MS,
  );
  return [...migrationTasks(tasks), ...slotJobs(jobs, side)];
}

/**
 * Watches the last step of an atomic migration. The source pauses writes and lets the target take over. If it does not
 * hear of that in time, or is told to cancel, it accepts writes again, and drops them when the target continues
 * (cluster_migrateslots.c, cluster_asm.c). So writes stay paused until it is certain who owns the slots.
 */
export class HandoverGuard {
  readonly #source: MigrationNode;
  /** Names of jobs that are not ours, or that ended while writes were paused. */
  readonly #harmless = new Set<string>();
  readonly #seenAt = new Map<string, number>();
  /** How often writes were held back for a handover. Replies from before that are out of date. */
  holds = 0;

  /** @param parts all from one source */
  constructor(
    private readonly monitor: NodeControl,
    private readonly nodes: MigrationNodes,
    private readonly parts: readonly CountedMove[],
    private readonly records: HoldRecords,
    private readonly remark: (remark: Text) => void,
  ) {
    this.#source = nodes.of(parts[0]?.from ?? '');
  }

  /** Call it before the migration starts. @throws NoRoute, NoReply */
  async begin(): Promise<void> {
    for (const { name } of await listJobs(this.#source.control, 'EXPORT')) this.#harmless.add(name);
  }

  /** Call it often. It returns once no handover is stalled. @throws WritesAtRisk, Failure */
  async check(): Promise<void> {
    const now = performance.now();
    const stalled = (await this.#ownJobs()).filter(({ name, isHandingOver }) => {
      if (isHandingOver && !this.#seenAt.has(name)) this.#seenAt.set(name, now);
      return isHandingOver && now - (this.#seenAt.get(name) ?? now) >= STALLED_MS;
    });
    if (stalled.length > 0) await this.interrupt(() => this.#ownJobs());
  }

  /**
   * Pauses writes, and keeps them paused until the handovers that had begun are decided.
   * @param act may cancel jobs; returns the source's jobs from just before that
   * @throws WritesAtRisk, Failure
   */
  async interrupt(act: () => Promise<readonly SlotJob[]>): Promise<void> {
    const held: HeldReplica[] = [];
    try {
      await withHandoverPaused(this.monitor, this.#source, async (isUnbroken) => {
        const begun = (await act()).filter(({ isHandingOver }) => isHandingOver);
        if (begun.length === 0) return;
        this.holds++;
        await this.#awaitOutcome(begun, held);
        if (!isUnbroken())
          throw new WritesAtRisk(this.#source.name, 'the pause could not be renewed in time');
        // Redis says so itself if its pause has ended.
        if (!this.#source.replicatesSlots) await this.#ownJobs();
        for (const { name } of begun) this.#harmless.add(name);
      });
    } finally {
      for (const replica of held) await this.#release(replica);
    }
  }

  /** @throws WritesAtRisk if the source has resumed writes too soon */
  async #ownJobs(): Promise<SlotJob[]> {
    // A source that does not respond accepts no writes either.
    const all = (await unlessSilent(listJobs(this.#source.control, 'EXPORT'))) ?? [];
    const jobs = all.filter(({ name }) => !this.#harmless.has(name));
    for (const { how } of jobs)
      if (how.state === 'failed' && UNPAUSED_TOO_SOON.test(how.why))
        throw new WritesAtRisk(this.#source.name, how.why);
    return jobs;
  }

  async #awaitOutcome(jobs: readonly SlotJob[], held: HeldReplica[]): Promise<void> {
    const end = performance.now() + HOLD_MS;
    const parts = this.parts.flatMap((part) => {
      const target = this.nodes.of(part.to);
      const job = jobs.find((one) => one.target === target.clusterId);
      return job ? [{ target, job, slot: part.slots[0]?.slot ?? 0 }] : [];
    });
    for (const { target } of parts) await this.#holdBackReplicas(target, held);
    for (const { target, job, slot } of parts) {
      while (!(await unlessSilent(this.#isDecided(target, job, slot)))) {
        this.remark(
          text(
            'Writes on {0} were paused while it waited for {1} to take over',
            this.#source.name,
            target.name,
          ),
        );
        if (performance.now() > end)
          throw new WritesAtRisk(this.#source.name, `${target.name} did not take over within ${HOLD_MS} ms`);
        await sleep(50);
      }
    }
  }

  async #isDecided(target: MigrationNode, job: SlotJob, slot: number): Promise<boolean> {
    if (this.nodes.isStopped(target.id)) return true;
    const there = (await listJobs(target.control, 'IMPORT')).find(({ name }) => name === job.name);
    if (await ownsAny(target, [slot], ANSWER_MS)) return !(await ownsAny(this.#source, [slot], ANSWER_MS));
    return there?.how.state !== 'running';
  }

  /**
   * A replica that replaces a frozen target discards the import. The target can still take over when it wakes up, and
   * the source then deletes the only copy of the keys.
   */
  async #holdBackReplicas(target: MigrationNode, held: HeldReplica[]): Promise<void> {
    for (const node of this.nodes.replicasOf(target.id)) {
      try {
        const setting = fieldsOf(await node.control.run(['CONFIG', 'GET', NO_FAILOVER], STALLED_MS * 2));
        const usual = setting?.get(NO_FAILOVER);
        if (usual === undefined || usual === 'yes') continue;
        held.push({ node, target, usual });
        await node.control.run(['CONFIG', 'SET', NO_FAILOVER, 'yes'], STALLED_MS * 2);
        await this.records.add(node.id, usual);
      } catch (error) {
        this.remark(
          text('{0} could not be kept from replacing {1}: {2}', node.name, target.name, errorMessage(error)),
        );
      }
    }
  }

  /** A master that responds again stays marked as failed for a while, and its replica would still replace it. */
  async #release({ node, target, usual }: HeldReplica): Promise<void> {
    const isMarked = async (): Promise<boolean> =>
      parseClusterNodes(String(await node.control.run(['CLUSTER', 'NODES'], ANSWER_MS))).peers.some(
        ({ id, flags, linkConnected }) => id === target.clusterId && flags.includes('fail') && linkConnected,
      );
    const responds = () => unlessSilent(target.control.batch([['PING']], STALLED_MS));
    const end = performance.now() + HOLD_MS;
    try {
      try {
        while (performance.now() < end && (await isMarked()) && (await responds())) await sleep(100);
      } finally {
        await node.control.run(['CONFIG', 'SET', NO_FAILOVER, usual], ANSWER_MS);
        await this.records.remove(node.id);
      }
    } catch (error) {
      const command = `CONFIG SET ${NO_FAILOVER} ${usual}`;
      this.remark(
        text('{0} cannot be promoted until you send it {1}: {2}', node.name, command, errorMessage(error)),
      );
    }
  }
}

const PAUSE_TIMEOUT = 'cluster-slot-migration-write-pause-timeout';

/** The longer timeout protects writes, so it cannot wait longer than this for a slow engine to store its note. In ms. */
const NOTED_MS = 400;

/**
 * Keeps writes paused on a source that is handing slots over. Redis gets a longer timeout for its own pause: CLIENT PAUSE
 * would cancel its task, and make it crash when the target takes over (seen on 8.6.3).
 * @throws Failure
 */
async function withHandoverPaused(
  monitor: NodeControl,
  source: MigrationNode,
  act: (isUnbroken: () => boolean) => Promise<void>,
): Promise<void> {
  if (source.replicatesSlots) return withWritesPaused(source, act);
  const config = (...words: string[]) =>
    source.control
      .run(['CONFIG', ...words], ANSWER_MS)
      .catch(failWith(text('Writes could not be paused on {0}', source.name)));
  const usual = fieldsOf(await config('GET', PAUSE_TIMEOUT))?.get(PAUSE_TIMEOUT) ?? '';
  const during = String(Number(usual) + 2 * HOLD_MS);
  const container = monitor.store.findNode(source.id)?.node.container?.id;
  const change: SettingChange = {
    kind: 'setting',
    node: source.id,
    container,
    name: PAUSE_TIMEOUT,
    before: usual,
    during,
  };
  const noting = noteChanges(monitor, [change]).catch(warnOf(monitor.log, `${PAUSE_TIMEOUT} was not noted`));
  await Promise.race([noting, sleep(NOTED_MS, undefined, { ref: false })]);
  try {
    await config('SET', PAUSE_TIMEOUT, during);
    await act(() => true);
  } finally {
    // It is set back here, because there may be no note.
    await using _ = (await noting) ?? NO_CHANGES;
    await config('SET', PAUSE_TIMEOUT, usual);
  }
}

interface HeldReplica {
  readonly node: MigrationNode;
  readonly target: MigrationNode;
  /** Its previous value, which on Valkey 9.2 can also be `if-empty`. */
  readonly usual: string;
}

const unlessSilent = <T>(reply: Promise<T>): Promise<T | undefined> =>
  reply.catch(ignoring(isA(NoReply, NoRoute)));

/** If this process dies, clients wait for this long at most. In ms. */
const PAUSE_MS = 8000;

const RENEW_MS = 1000;

type PausedNode = Pick<MigrationNode, 'name' | 'control'>;

/** How many callers need the pause of each node, which has only one. */
const holders = new WeakMap<PausedNode, number>();

/** A server does not let us pause its clients. */
export class PauseRefused extends Failure {}

/**
 * Runs `act` while a master holds back the writes of its clients.
 * @param act gets a function that says whether the pause has lasted without a gap
 * @throws PauseRefused; Failure if the master does not respond; whatever `act` throws
 */
export async function withWritesPaused<T>(
  node: PausedNode,
  act: (isUnbroken: () => boolean) => Promise<T>,
): Promise<T> {
  const { name, control } = node;
  let endsAt = Number.POSITIVE_INFINITY;
  let hasLapsed = false;
  const isUnbroken = (): boolean => !hasLapsed && performance.now() < endsAt;
  const pause = async (): Promise<void> => {
    const sentAt = performance.now();
    await control.run(['CLIENT', 'PAUSE', String(PAUSE_MS), 'WRITE'], ANSWER_MS);
    hasLapsed = !isUnbroken();
    endsAt = sentAt + PAUSE_MS;
  };
  await pause().catch((error: unknown) => {
    const what = text('Writes could not be paused on {0}', name);
    throw error instanceof ServerError
      ? new PauseRefused(what, { why: error.message })
      : explained(what, error);
  });
  holders.set(node, (holders.get(node) ?? 0) + 1);
  // A renewal that fails shows in `isUnbroken`.
  const renewing = setInterval(() => void Promise.allSettled([pause()]), RENEW_MS);
  try {
    return await act(isUnbroken);
  } finally {
    clearInterval(renewing);
    holders.set(node, (holders.get(node) ?? 1) - 1);
    // If this fails, the pause ends by itself.
    if (holders.get(node) === 0) await Promise.allSettled([control.run(['CLIENT', 'UNPAUSE'], ANSWER_MS)]);
  }
}
