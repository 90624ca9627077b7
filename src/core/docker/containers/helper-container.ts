import { randomUUID } from 'node:crypto';
import type { Duplex, Readable } from 'node:stream';
import { buffer, json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { DATA_DIR } from '../../model/config/node-paths';
import { ignoreErrors, throwIfCancelled } from '../../model/failure';
import { shortContainerId } from '../../model/format';
import { type Text, text } from '../../model/text';
import { LABEL } from '../../stored/labels';
import { dialModem } from '../connection/podman';
import { type Engine, requestEngine } from '../engine';
import { isEngineErrorResponse, isNotFoundError, isNotModifiedError } from '../engine-errors';
import { demultiplexToText, StreamDemultiplexer } from '../exec/demux';
import { removeContainer, requestCreateContainer, startContainer } from './containers';
import { listHelperContainers, requestContainerList } from './list-containers';

/**
 * Runs a short program from an image in a temporary container, by default without network access.
 * @returns its exit code and all of its output
 * @throws Failure, Cancelled
 */
export async function runInTemporaryContainer(
  engine: Engine,
  image: string,
  program: {
    readonly entrypoint: readonly string[];
    readonly labels: Readonly<Record<string, string>>;
    /** The id of a container whose volumes it may read. */
    readonly volumesFrom?: string;
    /** A running container whose network it may configure. */
    readonly network?: {
      readonly containerId: string;
      /** The `what` of the failure if the program cannot be run. */
      readonly what: Text;
      /** The sysctls stay set in that network until the container stops. */
      readonly sysctls: Readonly<Record<string, string>>;
    };
  },
  signal?: AbortSignal,
): Promise<{ exitCode: number; output: string }> {
  const { network } = program;
  const what = network?.what ?? text('Image {0} could not be tested', image);
  throwIfCancelled(signal);
  const id = await requestCreateContainer(engine, what, {
    Image: image,
    Entrypoint: [...program.entrypoint],
    Cmd: [],
    Labels: { ...program.labels },
    NetworkDisabled: !network,
    ...(network && { User: '0' }),
    // The engine removes the container itself, so nothing is left behind if the window crashes.
    HostConfig: {
      NetworkMode: 'none',
      SecurityOpt: ['no-new-privileges'],
      CapDrop: ['ALL'],
      AutoRemove: true,
      // Replaces the volume that the image may declare, which Podman would leave behind.
      Tmpfs: { [DATA_DIR]: '' },
      ...(network && {
        NetworkMode: `container:${network.containerId}`,
        CapAdd: ['NET_ADMIN'],
        Sysctls: { ...network.sysctls },
      }),
      ...(program.volumesFrom && {
        VolumesFrom: [`${program.volumesFrom}:ro`],
        Tmpfs: {},
        AutoRemove: false,
        // The files may belong to any user.
        CapAdd: ['DAC_READ_SEARCH'],
      }),
    },
    AttachStdout: true,
    AttachStderr: true,
  });
  try {
    return await requestEngine(engine, what, (abortSignal) => runUntilExit(engine, id, abortSignal), {
      signal,
    });
  } finally {
    await removeContainer(engine, id);
  }
}

async function runUntilExit(
  engine: Engine,
  id: string,
  abortSignal: AbortSignal,
): ReturnType<typeof runInTemporaryContainer> {
  const container = engine.docker.getContainer(id);
  const stream = await container.attach({ stream: true, stdout: true, stderr: true, abortSignal });
  const outputPromise = buffer(stream);
  // Only the headers of its response show that the engine waits, and would not miss the exit of a short program.
  const waitRequest = {
    method: 'POST',
    path: `/containers/${id}/wait?`,
    options: { condition: 'next-exit' },
  };
  const streamOptions = { isStream: true, statusCodes: { 200: true }, abortSignal };
  const waitResponse = dialModem<Readable>(engine.docker.modem, { ...waitRequest, ...streamOptions });
  const exited = waitResponse.then((reply) => Promise.all([json(reply), container.start({ abortSignal })]));
  const [[exit], output] = await Promise.all([exited, outputPromise]);
  return { exitCode: (exit as { StatusCode: number }).StatusCode, output: demultiplexToText(output) };
}

/**
 * Whether a container can have a fixed address in a network. Docker never allows that in its default network, and
 * before version 29 only in one that was created with a subnet, which its description does not tell. But Docker also
 * checks it for a container that never runs.
 * @param image any image that the engine has
 * @param address any address in that network, also one in use
 * @throws Failure
 */
export async function allowsStaticAddress(
  engine: Engine,
  image: string,
  { name, address }: { readonly name: string; readonly address: string },
): Promise<boolean> {
  const what = text('Network {0} could not be tested', name);
  const Labels = { [LABEL.held]: randomUUID() };
  const id = await requestCreateContainer(engine, what, {
    Image: image,
    Labels,
    HostConfig: { NetworkMode: name },
  });
  const canConnect = (EndpointConfig: object): Promise<true | undefined> =>
    requestEngine(engine, what, (abortSignal) => {
      const options = { Container: id, EndpointConfig, abortSignal };
      return engine.docker.getNetwork(name).connect(options);
    }).then(() => true, ignoreErrors(isEngineErrorResponse));
  try {
    // Podman refuses both, because the container is connected already. That says nothing against the address.
    return (await canConnect({ IPAMConfig: { IPv4Address: address } })) || !(await canConnect({}));
  } finally {
    await removeContainer(engine, id);
  }
}

export interface HelperContainerOptions {
  /** The engine refuses a second container of this name, so only one process can hold it. */
  readonly name?: string | undefined;
  readonly image: string;
  /** Run by the image's `sh`. It must exit when its standard input closes. */
  readonly script: string;
  /** Root by default; empty for the image's user. */
  readonly user?: string;
  /** Whether it uses the network of the engine's host, instead of none. */
  readonly hostNetwork?: boolean;
  /** Whether it needs not even a loopback address. The engine then starts it in half the time. */
  readonly networkDisabled?: boolean;
  /** Lets {@link removeUnstartedHelpers} find the container. */
  readonly purpose?: string;
  readonly volume?: { readonly name: string; readonly target: string; readonly readOnly: boolean };
  /** Existing volumes, and paths on the engine's host. Ignored beside a `volume`. */
  readonly readOnlyMounts?: readonly {
    readonly type: 'volume' | 'bind';
    readonly source: string;
    readonly target: string;
  }[];
  /** With labels, the container remains if it exits without being released. That shows that its owner is gone. */
  readonly labels?: Readonly<Record<string, string>>;
}

/** A container that runs until it is released or its owner is gone. */
export interface HelperContainer {
  readonly id: string;
  /** Whether its program has exited by itself. */
  hasExited(): boolean;
  /** The end of its program's output. */
  output(): string;
  /** Stops and removes the container. May be called more than once. @throws Failure */
  release(): Promise<void>;
  /** Ends the connection, as if this process had died. */
  disconnect(): void;
}

/** How much of a program's output to keep, characters. */
const MAX_OUTPUT_LENGTH = 8000;

/**
 * Runs a script from an image in a container tied to this process. Its standard input is our connection to the engine,
 * which breaks if this process dies. The container then exits, and the engine removes it unless it has labels. By
 * default, it has no network access.
 * @param addFiles adds the files that the script needs, before the container starts
 * @throws Failure, Cancelled; nothing is left behind then
 */
export async function startHelperContainer(
  engine: Engine,
  options: HelperContainerOptions,
  addFiles: (id: string) => Promise<void> = async () => {},
  signal?: AbortSignal,
): Promise<HelperContainer> {
  throwIfCancelled(signal);
  const what = text('A temporary container with image {0} could not be started', options.image);
  const id = await requestCreateContainer(engine, what, toCreateOptions(options));
  try {
    await addFiles(id);
    const helper = await attachAndStart(engine, id, signal);
    return options.labels ? withAutoRestart(engine, helper) : helper;
  } catch (error) {
    await removeContainer(engine, id);
    throw error;
  }
}

/**
 * Removes helper containers that were created but never started and still occupy a volume. Their creator died before
 * starting them, and the engine removes only containers that have run.
 * @throws Failure
 */
export async function removeUnstartedHelpersOfVolume(engine: Engine, volume: string): Promise<void> {
  const what = text('The containers of "{0}" could not be listed', engine.name);
  const helpers = await requestEngine(engine, what, (abortSignal) =>
    requestContainerList(engine, { filters: { label: [LABEL.held] }, abortSignal }),
  );
  for (const { Id, State, Mounts } of helpers)
    if (State === 'created' && Mounts.some(({ Name }) => Name === volume)) await removeContainer(engine, Id);
}

/** Like {@link removeUnstartedHelpersOfVolume}, for the helper containers with a purpose. @throws Failure */
export async function removeUnstartedHelpers(engine: Engine, purpose: string): Promise<void> {
  for (const { facts, rawLabels } of await listHelperContainers(engine, LABEL.held))
    if (facts.state === 'created' && rawLabels[LABEL.held]?.startsWith(purpose))
      await removeContainer(engine, facts.id);
}

/**
 * Takes over a helper container whose owner is gone. If several callers try one after another, only the first succeeds,
 * because the engine starts the container only once. It can accept two requests at the same moment, though (moby,
 * `containerStart`), so where that matters, callers hold a lease.
 * @returns undefined if another caller has it, or if it was released
 * @throws Failure
 */
export async function takeOverHelperContainer(
  engine: Engine,
  id: string,
): Promise<HelperContainer | undefined> {
  const what = text('Container {0} could not be started', shortContainerId(id));
  try {
    await requestEngine(engine, what, (abortSignal) => engine.docker.getContainer(id).start({ abortSignal }));
  } catch (error) {
    if (isNotModifiedError(error) || isNotFoundError(error)) return undefined;
    throw error;
  }
  return withAutoRestart(engine, createAttachedHelper(engine, id, await attach(engine, id)));
}

/** A helper container that runs as long as one connection to it. */
interface AttachedHelper extends HelperContainer {
  /** Resolves when the connection has closed. */
  readonly closed: Promise<void>;
}

/** Attaches to a container before it starts, so that none of its output is missed. @throws Failure, Cancelled */
async function attachAndStart(engine: Engine, id: string, signal?: AbortSignal): Promise<AttachedHelper> {
  const connection = await attach(engine, id, signal);
  const helper = createAttachedHelper(engine, id, connection);
  try {
    await startContainer(engine, id, signal);
    return helper;
  } catch (error) {
    connection.destroy();
    throw error;
  }
}

/** How long to wait before trying to reach an engine again. */
const RETRY_DELAY_MS = 250;

/**
 * Starts a container with labels again whenever its connection breaks before it is released, as soon as the engine
 * responds. Otherwise one interruption would make its owner look gone.
 */
function withAutoRestart(engine: Engine, first: AttachedHelper): HelperContainer {
  let helper = first;
  let isReleased = false;
  const restartLoop = async (): Promise<void> => {
    await helper.closed;
    while (!isReleased) {
      try {
        helper = await attachAndStart(engine, helper.id);
        // It may have been given up while the engine was starting it.
        if (isReleased) helper.disconnect();
        await helper.closed;
      } catch (error) {
        if (isNotFoundError(error)) return;
        await sleep(RETRY_DELAY_MS, undefined, { ref: false });
      }
    }
  };
  void restartLoop();
  const release = (): Promise<void> => {
    isReleased = true;
    return helper.release();
  };
  const abandon = (): void => {
    isReleased = true;
    helper.disconnect();
  };
  return { ...first, release, disconnect: abandon };
}

function toCreateOptions(options: HelperContainerOptions) {
  const { name, image, script, volume, labels, user, hostNetwork, networkDisabled, purpose = '' } = options;
  const readOnlyMounts = options.readOnlyMounts?.map(({ type, source, target }) => ({
    Type: type,
    Source: source,
    Target: target,
    ReadOnly: true,
  }));
  const volumeMount = volume && {
    Type: 'volume' as const,
    Source: volume.name,
    Target: volume.target,
    ReadOnly: volume.readOnly,
    VolumeOptions: { NoCopy: true, Labels: {}, DriverConfig: { Name: '', Options: {} } },
  };
  const mounts = volumeMount ? [volumeMount] : readOnlyMounts;
  return {
    ...(name !== undefined && { name }),
    Image: image,
    Entrypoint: ['sh', '-c', script],
    Cmd: [],
    // Root can read and write the files of any user that the servers ran as.
    User: user ?? '0',
    Labels: { [LABEL.held]: purpose + randomUUID(), ...labels },
    NetworkDisabled: networkDisabled === true,
    OpenStdin: true,
    StdinOnce: true,
    AttachStdin: true,
    AttachStdout: true,
    AttachStderr: true,
    HostConfig: {
      AutoRemove: labels === undefined,
      NetworkMode: hostNetwork ? 'host' : 'none',
      SecurityOpt: ['no-new-privileges'],
      // Replaces the volume that the image may declare.
      ...(!volume && { Tmpfs: { [DATA_DIR]: '' } }),
      ...(mounts && { Mounts: mounts }),
    },
  };
}

function attach(engine: Engine, id: string, signal?: AbortSignal): Promise<Duplex> {
  const what = text('Container {0} could not be started', shortContainerId(id));
  const send = async (abortSignal: AbortSignal): Promise<Duplex> => {
    const options = { stream: true, stdin: true, stdout: true, stderr: true, hijack: true, abortSignal };
    return (await engine.docker.getContainer(id).attach(options)) as Duplex;
  };
  return requestEngine(engine, what, send, { signal });
}

/** Keeps the end of the program's output, and notes when the connection closes. */
function createAttachedHelper(engine: Engine, id: string, connection: Duplex): AttachedHelper {
  let output = '';
  let isClosed = false;
  const demultiplexer = new StreamDemultiplexer((_, piece) => {
    const combined = output + piece.toString();
    // A server's crash report is longer than what is kept, and begins with the cause.
    const crashIndex = combined.indexOf('BUG REPORT START');
    output = (crashIndex < 0 ? combined : combined.slice(0, crashIndex + MAX_OUTPUT_LENGTH / 2)).slice(
      -MAX_OUTPUT_LENGTH,
    );
  });
  connection.on('data', (chunk: Buffer) => demultiplexer.write(chunk));
  const closed = new Promise<void>((resolve) => {
    for (const event of ['end', 'close', 'error'] as const)
      connection.on(event, () => {
        isClosed = true;
        resolve();
      });
  });
  const release = async () => {
    // In this order, the container never looks abandoned.
    await removeContainer(engine, id);
    connection.destroy();
  };
  return {
    id,
    output: () => output,
    hasExited: () => isClosed,
    closed,
    release,
    disconnect: () => connection.destroy(),
  };
}
