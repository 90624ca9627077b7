import { dirname } from 'node:path';
import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { execInContainer } from '../../core/docker/exec/exec';
import { readImageBuildTime } from '../../core/docker/images/images';
import { hasHostAlias } from '../../core/docker/networks/host-alias';
import { debugOnError, Failure, isFailure } from '../../core/model/failure';
import { joinNames } from '../../core/model/node-names';
import type { ComposePatch, NextStart, PatchReview } from '../../core/model/observed/next-start';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { hasContainer, runIdOf } from '../../core/model/topology';
import { passwordFingerprint } from '../../core/redis/queries/query-access';
import { readNetworkAddressesEntry } from '../../diagnosis/repair/network-addresses-entry';
import { readRepairLines } from '../../diagnosis/repair/repair-record';
import { describePendingBuilds } from '../built-files';
import type { LiveState, ServerRunFacts } from '../checks/check-context';
import { createPasswordMask } from '../passwords';
import { planNextStart } from '../plan-patch';
import { differingServices } from '../read/compare-readings';
import { tryRead } from '../read/limits';
import type { ComposeMachine, ComposeProject, ComposeService, ProjectLabels } from '../read/model';
import { isEnabledByProfiles, readProject } from '../read/project';
import { findServersAtStake } from '../servers-at-stake';
import {
  type ComposeMember,
  type ComposeSetup,
  type ComposeSources,
  isSameService,
  type ProjectContainer,
  readComposeSetup,
} from '../setup';
import { findComposeObjection } from './check-patch';
import { planStepsAfterPatch, type RunningProject } from './commands-after-patch';
import { ComposeCli, explicitProfilesOf } from './compose-config';
import { hostInterfacesOf } from './host-interfaces';
import type { EngineProjects, LabeledContainer } from './project-containers';
import { ProjectFiles } from './project-files';

/**
 * @param mayReadAgain whether to begin anew if a file is saved meanwhile
 * @throws Failure if the files cannot be read, or are not those of the containers
 */
export async function readNextStart(
  runningProject: RunningProject,
  knownState: Pick<LiveState, 'findings' | 'repaired' | 'ignored'>,
  mayReadAgain = true,
): Promise<NextStart> {
  const { engine, engineProjects, topology, log } = runningProject;
  const machine = new ProjectFiles(engineProjects.projects, log);
  const projects = engineProjects.projects.map((labels) => withShellFolder(labels, engineProjects, machine));
  const parsedProjects = projects.map((labels) => readProject(labels, machine));
  const services = parsedProjects.flatMap((project) => project.services);
  const containers = await withBuildTimes(runningProject, services);
  assertStillDefined(runningProject, services);
  const networkNames = new Set(services.flatMap(({ networks }) => networks.map(({ name }) => name)));
  const ownSources: ComposeSources = {
    projects,
    containers,
    machine,
    nodes: topology.nodes,
    resolvedServices: [],
  };
  const compose = new ComposeCli((output) => createPasswordMask([readComposeSetup(ownSources)])(output));
  const [resolved, networks] = await Promise.all([
    Promise.all(
      parsedProjects.map((one) => compose.resolve({ ...one, profiles: explicitProfilesOf(one) }, machine)),
    ),
    Promise.all([...networkNames].map((name) => readNetworkAddressesEntry(engine, name, log))),
  ]);
  // Compose may have read other files than we did, which would look like a difference between the two readings.
  if (machine.hasChanged()) {
    if (!mayReadAgain) throw new Failure(text('The files were changed while they were being read'));
    return readNextStart(runningProject, knownState, false);
  }
  const resolvedServices = resolved.flatMap((one) => one?.services ?? []);
  const sources = { ...ownSources, resolvedServices: differingServices(services, resolvedServices) };
  for (const { name } of sources.resolvedServices) log.debug(`Compose reads the service ${name} differently`);
  let before: ComposeSetup;
  let buildRemarks: Text[];
  do {
    before = readComposeSetup(sources);
    buildRemarks = describePendingBuilds(before);
  } while (await machine.fetchContainerFiles(engine));
  const live = {
    ...knownState,
    topology,
    networks: new Map(networks.flat()),
    hostInterfaces: await hostInterfacesOf(engine),
    runs: await readRunFacts(runningProject),
    fingerprint: passwordFingerprint,
    hasHostAlias: await hasHostAlias(engine),
    isConfirmedByCompose: !resolved.includes(undefined),
  };
  const unlistedServices = services.filter(
    (service) => !resolvedServices.some((one) => isSameService(one, service)),
  );
  const gaps =
    live.isConfirmedByCompose && unlistedServices.length > 0
      ? [text('whether Compose reads {0} the same way (it does not list that)', joinNames(unlistedServices))]
      : [];
  const withOptionsAndGaps = <T extends ComposePatch['result']>(result: T, setup: ComposeSetup): T => {
    const neededOptions = [
      ...setup.projects.flatMap((one) => describeNeededOptions(one, containers)),
      ...buildRemarks,
    ];
    return {
      ...result,
      outlook: [...result.outlook, ...neededOptions],
      neededOptions,
      notChecked: [...result.notChecked, ...gaps],
    };
  };
  const nextStart = planNextStart(sources, live);
  const { patch } = nextStart;
  if (!patch) return withOptionsAndGaps(nextStart, before);

  const patchedRead = (file: string) =>
    patch.files.find(({ path }) => path === file)?.after ?? machine.read(file);
  const after = readComposeSetup({ ...sources, machine: { ...machine, read: patchedRead } });
  for (const [index, composeReading] of resolved.entries()) {
    const ourReadings = {
      before: before.projects[index] as ComposeProject,
      after: after.projects[index] as ComposeProject,
    };
    const objection =
      composeReading &&
      (await findComposeObjection(patch.files, ourReadings, composeReading, compose, machine));
    if (objection) {
      const withoutPatch = planNextStart(sources, live, { mayPatch: false });
      return { ...withOptionsAndGaps(withoutPatch, before), obstacle: objection };
    }
  }
  const review: PatchReview = {
    isConfirmed: live.isConfirmedByCompose,
    otherInputs: otherInputsOf(patch, after, machine),
    steps: await planStepsAfterPatch(patch, { before, after }, runningProject, compose),
  };
  const atStake = findServersAtStake(before, after, survivorsOf(review, before));
  const result = withOptionsAndGaps(patch.result, after);
  return { ...withOptionsAndGaps(nextStart, before), patch: { ...patch, review, atStake, result } };
}

