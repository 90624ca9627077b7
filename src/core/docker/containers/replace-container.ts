import type Dockerode from 'dockerode';
import { cleaningEntryPoint } from '../../model/config/bundled-modules';
import { errorMessage, Failure, throwIfCancelled } from '../../model/failure';
import type { BundledModules } from '../../model/observed/evidence';
import { LockLost } from '../../model/operation-context';
import { text } from '../../model/text';
import { userAction } from '../../model/user-actions';
import type { Engine } from '../engine';
import { hasImage, inspectImage } from '../images/images';
import { hasOurLabels, writeTopologyLabels } from '../labels';
import { createVolume, hasVolume, removeVolume } from '../volumes/volumes';
import { isReplacementFor, nameBefore, replacementName, setAsideName } from './container-row';
import {
  assertOutlivesStop,
  endpointSettings,
  inspectContainer,
  removeContainer,
  renameContainer,
  requestContainer,
  stopContainer,
} from './containers';
import { listAllContainers, listTopologyContainers } from './list-containers';
import { startServer } from './start-server';

/** A container that took the place of another. The old one is kept, stopped, until `commit` or `rollback`. */
export interface Replacement {
  readonly id: string;
  /** Removes the old container and leftovers of earlier attempts. Their volumes are kept. @throws Failure */
  commit(): Promise<void>;
  /**
   * Removes the new container, and restores the old one under its own name.
   * @param because why the new container cannot stay
   * @throws Failure with both reasons if that is not possible
   */
  rollback(because: unknown): Promise<void>;
}

/** Time for a server that saves before it exits, s. */
const STOP_SECONDS = 30;

/**
 * Replaces a container with a new one that has the same name, image, options, volumes, and networks, except for the
 * given differences. The old container is stopped, and keeps its name until the new one has its data. If the new one does not start, or the
 * signal is aborted before it does, everything is restored.
 * @param beforeStop called right before the old container is stopped; if it throws, nothing has been changed
 * @param fill copies what the new container needs from the old one, before it starts
 * @param undo reverts what `fill` did to shared volumes, before the old container starts again
 * @throws Failure, Cancelled
 */
