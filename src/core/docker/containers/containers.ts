import { setTimeout as sleep } from 'node:timers/promises';
import type Dockerode from 'dockerode';
import type { ContainerSettings } from '../../model/container-settings';
import { errorMessage, Failure, ignoreErrors, throwIfCancelled } from '../../model/failure';
import { shortContainerId } from '../../model/format';
import { type Text, text } from '../../model/text';
import { timeLimits } from '../../time-limits';
import { MAX_TIMER_DELAY_MS } from '../../wait';
import {
  forceRemoveOnPodman,
  isPodman,
  withPodmanStaticAddresses,
  withPodmanStaticAddressLabel,
} from '../connection/podman';
import { type Engine, requestEngine } from '../engine';
import { engineErrorMessage, ignoreNotFound, isConflictError, isNotModifiedError } from '../engine-errors';
import { createVolume, removeVolume } from '../volumes/volumes';
import { explainPortFailure, listPortsInUse } from './port-holders';

interface ContainerOptions {
  readonly name: string;
  readonly image: string;
  /** Arguments for the image's entry point. */
  readonly command: readonly string[];
  readonly entrypoint?: readonly string[];
  readonly user?: string;
  readonly labels: Readonly<Record<string, string>>;
  /** A network, optionally with a fixed address in it. */
  readonly network?: { readonly name: string; readonly ip?: string; readonly aliases: readonly string[] };
  /** Shares this container's network instead (id or name). */
  readonly joinNetworkOf?: string;
  /** TCP ports, by default published under the same number. */
  readonly publishedPorts?: readonly {
    readonly port: number;
    readonly hostIp: string;
    readonly hostPort?: number | undefined;
  }[];
  /**
   * With labels: a new volume, removed again if the container cannot be created. Without: an existing volume, or one
   * that the engine creates.
   */
  readonly volume?: {
    readonly name: string;
    readonly target: string;
    readonly labels?: Readonly<Record<string, string>>;
  };
  /** Linux capabilities to keep; none by default. */
  readonly capabilities?: readonly string[];
  /** Undefined for no limits. */
  readonly limits?: ContainerLimits;
}

type ContainerLimits = Pick<Dockerode.HostConfig, 'Memory' | 'MemorySwap' | 'PidsLimit'>;

/**
 * Creates a container without starting it, and returns its id. The engine never restarts it, it has only the listed
 * capabilities and cannot gain others, and it gets 5 s to stop. If the signal is aborted meanwhile, nothing is left
 * behind.
 * @throws Failure, Cancelled.
 */
export async function createContainer(
  engine: Engine,
  options: ContainerOptions,
  signal?: AbortSignal,
): Promise<string> {
  throwIfCancelled(signal);
  const what = text('Container {0} could not be created', options.name);
  const volume = options.volume?.labels && options.volume;
  // Podman drops the labels of a volume that it creates along with a container, and the volume is
  // found again by its labels.
  if (volume && engine.standaloneDockerVersion === undefined)
    await createVolume(engine, { name: volume.name, labels: volume.labels ?? {} }, signal);
  const id = await requestCreateContainer(
    engine,
    what,
    toCreateOptions(options),
    timeLimits.slowEngine,
  ).catch(async (error: unknown) => {
    if (volume) await removeVolume(engine, volume.name);
    throw error;
  });
  if (signal?.aborted) {
    await removeContainer(engine, id);
    if (volume) await removeVolume(engine, volume.name);
  }
  throwIfCancelled(signal);
  return id;
}

/**
 * Asks the engine for a container. It takes no signal: an aborted request may still have created the container.
 * @returns its id
 * @throws Failure
 */
export function requestCreateContainer(
  engine: Engine,
  what: Text,
  options: Dockerode.ContainerCreateOptions,
  timeoutMs = timeLimits.engine,
): Promise<string> {
  const send = async (abortSignal: AbortSignal): Promise<string> => {
    const createOptions = await withPodmanStaticAddressLabel(engine, options, abortSignal);
    return (await engine.docker.createContainer({ ...createOptions, abortSignal })).id;
  };
  return requestEngine(engine, what, send, { timeoutMs });
}