const serviceOf = (
  { project, service }: ProjectContainer,
  services: readonly ComposeService[],
): ComposeService | undefined => services.find((one) => one.project === project && one.name === service);

/** Goes by the image's name, which a build since the container's creation has moved to a newer image. */
function withBuildTimes(
  { engine, engineProjects, log }: RunningProject,
  services: ComposeService[],
): Promise<LabeledContainer[]> {
  const lookups = engineProjects.containers.map(async (container): Promise<LabeledContainer> => {
    if (!serviceOf(container, services)?.build) return container;
    // Compose builds an image that is missing.
    const builtAt = await readImageBuildTime(engine, container.imageName).catch(
      debugOnError(log, container.imageName, isFailure),
    );
    return { ...container, builtAt };
  });
  return Promise.all(lookups);
}

/** The running servers that keep their keys through the commands after a patch. */
function survivorsOf({ steps }: PatchReview, { members }: ComposeSetup): ComposeMember[] {
  const emptied = steps.flatMap((step) => step.emptied);
  return members.filter(
    ({ node, service }) => node?.answer.kind === 'data' && !emptied.includes(service.name),
  );
}

/** @throws Failure if the files no longer define a node's service with the image that its container has */
function assertStillDefined({ topology, engineProjects }: RunningProject, services: ComposeService[]): void {
  const nodeContainers = engineProjects.containers.filter(({ id }) =>
    topology.nodes.some((node) => node.container?.id === id),
  );
  for (const container of nodeContainers) {
    const { service, imageName } = container;
    const definition = serviceOf(container, services);
    if (!definition || (definition.image !== '' && shortImage(definition.image) !== shortImage(imageName)))
      throw new Failure(text('The files no longer define {0} with the image {1}', service, imageName));
  }
}

/** The files that Compose reads and the patch does not change, with their present content. */
function otherInputsOf(
  patch: ComposePatch,
  after: ComposeSetup,
  machine: ComposeMachine,
): PatchReview['otherInputs'] {
  return after.projects
    .flatMap(({ inputFiles }) => inputFiles)
    .filter((file) => !patch.files.some(({ path }) => path === file))
    .flatMap((path) => {
      const content = machine.read(path);
      return content === undefined ? [] : { path, before: content };
    });
}

/**
 * No label says where Compose was run, which decides `${PWD}`. That is often a folder above the project's, and then the
 * containers' mounts show it.
 */
