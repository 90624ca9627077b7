import { posix } from 'node:path';
import { inspectContainer } from '../../docker/containers';
import type { Engine } from '../../docker/engine';
import { readPlainFile } from '../../docker/files';
import { serviceOf } from '../../domain/grouping/compose';
import type { Monitored } from '../../domain/grouping/sighting';
import type { ConfigSource } from '../../domain/repair/lasting-edits';
import type { Login } from '../../domain/secrets';
import type { Persistence } from '../../domain/spec';
import { type CommandLine, readCommandLine, readScript } from './command-line';
import {
  type Directive,
  directivesIn,
  parsePort,
  readConfiguration,
  type TlsDirectives,
  type TlsFilePaths,
} from './configuration';

/** How a container's server was started, according to its command, environment, and configuration file. */
export interface Startup {
  /** Whether its command starts a server, rather than something merely related to one. */
  readonly isServer: boolean;
  /** Whether it may start several servers. */
  readonly several: boolean;
  readonly sentinel: boolean;
  /** Whether the container was started just now, and not because it had crashed. */
  readonly isStarting: boolean;
  /** The absolute path of the server's configuration file in the container. Undefined if its command names none. */
  readonly configFile: string | undefined;
  readonly source: ConfigSource;
  /** Its file's lines, then its options. Contains secrets. */
  readonly directives: readonly Directive[];
  /** The configured port. If there are two, the one to connect to. */
  readonly port: number | undefined;
  /** The second port if the server accepts connections both with and without TLS. Peers may refer to it by that one. */
  readonly otherPort: number | undefined;
  /** The port to try first: the configured one, or else the image's, or else the default. */
  readonly expectedPort: number;
  readonly login: Login | undefined;
  /** Its names in its networks. */
  readonly aliases: readonly string[];
  /** The id of the container whose network it shares, if any. */
  readonly joins?: string | undefined;
  /** The masters in a sentinel's file. */
  readonly monitors: readonly Monitored[];
  /** The master it was configured to replicate. */
  readonly follows: { readonly ip: string; readonly port: number } | undefined;
  /** The file where a cluster node stores its view of the cluster. */
  readonly clusterFile: string | undefined;
  /** The file that holds its last snapshot, if it has saved one. */
  readonly snapshotFile: string;
  /** The file that lists the parts of its append-only file, if it has one and is Redis 7 or later. */
  readonly appendOnlyManifest: string;
  /** How it keeps its data on disk. Undefined if its configuration cannot be read completely. */
  readonly persistence: Persistence | undefined;
  /** Set if its data folder is emptied when it stops, or if its command may have chosen another one. */
  readonly dataFolder?: 'tmpfs' | 'unknown' | undefined;
  /** With absolute paths in the container. */
  readonly tls: TlsDirectives | undefined;
}

const PORT_VARIABLES = ['PORT_NUMBER', 'SENTINEL_PORT_NUMBER', 'PORT'];

const PASSWORD_VARIABLES = ['PASSWORD', 'SENTINEL_PASSWORD'];

/** Variables in which images accept additional server arguments (redis-stack; valkey; Bitnami). */
const ARGUMENT_VARIABLES = ['ARGS', 'EXTRA_FLAGS'];

/** Identifies Bitnami's images, which keep their configuration file in a known place. */
const BITNAMI_FILE = /^BITNAMI_APP_NAME=((?:redis|valkey)(?:-sentinel)?)/;

/** By then a server listens, even on a busy machine. ms */
const STARTING_MS = 10_000;

export const SENTINEL_PORT = 26_379;

/** Reads how a container's server was started. @throws Failure, Cancelled */
export async function readStartup(engine: Engine, id: string): Promise<Startup> {
  const { Path, Args, Config, HostConfig, NetworkSettings, State, RestartCount, Mounts } =
    await inspectContainer(engine, id);
  const list = Config.Env ?? [];
  const env = new Map(
    list.map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
  );
  const inWorkingFolder = (path: string) => posix.resolve(Config.WorkingDir || '/', path);
  const read = async (path: string | undefined) => path && (await textOf(engine, id, inWorkingFolder(path)));
  const direct = readCommandLine([Path, ...Args], env);
  const further = readCommandLine(['redis-server', ...variable(env, ARGUMENT_VARIABLES).split(/\s+/)], env);
  const bitnami = list.map((line) => BITNAMI_FILE.exec(line)?.[1]).find(Boolean);
  const command =
    direct.isServer || bitnami ? direct : ((await inScript([Path, ...Args], env, read)) ?? direct);
  const sentinel = command.sentinel || bitnami?.endsWith('sentinel') === true;
  const named =
    command.configFile ?? (bitnami && `/opt/bitnami/${bitnami}/etc/${sentinel ? 'sentinel' : bitnami}.conf`);
  // Later settings override earlier ones: first the file, then the arguments.
  const file = await read(named);
  const content = [file ?? '', command.options, further.options].join('\n');
  const told = readConfiguration(content);
  const { tls } = told;
  const plainPort = told.port ?? parsePort(variable(env, PORT_VARIABLES));
  const usual = usualPort(Object.keys(Config.ExposedPorts ?? {}), sentinel);
  const port = tls?.wanted ? tls.port : plainPort;
  const other = tls?.wanted ? (plainPort ?? usual) : tls?.port;
  const inFolder = (file: string) => posix.resolve(Config.WorkingDir || '/', told.folder ?? '', file);
  const networks: readonly (EndpointNames | undefined)[] = Object.values(NetworkSettings.Networks ?? {});
  const inMemory = [
    ...Object.keys(HostConfig?.Tmpfs ?? {}),
    ...(Mounts ?? []).flatMap((one) => (one.Type === 'tmpfs' ? one.Destination : [])),
  ];
  const isTmpfs = inMemory.some((path) => posix.resolve('/', path) === inFolder('.'));
  const isElsewhere =
    inFolder('.').includes('$') || (!told.folder?.startsWith('/') && /\bcd\s/.test(Args.join(' ')));
  return {
    isServer: command.isServer || bitnami !== undefined,
    several: command.several || !(command.isServer || bitnami),
    sentinel,
    isStarting:
      State.Running &&
      !RestartCount &&
      Date.now() - engine.onOurClock(Date.parse(State.StartedAt)) < STARTING_MS,
    configFile: named ? inWorkingFolder(named) : undefined,
    directives: directivesIn(content),
    source: {
      service: serviceOf({ rawLabels: Config.Labels ?? {} }),
      options: [command.options, further.options].join('\n'),
      file: named ? { path: inWorkingFolder(named), content: file ?? '' } : undefined,
    },
    port,
    otherPort: tls?.alone ? undefined : other,
    expectedPort: port ?? usual,
    login:
      readConfiguration(`${content}\n${(await read(told.aclFile)) ?? ''}`).login ??
      (await loginElsewhere(env, read)),
    aliases: networks.flatMap((n) => [...(n?.Aliases ?? []), ...(n?.DNSNames ?? [])]),
    joins: /^container:(.+)$/.exec(HostConfig?.NetworkMode ?? '')?.[1],
    monitors: sentinel ? told.monitors : [],
    follows: told.follows,
    clusterFile: told.clusterFile && inFolder(told.clusterFile),
    snapshotFile: inFolder(told.snapshotFile),
    appendOnlyManifest: inFolder(told.appendOnlyManifest),
    persistence:
      command === direct && (named ? file !== undefined : command.isServer) ? told.persistence : undefined,
    dataFolder: isElsewhere ? 'unknown' : isTmpfs ? 'tmpfs' : undefined,
    tls: tls && { ...tls, files: withPaths(tls.files, inFolder) },
  };
}

