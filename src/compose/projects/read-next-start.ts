import { dirname } from 'node:path';
import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { execInContainer } from '../../core/docker/exec/exec';
import { readImageBuildTime } from '../../core/docker/images/images';
import { resolvesDockerHostAlias } from '../../core/docker/networks/host-alias';
import { debugOnError, Failure, isFailure } from '../../core/model/failure';
import { joinNames } from '../../core/model/node-names';
import type { ComposePatch, NextStartPrediction, PatchReview } from '../../core/model/observed/next-start';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { hasContainer, runIdOf } from '../../core/model/topology';
import { passwordFingerprint } from '../../core/redis/queries/query-access';
import { readNetworkAddressesEntry } from '../../diagnosis/repair/network-addresses-entry';
import { readRepairRecordLines } from '../../diagnosis/repair/repair-record';
import { describePendingBuilds } from '../built-files';
import type { LiveTopologyState, ServerRunFacts } from '../checks/check-context';
import { createPasswordMask } from '../passwords';
import { planNextStart } from '../plan-patch';
import { servicesComposeReadsDifferently } from '../read/compare-readings';
import { undefinedOnFailure } from '../read/limits';
import type { ComposeFileSystem, ComposeProject, ComposeProjectLabels, ComposeService } from '../read/model';
import { isEnabledByProfiles, readComposeProject } from '../read/project';
import { findServersToBackUp } from '../servers-to-back-up';
import {
  type ComposeMember,
  type ComposeSetup,
  type ComposeSources,
  isSameService,
  type ProjectContainer,
  readComposeSetup,
} from '../setup';
import { findComposeObjection } from './check-patch';
import { planPatchRolloutSteps, type RunningComposeTopology } from './commands-after-patch';
import { ComposeCli, explicitProfilesOf } from './compose-config';
import { hostInterfacesOf } from './host-interfaces';
import type { ComposeProjectsOnEngine, InspectedProjectContainer } from './project-containers';
import { ProjectFiles } from './project-files';

/**
 * @param mayReadAgain whether to begin anew if a file is saved meanwhile
 * @throws Failure if the files cannot be read, or are not those of the containers
 */
