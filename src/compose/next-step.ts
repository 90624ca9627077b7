/**
 * The gentlest way to make a patch take effect, and what that does to the keys. It rests on what Compose does:
 * - `up` gives a new container to a service whose definition has changed, and hands its anonymous volumes on.
 * - It overlooks changes in mounted files, in configs and in a Dockerfile's context.
 * - When it replaces a changed network, the containers that it merely reconnects lose their aliases.
 * - It removes the containers that a service has beyond its scale.
 */

import { isAnonymous, mountAt } from '../core/model/config/data-files';
import { isBelow } from '../core/model/observed/evidence';
import type { DataKeeping, NextStep, Patch } from '../core/model/observed/next-start';
import { slashed, volumeOfFile } from './built-files';
import { changedKeys, differingKeys } from './read/compare-readings';
import type { Project, Service } from './read/model';
import { dataFolder, keepsFile } from './saved-data';
import { isSentinel, isServer, type Member, type ProjectContainer, type Setup } from './setup';

/** What is known about a project besides its files. */
export interface ProjectState {
  readonly containers: readonly ProjectContainer[];
  /** The services whose containers `up` would have left alone before the patch, as Compose's own hashes show. */
  readonly upToDate: ReadonlySet<string>;
  /** The networks that Compose replaces when their definition changes. Older versions do not. */
  readonly replaceable: ReadonlySet<string>;
  readonly shape: 'cluster' | 'sentinel' | 'other';
}

/** A command, but for the words that select the project. */
export interface Invocation {
  readonly program: 'compose' | 'docker';
  readonly args: readonly string[];
}

export interface PlannedStep extends Omit<NextStep, 'folder' | 'commands'> {
  readonly invocations: readonly Invocation[];
}

/** What happens to the containers of some services. */
interface Action {
  readonly kind: 'restart' | 'recreate' | 'down';
  readonly services: ReadonlySet<string>;
  readonly invocations: readonly Invocation[];
}

const OUTLASTS: Readonly<Record<Action['kind'], readonly DataKeeping['keptBy'][]>> = {
  restart: ['mount', 'anonymousVolume', 'container'],
  recreate: ['mount', 'anonymousVolume'],
  down: ['mount'],
};

/** The keys of a service that can change without Compose replacing its container. */
const NOT_IN_CONTAINER = ['depends_on', 'profiles', 'scale', 'build'];

/** Compose copies these into a container when it creates that, and does not notice when they change. */
const COPIED_IN = ['volumes'];

const compose = (...args: string[]): Invocation => ({ program: 'compose', args });

/** The step for one project; undefined if the patch changes nothing in it. */
export function planNextStep(
  name: string,
  setups: { readonly before: Setup; readonly after: Setup },
  patch: Pick<Patch, 'files' | 'dataKeeping'>,
  state: ProjectState,
): PlannedStep | undefined {
  const [before, after] = [setups.before, setups.after].map(({ projects }) =>
    projects.find((one) => one.name === name),
  );
  if (!before || !after) return undefined;
  const members = ({ members: all }: Setup) => all.filter(({ service }) => service.project === name);
  const nodes = patch.dataKeeping.filter(({ project }) => project === name);
  const action = new StepPlanner(
    { project: before, members: members(setups.before) },
    { project: after, members: members(setups.after) },
    patch.files.map(({ path }) => path).filter((path) => !after.inputFiles.includes(path)),
    nodes,
    state,
  ).action();
  if (!action) return undefined;
  // Beside a master that runs, whatever a stopped node has saved is outdated.
  const isReplaced = state.shape !== 'cluster' && patch.dataKeeping.some(({ isMaster }) => isMaster);
  const atRisk = isReplaced ? [] : members(setups.before).filter((member) => losesSavedData(member, action));
  const effect = effectOn(nodes, patch.dataKeeping, action, state.shape);
  return {
    ...effect,
    invocations: action.invocations,
    atRisk: [...new Set(atRisk.map(({ service }) => service.name))],
    keepsKeys: effect.keepsKeys && atRisk.length === 0,
  };
}

