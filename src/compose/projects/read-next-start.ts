import { dirname } from 'node:path';
import type { Engine } from '../../core/docker/engine';
import { imageBuiltAt } from '../../core/docker/images/images';
import { hasHostAlias } from '../../core/docker/networks/host-alias';
import { errorMessage, Failure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { namesOf } from '../../core/model/node-names';
import type { NextStart, Patch, PatchReview } from '../../core/model/observed/next-start';
import type { Examination } from '../../core/model/rules/examination';
import { type Text, text } from '../../core/model/text';
import { passwordFingerprint } from '../../core/redis/queries/query-access';
import { presentNetwork } from '../../diagnosis/repair/present-network';
import { pendingBuilds } from '../built-files';
import type { LiveState } from '../checks/check-context';
import { passwordMask } from '../passwords';
import { planNextStart } from '../plan-patch';
import { differingServices } from '../read/compare-readings';
import { type Machine, type Project, type ProjectLabels, readProject } from '../read/project';
import { isLintRule } from '../rules';
import { serversAtStake } from '../servers-at-stake';
import { isSame, type Member, readSetup, type Setup, type SetupSources } from '../setup';
import { startOptions } from '../start-options';
import { objectionTo } from './check-patch';
import { Compose, namedProfiles } from './compose-config';
import { hostInterfacesOf } from './host-interfaces';
import type { LabeledContainer, Projects } from './project-containers';
import { ProjectFiles } from './project-files';
import { readRunFacts } from './running-servers';
import { nextSteps } from './take-effect';

/**
 * @param mayReadAgain whether to begin anew if a file is saved meanwhile
 * @throws Failure if the files cannot be read, or are not those of the containers
 */
export async function readNextStart(
  engine: Engine,
  found: Projects,
  { topology, findings }: Examination,
  { repaired, ignored }: Pick<LiveState, 'repaired'> & { readonly ignored: readonly string[] },
  log: Log,
  mayReadAgain = true,
): Promise<NextStart> {
  const machine = new ProjectFiles(found.projects, log);
  const projects = found.projects.map((labels) => withShellFolder(labels, found.containers, machine));
  const read = projects.map((labels) => readProject(labels, machine));
  const services = read.flatMap((project) => project.services);
  const containers = await withBuildTimes(engine, found.containers, services, log);
  assertStillDefined(topology, containers, services);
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
    return readNextStart(engine, found, { topology, findings }, { repaired, ignored }, log, false);
  }
  const printed = resolved.flatMap((one) => one?.services ?? []);
  const sources = { ...asWritten, resolved: differingServices(services, printed) };
  for (const { name } of sources.resolved) log.debug(`Compose reads the service ${name} differently`);
  let before: Setup;
  let builds: Text[];
  do {
    before = readSetup(sources);
    builds = pendingBuilds(before, machine.modifiedAt, machine.nameOf);
  } while (await machine.fetchWanted(engine));
  const live = {
    topology,
    findings,
    repaired,
    ignored: ignored.filter(isLintRule),
    networks: new Map(networks.flat()),
    hostInterfaces: await hostInterfacesOf(engine),
    runs: await readRunFacts(engine, topology, log),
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
  const next = planNextStart(sources, live, machine);
  const { patch } = next;
  if (!patch) return completed(next, before);

  const patchedRead = (file: string) =>
    patch.files.find(({ path }) => path === file)?.after ?? machine.read(file);
  const after = readSetup({ ...sources, machine: { ...machine, read: patchedRead } });
  for (const [i, theirs] of resolved.entries()) {
    const ours = { before: before.projects[i] as Project, after: after.projects[i] as Project };
    const objection = theirs && (await objectionTo(patch.files, ours, theirs, compose, machine));
    if (objection) {
      const byHand = planNextStart(sources, live, machine, { mayPatch: false });
      return { ...completed(byHand, before), obstacle: objection };
    }
  }
  const review: PatchReview = {
    isConfirmed: live.isConfirmed,
    otherInputs: otherInputsOf(patch, after, machine),
    steps: await nextSteps(patch, { before, after }, { engine, compose, found, topology, log }),
  };
  const atStake = serversAtStake(before, after, survivorsOf(review, before));
  const result = completed(patch.result, after);
  return { ...completed(next, before), patch: { ...patch, review, atStake, result } };
}

/** Goes by the image's name, which a build since the container's creation has moved to a newer image. */
function withBuildTimes(
  engine: Engine,
  containers: readonly LabeledContainer[],
  services: Project['services'],
  log: Log,
): Promise<LabeledContainer[]> {
  const timed = containers.map(async (one): Promise<LabeledContainer> => {
    if (
      !services.some(({ project, name, build }) => build && project === one.project && name === one.service)
    )
      return one;
    try {
      return { ...one, builtAt: await imageBuiltAt(engine, one.imageName) };
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      // Compose builds an image that is missing.
      log.debug(`${one.imageName}: ${errorMessage(error)}`);
      return one;
    }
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
function assertStillDefined(
  topology: Examination['topology'],
  containers: readonly LabeledContainer[],
  services: Project['services'],
): void {
  const own = containers.filter(({ id }) => topology.nodes.some(({ container }) => container?.id === id));
  for (const { project, service, imageName } of own) {
    const defined = services.find((one) => one.project === project && one.name === service);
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
function withShellFolder(
  labels: ProjectLabels,
  containers: readonly LabeledContainer[],
  machine: Machine,
): ProjectLabels {
  if (!labels.files.some((file) => /\$\{?PWD\b/.test(machine.read(file) ?? ''))) return labels;
  const mounted = new Set(containers.flatMap(({ binds }) => binds));
  const matches = (shellFolder: string): number => {
    try {
      const { services } = readProject({ ...labels, shellFolder }, machine);
      return services.flatMap(({ mounts }) => mounts).filter(({ source }) => mounted.has(source)).length;
    } catch (error) {
      // An env file may be found only from the right folder.
      if (error instanceof Failure) return -1;
      throw error;
    }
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
