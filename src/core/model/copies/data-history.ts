/**
 * Where a server's data came from, according to its log. Bounds and links follow from the order of the lines alone. The
 * messages are in Redis' replication.c and server.c, and Valkey has the same with "primary".
 */

import {
  endOfStream,
  NO_STREAM_BOUNDS,
  positionLinksFrom,
  type StreamBounds,
  type StreamPosition,
  type StreamPositionLink,
} from './copy';

export type PersistenceFileKind = 'aof' | 'rdb';

/** Times are in ms since 1970. */
export type DataHistoryEvent =
  | { readonly kind: 'started'; readonly loaded: PersistenceFileKind | undefined }
  | { readonly kind: 'exited'; readonly at: number; readonly saved: readonly PersistenceFileKind[] }
  /** A master begins a stream for its first replica. A promoted replica continues its `former` one. */
  | { readonly kind: 'leads'; readonly stream: string; readonly former?: StreamPosition | undefined }
  /** The server accepts writes that are part of no stream. */
  | { readonly kind: 'writable' }
  /** The server has dropped its data for a full synchronization. */
  | { readonly kind: 'replaced' }
  /** The server has asked to continue at this position, which is therefore exactly where it is. */
  | { readonly kind: 'asked'; readonly position: StreamPosition }
  /** The server follows a stream from here on. The log of a full synchronization does not always say which. */
  | { readonly kind: 'synced'; readonly position: StreamPosition | undefined }
  /** The stream that it has just joined goes on under another id. */
  | { readonly kind: 'renamed'; readonly stream: string }
  | { readonly kind: 'unlinked'; readonly at: number };

/** The bounds are those of the data in its memory, at the end of the log. */
export interface DataHistory extends StreamBounds {
  readonly positionLinks: readonly StreamPositionLink[];
  /** The bounds of the data that the server loaded at its last start. */
  readonly loadedBounds: StreamBounds;
  /** The files that it completed as it exited. Undefined if it is running or was killed. */
  readonly filesSavedAtExit?: readonly PersistenceFileKind[] | undefined;
  /** When it last heard from a master, unless it has been one since. Infinity if it still does, or did when it was killed. */
  readonly lastMasterContactAt?: number | undefined;
  readonly hasReplicated?: boolean;
  /** The server has been the master of a stream. */
  readonly hasBeenMaster?: boolean;
  /** It has dropped its data for a synchronization that has not succeeded. Its replication id is still that of the old data. */
  readonly isEmptiedByFailedSync?: boolean;
}

export const EMPTY_DATA_HISTORY: DataHistory = {
  ...NO_STREAM_BOUNDS,
  positionLinks: [],
  loadedBounds: NO_STREAM_BOUNDS,
};

export function applyDataHistoryEvent(history: DataHistory, event: DataHistoryEvent): DataHistory {
  const {
    reaches,
    endsAt,
    positionLinks: links,
    filesSavedAtExit: saved,
    lastMasterContactAt: linkedUntil,
  } = history;
  const isLinked = linkedUntil === Number.POSITIVE_INFINITY;
  switch (event.kind) {
    case 'started': {
      const loadedCompleteFile = event.loaded !== undefined && saved?.includes(event.loaded) === true;
      // After a kill, the append-only file may lack the last writes, but has no extra ones.
      // So `endsAt` still holds, and `reaches` does not.
      const loadedAofAfterKill = event.loaded === 'aof' && saved === undefined;
      const loaded = {
        reaches: loadedCompleteFile ? reaches : [],
        endsAt: loadedCompleteFile || loadedAofAfterKill ? endsAt : [],
      };
      const keptLinkedUntil = loaded.endsAt.length > 0 && !isLinked ? linkedUntil : undefined;
      return {
        ...history,
        ...loaded,
        loadedBounds: loaded,
        filesSavedAtExit: undefined,
        lastMasterContactAt: keptLinkedUntil,
        isEmptiedByFailedSync: false,
      };
    }
    case 'exited':
      return {
        ...history,
        filesSavedAtExit: event.saved,
        lastMasterContactAt: isLinked ? event.at : linkedUntil,
      };
    case 'leads': {
      const { stream, former } = event;
      const streamStart = { replicationId: stream, offset: former?.offset ?? 0 };
      return {
        ...history,
        hasBeenMaster: true,
        lastMasterContactAt: undefined,
        reaches: [endOfStream(stream)],
        endsAt: [endOfStream(stream)],
        positionLinks: [
          ...links,
          ...positionLinksFrom(streamStart, [
            ...reaches,
            ...(former && !history.isEmptiedByFailedSync ? [former] : []),
          ]),
        ],
      };
    }
    case 'writable':
      return { ...history, endsAt: [], lastMasterContactAt: undefined };
    case 'replaced':
      return { ...history, ...NO_STREAM_BOUNDS, lastMasterContactAt: undefined, isEmptiedByFailedSync: true };
    case 'asked':
      // Say a former master asks to continue after offset 500.
      // Then its stream ended there, and any node that has reached 500 has all of its writes.
      return { ...history, positionLinks: [...links, ...positionLinksFrom(event.position, reaches)] };
    case 'synced': {
      const { position } = event;
      const linkedState = {
        hasReplicated: true,
        isEmptiedByFailedSync: false,
        lastMasterContactAt: Number.POSITIVE_INFINITY,
      };
      const bounds = position && { reaches: [position], endsAt: [endOfStream(position.replicationId)] };
      return { ...history, ...(bounds ?? NO_STREAM_BOUNDS), ...linkedState };
    }
    case 'renamed': {
      const [former] = reaches;
      if (!former) return history;
      const position = { replicationId: event.stream, offset: former.offset };
      const renamed = applyDataHistoryEvent(history, { kind: 'synced', position });
      return { ...renamed, positionLinks: [...links, { from: position, to: former }] };
    }
    case 'unlinked':
      return isLinked ? { ...history, lastMasterContactAt: event.at } : history;
  }
}