/** A data node that is stopped cannot tell whether it has saved any keys. */
function losesSavedData(member: Member, { kind, services }: Action): boolean {
  const { node, service } = member;
  if (!node || node.answer.kind === 'data' || kind === 'restart' || !services.has(service.name)) return false;
  if (!isServer(member) || member.start.isSentinel || keepsFile(member, dataFolder(member))) return false;
  return (
    kind === 'down' || mountAt(dataFolder(member), node.evidence?.container?.mounts ?? [])?.type !== 'volume'
  );
}

function effectOn(
  own: readonly DataKeeping[],
  all: readonly DataKeeping[],
  { kind, services }: Action,
  shape: ProjectState['shape'],
): Omit<PlannedStep, 'invocations' | 'atRisk'> {
  const affected = own.filter(({ service }) => services.has(service));
  const empty = affected.filter(({ keptBy }) => !OUTLASTS[kind].includes(keptBy));
  const replicas = all.filter(({ isMaster }) => !isMaster);
  const hasMaster = replicas.length < all.length;
  // A replica gets its keys again from its master, and loses them to one that is empty.
  const replicasHaveKeys = shape !== 'cluster' && replicas.some(({ keys }) => keys > 0);
  const emptied = empty.filter(({ isMaster, keys }) =>
    isMaster ? keys > 0 || replicasHaveKeys : !hasMaster && keys > 0,
  );
  const canFailOver = shape !== 'other' && replicas.length > 0 && kind !== 'down';
  const namesOf = (nodes: readonly DataKeeping[]) => [...new Set(nodes.map(({ service }) => service))];
  return {
    emptied: namesOf(emptied),
    isCopied: hasMaster && emptied.length > 0 && replicas.some((one) => !empty.includes(one)),
    interrupted: canFailOver ? namesOf(affected.filter(({ isMaster }) => isMaster)) : [],
    keepsKeys: emptied.length === 0 && all.some(({ isMaster, keys }) => isMaster && keys > 0),
  };
}

interface Side {
  readonly project: Project;
  readonly members: readonly Member[];
}

class StepPlanner {
  constructor(
    readonly before: Side,
    readonly after: Side,
    /** The patched files that Compose itself does not read. */
    readonly otherFiles: readonly string[],
    readonly nodes: readonly DataKeeping[],
    readonly state: ProjectState,
  ) {}

