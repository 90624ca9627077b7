import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, Failure, ignoreErrors, isInstanceOf, warnOnError } from '../../core/model/failure';
import type { TemporarySettingChange } from '../../core/model/observed/change-note';
import { parseClusterNodes } from '../../core/model/parse/cluster-nodes';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import { type AtomicMigrationJob, parseAtomicMigrationJobs } from '../../core/model/parse/slot-jobs';
import { type Text, text } from '../../core/model/text';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import { NoRouteError } from '../../core/redis/dial';
import { NoReplyError, ServerError } from '../../core/redis/reply';
import { rethrowAsFailure, wrapServerError } from '../nodes/server-errors';
import type { PromotionBlockRecorder } from '../promotion-blocks/promotion-blocks';
import { NO_TEMPORARY_CHANGES, recordTemporaryChanges } from '../temporary-changes/note-changes';
import type { SlotMoveWithKeyCounts } from './count-keys';
import { type MigrationNode, type MigrationNodePool, ownsAnySlot } from './migration-node';
import { parseClusterMigrationStatus } from './plans/migration-method';

const REPLY_TIMEOUT_MS = 5000;

/** A handover takes a few ms. The source's own pause lasts for 2 s at least, and usually for 10 s. */
const STALL_TIMEOUT_MS = 300;

/** How long clients are kept waiting for a target that may still take over. */
const TAKEOVER_TIMEOUT_MS = 60_000;

const NO_FAILOVER_SETTING = 'cluster-replica-no-failover';

/** How Valkey and Redis report that their own pause ended before the target had taken over. */
const UNPAUSED_TOO_SOON_PATTERN =
  /may have succeeded with lost writes|Write pause timeout during slot handoff/;

/** A migration may have lost acknowledged writes. */
export class WritesAtRiskFailure extends Failure {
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

/** The atomic migrations that a node takes part in, or has taken part in. @throws NoRouteError, NoReplyError */
export async function listMigrationJobs(
  connection: NodeConnection,
  side: 'EXPORT' | 'IMPORT',
): Promise<AtomicMigrationJob[]> {
  // A server knows one of these at most, and its error counts as an empty list.
  const [tasks, jobs] = await connection.runAllSettled(
    [
      ['CLUSTER', 'MIGRATION', 'STATUS', 'ALL'],
      ['CLUSTER', 'GETSLOTMIGRATIONS'],
    ],
    REPLY_TIMEOUT_MS,
  );
  return [...parseClusterMigrationStatus(tasks), ...parseAtomicMigrationJobs(jobs, side)];
}

/**
 * Watches the last step of an atomic migration. The source pauses writes and lets the target take over. If it does not
 * hear of that in time, or is told to cancel, it accepts writes again, and drops them when the target continues
 * (cluster_migrateslots.c, cluster_asm.c). So writes stay paused until it is certain who owns the slots.
 */
export class SlotHandoverGuard {
  readonly #source: MigrationNode;
  /** Names of jobs that are not ours, or that ended while writes were paused. */
  readonly #ignoredJobNames = new Set<string>();
  readonly #handoverDetectedAt = new Map<string, number>();
  /** How often writes were held back for a handover. Replies from before that are out of date. */
  pauseCount = 0;

  /** @param moves all from one source */
  constructor(
    private readonly monitor: ServerAndContainerAccess,
    private readonly nodes: MigrationNodePool,
    private readonly moves: readonly SlotMoveWithKeyCounts[],
    private readonly promotionBlockRecorder: PromotionBlockRecorder,
    private readonly onRemark: (remark: Text) => void,
  ) {
    this.#source = nodes.nodeById(moves[0]?.from ?? '');
  }

