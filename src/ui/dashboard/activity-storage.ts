import type { Memento } from 'vscode';
import { MAX_ACTIVITY_ENTRIES, MAX_ACTIVITY_ENTRY_AGE_MS } from '../../core/activity/activity-log';
import type { ActivityLogs } from '../../core/activity/activity-logs';
import type { ActivityEntry } from '../../core/model/activity-entry';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { TopologyStore } from '../../core/monitor/store';
import { isActivityEntry, toSharedActivityEntry } from '../../core/stored/activity';
import { parseVersionedRecords, serializeVersionedRecords } from '../../core/stored/records';

/** How long changes are collected before they are written, ms. */
const WRITE_DELAY_MS = 1000;

/**
 * How long drill reports are kept if their topology is not on the listed engine, ms. It may be on another one, which is
 * not shown or cannot be reached now.
 */
const MAX_DRILL_AGE_MS = 30 * MAX_ACTIVITY_ENTRY_AGE_MS;

const KEY_PREFIX = 'timeline:';

type StoredActivityLogs = Pick<ActivityLogs, 'latestEntries' | 'merge' | 'onChange'>;

/**
 * Keeps the activity of discovered topologies across reloads, in the workspace's storage. That of other topologies is
 * on their engine (see `core/activity`), but any of it that is found here is read too. A topology's activity is read
 * when the engine first lists the topology. That of topologies which the engine does not list is deleted a day after
 * the last entry, or a month after the last drill.
 */
export class ActivityStorage {
  readonly #restoredIds = new Set<string>();
  readonly #changedIds = new Set<string>();
  readonly #unsubscribeFunctions: readonly (() => void)[];
  #hasDeletedExpired = false;
  #writeTimer: NodeJS.Timeout | undefined;

  constructor(
    private readonly memento: Memento,
    private readonly activityLogs: StoredActivityLogs,
    private readonly store: TopologyStore,
    private readonly log: Log,
  ) {
    this.#unsubscribeFunctions = [
      store.subscribe((change) => {
        if (change.kind === 'list') this.#onTopologiesListed();
      }),
      activityLogs.onChange((id) => this.#scheduleWrite(id)),
    ];
  }

  dispose(): void {
    for (const unsubscribe of this.#unsubscribeFunctions) unsubscribe();
    // The engine may only have been hidden and can be shown again.
    void this.flush();
  }

  #onTopologiesListed(): void {
    for (const { id } of this.store.topologies) {
      if (this.#restoredIds.has(id)) continue;
      this.#restoredIds.add(id);
      this.activityLogs.merge(id, this.#read(id).map(toSharedActivityEntry));
    }
    if (!this.#hasDeletedExpired && this.store.hasBeenListed && this.store.engineStatus.kind === 'ready')
      this.#deleteExpired();
  }

  #read(id: string): ActivityEntry[] {
    const storedRecords =
      parseVersionedRecords(JSON.stringify(this.memento.get(KEY_PREFIX + id) ?? [])) ?? [];
    const entries = storedRecords.filter(isActivityEntry);
    if (entries.length < storedRecords.length)
      this.log.warn(
        `activity of ${id}: ${storedRecords.length - entries.length} stored entries are malformed`,
      );
    return entries;
  }

  #deleteExpired(): void {
    this.#hasDeletedExpired = true;
    for (const key of this.memento.keys()) {
      const id = key.slice(KEY_PREFIX.length);
      if (!key.startsWith(KEY_PREFIX) || this.store.get(id)) continue;
      const isKept = ({ at, drill }: ActivityEntry) =>
        Date.now() - at <= (drill ? MAX_DRILL_AGE_MS : MAX_ACTIVITY_ENTRY_AGE_MS);
      if (!this.#read(id).some(isKept)) void this.#write(id, undefined);
    }
  }

  #scheduleWrite(id: string): void {
    if (this.store.get(id)?.origin === 'created') return;
    this.#changedIds.add(id);
    this.#writeTimer ??= setTimeout(() => void this.flush(), WRITE_DELAY_MS);
  }

  /** Writes pending changes immediately. */
  async flush(): Promise<void> {
    clearTimeout(this.#writeTimer);
    this.#writeTimer = undefined;
    const changedIds = [...this.#changedIds];
    this.#changedIds.clear();
    await Promise.all(
      changedIds.map((id) => this.#write(id, this.activityLogs.latestEntries(id, MAX_ACTIVITY_ENTRIES))),
    );
  }

  async #write(id: string, entries: readonly ActivityEntry[] | undefined): Promise<void> {
    try {
      await this.memento.update(KEY_PREFIX + id, entries && JSON.parse(serializeVersionedRecords(entries)));
    } catch (error) {
      this.log.warn(`activity of ${id} could not be kept: ${errorMessage(error)}`);
    }
  }
}
