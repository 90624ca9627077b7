import { randomUUID } from 'node:crypto';
import type { Engine } from '../../core/docker/engine';
import { LABEL } from '../../core/docker/labels';
import { listTopologyVolumes, removeVolume } from '../../core/docker/volumes/volumes';
import { errorMessage, Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { getOrCreate } from '../../core/model/util/collections';
import { Emitter } from '../../core/model/util/emitter';
import { writeBeside } from '../../core/monitor/listing/exercise-records';
import type { EngineAccess, ServerAccess } from '../../core/monitor/roles';
import { packRecords, unpackRecords } from '../../core/stored/records';
import {
  type ConsoleEntry,
  type ConsoleNews,
  isConsoleEntry,
  SHOWN_ENTRIES,
  uniteEntries,
} from '../console/entry';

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

const isInConsole = ({ by }: ConsoleEntry): boolean => by !== 'check' && by !== 'action';

/**
 * The commands of a topology's console. Those of an exercise are stored on the engine at once; all others stay in memory,
 * because they may hold real data.
 */
export class Transcript {
  #shown: readonly ConsoleEntry[] = [];
  #unstored: readonly ConsoleEntry[] = [];
  #modes: ConsoleNews['modes'] = {};
  #unsaved: string | undefined;
  #writing: Promise<void> = Promise.resolve();
  readonly #changed = new Emitter<ConsoleNews>();
  readonly onChange = this.#changed.subscribe;

  constructor(
    private readonly monitor: Monitor,
    private readonly id: string,
  ) {}

  add(entry: Omit<ConsoleEntry, 'id' | 'revision' | 'at'>, at: number = this.monitor.now()): ConsoleEntry {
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
    if (this.monitor.store.get(this.id)?.exercise) this.#show(await this.ofExercise());
    this.#tell(this.#shown);
  }

  /** Everything that was recorded during the topology's exercise, in any window. @throws Failure */
  async ofExercise(): Promise<ConsoleEntry[]> {
    await this.flush();
    const { entries } = await readTranscript(await this.monitor.connect(), this.id);
    return uniteEntries(entries, this.#unstored);
  }

  /** Stores what is not stored yet. Never rejects: a failure is shown in the console, and the entries wait for the next try. */
  flush(): Promise<void> {
    this.#writing = this.#writing.then(async () => {
      const topology = this.monitor.store.get(this.id);
      const entries = this.#unstored;
      if (!topology || entries.length === 0) return;
      const before = this.#unsaved;
      try {
        await writeTranscript(await this.monitor.connect(), topology, entries);
        this.#unstored = this.#unstored.filter((entry) => !entries.includes(entry));
        this.#unsaved = undefined;
      } catch (error) {
        this.#unsaved = errorMessage(error);
        this.monitor.log.warn(`transcript of ${topology.name}: ${this.#unsaved}`);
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

interface StoredTranscript {
  readonly entries: readonly ConsoleEntry[];
  readonly volumes: readonly string[];
  /** Whether the topology has any other volume. */
  readonly exists: boolean;
}

/** What all windows have recorded during a topology's exercise. @throws Failure */
async function readTranscript(engine: Engine, topologyId: string): Promise<StoredTranscript> {
  const rows = (await listTopologyVolumes(engine)).filter(
    ({ labels }) => labels[LABEL.topology] === topologyId,
  );
  const read = rows.flatMap(({ name, labels }) => {
    const packed = labels[LABEL.transcript];
    const entries = packed && unpackRecords(packed, isConsoleEntry);
    return entries ? [{ name, entries }] : [];
  });
  const all = read.flatMap(({ entries }) => entries);
  return {
    entries: uniteEntries([], all),
    volumes: read.map(({ name }) => name),
    exists: rows.length > read.length,
  };
}

/**
 * Adds entries to the stored ones, in the way of timeline-volumes.ts: a new volume gets all entries before the volumes
 * that were read are removed, so neither a crash nor another window loses any.
 * @throws Failure
 */
async function writeTranscript(
  engine: Engine,
  { id, name }: Pick<TopologySnapshot, 'id' | 'name'>,
  more: readonly ConsoleEntry[],
): Promise<void> {
  const { entries, volumes, exists } = await readTranscript(engine, id);
  if (!exists) return;
  const labels = { [LABEL.transcript]: packTranscript(uniteEntries(entries, more)) };
  await writeBeside(engine, { id, name }, `transcript-${randomUUID().slice(0, 8)}`, labels);
  // The topology may have been removed meanwhile.
  const after = await readTranscript(engine, id);
  for (const volume of after.exists ? volumes : after.volumes) await removeVolume(engine, volume);
}

/** If space is short, long replies are cut rather than any command left out. */
export function packTranscript(entries: readonly ConsoleEntry[]): string {
  for (const most of [Number.POSITIVE_INFINITY, 4000, 400]) {
    const packed = packRecords(entries.map((entry) => shortened(entry, most)));
    if (packed) return packed;
  }
  throw new Failure(text('The transcript is full'));
}

function shortened(entry: ConsoleEntry, most: number): ConsoleEntry {
  const reply = entry.reply.join('\n');
  return {
    ...entry,
    // No other window will finish the check.
    ...(entry.state === 'checking' && { state: 'done' }),
    ...(reply.length > most && { reply: reply.slice(0, most).split('\n'), isCut: true }),
    ...(entry.line.length > most && { line: `${entry.line.slice(0, most)}…` }),
  };
}