  /** Call it before the migration starts. @throws NoRouteError, NoReplyError */
  async ignoreExistingJobs(): Promise<void> {
    for (const { name } of await listMigrationJobs(this.#source.controlConnection, 'EXPORT'))
      this.#ignoredJobNames.add(name);
  }

  /** Must be called often. Returns once no handover is stalled. @throws WritesAtRiskFailure, Failure */
  async check(): Promise<void> {
    const now = performance.now();
    const stalledJobs = (await this.#readWatchedJobs()).filter(({ name, isHandingOver }) => {
      if (isHandingOver && !this.#handoverDetectedAt.has(name)) this.#handoverDetectedAt.set(name, now);
      return isHandingOver && now - (this.#handoverDetectedAt.get(name) ?? now) >= STALL_TIMEOUT_MS;
    });
    if (stalledJobs.length > 0) await this.interruptWithWritesPaused(() => this.#readWatchedJobs());
  }

  /**
   * Pauses writes, and keeps them paused until the handovers that had begun are decided.
   * @param interruptJobs may cancel jobs; returns the source's jobs from just before that
   * @throws WritesAtRiskFailure, Failure
   */
  async interruptWithWritesPaused(
    interruptJobs: () => Promise<readonly AtomicMigrationJob[]>,
  ): Promise<void> {
    const blockedReplicas: PromotionBlockedReplica[] = [];
    try {
      await withHandoverPaused(this.monitor, this.#source, async (isPauseUnbroken) => {
        const handingOverJobs = (await interruptJobs()).filter(({ isHandingOver }) => isHandingOver);
        if (handingOverJobs.length === 0) return;
        this.pauseCount++;
        await this.#awaitOutcome(handingOverJobs, blockedReplicas);
        if (!isPauseUnbroken())
          throw new WritesAtRiskFailure(this.#source.name, 'the pause could not be renewed in time');
        // Redis itself reports if its pause has ended.
        if (!this.#source.replicatesSetSlot) await this.#readWatchedJobs();
        for (const { name } of handingOverJobs) this.#ignoredJobNames.add(name);
      });
    } finally {
      for (const replica of blockedReplicas) await this.#releaseReplica(replica);
    }
  }

  /** @throws WritesAtRiskFailure if the source has resumed writes too soon */
  async #readWatchedJobs(): Promise<AtomicMigrationJob[]> {
    // A source that does not respond accepts no writes either.
    const allJobs = (await ignoreNoReply(listMigrationJobs(this.#source.controlConnection, 'EXPORT'))) ?? [];
    const jobs = allJobs.filter(({ name }) => !this.#ignoredJobNames.has(name));
    for (const { status: how } of jobs)
      if (how.state === 'failed' && UNPAUSED_TOO_SOON_PATTERN.test(how.why))
        throw new WritesAtRiskFailure(this.#source.name, how.why);
    return jobs;
  }

  async #awaitOutcome(
    jobs: readonly AtomicMigrationJob[],
    blockedReplicas: PromotionBlockedReplica[],
  ): Promise<void> {
    const deadline = performance.now() + TAKEOVER_TIMEOUT_MS;
    const handovers = this.moves.flatMap((part) => {
      const target = this.nodes.nodeById(part.to);
      const job = jobs.find((one) => one.target === target.clusterId);
      return job ? [{ target, job, slot: part.slots[0]?.slot ?? 0 }] : [];
    });
    for (const { target } of handovers) await this.#blockReplicaPromotions(target, blockedReplicas);
    for (const { target, job, slot } of handovers) {
      while (!(await ignoreNoReply(this.#isOwnerDecided(target, job, slot)))) {
        this.onRemark(
          text(
            'Writes on {0} were paused while it waited for {1} to take over',
            this.#source.name,
            target.name,
          ),
        );
        if (performance.now() > deadline)
          throw new WritesAtRiskFailure(
            this.#source.name,
            `${target.name} did not take over within ${TAKEOVER_TIMEOUT_MS} ms`,
          );
        await sleep(50);
      }
    }
  }

  async #isOwnerDecided(target: MigrationNode, job: AtomicMigrationJob, slot: number): Promise<boolean> {
    if (this.nodes.isStopped(target.id)) return true;
    const targetJob = (await listMigrationJobs(target.controlConnection, 'IMPORT')).find(
      ({ name }) => name === job.name,
    );
    if (await ownsAnySlot(target, [slot], REPLY_TIMEOUT_MS))
      return !(await ownsAnySlot(this.#source, [slot], REPLY_TIMEOUT_MS));
    return targetJob?.status.state !== 'running';
  }

  /**
   * A replica that replaces a frozen target discards the import. The target can still take over when it wakes up, and
   * the source then deletes the only copy of the keys.
   */
  async #blockReplicaPromotions(
    target: MigrationNode,
    blockedReplicas: PromotionBlockedReplica[],
  ): Promise<void> {
    for (const node of this.nodes.replicasOf(target.id)) {
      try {
        const setting = flatReplyToMap(
          await node.controlConnection.run(['CONFIG', 'GET', NO_FAILOVER_SETTING], STALL_TIMEOUT_MS * 2),
        );
        const previousValue = setting?.get(NO_FAILOVER_SETTING);
        if (previousValue === undefined || previousValue === 'yes') continue;
        blockedReplicas.push({ node, target, previousValue });
        await node.controlConnection.run(['CONFIG', 'SET', NO_FAILOVER_SETTING, 'yes'], STALL_TIMEOUT_MS * 2);
        await this.promotionBlockRecorder.add(node.id, previousValue);
      } catch (error) {
        this.onRemark(
          text('{0} could not be kept from replacing {1}: {2}', node.name, target.name, errorMessage(error)),
        );
      }
    }
  }

  /** A master that responds again stays marked as failed for a while, and its replica would still replace it. */
  async #releaseReplica({ node, target, previousValue }: PromotionBlockedReplica): Promise<void> {
    const isMarkedFailed = async (): Promise<boolean> =>
      parseClusterNodes(
        String(await node.controlConnection.run(['CLUSTER', 'NODES'], REPLY_TIMEOUT_MS)),
      ).peers.some(
        ({ id, flags, linkConnected }) => id === target.clusterId && flags.includes('fail') && linkConnected,
      );
    const responds = () =>
      ignoreNoReply(target.controlConnection.runAllSettled([['PING']], STALL_TIMEOUT_MS));
    const deadline = performance.now() + TAKEOVER_TIMEOUT_MS;
    try {
      try {
        while (performance.now() < deadline && (await isMarkedFailed()) && (await responds()))
          await sleep(100);
      } finally {
        await node.controlConnection.run(
          ['CONFIG', 'SET', NO_FAILOVER_SETTING, previousValue],
          REPLY_TIMEOUT_MS,
        );
        await this.promotionBlockRecorder.remove(node.id);
      }
    } catch (error) {
      const command = `CONFIG SET ${NO_FAILOVER_SETTING} ${previousValue}`;
      this.onRemark(
        text('{0} cannot be promoted until you send it {1}: {2}', node.name, command, errorMessage(error)),
      );
    }
  }
}

const PAUSE_TIMEOUT_SETTING = 'cluster-slot-migration-write-pause-timeout';

/**
 * Raising the server's pause timeout protects writes, so it waits at most this long for a slow engine to store the
 * note.
 */
const CHANGE_RECORD_TIMEOUT_MS = 400;

/**
 * Keeps writes paused on a source that is handing slots over. Redis gets a longer timeout for its own pause: CLIENT PAUSE
 * would cancel its task, and make it crash when the target takes over (seen on 8.6.3).
 * @throws Failure
 */
async function withHandoverPaused(
  monitor: ServerAndContainerAccess,
  source: MigrationNode,
  run: (isPauseUnbroken: () => boolean) => Promise<void>,
): Promise<void> {
  if (source.replicatesSetSlot) return withWritesPaused(source, run);
  const runConfig = (...args: string[]) =>
    source.controlConnection
      .run(['CONFIG', ...args], REPLY_TIMEOUT_MS)
      .catch(rethrowAsFailure(text('Writes could not be paused on {0}', source.name)));
  const previousValue =
    flatReplyToMap(await runConfig('GET', PAUSE_TIMEOUT_SETTING))?.get(PAUSE_TIMEOUT_SETTING) ?? '';
  const temporaryValue = String(Number(previousValue) + 2 * TAKEOVER_TIMEOUT_MS);
  const containerId = monitor.store.findNode(source.id)?.node.container?.id;
  const change: TemporarySettingChange = {
    kind: 'setting',
    node: source.id,
    container: containerId,
    name: PAUSE_TIMEOUT_SETTING,
    before: previousValue,
    during: temporaryValue,
  };
  const pendingNote = recordTemporaryChanges(monitor, [change]).catch(
    warnOnError(monitor.log, `${PAUSE_TIMEOUT_SETTING} was not noted`),
  );
  await Promise.race([pendingNote, sleep(CHANGE_RECORD_TIMEOUT_MS, undefined, { ref: false })]);
  try {
    await runConfig('SET', PAUSE_TIMEOUT_SETTING, temporaryValue);
    await run(() => true);
  } finally {
    // The setting is restored here, because there may be no note.
    await using _ = (await pendingNote) ?? NO_TEMPORARY_CHANGES;
    await runConfig('SET', PAUSE_TIMEOUT_SETTING, previousValue);
  }
}

interface PromotionBlockedReplica {
  readonly node: MigrationNode;
  readonly target: MigrationNode;
  /** Its previous value, which on Valkey 9.2 can also be `if-empty`. */
  readonly previousValue: string;
}

const ignoreNoReply = <T>(reply: Promise<T>): Promise<T | undefined> =>
  reply.catch(ignoreErrors(isInstanceOf(NoReplyError, NoRouteError)));

/** If this process dies, clients wait for this long at most. */
const PAUSE_DURATION_MS = 8000;

const RENEW_INTERVAL_MS = 1000;

type PausedNode = Pick<MigrationNode, 'name' | 'controlConnection'>;

/** How many callers need the pause of each node, which has only one. */
const pauseRefCounts = new WeakMap<PausedNode, number>();

/** A server does not let us pause its clients. */
export class PauseRefusedFailure extends Failure {}

/**
 * Calls `run` while a master holds back the writes of its clients.
 * @param run gets a function that says whether the pause has lasted without a gap
 * @throws PauseRefusedFailure; Failure if the master does not respond; whatever `run` throws
 */
export async function withWritesPaused<T>(
  node: PausedNode,
  run: (isPauseUnbroken: () => boolean) => Promise<T>,
): Promise<T> {
  const { name, controlConnection } = node;
  let endsAt = Number.POSITIVE_INFINITY;
  let hasLapsed = false;
  const isPauseUnbroken = (): boolean => !hasLapsed && performance.now() < endsAt;
  const pause = async (): Promise<void> => {
    const sentAt = performance.now();
    await controlConnection.run(['CLIENT', 'PAUSE', String(PAUSE_DURATION_MS), 'WRITE'], REPLY_TIMEOUT_MS);
    hasLapsed = !isPauseUnbroken();
    endsAt = sentAt + PAUSE_DURATION_MS;
  };
  await pause().catch((error: unknown) => {
    const what = text('Writes could not be paused on {0}', name);
    throw error instanceof ServerError
      ? new PauseRefusedFailure(what, { why: error.message })
      : wrapServerError(what, error);
  });
  pauseRefCounts.set(node, (pauseRefCounts.get(node) ?? 0) + 1);
  // A renewal that fails shows in `isPauseUnbroken`.
  const renewalTimer = setInterval(() => void Promise.allSettled([pause()]), RENEW_INTERVAL_MS);
  try {
    return await run(isPauseUnbroken);
  } finally {
    clearInterval(renewalTimer);
    pauseRefCounts.set(node, (pauseRefCounts.get(node) ?? 1) - 1);
    // If this fails, the pause ends by itself.
    if (pauseRefCounts.get(node) === 0)
      await Promise.allSettled([controlConnection.run(['CLIENT', 'UNPAUSE'], REPLY_TIMEOUT_MS)]);
  }
}
