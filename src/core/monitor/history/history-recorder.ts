import type { NodeSnapshot, TopologySnapshot } from '../../model/snapshot';
import type { StoreChange, TopologyStore } from '../store';
import { findConfirmedOutage, OutageLog, type OutagePeriod } from './outage-log';
import {
  HISTORY_SERIES_NAMES,
  type HistorySeriesByNode,
  type HistorySeriesName,
  historySampleOf,
  type OffsetReading,
  toOffsetReading,
} from './replication-history';
import { type SerializedSeries, TimeSeriesBuffer } from './time-series-buffer';

interface NodeHistory {
  readonly series: Map<HistorySeriesName, TimeSeriesBuffer>;
  /** The time of the latest point, ms. */
  lastPointAt: number;
  lastOffsetReading?: OffsetReading | undefined;
  /** The replication id in its latest poll result, however old. */
  replicationId?: string;
}

/** After this many intervals without a poll result, the curve has a gap. */
const MAX_MISSED_INTERVALS = 4;

/** The least time between two checks for an outage, for each node of the topology. */
const PER_NODE_OUTAGE_CHECK_INTERVAL_MS = 5;

/**
 * The last five minutes of every data node, kept while its topology exists. Points come from the nodes' poll results, so
 * there is a gap for any time when no one was viewing the topology.
 */
export class ReplicationHistory {
  readonly #nodeHistoriesByTopology = new Map<string, Map<string, NodeHistory>>();
  readonly #outageLogs = new Map<string, OutageLog>();
  readonly #unsubscribe: () => void;

  constructor(
    private readonly store: TopologyStore,
    private readonly now: () => number = Date.now,
    private readonly intervalMs: () => number = () => 1000,
  ) {
    this.#unsubscribe = store.subscribe((change) => this.#onStoreChange(change));
  }

  /**
   * A topology's points: either all of them or only those newer than what the reader has.
   * @param newestReceivedAtByNode for each node id, the time of the newest point that the reader has, ms
   */
  read(
    topologyId: string,
    newestReceivedAtByNode: ReadonlyMap<string, number> = new Map(),
  ): HistorySeriesByNode {
    const data: Record<string, Partial<Record<HistorySeriesName, SerializedSeries>>> = {};
    for (const [nodeId, { series, lastPointAt }] of this.#nodeHistoriesByTopology.get(topologyId) ?? []) {
      const after = newestReceivedAtByNode.get(nodeId);
      if (after !== undefined && after >= lastPointAt) continue;
      data[nodeId] = Object.fromEntries([...series].map(([name, ring]) => [name, ring.toJSON(after)]));
    }
    return data;
  }

  outages(topologyId: string): readonly OutagePeriod[] {
    return this.#outageLogs.get(topologyId)?.periods ?? [];
  }

  dispose(): void {
    this.#unsubscribe();
    this.#nodeHistoriesByTopology.clear();
    this.#outageLogs.clear();
  }

  #onStoreChange(change: StoreChange): void {
    if (change.kind === 'engine') return;
    if (change.kind === 'list') this.#forgetRemoved();
    const topologies = change.kind === 'list' ? this.store.topologies : [this.store.get(change.id)];
    for (const topology of topologies) {
      if (!topology) continue;
      const nodes = topology.nodes.filter((n) => change.kind === 'list' || change.nodes.includes(n.id));
      for (const node of nodes) this.#recordSample(node, topology);
      const outageLog = this.#outageLogs.get(topology.id) ?? new OutageLog();
      // This runs for every poll result, and finding an outage takes all nodes into account.
      if (this.now() - outageLog.observedAt < topology.nodes.length * PER_NODE_OUTAGE_CHECK_INTERVAL_MS)
        continue;
      outageLog.observe(findConfirmedOutage(topology), this.now(), MAX_MISSED_INTERVALS * this.intervalMs());
      this.#outageLogs.set(topology.id, outageLog);
    }
  }

  #recordSample(node: NodeSnapshot, topology: TopologySnapshot): void {
    const { pollResult } = node;
    if (pollResult.kind === 'sentinel' || pollResult.kind === 'pending') return;
    const nodeHistories = this.#nodeHistoriesByTopology.get(topology.id) ?? new Map<string, NodeHistory>();
    const history: NodeHistory = nodeHistories.get(node.id) ?? { series: new Map(), lastPointAt: 0 };
    const at = pollResult.kind === 'data' ? pollResult.at : this.now();
    if (at <= history.lastPointAt || (pollResult.kind !== 'data' && history.series.size === 0)) return;
    const hasGap = at - history.lastPointAt > MAX_MISSED_INTERVALS * this.intervalMs();
    const sample = {
      ...historySampleOf(node, topology, hasGap ? undefined : history.lastOffsetReading),
      historyBegan: offsetAtReplicationIdChange(history, pollResult),
    };
    for (const name of HISTORY_SERIES_NAMES) {
      const buffer = history.series.get(name) ?? new TimeSeriesBuffer();
      const isUnknown = Number.isNaN(sample[name]);
      // An unchanged replication history is not recorded, whereas a missing measurement ends a curve.
      if (isUnknown && (name === 'historyBegan' || !history.series.has(name))) continue;
      if (hasGap && buffer.last && name !== 'historyBegan') buffer.push(buffer.last.at + 1, Number.NaN);
      buffer.push(at, sample[name]);
      history.series.set(name, buffer);
    }
    const master =
      pollResult.kind === 'data' && pollResult.replication.role === 'master' && pollResult.replication;
    history.lastOffsetReading = master ? toOffsetReading(master, at) : undefined;
    if (pollResult.kind === 'data') history.replicationId = pollResult.replication.replicationId;
    history.lastPointAt = at;
    this.#nodeHistoriesByTopology.set(topology.id, nodeHistories.set(node.id, history));
  }

  #forgetRemoved(): void {
    for (const id of this.#outageLogs.keys()) if (!this.store.get(id)) this.#outageLogs.delete(id);
    for (const [id, nodeHistories] of this.#nodeHistoriesByTopology) {
      const nodeIds = new Set(this.store.get(id)?.nodes.map((n) => n.id));
      for (const nodeId of nodeHistories.keys()) if (!nodeIds.has(nodeId)) nodeHistories.delete(nodeId);
      if (nodeHistories.size === 0) this.#nodeHistoriesByTopology.delete(id);
    }
  }
}

/** The offset at which a node's replication id changed, or NaN if it did not. */
function offsetAtReplicationIdChange(
  { replicationId }: NodeHistory,
  pollResult: NodeSnapshot['pollResult'],
): number {
  if (pollResult.kind !== 'data' || replicationId === undefined) return Number.NaN;
  return pollResult.replication.replicationId === replicationId ? Number.NaN : pollResult.replication.offset;
}
