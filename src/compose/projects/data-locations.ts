/** Where a Compose project may have data on an engine. This only lists, so a project that has never run costs little. */
import { existsSync, realpathSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { ContainerSummary } from '../../core/docker/containers/container-row';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import type { Engine } from '../../core/docker/engine';
import { hasImage } from '../../core/docker/images/images';
import { hasVolume } from '../../core/docker/volumes/volumes';
import { composeProjectOf, composeServiceOf } from '../../core/model/compose-labels';
import type { DataFolder, PersistentDataFile, ServerToBackUp } from '../../core/model/observed/next-start';
import { isEmptyRdb } from '../../core/model/rdb/snapshot-fields';
import { firstOfEach } from '../../core/model/util/collections';
import { locateProjectFiles } from './label-paths';

export interface ContainerDataLocation {
  readonly kind: 'container';
  readonly name: string;
  readonly server: ServerToBackUp;
  readonly row: ContainerSummary;
}

/** A data folder in named volumes or folders of the machine that no container has mounted, as after `down`. */
export interface MountDataLocation {
  readonly kind: 'mount';
  readonly name: string;
  readonly server: ServerToBackUp;
  readonly folder: DataFolder;
}

export type ProjectDataLocation = ContainerDataLocation | MountDataLocation;

/** @throws Failure, Cancelled */
export async function findDataLocations(
  engine: Engine,
  servers: readonly ServerToBackUp[],
  signal: AbortSignal,
): Promise<ProjectDataLocation[]> {
  const rows = await listAllContainers(engine, signal);
  const locations = await Promise.all(
    servers.flatMap((server) =>
      namesOfProject(server, rows).map((project) =>
        findServerDataLocations(engine, server, project, rows, signal),
      ),
    ),
  );
  // Services, and projects in one folder, may share a container or a mount.
  const locationKey = (location: ProjectDataLocation): string =>
    location.kind === 'container' ? location.row.facts.id : location.folder.kept.map(hostPathOf).join();
  return firstOfEach(locations.flat(), locationKey);
}

const resolveSymlinks = (folder: string): string => (existsSync(folder) ? realpathSync(folder) : folder);

/** A project may also have been started with `--project-name`, which only its containers tell. */
function namesOfProject({ project }: ServerToBackUp, rows: readonly ContainerSummary[]): string[] {
  const isFromProjectFolder = ({ rawLabels }: ContainerSummary): boolean => {
    const workingDir = rawLabels['com.docker.compose.project.working_dir'];
    if (!workingDir) return false;
    const { folder } = locateProjectFiles({ workingDir, configFiles: '', environmentFile: '' });
    return resolveSymlinks(folder) === resolveSymlinks(project.folder);
  };
  return [
    ...new Set([
      project.name,
      ...rows.filter(isFromProjectFolder).flatMap((row) => composeProjectOf(row) ?? []),
    ]),
  ];
}

async function findServerDataLocations(
  engine: Engine,
  server: ServerToBackUp,
  project: string,
  rows: readonly ContainerSummary[],
  signal: AbortSignal,
): Promise<ProjectDataLocation[]> {
  const serviceRows = rows.filter(
    (row) =>
      composeServiceOf(row) === server.service && row.rawLabels['com.docker.compose.oneoff'] !== 'True',
  );
  const locations: ProjectDataLocation[] = serviceRows
    .filter((row) => composeProjectOf(row) === project)
    .map((row) => ({ kind: 'container', name: row.facts.name, server, row }));
  const projectNames = namesOfProject(server, rows);
  // Docker Desktop reports a mounted folder by its path in the virtual machine, so only the last part is compared.
  const mountedNames = serviceRows
    .filter((row) => projectNames.includes(composeProjectOf(row) ?? ''))
    .flatMap(({ mountSources = [] }) => mountSources.map((source) => basename(source)));
  for (const folder of server.folders) {
    const files = folder.kept
      .map((file) => withProjectName(file, server.project.name, project))
      .filter(({ mount }) => !mountedNames.includes(basename(mount.source)));
    const existence = await Promise.all(files.map((file) => dataFileMayExist(engine, server, file, signal)));
    const existingFiles = files.filter((_, i) => existence[i]);
    if (existingFiles.length > 0)
      locations.push({
        kind: 'mount',
        name: `${project}-${server.service}`,
        server,
        folder: { ...folder, kept: existingFiles },
      });
  }
  return locations;
}

/** Compose puts the project's name in front of that of a volume. */
function withProjectName(file: PersistentDataFile, defaultName: string, project: string): PersistentDataFile {
  const { kind, source } = file.mount;
  if (kind !== 'volume' || !source.startsWith(`${defaultName}_`)) return file;
  return { ...file, mount: { ...file.mount, source: project + source.slice(defaultName.length) } };
}

const hostPathOf = ({ path, mount }: PersistentDataFile): string =>
  join(mount.source, path.slice(mount.target.length));

/** A snapshot without data has only its header and a few fields. */
const MAX_EMPTY_SNAPSHOT_BYTES = 1024;

async function dataFileMayExist(
  engine: Engine,
  { images }: ServerToBackUp,
  file: PersistentDataFile,
  signal: AbortSignal,
): Promise<boolean> {
  const { kind, source } = file.mount;
  // The name of a volume that depends on an unset variable begins with a question mark.
  if (kind === 'volume') return !source.startsWith('?') && hasVolume(engine, source, signal);
  // The folder is on the engine's machine, where the project cannot have run without its image.
  if (!engine.isLocal)
    return (await Promise.all(images.map((one) => hasImage(engine, one, signal)))).includes(true);
  try {
    const path = hostPathOf(file);
    const stats = await stat(path);
    if (!stats.isFile() || stats.size === 0) return false;
    return stats.size > MAX_EMPTY_SNAPSHOT_BYTES || !isEmptyRdb(await readFile(path));
  } catch (error) {
    // The engine can read what the server's user keeps from us.
    return !['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '');
  }
}
