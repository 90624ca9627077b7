/** Describes a copy by all that can be read: INFO, its files, its log, and our record of its last stop. Times are in ms since 1970. */

import { hasNeverReplicated, type InfoFields } from '../parse/info';
import {
  type DataCopy,
  endOfStream,
  NO_STREAM_BOUNDS,
  positionLinksFrom,
  type RecencyHints,
  type StreamBounds,
  type StreamPosition,
  type StreamPositionLink,
} from './copy';
import type { DataHistory, PersistenceFileKind } from './data-history';
import type { ShutdownWithReplicasInSync } from './read-log';
import {
  dataCopyFromInfo,
  hasRunNoWrite,
  isAofCurrent,
  isDataUnchangedSinceStart,
  withLoadedBounds,
} from './running-copy';
import { boundsFromStopPositionRecord, type DataFilePart, type StopPositionRecord } from './stop-record';

/** The files that a server would load. Paths are those in its container. */
export interface DataFiles {
  readonly kind: PersistenceFileKind;
  /** The file, or the folder of an append-only file with several parts. */
  readonly path: string;
  /** The parts of an append-only file, in the order in which they are loaded. */
  readonly aofParts: readonly DataFilePart[];
  readonly content: DataCopy['content'];
  readonly changedAt: number;
  readonly bytes: number;
  readonly position?: StreamPosition | undefined;
  /** A snapshot whose compression is unknown, so that it may have a position all the same. */
  readonly hasUnknownCompression?: boolean;
}

/** Each file by itself; none if the server has saved nothing. */
export const listDataFiles = (files: DataFiles | undefined): readonly DataFilePart[] =>
  files?.kind === 'rdb'
    ? [{ path: files.path, bytes: files.bytes, changedAt: files.changedAt }]
    : (files?.aofParts ?? []);

export interface DataCopyEvidence {
  readonly files: DataFiles | undefined;
  readonly loggedHistory: DataHistory | undefined;
  readonly stopRecord: StopPositionRecord | undefined;
}

const linksIn = ({ loggedHistory: history, stopRecord }: DataCopyEvidence): StreamPositionLink[] => [
  ...(history?.positionLinks ?? []),
  ...(stopRecord?.links ?? []),
];

/** @param info its reply to INFO ALL, from before its files were read */
export function dataCopyOfRunningServer(info: InfoFields, evidence: DataCopyEvidence): DataCopy {
  const { files, loggedHistory: history, stopRecord } = evidence;
  const isAppendOnly = files?.kind === 'aof' && isAofCurrent(info);
  const isAofFlushed = isAppendOnly && info.get('aof_buffer_length') === '0';
  const recordedBounds = isAppendOnly
    ? boundsFromStopPositionRecord(stopRecord, files.aofParts)
    : NO_STREAM_BOUNDS;
  const loggedBounds = history && hasNeverReplicated(info) ? history.loadedBounds : NO_STREAM_BOUNDS;
  const copy = withLoadedBounds(dataCopyFromInfo(info), info, {
    reaches: [...recordedBounds.reaches, ...loggedBounds.reaches],
    endsAt: [
      ...(isAofFlushed ? recordedBounds.endsAt : []),
      ...(hasRunNoWrite(info) ? loggedBounds.endsAt : []),
    ],
  });
  const isUnchangedSinceLoad = hasNeverReplicated(info) && isDataUnchangedSinceStart(info);
  const writtenAt = isAofFlushed || isUnchangedSinceLoad ? files?.changedAt : Number.POSITIVE_INFINITY;
  const linkedUntil = info.get('role') === 'master' ? undefined : linkedUntilOf(info, history);
  return {
    ...copy,
    content: isAofFlushed && files.content === 'blank' && copy.content === 'empty' ? 'blank' : copy.content,
    positionLinks: [...copy.positionLinks, ...linksIn(evidence)],
    recencyHints: { ...recencyHintsOf(writtenAt, linkedUntil, evidence), isAppendOnly: isAofFlushed },
  };
}

export interface ServerExit {
  readonly kind: DataCopy['kind'];
  readonly at: number;
  readonly wasMaster: boolean;
  readonly wasEmptied: boolean | undefined;
  /** Its files differ from those that we recorded when it exited. */
  readonly areFilesReplaced?: boolean;
}

