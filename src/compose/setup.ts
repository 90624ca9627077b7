/** A topology's Compose projects, with what each service would start. */

import type { NodeSnapshot } from '../core/model/snapshot';
import { type Text, text } from '../core/model/text';
import { getOrCreate, groupBy, oncePer } from '../core/model/util/collections';
import type { Directive } from '../core/startup/directives';
import type { ImageDefaults } from '../core/startup/images';
import { mountAt } from './read/container-files';
import { imageInFiles } from './read/dockerfile';
import { hasGap } from './read/interpolate';
import type { Network, Project, ProjectLabels, Service, UserFiles } from './read/model';
import { readProject } from './read/project';
import {
  readServiceStart,
  type ServerStart,
  type ServiceStart,
  settingName,
  settingOf,
} from './read/service-start';

/** A container of one of the projects, as the engine describes it. */
export interface ProjectContainer {
  readonly id: string;
  readonly project: string;
  readonly service: string;
  readonly imageName: string;
  readonly image: ImageDefaults;
  /** The entry point, command and environment with which the container was created. */
  readonly created: Pick<ImageDefaults, 'entrypoint' | 'cmd' | 'env'>;
  /** When it last read its mounted files, ms since 1970. */
  readonly startedAt: number;
  /** When the image that its next container would get was built, ms since 1970. Read only for services with `build`. */
  readonly builtAt?: number | undefined;
  /** Undefined unless it has exited. */
  readonly exitCode: number | undefined;
}

export interface SetupSources {
  readonly projects: readonly ProjectLabels[];
  readonly containers: readonly ProjectContainer[];
  readonly nodes: readonly NodeSnapshot[];
  readonly machine: UserFiles;
  /** By project: what Compose has made of the services that it reads differently than we do. */
  readonly resolved: readonly Service[];
}

/** A service, with one of its containers. */
export interface Member {
  readonly service: Service;
  readonly start: ServiceStart;
  /** Its image, or the one on which that is built. */
  readonly baseImage: string;
  readonly container: ProjectContainer | undefined;
  /** Undefined if it is no node of the topology. */
  readonly node: NodeSnapshot | undefined;
}

export interface ServerMember extends Member {
  readonly start: ServerStart;
}

export interface Setup {
  readonly projects: readonly Project[];
  /** The members of its services; in a checkout, of every profile. A service that is scaled, or runs several servers, has several. */
  readonly members: readonly Member[];
  /** Those that a choice of profiles leaves out, but that another may start beside them. */
  readonly idle?: readonly Member[];
  readonly machine: UserFiles;
  /** Empty for a file that cannot be read. */
  readonly contentOf: (file: string) => string;
}

/** @throws Failure if a file cannot be read */
export function readSetup({ projects: labels, containers, nodes, machine, resolved }: SetupSources): Setup {
  const projects = labels.map((one) => readProject(one, machine));
  const emptyVolumes = containers.length === 0 ? projects.flatMap(ownVolumes) : [];
  const members = projects
    .flatMap(({ services, inactive, isCheckout }) => (isCheckout ? [...services, ...inactive] : services))
    .map((service) => resolved.find((one) => isSame(one, service)) ?? service)
    .flatMap((service) => {
      const own = containers.filter((one) => one.project === service.project && one.service === service.name);
      const sameImage = containers.find(({ imageName }) => imageName === service.image);
      const { base: baseImage, defaults } = imageInFiles(service, machine);
      const image = (own[0] ?? sameImage)?.image ?? defaults;
      return (own.length > 0 ? own : [undefined]).flatMap((container) => {
        const inside = nodes.filter((node) => container && node.container?.id === container.id);
        const masterName = inside[0] && masterNames(inside[0])[0];
        const facts = { image, containerId: container?.id, masterName, emptyVolumes };
        const start = unlessUndecided(service, readServiceStart(service, facts, machine));
        return (inside.length > 0 ? inside : [undefined]).map((node) => ({
          service,
          start,
          baseImage,
          container,
          node,
        }));
      });
    });
  return { projects, members, machine, contentOf: (file) => machine.read(file) ?? '' };
}

/** The volumes that only one service uses. In a new checkout, they are empty when that service starts. */
function ownVolumes({ name, services, inactive }: Project): string[] {
  const used = [...services, ...inactive].flatMap(({ mounts }) =>
    mounts.filter(({ kind }) => kind === 'volume'),
  );
  return groupBy(used, ({ source }) => source)
    .filter(([{ source }, other]) => !other && source.startsWith(`${name}_`))
    .map(([{ source }]) => source);
}

export const isSame = (a: Service, b: Service): boolean => a.project === b.project && a.name === b.name;

export const networksIn = ({ projects }: Setup): Network[] => projects.flatMap(({ networks }) => networks);

export const projectOf = ({ projects }: Setup, service: Service): Project | undefined =>
  projects.find(({ name }) => name === service.project);

