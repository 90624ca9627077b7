import type { MasterFacts, NodeSnapshot, ReplicaFacts, TopologySnapshot } from '../../model/snapshot';
import { lagBytes, masterOf, replicaEntryOnMaster } from '../../model/topology';
import type { SerializedSeries } from './time-series-buffer';

/** The kind of sync a replica would get if it reconnected now. */
export type ResyncKind = 'partial' | 'full';

/**
 * For how many seconds a replica could be disconnected at the current write rate and still get a partial sync. Infinity
 * if nothing is being written; undefined without a backlog or a known rate.
 * @param bytesPerSecond the master's current write rate, NaN if unknown
 * @param bytesBehind bytes that the replica already lacks
 */
export function backlogCoverageSeconds(
  master: MasterFacts,
  bytesPerSecond: number,
  bytesBehind = 0,
): number | undefined {
  if (master.backlogSize <= 0 || Number.isNaN(bytesPerSecond) || Number.isNaN(bytesBehind)) return undefined;
  const spareBytes = Math.max(0, master.backlogSize - bytesBehind);
  return bytesPerSecond <= 0 ? (spareBytes > 0 ? Number.POSITIVE_INFINITY : 0) : spareBytes / bytesPerSecond;
}

/**
 * Whether a replica would get a partial or a full sync if it reconnected now. A partial sync requires that its data
 * belongs to the master's replication history or the one before it, and that the backlog still holds its next byte
 * (replication.c, masterTryPartialResynchronization).
 */
export function predictResync(replica: ReplicaFacts, master: MasterFacts): ResyncKind {
  if (!sharesReplicationHistory(replica, master)) return 'full';
  const bytesBehind = master.offset - replica.offset;
  return bytesBehind >= 0 && bytesBehind <= master.backlogUsedBytes ? 'partial' : 'full';
}

function sharesReplicationHistory({ replicationId, offset }: ReplicaFacts, master: MasterFacts): boolean {
  if (replicationId === master.replicationId) return true;
  const { formerHistory: former } = master;
  return former !== undefined && replicationId === former.id && offset < former.endOffset;
}

/** A master's replication offset at one point in time. Two of these give a rate. */
export interface OffsetReading {
  readonly replicationId: string;
  readonly offset: number;
  /** ms since 1970. */
  readonly at: number;
}

const UNKNOWN_SAMPLE: HistorySample = {
  lagBytes: Number.NaN,
  lagSeconds: Number.NaN,
  bytesPerSecond: Number.NaN,
  opsPerSecond: Number.NaN,
  historyBegan: Number.NaN,
};

export function toOffsetReading(master: MasterFacts, at: number): OffsetReading {
  return { replicationId: master.replicationId, offset: master.offset, at };
}

/**
 * Bytes per second written to a master's replication stream between two readings. NaN if they belong to different
 * histories: after a failover or restart, the offset starts over under a new replication id.
 */
export function replicationBytesPerSecond(earlier: OffsetReading | undefined, later: OffsetReading): number {
  if (!earlier || earlier.replicationId !== later.replicationId) return Number.NaN;
  const elapsedMs = later.at - earlier.at;
  if (elapsedMs <= 0 || later.offset < earlier.offset) return Number.NaN;
  return ((later.offset - earlier.offset) * 1000) / elapsedMs;
}

/**
 * How many bytes a replica is behind: as seen by its master while the link is up, otherwise the difference of their
 * offsets if both belong to the same history. NaN if unknown.
 */
export function bytesBehindMaster(node: NodeSnapshot, snapshot: TopologySnapshot): number {
  const reportedLag = lagBytes(node, snapshot);
  if (reportedLag !== undefined) return reportedLag;
  const master = masterOf(node, snapshot);
  if (node.pollResult.kind !== 'data' || master?.pollResult.kind !== 'data') return Number.NaN;
  const replicaFacts = node.pollResult.replication;
  const masterFacts = master.pollResult.replication;
  if (replicaFacts.replicationId !== masterFacts.replicationId) return Number.NaN;
  return Math.max(0, masterFacts.offset - replicaFacts.offset);
}

/**
 * Seconds since a replica was last in contact: since its last acknowledgment as seen by its master, otherwise since it
 * last heard from its master or since the link broke. NaN if unknown.
 */
export function secondsSinceMasterContact(node: NodeSnapshot, snapshot: TopologySnapshot): number {
  const { pollResult } = node;
  if (pollResult.kind !== 'data' || pollResult.replication.role !== 'replica') return Number.NaN;
  const { linkStatus: link, linkDownSeconds, lastIoSeconds } = pollResult.replication;
  const seconds =
    link === 'up'
      ? (replicaEntryOnMaster(node, snapshot)?.lagSeconds ?? lastIoSeconds ?? Number.NaN)
      : (linkDownSeconds ?? Number.NaN);
  // Servers report -1 if there never was a link or any contact.
  return seconds < 0 ? Number.NaN : seconds;
}

/**
 * The sample that a node's last poll result adds to its history.
 * @param previousReading the master's offset in the previous round
 */
export function historySampleOf(
  node: NodeSnapshot,
  snapshot: TopologySnapshot,
  previousReading: OffsetReading | undefined,
): HistorySample {
  const { pollResult } = node;
  if (pollResult.kind !== 'data') return UNKNOWN_SAMPLE;
  const opsPerSecond = pollResult.server.opsPerSecond;
  const { replication } = pollResult;
  if (replication.role === 'master') {
    const bytesPerSecond = replicationBytesPerSecond(
      previousReading,
      toOffsetReading(replication, pollResult.at),
    );
    return { ...UNKNOWN_SAMPLE, bytesPerSecond, opsPerSecond };
  }
  return {
    ...UNKNOWN_SAMPLE,
    lagBytes: bytesBehindMaster(node, snapshot),
    lagSeconds: secondsSinceMasterContact(node, snapshot),
    opsPerSecond,
  };
}

/**
 * What is recorded for data nodes over time.
 *
 * - Replicas: `lagBytes` (bytes behind the master) and `lagSeconds` (seconds since the last contact).
 * - Masters: `bytesPerSecond` (written to the replication stream).
 * - Both: `opsPerSecond` (commands), and `historyBegan`, a point for each change of the replication id, whose value is
 *   the offset at that time.
 */
export const HISTORY_SERIES_NAMES = [
  'lagBytes',
  'lagSeconds',
  'bytesPerSecond',
  'opsPerSecond',
  'historyBegan',
] as const;

export type HistorySeriesName = (typeof HISTORY_SERIES_NAMES)[number];

/** One value per series of a node at one point in time; NaN if unknown or not applicable. */
type HistorySample = Readonly<Record<HistorySeriesName, number>>;

/** Series by node id. A series without any known value is left out. */
export type HistorySeriesByNode = Readonly<
  Record<string, Readonly<Partial<Record<HistorySeriesName, SerializedSeries>>>>
>;
