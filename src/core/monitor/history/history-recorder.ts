import type { NodeSnapshot, TopologySnapshot } from '../../model/snapshot';
import type { Store, StoreChange } from '../store';
import { certainOutage, OutageLog, type OutagePeriod } from './outage-log';
import {
  type HistoryData,
  historySampleOf,
  type OffsetMark,
  offsetMark,
  SERIES_NAMES,
  type SeriesName,
} from './replication-history';
import { RingBuffer, type SeriesData } from './ring-buffer';

interface NodeHistory {
  readonly series: Map<SeriesName, RingBuffer>;
  /** The time of the latest point, ms. */
  lastPointAt: number;
  mark?: OffsetMark | undefined;
  /** The replication id in its latest answer, however old. */
  replicationId?: string;
}

/** After this many intervals without an answer, the curve has a gap. */
const MAX_MISSED_INTERVALS = 4;

/** The least time between two checks for an outage, for each node of the topology. */
const PER_NODE_OUTAGE_CHECK_INTERVAL_MS = 5;

/**
 * The last five minutes of every data node, kept while its topology exists. Points come from the nodes' answers, so
 * there is a gap for any time when no one was viewing the topology.
 */
export class ReplicationHistory {
  readonly #topologies = new Map<string, Map<string, NodeHistory>>();
  readonly #outages = new Map<string, OutageLog>();
  readonly #unsubscribe: () => void;

  constructor(
    private readonly store: Store,
    private readonly now: () => number = Date.now,
    private readonly intervalMs: () => number = () => 1000,
  ) {
    this.#unsubscribe = store.subscribe((change) => this.#onStoreChange(change));
  }

  /**
   * A topology's points: either all of them or only those newer than what the reader has.
   * @param newestKnown for each node id, the time of the newest point that the reader has, ms
   */
  read(topologyId: string, newestKnown: ReadonlyMap<string, number> = new Map()): HistoryData {
    const data: Record<string, Partial<Record<SeriesName, SeriesData>>> = {};
    for (const [node, { series, lastPointAt }] of this.#topologies.get(topologyId) ?? []) {
      const after = newestKnown.get(node);
      if (after !== undefined && after >= lastPointAt) continue;
      data[node] = Object.fromEntries([...series].map(([name, ring]) => [name, ring.toJSON(after)]));
    }
    return data;
  }

  outages(topologyId: string): readonly OutagePeriod[] {
    return this.#outages.get(topologyId)?.periods ?? [];
  }

  dispose(): void {
    this.#unsubscribe();
    this.#topologies.clear();
    this.#outages.clear();
  }

  #onStoreChange(change: StoreChange): void {
    if (change.kind === 'engine') return;
    if (change.kind === 'list') this.#forgetRemoved();
    const topologies = change.kind === 'list' ? this.store.topologies : [this.store.get(change.id)];
    for (const topology of topologies) {
      if (!topology) continue;
      const nodes = topology.nodes.filter((n) => change.kind === 'list' || change.nodes.includes(n.id));
      for (const node of nodes) this.#recordSample(node, topology);
      const outageLog = this.#outages.get(topology.id) ?? new OutageLog();
      // This runs for every answer, and finding an outage takes all nodes into account.
      if (this.now() - outageLog.observedAt < topology.nodes.length * PER_NODE_OUTAGE_CHECK_INTERVAL_MS)
        continue;
      outageLog.observe(certainOutage(topology), this.now(), MAX_MISSED_INTERVALS * this.intervalMs());
      this.#outages.set(topology.id, outageLog);
    }
  }

  #recordSample(node: NodeSnapshot, topology: TopologySnapshot): void {
    const { answer } = node;
    if (answer.kind === 'sentinel' || answer.kind === 'pending') return;
    const nodes = this.#topologies.get(topology.id) ?? new Map<string, NodeHistory>();
    const history: NodeHistory = nodes.get(node.id) ?? { series: new Map(), lastPointAt: 0 };
    const at = answer.kind === 'data' ? answer.at : this.now();
    if (at <= history.lastPointAt || (answer.kind !== 'data' && history.series.size === 0)) return;
    const hasGap = at - history.lastPointAt > MAX_MISSED_INTERVALS * this.intervalMs();
    const sample = {
      ...historySampleOf(node, topology, hasGap ? undefined : history.mark),
      historyBegan: offsetAtIdChange(history, answer),
    };
    for (const name of SERIES_NAMES) {
      const ring = history.series.get(name) ?? new RingBuffer();
      const isUnknown = Number.isNaN(sample[name]);
      // An unchanged replication history is not recorded, whereas a missing measurement ends a curve.
      if (isUnknown && (name === 'historyBegan' || !history.series.has(name))) continue;
      if (hasGap && ring.last && name !== 'historyBegan') ring.push(ring.last.at + 1, Number.NaN);
      ring.push(at, sample[name]);
      history.series.set(name, ring);
    }
    const master = answer.kind === 'data' && answer.replication.role === 'master' && answer.replication;
    history.mark = master ? offsetMark(master, at) : undefined;
    if (answer.kind === 'data') history.replicationId = answer.replication.replicationId;
    history.lastPointAt = at;
    this.#topologies.set(topology.id, nodes.set(node.id, history));
  }

  #forgetRemoved(): void {
    for (const id of this.#outages.keys()) if (!this.store.get(id)) this.#outages.delete(id);
    for (const [id, nodes] of this.#topologies) {
      const nodeIds = new Set(this.store.get(id)?.nodes.map((n) => n.id));
      for (const node of nodes.keys()) if (!nodeIds.has(node)) nodes.delete(node);
      if (nodes.size === 0) this.#topologies.delete(id);
    }
  }
}

/** The offset at which a node's replication id changed, or NaN if it did not. */
function offsetAtIdChange({ replicationId }: NodeHistory, answer: NodeSnapshot['answer']): number {
  if (answer.kind !== 'data' || replicationId === undefined) return Number.NaN;
  return answer.replication.replicationId === replicationId ? Number.NaN : answer.replication.offset;
}