export async function replaceContainer(
  engine: Engine,
  oldId: string,
  difference: ContainerDifference,
  beforeStop: () => Promise<void>,
  fill: (newId: string, signal: AbortSignal) => Promise<void>,
  signal: AbortSignal,
  undo?: () => Promise<void>,
): Promise<Replacement> {
  const old = await inspectContainer(engine, oldId, signal);
  assertOutlivesStop(old);
  const present = old.Name.replace(/^\//, '');
  // A container that was set aside by an interrupted attempt gets its name back.
  const name = nameBefore(present, oldId) ?? present;
  await removeUnborn(engine, oldId, name);
  const { volume } = difference;
  const brings = volume && !(await hasVolume(engine, volume.name, signal)) ? volume.name : undefined;
  let isAside = name !== present;
  let made: string | undefined;
  const rollback = async (because: unknown) => {
    try {
      if (made !== undefined) await removeContainer(engine, made, undefined, true);
      await undo?.();
      if (isAside) await renameContainer(engine, oldId, name);
      if (old.State.Running) await startServer(engine, oldId);
      if (brings !== undefined) await removeVolume(engine, brings);
    } catch (error) {
      throw notAsBefore(name, because, error);
    }
  };
  throwIfCancelled(signal);
  await beforeStop();
  try {
    // The engine completes a request even if the client stops waiting. So the signal is checked between requests
    // instead.
    await stopContainer(engine, oldId, { timeoutSeconds: STOP_SECONDS });
    throwIfCancelled(signal);
    // A volume for one of our nodes gets the topology's labels, so that it is removed along with the topology.
    const ours = volume && (await listTopologyContainers(engine)).find(({ facts }) => facts.id === oldId);
    if (volume && ours?.labels)
      await createVolume(engine, { name: volume.name, labels: writeTopologyLabels(ours.labels) });
    const what = text('Container {0} could not be recreated', name);
    const options = { name: replacementName(name, oldId), ...sameOptions(old, difference) };
    made = await requestContainer(engine, what, options);
    await fill(made, signal);
    throwIfCancelled(signal);
    if (!isAside) await renameContainer(engine, oldId, setAsideName(name, oldId));
    isAside = true;
    await renameContainer(engine, made, name);
    await startServer(engine, made);
  } catch (error) {
    if (!(error instanceof LockLost)) await rollback(error);
    throw error;
  }
  return { id: made, rollback, commit: () => removeSetAside(engine, name) };
}

/**
 * Replaces a stopped node's container with one that shares the network of another holder. If this is interrupted, the
 * node is left with its volume, from which it is rebuilt.
 * @throws Failure
 */
export async function rejoinHolder(engine: Engine, id: string, holderId: string): Promise<void> {
  const old = await inspectContainer(engine, id);
  const name = old.Name.replace(/^\//, '');
  const same = sameOptions(old, {});
  const isTagMoved =
    !(await hasImage(engine, old.Config.Image)) ||
    (await inspectImage(engine, old.Config.Image)).id !== old.Image;
  const options = {
    ...same,
    name,
    Image: isTagMoved ? old.Image : old.Config.Image,
    HostConfig: { ...same.HostConfig, NetworkMode: `container:${holderId}` },
  };
  await removeContainer(engine, id, undefined, true);
  await requestContainer(engine, text('Container {0} could not be recreated', name), options);
}

const notAsBefore = (name: string, because: unknown, error: unknown): Failure =>
  new Failure(text('Container {0} could be neither recreated nor restored', name), {
    why: `${errorMessage(because)}; ${errorMessage(error)}`,
    next: text('Its data is intact. Use {0} again to continue.', userAction('repair')),
    remedies: ['retry', 'showLog'],
    cause: new AggregateError([because, error]),
  });

/** Removes all containers that were set aside for one with this name. @throws Failure */
export async function removeSetAside(engine: Engine, name: string): Promise<void> {
  const rows = await listAllContainers(engine);
  for (const { facts } of rows.filter((row) => nameBefore(row.facts.name, row.facts.id) === name))
    await removeContainer(engine, facts.id, undefined, true);
}

/** Removes the replacements of a container that were created but never started. @throws Failure */
export async function removeUnborn(engine: Engine, oldId: string, name: string): Promise<void> {
  for (const { facts } of await listAllContainers(engine)) {
    const hasItsName = facts.name === name && facts.id !== oldId && facts.state === 'created';
    if (hasItsName || isReplacementFor(facts, oldId))
      await removeContainer(engine, facts.id, undefined, true);
  }
}

/** How a replacement differs from the original container. */
export interface ContainerDifference {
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
  readonly unmount?: string;
  /** A named volume to mount, created if it does not exist. */
  readonly volume?: { readonly name: string; readonly target: string };
  /** Makes its current address in its network permanent. */
  readonly fixedAddress?: boolean;
  /** Modules to remove from its configuration file before each start. */
  readonly modules?: BundledModules;
  readonly publish?: { readonly port: number; readonly hostIp: string };
}

/** Of `source:target:options`. On Windows, the source has a colon too, as in `C:/data:/data`. */
const targetOf = (bind: string): string =>
  bind
    .split(':')
    .slice(1)
    .findLast((part) => part.startsWith('/')) ?? '';

/** The options that create a copy of a container with the given differences. */
export function sameOptions(
  old: Dockerode.ContainerInspectInfo,
  difference: ContainerDifference,
): Dockerode.ContainerCreateOptions {
  const { Config, HostConfig } = old;
  const changed = (words: string[] | null | undefined) =>
    words?.map((word) => difference.replaceArguments?.get(word) ?? word);
  const stays = (destination: string) =>
    destination !== difference.unmount && destination !== difference.volume?.target;
  const binds = (HostConfig.Binds ?? []).filter((bind) => stays(targetOf(bind)));
  const mounts = (HostConfig.Mounts ?? []).filter((mount) => stays(mount.Target));
  const stated = new Set([...binds.map(targetOf), ...mounts.map((m) => m.Target)]);
  // Volumes declared by the image are not in the options by name. Without this, the new container would get empty ones.
  const unnamed = (old.Mounts ?? []).flatMap(({ Type, Name, Destination }) =>
    Type === 'volume' && Name && stays(Destination) && !stated.has(Destination)
      ? [{ Type: 'volume' as const, Source: Name, Target: Destination }]
      : [],
  );
  const entryPoint = changed(typeof Config.Entrypoint === 'string' ? [Config.Entrypoint] : Config.Entrypoint);
  const { volume, publish, modules } = difference;
  const added = volume ? [{ Type: 'volume' as const, Source: volume.name, Target: volume.target }] : [];
  const tcp = publish ? `${publish.port}/tcp` : '';
  const binding = publish && { [tcp]: [{ HostIp: publish.hostIp, HostPort: String(publish.port) }] };
  // The engine rejects a host name and ports for a container that uses another one's network.
  const sharesNetwork = HostConfig.NetworkMode?.startsWith('container:');
  const options: Dockerode.ContainerCreateOptions = {
    ...Config,
    // A container without an explicit host name uses its id.
    Hostname: sharesNetwork || old.Id.startsWith(Config.Hostname) ? undefined : Config.Hostname,
    Cmd: changed(Config.Cmd) ?? [],
    Entrypoint: modules ? cleaningEntryPoint(entryPoint ?? [], modules) : entryPoint,
    ExposedPorts: sharesNetwork ? undefined : { ...Config.ExposedPorts, ...(publish ? { [tcp]: {} } : {}) },
    HostConfig: {
      ...HostConfig,
      Binds: binds,
      Mounts: [...mounts, ...unnamed, ...added],
      ...(binding && { PortBindings: { ...HostConfig.PortBindings, ...binding } }),
    },
    NetworkingConfig: { EndpointsConfig: endpoints(old, difference.fixedAddress === true) },
  };
  return difference.image ? withImage(options, difference.image) : options;
}

/** Leaves out what the container inherited from its image, such as the environment, which names the old version. */
function withImage(
  { Labels = {}, StopTimeout, HostConfig, NetworkingConfig }: Dockerode.ContainerCreateOptions,
  { name, command, entryPoint, user, capabilities }: NonNullable<ContainerDifference['image']>,
): Dockerode.ContainerCreateOptions {
  return {
    Image: name,
    Cmd: [...command],
    Entrypoint: entryPoint && [...entryPoint],
    User: user,
    Labels: Object.fromEntries(
      Object.entries(Labels).filter(([key, value]) => hasOurLabels({ [key]: value })),
    ),
    StopTimeout,
    ExposedPorts: Object.fromEntries(Object.keys(HostConfig?.PortBindings ?? {}).map((port) => [port, {}])),
    HostConfig: { ...HostConfig, CapAdd: [...capabilities] },
    NetworkingConfig,
  };
}

/** Its networks, with the addresses and aliases that were explicitly assigned, not those the engine adds by itself. */
function endpoints(old: Dockerode.ContainerInspectInfo, fixed: boolean): Dockerode.EndpointsConfig {
  const mode = old.HostConfig.NetworkMode ?? '';
  const named = Object.entries(old.NetworkSettings.Networks ?? {}).filter(
    ([name]) => !['host', 'none', 'bridge'].includes(name) && !mode.startsWith('container:'),
  );
  return Object.fromEntries(
    named.map(([name, network]) => {
      const given = network.IPAMConfig as { IPv4Address?: string } | null | undefined;
      const address = given?.IPv4Address ?? (fixed ? network.IPAddress : undefined);
      const aliases = (network.Aliases ?? []).filter((alias: string) => !old.Id.startsWith(alias));
      return [name, endpointSettings(aliases, address)];
    }),
  );
}
