import { dirname, resolve } from 'node:path';
import type { Application } from '../../core/application';
import { Failure } from '../../core/model/failure';
import { LossRefused } from '../../core/model/refuse-loss';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { CreationRestartNeeded, type LoadData } from '../create/create-topology';
import { queryTopology } from '../find-topologies';
import { normalizeFields } from '../topology-file/topology-fields';

/** The files that a new topology starts with. */
export interface Seed {
  /** Absolute paths of snapshots, append-only files, or folders with them. */
  readonly paths: readonly string[];
  /** Whether no image was named, so that the topology gets one that can load them. */
  readonly choosesImage?: boolean;
  /** Called with a summary of how many keys were imported, and how many had expired. */
  readonly onLoaded?: (summary: Text) => void;
}

/**
 * The seed that validated fields ask for, if any.
 * @param file the topology file that has the fields; without one, paths are relative to the working directory
 */
export function seedOf(fields: object, file?: string): Seed | undefined {
  const { seed, image } = normalizeFields(fields);
  if (!Array.isArray(seed) || seed.length === 0) return undefined;
  return {
    choosesImage: image === undefined,
    paths: seed.map((path: string) =>
      // A file that was written on Windows has to work for the whole team.
      file === undefined ? resolve(path) : resolve(dirname(file), path.replaceAll('\\', '/')),
    ),
  };
}

/**
 * The spec of a new topology, with a newer image than the default if a newer server wrote its seed.
 * @throws Failure if a file is missing or holds no data
 */
export async function withImageForSeed(spec: Spec, seed: Seed | undefined): Promise<Spec> {
  if (!seed?.choosesImage) return spec;
  const { findImportData, imageForSources } = await import('../on-demand');
  return { ...spec, image: await imageForSources((await findImportData(seed.paths)).sources) };
}

/**
 * Checks the files of a seed, before anything is created.
 * @returns a function that imports them into the new topology
 * @throws Failure if one is missing or holds no data
 */
export async function prepareSeed(app: Application, seed: Seed | undefined): Promise<LoadData | undefined> {
  if (!seed) return undefined;
  const { findImportData, importIntoTopology } = await import('../on-demand');
  await findImportData(seed.paths);
  let isExpendable = true;
  return async (id, operation) => {
    await app.monitor.relist();
    const topology = await queryTopology(app, id);
    try {
      const { what: summary } = await importIntoTopology(
        app,
        seed.paths,
        topology,
        { ...operation, acceptLoss: false },
        { isExpendable },
      );
      operation.step(summary);
      seed.onLoaded?.(summary);
    } catch (error) {
      if (error instanceof CreationRestartNeeded) isExpendable = false;
      // Tests rely on all of their data, so there is no way to accept a loss here.
      if (error instanceof LossRefused)
        throw new Failure(error.what, {
          next: text(
            '{0} was not created. Change its settings, or choose different initial data (“seed”).',
            topology.name,
          ),
        });
      throw error;
    }
  };
}
