import type Dockerode from 'dockerode';
import { moduleCleanupEntryPoint } from '../../model/config/bundled-modules';
import { errorMessage, Failure, throwIfCancelled } from '../../model/failure';
import type { BundledModules } from '../../model/observed/evidence/engine';
import { LockLostFailure } from '../../model/operation-context';
import { text } from '../../model/text';
import { userActionTitle } from '../../model/user-actions';
import { buildTopologyLabels, hasTopologyLabLabels } from '../../stored/labels';
import {
  isPendingReplacementFor,
  originalNameOfReplacedContainer,
  replacedContainerName,
  replacementContainerName,
} from '../containers/container-row';
import {
  assertNotAutoRemoved,
  inspectContainer,
  networkEndpointSettings,
  removeContainer,
  renameContainer,
  requestCreateContainer,
  stopContainer,
} from '../containers/containers';
import { listAllContainers, listTopologyContainers } from '../containers/list-containers';
import type { Engine } from '../engine';
import { hasImage, inspectImage } from '../images/images';
import { createVolume, hasVolume, removeVolume } from '../volumes/volumes';
import { startServerContainer } from './start-server';

/** A container that took the place of another. The old one is kept, stopped, until `commit` or `rollback`. */
export interface ContainerReplacement {
  readonly id: string;
  /** Removes the old container and leftovers of earlier attempts. Their volumes are kept. @throws Failure */
  commit(): Promise<void>;
  /**
   * Removes the new container, and restores the old one under its own name.
   * @param reason why the new container cannot stay
   * @throws Failure with both reasons if that is not possible
   */
  rollback(reason: unknown): Promise<void>;
}

/** Time for a server that saves before it exits. */
const STOP_TIMEOUT_SECONDS = 30;

/**
 * Replaces a container with a new one that has the same name, image, options, volumes, and networks, except for the
 * given differences. The old container is stopped, and keeps its name until the new one has its data. If the new one
 * does not start, or the signal is aborted before it does, everything is restored.
 * @param beforeStop called right before the old container is stopped; if it throws, nothing has been changed
 * @param copyData copies what the new container needs from the old one, before it starts
 * @param undoCopy reverts what `copyData` did to shared volumes, before the old container starts again
 * @throws Failure, Cancelled
 */
