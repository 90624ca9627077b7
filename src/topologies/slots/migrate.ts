import { setTimeout as sleep } from 'node:timers/promises';
import type { MigrationControl, MigrationRegistry } from '../../core/activity/running-migrations';
import { clusterViewOf } from '../../core/model/cluster-facts';
import {
  Cancelled,
  catchFailure,
  errorMessage,
  Failure,
  ignoreErrors,
  isInstanceOf,
} from '../../core/model/failure';
import { isRunningOrPaused } from '../../core/model/node-presence';
import { LockLostFailure, type OperationContext } from '../../core/model/operation-context';
import { slotOwnershipSignature } from '../../core/model/parse/cluster-nodes';
import type { Login } from '../../core/model/secrets';
import { toSlotRanges } from '../../core/model/slot-ranges';
import type {
  MigrationMethod,
  MigrationProgress,
  MigrationResult,
  SlotMove,
} from '../../core/model/slots/migration-progress';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { mastersOf, observedRole } from '../../core/model/topology';
import type { TopologyReader } from '../../core/monitor/monitor-interfaces';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { rethrowAsFailure, wrapServerError } from '../nodes/server-errors';
import { waitForSlowNodes } from '../nodes/wait-for-slow-nodes';
import {
  createClusterPromotionBlockRecorder,
  type PromotionBlockRecorder,
} from '../promotion-blocks/promotion-blocks';
import { WritesAtRiskFailure } from './handover-guard';
import { formatKeyForMessage } from './migrate-keys';
import { MigrationMemoryGuard } from './migration-memory-guard';
import { MigrationNodePool } from './migration-node';
import { KeysMissingFailure, MovedKeyVerifier } from './moved-key-verifier';
import type { SourceAndTarget } from './plans/migration-method';
import { describeUnconfirmedMove, movesOfSlots } from './plans/moves';
import { UnconfirmedKeys } from './unconfirmed-keys';
import { unresponsiveNodeOf, withUnresponsiveNode } from './unresponsive-node';

const PROGRESS_INTERVAL_MS = 250;

/** Within a few pings every node knows a slot's new owner. */
const AGREEMENT_TIMEOUT_MS = 10_000;

export interface MigrationContext extends TopologyOperationScope {
  readonly nodePool: MigrationNodePool;
  readonly progressTracker: MigrationProgressTracker;
  readonly control: MigrationControl;
  readonly unconfirmedKeys: UnconfirmedKeys;
  readonly movedKeyVerifier: MovedKeyVerifier;
  readonly promotionBlockRecorder: PromotionBlockRecorder;
  readonly login: Login | undefined;
  readonly memoryGuard: MigrationMemoryGuard;
  /** Has the signal and the lock of `control`. */
  readonly operation: OperationContext;
  /** The longest that one call may block a source, in ms. */
  readonly blockBudgetMs: number;
}

type MigrationState = Omit<MigrationContext, 'login'>;

interface MigrationSize {
  readonly method: MigrationMethod;
  readonly slotCount: number;
  readonly keyCount: number;
}

/**
 * Runs a migration of a topology, one at a time. Progress is reported four times a second, and its own connections are
 * closed at the end. Returns once the new owners, the keys and the evictions have been read back.
 * @param moveSlots returns the longest time that it blocked a source, in ms, or undefined if the servers moved the
 * slots by themselves
 * @throws Failure, which says how many slots are still open
 */
