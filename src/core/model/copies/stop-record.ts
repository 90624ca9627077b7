/**
 * An append-only file has no replication id, and a server forgets its former ids when it exits. So we record both when we stop
 * or kill a node. core/docker/records/stop-records.ts stores that.
 */

import {
  endOfStream,
  NO_STREAM_BOUNDS,
  positionLinksFrom,
  type StreamBounds,
  type StreamPosition,
  type StreamPositionLink,
} from './copy';
import { dataCopyFromInfo, isAofCurrent, withLoadedBounds } from './running-copy';

/** A snapshot, or a part of an append-only file. */
export interface DataFilePart {
  readonly path: string;
  readonly bytes: number;
  /** In ms since 1970. */
  readonly changedAt: number;
}

/** Tells one stop of a node from any other. */
export interface StopFingerprint {
  /** When its container had been started. */
  readonly startedAt: string;
  /** The files that the node would load. Undefined if they are unknown. */
  readonly files?: readonly DataFilePart[] | undefined;
}

/** Once the node has run again or its files have changed, only the bounds and links are still of use. */
export interface StopPositionRecord extends StreamBounds, StopFingerprint {
  readonly node: string;
  readonly container: string;
  readonly wasMaster: boolean;
  /** It had no keys, which may have been deleted. Its snapshot looks like that of a server that never had any. */
  readonly wasEmptied: boolean;
  /** The number of keys that the node had in memory, if that is known. */
  readonly keys?: number | undefined;
  readonly links: readonly StreamPositionLink[];
  /** The append-only file that the bounds describe. Empty if there is none. */
  readonly parts: readonly DataFilePart[];
  /** For a master that we have killed: how far it had got a moment before. */
  readonly killedAt?: StreamPosition | undefined;
}

/** A label has room for more, but an outdated copy is rarely older than this many restarts and failovers. */
const MAX_RECORDED_POSITIONS = 30;

const isSamePart = (a: DataFilePart | undefined, b: DataFilePart | undefined): boolean =>
  a !== undefined && a.path === b?.path && a.bytes === b.bytes && a.changedAt === b.changedAt;

const areSameFiles = (a: readonly DataFilePart[], b: readonly DataFilePart[]): boolean =>
  a.length === b.length && a.every((part, i) => isSamePart(part, b[i]));

/** The latest record about a node. The id of a discovered one can change while it is stopped, so its container counts too. */
export const findStopPositionRecord = (
  records: readonly StopPositionRecord[],
  node: string,
  container: string,
): StopPositionRecord | undefined =>
  records
    .filter((record) => record.node === node || record.container === container)
    .sort((a, b) => Date.parse(b.startedAt) - Date.parse(a.startedAt))[0];

export const stopFingerprintOf = ({ startedAt, files, parts }: StopPositionRecord): StopFingerprint => ({
  startedAt,
  files: files ?? (parts.length > 0 ? parts : undefined),
});

/**
 * Whether a stopped node has neither run nor had its files changed since something was recorded or accepted.
 * @param isRecreated its container was created again, so that only the files in its volume can tell
 */
export function isSameStop(
  recorded: StopFingerprint,
  current: StopFingerprint,
  isRecreated: boolean,
): boolean {
  if (!recorded.files || !current.files) return !isRecreated && recorded.startedAt === current.startedAt;
  return (
    areSameFiles(recorded.files, current.files) &&
    (isRecreated ? current.files.length > 0 : recorded.startedAt === current.startedAt)
  );
}

/**
 * The bounds that a record still proves for an append-only file. A server changes its data only by appending to that
 * file. Before it can load other data, as in a full synchronization, it has to write a new base part (aof.c,
 * `startAppendOnly`).
 */
export function boundsFromStopPositionRecord(
  record: StopPositionRecord | undefined,
  parts: readonly DataFilePart[],
): StreamBounds {
  if (!record) return NO_STREAM_BOUNDS;
  if (parts.length > 0 && areSameFiles(record.parts, parts)) return record;
  const hasGrown =
    record.parts.length > 1 &&
    isSamePart(record.parts[0], parts[0]) &&
    record.parts.every(({ path, bytes }, i) => path === parts[i]?.path && bytes <= parts[i].bytes);
  return hasGrown ? { reaches: record.reaches, endsAt: [] } : NO_STREAM_BOUNDS;
}

export interface StopObservation {
  /** Its last reply to INFO ALL. */
  readonly info: ReadonlyMap<string, string>;
  /** Its append-only file, after it has exited. */
  readonly aofParts: readonly DataFilePart[];
  readonly isKilled: boolean;
  readonly previousRecord: StopPositionRecord | undefined;
}

/** By how many bytes an append-only file is larger than a reply to INFO said. Negative if it lacks some. */
function aofGrowthSince(info: StopObservation['info'], parts: readonly DataFilePart[]): number {
  // A server does not count the base part that it creates at its very first start.
  const uncountedBytes = info.get('aof_base_size') === '0' && parts.length > 1 ? (parts[0]?.bytes ?? 0) : 0;
  const expectedBytes =
    Number(info.get('aof_current_size')) + Number(info.get('aof_buffer_length')) + uncountedBytes;
  return parts.reduce((sum, part) => sum + part.bytes, 0) - expectedBytes;
}

export function buildStopPositionRecord(
  observation: StopObservation,
): Omit<StopPositionRecord, 'node' | 'container' | keyof StopFingerprint> {
  const { info, aofParts: parts, isKilled, previousRecord } = observation;
  const inMemoryCopy = dataCopyFromInfo(info);
  const [position] = inMemoryCopy.endsAt;
  const isMaster = info.get('role') === 'master';
  const stillValidBounds = isAofCurrent(info)
    ? boundsFromStopPositionRecord(previousRecord, parts)
    : NO_STREAM_BOUNDS;
  const copy = withLoadedBounds(inMemoryCopy, info, stillValidBounds);
  const links = [...(previousRecord?.links ?? []), ...copy.positionLinks];

  const growth = aofGrowthSince(info, parts);
  const isAofComplete = isAofCurrent(info) && growth >= 0;
  // Nothing was written between its reply and its exit.
  const isAofUnchangedSinceReply = isAofComplete && growth === 0;
  // A killed master may have sent writes that had not reached its file.
  const isEndOfStream = isAofUnchangedSinceReply && isMaster && !isKilled && position !== undefined;
  if (isEndOfStream) links.push(...positionLinksFrom(position, [endOfStream(position.replicationId)]));
  const earlierStreams = copy.reaches.filter(
    ({ replicationId }) => replicationId !== position?.replicationId,
  );
  const reaches = [...(position ? [position] : []), ...earlierStreams];
  return {
    reaches: isAofComplete ? reaches.slice(0, MAX_RECORDED_POSITIONS) : [],
    endsAt:
      isAofUnchangedSinceReply && !copy.isWritableReplica ? copy.endsAt.slice(0, MAX_RECORDED_POSITIONS) : [],
    links: [...new Map(links.map((link) => [JSON.stringify(link), link])).values()].slice(
      -MAX_RECORDED_POSITIONS,
    ),
    parts,
    wasMaster: isMaster,
    wasEmptied: inMemoryCopy.content === 'empty',
    keys: inMemoryCopy.keyCount,
    killedAt: isKilled && isMaster ? position : undefined,
  };
}
