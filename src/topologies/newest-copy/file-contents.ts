/** Reads facts about the data from the bytes of an RDB snapshot or an append-only file. */

import type { StreamPosition } from '../../core/model/copies/copy';
import { readRdbAuxField } from '../../core/model/rdb/snapshot-fields';

/**
 * Reads `repl-id` and `repl-offset`, which are among the fields at the beginning of a snapshot (rdb.c,
 * rdbSaveInfoAuxFields). A server that has never had a replica or a master does not write them.
 */
export function readRdbStreamPosition(snapshot: Uint8Array): StreamPosition | undefined {
  const replicationId = readRdbAuxField(snapshot, 'repl-id');
  const offset = Number(readRdbAuxField(snapshot, 'repl-offset') ?? Number.NaN);
  return replicationId === undefined || Number.isNaN(offset) ? undefined : { replicationId, offset };
}

/** The length of the end that is compared: enough for a dozen commands. */
const COMPARED_TAIL_BYTES = 512;

/** Each server adds these to its file by itself. */
const SERVER_ADDED_LINES = /\*2\r\n\$6\r\nSELECT\r\n\$\d+\r\n\d+\r\n|#TS:\d+\r\n/g;

/**
 * Whether an append-only file has the last commands of another one. That is only a hint, because a job may send the
 * same commands each time that it runs. If they occur several times, their place is unknown, and the answer is false.
 */
export function aofContainsTailOf(file: string, otherFile: string): boolean {
  const fileCommands = file.replace(SERVER_ADDED_LINES, '');
  const otherCommands = otherFile.replace(SERVER_ADDED_LINES, '');
  const tail = otherCommands.slice(-COMPARED_TAIL_BYTES);
  const hasTailOnce = (commands: string): boolean =>
    commands.includes(tail) && commands.indexOf(tail) === commands.lastIndexOf(tail);
  return tail !== '' && hasTailOnce(fileCommands) && hasTailOnce(otherCommands);
}
