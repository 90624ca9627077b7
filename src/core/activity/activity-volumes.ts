import { randomInt, randomUUID } from 'node:crypto';
import { listTopologyContainers } from '../docker/containers/list-containers';
import type { Engine } from '../docker/engine';
import { createVolume, listActivityVolumes, removeVolume } from '../docker/volumes/volumes';
import { errorMessage } from '../model/failure';
import type { TopologySnapshot } from '../model/snapshot';
import { CoalescingQueue } from '../monitor/coalescing-queue';
import type { EngineMonitor } from '../monitor/engine-monitor';
import { isSharedActivityEntry } from '../stored/activity';
import { LABEL } from '../stored/labels';
import { packRecordsForLabel, unpackRecordsFromLabel } from '../stored/records';
import { mergeSharedActivityEntries, type SharedActivityEntry } from '../stored/shared-entry';
import { applyActivityRetention, MAX_ACTIVITY_ENTRY_AGE_MS } from './activity-log';
import type { ActivityLogs } from './activity-logs';

/**
 * How long changes are collected before they are written. The delay is a random time between these two, so that usually
 * one window writes what all have observed, and the others find it there.
 */
const WRITE_DELAY_MS = [3000, 5000] as const;

/** How often to look for what others have written while a topology is being viewed. */
const READ_INTERVAL_MS = 10_000;

const MAX_DISMISSAL_AGE_MS = 90 * MAX_ACTIVITY_ENTRY_AGE_MS;

const isDismissedLoss = ({ entry }: SharedActivityEntry): boolean => entry.loss === 'seen';

interface ActivityVolume {
  readonly topologyId: string;
  /** Undefined if they cannot be read, for example because a newer version wrote them. */
  readonly entries: readonly SharedActivityEntry[] | undefined;
}

/**
 * Keeps the activity of the topologies created by this extension on their engine, where all windows and processes find
 * it.
 *
 * The activity is in the label of a volume, since an engine creates volumes quickly and without an image. Labels cannot
 * change, so whoever has something to add creates a volume with all entries, and then removes those that it has read.
 * This needs no lock: if two do so at once, both new volumes remain until the next change, and readers merge them.
 */
export class ActivityVolumeStore {
  /** The volumes on the engine, by name. */
  #volumes: ReadonlyMap<string, ActivityVolume> = new Map();
  /** The volumes whose entries are in the activity logs. */
  readonly #mergedVolumes = new Set<string>();
  /** The topologies whose volumes have been looked for. */
  #checkedTopologies: ReadonlySet<string> = new Set();
  #hasChanges = false;
  #isWriting = false;
  #writeTimer: NodeJS.Timeout | undefined;
  readonly #readTimer: NodeJS.Timeout;
  readonly #unsubscribe: readonly (() => void)[];
  readonly #syncs = new CoalescingQueue(() => this.#sync());
  #lastError = '';
  #isDisposed = false;

