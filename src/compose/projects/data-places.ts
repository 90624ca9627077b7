/** Where a Compose project may have data on an engine. This only lists, so a project that has never run costs little. */
import { existsSync, realpathSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { ContainerRow } from '../../core/docker/containers/container-row';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import type { Engine } from '../../core/docker/engine';
import { hasImage } from '../../core/docker/images/images';
import { hasVolume } from '../../core/docker/volumes/volumes';
import { projectOf, serviceOf } from '../../core/model/compose-labels';
import type { DataFolder, KeptFile, ServerAtStake } from '../../core/model/observed/next-start';
import { isEmptySnapshot } from '../../core/model/rdb/snapshot-fields';
import { firstOfEach } from '../../core/model/util/collections';
import { locateFiles } from './project-containers';

export interface ContainerPlace {
  readonly kind: 'container';
  readonly name: string;
  readonly server: ServerAtStake;
  readonly row: ContainerRow;
}

/** A data folder in named volumes or folders of the machine that no container has mounted, as after `down`. */
export interface MountPlace {
  readonly kind: 'mount';
  readonly name: string;
  readonly server: ServerAtStake;
  readonly folder: DataFolder;
}

export type DataPlace = ContainerPlace | MountPlace;

/** @throws Failure, Cancelled */
export async function findDataPlaces(
  engine: Engine,
  servers: readonly ServerAtStake[],
  signal: AbortSignal,
): Promise<DataPlace[]> {
  const rows = await listAllContainers(engine, signal);
  const places = await Promise.all(
    servers.flatMap((server) =>
      namesOfProject(server, rows).map((project) => placesOf(engine, server, project, rows, signal)),
    ),
  );
  // Services, and projects in one folder, may share a container or a mount.
  const identity = (place: DataPlace): string =>
    place.kind === 'container' ? place.row.facts.id : place.folder.kept.map(sourceOf).join();
  return firstOfEach(places.flat(), identity);
}

const withoutLinks = (folder: string): string => (existsSync(folder) ? realpathSync(folder) : folder);

/** A project may also have been started with `--project-name`, which only its containers tell. */
function namesOfProject({ project }: ServerAtStake, rows: readonly ContainerRow[]): string[] {
  const isFromHere = ({ rawLabels }: ContainerRow): boolean => {
    const workingDir = rawLabels['com.docker.compose.project.working_dir'];
    if (!workingDir) return false;
    const { folder } = locateFiles({ workingDir, configFiles: '', environmentFile: '' });
    return withoutLinks(folder) === withoutLinks(project.folder);
  };
  return [...new Set([project.name, ...rows.filter(isFromHere).flatMap((row) => projectOf(row) ?? [])])];
}

async function placesOf(
  engine: Engine,
  server: ServerAtStake,
  project: string,
  rows: readonly ContainerRow[],
  signal: AbortSignal,
): Promise<DataPlace[]> {
  const ofService = rows.filter(
    (row) => serviceOf(row) === server.service && row.rawLabels['com.docker.compose.oneoff'] !== 'True',
  );
  const places: DataPlace[] = ofService
    .filter((row) => projectOf(row) === project)
    .map((row) => ({ kind: 'container', name: row.facts.name, server, row }));
  const projects = namesOfProject(server, rows);
  // Docker Desktop reports a mounted folder by its path in the virtual machine, so only the last part is compared.
  const mounted = ofService
    .filter((row) => projects.includes(projectOf(row) ?? ''))
    .flatMap(({ mountSources = [] }) => mountSources.map((source) => basename(source)));
  for (const folder of server.folders) {
    const files = folder.kept
      .map((file) => inProject(file, server.project.name, project))
      .filter(({ mount }) => !mounted.includes(basename(mount.source)));
    const exist = await Promise.all(files.map((file) => mayExist(engine, server, file, signal)));
    const kept = files.filter((_, i) => exist[i]);
    if (kept.length > 0)
      places.push({
        kind: 'mount',
        name: `${project}-${server.service}`,
        server,
        folder: { ...folder, kept },
      });
  }
  return places;
}

/** Compose puts the project's name in front of that of a volume. */
function inProject(file: KeptFile, usual: string, project: string): KeptFile {
  const { kind, source } = file.mount;
  if (kind !== 'volume' || !source.startsWith(`${usual}_`)) return file;
  return { ...file, mount: { ...file.mount, source: project + source.slice(usual.length) } };
}

const sourceOf = ({ path, mount }: KeptFile): string => join(mount.source, path.slice(mount.target.length));

/** A snapshot without data has only its header and a few fields. In bytes. */
const MAX_EMPTY_SNAPSHOT = 1024;

async function mayExist(
  engine: Engine,
  { images }: ServerAtStake,
  file: KeptFile,
  signal: AbortSignal,
): Promise<boolean> {
  const { kind, source } = file.mount;
  // The name of a volume that depends on an unset variable begins with a question mark.
  if (kind === 'volume') return !source.startsWith('?') && hasVolume(engine, source, signal);
  // The folder is on the engine's machine, where the project cannot have run without its image.
  if (!engine.local)
    return (await Promise.all(images.map((one) => hasImage(engine, one, signal)))).includes(true);
  try {
    const path = sourceOf(file);
    const found = await stat(path);
    if (!found.isFile() || found.size === 0) return false;
    return found.size > MAX_EMPTY_SNAPSHOT || !isEmptySnapshot(await readFile(path));
  } catch (error) {
    // The engine can read what the server's user keeps from us.
    return !['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '');
  }
}
