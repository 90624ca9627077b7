/** What the bytes of a snapshot or an append-only file say about the data in it. */

import { snapshotField } from '../rdb/snapshot-fields';
import type { Position } from './copy';

/**
 * Reads `repl-id` and `repl-offset`, which are among the fields at the beginning of a snapshot (rdb.c,
 * rdbSaveInfoAuxFields). A server that has never had a replica or a master does not write them.
 */
export function snapshotPosition(snapshot: Uint8Array): Position | undefined {
  const replicationId = snapshotField(snapshot, 'repl-id');
  const offset = Number(snapshotField(snapshot, 'repl-offset') ?? Number.NaN);
  return replicationId === undefined || Number.isNaN(offset) ? undefined : { replicationId, offset };
}

/** Enough for a dozen commands. Bytes. */
const COMPARED = 512;

/** Each server adds these to its file by itself. */
const OWN_LINES = /\*2\r\n\$6\r\nSELECT\r\n\$\d+\r\n\d+\r\n|#TS:\d+\r\n/g;

/**
 * Whether an append-only file has the last commands of another one. That is only a hint, because a job may send the
 * same commands each time that it runs. If they occur several times, their place is unknown, and the answer is false.
 */
export function hasLastCommands(file: string, other: string): boolean {
  const own = file.replace(OWN_LINES, '');
  const its = other.replace(OWN_LINES, '');
  const end = its.slice(-COMPARED);
  const hasOnce = (commands: string): boolean =>
    commands.includes(end) && commands.indexOf(end) === commands.lastIndexOf(end);
  return end !== '' && hasOnce(own) && hasOnce(its);
}
