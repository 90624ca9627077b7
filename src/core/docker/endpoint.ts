import { readdirSync, statSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Failure } from '../model/failure';
import { text } from '../model/text';
import { builtInEngineFolder, builtInEngineSocket } from './built-in-engine';
import {
  findDockerContext,
  listDockerContexts,
  readCurrentContextName,
  readEnvironmentTls,
  type TlsFiles,
  type UserEnvironment,
} from './contexts';
import { isMissingFileError } from './engine-errors';

/** Where a Docker engine listens, and how it was chosen. */
export interface EngineEndpoint {
  /** The normalized host, so an engine has the same id in every window. */
  readonly id: string;
  /** The name shown to users, such as the context's name. */
  readonly name: string;
  /** `unix:///…`, `npipe://…`, `tcp://…` or `ssh://…`. */
  readonly host: string;
  readonly tls?: TlsFiles;
  /** `built-in`: the user's own built-in engine, which may have to be started first. */
  readonly source: EndpointSource;
  /** For a Swarm: the engines that may belong to it. The first one certainly does. */
  readonly swarmCandidates?: readonly [EngineEndpoint, ...EngineEndpoint[]];
}

/** The value of the extension's setting that selects the built-in engine. */
export const BUILT_IN_ENGINE_SETTING = 'built-in';

/**
 * In front of a context's name or an engine's address, in the same setting: all machines of that engine's Swarm. Their
 * engines are found among the contexts.
 */
export const SWARM_PREFIX = 'swarm:';

type EndpointSource =
  | typeof BUILT_IN_ENGINE_SETTING
  | 'setting'
  | 'DOCKER_HOST'
  | 'DOCKER_CONTEXT'
  | 'currentContext'
  | 'default';

export interface EngineEndpointInput extends UserEnvironment {
  /** From the extension's setting: a context name, a host URL or {@link BUILT_IN_ENGINE_SETTING}; empty means unset. */
  readonly setting?: string;
  /** For tests only: the socket to try before the well-known ones. */
  readonly defaultSocket?: string;
}

/**
 * Chooses the engine with the docker CLI's precedence: the extension's setting, DOCKER_HOST, DOCKER_CONTEXT,
 * `currentContext` in config.json, the default socket (or the first well-known one that exists).
 * @throws Failure if the named context does not exist or cannot be read, or if the host is invalid.
 */
