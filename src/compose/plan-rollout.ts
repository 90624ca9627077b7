/**
 * The gentlest way to make a patch take effect, and what that does to the keys. It rests on what Compose does:
 * - `up` gives a new container to a service whose definition has changed, and hands its anonymous volumes on.
 * - It overlooks changes in mounted files, in configs and in a Dockerfile's context.
 * - When it replaces a changed network, the containers that it merely reconnects lose their aliases.
 * - It removes the containers that a service has beyond its scale.
 */

import { findMountOf, isAnonymousVolume } from '../core/model/config/data-files';
import type { ComposePatch, DataRetention, PatchRolloutStep } from '../core/model/observed/next-start';
import { isWithinPath } from '../core/model/util/is-within-path';
import { configFileVolume, toForwardSlashes } from './built-files';
import { changedServiceKeys, differingKeys } from './read/compare-readings';
import type { ComposeProject, ComposeService } from './read/model';
import { nextContainerKeepsFile, serverDataFolder } from './saved-data';
import {
  type ComposeMember,
  type ComposeSetup,
  isSentinelMember,
  isServerMember,
  type ProjectContainer,
} from './setup';

/** The facts about a project that its files do not give. */
export interface ComposeProjectState {
  readonly containers: readonly ProjectContainer[];
  /** The services whose containers `up` would have left alone before the patch, as Compose's own hashes show. */
  readonly upToDateServices: ReadonlySet<string>;
  /** The networks that Compose replaces when their definition changes. Older versions do not. */
  readonly replaceableNetworks: ReadonlySet<string>;
  readonly shape: 'cluster' | 'sentinel' | 'other';
}

/** A command without the arguments that select the project. */
export interface ProjectCommand {
  readonly program: 'compose' | 'docker';
  readonly args: readonly string[];
}

export interface PlannedRolloutStep extends Omit<PatchRolloutStep, 'folder' | 'commands'> {
  readonly projectCommands: readonly ProjectCommand[];
}

interface RolloutAction {
  readonly kind: 'restart' | 'recreate' | 'down';
  readonly services: ReadonlySet<string>;
  readonly projectCommands: readonly ProjectCommand[];
}

const SURVIVING_STORAGE_BY_ACTION: Readonly<
  Record<RolloutAction['kind'], readonly DataRetention['keptBy'][]>
> = {
  restart: ['mount', 'anonymousVolume', 'container'],
  recreate: ['mount', 'anonymousVolume'],
  down: ['mount'],
};

/** The keys of a service that can change without Compose replacing its container. */
const KEYS_WITHOUT_RECREATION = ['depends_on', 'profiles', 'scale', 'build'];

/**
 * Compose copies these keys' contents into a container when it creates the container, and does not notice when they
 * change.
 */
const KEYS_COPIED_AT_CREATION = ['volumes'];

const composeCommand = (...args: string[]): ProjectCommand => ({ program: 'compose', args });

/** The step for one project; undefined if the patch changes nothing in it. */
export function planRolloutStep(
  projectName: string,
  setups: { readonly before: ComposeSetup; readonly after: ComposeSetup },
  patch: Pick<ComposePatch, 'patchedFiles' | 'dataRetention'>,
  state: ComposeProjectState,
): PlannedRolloutStep | undefined {
  const [before, after] = [setups.before, setups.after].map(({ projects }) =>
    projects.find((one) => one.name === projectName),
  );
  if (!before || !after) return undefined;
  const projectMembers = ({ members: allMembers }: ComposeSetup) =>
    allMembers.filter(({ service }) => service.projectName === projectName);
  const dataRetentions = patch.dataRetention.filter(({ project }) => project === projectName);
  const action = new RolloutPlanner(
    { project: before, members: projectMembers(setups.before) },
    { project: after, members: projectMembers(setups.after) },
    patch.patchedFiles.map(({ path }) => path).filter((path) => !after.inputFiles.includes(path)),
    dataRetentions,
    state,
  ).planAction();
  if (!action) return undefined;
  // While a master runs, whatever a stopped node has saved is outdated.
  const isSavedDataOutdated =
    state.shape !== 'cluster' && patch.dataRetention.some(({ isMaster }) => isMaster);
  const atRisk = isSavedDataOutdated
    ? []
    : projectMembers(setups.before).filter((member) => losesSavedData(member, action));
  const effect = effectOnData(dataRetentions, patch.dataRetention, action, state.shape);
  return {
    ...effect,
    projectCommands: action.projectCommands,
    nodesAtRiskOfDataLoss: [...new Set(atRisk.map(({ service }) => service.name))],
    keepsKeys: effect.keepsKeys && atRisk.length === 0,
  };
}

