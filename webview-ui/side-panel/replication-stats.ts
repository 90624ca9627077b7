import type { MasterFacts, NodeSnapshot, ReplicaFacts } from '../../src/core/model/snapshot';
import {
  backlogCoverageSeconds,
  bytesBehindMaster,
  predictResync,
  type ResyncKind,
  secondsSinceMasterContact,
} from '../../src/core/monitor/history/replication-history';
import type { TimeSeriesBuffer } from '../../src/core/monitor/history/time-series-buffer';
import type { RenderContext } from '../state/render-context';

/** Rates are averaged over this time, because writes come in bursts, ms. */
const RATE_WINDOW_MS = 10_000;

export interface MasterReplicationStats {
  readonly replication: MasterFacts;
  /** Bytes written to its replication stream per second; undefined if unknown. */
  readonly bytesPerSecond: number | undefined;
  /**
   * How long a replica may be offline and still resume, s. Infinity if nothing is being written; undefined if unknown.
   */
  readonly maxOfflineSeconds: number | undefined;
}

export interface ReplicaLagStats {
  readonly lagBytes: number | undefined;
  /** The lag in seconds of its master's writes. */
  readonly lagSeconds: number | undefined;
  /** The highest lag of the last five minutes, bytes. */
  readonly maxLagBytes: number | undefined;
  /** Seconds since it was last heard from. */
  readonly secondsSinceLastContact: number | undefined;
  /** The kind of synchronization that the replica would get if it reconnected now. */
  readonly predictedResync: ResyncKind | undefined;
}

const replicationOf = (node: NodeSnapshot | undefined): MasterFacts | ReplicaFacts | undefined =>
  node?.pollResult.kind === 'data' ? node.pollResult.replication : undefined;
const undefinedIfNaN = (n: number): number | undefined => (Number.isNaN(n) ? undefined : n);

export function masterReplicationStats(
  master: NodeSnapshot | undefined,
  { metricsHistory: history }: RenderContext,
): MasterReplicationStats | undefined {
  const replication = replicationOf(master);
  if (!master || replication?.role !== 'master') return undefined;
  const rate = meanRate(history.seriesOf(master.id, 'bytesPerSecond'));
  return {
    replication,
    bytesPerSecond: rate,
    maxOfflineSeconds: backlogCoverageSeconds(replication, rate ?? Number.NaN),
  };
}

export function replicaLagStats(
  replica: NodeSnapshot,
  masterStats: MasterReplicationStats | undefined,
  { snapshot, metricsHistory: history }: RenderContext,
): ReplicaLagStats {
  const replication = replicationOf(replica);
  // During a full copy, offsets do not tell how much is missing.
  const isSyncing = replication?.role === 'replica' && replication.syncInProgress;
  const lag = isSyncing ? undefined : undefinedIfNaN(bytesBehindMaster(replica, snapshot));
  const rate = masterStats?.bytesPerSecond;
  return {
    lagBytes: lag,
    lagSeconds: lag === undefined || !rate ? undefined : lag / rate,
    maxLagBytes: history.seriesOf(replica.id, 'lagBytes')?.maxValue(),
    secondsSinceLastContact: undefinedIfNaN(secondsSinceMasterContact(replica, snapshot)),
    predictedResync:
      replication?.role === 'replica' && masterStats
        ? predictResyncNow(replication, masterStats.replication)
        : undefined,
  };
}

/**
 * Master and replica are queried one after the other, so under writes a connected replica's offset may appear to be
 * ahead of its master's. It is not, so it is capped.
 */
function predictResyncNow(replica: ReplicaFacts, master: MasterFacts): ResyncKind {
  const offset = replica.linkStatus === 'up' ? Math.min(replica.offset, master.offset) : replica.offset;
  return predictResync({ ...replica, offset }, master);
}

function meanRate(ring: TimeSeriesBuffer | undefined): number | undefined {
  const newest = ring?.last;
  if (!ring || !newest) return undefined;
  const rates = ring.pointsAfter(newest.at - RATE_WINDOW_MS).filter((p) => !Number.isNaN(p.value));
  return rates.length === 0 ? undefined : rates.reduce((sum, p) => sum + p.value, 0) / rates.length;
}
