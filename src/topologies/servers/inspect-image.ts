import { inspectContainer } from '../../core/docker/containers/containers';
import { runInTemporaryContainer } from '../../core/docker/containers/helper-container';
import type { Engine } from '../../core/docker/engine';
import { readFolderOwner } from '../../core/docker/files/file-owners';
import { readRegularFile } from '../../core/docker/files/files';
import {
  copyImage,
  hasImage,
  type ImageFacts,
  inspectImage,
  withProbeContainer,
} from '../../core/docker/images/images';
import { pullImage } from '../../core/docker/images/pull-image';
import { probeOncePerImage } from '../../core/docker/records/image-records';
import { readBundledModules } from '../../core/docker/servers/start-server';
import { loadModuleLinesOf, moduleCleanupEntryPoint } from '../../core/model/config/bundled-modules';
import { bundledSearchNeedsRelay, entryPointWithLoopbackRelay } from '../../core/model/config/loopback-relay';
import { DATA_CONF_PATH, DATA_DIR } from '../../core/model/config/node-paths';
import { Failure } from '../../core/model/failure';
import { OFFICIAL_IMAGE_ADVICE } from '../../core/model/images/official-images';
import { parseServerVersion, type ServerVersion } from '../../core/model/images/server-version';
import type { BundledModules } from '../../core/model/observed/evidence/engine';
import type { OperationContext } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import { isBoolean, listOf, objectWith, oneOf, optional, stringMatching } from '../../core/model/util/guards';
import { isRecord } from '../../core/model/util/json';
import { LABEL } from '../../core/stored/labels';

/** Makes sure that the engine has an image, pulling it if necessary. @throws Failure, Cancelled */
export async function ensureImage(engine: Engine, image: string, operation: OperationContext): Promise<void> {
  if (!(await hasImage(engine, image, operation.signal))) {
    operation.reportStep(text('Pulling {0}', image));
    await pullImage(engine, image, {
      signal: operation.signal,
      onProgress: (fraction, what) =>
        operation.reportStep(
          fraction === undefined ? what : text('Pulling {0}: {1} %', image, Math.round(fraction * 100)),
        ),
    });
  }
  await copyToMachines(engine, image, operation);
}

/** Copies an image to those machines of a Swarm that lack it. They may not reach its registry. */
async function copyToMachines(engine: Engine, image: string, operation: OperationContext): Promise<void> {
  if (engine.memberEngines.length === 1) return;
  const checks = engine.memberEngines.map(async (member) => ({
    member,
    hasCopy: await hasImage(member, image, operation.signal),
  }));
  const outcomes = await Promise.allSettled(checks);
  // Machines that do not respond get no containers.
  const replies = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
  const source = replies.find(({ hasCopy }) => hasCopy)?.member;
  for (const { member, hasCopy } of replies) {
    if (hasCopy || !source) continue;
    operation.reportStep(text('Copying {0} to {1}', image, member.name));
    await copyImage(source, member, image, operation.signal);
  }
}

/**
 * The user that official images run their server as. Files we create belong to it from the start: not every entry point
 * changes their owner, and not every image starts as root. It is used even if an image has its own user, so that a
 * node's files still fit after a change of image.
 */
export const SERVER_UID = 999;

export const SERVER_GID = 999;

/** The owner and mode of a file that only the server may read. */
export const SERVER_ONLY_FILE_ATTRIBUTES = { mode: 0o600, uid: SERVER_UID, gid: SERVER_GID } as const;

/** The user a node's container runs as, and the root capabilities it keeps. */
interface ServerUser {
  /** Undefined: the image's user. */
  readonly user?: string;
  readonly capabilities: readonly string[];
}

/**
 * The capabilities needed by an entry point that starts as root, changes the owner of the data folder and then drops
 * root.
 */
const DROP_ROOT_CAPABILITIES = ['CHOWN', 'DAC_OVERRIDE', 'SETGID', 'SETPCAP', 'SETUID'];

/** The content of a file in an image; empty if there is none. */
type ImageFileReader = (path: string) => Promise<string>;

/**
 * The user that servers run as. It is always the official images' user, so that a node's files fit every image that it
 * is changed to. An image with a user of its own keeps that user's group, through which images such as Bitnami's let
 * any user write. An image that starts as root, and whose data folder is not that user's, gets the capabilities to drop
 * root itself.
 * @throws Failure, Cancelled
 */