/** A data node that is stopped cannot tell whether it has saved any keys. */
function losesSavedData(member: ComposeMember, { kind, services }: RolloutAction): boolean {
  const { node, service } = member;
  if (!node || node.pollResult.kind === 'data' || kind === 'restart' || !services.has(service.name))
    return false;
  if (
    !isServerMember(member) ||
    member.start.isSentinel ||
    nextContainerKeepsFile(member, serverDataFolder(member))
  )
    return false;
  return (
    kind === 'down' ||
    findMountOf(serverDataFolder(member), node.evidence?.container?.mounts ?? [])?.type !== 'volume'
  );
}

function effectOnData(
  projectRetentions: readonly DataRetention[],
  allRetentions: readonly DataRetention[],
  { kind, services }: RolloutAction,
  shape: ComposeProjectState['shape'],
): Omit<PlannedRolloutStep, 'projectCommands' | 'nodesAtRiskOfDataLoss'> {
  const affectedNodes = projectRetentions.filter(({ service }) => services.has(service));
  const nodesLosingData = affectedNodes.filter(
    ({ keptBy }) => !SURVIVING_STORAGE_BY_ACTION[kind].includes(keptBy),
  );
  const replicas = allRetentions.filter(({ isMaster }) => !isMaster);
  const hasMaster = replicas.length < allRetentions.length;
  // A replica gets its keys again from its master, and loses them to one that is empty.
  const replicasHaveKeys = shape !== 'cluster' && replicas.some(({ keys }) => keys > 0);
  const emptiedNodes = nodesLosingData.filter(({ isMaster, keys }) =>
    isMaster ? keys > 0 || replicasHaveKeys : !hasMaster && keys > 0,
  );
  const canFailOver = shape !== 'other' && replicas.length > 0 && kind !== 'down';
  const serviceNamesOf = (nodes: readonly DataRetention[]) => [
    ...new Set(nodes.map(({ service }) => service)),
  ];
  return {
    emptiedServices: serviceNamesOf(emptiedNodes),
    emptiesReplicasToo:
      hasMaster && emptiedNodes.length > 0 && replicas.some((one) => !nodesLosingData.includes(one)),
    interruptedMasters: canFailOver ? serviceNamesOf(affectedNodes.filter(({ isMaster }) => isMaster)) : [],
    keepsKeys: emptiedNodes.length === 0 && allRetentions.some(({ isMaster, keys }) => isMaster && keys > 0),
  };
}

interface ProjectVersion {
  readonly project: ComposeProject;
  readonly members: readonly ComposeMember[];
}

class RolloutPlanner {
  constructor(
    readonly before: ProjectVersion,
    readonly after: ProjectVersion,
    /** The patched files that Compose itself does not read. */
    readonly patchedNonComposeFiles: readonly string[],
    readonly nodes: readonly DataRetention[],
    readonly state: ComposeProjectState,
  ) {}