function withShellFolder(
  labels: ProjectLabels,
  { containers }: EngineProjects,
  machine: ComposeMachine,
): ProjectLabels {
  if (!labels.files.some((file) => /\$\{?PWD\b/.test(machine.read(file) ?? ''))) return labels;
  const mountedPaths = new Set(containers.flatMap(({ binds }) => binds));
  const countMatchingMounts = (shellFolder: string): number => {
    const project = tryRead(() => readProject({ ...labels, shellFolder }, machine));
    // An env file may be found only from the right folder.
    if (!project) return -1;
    const mounts = project.services.flatMap(({ mounts }) => mounts);
    return mounts.filter(({ source }) => mountedPaths.has(source)).length;
  };
  const folders = [labels.folder];
  for (let folder = labels.folder; dirname(folder) !== folder; folder = dirname(folder))
    folders.push(dirname(folder));
  const counts = folders.map(countMatchingMounts);
  return { ...labels, shellFolder: folders[counts.indexOf(Math.max(...counts))] ?? labels.folder };
}

const shortImage = (image: string): string =>
  image.replace(/^(docker\.io|localhost)\/(library\/)?|:latest$/g, '');

// It needs the same reader of Compose files, and each further import() would split the bundle into more files.
export { rejoinProject } from './rejoin-project';

/** The options without which `up` would start less than there is now. */
function describeNeededOptions(
  { services, profiles, defaultProfiles }: ComposeProject,
  containers: readonly ProjectContainer[],
): Text[] {
  const countOf = ({ project, name }: ComposeService) =>
    containers.filter((one) => one.project === project && one.service === name).length;
  const byDefault = new Set(defaultProfiles);
  const optionalServices = services.filter(
    (service) => countOf(service) > 0 && !isEnabledByProfiles(service.profiles, byDefault),
  );
  const flags = profiles.map((profile) => `--profile ${profile}`).join(' ');
  return [
    ...(optionalServices.length > 0
      ? [text('{0} would start only with “{1}”.', joinNames(optionalServices), flags)]
      : []),
    ...services
      .filter((service) => countOf(service) > service.scale)
      .map((service) =>
        text(
          'A plain “up” would start only {0} of the {1} containers of {2}. Add “{3}”.',
          service.scale,
          countOf(service),
          service.name,
          `--scale ${service.name}=${countOf(service)}`,
        ),
      ),
  ];
}

/**
 * The facts that distinguish a server that was reconfigured since its start from one whose files we have misread.
 * By node id, for the servers that respond.
 */
async function readRunFacts({ engine, topology, log }: RunningProject): Promise<Map<string, ServerRunFacts>> {
  const running = topology.nodes.filter(hasContainer).filter((node) => runIdOf(node) !== undefined);
  const facts = running.map(async (node): Promise<[string, ServerRunFacts]> => {
    const { id } = node.container;
    const [inspected, lines = [], parent] = await Promise.all([
      inspectContainer(engine, id).catch(debugOnError(log, node.name, isFailure)),
      readRepairLines(engine, id).catch(debugOnError(log, node.name, isFailure)),
      readParentProcess(engine, id, node).catch(debugOnError(log, node.name, isFailure)),
    ]);
    const namesFor = (reason: string): string[] => {
      const prefix = `${runIdOf(node)} ${reason} `;
      return lines.filter((line) => line.startsWith(prefix)).map((line) => line.slice(prefix.length));
    };
    const isFirstRun = inspected?.State.FinishedAt.startsWith('0001') === true;
    return [
      node.id,
      {
        repaired: namesFor('repair'),
        advisedSettings: namesFor('advice'),
        isFirstRun,
        parentProcess: parent,
      },
    ];
  });
  return new Map(await Promise.all(facts));
}

const PRINT_PARENT_SCRIPT =
  'read -r _ _ _ parent _ < "/proc/$0/stat" && read -r name < "/proc/$parent/comm" && echo "$name"';

/**
 * The name of a server's parent process, such as `sh`. Only looked up for a server that relies on saving when it is
 * stopped.
 */
async function readParentProcess(
  engine: Engine,
  containerId: string,
  { answer }: NodeSnapshot,
): Promise<string | undefined> {
  if (answer.kind !== 'data' || answer.server.appendOnlyFile || !answer.server.keys) return undefined;
  const { processId = 1 } = answer.server;
  if (processId === 1) return undefined;
  const { stdout } = await execInContainer(engine, containerId, [
    'sh',
    '-c',
    PRINT_PARENT_SCRIPT,
    String(processId),
  ]);
  return stdout.trim() || undefined;
}
