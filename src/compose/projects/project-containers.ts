import { existsSync } from 'node:fs';
import path, { type PlatformPath } from 'node:path';
import { inspectContainer } from '../../core/docker/containers/containers';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import type { Engine } from '../../core/docker/engine';
import { inspectImage } from '../../core/docker/images/images';
import { projectOf, serviceOf } from '../../core/model/compose-labels';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { firstOfEach, getOrCreate } from '../../core/model/util/collections';
import type { ProjectLabels } from '../read/model';
import type { ProjectContainer } from '../setup';

/** Finds the files that Compose's labels name. It records paths as its own process saw them. */
export interface PathLabels {
  readonly workingDir: string;
  readonly configFiles: string;
  readonly environmentFile: string;
}

export interface FileSystem {
  readonly path: PlatformPath;
  readonly exists: (file: string) => boolean;
}

/** How Windows and WSL name each other's paths. */
function translated(written: string, { path: { sep } }: FileSystem): string {
  if (sep === '\\')
    return written.replace(/^\/mnt\/([a-z])(?:\/|$)/, (_, drive: string) => `${drive.toUpperCase()}:\\`);
  const [start, drive] = /^(?:([a-z]):(?=\\)|\\\\wsl(?:\$|\.localhost)\\[^\\]+)/i.exec(written) ?? [];
  if (start === undefined) return written;
  return `${drive ? `/mnt/${drive.toLowerCase()}` : ''}${written.slice(start.length).replaceAll('\\', '/')}`;
}

/** Commas separate the paths of a label, but a folder's name may have one too. */
const pathsIn = (label: string): string[] =>
  label.split(/^([a-z]:|[\\/])/i.test(label) ? /,(?=[a-z]:|[\\/])/i : ',').filter(Boolean);

export function locateFiles(
  { workingDir, configFiles, environmentFile }: PathLabels,
  system: FileSystem = { path, exists: existsSync },
): Pick<ProjectLabels, 'folder' | 'files' | 'envFiles'> {
  const { resolve, basename, isAbsolute } = system.path;
  const folder = system.exists(workingDir) ? workingDir : translated(workingDir, system);
  const locate = (written: string): string => {
    const own = resolve(folder, folder === workingDir ? written : translated(written, system));
    // For `-f deploy/compose.yml`, podman-compose records that relative path, although its working folder is already deploy.
    const beside = resolve(folder, basename(written));
    return !isAbsolute(written) && !system.exists(own) && system.exists(beside) ? beside : own;
  };
  return { folder, files: pathsIn(configFiles).map(locate), envFiles: pathsIn(environmentFile).map(locate) };
}

const LABEL = 'com.docker.compose.project';

/** A label of containers, and with newer versions of Compose also of networks. */
export const CONFIG_HASH = 'com.docker.compose.config-hash';

export interface LabeledContainer extends ProjectContainer {
  readonly configHash: string | undefined;
  readonly imageId: string;
  /** The paths on the machine that it has mounted. */
  readonly binds: readonly string[];
}

export interface Projects {
  readonly projects: readonly ProjectLabels[];
  /** All containers of the projects, including stopped ones and those that run no Redis. */
  readonly containers: readonly LabeledContainer[];
  /** The folders of the projects that were started on the other side of WSL, as they are named there. */
  readonly startedIn: ReadonlyMap<string, string>;
}

/** The Compose projects to which a topology's nodes belong, as far as they name their files. @throws Failure */
export async function projectsOnEngine(engine: Engine, { nodes }: TopologySnapshot): Promise<Projects> {
  const rows = (await listAllContainers(engine)).filter(
    ({ rawLabels }) => rawLabels[`${LABEL}.config_files`],
  );
  const own = rows.filter(({ facts }) => nodes.some(({ container }) => container?.id === facts.id));
  // The newest container's labels count: a later `up` may have had more files, as with `-f compose.yml -f extra.yml`.
  const newest = firstOfEach(
    own.toSorted((a, b) => b.createdAt - a.createdAt),
    projectOf,
  );
  const images = new Map<string, ReturnType<typeof inspectImage>>();
  const inProjects = rows.filter(
    (row) =>
      projectOf(row) !== undefined &&
      newest.some((other) => projectOf(other) === projectOf(row)) &&
      row.rawLabels['com.docker.compose.oneoff'] !== 'True',
  );
  const containers = inProjects.map(async (row): Promise<LabeledContainer> => {
    const { Id, Config, Image, State, Mounts } = await inspectContainer(engine, row.facts.id);
    return {
      id: Id,
      project: projectOf(row) ?? '',
      service: serviceOf(row) ?? '',
      imageName: Config.Image,
      imageId: Image,
      configHash: row.rawLabels[CONFIG_HASH],
      binds: (Mounts ?? []).filter(({ Type }) => Type === 'bind').map(({ Source }) => Source),
      image: await getOrCreate(images, Image, () => inspectImage(engine, Image)),
      created: { entrypoint: [Config.Entrypoint ?? []].flat(), cmd: Config.Cmd ?? [], env: Config.Env ?? [] },
      startedAt: engine.onOurClock(Date.parse(State.StartedAt)),
      exitCode: State.Running && !State.Restarting ? undefined : State.ExitCode,
    };
  });
  const all = await Promise.all(containers);
  const projects: ProjectLabels[] = [];
  const startedIn = new Map<string, string>();
  for (const row of newest) {
    const name = projectOf(row);
    if (!name) continue;
    const label = (key: string) => row.rawLabels[`${LABEL}.${key}`] ?? '';
    const workingDir = label('working_dir');
    const paths = locateFiles({
      workingDir,
      configFiles: label('config_files'),
      environmentFile: label('environment_file'),
    });
    if (paths.folder !== workingDir) startedIn.set(name, workingDir);
    projects.push({
      name,
      ...paths,
      existing: all.filter(({ project }) => project === name).map(({ service }) => service),
    });
  }
  return { projects, startedIn, containers: all.sort((a, b) => a.service.localeCompare(b.service)) };
}