/** The server that the last script in a container's command starts. */
async function inScript(
  command: readonly string[],
  env: ReadonlyMap<string, string>,
  read: Read,
): Promise<CommandLine | undefined> {
  const name = command.findLast((word) => /^\S+\.sh$/.test(word));
  const script = name && ((await read(name)) ?? (await read(posix.resolve('/usr/local/bin', name))));
  const starts = readScript(script ?? '', env);
  if (starts.length < 2) return starts[0];
  // A script for several roles has a command for each. The file that it has left shows which one it ran.
  const fitting: CommandLine[] = [];
  for (const start of starts) {
    const file = await read(start.configFile);
    const isForSentinel = directivesIn(file ?? '').some(([directive]) => directive === 'sentinel');
    const isUnknown = start.configFile === undefined || start.configFile.includes('$');
    if (isUnknown || (file !== undefined && isForSentinel === start.sentinel)) fitting.push(start);
  }
  return fitting.length === 1 ? fitting[0] : undefined;
}

/** The server changes to its `dir` before it reads these files, so relative paths start there. */
function withPaths({ authority, own, mutual }: TlsFilePaths, from: (file: string) => string): TlsFilePaths {
  return {
    authority: authority && from(authority),
    own: own && { ...own, certificate: from(own.certificate), key: from(own.key) },
    mutual,
  };
}

interface EndpointNames {
  readonly Aliases?: string[] | null;
  readonly DNSNames?: string[] | null;
}

/** The default port, unless the image exposes exactly one port and it is a different one. */
function usualPort(exposed: readonly string[], sentinel: boolean): number {
  const usual = sentinel ? SENTINEL_PORT : 6379;
  const inside = exposed.filter((port) => port.endsWith('/tcp')).map((port) => Number.parseInt(port, 10));
  const [only] = inside;
  // The official images expose the data port, also when they run a sentinel.
  return only === 6379 || inside.length !== 1 ? usual : (only ?? usual);
}

type Read = (path: string | undefined) => Promise<string | undefined>;

/** Finds a login in a variable, or in a file named by a variable, which is how Docker secrets are passed. */
async function loginElsewhere(env: ReadonlyMap<string, string>, read: Read): Promise<Login | undefined> {
  const files = PASSWORD_VARIABLES.map((name) => `${name}_FILE`);
  const password =
    variable(env, PASSWORD_VARIABLES) || ((await read(variable(env, files) || undefined)) ?? '').trim();
  return password === '' ? undefined : { password };
}

/** The value of the first of these variables that is set, for Redis or Valkey. Empty if there is none. */
function variable(env: ReadonlyMap<string, string>, names: readonly string[]): string {
  return names.flatMap((name) => [env.get(`REDIS_${name}`), env.get(`VALKEY_${name}`)]).find(Boolean) ?? '';
}

/** Undefined also for a folder, which the engine creates in place of a mounted file that does not exist. */
async function textOf(engine: Engine, id: string, path: string): Promise<string | undefined> {
  return (await readPlainFile(engine, id, path))?.content.toString('utf8');
}

/**
 * The id of a node that is not running, read from its `nodes.conf` (the line with `myself`) or `sentinel.conf`. Empty
 * if there is no such file.
 * @throws Failure, Cancelled
 */
export async function idsOnFile(
  engine: Engine,
  containerId: string,
  { clusterFile, sentinel, configFile }: Startup,
): Promise<readonly string[]> {
  const [file, line] = sentinel
    ? [configFile, /^sentinel myid "?([0-9a-f]{40})/m]
    : [clusterFile, /^([0-9a-f]{40}) \S+ \S*\bmyself\b/m];
  const own = file && line.exec((await textOf(engine, containerId, file)) ?? '')?.[1];
  return own ? [own] : [];
}
