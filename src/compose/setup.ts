/** A topology's Compose projects, with what each service would start. */

import type { NodeSnapshot } from '../core/model/snapshot';
import { type Text, text } from '../core/model/text';
import { getOrCreate, groupBy, memoizeByObject } from '../core/model/util/collections';
import type { TracedDirective } from '../core/startup/directives';
import type { ImageDefaults } from '../core/startup/images';
import { serviceMountAt } from './read/container-files';
import { declaredImageOf } from './read/dockerfile';
import { hasUnknownPart } from './read/interpolate';
import type {
  ComposeNetwork,
  ComposeProject,
  ComposeProjectLabels,
  ComposeService,
  EditableComposeFileSystem,
} from './read/model';
import { readComposeProject } from './read/project';
import {
  type ComposeServerStartup,
  effectiveSetting,
  readComposeServiceStartup,
  type ServiceStartup,
  settingNameOfDirective,
} from './read/service-start';

/** A container of one of the projects, as the engine describes it. */
export interface ProjectContainer {
  readonly id: string;
  readonly project: string;
  readonly service: string;
  readonly imageName: string;
  readonly imageDefaults: ImageDefaults;
  /** The entry point, command and environment with which the container was created. */
  readonly createdWith: Pick<ImageDefaults, 'entrypoint' | 'cmd' | 'env'>;
  /** When the container last read its mounted files, ms since 1970. */
  readonly startedAt: number;
  /** When the image that its next container would get was built, ms since 1970. Read only for services with `build`. */
  readonly imageBuiltAt?: number | undefined;
  /** Undefined unless the container has exited. */
  readonly exitCode: number | undefined;
}

export interface ComposeSources {
  readonly projects: readonly ComposeProjectLabels[];
  readonly containers: readonly ProjectContainer[];
  readonly nodes: readonly NodeSnapshot[];
  readonly fileSystem: EditableComposeFileSystem;
  /** Compose's own reading of the services that it reads differently than we do. */
  readonly servicesResolvedByCompose: readonly ComposeService[];
}

/** A service, with one of its containers. */
export interface ComposeMember {
  readonly service: ComposeService;
  readonly start: ServiceStartup;
  /** The service's image, or the one on which that is built. */
  readonly baseImage: string;
  readonly container: ProjectContainer | undefined;
  /** Undefined if the member is no node of the topology. */
  readonly node: NodeSnapshot | undefined;
}

export interface ServerMember extends ComposeMember {
  readonly start: ComposeServerStartup;
}

export interface ComposeSetup {
  readonly projects: readonly ComposeProject[];
  /** The members of its services; in a checkout, of every profile. A service that is scaled, or runs several servers, has several. */
  readonly members: readonly ComposeMember[];
  /** The members that the chosen profiles leave out, but that another profile may start beside them. */
  readonly inactiveMembers?: readonly ComposeMember[];
  readonly fileSystem: EditableComposeFileSystem;
  /** Empty for a file that cannot be read. */
  readonly contentOf: (file: string) => string;
}

/** @throws Failure if a file cannot be read */
export function readComposeSetup({
  projects: labels,
  containers,
  nodes,
  fileSystem: machine,
  servicesResolvedByCompose,
}: ComposeSources): ComposeSetup {
  const projects = labels.map((one) => readComposeProject(one, machine));
  const emptyVolumes = containers.length === 0 ? projects.flatMap(unsharedVolumes) : [];
  const members = projects
    .flatMap(({ services, inactiveServices, isFreshCheckout: isCheckout }) =>
      isCheckout ? [...services, ...inactiveServices] : services,
    )
    .map((service) => servicesResolvedByCompose.find((one) => isSameService(one, service)) ?? service)
    .flatMap((service) => {
      const serviceContainers = containers.filter(
        (one) => one.project === service.projectName && one.service === service.name,
      );
      const containerWithSameImage = containers.find(({ imageName }) => imageName === service.image);
      const { baseImage, defaults } = declaredImageOf(service, machine);
      const image = (serviceContainers[0] ?? containerWithSameImage)?.imageDefaults ?? defaults;
      return (serviceContainers.length > 0 ? serviceContainers : [undefined]).flatMap((container) => {
        const containerNodes = nodes.filter((node) => container && node.container?.id === container.id);
        const masterName = containerNodes[0] && monitoredMasterNames(containerNodes[0])[0];
        const facts = { imageDefaults: image, containerId: container?.id, masterName, emptyVolumes };
        const start = startIfReadable(service, readComposeServiceStartup(service, facts, machine));
        return (containerNodes.length > 0 ? containerNodes : [undefined]).map((node) => ({
          service,
          start,
          baseImage,
          container,
          node,
        }));
      });
    });
  return { projects, members, fileSystem: machine, contentOf: (file) => machine.read(file) ?? '' };
}

/** The volumes that only one service uses. In a new checkout, they are empty when that service starts. */
function unsharedVolumes({ name, services, inactiveServices }: ComposeProject): string[] {
  const volumeMounts = [...services, ...inactiveServices].flatMap(({ mounts }) =>
    mounts.filter(({ kind }) => kind === 'volume'),
  );
  return groupBy(volumeMounts, ({ source }) => source)
    .filter(([{ source }, secondMount]) => !secondMount && source.startsWith(`${name}_`))
    .map(([{ source }]) => source);
}

export const isSameService = (a: ComposeService, b: ComposeService): boolean =>
  a.projectName === b.projectName && a.name === b.name;

export const composeNetworksIn = ({ projects }: ComposeSetup): ComposeNetwork[] =>
  projects.flatMap(({ networks }) => networks);

export const projectOfService = (
  { projects }: ComposeSetup,
  service: ComposeService,
): ComposeProject | undefined => projects.find(({ name }) => name === service.projectName);

