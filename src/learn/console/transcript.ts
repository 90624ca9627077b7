import { randomUUID } from 'node:crypto';
import type { Engine } from '../../core/docker/engine';
import { createTopologyRecordVolume } from '../../core/docker/volumes/record-volume';
import { listTopologyVolumes, removeVolume } from '../../core/docker/volumes/volumes';
import { errorMessage, Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { getOrCreate } from '../../core/model/util/collections';
import { Emitter } from '../../core/model/util/emitter';
import type { EngineAccess, RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { LABEL } from '../../core/stored/labels';
import { packRecordsForLabel, unpackRecordsFromLabel } from '../../core/stored/records';
import {
  type ConsoleEntry,
  type ConsoleUpdate,
  isConsoleEntry,
  MAX_CONSOLE_ENTRIES,
  mergeConsoleEntries,
} from './entry';

export type TranscriptAccess = RedisServerAccess & EngineAccess;

const transcripts = new WeakMap<TranscriptAccess, Map<string, ConsoleTranscript>>();

/** A topology's transcript, which outlasts its dashboard. */
export function transcriptOf(monitor: TranscriptAccess, topologyId: string): ConsoleTranscript {
  const byTopology = getOrCreate(transcripts, monitor, () => new Map());
  return getOrCreate(byTopology, topologyId, () => new ConsoleTranscript(monitor, topologyId));
}

export async function flushTranscripts(monitor: TranscriptAccess): Promise<void> {
  await Promise.all([...(transcripts.get(monitor)?.values() ?? [])].map((one) => one.flush()));
}

const isShownInConsole = ({ by }: ConsoleEntry): boolean => by !== 'check' && by !== 'action';

/**
 * The commands of a topology's console. Those of an exercise are stored on the engine at once; all others stay in memory,
 * because they may hold real data.
 */
export class ConsoleTranscript {
  #visibleEntries: readonly ConsoleEntry[] = [];
  #unstoredEntries: readonly ConsoleEntry[] = [];
  #promptSuffixByNode: ConsoleUpdate['promptSuffixByNode'] = {};
  #saveError: string | undefined;
  #pendingWrites: Promise<void> = Promise.resolve();
  readonly #changeEmitter = new Emitter<ConsoleUpdate>();
  readonly onChange = this.#changeEmitter.subscribe;

  constructor(
    private readonly monitor: TranscriptAccess,
    private readonly topologyId: string,
  ) {}

  add(entry: Omit<ConsoleEntry, 'id' | 'revision' | 'at'>, at: number = this.monitor.now()): ConsoleEntry {
    return this.#upsert({ ...entry, id: randomUUID().slice(0, 13), revision: 0, at });
  }

  update(entry: ConsoleEntry, change: Partial<ConsoleEntry>): ConsoleEntry {
    return this.#upsert({ ...entry, ...change, revision: entry.revision + 1 });
  }

  setPromptSuffixes(modes: ConsoleUpdate['promptSuffixByNode']): void {
    this.#promptSuffixByNode = modes;
    this.#emitChange([]);
  }

  /** Tells the listeners about all entries, for a page that was just loaded. @throws Failure */
  async emitAllEntries(): Promise<void> {
    if (this.monitor.store.get(this.topologyId)?.exercise) this.#addVisible(await this.readExerciseEntries());
    this.#emitChange(this.#visibleEntries);
  }

  /** Everything that was recorded during the topology's exercise, in any window. @throws Failure */
  async readExerciseEntries(): Promise<ConsoleEntry[]> {
    await this.flush();
    const { entries } = await readTranscript(await this.monitor.connect(), this.topologyId);
    return mergeConsoleEntries(entries, this.#unstoredEntries);
  }

  /** Stores what is not stored yet. Never rejects: a failure is shown in the console, and the entries wait for the next try. */
  flush(): Promise<void> {
    this.#pendingWrites = this.#pendingWrites.then(async () => {
      const topology = this.monitor.store.get(this.topologyId);
      const entries = this.#unstoredEntries;
      if (!topology || entries.length === 0) return;
      const previousError = this.#saveError;
      try {
        await writeTranscript(await this.monitor.connect(), topology, entries);
        this.#unstoredEntries = this.#unstoredEntries.filter((entry) => !entries.includes(entry));
        this.#saveError = undefined;
      } catch (error) {
        this.#saveError = errorMessage(error);
        this.monitor.log.warn(`transcript of ${topology.name}: ${this.#saveError}`);
      }
      if (this.#saveError !== previousError) this.#emitChange([]);
    });
    return this.#pendingWrites;
  }

  #upsert(entry: ConsoleEntry): ConsoleEntry {
    if (entry.step !== undefined && entry.state !== 'running') {
      this.#unstoredEntries = mergeConsoleEntries(this.#unstoredEntries, [entry]);
      void this.flush();
    }
    this.#addVisible([entry]);
    if (isShownInConsole(entry)) this.#emitChange([entry]);
    return entry;
  }

  #addVisible(entries: readonly ConsoleEntry[]): void {
    this.#visibleEntries = mergeConsoleEntries(this.#visibleEntries, entries.filter(isShownInConsole)).slice(
      -MAX_CONSOLE_ENTRIES,
    );
  }

  #emitChange(entries: readonly ConsoleEntry[]): void {
    this.#changeEmitter.emit({
      entries,
      promptSuffixByNode: this.#promptSuffixByNode,
      saveError: this.#saveError,
    });
  }
}

