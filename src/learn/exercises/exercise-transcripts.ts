import { randomUUID } from 'node:crypto';
import type { Engine } from '../../core/docker/engine';
import { LABEL, writeTopologyLabels } from '../../core/docker/labels';
import { createVolume, listTopologyVolumes, removeVolume } from '../../core/docker/volumes/volumes';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { packRecords, unpackRecords } from '../../core/stored/records';
import { type ConsoleEntry, isConsoleEntry, uniteEntries } from '../console/entry';

interface StoredTranscript {
  readonly entries: readonly ConsoleEntry[];
  readonly volumes: readonly string[];
  /** Whether the topology has any other volume. */
  readonly exists: boolean;
}

/** What all windows have recorded during a topology's exercise. @throws Failure */
export async function readTranscript(engine: Engine, topologyId: string): Promise<StoredTranscript> {
  const rows = (await listTopologyVolumes(engine)).filter(
    ({ labels }) => labels[LABEL.topology] === topologyId,
  );
  const read = rows.flatMap(({ name, labels }) => {
    const packed = labels[LABEL.transcript];
    const entries = packed && unpackRecords(packed, isConsoleEntry);
    return entries ? [{ name, entries }] : [];
  });
  return {
    entries: uniteEntries(
      [],
      read.flatMap(({ entries }) => entries),
    ),
    volumes: read.map(({ name }) => name),
    exists: rows.length > read.length,
  };
}

/**
 * Adds entries to the stored ones, in the way of timeline-volumes.ts: a new volume gets all entries before the volumes
 * that were read are removed, so neither a crash nor another window loses any.
 * @throws Failure
 */
export async function writeTranscript(
  engine: Engine,
  { id, name }: Pick<TopologySnapshot, 'id' | 'name'>,
  more: readonly ConsoleEntry[],
): Promise<void> {
  const { entries, volumes, exists } = await readTranscript(engine, id);
  if (!exists) return;
  await createVolume(engine, {
    name: `${name}-${id.slice(0, 8)}-transcript-${randomUUID().slice(0, 8)}`,
    labels: {
      ...writeTopologyLabels({ topology: id, name }),
      [LABEL.transcript]: pack(uniteEntries(entries, more)),
    },
  });
  // The topology may have been removed meanwhile.
  const after = await readTranscript(engine, id);
  for (const volume of after.exists ? volumes : after.volumes) await removeVolume(engine, volume);
}

/** If space is short, long replies are cut rather than any command left out. */
function pack(entries: readonly ConsoleEntry[]): string {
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