export function runMigration(
  { monitor, topology, operation: outerOperation }: TopologyOperationScope,
  migrations: MigrationRegistry,
  size: MigrationSize,
  blockBudgetMs: number,
  moveSlots: (migration: MigrationContext) => Promise<number | undefined>,
): Promise<MigrationResult> {
  return migrations.run(topology.id, outerOperation, async (control, reportProgress) => {
    const operation = { ...outerOperation, signal: control.signal, assertLockHeld: control.assertLockHeld };
    const nodes = new MigrationNodePool(monitor, topology, control.assertLockHeld);
    const migration: MigrationState = {
      monitor,
      topology,
      nodePool: nodes,
      progressTracker: new MigrationProgressTracker(size.method, size.slotCount, size.keyCount, monitor.now),
      control,
      unconfirmedKeys: new UnconfirmedKeys(control.assertLockHeld),
      movedKeyVerifier: new MovedKeyVerifier(),
      promotionBlockRecorder: createClusterPromotionBlockRecorder(monitor, topology),
      memoryGuard: new MigrationMemoryGuard({ monitor, operation }, topology, nodes),
      operation,
      blockBudgetMs,
    };
    const { progressTracker: counter, unconfirmedKeys, movedKeyVerifier, memoryGuard } = migration;
    let areKeysVerified = false;
    const progressTimer = setInterval(() => reportProgress(counter.progress(control)), PROGRESS_INTERVAL_MS);
    reportProgress(counter.progress(control));
    try {
      const login = await monitor.credentials.loginOf(topology.id, 'admin');
      const longestBlockedMs = await moveSlots({ ...migration, login }).catch(ignoreCancelled);
      const outcome = control.signal.aborted && counter.slotsDone < size.slotCount ? 'cancelled' : 'done';
      const slotsOpen = await confirmOwners(migration, outcome);
      await movedKeyVerifier.verifyAll();
      areKeysVerified = true;
      const losses = await checkEvictions(migration);
      const result = counter.result(outcome, longestBlockedMs);
      return { ...result, slotsOpen, lossRemarks: losses, remarks: [...losses, ...result.remarks] };
    } catch (error) {
      const evictions = areKeysVerified ? [] : await memoryGuard.evictionsSoFar();
      const warnings = [...evictions, ...lateKeyWarnings(unconfirmedKeys)];
      const lockLoss = await detectLockLoss(migration, error);
      if (lockLoss) throw await withOpenSlotsAdvice(migration, lockLoss, warnings);
      // The message leaves out the socket error.
      if (unresponsiveNodeOf(error))
        monitor.log.warn(`slot migration of ${topology.name}: ${errorMessage(error)}`);
      throw withUnresponsiveNode(unfinishedMigrationFailure(error, counter.openSlotCount, warnings));
    } finally {
      clearInterval(progressTimer);
      reportProgress(counter.progress(control));
      nodes.close();
      await monitor.queryNodes(topology.id);
    }
  });
}

/** A canceled migration returns what it has done. */
export const ignoreCancelled = ignoreErrors(isInstanceOf(Cancelled));

/** Nothing can stop a frozen target from reading what was sent to it, and only this migration knows which keys. */
function lateKeyWarnings({ keys }: UnconfirmedKeys): Text[] {
  const [firstKey] = keys;
  if (!firstKey) return [];
  return [
    text(
      'The target may still receive {0} keys, such as {1}. If a client deletes one of them before the migration is finished or undone, it reappears.',
      keys.length,
      formatKeyForMessage(firstKey),
    ),
  ];
}

/** Adds warnings and the number of open slots to a failure. */
function unfinishedMigrationFailure(
  error: unknown,
  openSlotCount: number,
  warnings: readonly Text[],
): unknown {
  if (openSlotCount === 0 && warnings.length === 0)
    return wrapServerError(text('The slots could not be moved'), error);
  const failure = error instanceof Failure ? error : undefined;
  const openSlotsAdvice =
    openSlotCount > 0 ? [text('{0} slots are still open: finish or undo the migration.', openSlotCount)] : [];
  const remedies = failure?.remedies ?? ['showLog'];
  // After a loss, somebody has to look before more slots move.
  const isLoss = error instanceof KeysMissingFailure || error instanceof WritesAtRiskFailure;
  return new Failure(failure?.what ?? text('The slots could not be moved'), {
    why: failure ? failure.why : errorMessage(error),
    next: joinTexts([...warnings, ...(failure?.next ? [failure.next] : []), ...openSlotsAdvice], ' '),
    remedies: openSlotCount > 0 && !isLoss ? [...new Set(['retry' as const, ...remedies])] : remedies,
    cause: error,
  });
}

/**
 * Reads back that the targets own the moved slots, and waits until all responding nodes agree. Other nodes that lag
 * behind only add a remark: they send clients to the source, which sends them on.
 * @returns how many slots the masters report as open
 * @throws Failure
 */
async function confirmOwners(
  migration: MigrationState,
  outcome: MigrationResult['outcome'],
): Promise<number> {
  const { monitor, progressTracker: counter } = migration;
  for (const deadline = performance.now() + AGREEMENT_TIMEOUT_MS; ; await sleep(50)) {
    const topology = await waitForSlowNodes(monitor, migration.topology.id);
    const openSlotCount = countOpenSlotsOnMasters(topology);
    const problem =
      outcome === 'done' && openSlotCount > 0
        ? text('{0} slots are still open: finish or undo the migration.', openSlotCount)
        : describeUnconfirmedMove(topology, counter.completedMoves);
    const signatures = new Set(
      topology.nodes.flatMap((node) => clusterViewOf(node) ?? []).map(slotOwnershipSignature),
    );
    if (!problem && signatures.size <= 1) return openSlotCount;
    if (performance.now() < deadline) continue;
    if (problem)
      throw new Failure(text('The nodes do not confirm the migration: {0}', problem), {
        remedies: ['retry', 'openDashboard', 'showLog'],
      });
    counter.addRemark(text('Not all nodes agree about slot ownership yet'));
    return openSlotCount;
  }
}

