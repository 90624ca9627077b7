/** Finds the events of data-history.ts in a server's log. */

import type { Position } from './copy';
import { afterEvent, type DataEvent, type DataHistory, type FileKind, NO_HISTORY } from './data-history';

/** A master has exited, and these replicas had acknowledged all of its stream (server.c, `finishShutdown`; since Redis 7). */
export interface Farewell {
  readonly stream: string;
  /** As `host:port`. */
  readonly replicas: readonly string[];
  /** In ms since 1970. */
  readonly at: number;
}

export interface LoggedHistory extends DataHistory {
  /** At the end of the log. */
  readonly isMaster: boolean;
  /** The address of the master that it has last synchronized with. */
  readonly source: string | undefined;
  /** The last one. */
  readonly farewell: Farewell | undefined;
}

/** Redis 8 does not log the stream of a full synchronization over an RDB channel. */
export const hasUnnamedSync = (log: string): boolean => log.includes('initialize RDB channel');

/** The engine's timestamp if there is one, the role, the server's local time, the level, and the message. */
const LINE = /^(?:(\d{4}-\S+) )?\d+:([MSC]) (.{10,32}?) ([#*]) (.*)$/;

/**
 * @param log the end of a server's log
 * @param snapshot the position in its snapshot, which names the stream of the last synchronization if that came through a file
 * @returns undefined if the log does not tell, as with `logfile` or `loglevel warning`
 */
export function historyIn(log: string, snapshot?: Position): LoggedHistory | undefined {
  const reader = new LogReader();
  let hasNotices = false;
  for (const line of log.split(/\r?\n/)) {
    const [, stamp, role, localTime = '', level, message] = LINE.exec(line) ?? [];
    if (message === undefined) continue;
    if (FIRST_LINES.test(message)) reader.beginRun();
    // Redis marks a line with C if it comes from a child process, as for BGSAVE, or from before the server knows its role.
    if (role === 'C') continue;
    hasNotices ||= level === '*';
    reader.read(message, role === 'M', () => timeOf(localTime, stamp));
  }
  return hasNotices ? reader.history(snapshot) : undefined;
}

/** Versions differ in which comes first. */
const FIRST_LINES = /^(oO0OoO0OoO0Oo|WARNING Memory overcommit|Server initialized)/;

const positionIn = ([, replicationId = '', offset]: RegExpExecArray, less = 0): Position => ({
  replicationId,
  offset: Number(offset) - less,
});

const PROMOTED = /^Setting secondary replication ID to (\w+), valid up to offset: (\d+)\D+ is (\w+)/;
const BACKLOG_CREATED = /^Replication backlog created, my new replication IDs are '(\w+)'/;
const REPLICA_JOINED =
  /^(?:Synchronization with replica|Partial resynchronization request from) (\S+) (?:succ|acc)/;
const REPLICA_LEFT = /^(?:Connection with|Lagging) replica (\S+) (?:lost|reported)/;
const REPLICAS_IN_SYNC = /^(\d+) of \d+ replicas are in sync when shutting down/;

/** What one process of the server has logged so far. */
interface Run {
  isReady: boolean;
  /** Every cluster node starts as a master, but accepts no writes before it finds the cluster to be working. */
  awaitsCluster: boolean;
  loaded?: FileKind;
  saved: FileKind[];
  /** As a master. */
  stream?: string | undefined;
  readonly replicas: Set<string>;
  /** As a replica: the attempt to synchronize that is under way. */
  sync: { address?: string; asked?: Position; full?: Position; isToDisk?: boolean };
}

const newRun = (isReady: boolean): Run => ({
  isReady,
  awaitsCluster: false,
  saved: [],
  replicas: new Set(),
  sync: {},
});

class LogReader {
  readonly #events: DataEvent[] = [];
  #run = newRun(true);
  #isMaster = false;
  /** The last `synced` event, if only the snapshot names its stream. */
  #unnamed: DataEvent | undefined;
  #source: string | undefined;
  #farewell: Farewell | undefined;

  beginRun(): void {
    if (this.#run.isReady) this.#run = newRun(false);
  }

  read(message: string, isMaster: boolean, time: () => number): void {
    this.#isMaster = isMaster;
    if (!isMaster) this.#run.stream = undefined;
    this.#add(
      this.#ofProcess(message, time) ?? this.#ofReplica(message, time) ?? this.#ofMaster(message, time),
    );
    const { isReady, awaitsCluster, stream } = this.#run;
    if (isMaster && isReady && !awaitsCluster && stream === undefined) this.#add({ kind: 'writable' });
  }

  history(snapshot: Position | undefined): LoggedHistory {
    const events = this.#events.map(
      (event): DataEvent => (event === this.#unnamed ? { kind: 'synced', position: snapshot } : event),
    );
    return {
      ...events.reduce(afterEvent, NO_HISTORY),
      isMaster: this.#isMaster,
      source: this.#source,
      farewell: this.#farewell,
    };
  }

  #add(event: DataEvent | undefined): void {
    // A replica asks again every second while its master is loading.
    if (!event || JSON.stringify(event) === JSON.stringify(this.#events.at(-1))) return;
    // Its snapshot no longer tells whose data it last copied: a master may have saved its own replication id, and another
    // synchronization has put its file there.
    if (event.kind === 'writable' || event.kind === 'leads' || event.kind === 'replaced')
      this.#unnamed = undefined;
    if (event.kind === 'synced') this.#source = this.#run.sync.address;
    this.#events.push(event);
  }

  #ofProcess(message: string, time: () => number): DataEvent | undefined {
    const run = this.#run;
    if (/^(Node configuration loaded|No cluster configuration found)/.test(message)) run.awaitsCluster = true;
    else if (message.startsWith('DB loaded from append only file')) run.loaded = 'aof';
    else if (message.startsWith('DB loaded from disk')) run.loaded = 'rdb';
    else if (!run.isReady && /ready to accept connections/i.test(message)) {
      run.isReady = true;
      return { kind: 'started', loaded: run.loaded };
    } else if (message.startsWith('Cluster state changed: ok')) run.awaitsCluster = false;
    else if (message.startsWith('Calling fsync() on the AOF')) run.saved.push('aof');
    else if (message.startsWith('Saving the final RDB snapshot')) run.saved.push('rdb');
    else if (message.startsWith('Error trying to save the DB'))
      run.saved = run.saved.filter((file) => file !== 'rdb');
    // A server that exits while it loads its files leaves them as they were.
    else if (run.isReady && message.includes('is now ready to exit'))
      return { kind: 'exited', at: time(), saved: run.saved };
    return undefined;
  }

  #ofReplica(message: string, time: () => number): DataEvent | undefined {
    const { sync } = this.#run;
    const asked = /^Trying a partial resynchronization \(request (\w+):(\d+)/.exec(message);
    if (asked) {
      // PSYNC names the first byte that the replica lacks: a request for 501 means that it is at offset 500.
      sync.asked = positionIn(asked, 1);
      return { kind: 'asked', position: sync.asked };
    }
    if (message.startsWith('Successful partial resync')) {
      this.#unnamed = undefined;
      return { kind: 'synced', position: sync.asked };
    }
    if (message.includes('REPLICA sync: Finished with success')) {
      const event = { kind: 'synced', position: sync.full } as const;
      this.#unnamed = !sync.full && sync.isToDisk ? event : undefined;
      return event;
    }
    const renamed = /^(?:Master|Primary) replication ID changed to (\w+)/.exec(message)?.[1];
    if (renamed !== undefined) return { kind: 'renamed', stream: renamed };
    if (/REPLICA sync: (Flushing old data|Loading DB in memory)/.test(message)) return { kind: 'replaced' };
    if (/^Connection with (master|primary) lost/.test(message)) return { kind: 'unlinked', at: time() };
    const full = /^Full resync from (?:master|primary): (\w+):(\d+)/.exec(message);
    if (full) sync.full = positionIn(full);
    else if (/REPLICA sync: receiving .* to disk/.test(message)) sync.isToDisk = true;
    const address = /^(?:Rec|C)onnecting to (?:MASTER|PRIMARY) (\S+)/.exec(message)?.[1];
    if (address !== undefined) this.#run.sync = { address };
    return undefined;
  }

  #ofMaster(message: string, time: () => number): DataEvent | undefined {
    const run = this.#run;
    const promoted = PROMOTED.exec(message);
    const stream = promoted?.[3] ?? BACKLOG_CREATED.exec(message)?.[1];
    if (stream !== undefined && this.#isMaster) {
      run.stream = stream;
      run.replicas.clear();
      return { kind: 'leads', stream, former: promoted ? positionIn(promoted, 1) : undefined };
    }
    const joined = REPLICA_JOINED.exec(message)?.[1];
    const left = REPLICA_LEFT.exec(message)?.[1];
    if (joined !== undefined) run.replicas.add(joined);
    else if (left !== undefined) run.replicas.delete(left);
    else if (message.startsWith('Replication backlog freed')) run.stream = undefined;
    else if (run.stream !== undefined && Number(REPLICAS_IN_SYNC.exec(message)?.[1]) === run.replicas.size)
      this.#farewell = { stream: run.stream, replicas: [...run.replicas], at: time() };
    return undefined;
  }
}

const QUARTER_HOUR_MS = 15 * 60_000;

/** The server's own time is exact, and that of the engine shows its time zone. */
function timeOf(localTime: string, stamp: string | undefined): number {
  const local = Date.parse(`${localTime} UTC`);
  const zone = stamp === undefined ? 0 : Math.round((Date.parse(stamp) - local) / QUARTER_HOUR_MS);
  return local + zone * QUARTER_HOUR_MS;
}
