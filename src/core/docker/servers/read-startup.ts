import { posix } from 'node:path';
import { rememberPasswords } from '../../known-passwords';
import { composeServiceOf } from '../../model/compose-labels';
import { canonicalDirectiveName } from '../../model/config/directives';
import { isSecretName } from '../../model/mask';
import { quoteConfigString } from '../../model/quoting';
import type { Login } from '../../model/secrets';
import type { Persistence } from '../../model/spec';
import type { KnownServerStart } from '../../startup/analyze-container-start';
import {
  type ConfigDirective,
  parseDirectives,
  parsePort,
  parseServerConfiguration,
  type ServerConfiguration,
  type TlsDirectives,
  type TlsFilePaths,
} from '../../startup/configuration';
import type { ContainerLinkAlias, MonitoredMaster, ServerConfigSource } from '../../startup/container';
import { KNOWN_IMAGES } from '../../startup/images';
import { configFileArgOf, isSentinelCommand, optionsToConfigLines } from '../../startup/server-command';
import { toUntracedWord } from '../../startup/traced';
import { isFullyKnownWord } from '../../startup/unknown-text';
import { inspectContainer } from '../containers/containers';
import type { Engine } from '../engine';
import { readRegularFile } from '../files/files';
import type { ContainerStartReader } from './next-restart';

/**
 * How a container's server was started, according to its command, environment, and configuration file. Where a script
 * is not followed, these are only hints for connecting, and `replicaOf` and `persistence` are undefined.
 */
export interface ServerStartup {
  /** Whether its command starts a server, rather than something merely related to one. */
  readonly isServer: boolean;
  readonly mayStartSeveralServers: boolean;
  readonly isSentinel: boolean;
  /** Whether the container was started just now, and not because it had crashed. */
  readonly isStarting: boolean;
  /** The absolute path of the server's configuration file in the container. Undefined if its command names none. */
  readonly configFile: string | undefined;
  readonly configSource: ServerConfigSource;
  /** Its file's lines, then its options. Contains secrets. */
  readonly directives: readonly ConfigDirective[];
  /** The configured port. If there are two, the one to connect to. */
  readonly port: number | undefined;
  /** The second port if the server accepts connections both with and without TLS. Peers may refer to it by that one. */
  readonly otherPort: number | undefined;
  /** The port to try first: the configured one, or else the image's, or else the default. */
  readonly expectedPort: number;
  readonly login: Login | undefined;
  readonly networkAliases: readonly string[];
  /** The names that `--link` gives to other containers, for this one alone. */
  readonly links: readonly ContainerLinkAlias[];
  /** The id of the container whose network it shares, if any. */
  readonly networkContainerId?: string | undefined;
  /** The masters in a sentinel's file. */
  readonly monitoredMasters: readonly MonitoredMaster[];
  /** The master that it certainly replicates when it starts. */
  readonly replicaOf: ServerConfiguration['replicaOf'];
  /** Like `replicaOf`, or else the master that a script which is not followed seems to give it. */
  readonly likelyReplicaOf: ServerConfiguration['replicaOf'];
  /** Whether a script may write its configuration file, or choose its arguments, at a start. */
  readonly isConfiguredByScript: boolean;
  /** Whether its command does nothing but start the server, through its image's own entry point at most. */
  readonly runsOnlyServer?: boolean;
  /** Whether every start gives a sentinel an id, whatever its configuration file has until then. */
  readonly getsSameIdAtStart?: boolean;
  /** The file where a cluster node stores its view of the cluster. */
  readonly clusterConfigFile: string | undefined;
  /** The file that holds its last snapshot, if it has saved one. */
  readonly snapshotFile: string;
  /** The file that lists the parts of its append-only file, if it has one and is Redis 7 or later. */
  readonly appendOnlyManifest: string;
  /** How it keeps its data on disk. Undefined unless that, and whether it starts as a replica, are certain. */
  readonly persistence: Persistence | undefined;
  /** Set if its data folder is emptied when it stops, or if its command may have chosen another one. */
  readonly dataFolderRisk?: 'tmpfs' | 'unknown' | undefined;
  /** With absolute paths in the container. */
  readonly tls: TlsDirectives | undefined;
}

const PORT_VARIABLES = ['PORT_NUMBER', 'SENTINEL_PORT_NUMBER', 'PORT'];

const PASSWORD_VARIABLES = ['PASSWORD', 'SENTINEL_PASSWORD'];

