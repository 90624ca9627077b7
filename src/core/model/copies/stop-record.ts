/**
 * An append-only file has no replication id, and a server forgets its former ids when it exits. So we record both when we stop
 * or kill a node. core/docker/records/stop-records.ts stores that.
 */

import { type Bounds, endOf, type Implication, implicationsOf, NO_BOUNDS, type Position } from './copy';
import { appendsNow, copyInMemory, withLoaded } from './running-copy';

/** A snapshot, or a part of an append-only file. */
export interface FilePart {
  readonly path: string;
  readonly bytes: number;
  /** In ms since 1970. */
  readonly changedAt: number;
}

/** Tells one stop of a node from any other. */
export interface StopMark {
  /** When its container had been started. */
  readonly startedAt: string;
  /** What it would load. Undefined if that is unknown. */
  readonly files?: readonly FilePart[] | undefined;
}

/** Once the node has run again or its files have changed, only the bounds and links are still of use. */
export interface StopRecord extends Bounds, StopMark {
  readonly node: string;
  readonly container: string;
  readonly wasMaster: boolean;
  /** It had no keys, which may have been deleted. Its snapshot looks like that of a server that never had any. */
  readonly wasEmptied: boolean;
  /** How many it had in memory, if that is known. */
  readonly keys?: number | undefined;
  readonly links: readonly Implication[];
  /** The append-only file that the bounds describe. Empty if there is none. */
  readonly parts: readonly FilePart[];
  /** For a master that we have killed: how far it had got a moment before. */
  readonly killedAt?: Position | undefined;
}

/** A label has room for more, but an outdated copy is rarely older than this many restarts and failovers. */
const REMEMBERED = 30;

const isSamePart = (a: FilePart | undefined, b: FilePart | undefined): boolean =>
  a !== undefined && a.path === b?.path && a.bytes === b.bytes && a.changedAt === b.changedAt;

const areSameFiles = (a: readonly FilePart[], b: readonly FilePart[]): boolean =>
  a.length === b.length && a.every((part, i) => isSamePart(part, b[i]));

/** The latest record about a node. The id of a discovered one can change while it is stopped, so its container counts too. */
export const recordAbout = (
  records: readonly StopRecord[],
  node: string,
  container: string,
): StopRecord | undefined =>
  records
    .filter((record) => record.node === node || record.container === container)
    .sort((a, b) => Date.parse(b.startedAt) - Date.parse(a.startedAt))[0];

export const markOf = ({ startedAt, files, parts }: StopRecord): StopMark => ({
  startedAt,
  files: files ?? (parts.length > 0 ? parts : undefined),
});

/**
 * Whether a stopped node has neither run nor had its files changed since something was recorded or accepted.
 * @param isNew its container was created again, so that only the files in its volume can tell
 */
export function isSameStop(then: StopMark, now: StopMark, isNew: boolean): boolean {
  if (!then.files || !now.files) return !isNew && then.startedAt === now.startedAt;
  return (
    areSameFiles(then.files, now.files) && (isNew ? now.files.length > 0 : then.startedAt === now.startedAt)
  );
}

/**
 * What a record still proves of an append-only file. A server changes its data only by appending to that file. Before it can
 * load other data, as in a full synchronization, it has to write a new base part (aof.c, `startAppendOnly`).
 */
export function boundsByRecord(record: StopRecord | undefined, parts: readonly FilePart[]): Bounds {
  if (!record) return NO_BOUNDS;
  if (parts.length > 0 && areSameFiles(record.parts, parts)) return record;
  const hasGrown =
    record.parts.length > 1 &&
    isSamePart(record.parts[0], parts[0]) &&
    record.parts.every(({ path, bytes }, i) => path === parts[i]?.path && bytes <= parts[i].bytes);
  return hasGrown ? { reaches: record.reaches, endsAt: [] } : NO_BOUNDS;
}

export interface Stopped {
  /** Its last reply to INFO ALL. */
  readonly info: ReadonlyMap<string, string>;
  /** Its append-only file, after it has exited. */
  readonly parts: readonly FilePart[];
  readonly isKilled: boolean;
  readonly earlier: StopRecord | undefined;
}

/** By how many bytes an append-only file is larger than a reply to INFO said. Negative if it lacks some. */
function growthSince(info: Stopped['info'], parts: readonly FilePart[]): number {
  // A server does not count the base part that it creates at its very first start.
  const uncounted = info.get('aof_base_size') === '0' && parts.length > 1 ? (parts[0]?.bytes ?? 0) : 0;
  const expected = Number(info.get('aof_current_size')) + Number(info.get('aof_buffer_length')) + uncounted;
  return parts.reduce((sum, part) => sum + part.bytes, 0) - expected;
}

export function recordOfStop(stopped: Stopped): Omit<StopRecord, 'node' | 'container' | keyof StopMark> {
  const { info, parts, isKilled, earlier } = stopped;
  const inMemory = copyInMemory(info);
  const [position] = inMemory.endsAt;
  const isMaster = info.get('role') === 'master';
  const kept = appendsNow(info) ? boundsByRecord(earlier, parts) : NO_BOUNDS;
  const copy = withLoaded(inMemory, info, kept);
  const links = [...(earlier?.links ?? []), ...copy.links];

  const growth = growthSince(info, parts);
  const hasAll = appendsNow(info) && growth >= 0;
  // Nothing was written between its reply and its exit.
  const isExact = hasAll && growth === 0;
  // A killed master may have sent writes that had not reached its file.
  const isLast = isExact && isMaster && !isKilled && position !== undefined;
  if (isLast) links.push(...implicationsOf(position, [endOf(position.replicationId)]));
  const earlierStreams = copy.reaches.filter(
    ({ replicationId }) => replicationId !== position?.replicationId,
  );
  const reaches = [...(position ? [position] : []), ...earlierStreams];
  return {
    reaches: hasAll ? reaches.slice(0, REMEMBERED) : [],
    endsAt: isExact && !copy.isWritableReplica ? copy.endsAt.slice(0, REMEMBERED) : [],
    links: [...new Map(links.map((link) => [JSON.stringify(link), link])).values()].slice(-REMEMBERED),
    parts,
    wasMaster: isMaster,
    wasEmptied: inMemory.content === 'empty',
    keys: inMemory.keys,
    killedAt: isKilled && isMaster ? position : undefined,
  };
}
