/** What INFO says about the data of a master, before it stops and after it or a successor is back. */

import type { Position } from '../../core/model/copies/copy';
import { type Info, inAllDatabases, keysIn } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { observedRole } from '../../core/model/topology';
import { type PauseMethod, pauseMethodOf } from '../failover/failover-plan';

export const positionIn = (info: Info): Position => ({
  replicationId: info.get('master_replid') ?? '',
  offset: Number(info.get('master_repl_offset')),
});

/** How far a server has got in a history; undefined if it has never been in it, or does not remember. */
function offsetIn(info: Info, replicationId: string): number | undefined {
  if (info.get('master_replid') === replicationId)
    return Number(info.get('slave_repl_offset') ?? info.get('master_repl_offset'));
  return info.get('master_replid2') === replicationId
    ? Number(info.get('second_repl_offset')) - 1
    : undefined;
}

/** Whether a server has everything up to a position. Undefined if its replication ids do not tell. */
export function hasReached(info: Info, { replicationId, offset }: Position): boolean | undefined {
  const reached = offsetIn(info, replicationId);
  return reached === undefined ? undefined : reached >= offset;
}

/** Whether a server's append-only file lacks writes that it has acknowledged. */
export const failsToAppend = (info: Info): boolean =>
  info.get('aof_enabled') === '1' && info.get('aof_last_write_status') === 'err';

const isRewriting = (info: Info): boolean =>
  info.get('aof_rewrite_in_progress') === '1' || info.get('aof_rewrite_scheduled') === '1';

export type Verdict =
  | { readonly kind: 'found' }
  | { readonly kind: 'missing'; readonly why: string }
  | { readonly kind: 'unchecked' };

/**
 * Whether a restarted master has loaded all that it had. It only uses counters that do not change when clients write,
 * or when keys expire or are evicted, so a busy cache raises no alarm.
 * @param before INFO from just before it stopped
 * @param after INFO ALL from when it has loaded its data
 * @param wasPaused whether it accepted no write between `before` and its stop
 */
export function judgeRestart(before: Info, after: Info, wasPaused: boolean): Verdict {
  const checks =
    after.get('aof_enabled') === '1'
      ? [wasPaused ? byFileSize(before, after) : undefined]
      : [byHistory(before, after), wasPaused ? byLoadedKeys(before, after) : undefined];
  const made = [...checks, wasPaused ? byPresentKeys(before, after) : undefined].filter(
    (c) => c !== undefined,
  );
  const why = made.find((check) => check !== true);
  if (why !== undefined) return { kind: 'missing', why };
  return { kind: made.length > 0 || keysIn(before) === 0 ? 'found' : 'unchecked' };
}

/** True if the data is there, what is missing if not, and undefined if this check cannot tell. */
type Check = (before: Info, after: Info) => true | string | undefined;

/** From Redis 7 on, a master continues the history in its snapshot. An append-only file has none. */
const byHistory: Check = (before, after) => {
  const { replicationId, offset } = positionIn(before);
  const reached = offsetIn(after, replicationId);
  if (reached === undefined) return undefined;
  return reached >= offset || `it has loaded its replication history up to offset ${reached} of ${offset}`;
};

/** An append-only file only grows, until it is rewritten. */
const byFileSize: Check = (before, after) => {
  if (before.get('aof_enabled') !== '1' || isRewriting(before)) return undefined;
  if (after.get('aof_last_rewrite_time_sec') !== '-1') return undefined;
  const had = Number(before.get('aof_current_size'));
  const has = Number(after.get('aof_current_size'));
  if (Number.isNaN(had) || Number.isNaN(has)) return undefined;
  return has >= had || `its append-only file has ${has} of ${had} bytes`;
};

/** A hash whose last field has expired is dropped without being counted. */
const expiringHashes = (info: Info): number => inAllDatabases(info, /(?:subexpiry|volatile_items)=(\d+)/);

/** Servers before 7.0 lack these counters. */
const byLoadedKeys: Check = (before, after) => {
  const found =
    Number(after.get('rdb_last_load_keys_loaded')) + Number(after.get('rdb_last_load_keys_expired'));
  if (Number.isNaN(found)) return undefined;
  const keys = keysIn(before);
  return found >= keys - expiringHashes(before) || `${found} of ${keys} keys were loaded`;
};

/** Each key that a client deletes counts as a change, until a save resets that counter. */
const byPresentKeys: Check = (before, after) => {
  const lasting = keysIn(before) - inAllDatabases(before, /\bexpires=(\d+)/) - expiringHashes(before);
  const keys = keysIn(after);
  if (keys >= lasting) return true;
  const wasReset =
    after.get('rdb_last_bgsave_time_sec') !== '-1' ||
    ['save', 'flushall', 'flushdb'].some((command) => after.has(`cmdstat_${command}`));
  const explained = Number(after.get('rdb_changes_since_last_save')) + Number(after.get('evicted_keys'));
  if (wasReset || Number.isNaN(explained)) return undefined;
  return keys + explained >= lasting || `it has ${keys} keys, but had ${lasting} that do not expire`;
};

/** How long writes are held while a container stops, which may take 30 s. ms */
export const STOPPED_MS = 40_000;

/** How to hold writes on a server that is about to be stopped; undefined if it is not a master or cannot hold them. */
export const pauseForStop = (node: NodeSnapshot): PauseMethod | undefined =>
  observedRole(node) === 'master' ? pauseMethodOf(node) : undefined;
