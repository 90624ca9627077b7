/** What a server has counted since its start that can account for keys that are gone. */
export interface Removals {
  readonly runId: string;
  /** Expired and evicted keys, and calls of commands that can remove one key. */
  readonly keys: number;
  /** Calls of commands that can remove any number of keys. */
  readonly bulkCalls: number;
  /** Writes that it rejected because of min-replicas-to-write. */
  readonly rejected: number;
}

/** A key also goes with its last field or member. */
const BY_SERVER = ['expired_keys', 'evicted_keys', 'expired_subkeys', 'expired_fields'];

const REMOVES_MANY = /^(del|unlink|s?flush.*|.*\.drop.*)$/;

/** Broad, so that it covers modules and future commands: one too many only makes the check more lenient. */
const REMOVES_ONE = /del|forget|expire|etex|pop|rem|trim|move|rename|(?<!^re)store|sort|bitop|georadius/;

/** @param info the parsed replies to INFO and INFO commandstats */
export function removalsOf(info: ReadonlyMap<string, string>): Removals {
  let keys = BY_SERVER.reduce((sum, field) => sum + Number(info.get(field) ?? 0), 0);
  let bulkCalls = 0;
  for (const [field, value] of info) {
    // Subcommands, such as cluster|delslots, remove no keys.
    const command = /^cmdstat_([^|]+)$/.exec(field)?.[1]?.toLowerCase();
    if (command === undefined) continue;
    const calls = Number(/^calls=(\d+)/.exec(value)?.[1] ?? 0);
    if (REMOVES_MANY.test(command)) bulkCalls += calls;
    else if (REMOVES_ONE.test(command)) keys += calls;
  }
  const rejected = Number(/\d+/.exec(info.get('errorstat_NOREPLICAS') ?? '')?.[0] ?? 0);
  return { runId: info.get('run_id') ?? '', keys, bulkCalls, rejected };
}

/**
 * The most keys that clients, expiry and eviction can have removed from a server between two readings. Servers do not
 * count the keys of a DEL, so it explains any number, as does CONFIG RESETSTAT. A restart explains nothing.
 */
export function removedAtMost(before: Removals, after: Removals): number {
  if (after.runId === before.runId && (after.keys < before.keys || after.bulkCalls !== before.bulkCalls))
    return Number.POSITIVE_INFINITY;
  return after.runId === before.runId ? after.keys - before.keys : 0;
}

/** The keys that slots lack. New keys in one slot do not make up for those of another. */
export const shortfall = (expected: readonly number[], found: readonly number[]): number =>
  expected.reduce((sum, keys, i) => sum + Math.max(0, keys - (found[i] ?? 0)), 0);