  planAction(): RolloutAction | undefined {
    const changedNetworks = this.#changedNetworks();
    const reconnectedServices = this.#serviceNamesWhere(
      (service) =>
        this.#containerCount(service) > 0 &&
        this.#serviceBeforePatch(service)?.networks.some(({ name }) => changedNetworks.includes(name)) ===
          true,
    );
    const rebuiltServices = this.#servicesToRebuild();
    const redefinedServices = this.#serviceNamesWhere((service) => this.#isRedefined(service));
    const staleServices = this.#serviceNamesWhere(
      (service) => !redefinedServices.includes(service.name) && this.#startsDifferentlyAfterPatch(service),
    );
    const changedServices = this.#withServicesSharingContainers([
      ...reconnectedServices,
      ...rebuiltServices,
      ...redefinedServices,
      ...staleServices,
    ]);
    if (changedServices.size === 0) return undefined;
    const stoppedOrFailedServices = this.#serviceNamesWhere(
      (service) => !changedServices.has(service.name) && this.#isStoppedOrFailed(service),
    );
    const changesOnlyMountedFiles =
      reconnectedServices.length +
        rebuiltServices.length +
        redefinedServices.length +
        stoppedOrFailedServices.length ===
      0;
    if (
      changesOnlyMountedFiles &&
      [...changedServices].every(
        (serviceName) => staleServices.includes(serviceName) && this.#readsMountedFile(serviceName),
      )
    ) {
      const hasDependents = this.#restartedDependents(changedServices).length > 0;
      const restart = composeCommand('restart', ...(hasDependents ? ['--no-deps'] : []), ...changedServices);
      return { kind: 'restart', services: changedServices, projectCommands: [restart] };
    }
    const buildFlags = rebuiltServices.length > 0 ? ['--build'] : [];
    if (this.#breaksCluster(changedServices, changedNetworks.length > 0)) {
      const allServices = new Set(
        this.#serviceNamesWhere(
          (service) => this.#containerCount(service) > 0 || changedServices.has(service.name),
        ),
      );
      return {
        kind: 'down',
        services: allServices,
        projectCommands: [composeCommand('down'), this.#upCommand(allServices, buildFlags)],
      };
    }
    const services = new Set([...changedServices, ...stoppedOrFailedServices]);
    const needsForcedRecreate =
      reconnectedServices.length > 0 || staleServices.some((name) => !rebuiltServices.includes(name));
    const networksToRemove = changedNetworks.filter((name) => !this.state.replaceableNetworks.has(name));
    const removalCommands: ProjectCommand[] = [
      composeCommand('stop', ...(this.#includesAllServices(services) ? [] : reconnectedServices)),
      { program: 'docker', args: ['network', 'rm', ...networksToRemove] },
    ];
    // A stopped container may hold the only copy of some keys, so it is started, but never forcibly recreated.
    const servicesNeedingNewVolumes = [...changedServices].filter((name) => this.#keepsOldSentinelFile(name));
    const volumeRenewalCommands =
      servicesNeedingNewVolumes.length > 0
        ? [
            this.#upCommand(new Set(servicesNeedingNewVolumes), [
              ...buildFlags,
              '--force-recreate',
              '--renew-anon-volumes',
            ]),
          ]
        : [];
    const upCommands =
      servicesNeedingNewVolumes.length === services.size
        ? []
        : needsForcedRecreate
          ? [
              this.#upCommand(changedServices, [...buildFlags, '--force-recreate']),
              ...(stoppedOrFailedServices.length > 0
                ? [this.#upCommand(new Set(stoppedOrFailedServices), [])]
                : []),
            ]
          : [this.#upCommand(services, buildFlags)];
    return {
      kind: 'recreate',
      services: changedServices,
      projectCommands: [
        ...(networksToRemove.length > 0 ? removalCommands : []),
        ...upCommands,
        ...volumeRenewalCommands,
      ],
    };
  }

  /** Names the services unless Compose would leave all others alone. */
  #upCommand(services: ReadonlySet<string>, flags: readonly string[]): ProjectCommand {
    const allServices = this.after.project.services;
    const otherServices = allServices.filter(({ name }) => !services.has(name));
    const needsNoServiceNames =
      otherServices.length === 0 ||
      (flags.length === 0 &&
        otherServices.every((service) => this.#isRunningAndUpToDate(service)) &&
        !this.#restartedDependents(services).some((name) =>
          this.nodes.some(({ service }) => service === name),
        ));
    const startedServices = needsNoServiceNames
      ? allServices
      : allServices.filter(({ name }) => services.has(name));
    const scaleFlags = startedServices
      .filter((service) => this.#containerCount(service) > service.scale)
      .flatMap((service) => ['--scale', `${service.name}=${this.#containerCount(service)}`]);
    if (needsNoServiceNames) return composeCommand('up', '-d', ...flags, ...scaleFlags);
    const dependsOnOtherServices = startedServices.some(({ dependsOn }) =>
      [...dependsOn.keys()].some((name) => !services.has(name)),
    );
    return composeCommand(
      'up',
      '-d',
      ...flags,
      ...(dependsOnOtherServices ? ['--no-deps'] : []),
      ...scaleFlags,
      ...startedServices.map(({ name }) => name),
    );
  }

  #serviceNamesWhere(predicate: (service: ComposeService) => boolean): string[] {
    return this.after.project.services.filter(predicate).map(({ name }) => name);
  }

  #includesAllServices(services: ReadonlySet<string>): boolean {
    return this.after.project.services.every(({ name }) => services.has(name));
  }

  #serviceBeforePatch({ name }: ComposeService): ComposeService | undefined {
    return this.before.project.services.find((service) => service.name === name);
  }

  #containersOf({ name }: Pick<ComposeService, 'name'>): ProjectContainer[] {
    return this.state.containers.filter(({ service }) => service === name);
  }

  #containerCount(service: ComposeService): number {
    return this.#containersOf(service).length;
  }

  #membersOf({ members }: ProjectVersion, name: string): ComposeMember[] {
    return members.filter(({ service }) => service.name === name);
  }

  #isRunningAndUpToDate(service: ComposeService): boolean {
    const containers = this.#containersOf(service);
    const areRunning =
      containers.length >= service.scale && containers.every(({ exitCode }) => exitCode === undefined);
    return areRunning && this.state.upToDateServices.has(service.name);
  }

  /** Whether the service is a node that does not run, or has failed to create the cluster. */
  #isStoppedOrFailed({ name }: ComposeService): boolean {
    return this.#membersOf(this.after, name).some(({ container, node, start }) =>
      start.kind === 'creator' ? (container?.exitCode ?? 0) !== 0 : node && container?.exitCode !== undefined,
    );
  }

  /** Whether `up` notices the change. A service that the user has never started is left out. */
  #isRedefined(service: ComposeService): boolean {
    const oldService = this.#serviceBeforePatch(service);
    if (!oldService) return true;
    const isNoticedByUp = (key: string) =>
      !KEYS_WITHOUT_RECREATION.includes(key) &&
      (!KEYS_COPIED_AT_CREATION.includes(key) ||
        oldService.resolvedValues.get(key) !== service.resolvedValues.get(key));
    const isStarted =
      this.#containerCount(service) > 0 ||
      this.#membersOf(this.after, service.name)[0]?.start.kind === 'creator';
    return isStarted && changedServiceKeys(oldService, service).some(isNoticedByUp);
  }

  /** Whether a service would start differently after the patch, whatever the cause. */
  #startsDifferentlyAfterPatch(service: ComposeService): boolean {
    const startFingerprint = (version: ProjectVersion): string | undefined => {
      const { start } = this.#membersOf(version, service.name)[0] ?? {};
      const lines =
        start?.kind === 'server' ? start.directives : start?.kind === 'creator' ? [start.launch] : [];
      const launchDetails = start?.kind === 'server' ? [start.configFile?.path, start.isBehindShell] : [];
      return JSON.stringify([launchDetails, lines.map(({ words }) => words.map(({ value }) => value))]);
    };
    return (
      this.#containerCount(service) > 0 && startFingerprint(this.before) !== startFingerprint(this.after)
    );
  }

  /** A script that copies the file may keep its earlier copy, which outlasts a restart. */
  #readsMountedFile(name: string): boolean {
    return [this.before, this.after]
      .flatMap((version) => this.#membersOf(version, name))
      .every(
        ({ start }) =>
          start.kind === 'server' && !start.bitnamiVariables && start.configFile?.mount?.kind === 'bind',
      );
  }

  /** Whether a sentinel would find its old file in the anonymous volume that `up` hands on. It has no keys there. */
  #keepsOldSentinelFile(name: string): boolean {
    const members = this.#membersOf(this.after, name);
    const keepsFileInVolume = (member: ComposeMember): boolean => {
      const volume = configFileVolume(member);
      return (
        isSentinelMember(member) &&
        volume !== undefined &&
        isAnonymousVolume(volume) &&
        this.#startsDifferentlyAfterPatch(member.service)
      );
    };
    return members.length > 0 && members.every(keepsFileInVolume);
  }

  /** The services that have a patched file in their image. */
  #servicesToRebuild(): string[] {
    const isInFolder = (file: string, folder: string) =>
      isWithinPath(toForwardSlashes(file), toForwardSlashes(folder));
    const copiesPatchedFile = ({ build, mounts }: ComposeService) =>
      this.patchedNonComposeFiles.some(
        (file) =>
          build &&
          isInFolder(file, build.context) &&
          !mounts.some(({ kind, source }) => kind === 'bind' && isInFolder(file, source)),
      );
    return this.#serviceNamesWhere(
      (service) => copiesPatchedFile(service) && this.#startsDifferentlyAfterPatch(service),
    );
  }

  /** The names of the existing networks whose definition the patch changes. */
  #changedNetworks(): string[] {
    const changedKeyPaths = differingKeys(
      this.before.project.resolvedValues(),
      this.after.project.resolvedValues(),
    );
    const isUsed = (name: string) =>
      this.before.project.services.some(
        (service) => this.#containerCount(service) > 0 && service.networks.some((one) => one.name === name),
      );
    return this.before.project.networks
      .filter(
        ({ key, name, isExternal }) =>
          changedKeyPaths.includes(`networks.${key}`) && !isExternal && isUsed(name),
      )
      .map(({ name }) => name);
  }

  /**
   * Adds the services that share these services' network, processes or volumes, because they are bound to those very
   * containers.
   */
  #withServicesSharingContainers(names: readonly string[]): Set<string> {
    const allNames = new Set(names);
    for (const name of allNames)
      for (const service of this.after.project.services) {
        const modes = ['network_mode', 'pid', 'ipc'].map((key) => service.resolvedValues.get(key));
        const sharesContainer =
          modes.includes(JSON.stringify(`service:${name}`)) ||
          service.volumesFrom.some((from) => from.split(':')[0] === name);
        if (sharesContainer && this.#containerCount(service) > 0) allNames.add(service.name);
      }
    return allNames;
  }

  /** The other services that Compose restarts together with these. */
  #restartedDependents(services: ReadonlySet<string>): string[] {
    return this.#serviceNamesWhere(
      ({ name, dependsOn }) =>
        !services.has(name) &&
        [...dependsOn].some(
          ([dependency, { restartsWithDependency }]) => restartsWithDependency && services.has(dependency),
        ),
    );
  }

  /**
   * A cluster node that forgets the cluster does not join it again, and one that remembers it looks for the others at
   * their old addresses. Then the cluster has to be created anew.
   */
  #breaksCluster(changedServices: ReadonlySet<string>, hasNewNetwork: boolean): boolean {
    const nodes = this.nodes.filter(({ service }) => changedServices.has(service));
    const survivingStorage = hasNewNetwork
      ? SURVIVING_STORAGE_BY_ACTION.down
      : SURVIVING_STORAGE_BY_ACTION.recreate;
    return this.state.shape === 'cluster' && nodes.some(({ keptBy }) => !survivingStorage.includes(keptBy));
  }
}
