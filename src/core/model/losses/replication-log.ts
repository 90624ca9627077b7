/** What a server's log tells of its replication streams. Times are the server's, in ms since 1970. */

import type { Position } from '../copies/copy';
import type { LogEntry } from '../observed/evidence';
import type { TopologySnapshot } from '../snapshot';
import { type Fork, forksInReplies } from './stream-forks';

export interface Promotion extends Omit<Fork, 'node'> {
  readonly at: number;
  /** When it noticed that the link to its master was gone, which may be long after it last heard from that. */
  readonly linkLostAt: number;
  /** The host and port of that master. */
  readonly master: readonly [host: string, port: number] | undefined;
  /** In a cluster, CLUSTER RESET starts a new stream too, but empties the node. */
  readonly isClusterFailover: boolean;
}

/** A request to continue from a position, which the server's master did not grant. */
export interface FailedResync {
  readonly at: number;
  readonly position: Position;
  /** Whether the server had been the master of that stream until then. */
  readonly wasMaster: boolean;
  /** The last time that it synchronized with the master at the same address; undefined if that is a new one. */
  readonly linkedAt?: number | undefined;
  /** Whether the last snapshot that it had loaded had keys. */
  readonly hadLoadedKeys?: boolean;
  /** Its promotion, if it has been no replica since. A restart does not end that. */
  readonly promotion?: Promotion | undefined;
  /** When it started, if it was a master from then until it was told to follow this one. */
  readonly masterSince?: number | undefined;
}

/** The start of a server that has been a master ever since. */
export interface MasterStart {
  readonly at: number;
  readonly loaded: 'nothing' | 'snapshot' | 'appendOnlyFile';
}

/** Why a master did not grant it. */
export type Refusal = { readonly start: MasterStart | undefined } & (
  | { readonly kind: 'tooFar'; readonly askedOffset: number; readonly lastOffset: number }
  | { readonly kind: 'otherId'; readonly askedId: string; readonly ownId: string }
);

export interface ReplicationLog {
  readonly promotions: readonly Promotion[];
  readonly failedResyncs: readonly FailedResync[];
  readonly refusals: readonly Refusal[];
  /** When it noticed that the link to a replica was gone. */
  readonly replicaLostTimes: readonly number[];
  /** When it synchronized as a replica. */
  readonly linkTimes: readonly number[];
  /** The time of its first line. It tells nothing of what happened before. */
  readonly beginsAt: number;
}

/** By node id. */
export type ReplicationLogs = ReadonlyMap<string, ReplicationLog>;

/** From replication.c and cluster_legacy.c of Redis and Valkey. Their offsets are those of the next byte. */
const LINES = {
  promoted:
    /^Setting secondary replication ID to (\w{40}), valid up to offset: (\d+)\. New replication ID is (\w{40})/,
  elected: /^(?:Failover election won|Taking over the (?:master|primary))/,
  connecting: /^(?:Connecting|Reconnecting) to (?:MASTER|PRIMARY) \[?([^\s\]]+)\]?:(\d+)/,
  linked: /^Successful partial resynchronization|sync: Finished with success/,
  linkLost: /^Connection with (?:master|primary) lost/,
  replicaLost: /^Connection with replica .* lost/,
  demoted: /^Before turning into a replica/,
  requested: /^Trying a partial resynchronization \(request (\w{40}):(\d+)\)/,
  fullResync: /^Full resync from|PSYNC is not possible/,
  tooFar: /Requested offset for second ID was (\d+), but I can reply up to (\d+)/,
  otherId: /Replication ID mismatch \(Replica asked for '(\w{40})', my replication IDs are '(\w{40})'/,
  started: /is starting oO0/,
  ready: /^Ready to accept connections/,
  appendOnlyFileLoaded: /^DB loaded from append only file/,
  keysLoaded: /^Done loading RDB, keys loaded: (\d+)/,
} as const;

/** Finds the lines that matter among thousands, before they are parsed. */
export const REPLICATION_LINE = new RegExp(
  Object.values(LINES)
    .map(({ source }) => source.replace(/^\^/, ''))
    .join('|'),
);