export async function readNextStart(
  runningProject: RunningComposeTopology,
  diagnosisState: Pick<LiveTopologyState, 'findings' | 'repairedFindings' | 'ignoredRules'>,
  mayReadAgain = true,
): Promise<NextStartPrediction> {
  const { engine, engineProjects, topology, log } = runningProject;
  const machine = new ProjectFiles(engineProjects.projects, log);
  const projects = engineProjects.projects.map((labels) => withShellFolder(labels, engineProjects, machine));
  const parsedProjects = projects.map((labels) => readComposeProject(labels, machine));
  const services = parsedProjects.flatMap((project) => project.services);
  const containers = await withBuildTimes(runningProject, services);
  assertServicesStillDefined(runningProject, services);
  const networkNames = new Set(services.flatMap(({ networks }) => networks.map(({ name }) => name)));
  const parsedSources: ComposeSources = {
    projects,
    containers,
    fileSystem: machine,
    nodes: topology.nodes,
    servicesResolvedByCompose: [],
  };
  const compose = new ComposeCli((output) => createPasswordMask([readComposeSetup(parsedSources)])(output));
  const [resolvedProjects, networks] = await Promise.all([
    Promise.all(
      parsedProjects.map((one) =>
        compose.resolveProject({ ...one, profiles: explicitProfilesOf(one) }, machine),
      ),
    ),
    Promise.all([...networkNames].map((name) => readNetworkAddressesEntry(engine, name, log))),
  ]);
  // Compose may have read other files than we did, which would look like a difference between the two readings.
  if (machine.hasAnyFileChanged()) {
    if (!mayReadAgain) throw new Failure(text('The files were changed while they were being read'));
    return readNextStart(runningProject, diagnosisState, false);
  }
  const resolvedServices = resolvedProjects.flatMap((one) => one?.services ?? []);
  const sources = {
    ...parsedSources,
    servicesResolvedByCompose: servicesComposeReadsDifferently(services, resolvedServices),
  };
  for (const { name } of sources.servicesResolvedByCompose)
    log.debug(`Compose reads the service ${name} differently`);
  let before: ComposeSetup;
  let buildRemarks: Text[];
  do {
    before = readComposeSetup(sources);
    buildRemarks = describePendingBuilds(before);
  } while (await machine.fetchContainerFiles(engine));
  const live = {
    ...diagnosisState,
    topology,
    networks: new Map(networks.flat()),
    hostInterfaces: await hostInterfacesOf(engine),
    runFactsByNodeId: await readRunFacts(runningProject),
    hashPassword: passwordFingerprint,
    hasDockerHostAlias: await resolvesDockerHostAlias(engine),
    isConfirmedByCompose: !resolvedProjects.includes(undefined),
  };
  const unlistedServices = services.filter(
    (service) => !resolvedServices.some((one) => isSameService(one, service)),
  );
  const uncheckedNotes =
    live.isConfirmedByCompose && unlistedServices.length > 0
      ? [text('whether Compose reads {0} the same way (it does not list that)', joinNames(unlistedServices))]
      : [];
  const withOptionsAndUncheckedNotes = <T extends ComposePatch['nextStartAfterPatch']>(
    result: T,
    setup: ComposeSetup,
  ): T => {
    const neededOptions = [
      ...setup.projects.flatMap((one) => describeNeededOptions(one, containers)),
      ...buildRemarks,
    ];
    return {
      ...result,
      outlook: [...result.outlook, ...neededOptions],
      neededOptions,
      notChecked: [...result.notChecked, ...uncheckedNotes],
    };
  };
  const nextStart = planNextStart(sources, live);
  const { patch } = nextStart;
  if (!patch) return withOptionsAndUncheckedNotes(nextStart, before);

  const readPatchedFile = (file: string) =>
    patch.patchedFiles.find(({ path }) => path === file)?.after ?? machine.read(file);
  const after = readComposeSetup({ ...sources, fileSystem: { ...machine, read: readPatchedFile } });
  for (const [index, composeReading] of resolvedProjects.entries()) {
    const ourReadings = {
      before: before.projects[index] as ComposeProject,
      after: after.projects[index] as ComposeProject,
    };
    const objection =
      composeReading &&
      (await findComposeObjection(patch.patchedFiles, ourReadings, composeReading, compose, machine));
    if (objection) {
      const withoutPatch = planNextStart(sources, live, { mayPatch: false });
      return { ...withOptionsAndUncheckedNotes(withoutPatch, before), obstacle: objection };
    }
  }
  const review: PatchReview = {
    isCheckedByCompose: live.isConfirmedByCompose,
    otherInputFiles: otherInputsOf(patch, after, machine),
    rolloutSteps: await planPatchRolloutSteps(patch, { before, after }, runningProject, compose),
  };
  const atStake = findServersToBackUp(before, after, membersKeepingKeys(review, before));
  const result = withOptionsAndUncheckedNotes(patch.nextStartAfterPatch, after);
  return {
    ...withOptionsAndUncheckedNotes(nextStart, before),
    patch: { ...patch, review, serversToBackUp: atStake, nextStartAfterPatch: result },
  };
}

const serviceOf = (
  { project, service }: ProjectContainer,
  services: readonly ComposeService[],
): ComposeService | undefined => services.find((one) => one.projectName === project && one.name === service);

/** Goes by the image's name, which a build since the container's creation has moved to a newer image. */
function withBuildTimes(
  { engine, engineProjects, log }: RunningComposeTopology,
  services: ComposeService[],
): Promise<InspectedProjectContainer[]> {
  const lookups = engineProjects.containers.map(async (container): Promise<InspectedProjectContainer> => {
    if (!serviceOf(container, services)?.build) return container;
    // Compose builds an image that is missing.
    const builtAt = await readImageBuildTime(engine, container.imageName).catch(
      debugOnError(log, container.imageName, isFailure),
    );
    return { ...container, imageBuiltAt: builtAt };
  });
  return Promise.all(lookups);
}

/** The running servers that keep their keys through the commands after a patch. */
function membersKeepingKeys(
  { rolloutSteps: steps }: PatchReview,
  { members }: ComposeSetup,
): ComposeMember[] {
  const emptiedServices = steps.flatMap((step) => step.emptiedServices);
  return members.filter(
    ({ node, service }) => node?.pollResult.kind === 'data' && !emptiedServices.includes(service.name),
  );
}

