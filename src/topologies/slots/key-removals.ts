/** How many keys clients, expiry and eviction can have removed from a server, from the counters in INFO. */

/** A server's counters, since its start, that can account for keys that are gone. */
export interface KeyRemovalCounters {
  readonly runId: string;
  /** Expired and evicted keys, and calls of commands that can remove one key. */
  readonly singleKeyRemovals: number;
  /** Calls of DEL and UNLINK. Each removes any number of keys, but in a cluster, all are in one slot. */
  readonly deleteCalls: number;
  /** Calls of commands that can remove any number of keys from any slot. */
  readonly flushCalls: number;
  /** Changes to keys since the last save, except for keys that MIGRATE has brought. Each key that DEL removes is one. */
  readonly changesSinceSave: number;
  /** Differs between two readings if a save may have reset `changes`. */
  readonly saveFingerprint: string;
  /** Writes that the server rejected because of min-replicas-to-write. */
  readonly rejectedWrites: number;
}

/** A key also goes with its last field or member. */
const SERVER_REMOVAL_FIELDS = ['expired_keys', 'evicted_keys', 'expired_subkeys', 'expired_fields'];

const SAVE_FIELDS = ['rdb_last_save_time', 'rdb_saves', 'rdb_bgsave_in_progress'];

const REMOVES_ALL_PATTERN = /^(s?flush.*|.*\.drop.*)$/;

/** Broad, so that it covers modules and future commands: one too many only makes the check more lenient. */
const REMOVES_ONE_PATTERN =
  /del|forget|expire|etex|pop|rem|trim|move|rename|(?<!^re)store|sort|bitop|georadius/;

/** @param info the parsed reply to INFO all */
export function parseKeyRemovalCounters(info: ReadonlyMap<string, string>): KeyRemovalCounters {
  let singleKeyRemovals = SERVER_REMOVAL_FIELDS.reduce((sum, field) => sum + Number(info.get(field) ?? 0), 0);
  let changes = Number(info.get('rdb_changes_since_last_save') ?? Number.NaN);
  let deleteCalls = 0;
  let flushCalls = 0;
  for (const [field, value] of info) {
    // Subcommands, such as cluster|delslots, remove no keys.
    const command = /^cmdstat_([^|]+)$/.exec(field)?.[1]?.toLowerCase();
    if (command === undefined) continue;
    const calls = Number(/^calls=(\d+)/.exec(value)?.[1] ?? 0);
    if (command === 'del' || command === 'unlink') deleteCalls += calls;
    else if (command === 'restore-asking')
      changes -= calls - Number(/failed_calls=(\d+)/.exec(value)?.[1] ?? calls);
    else if (REMOVES_ALL_PATTERN.test(command)) flushCalls += calls;
    else if (REMOVES_ONE_PATTERN.test(command)) singleKeyRemovals += calls;
  }
  const rejectedWriteCount = Number(/\d+/.exec(info.get('errorstat_NOREPLICAS') ?? '')?.[0] ?? 0);
  const saveFingerprint = SAVE_FIELDS.map((field) => info.get(field)).join(' ');
  return {
    runId: info.get('run_id') ?? '',
    singleKeyRemovals,
    deleteCalls,
    flushCalls,
    changesSinceSave: changes,
    saveFingerprint,
    rejectedWrites: rejectedWriteCount,
  };
}

/** Two readings of one server. */
export type CounterInterval = readonly [before: KeyRemovalCounters, after: KeyRemovalCounters];

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

/** The most keys that DEL and UNLINK can have removed. */
function maxDeletedKeys([before, after]: CounterInterval): number {
  if (after.deleteCalls === before.deleteCalls) return 0;
  const changes = after.changesSinceSave - before.changesSinceSave;
  return after.saveFingerprint === before.saveFingerprint && changes >= 0
    ? changes
    : Number.POSITIVE_INFINITY;
}

const hadFlushOrReset = ([before, after]: CounterInterval): boolean =>
  after.singleKeyRemovals < before.singleKeyRemovals ||
  after.deleteCalls < before.deleteCalls ||
  after.flushCalls !== before.flushCalls;

/**
 * How many of the missing keys clients, expiry and eviction can have removed at most. A flush explains any number, as
 * does CONFIG RESETSTAT. A restart explains nothing.
 * @param missing for each slot, how many keys it lacks
 */
export function maxExplainedRemovals(
  intervals: readonly CounterInterval[],
  missing: readonly number[],
): number {
  const sameRunIntervals = intervals.filter(([before, after]) => before.runId === after.runId);
  if (sameRunIntervals.some(hadFlushOrReset)) return Number.POSITIVE_INFINITY;
  const deleteCalls = sum(sameRunIntervals.map(([before, after]) => after.deleteCalls - before.deleteCalls));
  const missingInWorstSlots = sum(missing.toSorted((a, b) => b - a).slice(0, deleteCalls));
  const deleted = Math.min(missingInWorstSlots, sum(sameRunIntervals.map(maxDeletedKeys)));
  return (
    deleted +
    sum(sameRunIntervals.map(([before, after]) => after.singleKeyRemovals - before.singleKeyRemovals))
  );
}

/** The keys that each slot lacks. New keys in one slot do not make up for those of another. */
export const missingKeysBySlot = (expected: readonly number[], actual: readonly number[]): number[] =>
  expected.map((keys, i) => Math.max(0, keys - (actual[i] ?? 0)));