function toCreateOptions(options: ContainerOptions): Dockerode.ContainerCreateOptions {
  const { network, volume } = options;
  const publishedPorts = options.publishedPorts ?? [];
  const networkMode = options.joinNetworkOf ? `container:${options.joinNetworkOf}` : network?.name;
  return {
    name: options.name,
    Image: options.image,
    Cmd: [...options.command],
    ...(options.entrypoint ? { Entrypoint: [...options.entrypoint] } : {}),
    ...(options.user ? { User: options.user } : {}),
    Labels: { ...options.labels },
    StopTimeout: 5,
    ExposedPorts: Object.fromEntries(publishedPorts.map(({ port }) => [`${port}/tcp`, {}])),
    HostConfig: {
      // The server itself runs as process 1, so that signals affect it as the user expects to see.
      Init: false,
      RestartPolicy: { Name: 'no' },
      SecurityOpt: ['no-new-privileges'],
      CapDrop: ['ALL'],
      ...options.limits,
      PortBindings: Object.fromEntries(
        publishedPorts.map(({ port, hostIp, hostPort = port }) => [
          `${port}/tcp`,
          [{ HostIp: hostIp, HostPort: String(hostPort) }],
        ]),
      ),
      ...(networkMode ? { NetworkMode: networkMode } : {}),
      ...(options.capabilities ? { CapAdd: [...options.capabilities] } : {}),
      ...(volume ? { Mounts: [toMountSettings(volume)] } : {}),
    },
    ...(network && {
      NetworkingConfig: {
        EndpointsConfig: { [network.name]: networkEndpointSettings(network.aliases, network.ip) },
      },
    }),
  };
}

/** A container's further names in a network, and its fixed address there. */
export const networkEndpointSettings = (
  aliases: readonly string[],
  address?: string,
): Dockerode.EndpointSettings => ({
  Aliases: [...aliases],
  ...(address && { IPAMConfig: { IPv4Address: address } }),
});

function toMountSettings({
  name,
  target,
  labels,
}: NonNullable<ContainerOptions['volume']>): Dockerode.MountSettings {
  const options = labels && { NoCopy: false, Labels: { ...labels }, DriverConfig: { Name: '', Options: {} } };
  return { Type: 'volume', Source: name, Target: target, ...(options && { VolumeOptions: options }) };
}

/** Starts a container. No error if it is already running. @throws Failure, Cancelled. */
export async function startContainer(engine: Engine, id: string, signal?: AbortSignal): Promise<void> {
  const what = text('Container {0} could not be started', shortContainerId(id));
  try {
    await runContainerAction(
      engine,
      id,
      what,
      (container, abortSignal) => container.start({ abortSignal }),
      signal,
      60_000,
    );
  } catch (error) {
    throw error instanceof Failure && error.remedies.includes('choosePorts')
      ? explainPortFailure(error, id, await listPortsInUse(engine))
      : error;
  }
}

/** Seconds the server gets to exit before it is killed. */
export interface StopContainerOptions {
  readonly timeoutSeconds?: number;
}

/** Stops a container. No error if it is not running. @throws Failure, Cancelled. */
export function stopContainer(
  engine: Engine,
  id: string,
  { timeoutSeconds = 5 }: StopContainerOptions = {},
  signal?: AbortSignal,
): Promise<void> {
  const what = text('Container {0} could not be stopped', shortContainerId(id));
  const stop = async (container: Dockerode.Container, abortSignal: AbortSignal): Promise<void> => {
    try {
      await container.stop({ t: timeoutSeconds, abortSignal });
    } catch (error) {
      // Docker resumes a paused container to stop it, and Podman refuses.
      if (!isConflictError(error) || !(await container.inspect({ abortSignal })).State.Paused) throw error;
      await container.unpause({ abortSignal });
      await container.stop({ t: timeoutSeconds, abortSignal });
    }
  };
  const timeoutMs = Math.min(timeLimits.engine + timeoutSeconds * 1000, MAX_TIMER_DELAY_MS);
  return runContainerAction(engine, id, what, stop, signal, timeoutMs);
}

