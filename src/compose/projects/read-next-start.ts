import { dirname } from 'node:path';
import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { exec } from '../../core/docker/exec/exec';
import { imageBuiltAt } from '../../core/docker/images/images';
import { hasHostAlias } from '../../core/docker/networks/host-alias';
import { debugOf, Failure, isFailure } from '../../core/model/failure';
import { namesOf } from '../../core/model/node-names';
import type { NextStart, Patch, PatchReview } from '../../core/model/observed/next-start';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { hasContainer, runIdOf } from '../../core/model/topology';
import { passwordFingerprint } from '../../core/redis/queries/query-access';
import { presentNetwork } from '../../diagnosis/repair/present-network';
import { recordedLines } from '../../diagnosis/repair/repair-record';
import { pendingBuilds } from '../built-files';
import type { LiveState, RunFacts } from '../checks/check-context';
import { passwordMask } from '../passwords';
import { planNextStart } from '../plan-patch';
import { differingServices } from '../read/compare-readings';
import { readable } from '../read/limits';
import type { Machine, Project, ProjectLabels, Service } from '../read/model';
import { isEnabled, readProject } from '../read/project';
import { serversAtStake } from '../servers-at-stake';
import {
  isSame,
  type Member,
  type ProjectContainer,
  readSetup,
  type Setup,
  type SetupSources,
} from '../setup';
import { objectionTo } from './check-patch';
import { Compose, namedProfiles } from './compose-config';
import { hostInterfacesOf } from './host-interfaces';
import type { LabeledContainer, Projects } from './project-containers';
import { ProjectFiles } from './project-files';
import { nextSteps, type Started } from './take-effect';

/**
 * @param mayReadAgain whether to begin anew if a file is saved meanwhile
 * @throws Failure if the files cannot be read, or are not those of the containers
 */
export async function readNextStart(
  started: Started,
  known: Pick<LiveState, 'findings' | 'repaired' | 'ignored'>,
  mayReadAgain = true,
): Promise<NextStart> {
  const { engine, found, topology, log } = started;
  const machine = new ProjectFiles(found.projects, log);
  const projects = found.projects.map((labels) => withShellFolder(labels, found, machine));
  const read = projects.map((labels) => readProject(labels, machine));
  const services = read.flatMap((project) => project.services);
  const containers = await withBuildTimes(started, services);
  assertStillDefined(started, services);
  const names = new Set(services.flatMap(({ networks }) => networks.map(({ name }) => name)));
  const asWritten: SetupSources = { projects, containers, machine, nodes: topology.nodes, resolved: [] };
  const compose = new Compose((said) => passwordMask([readSetup(asWritten)])(said));
  const [resolved, networks] = await Promise.all([
    Promise.all(read.map((one) => compose.resolve({ ...one, profiles: namedProfiles(one) }, machine))),
    Promise.all([...names].map((name) => presentNetwork(engine, name, log))),
  ]);
  // Compose may have read other files than we did, which would look like a difference between the two readings.
  if (machine.hasChanged()) {
    if (!mayReadAgain) throw new Failure(text('The files were changed while they were being read'));
    return readNextStart(started, known, false);
  }
  const printed = resolved.flatMap((one) => one?.services ?? []);
  const sources = { ...asWritten, resolved: differingServices(services, printed) };
  for (const { name } of sources.resolved) log.debug(`Compose reads the service ${name} differently`);
  let before: Setup;
  let builds: Text[];
  do {
    before = readSetup(sources);
    builds = pendingBuilds(before);
  } while (await machine.fetchWanted(engine));
  const live = {
    ...known,
    topology,
    networks: new Map(networks.flat()),
    hostInterfaces: await hostInterfacesOf(engine),
    runs: await readRunFacts(started),
    fingerprint: passwordFingerprint,
    hasHostAlias: await hasHostAlias(engine),
    isConfirmed: !resolved.includes(undefined),
  };
  const unlisted = services.filter((service) => !printed.some((one) => isSame(one, service)));
  const gaps =
    live.isConfirmed && unlisted.length > 0
      ? [text('whether Compose reads {0} the same way (it does not list that)', namesOf(unlisted))]
      : [];
  const completed = <T extends Patch['result']>(result: T, setup: Setup): T => {
    const neededOptions = [...setup.projects.flatMap((one) => startOptions(one, containers)), ...builds];
    return {
      ...result,
      outlook: [...result.outlook, ...neededOptions],
      neededOptions,
      notChecked: [...result.notChecked, ...gaps],
    };
  };
  const next = planNextStart(sources, live);
  const { patch } = next;
  if (!patch) return completed(next, before);

  const patchedRead = (file: string) =>
    patch.files.find(({ path }) => path === file)?.after ?? machine.read(file);
  const after = readSetup({ ...sources, machine: { ...machine, read: patchedRead } });
  for (const [i, theirs] of resolved.entries()) {
    const ours = { before: before.projects[i] as Project, after: after.projects[i] as Project };
    const objection = theirs && (await objectionTo(patch.files, ours, theirs, compose, machine));
    if (objection) {
      const byHand = planNextStart(sources, live, { mayPatch: false });
      return { ...completed(byHand, before), obstacle: objection };
    }
  }
  const review: PatchReview = {
    isConfirmed: live.isConfirmed,
    otherInputs: otherInputsOf(patch, after, machine),
    steps: await nextSteps(patch, { before, after }, started, compose),
  };
  const atStake = serversAtStake(before, after, survivorsOf(review, before));
  const result = completed(patch.result, after);
  return { ...completed(next, before), patch: { ...patch, review, atStake, result } };
}

