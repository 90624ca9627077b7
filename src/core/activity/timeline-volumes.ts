import { randomInt, randomUUID } from 'node:crypto';
import { listTopologyContainers } from '../docker/containers/list-containers';
import type { Engine } from '../docker/engine';
import { LABEL } from '../docker/labels';
import { createVolume, listActivityVolumes, removeVolume } from '../docker/volumes/volumes';
import { errorMessage } from '../model/failure';
import type { TopologySnapshot } from '../model/snapshot';
import type { EngineMonitor } from '../monitor/engine-monitor';
import { Turns } from '../monitor/turns';
import { isKeptEntry } from '../stored/activity';
import { packRecords, unpackRecords } from '../stored/records';
import { type KeptEntry, uniteEntries } from './kept-entry';
import { KEPT_MS, withinLimits } from './timeline';
import type { Timelines } from './timelines';

/**
 * How long changes are collected before they are written, ms. A random time in between, so that usually one window writes
 * what all have observed, and the others find it there.
 */
const WRITE_MS = [3000, 5000] as const;

/** How often to look for what others have written while a topology is being viewed, ms. */
const READ_MS = 10_000;

const DISMISSALS_KEPT_MS = 90 * KEPT_MS;

const isDismissedLoss = ({ entry }: KeptEntry): boolean => entry.loss === 'seen';

interface ActivityVolume {
  readonly topology: string;
  /** Undefined if they cannot be read, for example because a newer version wrote them. */
  readonly entries: readonly KeptEntry[] | undefined;
}

/**
 * Keeps the timelines of the topologies created by this extension on their engine, where all windows and processes find
 * them.
 *
 * A timeline is in the label of a volume, since an engine creates volumes quickly and without an image. Labels cannot
 * change, so whoever has something to add creates a volume with all entries, and then removes those that it has read. This
 * needs no lock: if two do so at once, both new volumes remain until the next change, and readers unite them.
 */
export class TimelineVolumes {
  /** The volumes on the engine, by name. */
  #volumes: ReadonlyMap<string, ActivityVolume> = new Map();
  /** The volumes whose entries are in the timelines. */
  readonly #joined = new Set<string>();
  /** The topologies whose volumes have been looked for. */
  #known: ReadonlySet<string> = new Set();
  #hasChanges = false;
  #isWriting = false;
  #writeTimer: NodeJS.Timeout | undefined;
  readonly #readTimer: NodeJS.Timeout;
  readonly #unsubscribe: readonly (() => void)[];
  readonly #exchanges = new Turns(() => this.#exchange());
  #trouble = '';
  #isDisposed = false;