/** How long after its container's start a server is listening, even on a busy machine, ms. */
const STARTUP_GRACE_MS = 10_000;

export const DEFAULT_SENTINEL_PORT = 26_379;

/** Reads how a container's server was started. @throws Failure, Cancelled */
export async function readServerStartup(engine: Engine, id: string): Promise<ServerStartup> {
  const inspectInfo = await inspectContainer(engine, id);
  const { Config, HostConfig, NetworkSettings, State, RestartCount, Mounts } = inspectInfo;
  const env = new Map(
    (Config.Env ?? []).map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
  );
  // The reader of scripts is large, and an engine without containers never needs it.
  const { ContainerStartReader } = await import('./next-restart');
  const startReader = new ContainerStartReader(engine, inspectInfo);
  const readFile = async (path: string | undefined) => path && (await startReader.readFile(path));
  const knownServer = await startReader.readServerToStart();
  const {
    isServer,
    mayStartSeveralServers: mayStartSeveral,
    isSentinel,
    configFile,
    options,
  } = await readCommandFacts(startReader, knownServer, env);
  // Later settings override earlier ones: first the file, then the arguments.
  const file = await readFile(configFile);
  const content = [file ?? '', options].join('\n');
  const currentConfig = parseServerConfiguration(content);
  const nextStartConfig = knownServer && parseServerConfiguration(toConfigText(knownServer));
  const {
    dataFolder: folder,
    clusterConfigFile: clusterFile,
    rdbFileName: snapshotFile,
    appendOnlyManifest,
    replicaOf: follows,
  } = nextStartConfig ?? currentConfig;
  const areDirectivesKnown = (...names: string[]) =>
    knownServer !== undefined && names.every((name) => isDirectiveKnown(knownServer, name));
  const { tls } = currentConfig;
  const nonTlsPort = currentConfig.port ?? parsePort(firstVariableValue(env, PORT_VARIABLES));
  const fallbackPort = defaultPortOf(Object.keys(Config.ExposedPorts ?? {}), isSentinel);
  const port = tls?.shouldUseTls ? tls.port : nonTlsPort;
  const secondPort = tls?.shouldUseTls ? (nonTlsPort ?? fallbackPort) : tls?.port;
  const resolveInDataFolder = (file: string) =>
    posix.resolve(knownServer?.workingDir ?? startReader.container.workingDir, folder ?? '', file);
  const networks: readonly (EndpointNames | undefined)[] = Object.values(NetworkSettings.Networks ?? {});
  const tmpfsPaths = [
    ...Object.keys(HostConfig?.Tmpfs ?? {}),
    ...(Mounts ?? []).flatMap((one) => (one.Type === 'tmpfs' ? one.Destination : [])),
  ];
  const isTmpfs = tmpfsPaths.some((path) => posix.resolve('/', path) === resolveInDataFolder('.'));
  const directives = parseDirectives(content);
  const login =
    parseServerConfiguration(`${content}\n${(await readFile(currentConfig.aclFile)) ?? ''}`).login ??
    (await findLoginInEnvironment(env, readFile));
  const aliases = networks.flatMap((n) => [...(n?.Aliases ?? []), ...(n?.DNSNames ?? [])]);
  rememberPasswords(
    [login?.password, ...passwordsIn(env, directives)],
    [
      posix.basename(inspectInfo.Name ?? ''),
      ...(Config.Image ?? '').split(/[/:]/),
      ...aliases,
      ...currentConfig.monitoredMasters.map(({ name }) => name),
    ],
  );
  return {
    isServer,
    mayStartSeveralServers: mayStartSeveral,
    isSentinel,
    isStarting:
      State.Running &&
      !RestartCount &&
      Date.now() - engine.toLocalTime(Date.parse(State.StartedAt)) < STARTUP_GRACE_MS,
    configFile,
    directives,
    configSource: {
      composeService: composeServiceOf({ rawLabels: Config.Labels ?? {} }),
      entryPoint: [Config.Entrypoint ?? []].flat(),
      optionsAsConfigLines: options,
      configFile: configFile === undefined ? undefined : { path: configFile, content: file ?? '' },
    },
    port,
    otherPort: tls?.isTlsOnly ? undefined : secondPort,
    expectedPort: port ?? fallbackPort,
    login,
    networkAliases: aliases,
    links: [...(HostConfig?.Links ?? []), ...networks.flatMap((n) => n?.Links ?? [])].map(parseLink),
    networkContainerId: /^container:(.+)$/.exec(HostConfig?.NetworkMode ?? '')?.[1],
    monitoredMasters: isSentinel ? currentConfig.monitoredMasters : [],
    replicaOf: areDirectivesKnown('replicaof') ? follows : undefined,
    likelyReplicaOf: follows?.ip ? follows : undefined,
    isConfiguredByScript: !knownServer?.command || knownServer.configFile?.isWrittenByScript === true,
    runsOnlyServer:
      knownServer?.command !== undefined && !runsMoreThanServer([inspectInfo.Path, ...inspectInfo.Args]),
    getsSameIdAtStart: knownServer !== undefined && setsSentinelId(knownServer),
    clusterConfigFile: clusterFile && resolveInDataFolder(clusterFile),
    snapshotFile: resolveInDataFolder(snapshotFile),
    appendOnlyManifest: resolveInDataFolder(appendOnlyManifest),
    persistence: areDirectivesKnown('replicaof', 'appendonly', 'save')
      ? nextStartConfig?.persistence
      : undefined,
    dataFolderRisk: isTmpfs ? 'tmpfs' : areDirectivesKnown(...DATA_PATH_DIRECTIVES) ? undefined : 'unknown',
    tls: tls && { ...tls, files: withAbsolutePaths(tls.files, resolveInDataFolder) },
  };
}