const serviceOf = ({ project, service }: ProjectContainer, all: readonly Service[]): Service | undefined =>
  all.find((one) => one.project === project && one.name === service);

/** Goes by the image's name, which a build since the container's creation has moved to a newer image. */
function withBuildTimes({ engine, found, log }: Started, services: Service[]): Promise<LabeledContainer[]> {
  const timed = found.containers.map(async (one): Promise<LabeledContainer> => {
    if (!serviceOf(one, services)?.build) return one;
    // Compose builds an image that is missing.
    const builtAt = await imageBuiltAt(engine, one.imageName).catch(debugOf(log, one.imageName, isFailure));
    return { ...one, builtAt };
  });
  return Promise.all(timed);
}

/** The running servers that keep their keys through the commands after a patch. */
function survivorsOf({ steps }: PatchReview, { members }: Setup): Member[] {
  const emptied = steps.flatMap((step) => step.emptied);
  return members.filter(
    ({ node, service }) => node?.answer.kind === 'data' && !emptied.includes(service.name),
  );
}

/** @throws Failure if the files no longer define a node's service with the image that its container has */
function assertStillDefined({ topology, found }: Started, services: Service[]): void {
  const own = found.containers.filter(({ id }) => topology.nodes.some((node) => node.container?.id === id));
  for (const container of own) {
    const { service, imageName } = container;
    const defined = serviceOf(container, services);
    if (!defined || (defined.image !== '' && shortImage(defined.image) !== shortImage(imageName)))
      throw new Failure(text('The files no longer define {0} with the image {1}', service, imageName));
  }
}

/** The files that Compose reads and the patch does not change, with their present content. */
function otherInputsOf(patch: Patch, after: Setup, machine: Machine): PatchReview['otherInputs'] {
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
function withShellFolder(labels: ProjectLabels, { containers }: Projects, machine: Machine): ProjectLabels {
  if (!labels.files.some((file) => /\$\{?PWD\b/.test(machine.read(file) ?? ''))) return labels;
  const mounted = new Set(containers.flatMap(({ binds }) => binds));
  const matches = (shellFolder: string): number => {
    const project = readable(() => readProject({ ...labels, shellFolder }, machine));
    // An env file may be found only from the right folder.
    if (!project) return -1;
    const mounts = project.services.flatMap(({ mounts }) => mounts);
    return mounts.filter(({ source }) => mounted.has(source)).length;
  };
  const folders = [labels.folder];
  for (let folder = labels.folder; dirname(folder) !== folder; folder = dirname(folder))
    folders.push(dirname(folder));
  const counts = folders.map(matches);
  return { ...labels, shellFolder: folders[counts.indexOf(Math.max(...counts))] ?? labels.folder };
}

const shortImage = (image: string): string =>
  image.replace(/^(docker\.io|localhost)\/(library\/)?|:latest$/g, '');

// It needs the same reader of Compose files, and each further import() would split the bundle into more files.
export { rejoinProject } from './rejoin-project';

/** The options without which `up` would start less than there is now. */
function startOptions(
  { services, profiles, defaultProfiles }: Project,
  containers: readonly ProjectContainer[],
): Text[] {
  const countOf = ({ project, name }: Service) =>
    containers.filter((one) => one.project === project && one.service === name).length;
  const byDefault = new Set(defaultProfiles);
  const optional = services.filter(
    (service) => countOf(service) > 0 && !isEnabled(service.profiles, byDefault),
  );
  const flags = profiles.map((profile) => `--profile ${profile}`).join(' ');
  return [
    ...(optional.length > 0 ? [text('{0} would start only with “{1}”.', namesOf(optional), flags)] : []),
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
async function readRunFacts({ engine, topology, log }: Started): Promise<Map<string, RunFacts>> {
  const running = topology.nodes.filter(hasContainer).filter((node) => runIdOf(node) !== undefined);
  const facts = running.map(async (node): Promise<[string, RunFacts]> => {
    const { id } = node.container;
    const [inspected, lines = [], parent] = await Promise.all([
      inspectContainer(engine, id).catch(debugOf(log, node.name, isFailure)),
      recordedLines(engine, id).catch(debugOf(log, node.name, isFailure)),
      parentOf(engine, id, node).catch(debugOf(log, node.name, isFailure)),
    ]);
    const namesFor = (reason: string): string[] => {
      const prefix = `${runIdOf(node)} ${reason} `;
      return lines.filter((line) => line.startsWith(prefix)).map((line) => line.slice(prefix.length));
    };
    const isFirstRun = inspected?.State.FinishedAt.startsWith('0001') === true;
    return [node.id, { repaired: namesFor('repair'), advised: namesFor('advice'), isFirstRun, parent }];
  });
  return new Map(await Promise.all(facts));
}

const PRINT_PARENT =
  'read -r _ _ _ parent _ < "/proc/$0/stat" && read -r name < "/proc/$parent/comm" && echo "$name"';

/**
 * The name of a server's parent process, such as `sh`. Only looked up for a server that relies on saving when it is
 * stopped.
 */
async function parentOf(
  engine: Engine,
  containerId: string,
  { answer }: NodeSnapshot,
): Promise<string | undefined> {
  if (answer.kind !== 'data' || answer.server.appendOnlyFile || !answer.server.keys) return undefined;
  const { processId = 1 } = answer.server;
  if (processId === 1) return undefined;
  const { stdout } = await exec(engine, containerId, ['sh', '-c', PRINT_PARENT, String(processId)]);
  return stdout.trim() || undefined;
}
