/** Interprets what INFO says about the data of a master, before it stops and after it or a successor is back. */

import type { StreamPosition } from '../../core/model/copies/copy';
import { type InfoFields, keyCountIn, sumOverDatabases } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { observedRole } from '../../core/model/topology';
import { type WritePauseMethod, writePauseMethodOf } from './pause-commands';

export const streamPositionFromInfo = (info: InfoFields): StreamPosition => ({
  replicationId: info.get('master_replid') ?? '',
  offset: Number(info.get('master_repl_offset')),
});

/** How far a server has got in a history; undefined if it has never been in it, or does not remember. */
function offsetInHistory(info: InfoFields, replicationId: string): number | undefined {
  if (info.get('master_replid') === replicationId)
    return Number(info.get('slave_repl_offset') ?? info.get('master_repl_offset'));
  return info.get('master_replid2') === replicationId
    ? Number(info.get('second_repl_offset')) - 1
    : undefined;
}

/** Whether a server has everything up to a position. Undefined if its replication ids do not tell. */
export function infoShowsPositionReached(
  info: InfoFields,
  { replicationId, offset }: StreamPosition,
): boolean | undefined {
  const reachedOffset = offsetInHistory(info, replicationId);
  return reachedOffset === undefined ? undefined : reachedOffset >= offset;
}

/** Whether a server's append-only file lacks writes that it has acknowledged. */
export const hasAofWriteError = (info: InfoFields): boolean =>
  info.get('aof_enabled') === '1' && info.get('aof_last_write_status') === 'err';

const isRewritingAof = (info: InfoFields): boolean =>
  info.get('aof_rewrite_in_progress') === '1' || info.get('aof_rewrite_scheduled') === '1';

export type RestartDataVerdict =
  | { readonly kind: 'found' }
  | { readonly kind: 'missing'; readonly why: string }
  | { readonly kind: 'unchecked' };

/**
 * Whether a restarted master has loaded all that it had. It only uses counters that do not change when clients write,
 * or when keys expire or are evicted, so a busy cache raises no alarm.
 * @param infoBefore INFO from just before it stopped
 * @param infoAfter INFO ALL from when it has loaded its data
 * @param wereWritesPaused whether it accepted no write between `infoBefore` and its stop
 */
export function checkDataAfterRestart(
  infoBefore: InfoFields,
  infoAfter: InfoFields,
  wereWritesPaused: boolean,
): RestartDataVerdict {
  const checks =
    infoAfter.get('aof_enabled') === '1'
      ? [wereWritesPaused ? checkAofSize(infoBefore, infoAfter) : undefined]
      : [
          checkReplicationOffset(infoBefore, infoAfter),
          wereWritesPaused ? checkLoadedKeys(infoBefore, infoAfter) : undefined,
        ];
  const results = [...checks, wereWritesPaused ? checkPresentKeys(infoBefore, infoAfter) : undefined].filter(
    (c) => c !== undefined,
  );
  const why = results.find((check) => check !== true);
  if (why !== undefined) return { kind: 'missing', why };
  return { kind: results.length > 0 || keyCountIn(infoBefore) === 0 ? 'found' : 'unchecked' };
}

/** True if the data is there, what is missing if not, and undefined if this check cannot tell. */
type DataCheck = (infoBefore: InfoFields, infoAfter: InfoFields) => true | string | undefined;

/** From Redis 7 on, a master continues the history in its snapshot. An append-only file has none. */
const checkReplicationOffset: DataCheck = (infoBefore, infoAfter) => {
  const { replicationId, offset } = streamPositionFromInfo(infoBefore);
  const reachedOffset = offsetInHistory(infoAfter, replicationId);
  if (reachedOffset === undefined) return undefined;
  return (
    reachedOffset >= offset ||
    `it has loaded its replication history up to offset ${reachedOffset} of ${offset}`
  );
};

/** An append-only file only grows, until it is rewritten. */
const checkAofSize: DataCheck = (infoBefore, infoAfter) => {
  if (infoBefore.get('aof_enabled') !== '1' || isRewritingAof(infoBefore)) return undefined;
  if (infoAfter.get('aof_last_rewrite_time_sec') !== '-1') return undefined;
  const sizeBefore = Number(infoBefore.get('aof_current_size'));
  const sizeAfter = Number(infoAfter.get('aof_current_size'));
  if (Number.isNaN(sizeBefore) || Number.isNaN(sizeAfter)) return undefined;
  return sizeAfter >= sizeBefore || `its append-only file has ${sizeAfter} of ${sizeBefore} bytes`;
};

/** A hash whose last field has expired is dropped without being counted. */
const countExpiringHashes = (info: InfoFields): number =>
  sumOverDatabases(info, /(?:subexpiry|volatile_items)=(\d+)/);

/** Servers before 7.0 lack these counters. */
const checkLoadedKeys: DataCheck = (infoBefore, infoAfter) => {
  const loadedKeys =
    Number(infoAfter.get('rdb_last_load_keys_loaded')) + Number(infoAfter.get('rdb_last_load_keys_expired'));
  if (Number.isNaN(loadedKeys)) return undefined;
  const keys = keyCountIn(infoBefore);
  return loadedKeys >= keys - countExpiringHashes(infoBefore) || `${loadedKeys} of ${keys} keys were loaded`;
};

/** Each key that a client deletes counts as a change, until a save resets that counter. */
const checkPresentKeys: DataCheck = (infoBefore, infoAfter) => {
  const persistentKeys =
    keyCountIn(infoBefore) -
    sumOverDatabases(infoBefore, /\bexpires=(\d+)/) -
    countExpiringHashes(infoBefore);
  const keys = keyCountIn(infoAfter);
  if (keys >= persistentKeys) return true;
  const wasChangeCounterReset =
    infoAfter.get('rdb_last_bgsave_time_sec') !== '-1' ||
    ['save', 'flushall', 'flushdb'].some((command) => infoAfter.has(`cmdstat_${command}`));
  const explainedRemovals =
    Number(infoAfter.get('rdb_changes_since_last_save')) + Number(infoAfter.get('evicted_keys'));
  if (wasChangeCounterReset || Number.isNaN(explainedRemovals)) return undefined;
  return (
    keys + explainedRemovals >= persistentKeys ||
    `it has ${keys} keys, but had ${persistentKeys} that do not expire`
  );
};

/** How long writes are paused while a container stops, which may take 30 s. */
export const STOP_WRITE_PAUSE_DURATION_MS = 40_000;

/** How to hold writes on a server that is about to be stopped; undefined if it is not a master or cannot hold them. */
export const writePauseMethodForStop = (node: NodeSnapshot): WritePauseMethod | undefined =>
  observedRole(node) === 'master' ? writePauseMethodOf(node) : undefined;
