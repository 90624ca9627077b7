/** Finds the events of data-history.ts in a server's log. */

import type { StreamPosition } from './copy';
import {
  applyDataHistoryEvent,
  type DataHistory,
  type DataHistoryEvent,
  EMPTY_DATA_HISTORY,
  type PersistenceFileKind,
} from './data-history';

/** A master has exited, and these replicas had acknowledged all of its stream (server.c, `finishShutdown`; since Redis 7). */
export interface ShutdownWithReplicasInSync {
  readonly replicationId: string;
  /** As `host:port`. */
  readonly replicas: readonly string[];
  /** In ms since 1970. */
  readonly at: number;
}

export interface LoggedDataHistory extends DataHistory {
  /** Whether the server is a master at the end of the log. */
  readonly isMaster: boolean;
  /** The address of the master that it has last synchronized with. */
  readonly lastMasterAddress: string | undefined;
  /** The last such shutdown in the log. */
  readonly syncedShutdown: ShutdownWithReplicasInSync | undefined;
}

/** Redis 8 does not log the stream of a full synchronization over an RDB channel. */
export const hasRdbChannelSync = (log: string): boolean => log.includes('initialize RDB channel');

/** The engine's timestamp if there is one, the role, the server's local time, the level, and the message. */
const LOG_LINE = /^(?:(\d{4}-\S+) )?\d+:([MSC]) (.{10,32}?) ([#*]) (.*)$/;

/**
 * @param log the end of a server's log
 * @param snapshot the position in its snapshot, which names the stream of the last synchronization if that came through a file
 * @returns undefined if the log does not tell, as with `logfile` or `loglevel warning`
 */
export function parseDataHistory(log: string, snapshot?: StreamPosition): LoggedDataHistory | undefined {
  const reader = new DataHistoryReader();
  let hasNotices = false;
  for (const line of log.split(/\r?\n/)) {
    const [, engineTimestamp, role, localTime = '', level, message] = LOG_LINE.exec(line) ?? [];
    if (message === undefined) continue;
    if (STARTUP_LINE.test(message)) reader.beginProcess();
    // Redis marks a line with C if it comes from a child process, as for BGSAVE, or from before the server knows its role.
    if (role === 'C') continue;
    hasNotices ||= level === '*';
    reader.read(message, role === 'M', () => parseLogTime(localTime, engineTimestamp));
  }
  return hasNotices ? reader.history(snapshot) : undefined;
}

/** Versions differ in which comes first. */
const STARTUP_LINE = /^(oO0OoO0OoO0Oo|WARNING Memory overcommit|Server initialized)/;

const positionIn = (
  [, replicationId = '', offset]: RegExpExecArray,
  offsetCorrection = 0,
): StreamPosition => ({
  replicationId,
  offset: Number(offset) - offsetCorrection,
});

const PROMOTION_MESSAGE = /^Setting secondary replication ID to (\w+), valid up to offset: (\d+)\D+ is (\w+)/;
const BACKLOG_CREATED = /^Replication backlog created, my new replication IDs are '(\w+)'/;
const REPLICA_JOINED =
  /^(?:Synchronization with replica|Partial resynchronization request from) (\S+) (?:succ|acc)/;
const REPLICA_LEFT = /^(?:Connection with|Lagging) replica (\S+) (?:lost|reported)/;
const REPLICAS_IN_SYNC = /^(\d+) of \d+ replicas are in sync when shutting down/;

/** The state of one server process, as far as it has been logged. */
interface ProcessState {
  isReady: boolean;
  /** Every cluster node starts as a master, but accepts no writes before it finds the cluster to be working. */
  awaitsCluster: boolean;
  loadedFile?: PersistenceFileKind;
  savedFiles: PersistenceFileKind[];
  /** The replication id, while the server is a master. */
  replicationId?: string | undefined;
  readonly replicas: Set<string>;
  /** As a replica: the attempt to synchronize that is under way. */
  sync: { address?: string; asked?: StreamPosition; fullSyncPosition?: StreamPosition; isToDisk?: boolean };
}

const newProcessState = (isReady: boolean): ProcessState => ({
  isReady,
  awaitsCluster: false,
  savedFiles: [],
  replicas: new Set(),
  sync: {},
});

class DataHistoryReader {
  readonly #events: DataHistoryEvent[] = [];
  #process = newProcessState(true);
  #isMaster = false;
  /** The last `synced` event, if only the snapshot names its stream. */
  #syncWithoutId: DataHistoryEvent | undefined;
  #lastMasterAddress: string | undefined;
  #syncedShutdown: ShutdownWithReplicasInSync | undefined;

  beginProcess(): void {
    if (this.#process.isReady) this.#process = newProcessState(false);
  }

  read(message: string, isMaster: boolean, readTime: () => number): void {
    this.#isMaster = isMaster;
    if (!isMaster) this.#process.replicationId = undefined;
    this.#addEvent(
      this.#readProcessMessage(message, readTime) ??
        this.#readReplicaMessage(message, readTime) ??
        this.#readMasterMessage(message, readTime),
    );
    const { isReady, awaitsCluster, replicationId: stream } = this.#process;
    if (isMaster && isReady && !awaitsCluster && stream === undefined) this.#addEvent({ kind: 'writable' });
  }

  history(snapshot: StreamPosition | undefined): LoggedDataHistory {
    const events = this.#events.map(
      (event): DataHistoryEvent =>
        event === this.#syncWithoutId ? { kind: 'synced', position: snapshot } : event,
    );
    return {
      ...events.reduce(applyDataHistoryEvent, EMPTY_DATA_HISTORY),
      isMaster: this.#isMaster,
      lastMasterAddress: this.#lastMasterAddress,
      syncedShutdown: this.#syncedShutdown,
    };
  }

  #addEvent(event: DataHistoryEvent | undefined): void {
    // A replica asks again every second while its master is loading.
    if (!event || JSON.stringify(event) === JSON.stringify(this.#events.at(-1))) return;
    // Its snapshot no longer tells whose data it last copied: a master may have saved its own replication id, and another
    // synchronization has put its file there.
    if (event.kind === 'writable' || event.kind === 'leads' || event.kind === 'replaced')
      this.#syncWithoutId = undefined;
    if (event.kind === 'synced') this.#lastMasterAddress = this.#process.sync.address;
    this.#events.push(event);
  }

  #readProcessMessage(message: string, readTime: () => number): DataHistoryEvent | undefined {
    const state = this.#process;
    if (/^(Node configuration loaded|No cluster configuration found)/.test(message))
      state.awaitsCluster = true;
    else if (message.startsWith('DB loaded from append only file')) state.loadedFile = 'aof';
    else if (message.startsWith('DB loaded from disk')) state.loadedFile = 'rdb';
    else if (!state.isReady && /ready to accept connections/i.test(message)) {
      state.isReady = true;
      return { kind: 'started', loaded: state.loadedFile };
    } else if (message.startsWith('Cluster state changed: ok')) state.awaitsCluster = false;
    else if (message.startsWith('Calling fsync() on the AOF')) state.savedFiles.push('aof');
    else if (message.startsWith('Saving the final RDB snapshot')) state.savedFiles.push('rdb');
    else if (message.startsWith('Error trying to save the DB'))
      state.savedFiles = state.savedFiles.filter((file) => file !== 'rdb');
    // A server that exits while it loads its files leaves them as they were.
    else if (state.isReady && message.includes('is now ready to exit'))
      return { kind: 'exited', at: readTime(), saved: state.savedFiles };
    return undefined;
  }

  #readReplicaMessage(message: string, readTime: () => number): DataHistoryEvent | undefined {
    const { sync } = this.#process;
    const psyncRequest = /^Trying a partial resynchronization \(request (\w+):(\d+)/.exec(message);
    if (psyncRequest) {
      // PSYNC names the first byte that the replica lacks: a request for 501 means that it is at offset 500.
      sync.asked = positionIn(psyncRequest, 1);
      return { kind: 'asked', position: sync.asked };
    }
    if (message.startsWith('Successful partial resync')) {
      this.#syncWithoutId = undefined;
      return { kind: 'synced', position: sync.asked };
    }
    if (message.includes('REPLICA sync: Finished with success')) {
      const event = { kind: 'synced', position: sync.fullSyncPosition } as const;
      this.#syncWithoutId = !sync.fullSyncPosition && sync.isToDisk ? event : undefined;
      return event;
    }
    const newId = /^(?:Master|Primary) replication ID changed to (\w+)/.exec(message)?.[1];
    if (newId !== undefined) return { kind: 'renamed', stream: newId };
    if (/REPLICA sync: (Flushing old data|Loading DB in memory)/.test(message)) return { kind: 'replaced' };
    if (/^Connection with (master|primary) lost/.test(message)) return { kind: 'unlinked', at: readTime() };
    const fullSync = /^Full resync from (?:master|primary): (\w+):(\d+)/.exec(message);
    if (fullSync) sync.fullSyncPosition = positionIn(fullSync);
    else if (/REPLICA sync: receiving .* to disk/.test(message)) sync.isToDisk = true;
    const address = /^(?:Rec|C)onnecting to (?:MASTER|PRIMARY) (\S+)/.exec(message)?.[1];
    if (address !== undefined) this.#process.sync = { address };
    return undefined;
  }

  #readMasterMessage(message: string, readTime: () => number): DataHistoryEvent | undefined {
    const state = this.#process;
    const promotion = PROMOTION_MESSAGE.exec(message);
    const stream = promotion?.[3] ?? BACKLOG_CREATED.exec(message)?.[1];
    if (stream !== undefined && this.#isMaster) {
      state.replicationId = stream;
      state.replicas.clear();
      return { kind: 'leads', stream, former: promotion ? positionIn(promotion, 1) : undefined };
    }
    const joinedReplica = REPLICA_JOINED.exec(message)?.[1];
    const lostReplica = REPLICA_LEFT.exec(message)?.[1];
    if (joinedReplica !== undefined) state.replicas.add(joinedReplica);
    else if (lostReplica !== undefined) state.replicas.delete(lostReplica);
    else if (message.startsWith('Replication backlog freed')) state.replicationId = undefined;
    else if (
      state.replicationId !== undefined &&
      Number(REPLICAS_IN_SYNC.exec(message)?.[1]) === state.replicas.size
    )
      this.#syncedShutdown = {
        replicationId: state.replicationId,
        replicas: [...state.replicas],
        at: readTime(),
      };
    return undefined;
  }
}

const QUARTER_HOUR_MS = 15 * 60_000;

/** The server's own time is exact, and that of the engine shows its time zone. */
function parseLogTime(localTime: string, engineTimestamp: string | undefined): number {
  const local = Date.parse(`${localTime} UTC`);
  const zoneQuarterHours =
    engineTimestamp === undefined ? 0 : Math.round((Date.parse(engineTimestamp) - local) / QUARTER_HOUR_MS);
  return local + zoneQuarterHours * QUARTER_HOUR_MS;
}