const countOpenSlotsOnMasters = (topology: TopologySnapshot): number =>
  openSlots({ ...topology, nodes: mastersOf(topology) }).length;

/** @returns the losses to report. @throws Failure for those that the user has not accepted */
async function checkEvictions({ memoryGuard, progressTracker: counter }: MigrationState): Promise<Text[]> {
  const { reports, hasUnacceptedLoss } = await memoryGuard
    .readMemoryLosses()
    .catch(
      rethrowAsFailure(text('The slots were moved, but it could not be checked whether keys were evicted')),
    );
  if (!hasUnacceptedLoss) return reports;
  throw new Failure(
    text(
      '{0} slots were moved, but memory ran out meanwhile. {1}',
      counter.slotsDone,
      joinTexts(reports, ' ') ?? '',
    ),
    {
      next: text('Raise maxmemory, or move some of the slots back.'),
      remedies: ['openDashboard'],
    },
  );
}

/** The period over which rates are averaged. */
const RATE_WINDOW_DURATION_MS = 3000;

/**
 * A migration starts slowly: its first batches are small, and each has a fixed cost. So its rate predicts nothing until
 * the keys of the rate's period amount to this share of those that are left, or keys have been moving for this long.
 */
const MIN_KEY_SHARE_FOR_ESTIMATE = 0.25;
const MIN_MOVING_TIME_FOR_ESTIMATE_MS = 5000;

/** More remarks would be noise. */
const MAX_REMARKS = 20;

/** Progress of a migration: what is done, which slots are in progress, and remarks for the user. */
export class MigrationProgressTracker {
  slotsDone = 0;
  keysDone = 0;
  readonly #startedAt: number;
  readonly #remarks: Text[] = [];
  readonly #openMoves = new Map<string, { from: string; to: string; slots: Set<number> }>();
  /** The last move of each slot that has changed its owner. */
  readonly #completedMovesBySlot = new Map<number, SourceAndTarget>();
  readonly #samples: { at: number; keys: number }[] = [];
  /** When the first keys moved, since the start or the last pause. */
  #movingSince: number | undefined;

  constructor(
    public method: MigrationMethod,
    private readonly slotsTotal: number,
    private keysTotal: number,
    private readonly now: () => number,
  ) {
    this.#startedAt = now();
  }

  /** Adds a remark for the user, unless it was made before. */
  addRemark(remark: Text): void {
    const isDuplicate = this.#remarks.some(
      (r) => r.key === remark.key && String(r.args) === String(remark.args),
    );
    if (!isDuplicate && this.#remarks.length < MAX_REMARKS) this.#remarks.push(remark);
  }

  beginSlots(from: string, to: string, slots: readonly number[]): void {
    const key = `${from} ${to}`;
    const move = this.#openMoves.get(key) ?? { from, to, slots: new Set() };
    for (const slot of slots) move.slots.add(slot);
    this.#openMoves.set(key, move);
  }

  /** Marks slots as no longer in progress. @param hasMoved whether the target owns them now */
  endSlots(from: string, to: string, slots: readonly number[], hasMoved: boolean): void {
    const move = this.#openMoves.get(`${from} ${to}`);
    for (const slot of slots) move?.slots.delete(slot);
    if (!hasMoved) return;
    this.slotsDone += slots.length;
    for (const slot of slots) this.#completedMovesBySlot.set(slot, { from, to });
  }