export const isServerMember = (member: ComposeMember): member is ServerMember =>
  member.start.kind === 'server';

export const isSentinelMember = (member: ComposeMember): boolean =>
  isServerMember(member) && member.start.isSentinel;

/** Whether a service has several containers, to any of which its name may lead. */
export const isServiceScaled = ({ service, container }: ComposeMember, { members }: ComposeSetup): boolean =>
  container
    ? members.some((one) => one.service === service && one.container !== container)
    : service.scale > 1;

export const serviceNameOf = ({ service }: ComposeMember): string => service.name;

export const joinServiceNames = (members: readonly ComposeMember[]): string =>
  [...new Set(members.map(serviceNameOf))].join(', ');

export const effectiveSettingText = ({ start }: ServerMember, name: string): string | undefined =>
  effectiveSetting(start, name)?.text;

/** The names under which a sentinel monitors its topology's master. */
export const monitoredMasterNames = ({
  monitoredMasterNames: monitors,
  pollResult,
}: NodeSnapshot): readonly string[] =>
  monitors?.length || pollResult.kind !== 'sentinel'
    ? (monitors ?? [])
    : pollResult.masterViews.map((view) => view.masterName);

/** Looks members up by keys, in the order of the files. Searching them all for each service would take quadratic time. */
export function indexMembersBy(
  keysOf: (member: ComposeMember, setup: ComposeSetup) => readonly string[],
): (setup: ComposeSetup, key: string) => readonly ComposeMember[] {
  const indexOf = memoizeByObject((setup: ComposeSetup) => {
    const index = new Map<string, ComposeMember[]>();
    for (const member of setup.members)
      for (const key of new Set(keysOf(member, setup))) getOrCreate(index, key, () => []).push(member);
    return index;
  });
  return (setup, key) => indexOf(setup).get(key) ?? [];
}

const membersNamed = indexMembersBy(({ service }) => [service.name]);

/** The member of a service in a setup that was read again. */
export const findMemberOfService = (
  setup: ComposeSetup,
  { projectName: project, name }: Pick<ComposeService, 'projectName' | 'name'>,
): ComposeMember | undefined =>
  membersNamed(setup, name).find(({ service }) => service.projectName === project);

/** The keys of a service that decide what it runs, or which hosts it can reach. */
const START_AFFECTING_KEYS = [
  'build',
  'environment',
  'secrets',
  'working_dir',
  'network_mode',
  'extra_hosts',
  'links',
];

/** Settings that the checks take at face value. They know that hosts, passwords and the quorum may be unknown. */
const MUST_BE_KNOWN_SETTING_PATTERN =
  /^(?:(?:tls-|cluster-|cluster-announce-bus-)?port|bind|protected-mode|cluster-bus-port-protected-mode|cluster-enabled|tls-cluster|daemonize|dir|logfile|appendonly|save|replica-priority|sentinel resolve-hostnames)$/;

const START_AFFECTING_VARIABLE_PATTERN =
  /^ALLOW_EMPTY_PASSWORD$|^(?:REDIS|VALKEY)_(?:NODES|CLUSTER_(?:CREATOR|REPLICAS)|\w+_FILE)$/;

function dependsOnUnsetVariable(directive: TracedDirective): boolean {
  const { words } = directive;
  const unsetWordIndex = words.findIndex(({ chars }) =>
    chars.some(({ isUnknown, unsetVariableName: unset }) => isUnknown && unset),
  );
  if (unsetWordIndex < 0) return false;
  const name = settingNameOfDirective(directive);
  // After the last value, a variable may hold further options.
  const mayHoldMoreOptions =
    name.startsWith('sentinel ') && !/^sentinel (?:monitor|known-)/.test(name) && words.length > 4;
  return hasUnknownPart(name) || mayHoldMoreOptions || MUST_BE_KNOWN_SETTING_PATTERN.test(name);
}

function startDependsOnVariable(
  { unsetVariables, mounts, image }: ComposeService,
  start: ServiceStartup,
): boolean {
  if (unsetVariables.length === 0) return false;
  if (start.kind === 'script') return hasUnknownPart(image) && !/^[^?]+:/.test(image);
  const isUnsetVariableUsedIn = (test: (key: string) => boolean): boolean =>
    unsetVariables.some(({ usedIn }) => test(usedIn));
  if (
    isUnsetVariableUsedIn((key) => START_AFFECTING_KEYS.includes(key)) ||
    mounts.some(({ target }) => hasUnknownPart(target))
  )
    return true;
  if (start.kind === 'unreadable') return hasUnknownPart(serviceMountAt({ mounts }, start.path)?.source);
  if (start.kind === 'creator') return false;
  // Bitnami's scripts look for a configuration file in some folders.
  const mayFindFile = mounts.some(
    ({ source, target }) => hasUnknownPart(source) && !target.endsWith('/data'),
  );
  const affectsImageScript =
    start.bitnamiVariables !== undefined &&
    (mayFindFile || isUnsetVariableUsedIn((key) => START_AFFECTING_VARIABLE_PATTERN.test(key)));
  return affectsImageScript || start.directives.some(dependsOnUnsetVariable);
}

/** A start that depends on more than the values of its settings is not read while a variable is missing. */
function startIfReadable(service: ComposeService, start: ServiceStartup): ServiceStartup {
  const { missingEnvFile, readFailure: failure, span } = service;
  const unreadableStart = (why: Text): ServiceStartup => ({ kind: 'script', why, span });
  if (failure) return unreadableStart(text('its definition cannot be read'));
  if (missingEnvFile) return unreadableStart(text('its env file is missing'));
  return startDependsOnVariable(service, start) ? unreadableStart(text('a variable is not set')) : start;
}
