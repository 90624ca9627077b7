/** Describes a copy by all that can be read: INFO, its files, its log, and our record of its last stop. Times are in ms since 1970. */

import { hasCopiedNobody, type Info } from '../parse/info';
import {
  type Bounds,
  type Copy,
  endOf,
  type Hints,
  type Implication,
  implicationsOf,
  NO_BOUNDS,
  type Position,
} from './copy';
import type { DataHistory, FileKind } from './data-history';
import type { Farewell } from './read-log';
import { appendsNow, copyInMemory, hasRunNoWrite, isUnchanged, withLoaded } from './running-copy';
import { boundsByRecord, type FilePart, type StopRecord } from './stop-record';

/** What a server would load. Paths are those in its container. */
export interface DataFiles {
  readonly kind: FileKind;
  /** The file, or the folder of an append-only file with several parts. */
  readonly path: string;
  /** Of an append-only file, in the order in which they are loaded. */
  readonly parts: readonly FilePart[];
  readonly content: Copy['content'];
  readonly changedAt: number;
  readonly bytes: number;
  readonly position?: Position | undefined;
  /** A snapshot whose compression is unknown, so that it may have a position all the same. */
  readonly isUndecoded?: boolean;
}

/** Each file by itself; none if the server has saved nothing. */
export const listFiles = (files: DataFiles | undefined): readonly FilePart[] =>
  files?.kind === 'rdb'
    ? [{ path: files.path, bytes: files.bytes, changedAt: files.changedAt }]
    : (files?.parts ?? []);

export interface Evidence {
  readonly files: DataFiles | undefined;
  readonly history: DataHistory | undefined;
  readonly stopRecord: StopRecord | undefined;
}

const linksIn = ({ history, stopRecord }: Evidence): Implication[] => [
  ...(history?.links ?? []),
  ...(stopRecord?.links ?? []),
];

/** @param info its reply to INFO ALL, from before its files were read */
export function runningCopy(info: Info, evidence: Evidence): Copy {
  const { files, history, stopRecord } = evidence;
  const isAppendOnly = files?.kind === 'aof' && appendsNow(info);
  const isWritten = isAppendOnly && info.get('aof_buffer_length') === '0';
  const recorded = isAppendOnly ? boundsByRecord(stopRecord, files.parts) : NO_BOUNDS;
  const logged = history && hasCopiedNobody(info) ? history.loaded : NO_BOUNDS;
  const copy = withLoaded(copyInMemory(info), info, {
    reaches: [...recorded.reaches, ...logged.reaches],
    endsAt: [...(isWritten ? recorded.endsAt : []), ...(hasRunNoWrite(info) ? logged.endsAt : [])],
  });
  const isAsLoaded = hasCopiedNobody(info) && isUnchanged(info);
  const writtenAt = isWritten || isAsLoaded ? files?.changedAt : Number.POSITIVE_INFINITY;
  const linkedUntil = info.get('role') === 'master' ? undefined : linkedUntilOf(info, history);
  return {
    ...copy,
    content: isWritten && files.content === 'blank' && copy.content === 'empty' ? 'blank' : copy.content,
    links: [...copy.links, ...linksIn(evidence)],
    hints: { ...hintsOf(writtenAt, linkedUntil, evidence), isAppendOnly: isWritten },
  };
}

export interface Exit {
  readonly kind: Copy['kind'];
  readonly at: number;
  readonly wasMaster: boolean;
  readonly wasEmptied: boolean | undefined;
  /** Its files differ from those that we recorded when it exited. */
  readonly areFilesReplaced?: boolean;
}

/** Files that are newer than their server's exit by this much were put there by somebody else. In ms. */
const REPLACED_MS = 1000;

/** Whether its files can be those that its log ends with. A copy may keep its time, so that alone does not tell. */
function fitsLog({ at, areFilesReplaced }: Exit, files: DataFiles | undefined, { endsAt }: Bounds): boolean {
  const isOfOtherStream =
    files?.kind === 'rdb' &&
    !files.isUndecoded &&
    endsAt.length > 0 &&
    endsAt.every(({ replicationId }) => replicationId !== files.position?.replicationId);
  return !areFilesReplaced && !isOfOtherStream && (files?.changedAt ?? 0) < at + REPLACED_MS;
}

/** Without files, its content is unknown. */
export function stoppedCopy(exit: Exit, evidence: Evidence): Copy {
  const { kind, at, wasMaster, wasEmptied } = exit;
  const { files, history, stopRecord } = evidence;
  const inSnapshot = files?.position ? [files.position] : [];
  const recorded = boundsByRecord(stopRecord, files?.parts ?? []);
  const logged = history && kind !== 'stale' && fitsLog(exit, files, history) ? history : NO_BOUNDS;
  const isBlankSnapshot = files?.kind === 'rdb' && files.content === 'blank';
  const linkedUntil = wasMaster ? undefined : history?.linkedUntil && Math.min(history.linkedUntil, at);
  return {
    kind,
    content: wasEmptied && kind === 'whole' && isBlankSnapshot ? 'empty' : (files?.content ?? 'unknown'),
    reaches: [...inSnapshot, ...recorded.reaches, ...(kind === 'whole' ? logged.reaches : [])],
    endsAt: [...inSnapshot, ...recorded.endsAt, ...logged.endsAt],
    savedAt: files?.position,
    links: linksIn(evidence),
    hints: hintsOf(files?.changedAt, linkedUntil, evidence),
  };
}

const timeOn = (info: Info): number => Number(info.get('server_time_usec')) / 1000;

function linkedUntilOf(info: Info, history: DataHistory | undefined): number | undefined {
  if (info.get('master_link_status') === 'up') return Number.POSITIVE_INFINITY;
  if (Number.isFinite(history?.linkedUntil)) return history?.linkedUntil;
  const seconds = Number(info.get('master_link_down_since_seconds'));
  return seconds >= 0 ? timeOn(info) - seconds * 1000 : undefined;
}

/** @param writtenAt when its files last changed; Infinity if its memory may have changed since */
function hintsOf(
  writtenAt: number | undefined,
  linkedUntil: number | undefined,
  { files, history }: Evidence,
): Hints {
  const endsWithCommand = (files?.parts.at(-1)?.bytes ?? 0) > 0;
  return {
    changedAt: linkedUntil === undefined ? writtenAt : Math.min(writtenAt ?? linkedUntil, linkedUntil),
    isTimeOfWrite: endsWithCommand && writtenAt === files?.changedAt,
    linkedUntil,
    isAppendOnly: files?.kind === 'aof',
    hasReplicated: history?.hasReplicated === true,
  };
}

/**
 * If a replica was in sync when its master exited, and has run ever since, its offset is the end of that master's stream.
 * @param infoAt gives the reply of the node at an address, if it runs
 */
export function impliedByFarewell(
  { stream, replicas, at }: Farewell,
  infoAt: (address: string) => Info | undefined,
): Implication[] {
  return replicas.flatMap((address) => {
    const info = infoAt(address);
    if (!info || hasCopiedNobody(info) || !(timeOn(info) - Number(info.get('uptime_in_seconds')) * 1000 < at))
      return [];
    const positions = copyInMemory(info).reaches.filter(({ replicationId }) => replicationId === stream);
    return positions.flatMap((position) => implicationsOf(position, [endOf(stream)]));
  });
}
