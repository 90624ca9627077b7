/** What a server's log tells of its replication streams. Times are the server's, in ms since 1970. */

import type { StreamPosition } from '../copies/copy';
import type { ServerLogEntry } from '../observed/evidence/log';
import type { TopologySnapshot } from '../snapshot';
import { type DivergencePoint, promotionPointsInInfo } from './divergence-points';

export interface LoggedPromotion extends Omit<DivergencePoint, 'node'> {
  readonly at: number;
  /**
   * When the server noticed that the link to its master was gone, which may be long after it last heard from the
   * master.
   */
  readonly linkLostAt: number;
  /** The host and port of that master. */
  readonly master: readonly [host: string, port: number] | undefined;
  /** In a cluster, CLUSTER RESET starts a new stream too, but empties the node. */
  readonly isClusterFailover: boolean;
}

/** A request to continue from a position, which the server's master did not grant. */
export interface FailedResync {
  readonly at: number;
  readonly position: StreamPosition;
  /** Whether the server had been the master of that stream until then. */
  readonly wasMaster: boolean;
  /** The last time that it synchronized with the master at the same address; undefined if that is a new one. */
  readonly lastSyncedAt?: number | undefined;
  /** Whether the last snapshot that it had loaded had keys. */
  readonly hadLoadedKeys?: boolean;
  /** Its promotion, if it has been no replica since. A restart does not end that. */
  readonly promotion?: LoggedPromotion | undefined;
  /** When it started, if it was a master from then until it was told to follow this one. */
  readonly masterSince?: number | undefined;
}

/** The start of a server that has been a master ever since. */
export interface LoggedMasterStart {
  readonly at: number;
  readonly loadedFrom: 'nothing' | 'snapshot' | 'appendOnlyFile';
}

/** The reason that a master gave for refusing a partial resynchronization. */
export type PsyncRefusal = { readonly start: LoggedMasterStart | undefined } & (
  | { readonly kind: 'tooFar'; readonly requestedOffset: number; readonly lastOffset: number }
  | { readonly kind: 'otherId'; readonly requestedId: string; readonly masterId: string }
);

export interface ReplicationLog {
  readonly promotions: readonly LoggedPromotion[];
  readonly failedResyncs: readonly FailedResync[];
  readonly psyncRefusals: readonly PsyncRefusal[];
  /** When it noticed that the link to a replica was gone. */
  readonly replicaLostTimes: readonly number[];
  /** When it synchronized as a replica. */
  readonly syncTimes: readonly number[];
  /** The time of its first line. It tells nothing of what happened before. */
  readonly beginsAt: number;
}

/** By node id. */
export type ReplicationLogs = ReadonlyMap<string, ReplicationLog>;

