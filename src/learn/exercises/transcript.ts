import { randomUUID } from 'node:crypto';
import { errorMessage } from '../../core/model/failure';
import { getOrCreate } from '../../core/model/util/cache';
import { Emitter } from '../../core/model/util/emitter';
import type { EngineAccess, ServerAccess } from '../../core/monitor/roles';
import { type ConsoleEntry, type ConsoleNews, SHOWN_ENTRIES, uniteEntries } from '../console/entry';
import { readTranscript, writeTranscript } from './exercise-transcripts';

export type Monitor = ServerAccess & EngineAccess;

const transcripts = new WeakMap<Monitor, Map<string, Transcript>>();

/** A topology's transcript, which outlasts its dashboard. */
export function transcriptOf(monitor: Monitor, topologyId: string): Transcript {
  const known = getOrCreate(transcripts, monitor, () => new Map());
  return getOrCreate(known, topologyId, () => new Transcript(monitor, topologyId));
}

export async function flushTranscripts(monitor: Monitor): Promise<void> {
  await Promise.all([...(transcripts.get(monitor)?.values() ?? [])].map((one) => one.flush()));
}

const isInConsole = ({ by }: ConsoleEntry): boolean => by === 'user' || by === 'lab';

/**
 * The commands of a topology's console. Those of an exercise are stored on the engine at once; all others stay in memory,
 * because they may hold real data.
 */
export class Transcript {
  readonly #monitor: Monitor;
  readonly #id: string;
  #shown: readonly ConsoleEntry[] = [];
  #unstored: readonly ConsoleEntry[] = [];
  #modes: ConsoleNews['modes'] = {};
  #unsaved: string | undefined;
  #writing: Promise<void> = Promise.resolve();
  readonly #changed = new Emitter<ConsoleNews>();
  readonly onChange = this.#changed.subscribe;

  constructor(monitor: Monitor, topologyId: string) {
    this.#monitor = monitor;
    this.#id = topologyId;
  }

  add(entry: Omit<ConsoleEntry, 'id' | 'revision' | 'at'>, at: number = this.#monitor.now()): ConsoleEntry {
    return this.#put({ ...entry, id: randomUUID().slice(0, 13), revision: 0, at });
  }

  update(entry: ConsoleEntry, change: Partial<ConsoleEntry>): ConsoleEntry {
    return this.#put({ ...entry, ...change, revision: entry.revision + 1 });
  }

  setModes(modes: ConsoleNews['modes']): void {
    this.#modes = modes;
    this.#tell([]);
  }

  /** Tells the listeners about all entries, for a page that was just loaded. @throws Failure */
  async replay(): Promise<void> {
    if (this.#monitor.store.get(this.#id)?.exercise) this.#show(await this.ofExercise());
    this.#tell(this.#shown);
  }

  /** Everything that was recorded during the topology's exercise, in any window. @throws Failure */
  async ofExercise(): Promise<ConsoleEntry[]> {
    await this.flush();
    const { entries } = await readTranscript(await this.#monitor.connect(), this.#id);
    return uniteEntries(entries, this.#unstored);
  }

  /** Stores what is not stored yet. Never rejects: a failure is shown in the console, and the entries wait for the next try. */
  flush(): Promise<void> {
    this.#writing = this.#writing.then(async () => {
      const topology = this.#monitor.store.get(this.#id);
      const entries = this.#unstored;
      if (!topology || entries.length === 0) return;
      const before = this.#unsaved;
      try {
        await writeTranscript(await this.#monitor.connect(), topology, entries);
        this.#unstored = this.#unstored.filter((entry) => !entries.includes(entry));
        this.#unsaved = undefined;
      } catch (error) {
        this.#unsaved = errorMessage(error);
        this.#monitor.log.warn(`transcript of ${topology.name}: ${this.#unsaved}`);
      }
      if (this.#unsaved !== before) this.#tell([]);
    });
    return this.#writing;
  }

  #put(entry: ConsoleEntry): ConsoleEntry {
    if (entry.step !== undefined && entry.state !== 'running') {
      this.#unstored = uniteEntries(this.#unstored, [entry]);
      void this.flush();
    }
    this.#show([entry]);
    if (isInConsole(entry)) this.#tell([entry]);
    return entry;
  }

  #show(entries: readonly ConsoleEntry[]): void {
    this.#shown = uniteEntries(this.#shown, entries.filter(isInConsole)).slice(-SHOWN_ENTRIES);
  }

  #tell(entries: readonly ConsoleEntry[]): void {
    this.#changed.emit({ entries, modes: this.#modes, unsaved: this.#unsaved });
  }
}
