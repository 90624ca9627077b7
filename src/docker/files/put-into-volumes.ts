import { randomUUID } from 'node:crypto';
import { posix } from 'node:path';
import { createContainer, removeContainer } from '../containers/containers';
import type { Engine } from '../engine';
import { LABEL } from '../labels';
import { putFiles } from './files';
import type { TarFile, TarFolder } from './tar';

export interface VolumeContent {
  readonly volume: string;
  readonly files: readonly TarFile[];
  readonly folders: readonly TarFolder[];
}

/** Before version 24, Docker starts a copy of itself for each archive, which costs more than a container that never runs. */
export const hasSlowUploads = ({ dockerVersion }: Engine): boolean =>
  dockerVersion !== undefined && dockerVersion < 24;

const FOLDER = '/volumes';

/**
 * Writes files into several volumes with one archive, through a container that never runs. If the caller dies before that
 * is removed, it goes with the topology.
 * @throws Failure, Cancelled
 */
export async function putIntoVolumes(
  engine: Engine,
  { topology, image }: { readonly topology: string; readonly image: string },
  contents: readonly VolumeContent[],
  signal: AbortSignal,
): Promise<void> {
  const options = {
    name: `${contents[0]?.volume}-files`,
    image,
    command: ['true'],
    labels: { [LABEL.held]: randomUUID(), [LABEL.topology]: topology },
    otherVolumes: contents.map(({ volume }, i) => ({ name: volume, target: `${FOLDER}/${i}` })),
  };
  const below = <T extends { readonly path: string }>(entries: readonly T[], i: number): T[] =>
    entries.map((entry) => ({ ...entry, path: posix.join(String(i), entry.path) }));
  const files = contents.flatMap((content, i) => below(content.files, i));
  const folders = contents.flatMap((content, i) => below(content.folders, i));
  const id = await createContainer(engine, options, signal);
  try {
    await putFiles(engine, id, FOLDER, files, { folders, signal });
  } finally {
    await removeContainer(engine, id);
  }
}
