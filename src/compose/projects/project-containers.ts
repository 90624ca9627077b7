import { inspectContainer } from '../../core/docker/containers/containers';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import type { Engine } from '../../core/docker/engine';
import { inspectImage } from '../../core/docker/images/images';
import { composeProjectOf, composeServiceOf } from '../../core/model/compose-labels';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { firstOfEach, getOrCreate } from '../../core/model/util/collections';
import type { ComposeProjectLabels } from '../read/model';
import type { ProjectContainer } from '../setup';
import { locateProjectFiles } from './label-paths';

const PROJECT_LABEL = 'com.docker.compose.project';

/** A label of containers, and with newer versions of Compose also of networks. */
export const CONFIG_HASH_LABEL = 'com.docker.compose.config-hash';

export interface InspectedProjectContainer extends ProjectContainer {
  readonly configHash: string | undefined;
  readonly imageId: string;
  /** The paths on the machine that the container has mounted. */
  readonly bindMountSources: readonly string[];
}

export interface ComposeProjectsOnEngine {
  readonly projects: readonly ComposeProjectLabels[];
  /** All containers of the projects, including stopped ones and those that run no Redis. */
  readonly containers: readonly InspectedProjectContainer[];
  /** The folders of the projects that were started on the other side of WSL, as they are named there. */
  readonly originalFolders: ReadonlyMap<string, string>;
}

/** The Compose projects to which a topology's nodes belong, as far as they name their files. @throws Failure */
export async function readComposeProjectsOnEngine(
  engine: Engine,
  { nodes }: TopologySnapshot,
): Promise<ComposeProjectsOnEngine> {
  const rows = (await listAllContainers(engine)).filter(
    ({ rawLabels }) => rawLabels[`${PROJECT_LABEL}.config_files`],
  );
  const nodeRows = rows.filter(({ facts }) => nodes.some(({ container }) => container?.id === facts.id));
  // The newest container's labels count: a later `up` may have had more files, as with `-f compose.yml -f extra.yml`.
  const newestRows = firstOfEach(
    nodeRows.toSorted((a, b) => b.createdAt - a.createdAt),
    composeProjectOf,
  );
  const images = new Map<string, ReturnType<typeof inspectImage>>();
  const projectRows = rows.filter(
    (row) =>
      composeProjectOf(row) !== undefined &&
      newestRows.some((other) => composeProjectOf(other) === composeProjectOf(row)) &&
      row.rawLabels['com.docker.compose.oneoff'] !== 'True',
  );
  const inspections = projectRows.map(async (row): Promise<InspectedProjectContainer> => {
    const { Id, Config, Image, State, Mounts } = await inspectContainer(engine, row.facts.id);
    return {
      id: Id,
      project: composeProjectOf(row) ?? '',
      service: composeServiceOf(row) ?? '',
      imageName: Config.Image,
      imageId: Image,
      configHash: row.rawLabels[CONFIG_HASH_LABEL],
      bindMountSources: (Mounts ?? []).filter(({ Type }) => Type === 'bind').map(({ Source }) => Source),
      imageDefaults: await getOrCreate(images, Image, () => inspectImage(engine, Image)),
      createdWith: {
        entrypoint: [Config.Entrypoint ?? []].flat(),
        cmd: Config.Cmd ?? [],
        env: Config.Env ?? [],
      },
      startedAt: engine.toLocalTime(Date.parse(State.StartedAt)),
      exitCode: State.Running && !State.Restarting ? undefined : State.ExitCode,
    };
  });
  const inspectedContainers = await Promise.all(inspections);
  const projects: ComposeProjectLabels[] = [];
  const originalFolders = new Map<string, string>();
  for (const row of newestRows) {
    const name = composeProjectOf(row);
    if (!name) continue;
    const label = (key: string) => row.rawLabels[`${PROJECT_LABEL}.${key}`] ?? '';
    const workingDir = label('working_dir');
    const paths = locateProjectFiles({
      workingDir,
      configFiles: label('config_files'),
      environmentFile: label('environment_file'),
    });
    if (paths.folder !== workingDir) originalFolders.set(name, workingDir);
    projects.push({
      name,
      ...paths,
      servicesWithContainers: inspectedContainers
        .filter(({ project }) => project === name)
        .map(({ service }) => service),
    });
  }
  return {
    projects,
    originalFolders,
    containers: inspectedContainers.sort((a, b) => a.service.localeCompare(b.service)),
  };
}