  constructor(
    private readonly monitor: EngineMonitor,
    private readonly timelines: Timelines,
  ) {
    const readNew = () => {
      if (this.#viewed().some(({ id }) => !this.#known.has(id))) void this.#exchanges.next();
    };
    const write = () => {
      this.#writeTimer = undefined;
      void this.#exchanges.next();
    };
    this.#unsubscribe = [
      monitor.store.subscribe(({ kind }) => {
        if (kind === 'list') readNew();
      }),
      monitor.onAttention(readNew),
      timelines.onChange(() => {
        this.#hasChanges = true;
        this.#writeTimer ??= setTimeout(write, randomInt(...WRITE_MS)).unref();
      }),
    ];
    timelines.readStored = () => this.#exchanges.next();
    this.#readTimer = setInterval(() => {
      if (this.#viewed().length > 0) void this.#exchanges.next();
    }, READ_MS).unref();
  }

  /** Writes pending changes immediately, or waits for the write that has begun. */
  async flush(): Promise<void> {
    if (this.#hasChanges) await this.#exchanges.next();
    else if (this.#isWriting) await this.#exchanges.last;
  }

  dispose(): void {
    this.#isDisposed = true;
    clearTimeout(this.#writeTimer);
    clearInterval(this.#readTimer);
    for (const end of this.#unsubscribe) end();
  }

  #viewed(): TopologySnapshot[] {
    return this.monitor.store.topologies.filter(({ id }) => this.monitor.isLookedAt(id));
  }

  /** Looking at a discovered topology leaves nothing on its engine. Only the losses that the user dismisses are kept there. */
  #entriesToKeep({ id, origin }: TopologySnapshot): readonly KeptEntry[] {
    const entries = this.timelines.kept(id);
    return origin === 'created' ? entries : entries.filter(isDismissedLoss);
  }

  /** Reads what others have written, and then writes what is missing there. Never rejects. */
  async #exchange(): Promise<void> {
    try {
      await this.#readAndWrite();
      this.#trouble = '';
    } catch (error) {
      this.#hasChanges = true;
      const trouble = errorMessage(error);
      if (trouble !== this.#trouble && !this.#isDisposed) this.monitor.log.warn(`activity: ${trouble}`);
      this.#trouble = trouble;
    }
  }

  async #readAndWrite(): Promise<void> {
    // What cannot be written now remains to be written.
    if (this.monitor.store.engine.kind !== 'ready') return;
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
    const read = (labels: Readonly<Record<string, string>>): ActivityVolume => ({
      topology: labels[LABEL.activity] ?? '',
      entries: unpackRecords(labels[LABEL.activityEntries] ?? '', isKeptEntry),
    });
    this.#volumes = new Map(rows.map(({ name, labels }) => [name, this.#volumes.get(name) ?? read(labels)]));
    this.#known = new Set(this.monitor.store.topologies.map(({ id }) => id));
    for (const name of this.#joined) if (!this.#volumes.has(name)) this.#joined.delete(name);
    for (const [name, { topology, entries = [] }] of this.#volumes) {
      if (!this.#known.has(topology)) await this.#sweep(engine, name, entries);
      else if (!this.#joined.has(name)) {
        this.#joined.add(name);
        this.timelines.join(topology, entries);
      }
    }
  }

  /** Removes what a window wrote while another one removed the topology, if it died before it noticed that. */
  async #sweep(engine: Engine, name: string, entries: readonly KeptEntry[]): Promise<void> {
    const newest = Math.max(...entries.map(({ entry }) => entry.at));
    const { store, now } = this.monitor;
    // A process that does not discover topologies does not know those whose dismissals are kept here.
    const keptMs = entries.every(isDismissedLoss) ? DISMISSALS_KEPT_MS : KEPT_MS;
    if (store.listed && entries.length > 0 && now() - newest > keptMs) await removeVolume(engine, name);
  }

  async #write(engine: Engine, topology: string, own: readonly KeptEntry[]): Promise<void> {
    const present = [...this.#volumes].flatMap(([name, { topology: id, entries }]) =>
      id === topology && entries ? [{ name, entries }] : [],
    );
    const written = present.reduce<KeptEntry[]>((all, { entries }) => uniteEntries(all, entries), []);
    const all = uniteEntries(written, own);
    const entries = withinLimits(
      all.sort((a, b) => a.entry.at - b.entry.at),
      this.monitor.now(),
    );
    const known = new Set(written);
    if (entries.every((one) => known.has(one))) return;
    const name = `redis-topology-lab-activity-${randomUUID()}`;
    const labels = { [LABEL.activity]: topology, [LABEL.activityEntries]: pack(entries) };
    await createVolume(engine, { name, labels });
    this.#joined.add(name);
    this.#volumes = new Map(this.#volumes).set(name, { topology, entries });
    for (const old of present) await removeVolume(engine, old.name);
    if (await this.#isRemoved(engine, topology)) await removeVolume(engine, name);
  }

  /**
   * Asks the engine, because the store hears of another window's removal late. A removal looks for activity volumes
   * last, so while anything of the topology is left, it will still find the one that was just written.
   */
  async #isRemoved(engine: Engine, topology: string): Promise<boolean> {
    const containers = await listTopologyContainers(engine);
    if (containers.some(({ rawLabels }) => rawLabels[LABEL.topology] === topology)) return false;
    // After a prune, a topology consists of its volumes alone.
    await this.monitor.relist();
    return !this.monitor.store.get(topology);
  }
}

/** A timeline that does not fit into a label loses its oldest entries. */
const pack = (entries: readonly KeptEntry[]): string =>
  packRecords(entries) ?? pack(entries.slice(Math.ceil(entries.length / 4)));