/** Freezes a container's processes; its connections stay open but silent. @throws Failure, Cancelled. */
export function pauseContainer(engine: Engine, id: string, signal?: AbortSignal): Promise<void> {
  const what = text('Container {0} could not be paused', shortContainerId(id));
  return runContainerAction(
    engine,
    id,
    what,
    (container, abortSignal) => container.pause({ abortSignal }),
    signal,
  );
}

/** Resumes a paused container. No error if it is running already. @throws Failure */
export async function unpauseContainer(engine: Engine, id: string): Promise<void> {
  const what = text('Container {0} could not be unpaused', shortContainerId(id));
  try {
    await runContainerAction(engine, id, what, (container, abortSignal) =>
      container.unpause({ abortSignal }),
    );
  } catch (error) {
    // Engines refuse that with different codes and words.
    if (!/not paused|must be paused/i.test(errorMessage(error))) throw error;
    const { State } = await inspectContainer(engine, id);
    if (!State.Running || State.Paused) throw error;
  }
}

/** Sends a signal, such as SIGKILL or SIGSTOP, to a container's main process. @throws Failure, Cancelled. */
export function killContainer(
  engine: Engine,
  id: string,
  signalName: string,
  signal?: AbortSignal,
): Promise<void> {
  const what = text('{0} could not be sent to container {1}', signalName, shortContainerId(id));
  const kill = (container: Dockerode.Container, abortSignal: AbortSignal): Promise<unknown> =>
    container.kill({ signal: signalName, abortSignal });
  return runContainerAction(engine, id, what, kill, signal);
}

/** @throws Failure */
export function renameContainer(engine: Engine, id: string, name: string): Promise<void> {
  const what = text('Container {0} could not be renamed to {1}', shortContainerId(id), name);
  return runContainerAction(engine, id, what, (container, abortSignal) =>
    container.rename({ name, abortSignal }),
  );
}

async function runContainerAction(
  engine: Engine,
  id: string,
  what: Text,
  run: (container: Dockerode.Container, abortSignal: AbortSignal) => Promise<unknown>,
  signal?: AbortSignal,
  timeoutMs = timeLimits.engine,
): Promise<void> {
  const container = engine.docker.getContainer(id);
  const send = (abortSignal: AbortSignal): Promise<unknown> => run(container, abortSignal);
  await requestEngine(engine, what, send, { signal, timeoutMs }).catch(ignoreErrors(isNotModifiedError));
}

/** Everything the engine knows about a container. @throws Failure, Cancelled. */
export function inspectContainer(
  engine: Engine,
  id: string,
  signal?: AbortSignal,
): Promise<Dockerode.ContainerInspectInfo> {
  const what = text('Container {0} could not be inspected', shortContainerId(id));
  const send = async (abortSignal: AbortSignal): Promise<Dockerode.ContainerInspectInfo> => {
    const info = await engine.docker.getContainer(id).inspect({ abortSignal });
    return withPodmanStaticAddresses(info, info.Config?.Labels);
  };
  return requestEngine(engine, what, send, { signal });
}

/**
 * Checks that a container will still be there after it has stopped, so that it can be started again or copied from.
 * @throws Failure if the engine would delete it then, with its anonymous volumes
 */
