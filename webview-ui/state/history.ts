import { getOrCreate } from '../../src/core/model/util/collections';
import {
  type HistoryData,
  SERIES_NAMES,
  type SeriesName,
} from '../../src/core/monitor/history/replication-history';
import { RingBuffer } from '../../src/core/monitor/history/ring-buffer';

/** The last five minutes of every node. Modified in place, because copying it every second would be wasteful. */
export class NodeHistory {
  readonly #rings = new Map<string, Partial<Record<SeriesName, RingBuffer>>>();
  /**
   * Commands per second of each node while it was a master. Replicas repeat their master's commands, which must not be
   * counted twice.
   */
  readonly #commands = new Map<string, RingBuffer>();

  static from(data: HistoryData): NodeHistory {
    const history = new NodeHistory();
    history.append(data);
    return history;
  }

  append(data: HistoryData): void {
    for (const [node, series] of Object.entries(data)) {
      const rings = this.#rings.get(node) ?? {};
      for (const name of SERIES_NAMES) {
        const points = series[name];
        if (!points) continue;
        const ring = rings[name] ?? new RingBuffer();
        ring.append(points);
        rings[name] = ring;
      }
      this.#rings.set(node, rings);
      this.#appendCommands(node, series);
    }
  }

  /** Only masters report a rate for their replication stream, so its samples tell when the node was a master. */
  #appendCommands(node: string, { bytesPerSecond, opsPerSecond }: HistoryData[string]): void {
    if (!bytesPerSecond || !opsPerSecond) return;
    const ring = getOrCreate(this.#commands, node, () => new RingBuffer());
    let i = 0;
    for (const [k, at] of opsPerSecond.at.entries()) {
      while ((bytesPerSecond.at[i] ?? Number.POSITIVE_INFINITY) < at) i++;
      const isMaster = bytesPerSecond.at[i] === at && bytesPerSecond.value[i] !== null;
      ring.push(at, isMaster ? (opsPerSecond.value[k] ?? Number.NaN) : Number.NaN);
    }
  }

  /** Drops nodes that no longer exist. */
  keepOnly(nodes: readonly string[]): void {
    if (this.#rings.size <= nodes.length) return;
    const existingIds = new Set(nodes);
    for (const id of this.#rings.keys()) {
      if (existingIds.has(id)) continue;
      this.#rings.delete(id);
      this.#commands.delete(id);
    }
  }

  of(node: string, name: SeriesName): RingBuffer | undefined {
    return this.#rings.get(node)?.[name];
  }

  commands(node: string): RingBuffer | undefined {
    return this.#commands.get(node);
  }
}