  get completedMoves(): SlotMove[] {
    return movesOfSlots([...this.#completedMovesBySlot].map(([slot, ends]) => ({ ...ends, slot })));
  }

  get openSlotCount(): number {
    return [...this.#openMoves.values()].reduce((sum, { slots }) => sum + slots.size, 0);
  }

  progress(control: Pick<MigrationControl, 'isPaused' | 'signal'>): MigrationProgress {
    const state = control.signal.aborted ? 'cancelling' : control.isPaused ? 'paused' : 'running';
    // A pause must not count as time in which keys moved slowly.
    if (state === 'paused') {
      this.#samples.length = 0;
      this.#movingSince = undefined;
    }
    const { keys, ms } = this.#sampleKeyRate();
    if (keys > 0) this.#movingSince ??= this.now();
    this.keysTotal = Math.max(this.keysTotal, this.keysDone);
    const keysLeft = this.keysTotal - this.keysDone;
    const isRateKnown =
      this.#movingSince !== undefined &&
      keys > 0 &&
      ms >= 500 &&
      (keys >= keysLeft * MIN_KEY_SHARE_FOR_ESTIMATE ||
        this.now() - this.#movingSince >= MIN_MOVING_TIME_FOR_ESTIMATE_MS);
    return {
      state,
      method: this.method,
      slotsDone: this.slotsDone,
      slotsTotal: this.slotsTotal,
      keysDone: this.keysDone,
      keysTotal: this.keysTotal,
      keysPerSecond: state === 'paused' || ms === 0 ? 0 : Math.round((keys * 1000) / ms),
      remainingMs: isRateKnown ? Math.round((keysLeft * ms) / keys) : undefined,
      currentMoves: this.#currentMoves(),
      remarks: [...this.#remarks],
    };
  }

  result(outcome: MigrationResult['outcome'], longestCallMs: number | undefined): MigrationResult {
    return {
      outcome,
      slotsMoved: this.slotsDone,
      keysMoved: this.keysDone,
      tookMs: this.now() - this.#startedAt,
      method: this.method,
      longestCallMs,
      remarks: [...this.#remarks],
    };
  }

  #currentMoves(): SlotMove[] {
    return [...this.#openMoves.values()]
      .filter(({ slots }) => slots.size > 0)
      .map(({ from, to, slots }) => ({ from, to, slots: toSlotRanges(slots) }));
  }

  /**
   * Adds a sample of the keys done by now.
   * @returns how many have moved since the oldest sample in the window, and in what time
   */
  #sampleKeyRate(): { keys: number; ms: number } {
    const last = { at: this.now(), keys: this.keysDone };
    this.#samples.push(last);
    while ((this.#samples[0] ?? last).at < last.at - RATE_WINDOW_DURATION_MS) this.#samples.shift();
    const [first = last] = this.#samples;
    return { keys: last.keys - first.keys, ms: last.at - first.at };
  }
}

/** A process that has stood still often notices something else first: a timeout, or keys that a closed slot refuses. */
async function detectLockLoss(
  { monitor, control }: MigrationState,
  error: unknown,
): Promise<LockLostFailure | undefined> {
  if (error instanceof LockLostFailure) return error;
  try {
    await control.assertLockHeld();
    return undefined;
  } catch (lockError) {
    if (!(lockError instanceof Failure)) throw lockError;
    monitor.log.warn(`${errorMessage(error)}; after that: ${errorMessage(lockError)}`);
    return lockError instanceof LockLostFailure ? lockError : undefined;
  }
}

/** Adds warnings, and how many slots the servers now report as open: the operation that took over may have closed or opened any. */
async function withOpenSlotsAdvice(
  migration: MigrationState,
  lockLoss: LockLostFailure,
  warnings: readonly Text[],
): Promise<LockLostFailure> {
  const openSlotsMessage = await describeOpenSlots(migration.monitor, migration.topology.id).catch(
    catchFailure((error) => text('Whether slots are open could not be checked ({0}).', errorMessage(error))),
  );
  return new LockLostFailure(lockLoss.what, {
    next: joinTexts([...warnings, openSlotsMessage, ...(lockLoss.next ? [lockLoss.next] : [])], ' '),
    remedies: lockLoss.remedies,
    remedyTargetId: lockLoss.remedyTargetId,
    cause: lockLoss,
  });
}

async function describeOpenSlots(monitor: TopologyReader, topologyId: string): Promise<Text> {
  const topology = await monitor.queryNodesOrThrow(topologyId, { retry: true });
  const openSlotCount = countOpenSlotsOnMasters(topology);
  if (openSlotCount > 0)
    return text('{0} slots are still open: finish or undo the migration.', openSlotCount);
  const unresponsiveNode = topology.nodes.find((node) => isRunningOrPaused(node) && !observedRole(node));
  return unresponsiveNode
    ? text('{0} is not responding, so it may have open slots.', unresponsiveNode.name)
    : text('No slots are open now.');
}
