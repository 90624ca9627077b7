import { serverLacks, serverSupports } from '../../../core/model/images/server-capabilities';
import { flatRepliesToMaps } from '../../../core/model/parse/sentinel';
import { type AtomicMigrationJob, parseAtomicMigrationState } from '../../../core/model/parse/slot-jobs';
import type { MigrationMethod, SlotMove } from '../../../core/model/slots/migration-progress';
import type { NodeSnapshot, ServerFacts, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { masterOf } from '../../../core/model/topology';

/** The masters between which slots move. */
export type SourceAndTarget = Pick<SlotMove, 'from' | 'to'>;

export interface MigrationMethodChoice {
  readonly method: MigrationMethod;
  readonly why: Text;
}

/**
 * Whether a server that rejects the keys of an atomic migration takes their slots all the same, whereupon the source
 * deletes them (redis/redis#16176, fixed in 8.12). Only min-replicas-to-write makes it reject them.
 */
export function losesRejectedMigrationKeys(server: ServerFacts): boolean {
  return (
    server.product === 'redis' &&
    serverSupports(server, 'atomicSlotMigration') &&
    serverLacks(server, 'failsMigrationOnRejectedKeys')
  );
}

/**
 * Chooses atomic migration if all nodes involved support it. That includes the masters' replicas, which receive the
 * keys in the same form. Redis and Valkey use incompatible protocols.
 */
export function chooseSupportedMigrationMethod(
  snapshot: TopologySnapshot,
  moves: readonly SourceAndTarget[],
): MigrationMethodChoice {
  const masters = new Set(moves.flatMap((m) => [m.from, m.to]));
  const involvedNodes = snapshot.nodes.filter(
    (n) => masters.has(n.id) || masters.has(masterOf(n, snapshot)?.id ?? ''),
  );
  for (const node of involvedNodes) {
    const server = serverFactsOf(node);
    if (!server) return keyByKeyBecause(text('{0} does not report its version', node.name));
    if (!serverSupports(server, 'atomicSlotMigration'))
      return keyByKeyBecause(
        text('{0} ({1} {2}) does not support atomic migration', node.name, server.product, server.version),
      );
  }
  if (new Set(involvedNodes.map((n) => serverFactsOf(n)?.product)).size > 1)
    return keyByKeyBecause(text('The nodes run different products'));
  return { method: 'atomic', why: text('All nodes involved support atomic migration') };
}

const keyByKeyBecause = (why: Text): MigrationMethodChoice => ({ method: 'keyByKey', why });

const serverFactsOf = ({ pollResult }: NodeSnapshot): ServerFacts | undefined =>
  pollResult.kind === 'data' ? pollResult.server : undefined;

/**
 * Slots opened at a time between one source and target: few enough that clients do not notice, enough to share the
 * waiting.
 */
export const MAX_SLOTS_PER_BATCH = 16;

/** Slots with many keys are opened in smaller batches, so that pausing and canceling take effect quickly. */
const MAX_KEYS_PER_BATCH = 2000;

/** A slot with the number of keys its owner counted. */
export interface SlotWithKeyCount {
  readonly slot: number;
  readonly keyCount: number;
}

/** Groups slots into batches that are opened, emptied and closed together, with at least one slot each. */
export function slotBatchesOf(
  slots: readonly SlotWithKeyCount[],
  maxSlots = MAX_SLOTS_PER_BATCH,
  maxKeys = MAX_KEYS_PER_BATCH,
): SlotWithKeyCount[][] {
  const batches: SlotWithKeyCount[][] = [];
  let keyCount = 0;
  for (const countedSlot of slots) {
    const lastBatch = batches.at(-1);
    if (lastBatch && lastBatch.length < maxSlots && keyCount + countedSlot.keyCount <= maxKeys) {
      lastBatch.push(countedSlot);
      keyCount += countedSlot.keyCount;
    } else {
      batches.push([countedSlot]);
      keyCount = countedSlot.keyCount;
    }
  }
  return batches;
}

/**
 * Picks the slot that moves first and alone, so that little is lost if its keys do not arrive. It has few keys, if any
 * slot has; `trial` is empty if no slot has keys.
 */
export function splitOffTrialSlot(slots: readonly SlotWithKeyCount[]): {
  trialBatch: SlotWithKeyCount[];
  remainingSlots: SlotWithKeyCount[];
} {
  const slotsWithKeys = slots.filter(({ keyCount: keys }) => keys > 0);
  const trialSlot =
    slotsWithKeys.find(({ keyCount: keys }) => keys <= MAX_KEYS_PER_BATCH) ??
    slotsWithKeys.sort((a, b) => a.keyCount - b.keyCount)[0];
  return {
    trialBatch: trialSlot ? [trialSlot] : [],
    remainingSlots: slots.filter((slot) => slot !== trialSlot),
  };
}

/** Each atomic migration costs the source a fork. */
const MAX_KEYS_PER_ATOMIC_BATCH = 250_000;

/** Groups slots into atomic migrations, beginning with a trial. */
export function atomicBatchesOf(slots: readonly SlotWithKeyCount[]): SlotWithKeyCount[][] {
  const { trialBatch: trial, remainingSlots: rest } = splitOffTrialSlot(slots);
  return [trial, ...slotBatchesOf(rest, rest.length, MAX_KEYS_PER_ATOMIC_BATCH)].filter(
    (batch) => batch.length > 0,
  );
}

/** Keys that use more memory than this, in bytes per ms of budget, are moved in a call of their own. */
const BIG_BYTES_PER_MS = 50_000;

const INITIAL_KEYS_PER_CALL = 64;

const MIN_KEYS_PER_CALL = 16;

const MAX_KEYS_PER_CALL = 1000;

/**
 * The call size is adjusted after this many calls, based on their median: on a busy machine, single calls can seem
 * slow.
 */
const CALLS_PER_ADJUSTMENT = 15;

const MAX_GROWTH_FACTOR = 1.25;

/**
 * Finds out how many keys one MIGRATE call may move so that it keeps the source busy for about the target time. Adapts
 * to how long previous calls took.
 */
export class MigrateKeyCountTuner {
  /** How long one call should keep the source busy, ms. */
  readonly targetCallDurationMs: number;
  /** Keys larger than this are moved alone, bytes. */
  readonly bigKeyBytes: number;
  readonly #budgetShare: number;
  #keysPerCall = INITIAL_KEYS_PER_CALL;
  #durationsMs: number[] = [];

  /**
   * @param budgetMs the longest a single call may block the source, ms
   * @param share the fraction of the budget to aim for
   */
  constructor(budgetMs: number, share: number) {
    this.#budgetShare = share;
    this.targetCallDurationMs = budgetMs * share;
    this.bigKeyBytes = budgetMs * BIG_BYTES_PER_MS;
  }

  /** The number of keys for the next call. @param averageBytes memory per key in this slot, bytes; 0: unknown */
  nextKeyCount(averageBytes: number): number {
    const keysWithinBudget = (this.bigKeyBytes * this.#budgetShare) / Math.max(1, averageBytes);
    return Math.max(1, Math.min(this.#keysPerCall, Math.floor(keysWithinBudget)));
  }

  /**
   * Records how long a call kept the source busy. Calls with few keys are ignored: they say nothing about larger ones.
   */
  recordCall(keyCount: number, busyMs: number): void {
    if (keyCount * 2 < this.#keysPerCall) return;
    this.#durationsMs.push(busyMs);
    if (this.#durationsMs.length < CALLS_PER_ADJUSTMENT) return;
    const medianMs =
      this.#durationsMs.sort((a, b) => a - b)[Math.floor(CALLS_PER_ADJUSTMENT / 2)] ??
      this.targetCallDurationMs;
    this.#durationsMs = [];
    const factor = Math.min(
      MAX_GROWTH_FACTOR,
      Math.max(0.5, this.targetCallDurationMs / Math.max(medianMs, 0.01)),
    );
    this.#keysPerCall = Math.min(
      MAX_KEYS_PER_CALL,
      Math.max(MIN_KEYS_PER_CALL, Math.round(this.#keysPerCall * factor)),
    );
  }
}

/** How hard a source is driven while its keys are moved. */
export interface MigrationPace {
  /** Batches of slots processed concurrently. While one is being opened or closed, keys of the others move. */
  readonly concurrentBatches: number;
  /** Connections for MIGRATE calls, each with one call at a time. */
  readonly connectionCount: number;
  /** Share of the budget that a call should take. Client commands that arrive meanwhile have to wait for it. */
  readonly shareOfMaxCallTime: number;
  /** How long a connection pauses after a call, as a multiple of the call's duration. */
  readonly pauseToCallRatio: number;
}

/** For servers without other clients: as fast as possible. */
export const FAST_MIGRATION_PACE: MigrationPace = {
  concurrentBatches: 8,
  connectionCount: 3,
  shareOfMaxCallTime: 1 / 4,
  pauseToCallRatio: 0,
};

/** For servers with clients, which get a turn between any two calls. */
export const GENTLE_MIGRATION_PACE: MigrationPace = {
  concurrentBatches: 2,
  connectionCount: 2,
  shareOfMaxCallTime: 1 / 10,
  pauseToCallRatio: 0.5,
};

/** Commands per second from which a server's clients are worth slowing down for. */
const BUSY_OPS_PER_SECOND = 20;

/** Chooses the pace for moving keys between some nodes by their load at the last poll. */
export const chooseMigrationPace = (nodes: readonly NodeSnapshot[]): MigrationPace =>
  nodes.some(
    ({ pollResult }) => pollResult.kind === 'data' && pollResult.server.opsPerSecond >= BUSY_OPS_PER_SECOND,
  )
    ? GENTLE_MIGRATION_PACE
    : FAST_MIGRATION_PACE;

/**
 * The result of a MIGRATE call. `busy`: the target already has a key of that name. `passing`: a temporary problem with
 * the connection or a server; keys may now exist on both sides.
 */
type MigrateOutcome = 'done' | 'busy' | 'passing' | 'refused';

/** Errors of a server that temporarily cannot accept keys. */
const TRANSIENT_ERROR_PATTERN = /\b(IOERR|LOADING|CLUSTERDOWN|MASTERDOWN|TRYAGAIN|NOREPLICAS|BUSY)\b/;

/**
 * Classifies an error of MIGRATE, such as "ERR Target instance replied with error: BUSYKEY Target key name already
 * exists."
 */
export function classifyMigrateError(error: string | undefined): MigrateOutcome {
  if (error === undefined) return 'done';
  if (/\bBUSYKEY\b/.test(error)) return 'busy';
  return TRANSIENT_ERROR_PATTERN.test(error) ? 'passing' : 'refused';
}

/** Parses Redis' CLUSTER MIGRATION STATUS (redis.io/commands/cluster-migration). */
export function parseClusterMigrationStatus(reply: unknown): AtomicMigrationJob[] {
  return flatRepliesToMaps(reply).map((task) => ({
    name: task.get('id') ?? '',
    source: task.get('source') ?? '',
    target: task.get('dest') ?? '',
    status: parseAtomicMigrationState(task.get('state'), task.get('last_error')),
    isHandingOver: ['handoff', 'stream-eof'].includes(task.get('state') ?? ''),
  }));
}
