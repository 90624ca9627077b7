import { getOrCreate } from '../../src/core/model/util/collections';
import {
  HISTORY_SERIES_NAMES,
  type HistorySeriesByNode,
  type HistorySeriesName,
} from '../../src/core/monitor/history/replication-history';
import { TimeSeriesBuffer } from '../../src/core/monitor/history/time-series-buffer';

/** The last five minutes of every node. Modified in place, because copying it every second would be wasteful. */
export class NodeMetricsHistory {
  readonly #seriesByNodeId = new Map<string, Partial<Record<HistorySeriesName, TimeSeriesBuffer>>>();
  /**
   * Commands per second of each node while it was a master. Replicas repeat their master's commands, which must not be
   * counted twice.
   */
  readonly #masterCommandRatesByNodeId = new Map<string, TimeSeriesBuffer>();

  static from(data: HistorySeriesByNode): NodeMetricsHistory {
    const history = new NodeMetricsHistory();
    history.append(data);
    return history;
  }

  append(data: HistorySeriesByNode): void {
    for (const [nodeId, series] of Object.entries(data)) {
      const rings = this.#seriesByNodeId.get(nodeId) ?? {};
      for (const name of HISTORY_SERIES_NAMES) {
        const points = series[name];
        if (!points) continue;
        const ring = rings[name] ?? new TimeSeriesBuffer();
        ring.append(points);
        rings[name] = ring;
      }
      this.#seriesByNodeId.set(nodeId, rings);
      this.#appendCommands(nodeId, series);
    }
  }

  /** Only masters report a rate for their replication stream, so its samples tell when the node was a master. */
  #appendCommands(nodeId: string, { bytesPerSecond, opsPerSecond }: HistorySeriesByNode[string]): void {
    if (!bytesPerSecond || !opsPerSecond) return;
    const ring = getOrCreate(this.#masterCommandRatesByNodeId, nodeId, () => new TimeSeriesBuffer());
    let i = 0;
    for (const [k, at] of opsPerSecond.at.entries()) {
      while ((bytesPerSecond.at[i] ?? Number.POSITIVE_INFINITY) < at) i++;
      const isMaster = bytesPerSecond.at[i] === at && bytesPerSecond.value[i] !== null;
      ring.push(at, isMaster ? (opsPerSecond.value[k] ?? Number.NaN) : Number.NaN);
    }
  }

  /** Drops nodes that no longer exist. */
  keepOnlyNodes(nodeIds: readonly string[]): void {
    if (this.#seriesByNodeId.size <= nodeIds.length) return;
    const existingIds = new Set(nodeIds);
    for (const id of this.#seriesByNodeId.keys()) {
      if (existingIds.has(id)) continue;
      this.#seriesByNodeId.delete(id);
      this.#masterCommandRatesByNodeId.delete(id);
    }
  }

  seriesOf(nodeId: string, name: HistorySeriesName): TimeSeriesBuffer | undefined {
    return this.#seriesByNodeId.get(nodeId)?.[name];
  }

  masterCommandRatesOf(nodeId: string): TimeSeriesBuffer | undefined {
    return this.#masterCommandRatesByNodeId.get(nodeId);
  }
}