  constructor(
    private readonly monitor: EngineMonitor,
    private readonly activity: ActivityLogs,
  ) {
    const syncIfNewTopology = () => {
      if (this.#viewedTopologies().some(({ id }) => !this.#checkedTopologies.has(id)))
        void this.#syncs.enqueue();
    };
    const onWriteTimer = () => {
      this.#writeTimer = undefined;
      void this.#syncs.enqueue();
    };
    this.#unsubscribe = [
      monitor.store.subscribe(({ kind }) => {
        if (kind === 'list') syncIfNewTopology();
      }),
      monitor.onViewersChange(syncIfNewTopology),
      activity.onChange(() => {
        this.#hasChanges = true;
        this.#writeTimer ??= setTimeout(onWriteTimer, randomInt(...WRITE_DELAY_MS)).unref();
      }),
    ];
    activity.mergeStoredEntries = () => this.#syncs.enqueue();
    this.#readTimer = setInterval(() => {
      if (this.#viewedTopologies().length > 0) void this.#syncs.enqueue();
    }, READ_INTERVAL_MS).unref();
  }

  /** Writes pending changes immediately, or waits for the write that has begun. */
  async flush(): Promise<void> {
    if (this.#hasChanges) await this.#syncs.enqueue();
    else if (this.#isWriting) await this.#syncs.latestRun;
  }

  dispose(): void {
    this.#isDisposed = true;
    clearTimeout(this.#writeTimer);
    clearInterval(this.#readTimer);
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
  }

  #viewedTopologies(): TopologySnapshot[] {
    return this.monitor.store.topologies.filter(({ id }) => this.monitor.isViewed(id));
  }

  /** Looking at a discovered topology leaves nothing on its engine. Only the losses that the user dismisses are kept there. */
  #entriesToKeep({ id, origin }: TopologySnapshot): readonly SharedActivityEntry[] {
    const entries = this.activity.sharedEntries(id);
    return origin === 'created' ? entries : entries.filter(isDismissedLoss);
  }

  /** Reads what others have written, and then writes what is missing there. Never rejects. */
  async #sync(): Promise<void> {
    try {
      await this.#readAndWrite();
      this.#lastError = '';
    } catch (error) {
      this.#hasChanges = true;
      const message = errorMessage(error);
      if (message !== this.#lastError && !this.#isDisposed) this.monitor.log.warn(`activity: ${message}`);
      this.#lastError = message;
    }
  }

  async #readAndWrite(): Promise<void> {
    // What cannot be written now remains to be written.
    if (this.monitor.store.engineStatus.kind !== 'ready') return;
    const engine = await this.monitor.connect();
    await this.#read(engine);
    if (!this.#hasChanges) return;
    this.#hasChanges = false;
    this.#isWriting = true;
    try {
      for (const topology of this.monitor.store.topologies)
        await this.#write(engine, topology.id, this.#entriesToKeep(topology));
    } finally {
      this.#isWriting = false;
    }
  }

  async #read(engine: Engine): Promise<void> {
    const rows = await listActivityVolumes(engine);
    const parseVolume = (labels: Readonly<Record<string, string>>): ActivityVolume => ({
      topologyId: labels[LABEL.activity] ?? '',
      entries: unpackRecordsFromLabel(labels[LABEL.activityEntries] ?? '', isSharedActivityEntry),
    });
    this.#volumes = new Map(
      rows.map(({ name, labels }) => [name, this.#volumes.get(name) ?? parseVolume(labels)]),
    );
    this.#checkedTopologies = new Set(this.monitor.store.topologies.map(({ id }) => id));
    for (const name of this.#mergedVolumes) if (!this.#volumes.has(name)) this.#mergedVolumes.delete(name);
    for (const [name, { topologyId: topology, entries = [] }] of this.#volumes) {
      if (!this.#checkedTopologies.has(topology)) await this.#removeIfExpired(engine, name, entries);
      else if (!this.#mergedVolumes.has(name)) {
        this.#mergedVolumes.add(name);
        this.activity.merge(topology, entries);
      }
    }
  }

  /** Removes what a window wrote while another one removed the topology, if it died before it noticed that. */
  async #removeIfExpired(
    engine: Engine,
    name: string,
    entries: readonly SharedActivityEntry[],
  ): Promise<void> {
    const newest = Math.max(...entries.map(({ entry }) => entry.at));
    const { store, now } = this.monitor;
    // A process that does not discover topologies does not know those whose dismissals are kept here.
    const maxAgeMs = entries.every(isDismissedLoss) ? MAX_DISMISSAL_AGE_MS : MAX_ACTIVITY_ENTRY_AGE_MS;
    if (store.hasBeenListed && entries.length > 0 && now() - newest > maxAgeMs)
      await removeVolume(engine, name);
  }

  async #write(
    engine: Engine,
    topology: string,
    localEntries: readonly SharedActivityEntry[],
  ): Promise<void> {
    const oldVolumes = [...this.#volumes].flatMap(([name, { topologyId: id, entries }]) =>
      id === topology && entries ? [{ name, entries }] : [],
    );
    const storedEntries = oldVolumes.reduce<SharedActivityEntry[]>(
      (all, { entries }) => mergeSharedActivityEntries(all, entries),
      [],
    );
    const merged = mergeSharedActivityEntries(storedEntries, localEntries);
    const entries = applyActivityRetention(
      merged.sort((a, b) => a.entry.at - b.entry.at),
      this.monitor.now(),
    );
    const alreadyStored = new Set(storedEntries);
    if (entries.every((one) => alreadyStored.has(one))) return;
    const name = `redis-topology-lab-activity-${randomUUID()}`;
    const labels = { [LABEL.activity]: topology, [LABEL.activityEntries]: packEntries(entries) };
    await createVolume(engine, { name, labels });
    this.#mergedVolumes.add(name);
    this.#volumes = new Map(this.#volumes).set(name, { topologyId: topology, entries });
    for (const oldVolume of oldVolumes) await removeVolume(engine, oldVolume.name);
    if (await this.#isTopologyRemoved(engine, topology)) await removeVolume(engine, name);
  }

  /**
   * Asks the engine, because the store hears of another window's removal late. A removal looks for activity volumes
   * last, so while anything of the topology is left, it will still find the one that was just written.
   */
  async #isTopologyRemoved(engine: Engine, topology: string): Promise<boolean> {
    const containers = await listTopologyContainers(engine);
    if (containers.some(({ rawLabels }) => rawLabels[LABEL.topology] === topology)) return false;
    // After a prune, a topology consists of its volumes alone.
    await this.monitor.relistTopologies();
    return !this.monitor.store.get(topology);
  }
}

/** An activity log that does not fit into a label loses its oldest entries. */
const packEntries = (entries: readonly SharedActivityEntry[]): string =>
  packRecordsForLabel(entries) ?? packEntries(entries.slice(Math.ceil(entries.length / 4)));