async function chooseServerUser(
  readImageFile: ImageFileReader,
  imageUser: string,
  dataFolderOwner: { readonly uid: number; readonly gid: number } | undefined,
): Promise<ServerUser> {
  const [name = '', group] = imageUser.split(':');
  if (!['', '0', 'root'].includes(name)) {
    const entries = (await readImageFile('/etc/passwd')).split('\n').map((line) => line.split(':'));
    // Like Docker, which gives a user without an entry the group 0.
    const [, , uid = name, gid = '0'] = entries.find((entry) => entry[0] === name || entry[2] === name) ?? [];
    return { ...(uid !== String(SERVER_UID) && { user: `${SERVER_UID}:${group ?? gid}` }), capabilities: [] };
  }
  return dataFolderOwner?.uid === SERVER_UID
    ? { user: `${dataFolderOwner.uid}:${dataFolderOwner.gid}`, capabilities: [] }
    : { capabilities: DROP_ROOT_CAPABILITIES };
}

/** How container runtimes report that an image has no shell. */
const NO_EXECUTABLE_PATTERN = /executable file .*not found|no such file or directory/i;

/**
 * Finds out which server an image contains, from the environment variables of official images or by running the server
 * with `--version`. The format of nodes.conf depends on it.
 * @throws Failure when the image contains no Redis or Valkey server
 */
export async function readServerVersion(
  engine: Engine,
  image: string,
  signal: AbortSignal,
): Promise<ServerVersion> {
  return detectVersion(engine, await inspectImage(engine, image, signal), signal);
}

async function detectVersion(engine: Engine, image: ImageFacts, signal: AbortSignal): Promise<ServerVersion> {
  const imageQuery = {
    name: 'version',
    isValidResult: isVersion,
    run: () => runVersionCommand(engine, image.reference, signal),
  };
  return versionFromEnv(image.env) ?? probeOncePerImage(engine, image, imageQuery, signal);
}

const isVersion = (value: unknown): value is ServerVersion =>
  isRecord(value) && deepEqual(value, parseServerVersion(`${value.product} server v=${value.full}`));

function versionFromEnv(env: readonly string[]): ServerVersion | undefined {
  for (const line of env) {
    const match = /^(REDIS|VALKEY)_VERSION=(\d+\.\d+\S*)$/.exec(line);
    if (match) return parseServerVersion(`${match[1]} server v=${match[2]}`);
  }
  return undefined;
}

async function runVersionCommand(engine: Engine, image: string, signal: AbortSignal): Promise<ServerVersion> {
  const script = 'redis-server --version 2>/dev/null || valkey-server --version';
  const labels = { [LABEL.probe]: 'version' };
  const { output } = await runInTemporaryContainer(
    engine,
    image,
    { entrypoint: ['sh', '-c', script], labels },
    signal,
  ).catch((error: unknown) => {
    // Other failures concern the engine, not the image.
    if (error instanceof Failure && NO_EXECUTABLE_PATTERN.test(error.why ?? ''))
      throw notAServerFailure(image, error.why);
    throw error;
  });
  const version = parseServerVersion(output);
  if (!version) throw notAServerFailure(image, output.trim().split('\n')[0] ?? '');
  return version;
}

function notAServerFailure(image: string, why = ''): Failure {
  return new Failure(text('There is no Redis or Valkey server in the image {0}', image), {
    why,
    next: OFFICIAL_IMAGE_ADVICE,
    remedies: ['chooseImage'],
  });
}

/**
 * Makes sure that an image's server was built with TLS, before anything is created.
 * @throws Failure when it was not, or when it cannot be checked; Cancelled
 */
export async function assertImageSupportsTls(
  engine: Engine,
  image: string,
  signal: AbortSignal,
): Promise<void> {
  const imageQuery = { name: 'tls', isValidResult: isBoolean, run: () => supportsTls(engine, image, signal) };
  if (await probeOncePerImage(engine, await inspectImage(engine, image, signal), imageQuery, signal)) return;
  throw new Failure(text('The server in the image {0} was built without TLS', image), {
    next: OFFICIAL_IMAGE_ADVICE,
    remedies: ['chooseImage'],
  });
}

/**
 * Servers read their options in order and stop at the first invalid one: `--tls-port` without TLS support, otherwise
 * `--port none`.
 */
async function supportsTls(engine: Engine, image: string, signal: AbortSignal): Promise<boolean> {
  const script =
    'server=$(command -v redis-server || command -v valkey-server); "$server" --tls-port 0 --port none 2>&1';
  const runOptions = { entrypoint: ['sh', '-c', script], labels: { [LABEL.probe]: 'tls' } };
  const { output } = await runInTemporaryContainer(engine, image, runOptions, signal);
  return !output.includes("'tls-port");
}