export async function replaceContainer(
  engine: Engine,
  oldId: string,
  changes: ContainerChanges,
  beforeStop: () => Promise<void>,
  copyData: (newId: string, signal: AbortSignal) => Promise<void>,
  signal: AbortSignal,
  undoCopy?: () => Promise<void>,
): Promise<ContainerReplacement> {
  const oldContainer = await inspectContainer(engine, oldId, signal);
  assertNotAutoRemoved(oldContainer);
  const currentName = oldContainer.Name.replace(/^\//, '');
  // A container that was set aside by an interrupted attempt gets its name back.
  const name = originalNameOfReplacedContainer(currentName, oldId) ?? currentName;
  await removeUnstartedReplacements(engine, oldId, name);
  const { volume } = changes;
  const newVolumeName = volume && !(await hasVolume(engine, volume.name, signal)) ? volume.name : undefined;
  let isSetAside = name !== currentName;
  let createdId: string | undefined;
  const rollback = async (reason: unknown) => {
    try {
      if (createdId !== undefined) await removeContainer(engine, createdId, undefined, true);
      await undoCopy?.();
      if (isSetAside) await renameContainer(engine, oldId, name);
      if (oldContainer.State.Running) await startServerContainer(engine, oldId);
      if (newVolumeName !== undefined) await removeVolume(engine, newVolumeName);
    } catch (error) {
      throw rollbackFailure(name, reason, error);
    }
  };
  throwIfCancelled(signal);
  await beforeStop();
  try {
    // The engine completes a request even if the client stops waiting. So the signal is checked between requests
    // instead.
    await stopContainer(engine, oldId, { timeoutSeconds: STOP_TIMEOUT_SECONDS });
    throwIfCancelled(signal);
    // A volume for one of our nodes gets the topology's labels, so that it is removed along with the topology.
    const nodeRow = volume && (await listTopologyContainers(engine)).find(({ facts }) => facts.id === oldId);
    if (volume && nodeRow?.nodeLabels)
      await createVolume(engine, { name: volume.name, labels: buildTopologyLabels(nodeRow.nodeLabels) });
    const what = text('Container {0} could not be recreated', name);
    const options = {
      name: replacementContainerName(name, oldId),
      ...cloneCreateOptions(oldContainer, changes),
    };
    createdId = await requestCreateContainer(engine, what, options);
    await copyData(createdId, signal);
    throwIfCancelled(signal);
    if (!isSetAside) await renameContainer(engine, oldId, replacedContainerName(name, oldId));
    isSetAside = true;
    await renameContainer(engine, createdId, name);
    await startServerContainer(engine, createdId);
  } catch (error) {
    if (!(error instanceof LockLostFailure)) await rollback(error);
    throw error;
  }
  return { id: createdId, rollback, commit: () => removeSetAsideContainers(engine, name) };
}

/**
 * Replaces a stopped node's container with one that shares the network of another holder. If this is interrupted, the
 * node is left with its volume, from which it is rebuilt.
 * @throws Failure
 */
export async function recreateInSharedNetwork(engine: Engine, id: string, holderId: string): Promise<void> {
  const oldContainer = await inspectContainer(engine, id);
  const name = oldContainer.Name.replace(/^\//, '');
  const baseOptions = cloneCreateOptions(oldContainer, {});
  const isTagMoved =
    !(await hasImage(engine, oldContainer.Config.Image)) ||
    (await inspectImage(engine, oldContainer.Config.Image)).id !== oldContainer.Image;
  const options = {
    ...baseOptions,
    name,
    Image: isTagMoved ? oldContainer.Image : oldContainer.Config.Image,
    HostConfig: { ...baseOptions.HostConfig, NetworkMode: `container:${holderId}` },
  };
  await removeContainer(engine, id, undefined, true);
  await requestCreateContainer(engine, text('Container {0} could not be recreated', name), options);
}

const rollbackFailure = (name: string, reason: unknown, error: unknown): Failure =>
  new Failure(text('Container {0} could be neither recreated nor restored', name), {
    why: `${errorMessage(reason)}; ${errorMessage(error)}`,
    next: text('Its data is intact. Use {0} again to continue.', userActionTitle('repair')),
    remedies: ['retry', 'showLog'],
    cause: new AggregateError([reason, error]),
  });

/** Removes all containers that were set aside for one with this name. @throws Failure */
export async function removeSetAsideContainers(engine: Engine, name: string): Promise<void> {
  const rows = await listAllContainers(engine);
  for (const { facts } of rows.filter(
    (row) => originalNameOfReplacedContainer(row.facts.name, row.facts.id) === name,
  ))
    await removeContainer(engine, facts.id, undefined, true);
}

/** Removes the replacements of a container that were created but never started. @throws Failure */
export async function removeUnstartedReplacements(
  engine: Engine,
  oldId: string,
  name: string,
): Promise<void> {
  for (const { facts } of await listAllContainers(engine)) {
    const hasSameName = facts.name === name && facts.id !== oldId && facts.state === 'created';
    if (hasSameName || isPendingReplacementFor(facts, oldId))
      await removeContainer(engine, facts.id, undefined, true);
  }
}

/** How a replacement differs from the original container. */
export interface ContainerChanges {
  /** Another image, and how its server is started. Only for containers that we created. */
  readonly image?: {
    readonly name: string;
    readonly command: readonly string[];
    /** Undefined: the image's own. So is the user. */
    readonly entryPoint: readonly string[] | undefined;
    readonly user?: string;
    readonly capabilities: readonly string[];
  };
  /** Command arguments to replace, keyed by their old values. */
  readonly replaceArguments?: ReadonlyMap<string, string>;
  /** The path of a mount to omit. */
  readonly mountToRemove?: string;
  /** A named volume to mount, created if it does not exist. */
  readonly volume?: { readonly name: string; readonly target: string };
  /** Makes its current address in its network permanent. */
  readonly staticAddress?: boolean;
  /** Modules to remove from its configuration file before each start. */
  readonly bundledModules?: BundledModules;
  readonly portToPublish?: { readonly port: number; readonly hostIp: string };
}

/** The target in `source:target:options`. On Windows, the source has a colon too, as in `C:/data:/data`. */
const bindTargetOf = (bind: string): string =>
  bind
    .split(':')
    .slice(1)
    .findLast((part) => part.startsWith('/')) ?? '';

/** The options that create a copy of a container with the given differences. */
export function cloneCreateOptions(
  oldContainer: Dockerode.ContainerInspectInfo,
  changes: ContainerChanges,
): Dockerode.ContainerCreateOptions {
  const { Config, HostConfig } = oldContainer;
  const withReplacedArgs = (args: string[] | null | undefined) =>
    args?.map((word) => changes.replaceArguments?.get(word) ?? word);
  const isMountKept = (destination: string) =>
    destination !== changes.mountToRemove && destination !== changes.volume?.target;
  const binds = (HostConfig.Binds ?? []).filter((bind) => isMountKept(bindTargetOf(bind)));
  const mounts = (HostConfig.Mounts ?? []).filter((mount) => isMountKept(mount.Target));
  const explicitTargets = new Set([...binds.map(bindTargetOf), ...mounts.map((m) => m.Target)]);
  // Volumes declared by the image are not in the options by name. Without this, the new container would get empty ones.
  const anonymousVolumes = (oldContainer.Mounts ?? []).flatMap(({ Type, Name, Destination }) =>
    Type === 'volume' && Name && isMountKept(Destination) && !explicitTargets.has(Destination)
      ? [{ Type: 'volume' as const, Source: Name, Target: Destination }]
      : [],
  );
  const entryPoint = withReplacedArgs(
    typeof Config.Entrypoint === 'string' ? [Config.Entrypoint] : Config.Entrypoint,
  );
  const { volume, portToPublish: publish, bundledModules: modules } = changes;
  const addedMounts = volume ? [{ Type: 'volume' as const, Source: volume.name, Target: volume.target }] : [];
  const portKey = publish ? `${publish.port}/tcp` : '';
  const binding = publish && { [portKey]: [{ HostIp: publish.hostIp, HostPort: String(publish.port) }] };
  // The engine rejects a host name and ports for a container that uses another one's network.
  const sharesNetwork = HostConfig.NetworkMode?.startsWith('container:');
  const options: Dockerode.ContainerCreateOptions = {
    ...Config,
    // A container without an explicit host name uses its id.
    Hostname: sharesNetwork || oldContainer.Id.startsWith(Config.Hostname) ? undefined : Config.Hostname,
    Cmd: withReplacedArgs(Config.Cmd) ?? [],
    Entrypoint: modules ? moduleCleanupEntryPoint(entryPoint ?? [], modules) : entryPoint,
    ExposedPorts: sharesNetwork
      ? undefined
      : { ...Config.ExposedPorts, ...(publish ? { [portKey]: {} } : {}) },
    HostConfig: {
      ...HostConfig,
      Binds: binds,
      Mounts: [...mounts, ...anonymousVolumes, ...addedMounts],
      ...(binding && { PortBindings: { ...HostConfig.PortBindings, ...binding } }),
    },
    NetworkingConfig: { EndpointsConfig: endpointsOf(oldContainer, changes.staticAddress === true) },
  };
  return changes.image ? withImage(options, changes.image) : options;
}

/** Leaves out what the container inherited from its image, such as the environment, which names the old version. */
function withImage(
  { Labels = {}, StopTimeout, HostConfig, NetworkingConfig }: Dockerode.ContainerCreateOptions,
  { name, command, entryPoint, user, capabilities }: NonNullable<ContainerChanges['image']>,
): Dockerode.ContainerCreateOptions {
  return {
    Image: name,
    Cmd: [...command],
    Entrypoint: entryPoint && [...entryPoint],
    User: user,
    Labels: Object.fromEntries(
      Object.entries(Labels).filter(([key, value]) => hasTopologyLabLabels({ [key]: value })),
    ),
    StopTimeout,
    ExposedPorts: Object.fromEntries(Object.keys(HostConfig?.PortBindings ?? {}).map((port) => [port, {}])),
    HostConfig: { ...HostConfig, CapAdd: [...capabilities] },
    NetworkingConfig,
  };
}

/** Its networks, with the addresses and aliases that were explicitly assigned, not those the engine adds by itself. */
function endpointsOf(
  oldContainer: Dockerode.ContainerInspectInfo,
  fixAddress: boolean,
): Dockerode.EndpointsConfig {
  const mode = oldContainer.HostConfig.NetworkMode ?? '';
  const userNetworks = Object.entries(oldContainer.NetworkSettings.Networks ?? {}).filter(
    ([name]) => !['host', 'none', 'bridge'].includes(name) && !mode.startsWith('container:'),
  );
  return Object.fromEntries(
    userNetworks.map(([name, network]) => {
      const ipamConfig = network.IPAMConfig as { IPv4Address?: string } | null | undefined;
      const address = ipamConfig?.IPv4Address ?? (fixAddress ? network.IPAddress : undefined);
      const aliases = (network.Aliases ?? []).filter((alias: string) => !oldContainer.Id.startsWith(alias));
      return [name, networkEndpointSettings(aliases, address)];
    }),
  );
}