export async function resolveEngineEndpoint(input: EngineEndpointInput): Promise<EngineEndpoint> {
  const { env, home } = input;
  const setting = input.setting?.trim() ?? '';
  if (setting.startsWith(SWARM_PREFIX))
    return resolveSwarmEndpoint(setting.slice(SWARM_PREFIX.length), input);
  if (/^[a-z]+:\/\//i.test(setting)) return endpointFromHost(setting, 'setting', input);
  if (setting === BUILT_IN_ENGINE_SETTING)
    return endpointFromHost(builtInHost(env, home), BUILT_IN_ENGINE_SETTING, input);
  // As in the CLI, the context "default" is not stored. It stands for DOCKER_HOST or the default socket.
  if (setting !== '' && setting !== 'default') return endpointFromContext(setting, 'setting', input);

  if (env.DOCKER_HOST) return endpointFromHost(env.DOCKER_HOST, 'DOCKER_HOST', input);
  if (setting === 'default') return defaultEndpoint(input);

  const contextName = await readCurrentContextName(input);
  if (contextName === undefined || contextName === 'default') return defaultEndpoint(input);
  return endpointFromContext(contextName, env.DOCKER_CONTEXT ? 'DOCKER_CONTEXT' : 'currentContext', input);
}

async function resolveSwarmEndpoint(setting: string, input: EngineEndpointInput): Promise<EngineEndpoint> {
  const first = await resolveEngineEndpoint({ ...input, setting });
  const contexts = await listDockerContexts(input.env, input.home);
  const names = ['default', ...contexts.map(({ name }) => name)];
  const endpoints = await Promise.all(
    names.map((name) => resolveEngineEndpoint({ ...input, setting: name })),
  );
  const others = endpoints.filter((one) => one.id !== first.id);
  const id = `${SWARM_PREFIX}${first.id}`;
  const name = `${SWARM_PREFIX}${first.name}`;
  return { id, name, host: first.host, source: 'setting', swarmCandidates: [first, ...others] };
}

const builtInHost = (env: NodeJS.ProcessEnv, home: string): string =>
  `unix://${builtInEngineSocket(builtInEngineFolder(env, home))}`;

async function endpointFromHost(
  rawHost: string,
  source: EndpointSource,
  { env, home }: UserEnvironment,
): Promise<EngineEndpoint> {
  const host = normaliseHost(rawHost);
  const tls = host.startsWith('tcp://') ? await readEnvironmentTls({ env, home }) : undefined;
  const knownSocket = wellKnownSockets(env, home).find(({ path }) => host === `unix://${path}`);
  return { id: host, name: knownSocket?.name ?? host, host, source, ...(tls ? { tls } : {}) };
}

async function endpointFromContext(
  name: string,
  source: EndpointSource,
  userEnvironment: UserEnvironment,
): Promise<EngineEndpoint> {
  const context = await findDockerContext(name, userEnvironment);
  const host = normaliseHost(context.host);
  return { id: host, name, host, source, ...(context.tls ? { tls: context.tls } : {}) };
}

const DEFAULT_PIPE = 'npipe:////./pipe/docker_engine';

/** `1.2.3.4:2375` becomes `tcp://1.2.3.4:2375`; `unix://` becomes the standard socket. */
function normaliseHost(rawHost: string): string {
  const host = rawHost.includes('://') ? rawHost.trim() : `tcp://${rawHost.trim()}`;
  if (host === 'unix://') return 'unix:///var/run/docker.sock';
  if (host === 'npipe://') return DEFAULT_PIPE;
  if (/^(unix|npipe):\/\/.+$/.test(host)) return host;
  if (/^(tcp|ssh|http|https):\/\/[^/]+/.test(host)) return host.replace(/\/+$/, '');
  throw new Failure(text('"{0}" is not an address of a Docker engine', rawHost), {
    next: text('Use the name of a Docker context, or unix://, npipe://, tcp:// or ssh:// and an address.'),
    remedies: ['chooseContext'],
  });
}

const TLS_FILE_KEYS = ['ca', 'cert', 'key'] as const;

/** Whether both refer to the same engine, reached in the same way. A context's address or keys may have changed. */
export function isSameEngineEndpoint(a: EngineEndpoint, b: EngineEndpoint): boolean {
  return (
    a.id === b.id &&
    a.name === b.name &&
    a.tls?.skipVerify === b.tls?.skipVerify &&
    a.swarmCandidates?.length === b.swarmCandidates?.length &&
    (a.swarmCandidates ?? []).every((member, i) =>
      isSameEngineEndpoint(member, b.swarmCandidates?.[i] ?? member),
    ) &&
    TLS_FILE_KEYS.every((file) => (a.tls?.[file]?.toString() ?? '') === (b.tls?.[file]?.toString() ?? ''))
  );
}

/**
 * The engine to use if none is configured: the platform's standard socket, or else the first well-known one that exists
 * (Docker Desktop, rootless Docker, Colima, OrbStack, Rancher Desktop, Podman). If there is none, returns the standard
 * socket, and connecting to it reports that no engine is running.
 */
async function defaultEndpoint({
  env,
  home,
  defaultSocket = '/var/run/docker.sock',
}: EngineEndpointInput): Promise<EngineEndpoint> {
  if (process.platform === 'win32')
    return { id: DEFAULT_PIPE, name: 'default', host: DEFAULT_PIPE, source: 'default' };
  const standardSocket = { name: 'default', path: defaultSocket };
  const [{ name, path } = standardSocket] = await existingSockets([
    standardSocket,
    ...wellKnownSockets(env, home),
  ]);
  const host = `unix://${path}`;
  return {
    id: host,
    name,
    host,
    source: host === builtInHost(env, home) ? BUILT_IN_ENGINE_SETTING : 'default',
  };
}

/** A socket where a known engine listens if it is installed. */
interface KnownSocket {
  /** The product that provides the engine. */
  readonly name: string;
  readonly path: string;
}

/** Sockets of engines other than Docker's standard one, in search order. */
export function wellKnownSockets(env: NodeJS.ProcessEnv, home: string): KnownSocket[] {
  const runtime = env.XDG_RUNTIME_DIR || `/run/user/${process.getuid?.() ?? 0}`;
  const machine = join(home, '.local/share/containers/podman/machine');
  return [
    { name: 'Docker Desktop', path: join(home, '.docker/run/docker.sock') },
    { name: 'Docker Desktop', path: join(home, '.docker/desktop/docker.sock') },
    { name: 'rootless Docker', path: join(runtime, 'docker.sock') },
    { name: 'Colima', path: join(home, '.colima/default/docker.sock') },
    { name: 'Colima', path: join(home, '.config/colima/default/docker.sock') },
    { name: 'OrbStack', path: join(home, '.orbstack/run/docker.sock') },
    { name: 'Rancher Desktop', path: join(home, '.rd/docker.sock') },
    { name: 'Podman', path: join(runtime, 'podman/podman.sock') },
    { name: 'Podman', path: '/run/podman/podman.sock' },
    { name: 'Podman', path: join(machine, 'podman.sock') },
    { name: 'Podman', path: join(machine, 'qemu/podman.sock') },
    ...podmanMachineSockets(env),
    { name: 'Built-in engine', path: builtInEngineSocket(builtInEngineFolder(env, home)) },
  ];
}

/** On macOS, each Podman machine has a socket in the user's temporary folder. The links to it need Podman's Mac helper. */
function podmanMachineSockets({ TMPDIR }: NodeJS.ProcessEnv): KnownSocket[] {
  if (!TMPDIR) return [];
  const folder = join(TMPDIR, 'podman');
  try {
    // Where the temporary folder is shared, anyone could put a socket there.
    if (statSync(folder).uid !== process.getuid?.()) return [];
    const sockets = readdirSync(folder).filter((name) => name.endsWith('-api.sock'));
    return sockets.map((name) => ({ name: 'Podman', path: join(folder, name) }));
  } catch {
    // Missing, or not ours to read.
    return [];
  }
}

/** The sockets that exist. An engine may no longer be listening on them. */
export async function existingSockets(sockets: readonly KnownSocket[]): Promise<KnownSocket[]> {
  // A socket that is missing, or in a folder we may not read, is of no use either way.
  const stats = await Promise.all(sockets.map(({ path }) => stat(path).catch(() => undefined)));
  return sockets.filter((_, i) => stats[i]?.isSocket());
}

/**
 * Whether Compose may have run anything there. An engine that is only stopped still has its volumes: it leaves its socket
 * behind, or at least its context.
 */
export async function mayEngineExistAt({ source, host }: EngineEndpoint): Promise<boolean> {
  if (source === BUILT_IN_ENGINE_SETTING) return false;
  const path = /^(?:unix|npipe):\/\/(.+)/.exec(host)?.[1];
  if (path === undefined || source === 'currentContext' || source === 'DOCKER_CONTEXT') return true;
  return stat(path).then(
    () => true,
    (error: unknown) => !isMissingFileError(error),
  );
}