interface StoredTranscript {
  readonly entries: readonly ConsoleEntry[];
  readonly volumes: readonly string[];
  /** Whether the topology has any other volume. */
  readonly topologyExists: boolean;
}

/** Reads the entries that all windows have recorded during a topology's exercise. @throws Failure */
async function readTranscript(engine: Engine, topologyId: string): Promise<StoredTranscript> {
  const topologyVolumes = (await listTopologyVolumes(engine)).filter(
    ({ labels }) => labels[LABEL.topology] === topologyId,
  );
  const transcriptVolumes = topologyVolumes.flatMap(({ name, labels }) => {
    const packed = labels[LABEL.transcript];
    const entries = packed && unpackRecordsFromLabel(packed, isConsoleEntry);
    return entries ? [{ name, entries }] : [];
  });
  const allEntries = transcriptVolumes.flatMap(({ entries }) => entries);
  return {
    entries: mergeConsoleEntries([], allEntries),
    volumes: transcriptVolumes.map(({ name }) => name),
    topologyExists: topologyVolumes.length > transcriptVolumes.length,
  };
}

/**
 * Adds entries to the stored ones, as is done for the stored activity: a new volume gets all entries before the volumes
 * that were read are removed, so neither a crash nor another window loses any.
 * @throws Failure
 */
async function writeTranscript(
  engine: Engine,
  { id, name }: Pick<TopologySnapshot, 'id' | 'name'>,
  newEntries: readonly ConsoleEntry[],
): Promise<void> {
  const { entries, volumes, topologyExists } = await readTranscript(engine, id);
  if (!topologyExists) return;
  const labels = { [LABEL.transcript]: packTranscript(mergeConsoleEntries(entries, newEntries)) };
  await createTopologyRecordVolume(engine, { id, name }, `transcript-${randomUUID().slice(0, 8)}`, labels);
  // The topology may have been removed meanwhile.
  const afterWrite = await readTranscript(engine, id);
  for (const volume of afterWrite.topologyExists ? volumes : afterWrite.volumes)
    await removeVolume(engine, volume);
}

/** If space is short, long replies are cut rather than any command left out. */
export function packTranscript(entries: readonly ConsoleEntry[]): string {
  for (const maxLength of [Number.POSITIVE_INFINITY, 4000, 400]) {
    const packed = packRecordsForLabel(entries.map((entry) => shortenEntry(entry, maxLength)));
    if (packed) return packed;
  }
  throw new Failure(text('The transcript is full'));
}

function shortenEntry(entry: ConsoleEntry, maxLength: number): ConsoleEntry {
  const reply = entry.reply.join('\n');
  return {
    ...entry,
    // No other window will finish the check.
    ...(entry.state === 'checking' && { state: 'done' }),
    ...(reply.length > maxLength && { reply: reply.slice(0, maxLength).split('\n'), isCut: true }),
    ...(entry.line.length > maxLength && { line: `${entry.line.slice(0, maxLength)}…` }),
  };
}