/** How an image's servers are started in the containers we create. */
export interface ImageStartOptions {
  readonly runsAs: ServerUser;
  /** Whether the image's data folder belongs to {@link SERVER_UID} already. */
  readonly ownsFolder: boolean;
  /** Modules that a data node would load twice after CONFIG REWRITE; undefined: none. */
  readonly modules: BundledModules | undefined;
  /** Replaces the image's entry point on data nodes; undefined: the image's own is used. */
  readonly entryPoint: readonly string[] | undefined;
  /** `entryPoint` without the relay, for scripts that people read. */
  readonly exportedEntryPoint: readonly string[] | undefined;
  /**
   * Added to the configuration of data nodes: loads the modules that the image's own command, which ours replaces,
   * would load, as that of redis-stack-server does. May be empty.
   */
  readonly moduleConf: string;
}

/** The part that is read from the image's files. It is stored in a label, so its keys must not change. */
interface ImageStartFacts extends Pick<ImageStartOptions, 'runsAs' | 'ownsFolder' | 'moduleConf'> {
  readonly modules: { readonly from: readonly string[]; readonly configFile: string } | undefined;
}

/**
 * These facts reach a shell, a configuration file and the rights of a container, so only values that an image can yield
 * are accepted.
 */
const areStartFacts = objectWith<ImageStartFacts>({
  runsAs: objectWith({
    user: optional(stringMatching(new RegExp(`^${SERVER_UID}:[\\w.-]+$`))),
    capabilities: (value) => [[], DROP_ROOT_CAPABILITIES].some((known) => deepEqual(value, known)),
  }),
  ownsFolder: isBoolean,
  modules: optional(
    objectWith({ configFile: oneOf([DATA_CONF_PATH]), from: listOf(stringMatching(/^\/[\w./-]+$/)) }),
  ),
  moduleConf: stringMatching(/^(?:loadmodule[\w./ \t-]+\n)*$/),
});

/** Finds out how to start an image's servers. @throws Failure, Cancelled */
export async function readImageStartOptions(
  engine: Engine,
  image: string,
  signal: AbortSignal,
): Promise<ImageStartOptions> {
  const imageFacts = await inspectImage(engine, image, signal);
  const imageQuery = {
    name: 'start',
    isValidResult: areStartFacts,
    run: () => readStartFacts(engine, imageFacts, signal),
  };
  const startFacts = await probeOncePerImage(engine, imageFacts, imageQuery, signal);
  const modules = startFacts.modules && {
    modulePaths: startFacts.modules.from,
    configFile: startFacts.modules.configFile,
  };
  const cleanupEntryPoint = modules && moduleCleanupEntryPoint(imageFacts.entrypoint, modules);
  const needsSearchRelay =
    cleanupEntryPoint && bundledSearchNeedsRelay(await detectVersion(engine, imageFacts, signal));
  const { user, capabilities } = startFacts.runsAs;
  return {
    ...startFacts,
    modules,
    runsAs: { ...(user && { user }), capabilities },
    entryPoint: needsSearchRelay ? entryPointWithLoopbackRelay(cleanupEntryPoint) : cleanupEntryPoint,
    exportedEntryPoint: cleanupEntryPoint,
  };
}

function readStartFacts(
  engine: Engine,
  { reference, user, cmd }: ImageFacts,
  signal: AbortSignal,
): Promise<ImageStartFacts> {
  const probe = {
    image: reference,
    command: ['redis-server', DATA_CONF_PATH],
    labels: { [LABEL.probe]: 'start' },
  };
  return withProbeContainer(engine, probe, async (containerId) => {
    const container = await inspectContainer(engine, containerId, signal);
    const dataFolderOwner = await readFolderOwner(engine, containerId, DATA_DIR, signal);
    const readImageFile: ImageFileReader = async (path) =>
      String((await readRegularFile(engine, containerId, path, signal))?.content ?? '');
    const runsAs = await chooseServerUser(readImageFile, user, dataFolderOwner);
    const modules = await readBundledModules(engine, container, signal);
    const facts = {
      runsAs,
      ownsFolder: dataFolderOwner?.uid === SERVER_UID,
      modules: modules && { from: modules.modulePaths, configFile: modules.configFile },
      moduleConf: loadModuleLinesOf(await joinCommandAndScripts(readImageFile, cmd)),
    };
    // Had a prune removed the container meanwhile, its files would have seemed not to exist.
    await inspectContainer(engine, containerId, signal);
    return facts;
  });
}

/** A command, followed by the content of the scripts in it. */
async function joinCommandAndScripts(
  readImageFile: ImageFileReader,
  command: readonly string[],
): Promise<string> {
  const paths = command.filter((arg) => /^\/.*\.sh$/.test(arg));
  return [command.join(' '), ...(await Promise.all(paths.map(readImageFile)))].join('\n');
}