export function assertNotAutoRemoved({ Name, HostConfig }: Dockerode.ContainerInspectInfo): void {
  if (!HostConfig.AutoRemove) return;
  throw new Failure(
    text(
      '{0} was started with --rm: the engine would delete it, with its data, as soon as it stops',
      Name.replace(/^\//, ''),
    ),
    { next: text('Back up its data, then create the container again without --rm.') },
  );
}

/** How many processes and threads a container may have; -1: any number. @throws Failure */
export async function readProcessLimit(engine: Engine, id: string): Promise<number> {
  return (await inspectContainer(engine, id)).HostConfig.PidsLimit || -1;
}

/** Changes how many processes and threads a container may have. It keeps those that it already has. @throws Failure */
export function setProcessLimit(engine: Engine, id: string, limit: number): Promise<void> {
  const what = text('The number of processes in container {0} could not be limited', shortContainerId(id));
  return runContainerAction(engine, id, what, (container, abortSignal) =>
    container.update({ PidsLimit: limit, abortSignal }),
  );
}

/** Engines occasionally fail to remove files that a process was still writing, and succeed a moment later. */
const BUSY_ERROR =
  /failed to remove root filesystem|device or resource busy|directory not empty|already in progress/;

const MAX_REMOVE_ATTEMPTS = 6;

/**
 * Kills a container if it runs, and removes it along with its anonymous volumes unless `keepVolumes` is set. No error if
 * it does not exist.
 * @throws Failure, Cancelled.
 */
export async function removeContainer(
  engine: Engine,
  id: string,
  signal?: AbortSignal,
  keepVolumes = false,
): Promise<void> {
  const what = text('Container {0} could not be removed', shortContainerId(id));
  const send = async (abortSignal: AbortSignal): Promise<void> => {
    const options = { force: true, v: !keepVolumes, abortSignal };
    const onPodman = await isPodman(engine, abortSignal);
    for (let attempt = 1; ; attempt++) {
      try {
        if (onPodman) await forceRemoveOnPodman(engine, id, options.v, abortSignal);
        else await engine.docker.getContainer(id).remove(options);
        return;
      } catch (error) {
        if (attempt === MAX_REMOVE_ATTEMPTS || !BUSY_ERROR.test(engineErrorMessage(error))) throw error;
      }
      await sleep(attempt * 150, undefined, { signal: abortSignal });
    }
  };
  await requestEngine(engine, what, send, { signal, timeoutMs: timeLimits.slowEngine }).catch(ignoreNotFound);
}

/**
 * A container's CPU usage over the last second, where 1 is one full core. The engine takes that second to answer.
 * Undefined if the engine does not report it. (Engine API, GET /containers/{id}/stats with stream=false.)
 * @throws Failure
 */
export async function readCpuUsage(engine: Engine, id: string): Promise<number | undefined> {
  const what = text('The CPU usage of container {0} could not be read', shortContainerId(id));
  const { cpu_stats, precpu_stats, read, preread } = await requestEngine(engine, what, (abortSignal) => {
    const options = { stream: false as const, abortSignal };
    return engine.docker.getContainer(id).stats(options);
  });
  const usedNs = cpu_stats.cpu_usage.total_usage - precpu_stats.cpu_usage.total_usage;
  const elapsedMs = Date.parse(read) - Date.parse(preread);
  // If there was no previous reading, its time is in the year 1.
  return usedNs >= 0 && elapsedMs > 0 && elapsedMs < 60_000 ? usedNs / 1e6 / elapsedMs : undefined;
}

/** Defaults: no limits, and ports reachable only from the engine's host. */
export const DEFAULT_CONTAINER_SETTINGS: ContainerSettings = {
  memoryMb: 0,
  pidsLimit: 0,
  publishOn: '127.0.0.1',
};

/** Swap is not available on top of the memory. */
export function toContainerLimits({ memoryMb, pidsLimit }: ContainerSettings): ContainerLimits {
  return {
    ...(memoryMb > 0 && { Memory: memoryMb * 2 ** 20, MemorySwap: memoryMb * 2 ** 20 }),
    ...(pidsLimit > 0 && { PidsLimit: pidsLimit }),
  };
}