/** Whether a command names a script, or gives a shell more than one command. */
const runsMoreThanServer = (command: readonly string[]): boolean =>
  command.some(
    (word, i) =>
      (/\.sh\b/.test(word) && !word.endsWith('docker-entrypoint.sh')) ||
      (/^-\w*c$/.test(command[i - 1] ?? '') && /[;&|`\n]|\$\(/.test(word.replaceAll('\\\n', '').trim())),
  );

/** The passwords in a container's variables and settings. A reference to a variable is none. */
function passwordsIn(env: ReadonlyMap<string, string>, directives: readonly ConfigDirective[]): string[] {
  const inSettings = directives.flatMap(([name, ...values]) => {
    if (name === 'user') return values.flatMap((rule) => (rule.startsWith('>') ? rule.slice(1) : []));
    return isSecretName(name === 'sentinel' ? (values[0] ?? '') : name) ? values.slice(-1) : [];
  });
  return [
    ...[...env].flatMap(([name, value]) => (isSecretName(name) ? value : [])),
    ...inSettings.filter((value) => !/^\$\{?\w+\}?$/.test(value)),
  ];
}

const DATA_PATH_DIRECTIVES = ['dir', 'dbfilename', 'appenddirname', 'appendfilename'];

const isDirectiveKnown = ({ directives }: KnownServerStart, name: string): boolean =>
  directives.every(
    ({ words }) => canonicalDirectiveName(words[0]?.value ?? '') !== name || words.every(isFullyKnownWord),
  );

const setsSentinelId = ({ directives, configFile: file }: KnownServerStart): boolean =>
  directives.some(
    ({ words: [name, setting, id] }) =>
      `${name?.value} ${setting?.value}`.toLowerCase() === 'sentinel myid' &&
      id !== undefined &&
      isFullyKnownWord(id) &&
      !id.chars[0]?.spans.some((span) => span.file === file?.path),
  );

/** A server's directives as configuration lines. A value that is unknown is left empty. */
const toConfigText = ({ directives }: KnownServerStart): string =>
  directives
    .map(({ words }) =>
      words.map((word) => quoteConfigString(isFullyKnownWord(word) ? word.value : '')).join(' '),
    )
    .join('\n');

type CommandFacts = Pick<
  ServerStartup,
  'isServer' | 'mayStartSeveralServers' | 'isSentinel' | 'configFile'
> & {
  readonly options: string;
};

async function readCommandFacts(
  startReader: ContainerStartReader,
  knownServer: KnownServerStart | undefined,
  env: ReadonlyMap<string, string>,
): Promise<CommandFacts> {
  const { image, workingDir: folder } = startReader.container;
  const guess = knownServer ? undefined : await startReader.guessServer();
  const command = knownServer?.command ?? guess?.command;
  const bitnami = image?.family === 'bitnami' ? image : undefined;
  const configFileArg = command && configFileArgOf(command);
  const configFilePath =
    configFileArg && isFullyKnownWord(configFileArg) ? posix.resolve(folder, configFileArg.value) : undefined;
  // An unknown image may be built on a known one, so we try the variables of all of those, such as REDIS_EXTRA_FLAGS.
  const variables = knownServer
    ? [knownServer.extraFlagsVariable]
    : KNOWN_IMAGES.map(({ extraFlagsVariable }) => extraFlagsVariable);
  const flags = variables.map((name) => env.get(name ?? '')).find(Boolean) ?? '';
  const isServer = knownServer !== undefined || guess !== undefined || bitnami !== undefined;
  return {
    isServer,
    mayStartSeveralServers: guess?.mayStartSeveral ?? !isServer,
    isSentinel: knownServer?.isSentinel ?? (isSentinelCommand(command ?? []) || bitnami?.kind === 'sentinel'),
    configFile:
      bitnami && !configFileArg
        ? bitnami.configFile
        : knownServer
          ? knownServer.configFile?.path
          : configFilePath,
    options: [
      optionsToConfigLines(command ?? []),
      optionsToConfigLines(flags.split(/\s+/).filter(Boolean).map(toUntracedWord)),
    ].join('\n'),
  };
}

/** The server changes to its `dir` before it reads these files, so relative paths start there. */
function withAbsolutePaths(
  { caCertificate: authority, clientCertificate: own, requiresClientCertificate: mutual }: TlsFilePaths,
  resolvePath: (file: string) => string,
): TlsFilePaths {
  return {
    caCertificate: authority && resolvePath(authority),
    clientCertificate: own && {
      ...own,
      certificate: resolvePath(own.certificate),
      key: resolvePath(own.key),
    },
    requiresClientCertificate: mutual,
  };
}

interface EndpointNames {
  readonly Aliases?: string[] | null;
  readonly DNSNames?: string[] | null;
  readonly Links?: string[] | null;
}

/** The engine writes `/main:/copy/master` for the default network, and `main:master` for others. */
function parseLink(link: string): ContainerLinkAlias {
  const [container = '', alias = container] = link.split(':');
  return { container: posix.basename(container), alias: posix.basename(alias) };
}

/** The default port, unless the image exposes exactly one port and it is a different one. */
function defaultPortOf(exposedPorts: readonly string[], isSentinel: boolean): number {
  const defaultPort = isSentinel ? DEFAULT_SENTINEL_PORT : 6379;
  const tcpPorts = exposedPorts
    .filter((port) => port.endsWith('/tcp'))
    .map((port) => Number.parseInt(port, 10));
  const [onlyPort] = tcpPorts;
  // The official images expose the data port, also when they run a sentinel.
  return onlyPort === 6379 || tcpPorts.length !== 1 ? defaultPort : (onlyPort ?? defaultPort);
}

type ReadFile = (path: string | undefined) => Promise<string | undefined>;

/** Finds a login in a variable, or in a file named by a variable, which is how Docker secrets are passed. */
async function findLoginInEnvironment(
  env: ReadonlyMap<string, string>,
  read: ReadFile,
): Promise<Login | undefined> {
  const files = PASSWORD_VARIABLES.map((name) => `${name}_FILE`);
  const password =
    firstVariableValue(env, PASSWORD_VARIABLES) ||
    ((await read(firstVariableValue(env, files) || undefined)) ?? '').trim();
  return password === '' ? undefined : { password };
}

/** The value of the first of these variables that is set, for Redis or Valkey. Empty if there is none. */
function firstVariableValue(env: ReadonlyMap<string, string>, names: readonly string[]): string {
  return names.flatMap((name) => [env.get(`REDIS_${name}`), env.get(`VALKEY_${name}`)]).find(Boolean) ?? '';
}

/**
 * The id of a node that is not running, read from its `nodes.conf` (the line with `myself`) or `sentinel.conf`. Empty
 * if there is no such file.
 * @throws Failure, Cancelled
 */
export async function readStoredNodeIds(
  engine: Engine,
  containerId: string,
  { clusterConfigFile: clusterFile, isSentinel, configFile }: ServerStartup,
): Promise<readonly string[]> {
  const [file, idPattern] = isSentinel
    ? [configFile, /^sentinel myid "?([0-9a-f]{40})/m]
    : [clusterFile, /^([0-9a-f]{40}) \S+ \S*\bmyself\b/m];
  const storedFile = file ? await readRegularFile(engine, containerId, file) : undefined;
  const nodeId = idPattern.exec(storedFile?.content.toString('utf8') ?? '')?.[1];
  return nodeId ? [nodeId] : [];
}