  action(): Action | undefined {
    const networks = this.#changedNetworks();
    const moved = this.#named(
      (service) =>
        this.#count(service) > 0 &&
        this.#old(service)?.networks.some(({ name }) => networks.includes(name)) === true,
    );
    const built = this.#built();
    const redefined = this.#named((service) => this.#isRedefined(service));
    const stale = this.#named((service) => !redefined.includes(service.name) && this.#isStale(service));
    const changed = this.#withSharers([...moved, ...built, ...redefined, ...stale]);
    if (changed.size === 0) return undefined;
    const idle = this.#named((service) => !changed.has(service.name) && this.#isIdle(service));
    const isOnlyMounted = moved.length + built.length + redefined.length + idle.length === 0;
    if (isOnlyMounted && [...changed].every((name) => stale.includes(name) && this.#readsMountedFile(name))) {
      const hasFollowers = this.#followers(changed).length > 0;
      const restart = compose('restart', ...(hasFollowers ? ['--no-deps'] : []), ...changed);
      return { kind: 'restart', services: changed, invocations: [restart] };
    }
    const build = built.length > 0 ? ['--build'] : [];
    if (this.#breaksCluster(changed, networks.length > 0)) {
      const all = new Set(this.#named((service) => this.#count(service) > 0 || changed.has(service.name)));
      return { kind: 'down', services: all, invocations: [compose('down'), this.#up(all, build)] };
    }
    const services = new Set([...changed, ...idle]);
    const isForced = moved.length > 0 || stale.some((name) => !built.includes(name));
    const kept = networks.filter((name) => !this.state.replaceable.has(name));
    const removal: Invocation[] = [
      compose('stop', ...(this.#isAll(services) ? [] : moved)),
      { program: 'docker', args: ['network', 'rm', ...kept] },
    ];
    // A stopped container may hold the only copy of some keys, so it is started, but never forced to be new.
    const renewed = [...changed].filter((name) => this.#keepsOldFile(name));
    const renewal =
      renewed.length > 0
        ? [this.#up(new Set(renewed), [...build, '--force-recreate', '--renew-anon-volumes'])]
        : [];
    const ups =
      renewed.length === services.size
        ? []
        : isForced
          ? [
              this.#up(changed, [...build, '--force-recreate']),
              ...(idle.length > 0 ? [this.#up(new Set(idle), [])] : []),
            ]
          : [this.#up(services, build)];
    return {
      kind: 'recreate',
      services: changed,
      invocations: [...(kept.length > 0 ? removal : []), ...ups, ...renewal],
    };
  }

  /** Names the services unless Compose would leave all others alone. */
  #up(services: ReadonlySet<string>, flags: readonly string[]): Invocation {
    const all = this.after.project.services;
    const others = all.filter(({ name }) => !services.has(name));
    const isPlain =
      others.length === 0 ||
      (flags.length === 0 &&
        others.every((service) => this.#isSettled(service)) &&
        !this.#followers(services).some((name) => this.nodes.some(({ service }) => service === name)));
    const started = isPlain ? all : all.filter(({ name }) => services.has(name));
    const scales = started
      .filter((service) => this.#count(service) > service.scale)
      .flatMap((service) => ['--scale', `${service.name}=${this.#count(service)}`]);
    if (isPlain) return compose('up', '-d', ...flags, ...scales);
    const needsOthers = started.some(({ dependsOn }) =>
      [...dependsOn.keys()].some((name) => !services.has(name)),
    );
    return compose(
      'up',
      '-d',
      ...flags,
      ...(needsOthers ? ['--no-deps'] : []),
      ...scales,
      ...started.map(({ name }) => name),
    );
  }

  #named(which: (service: Service) => boolean): string[] {
    return this.after.project.services.filter(which).map(({ name }) => name);
  }

  #isAll(services: ReadonlySet<string>): boolean {
    return this.after.project.services.every(({ name }) => services.has(name));
  }

  #old({ name }: Service): Service | undefined {
    return this.before.project.services.find((service) => service.name === name);
  }

  #containers({ name }: Pick<Service, 'name'>): ProjectContainer[] {
    return this.state.containers.filter(({ service }) => service === name);
  }

  #count(service: Service): number {
    return this.#containers(service).length;
  }

  #membersOf({ members }: Side, name: string): Member[] {
    return members.filter(({ service }) => service.name === name);
  }

  #isSettled(service: Service): boolean {
    const containers = this.#containers(service);
    const areRunning =
      containers.length >= service.scale && containers.every(({ exitCode }) => exitCode === undefined);
    return areRunning && this.state.upToDate.has(service.name);
  }

  /** A node that does not run, or a service that has failed to create the cluster. */
  #isIdle({ name }: Service): boolean {
    return this.#membersOf(this.after, name).some(({ container, node, start }) =>
      start.kind === 'creator' ? (container?.exitCode ?? 0) !== 0 : node && container?.exitCode !== undefined,
    );
  }

  /** Whether `up` notices the change. A service that the user has never started is left out. */
  #isRedefined(service: Service): boolean {
    const old = this.#old(service);
    if (!old) return true;
    const isNoticed = (key: string) =>
      !NOT_IN_CONTAINER.includes(key) &&
      (!COPIED_IN.includes(key) || old.meaning.get(key) !== service.meaning.get(key));
    const isStarted =
      this.#count(service) > 0 || this.#membersOf(this.after, service.name)[0]?.start.kind === 'creator';
    return isStarted && changedKeys(old, service).some(isNoticed);
  }

  /** Whether a service would start differently after the patch, whatever the cause. */
  #isStale(service: Service): boolean {
    const startOf = (side: Side): string | undefined => {
      const { start } = this.#membersOf(side, service.name)[0] ?? {};
      const lines =
        start?.kind === 'server' ? start.directives : start?.kind === 'creator' ? [start.launch] : [];
      const how = start?.kind === 'server' ? [start.file?.path, start.isBehindShell] : [];
      return JSON.stringify([how, lines.map(({ words }) => words.map(({ value }) => value))]);
    };
    return this.#count(service) > 0 && startOf(this.before) !== startOf(this.after);
  }

  /** A script that copies the file may keep its earlier copy, which outlasts a restart. */
  #readsMountedFile(name: string): boolean {
    return [this.before, this.after]
      .flatMap((side) => this.#membersOf(side, name))
      .every(
        ({ start }) => start.kind === 'server' && !start.variables && start.file?.mount?.kind === 'bind',
      );
  }

  /** Whether a sentinel would find its old file in the anonymous volume that `up` hands on. It has no keys there. */
  #keepsOldFile(name: string): boolean {
    const members = this.#membersOf(this.after, name);
    const keepsIt = (member: Member): boolean => {
      const volume = volumeOfFile(member);
      return (
        isSentinel(member) && volume !== undefined && isAnonymous(volume) && this.#isStale(member.service)
      );
    };
    return members.length > 0 && members.every(keepsIt);
  }