/** From replication.c and cluster_legacy.c of Redis and Valkey. Their offsets are those of the next byte. */
const LINE_PATTERNS = {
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
export const REPLICATION_LOG_LINE = new RegExp(
  Object.values(LINE_PATTERNS)
    .map(({ source }) => source.replace(/^\^/, ''))
    .join('|'),
);

export function parseReplicationLog(entries: readonly ServerLogEntry[]): ReplicationLog {
  const promotions: LoggedPromotion[] = [];
  const failedResyncs: FailedResync[] = [];
  const refusals: PsyncRefusal[] = [];
  const replicaLostTimes: number[] = [];
  const linkTimes: number[] = [];
  let master: LoggedPromotion['master'];
  let linkedAt: number | undefined;
  let hadLoadedKeys = false;
  let promotion: LoggedPromotion | undefined;
  let start: LoggedMasterStart | undefined;
  let linkLostAt: number | undefined;
  let isElected = false;
  let wasMaster = false;
  let masterSince: number | undefined;
  let isReady = false;
  let request: FailedResync | undefined;
  for (const { at = 0, message } of entries) {
    const matchGroups = (pattern: RegExp): string[] | undefined => pattern.exec(message)?.slice(1);
    const [parentId, until, newId] = matchGroups(LINE_PATTERNS.promoted) ?? [];
    if (parentId && newId) {
      const parent = { replicationId: parentId, offset: Number(until) - 1 };
      promotion = {
        replicationId: newId,
        parentStreamPosition: parent,
        at,
        linkLostAt: linkLostAt ?? at,
        master,
        isClusterFailover: isElected,
      };
      promotions.push(promotion);
    }
    const [requestedId, from] = matchGroups(LINE_PATTERNS.requested) ?? [];
    if (requestedId) {
      const position = { replicationId: requestedId, offset: Number(from) - 1 };
      request = { at, position, wasMaster, lastSyncedAt: linkedAt, hadLoadedKeys, promotion, masterSince };
    }
    if (request && LINE_PATTERNS.fullResync.test(message)) failedResyncs.push(request);
    const [askedOffset, lastOffset] = matchGroups(LINE_PATTERNS.tooFar) ?? [];
    if (askedOffset)
      refusals.push({
        kind: 'tooFar',
        requestedOffset: Number(askedOffset) - 1,
        lastOffset: Number(lastOffset) - 1,
        start,
      });
    const [askedId, ownId] = matchGroups(LINE_PATTERNS.otherId) ?? [];
    if (askedId && ownId) refusals.push({ kind: 'otherId', requestedId: askedId, masterId: ownId, start });
    const [host, port] = matchGroups(LINE_PATTERNS.connecting) ?? [];
    if (host) {
      if (host !== master?.[0] || Number(port) !== master[1]) linkedAt = undefined;
      master = [host, Number(port)];
      start = undefined;
    }
    if (LINE_PATTERNS.started.test(message)) {
      start = { at, loadedFrom: 'nothing' };
      isReady = false;
    }
    isReady ||= LINE_PATTERNS.ready.test(message);
    // A server that starts as a replica logs this line too, while it loads its snapshot.
    if (isReady && LINE_PATTERNS.demoted.test(message)) masterSince = start?.at;
    const [keys] = matchGroups(LINE_PATTERNS.keysLoaded) ?? [];
    if (keys) hadLoadedKeys = keys !== '0';
    if (start && keys && hadLoadedKeys) start = { ...start, loadedFrom: 'snapshot' };
    if (start && LINE_PATTERNS.appendOnlyFileLoaded.test(message))
      start = { ...start, loadedFrom: 'appendOnlyFile' };
    if (LINE_PATTERNS.linked.test(message)) {
      linkTimes.push(at);
      linkedAt = at;
      promotion = undefined;
    }
    if (LINE_PATTERNS.linkLost.test(message)) linkLostAt ??= at;
    if (LINE_PATTERNS.replicaLost.test(message)) replicaLostTimes.push(at);
    isElected ||= LINE_PATTERNS.elected.test(message);
    wasMaster ||= LINE_PATTERNS.demoted.test(message);
    if (LINE_PATTERNS.fullResync.test(message)) request = undefined;
    if (parentId || LINE_PATTERNS.linked.test(message) || LINE_PATTERNS.started.test(message)) {
      linkLostAt = undefined;
      isElected = false;
      wasMaster = false;
      masterSince = undefined;
      request = undefined;
    }
  }
  const beginsAt = entries[0]?.at ?? Number.POSITIVE_INFINITY;
  return {
    promotions,
    failedResyncs,
    psyncRefusals: refusals,
    replicaLostTimes,
    syncTimes: linkTimes,
    beginsAt,
  };
}

/** The replication id of the master that refused to continue from a position in a stream that it did not know. */
export const findRefusingStreamId = (logs: ReplicationLogs, position: StreamPosition): string | undefined =>
  [...logs.values()].flatMap(({ psyncRefusals: refusals }) => refusingStreamIds(refusals, position))[0];

/** The replication ids that a server had when it refused a position, because it did not know that stream. */
export const refusingStreamIds = (
  refusals: readonly PsyncRefusal[],
  { replicationId }: StreamPosition,
): string[] =>
  refusals.flatMap((one) =>
    one.kind === 'otherId' && one.requestedId === replicationId ? one.masterId : [],
  );

/** The divergence points in the logs, and those in INFO of which the logs say nothing. */
export function divergencePointsInLogsAndInfo(
  topology: TopologySnapshot,
  logs: ReplicationLogs,
): (DivergencePoint & Partial<LoggedPromotion>)[] {
  const loggedDivergencePoints = [...logs].flatMap(([node, { promotions }]) =>
    promotions.map((one) => ({ ...one, node })),
  );
  const isLogged = (divergencePoint: DivergencePoint): boolean =>
    loggedDivergencePoints.some(({ replicationId }) => replicationId === divergencePoint.replicationId);
  return [
    ...loggedDivergencePoints.filter(
      ({ isClusterFailover }) => isClusterFailover || topology.shape !== 'cluster',
    ),
    ...promotionPointsInInfo(topology).filter((divergencePoint) => !isLogged(divergencePoint)),
  ];
}