/** @throws Failure if the files no longer define a node's service with the image that its container has */
function assertServicesStillDefined(
  { topology, engineProjects }: RunningComposeTopology,
  services: ComposeService[],
): void {
  const nodeContainers = engineProjects.containers.filter(({ id }) =>
    topology.nodes.some((node) => node.container?.id === id),
  );
  for (const container of nodeContainers) {
    const { service, imageName } = container;
    const definition = serviceOf(container, services);
    if (
      !definition ||
      (definition.image !== '' && shortImageName(definition.image) !== shortImageName(imageName))
    )
      throw new Failure(text('The files no longer define {0} with the image {1}', service, imageName));
  }
}

/** The files that Compose reads and the patch does not change, with their present content. */
function otherInputsOf(
  patch: ComposePatch,
  after: ComposeSetup,
  machine: ComposeFileSystem,
): PatchReview['otherInputFiles'] {
  return after.projects
    .flatMap(({ inputFiles }) => inputFiles)
    .filter((file) => !patch.patchedFiles.some(({ path }) => path === file))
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
  labels: ComposeProjectLabels,
  { containers }: ComposeProjectsOnEngine,
  machine: ComposeFileSystem,
): ComposeProjectLabels {
  if (!labels.files.some((file) => /\$\{?PWD\b/.test(machine.read(file) ?? ''))) return labels;
  const mountedPaths = new Set(containers.flatMap(({ bindMountSources }) => bindMountSources));
  const countMatchingMounts = (shellFolder: string): number => {
    const project = undefinedOnFailure(() => readComposeProject({ ...labels, shellFolder }, machine));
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

const shortImageName = (image: string): string =>
  image.replace(/^(docker\.io|localhost)\/(library\/)?|:latest$/g, '');

// It needs the same reader of Compose files, and each further import() would split the bundle into more files.
export { regroupSplitProject } from './rejoin-project';

/** The options without which `up` would start less than there is now. */
function describeNeededOptions(
  { services, profiles, defaultProfiles }: ComposeProject,
  containers: readonly ProjectContainer[],
): Text[] {
  const countOf = ({ projectName: project, name }: ComposeService) =>
    containers.filter((one) => one.project === project && one.service === name).length;
  const defaultProfileSet = new Set(defaultProfiles);
  const optionalServices = services.filter(
    (service) => countOf(service) > 0 && !isEnabledByProfiles(service.profiles, defaultProfileSet),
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
async function readRunFacts({
  engine,
  topology,
  log,
}: RunningComposeTopology): Promise<Map<string, ServerRunFacts>> {
  const runningNodes = topology.nodes.filter(hasContainer).filter((node) => runIdOf(node) !== undefined);
  const facts = runningNodes.map(async (node): Promise<[string, ServerRunFacts]> => {
    const { id } = node.container;
    const [inspectedContainer, lines = [], parent] = await Promise.all([
      inspectContainer(engine, id).catch(debugOnError(log, node.name, isFailure)),
      readRepairRecordLines(engine, id).catch(debugOnError(log, node.name, isFailure)),
      readParentProcess(engine, id, node).catch(debugOnError(log, node.name, isFailure)),
    ]);
    const settingsChangedFor = (reason: string): string[] => {
      const prefix = `${runIdOf(node)} ${reason} `;
      return lines.filter((line) => line.startsWith(prefix)).map((line) => line.slice(prefix.length));
    };
    const isFirstRun = inspectedContainer?.State.FinishedAt.startsWith('0001') === true;
    return [
      node.id,
      {
        repairedSettings: settingsChangedFor('repair'),
        advisedSettings: settingsChangedFor('advice'),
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
  { pollResult }: NodeSnapshot,
): Promise<string | undefined> {
  if (pollResult.kind !== 'data' || pollResult.server.isAofEnabled || !pollResult.server.keyCount)
    return undefined;
  const { processId = 1 } = pollResult.server;
  if (processId === 1) return undefined;
  const { stdout } = await execInContainer(engine, containerId, [
    'sh',
    '-c',
    PRINT_PARENT_SCRIPT,
    String(processId),
  ]);
  return stdout.trim() || undefined;
}