export function parseReplicationLog(entries: readonly LogEntry[]): ReplicationLog {
  const promotions: Promotion[] = [];
  const failedResyncs: FailedResync[] = [];
  const refusals: Refusal[] = [];
  const replicaLostTimes: number[] = [];
  const linkTimes: number[] = [];
  let master: Promotion['master'];
  let linkedAt: number | undefined;
  let hadLoadedKeys = false;
  let promotion: Promotion | undefined;
  let start: MasterStart | undefined;
  let linkLostAt: number | undefined;
  let isElected = false;
  let wasMaster = false;
  let masterSince: number | undefined;
  let isReady = false;
  let request: FailedResync | undefined;
  for (const { at = 0, message } of entries) {
    const fields = (line: RegExp): string[] | undefined => line.exec(message)?.slice(1);
    const [parentId, until, newId] = fields(LINES.promoted) ?? [];
    if (parentId && newId) {
      const parent = { replicationId: parentId, offset: Number(until) - 1 };
      promotion = {
        replicationId: newId,
        parent,
        at,
        linkLostAt: linkLostAt ?? at,
        master,
        isClusterFailover: isElected,
      };
      promotions.push(promotion);
    }
    const [requestedId, from] = fields(LINES.requested) ?? [];
    if (requestedId) {
      const position = { replicationId: requestedId, offset: Number(from) - 1 };
      request = { at, position, wasMaster, linkedAt, hadLoadedKeys, promotion, masterSince };
    }
    if (request && LINES.fullResync.test(message)) failedResyncs.push(request);
    const [asked, last] = fields(LINES.tooFar) ?? [];
    if (asked)
      refusals.push({ kind: 'tooFar', askedOffset: Number(asked) - 1, lastOffset: Number(last) - 1, start });
    const [askedId, ownId] = fields(LINES.otherId) ?? [];
    if (askedId && ownId) refusals.push({ kind: 'otherId', askedId, ownId, start });
    const [host, port] = fields(LINES.connecting) ?? [];
    if (host) {
      if (host !== master?.[0] || Number(port) !== master[1]) linkedAt = undefined;
      master = [host, Number(port)];
      start = undefined;
    }
    if (LINES.started.test(message)) {
      start = { at, loaded: 'nothing' };
      isReady = false;
    }
    isReady ||= LINES.ready.test(message);
    // A server that starts as a replica logs this line too, while it loads its snapshot.
    if (isReady && LINES.demoted.test(message)) masterSince = start?.at;
    const [keys] = fields(LINES.keysLoaded) ?? [];
    if (keys) hadLoadedKeys = keys !== '0';
    if (start && keys && hadLoadedKeys) start = { ...start, loaded: 'snapshot' };
    if (start && LINES.appendOnlyFileLoaded.test(message)) start = { ...start, loaded: 'appendOnlyFile' };
    if (LINES.linked.test(message)) {
      linkTimes.push(at);
      linkedAt = at;
      promotion = undefined;
    }
    if (LINES.linkLost.test(message)) linkLostAt ??= at;
    if (LINES.replicaLost.test(message)) replicaLostTimes.push(at);
    isElected ||= LINES.elected.test(message);
    wasMaster ||= LINES.demoted.test(message);
    if (LINES.fullResync.test(message)) request = undefined;
    if (parentId || LINES.linked.test(message) || LINES.started.test(message)) {
      linkLostAt = undefined;
      isElected = false;
      wasMaster = false;
      masterSince = undefined;
      request = undefined;
    }
  }
  const beginsAt = entries[0]?.at ?? Number.POSITIVE_INFINITY;
  return { promotions, failedResyncs, refusals, replicaLostTimes, linkTimes, beginsAt };
}

/** The replication id of the master that refused to continue from a position in a stream that it did not know. */
export const refusingStream = (logs: ReplicationLogs, position: Position): string | undefined =>
  [...logs.values()].flatMap(({ refusals }) => streamsRefusing(refusals, position))[0];

/** The replication ids that a server had when it refused a position, because it did not know that stream. */
export const streamsRefusing = (refusals: readonly Refusal[], { replicationId }: Position): string[] =>
  refusals.flatMap((one) => (one.kind === 'otherId' && one.askedId === replicationId ? one.ownId : []));

/** The forks in the logs, and those in INFO of which the logs say nothing. */
export function knownForks(topology: TopologySnapshot, logs: ReplicationLogs): (Fork & Partial<Promotion>)[] {
  const logged = [...logs].flatMap(([node, { promotions }]) => promotions.map((one) => ({ ...one, node })));
  const isLogged = (fork: Fork): boolean =>
    logged.some(({ replicationId }) => replicationId === fork.replicationId);
  return [
    ...logged.filter(({ isClusterFailover }) => isClusterFailover || topology.shape !== 'cluster'),
    ...forksInReplies(topology).filter((fork) => !isLogged(fork)),
  ];
}
