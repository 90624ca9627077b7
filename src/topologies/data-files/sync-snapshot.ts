import { parseServerLog } from '../../core/model/parse/parse-log';
import { readRdbAuxField } from '../../core/model/rdb/snapshot-fields';

/** A snapshot without keys or replication id: the header, the end mark, and a checksum of 0, which is not verified. */
export const EMPTY_RDB = `REDIS0009\xff${'\0'.repeat(8)}`;

/** Logged when a master forks to write a snapshot for a replica, and by the replica when it hears of that. */
const SYNC_STARTED_MESSAGE = /Starting BGSAVE for SYNC with target: disk|Full resync from (master|primary)/;

/** Logged by the server itself for SAVE and at a shutdown, and by its child for every BGSAVE. */
const SAVED_MESSAGE = /DB saved on disk/;

/** The time between the log entry and the fork, or the difference between the clocks of two machines. */
const SYNC_TIME_TOLERANCE_MS = 5000;

/**
 * Whether a server's snapshot is only what a synchronization left behind. If the log does not prove that, somebody may
 * have saved it, or put it there, on purpose.
 * @param beginning the first bytes of the snapshot
 */
export function isRdbLeftBySync(beginning: Buffer, log: string): boolean {
  const lines = log.split('\n').filter((line) => SYNC_STARTED_MESSAGE.test(line) || SAVED_MESSAGE.test(line));
  const entries = parseServerLog(lines.join('\n'));
  const lastSyncIndex = entries.findLastIndex(({ message }) => SYNC_STARTED_MESSAGE.test(message));
  const lastSyncEntry = entries[lastSyncIndex];
  const seconds = readRdbAuxField(beginning, 'ctime');
  if (lastSyncEntry?.at === undefined || seconds === undefined) return false;
  const createdAt = Number(seconds) * 1000;
  const savesForSync = lastSyncEntry.message.includes('BGSAVE') ? 1 : 0;
  return (
    entries.length - lastSyncIndex - 1 <= savesForSync &&
    Math.abs(createdAt - lastSyncEntry.at) <= SYNC_TIME_TOLERANCE_MS
  );
}