/** Files that are newer than their server's exit by this much were put there by somebody else. */
const FILE_TIME_TOLERANCE_MS = 1000;

/**
 * Whether a server's files can be those that its log ends with. A copied file may keep its time, so the time alone does
 * not tell.
 */
function filesMatchLog(
  { at, areFilesReplaced }: ServerExit,
  files: DataFiles | undefined,
  { endsAt }: StreamBounds,
): boolean {
  const isOfOtherStream =
    files?.kind === 'rdb' &&
    !files.hasUnknownCompression &&
    endsAt.length > 0 &&
    endsAt.every(({ replicationId }) => replicationId !== files.position?.replicationId);
  return !areFilesReplaced && !isOfOtherStream && (files?.changedAt ?? 0) < at + FILE_TIME_TOLERANCE_MS;
}

/** Without files, its content is unknown. */
export function dataCopyOfStoppedServer(exit: ServerExit, evidence: DataCopyEvidence): DataCopy {
  const { kind, at, wasMaster, wasEmptied } = exit;
  const { files, loggedHistory: history, stopRecord } = evidence;
  const rdbPositions = files?.position ? [files.position] : [];
  const recordedBounds = boundsFromStopPositionRecord(stopRecord, files?.aofParts ?? []);
  const loggedBounds =
    history && kind !== 'stale' && filesMatchLog(exit, files, history) ? history : NO_STREAM_BOUNDS;
  const isBlankSnapshot = files?.kind === 'rdb' && files.content === 'blank';
  const linkedUntil = wasMaster
    ? undefined
    : history?.lastMasterContactAt && Math.min(history.lastMasterContactAt, at);
  return {
    kind,
    content: wasEmptied && kind === 'whole' && isBlankSnapshot ? 'empty' : (files?.content ?? 'unknown'),
    reaches: [...rdbPositions, ...recordedBounds.reaches, ...(kind === 'whole' ? loggedBounds.reaches : [])],
    endsAt: [...rdbPositions, ...recordedBounds.endsAt, ...loggedBounds.endsAt],
    rdbPosition: files?.position,
    positionLinks: linksIn(evidence),
    recencyHints: recencyHintsOf(files?.changedAt, linkedUntil, evidence),
  };
}

const serverTimeOf = (info: InfoFields): number => Number(info.get('server_time_usec')) / 1000;

function linkedUntilOf(info: InfoFields, history: DataHistory | undefined): number | undefined {
  if (info.get('master_link_status') === 'up') return Number.POSITIVE_INFINITY;
  if (Number.isFinite(history?.lastMasterContactAt)) return history?.lastMasterContactAt;
  const seconds = Number(info.get('master_link_down_since_seconds'));
  return seconds >= 0 ? serverTimeOf(info) - seconds * 1000 : undefined;
}

/** @param writtenAt when its files last changed; Infinity if its memory may have changed since */
function recencyHintsOf(
  writtenAt: number | undefined,
  linkedUntil: number | undefined,
  { files, loggedHistory: history }: DataCopyEvidence,
): RecencyHints {
  const endsWithCommand = (files?.aofParts.at(-1)?.bytes ?? 0) > 0;
  return {
    changedAt: linkedUntil === undefined ? writtenAt : Math.min(writtenAt ?? linkedUntil, linkedUntil),
    isTimeOfWrite: endsWithCommand && writtenAt === files?.changedAt,
    lastMasterContactAt: linkedUntil,
    isAppendOnly: files?.kind === 'aof',
    hasReplicated: history?.hasReplicated === true,
  };
}

/**
 * If a replica was in sync when its master exited, and has run ever since, its offset is the end of that master's stream.
 * @param infoAt gives the reply of the node at an address, if it runs
 */
export function positionLinksFromShutdown(
  { replicationId: stream, replicas, at }: ShutdownWithReplicasInSync,
  infoAt: (address: string) => InfoFields | undefined,
): StreamPositionLink[] {
  return replicas.flatMap((address) => {
    const info = infoAt(address);
    if (
      !info ||
      hasNeverReplicated(info) ||
      !(serverTimeOf(info) - Number(info.get('uptime_in_seconds')) * 1000 < at)
    )
      return [];
    const positions = dataCopyFromInfo(info).reaches.filter(({ replicationId }) => replicationId === stream);
    return positions.flatMap((position) => positionLinksFrom(position, [endOfStream(stream)]));
  });
}
