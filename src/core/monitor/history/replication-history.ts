import type { MasterFacts, NodeSnapshot, ReplicaFacts, TopologySnapshot } from '../../model/snapshot';
import { lagBytes, masterOf, seenByMaster } from '../../model/topology';
import type { SeriesData } from './ring-buffer';

/** The kind of sync a replica would get if it reconnected now. */
export type Resumption = 'partial' | 'full';

/**
 * For how many seconds a replica could be disconnected at the current write rate and still get a partial sync. Infinity
 * if nothing is being written; undefined without a backlog or a known rate.
 * @param bytesPerSecond the master's current write rate, NaN if unknown
 * @param behind bytes that the replica already lacks
 */
export function backlogReach(master: MasterFacts, bytesPerSecond: number, behind = 0): number | undefined {
  if (master.backlogSize <= 0 || Number.isNaN(bytesPerSecond) || Number.isNaN(behind)) return undefined;
  const room = Math.max(0, master.backlogSize - behind);
  return bytesPerSecond <= 0 ? (room > 0 ? Number.POSITIVE_INFINITY : 0) : room / bytesPerSecond;
}

/**
 * Whether a replica would get a partial or a full sync if it reconnected now. A partial sync requires that its data
 * belongs to the master's replication history or the one before it, and that the backlog still holds its next byte
 * (replication.c, masterTryPartialResynchronization).
 */
export function resumption(replica: ReplicaFacts, master: MasterFacts): Resumption {
  if (!isOfHistory(replica, master)) return 'full';
  const behind = master.offset - replica.offset;
  return behind >= 0 && behind <= master.backlogHeld ? 'partial' : 'full';
}

function isOfHistory({ replicationId, offset }: ReplicaFacts, master: MasterFacts): boolean {
  if (replicationId === master.replicationId) return true;
  const { former } = master;
  return former !== undefined && replicationId === former.id && offset < former.until;
}

/** A master's replication offset at one point in time. Two of these give a rate. */
export interface OffsetMark {
  readonly replicationId: string;
  readonly offset: number;
  /** ms since 1970. */
  readonly at: number;
}

const UNKNOWN: Sample = {
  lagBytes: Number.NaN,
  lagSeconds: Number.NaN,
  bytesPerSecond: Number.NaN,
  opsPerSecond: Number.NaN,
  historyBegan: Number.NaN,
};

export function offsetMark(master: MasterFacts, at: number): OffsetMark {
  return { replicationId: master.replicationId, offset: master.offset, at };
}

/**
 * Bytes per second written to a master's replication stream between two marks. NaN if they belong to different
 * histories: after a failover or restart, the offset starts over under a new replication id.
 */
export function offsetRate(before: OffsetMark | undefined, now: OffsetMark): number {
  if (!before || before.replicationId !== now.replicationId) return Number.NaN;
  const ms = now.at - before.at;
  if (ms <= 0 || now.offset < before.offset) return Number.NaN;
  return ((now.offset - before.offset) * 1000) / ms;
}

/**
 * How many bytes a replica is behind: as seen by its master while the link is up, otherwise the difference of their
 * offsets if both belong to the same history. NaN if unknown.
 */
export function behindBytes(node: NodeSnapshot, snapshot: TopologySnapshot): number {
  const seen = lagBytes(node, snapshot);
  if (seen !== undefined) return seen;
  const master = masterOf(node, snapshot);
  if (node.answer.kind !== 'data' || master?.answer.kind !== 'data') return Number.NaN;
  const mine = node.answer.replication;
  const its = master.answer.replication;
  if (mine.replicationId !== its.replicationId) return Number.NaN;
  return Math.max(0, its.offset - mine.offset);
}

/**
 * Seconds since a replica was last in contact: since its last acknowledgment as seen by its master, otherwise since it
 * last heard from its master or since the link broke. NaN if unknown.
 */
export function silentSeconds(node: NodeSnapshot, snapshot: TopologySnapshot): number {
  const { answer } = node;
  if (answer.kind !== 'data' || answer.replication.role !== 'replica') return Number.NaN;
  const { link, linkDownSeconds, lastIoSeconds } = answer.replication;
  const seconds =
    link === 'up'
      ? (seenByMaster(node, snapshot)?.lagSeconds ?? lastIoSeconds ?? Number.NaN)
      : (linkDownSeconds ?? Number.NaN);
  // Servers report -1 if there never was a link or any contact.
  return seconds < 0 ? Number.NaN : seconds;
}

/** The sample that a node's last answer adds to its history. @param before the master's mark from the previous round */
export function sampleOf(
  node: NodeSnapshot,
  snapshot: TopologySnapshot,
  before: OffsetMark | undefined,
): Sample {
  const { answer } = node;
  if (answer.kind !== 'data') return UNKNOWN;
  const opsPerSecond = answer.server.opsPerSecond;
  const { replication } = answer;
  if (replication.role === 'master') {
    const bytesPerSecond = offsetRate(before, offsetMark(replication, answer.at));
    return { ...UNKNOWN, bytesPerSecond, opsPerSecond };
  }
  return {
    ...UNKNOWN,
    lagBytes: behindBytes(node, snapshot),
    lagSeconds: silentSeconds(node, snapshot),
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
export const SERIES = ['lagBytes', 'lagSeconds', 'bytesPerSecond', 'opsPerSecond', 'historyBegan'] as const;

export type SeriesName = (typeof SERIES)[number];

/** One value per series of a node at one point in time; NaN if unknown or not applicable. */
type Sample = Readonly<Record<SeriesName, number>>;

/** Series by node id. A series without any known value is left out. */
export type HistoryData = Readonly<Record<string, Readonly<Partial<Record<SeriesName, SeriesData>>>>>;