  /** The services that have a patched file in their image. */
  #built(): string[] {
    const isIn = (file: string, folder: string) => isBelow(slashed(file), slashed(folder));
    const copiesFile = ({ build, mounts }: Service) =>
      this.otherFiles.some(
        (file) =>
          build &&
          isIn(file, build.context) &&
          !mounts.some(({ kind, source }) => kind === 'bind' && isIn(file, source)),
      );
    return this.#named((service) => copiesFile(service) && this.#isStale(service));
  }

  /** The names of the existing networks whose definition the patch changes. */
  #changedNetworks(): string[] {
    const keys = differingKeys(this.before.project.meaning(), this.after.project.meaning());
    const isUsed = (name: string) =>
      this.before.project.services.some(
        (service) => this.#count(service) > 0 && service.networks.some((one) => one.name === name),
      );
    return this.before.project.networks
      .filter(({ key, name, isExternal }) => keys.includes(`networks.${key}`) && !isExternal && isUsed(name))
      .map(({ name }) => name);
  }

  /** A container that uses another's network, processes or volumes is bound to that very container. */
  #withSharers(names: readonly string[]): Set<string> {
    const all = new Set(names);
    for (const name of all)
      for (const service of this.after.project.services) {
        const modes = ['network_mode', 'pid', 'ipc'].map((key) => service.meaning.get(key));
        const shares =
          modes.includes(JSON.stringify(`service:${name}`)) ||
          service.volumesFrom.some((from) => from.split(':')[0] === name);
        if (shares && this.#count(service) > 0) all.add(service.name);
      }
    return all;
  }

  /** The other services that Compose restarts together with these. */
  #followers(services: ReadonlySet<string>): string[] {
    return this.#named(
      ({ name, dependsOn }) =>
        !services.has(name) &&
        [...dependsOn].some(([other, { restarts }]) => restarts && services.has(other)),
    );
  }

  /**
   * A cluster node that forgets the cluster does not join it again, and one that remembers it looks for the others at
   * their old addresses. Then the cluster has to be created anew.
   */
  #breaksCluster(changed: ReadonlySet<string>, hasNewNetwork: boolean): boolean {
    const nodes = this.nodes.filter(({ service }) => changed.has(service));
    const remembers = hasNewNetwork ? OUTLASTS.down : OUTLASTS.recreate;
    return this.state.shape === 'cluster' && nodes.some(({ keptBy }) => !remembers.includes(keptBy));
  }
}
