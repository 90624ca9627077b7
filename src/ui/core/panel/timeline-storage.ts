import type { Memento } from 'vscode';
import type { TimelineEntry } from '../../../core/activity/entry';
import { KEPT_MS, MAX_ENTRIES } from '../../../core/activity/timeline';
import type { Timelines } from '../../../core/activity/timelines';
import { errorMessage } from '../../../core/model/failure';
import type { Log } from '../../../core/model/log';
import type { Store } from '../../../core/monitor/store';
import { entryAlone, isTimelineEntry } from '../../../core/stored/activity';
import { readRecords, writeRecords } from '../../../core/stored/records';

/** How long changes are collected before they are written, ms. */
const WRITE_MS = 1000;

/**
 * How long drill reports are kept if their topology is not on the listed engine, ms. It may be on another one, which is
 * not shown or cannot be reached now.
 */
const DRILLS_KEPT_MS = 30 * KEPT_MS;

const PREFIX = 'timeline:';

type KeptTimelines = Pick<Timelines, 'latest' | 'join' | 'onChange'>;

/**
 * Keeps the timelines of discovered topologies across reloads, in the workspace's storage. Those of other topologies are
 * on their engine (`core/activity/timeline-volumes.ts`), but what is found of them here is read too. A timeline is
 * read when the engine first lists its topology. Those of topologies that it does not list are deleted a day after their
 * last entry, or a month after their last drill.
 */
export class TimelineStorage {
  readonly #restored = new Set<string>();
  readonly #changed = new Set<string>();
  readonly #unsubscribe: readonly (() => void)[];
  #swept = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly memento: Memento,
    private readonly timelines: KeptTimelines,
    private readonly store: Store,
    private readonly log: Log,
  ) {
    this.#unsubscribe = [
      store.subscribe((change) => {
        if (change.kind === 'list') this.#listed();
      }),
      timelines.onChange((id) => this.#later(id)),
    ];
  }

  dispose(): void {
    for (const end of this.#unsubscribe) end();
    // The engine may only have been hidden and can be shown again.
    void this.flush();
  }

  #listed(): void {
    for (const { id } of this.store.topologies) {
      if (this.#restored.has(id)) continue;
      this.#restored.add(id);
      this.timelines.join(id, this.#read(id).map(entryAlone));
    }
    if (!this.#swept && this.store.listed && this.store.engine.kind === 'ready') this.#sweep();
  }

  #read(id: string): TimelineEntry[] {
    const stored = readRecords(JSON.stringify(this.memento.get(PREFIX + id) ?? [])) ?? [];
    const entries = stored.filter(isTimelineEntry);
    if (entries.length < stored.length)
      this.log.warn(`timeline of ${id}: ${stored.length - entries.length} stored entries are malformed`);
    return entries;
  }

  #sweep(): void {
    this.#swept = true;
    for (const key of this.memento.keys()) {
      const id = key.slice(PREFIX.length);
      if (!key.startsWith(PREFIX) || this.store.get(id)) continue;
      const isKept = ({ at, drill }: TimelineEntry) => Date.now() - at <= (drill ? DRILLS_KEPT_MS : KEPT_MS);
      if (!this.#read(id).some(isKept)) void this.#update(id, undefined);
    }
  }

  #later(id: string): void {
    if (this.store.get(id)?.origin === 'created') return;
    this.#changed.add(id);
    this.#timer ??= setTimeout(() => void this.flush(), WRITE_MS);
  }

  /** Writes pending changes immediately. */
  async flush(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const changed = [...this.#changed];
    this.#changed.clear();
    await Promise.all(changed.map((id) => this.#update(id, this.timelines.latest(id, MAX_ENTRIES))));
  }

  async #update(id: string, value: readonly TimelineEntry[] | undefined): Promise<void> {
    try {
      await this.memento.update(PREFIX + id, value && JSON.parse(writeRecords(value)));
    } catch (error) {
      this.log.warn(`timeline of ${id} could not be kept: ${errorMessage(error)}`);
    }
  }
}
