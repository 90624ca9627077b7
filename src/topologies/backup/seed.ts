import { dirname, resolve } from 'node:path';
import type { Application } from '../../core/application';
import { Failure } from '../../core/model/failure';
import { LossNotAcceptedFailure } from '../../core/model/refuse-loss';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { type InitialDataLoader, RecreateTopologyFailure } from '../create/create-topology';
import { queryTopology } from '../find-topologies';
import { normalizeTopologyFields } from '../topology-file/topology-fields';

/** The files that a new topology starts with. */
export interface SeedData {
  /** Absolute paths of snapshots, append-only files, or folders with them. */
  readonly paths: readonly string[];
  /** Whether no image was named, so that the topology gets one that can load them. */
  readonly shouldChooseImage?: boolean;
  /** Called with a summary of how many keys were imported, and how many had expired. */
  readonly onLoaded?: (summary: Text) => void;
}

/**
 * The seed that validated fields ask for, if any.
 * @param file the topology file that has the fields; without one, paths are relative to the working directory
 */
export function seedDataFromFields(fields: object, file?: string): SeedData | undefined {
  const { seed, image } = normalizeTopologyFields(fields);
  if (!Array.isArray(seed) || seed.length === 0) return undefined;
  return {
    shouldChooseImage: image === undefined,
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
export async function withImageForSeed(spec: Spec, seed: SeedData | undefined): Promise<Spec> {
  if (!seed?.shouldChooseImage) return spec;
  const { findImportData, imageForImportSources } = await import('../on-demand');
  return { ...spec, image: await imageForImportSources((await findImportData(seed.paths)).sources) };
}

/**
 * Checks the files of a seed, before anything is created.
 * @returns a function that imports them into the new topology
 * @throws Failure if one is missing or holds no data
 */
export async function createSeedLoader(
  app: Application,
  seed: SeedData | undefined,
): Promise<InitialDataLoader | undefined> {
  if (!seed) return undefined;
  const { findImportData, importIntoTopology } = await import('../on-demand');
  await findImportData(seed.paths);
  let mayRecreateTopology = true;
  return async (id, operation) => {
    await app.monitor.relistTopologies();
    const topology = await queryTopology(app, id);
    try {
      const { summary } = await importIntoTopology(
        app,
        seed.paths,
        topology,
        { ...operation, acceptLoss: false },
        { mayRecreateTopology },
      );
      operation.reportStep(summary);
      seed.onLoaded?.(summary);
    } catch (error) {
      if (error instanceof RecreateTopologyFailure) mayRecreateTopology = false;
      // Tests rely on all of their data, so there is no way to accept a loss here.
      if (error instanceof LossNotAcceptedFailure)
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