export const isServer = (member: Member): member is ServerMember => member.start.kind === 'server';

export const isSentinel = (member: Member): boolean => isServer(member) && member.start.isSentinel;

/** Whether a service has several containers, to any of which its name may lead. */
export const isScaled = ({ service, container }: Member, { members }: Setup): boolean =>
  container
    ? members.some((one) => one.service === service && one.container !== container)
    : service.scale > 1;

export const nameOf = ({ service }: Member): string => service.name;

export const namesOf = (members: readonly Member[]): string => [...new Set(members.map(nameOf))].join(', ');

export const settingText = ({ start }: ServerMember, name: string): string | undefined =>
  settingOf(start, name)?.text;

/** The names under which a sentinel monitors its topology's master. */
export const masterNames = ({ monitors, answer }: NodeSnapshot): readonly string[] =>
  monitors?.length || answer.kind !== 'sentinel'
    ? (monitors ?? [])
    : answer.views.map((view) => view.masterName);

/** Looks members up by keys, in the order of the files. Searching them all for each service would take quadratic time. */
export function membersBy(
  keysOf: (member: Member, setup: Setup) => readonly string[],
): (setup: Setup, key: string) => readonly Member[] {
  const indexOf = oncePer((setup: Setup) => {
    const index = new Map<string, Member[]>();
    for (const member of setup.members)
      for (const key of new Set(keysOf(member, setup))) getOrCreate(index, key, () => []).push(member);
    return index;
  });
  return (setup, key) => indexOf(setup).get(key) ?? [];
}

const membersNamed = membersBy(({ service }) => [service.name]);

/** The member of a service in a setup that was read again. */
export const memberOf = (
  setup: Setup,
  { project, name }: Pick<Service, 'project' | 'name'>,
): Member | undefined => membersNamed(setup, name).find(({ service }) => service.project === project);

/** Keys that decide what runs, or whom it can reach. */
const DECIDING_KEYS = [
  'build',
  'environment',
  'secrets',
  'working_dir',
  'network_mode',
  'extra_hosts',
  'links',
];

/** Settings that the checks take at face value. They know that hosts, passwords and the quorum may be unknown. */
const DECIDING_SETTING =
  /^(?:(?:tls-|cluster-|cluster-announce-bus-)?port|bind|protected-mode|cluster-bus-port-protected-mode|cluster-enabled|tls-cluster|daemonize|dir|logfile|appendonly|save|replica-priority|sentinel resolve-hostnames)$/;

const DECIDING_VARIABLE =
  /^ALLOW_EMPTY_PASSWORD$|^(?:REDIS|VALKEY)_(?:NODES|CLUSTER_(?:CREATOR|REPLICAS)|\w+_FILE)$/;

function isDeciding(directive: Directive): boolean {
  const { words } = directive;
  const at = words.findIndex(({ chars }) => chars.some(({ isUnknown, unset }) => isUnknown && unset));
  if (at < 0) return false;
  const name = settingName(directive);
  // After the last value, a variable may hold further options.
  const isSurplus =
    name.startsWith('sentinel ') && !/^sentinel (?:monitor|known-)/.test(name) && words.length > 4;
  return hasGap(name) || isSurplus || DECIDING_SETTING.test(name);
}

function dependsOnVariable({ unsetVariables, mounts, image }: Service, start: ServiceStart): boolean {
  if (unsetVariables.length === 0) return false;
  if (start.kind === 'script') return hasGap(image) && !/^[^?]+:/.test(image);
  const isUsedIn = (test: (key: string) => boolean): boolean =>
    unsetVariables.some(({ usedIn }) => test(usedIn));
  if (isUsedIn((key) => DECIDING_KEYS.includes(key)) || mounts.some(({ target }) => hasGap(target)))
    return true;
  if (start.kind === 'unreadable') return hasGap(mountAt({ mounts }, start.path)?.source);
  if (start.kind === 'creator') return false;
  // Bitnami's scripts look for a configuration file in some folders.
  const mayFindFile = mounts.some(({ source, target }) => hasGap(source) && !target.endsWith('/data'));
  const isByImage =
    start.variables !== undefined && (mayFindFile || isUsedIn((key) => DECIDING_VARIABLE.test(key)));
  return isByImage || start.directives.some(isDeciding);
}

/** A start that depends on more than the values of its settings is not read while a variable is missing. */
function unlessUndecided(service: Service, start: ServiceStart): ServiceStart {
  const { missingEnvFile, failure, span } = service;
  const unread = (why: Text): ServiceStart => ({ kind: 'script', why, span });
  if (failure) return unread(text('its definition cannot be read'));
  if (missingEnvFile) return unread(text('its env file is missing'));
  return dependsOnVariable(service, start) ? unread(text('a variable is not set')) : start;
}
