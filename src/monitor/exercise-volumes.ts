import type { ContainerRow } from '../docker/container-row';
import type { Engine } from '../docker/engine';
import { LABEL, writeTopologyLabels } from '../docker/labels';
import { createVolume, listTopologyVolumes } from '../docker/volumes';
import { STEPS } from '../domain/exercise/progress';
import { errorMessage } from '../domain/failure';
import type { Log } from '../domain/log';
import type { TopologySnapshot } from '../domain/snapshot';
import type { Shape } from '../domain/spec';
import type { ExerciseRecord, Store } from './store';

/**
 * Records progress in the label of an empty volume, which is removed with the topology. Labels cannot change, so each
 * record has its own volume. The furthest one counts, so windows need no lock.
 * @throws Failure
 */
export function writeExercise(
  engine: Engine,
  { id, name }: Pick<TopologySnapshot, 'id' | 'name'>,
  record: ExerciseRecord,
): Promise<void> {
  const value = record === 'ended' ? record : `${record.shape}-${record.done}`;
  return createVolume(engine, {
    name: `${name}-${id.slice(0, 8)}-${value}`,
    labels: { ...writeTopologyLabels({ topology: id, name }), [LABEL.exercise]: value },
  });
}

/** Anyone can write labels, so an invalid one yields undefined. */
function parseRecord(value = ''): ExerciseRecord | undefined {
  if (value === 'ended') return value;
  const match = /^(replication|sentinel|cluster)-(\d+)$/.exec(value);
  if (!match) return undefined;
  const shape = match[1] as Shape;
  return { shape, done: Math.min(Number(match[2]), STEPS[shape].length) };
}

/** Puts the engine's records into the store, if any of these containers may belong to an exercise. @throws Failure */
export async function readExercises(
  engine: Engine,
  store: Store,
  rows: readonly ContainerRow[],
): Promise<void> {
  const known = rows.flatMap(({ labels }) => (labels ? [store.get(labels.topology)] : []));
  if (known.every((topology) => topology && !topology.exercise)) return;
  for (const { labels } of await listTopologyVolumes(engine)) {
    const record = parseRecord(labels[LABEL.exercise]);
    if (record) store.setExercise(labels[LABEL.topology] ?? '', record);
  }
}

/** Writes the steps that are ticked in this process to the engine. */
export class ExerciseVolumes {
  #writing: Promise<void> = Promise.resolve();
  readonly dispose: () => void;

  constructor(monitor: { readonly store: Store; readonly log: Log; connect(): Promise<Engine> }) {
    this.dispose = monitor.store.onStepDone((id) => {
      this.#writing = this.#writing
        .then(async () => {
          const topology = monitor.store.get(id);
          if (topology?.exercise) await writeExercise(await monitor.connect(), topology, topology.exercise);
        })
        .catch((error: unknown) => monitor.log.warn(`progress of an exercise: ${errorMessage(error)}`));
    });
  }

  /** Resolves when everything is written. */
  flush(): Promise<void> {
    return this.#writing;
  }
}
