import type { Duplex } from 'node:stream';
import type { Redis, RedisOptions } from 'ioredis';
import { rememberPasswords } from '../known-passwords';
import { errorMessage, Failure } from '../model/failure';
import { OWN_CLIENT_NAME } from '../model/parse/client-list';
import { configWord } from '../model/quoting';
import type { Login } from '../model/secrets';
import { timeLimits } from '../time-limits';
import {
  type DirectRoute,
  directRoutes,
  type FailedRoute,
  failedRoute,
  NoRoute,
  openRoute,
  type RouteName,
  type Target,
} from './dial';
import { isReplyError, NoReply, NotRedis, ServerError, within } from './reply';
import { leadsTo, type RouteProofs } from './route-proofs';
import { isUntrusted, secure, type TlsIdentity } from './tls';

/** The replies of a server without a password to AUTH (redis/src/acl.c, authCommand; before 6.0 networking.c). */
const WANTS_NONE = /without any password configured|no password is set/;

/** A client that has connected and logged in. */
export interface Client {
  readonly redis: Redis;
  readonly stream: Duplex;
  readonly route: RouteName;
  /** The error that broke the underlying stream. The client itself only knows that it closed. */
  readonly broke: () => Error | undefined;
}

/** One route did not lead to a server; others may. */
class RouteFailed extends Error {
  constructor(
    readonly met: FailedRoute,
    override readonly cause: unknown,
  ) {
    super(met.why);
  }
}

/**
 * Opens a client over the first route that leads to the server. A direct route is used only once it is proven to lead
 * to this server and no other; until then, the tunnel is used.
 * @param timeoutMs how long each reply may take, ms; over the tunnel at least `timeLimits.handshake`
 * @throws NoRoute, NoReply, NotRedis, ServerError; Failure if the login or the certificates for TLS are not available
 */
export async function openClient(target: Target, timeoutMs: number): Promise<Client> {
  const { proofs } = target;
  const identity = await target.tls?.();
  // Examining routes requires a program in the container. Concurrent connections share one search.
  const search = proofs?.underWay(target.key);
  if (search) await search;
  const routes = directRoutes(target);
  const entrance: Entrance = { target, identity, timeoutMs, tried: [] };
  const untrusted: DirectRoute[] = [];
  for (const route of routes.filter((r) => r.isProven || isCertified(identity))) {
    try {
      return await enter(entrance, route);
    } catch (error) {
      if (!(error instanceof RouteFailed)) throw error;
      entrance.tried.push(error.met);
      // The other routes lead to the same server, so trying them would only bother it again.
      if (route.isProven && isUntrusted(error)) throw new NoRoute(target.name, entrance.tried, error);
      if (isUntrusted(error)) untrusted.push(route);
      proofs?.forget(route.key);
    }
  }
  const doubtful = routes.filter((route) => proofs?.isDue(route.key));
  if (!proofs || doubtful.length === 0) return enterContainer(entrance, doubtful);
  try {
    return await proofs.search(target.key, () => searchRoute(entrance, proofs, doubtful));
  } catch (error) {
    // This server itself is not trusted, and it is not a different one. Until that changes, one route is enough to
    // tell.
    if (isUntrusted(error)) for (const route of untrusted) proofs.prove(route.key);
    throw error;
  }
}

/** What is needed to enter a server. */
interface Entrance {
  readonly target: Target;
  readonly identity: TlsIdentity | undefined;
  readonly timeoutMs: number;
  /** The failures so far. */
  readonly tried: FailedRoute[];
}

/**
 * Whether the server has a certificate for its own name. If so, whoever presents it is this server, whatever the route.
 */
const isCertified = (identity: TlsIdentity | undefined) => identity?.name !== undefined;

/**
 * Connects over the tunnel, asks the server which of the direct routes lead to it, and switches to the first that does.
 * The tunnel goes first because a server that is still starting refuses connections on every route, and is listening by
 * the time the tunnel is open.
 */
async function searchRoute(
  entrance: Entrance,
  proofs: RouteProofs,
  doubtful: readonly DirectRoute[],
): Promise<Client> {
  const { target, identity, tried } = entrance;
  let inside: Client | undefined;
  let noTunnel: NoRoute | undefined;
  try {
    if (!target.avoidsTunnel) inside = await enterContainer(entrance, doubtful);
  } catch (error) {
    if (!(error instanceof NoRoute)) throw error;
    noTunnel = error;
  }
  const listClients = async () => {
    if (noTunnel) return listByOwnClient(target);
    inside ??= await enterTunnel(entrance);
    return String(await inside.redis.call(...LIST_CLIENTS));
  };
  for (const route of doubtful) {
    try {
      if (!route.isProven && !isCertified(identity)) {
        const stream = await openSecured(entrance, route);
        const isIt = await leadsTo(stream, listClients).finally(() => stream.destroy());
        if (!isIt) throw new Error(`${route.host}:${route.port} leads to another server`);
      }
      proofs.prove(route.key);
      const client = await enter(entrance, route);
      inside?.redis.disconnect();
      return client;
    } catch (error) {
      tried.push(failedRoute(route.route, error));
      proofs.refute(route.key);
    }
  }
  if (inside && !target.avoidsTunnel) return inside;
  inside?.redis.disconnect();
  throw noTunnel ?? new NoRoute(target.name, tried);
}

const LIST_CLIENTS = ['CLIENT', 'LIST', 'TYPE', 'normal'] as const;

async function listByOwnClient({ login, ownClient }: Target): Promise<string> {
  const auth = loginCommand(await login?.());
  const commands = [...(auth ? [auth] : []), LIST_CLIENTS];
  return (await ownClient?.(commands.map((words) => words.map(configWord).join(' ')))) ?? '';
}

/** The command that logs in, or undefined if no login is needed. */
function loginCommand(login: Login | undefined): [string, ...string[]] | undefined {
  if (login === undefined) return undefined;
  return login.user === undefined ? ['AUTH', login.password] : ['AUTH', login.user, login.password];
}

/**
 * Connects over the tunnel.
 * @param doubtful direct routes that may also lead to the server, which cannot be verified without the tunnel
 * @throws as openClient
 */
async function enterContainer(entrance: Entrance, doubtful: readonly DirectRoute[]): Promise<Client> {
  const { target, tried } = entrance;
  if (!target.tunnel || target.avoidsTunnel) throw new NoRoute(target.name, tried);
  try {
    return await enterTunnel(entrance);
  } catch (error) {
    if (!(error instanceof RouteFailed)) throw error;
    const untried = doubtful.filter(({ route }) => !tried.some((t) => t.route === route));
    const others = await Promise.all(untried.map((route) => whyDoubtful(target, route)));
    throw new NoRoute(target.name, [...tried, ...others, error.met], error);
  }
}

function enterTunnel(entrance: Entrance): Promise<Client> {
  const open = () => enter(entrance, 'tunnel');
  return entrance.target.limitTunnels?.(open) ?? open();
}

async function whyDoubtful(target: Target, route: DirectRoute): Promise<FailedRoute> {
  try {
    (await openRoute(target, route)).destroy();
    throw new Error(`${route.host}:${route.port} may lead to another server`);
  } catch (error) {
    return failedRoute(route.route, error);
  }
}

async function openSecured({ target, identity }: Entrance, route: DirectRoute | 'tunnel'): Promise<Duplex> {
  const stream = await openRoute(target, route);
  return identity ? secure(stream, identity, timeLimits.handshake) : stream;
}

/**
 * Opens a client over one route.
 * @throws RouteFailed if another route may work; otherwise NoReply, NotRedis, ServerError, Failure
 */
async function enter(entrance: Entrance, route: DirectRoute | 'tunnel'): Promise<Client> {
  const { target } = entrance;
  const name = route === 'tunnel' ? route : route.route;
  const timeoutMs =
    route === 'tunnel' ? Math.max(entrance.timeoutMs, timeLimits.handshake) : entrance.timeoutMs;
  const stream = await openSecured(entrance, route).catch((error: unknown) => {
    throw new RouteFailed(failedRoute(name, error), error);
  });
  let cause: Error | undefined;
  let misheard: Error | undefined;
  // A tunnel reports only later that nothing is listening at its other end, and an unhandled error would end the
  // process.
  stream.on('error', (error: Error) => {
    cause ??= error;
  });
  const redis = await plainClient(stream, timeoutMs);
  redis.on('error', (error: Error) => {
    if (!cause) misheard ??= error;
  });
  try {
    await redis.connect();
    const isServing = await greet(redis, timeoutMs);
    await logIn(redis, target, timeoutMs);
    const introduced = introduce(redis, target, timeoutMs, isServing);
    if (!isServing) await introduced;
  } catch (error) {
    redis.disconnect();
    stream.destroy();
    if (error instanceof Failure || error instanceof NoReply || error instanceof NotRedis) throw error;
    // What a server sends unasked, for example that it has too many clients, arrives as an error of the client.
    const said = isReplyError(error) ? error.message : /Last error: (.*)/.exec(misheard?.message ?? '')?.[1];
    if (said !== undefined && !DENIED.test(said)) throw new ServerError(said);
    if (said === undefined && misheard && !TLS_ALERT.test(misheard.message))
      throw new NotRedis(NOT_REDIS, { cause: misheard });
    const why = said ?? cause ?? error;
    throw new RouteFailed({ ...failedRoute(name, why), ...(!cause && { how: 'hungUp' }) }, cause ?? error);
  }
  if (route !== 'tunnel') target.proofs?.follow(route.key, stream);
  return { redis, stream, route: name, broke: () => cause ?? misheard };
}

/** In protected mode, a server accepts only connections from its own loopback address, such as the tunnel's. */
const DENIED = /^DENIED /;

/** Errors after which the server closes the connection. */
const TURNED_AWAY = /^DENIED |max number of clients/;

/** How a TLS server rejects a plain connection (RFC 8446, 5.1: an alert is a record of type 21). */
const TLS_ALERT = /RESP type 21 /;

const NOT_REDIS = 'it does not reply as a Redis or Valkey server does';

/**
 * Checks that the other side speaks the Redis protocol before it is sent a login: the port may belong to another
 * program.
 * @returns whether it replied without an error
 */
async function greet(redis: Redis, timeoutMs: number): Promise<boolean> {
  try {
    const reply = await within(timeoutMs, redis.call('PING'));
    if (reply !== 'PONG') throw new NotRedis(NOT_REDIS);
    return true;
  } catch (error) {
    // Any other error comes from a server that requires a login, is busy or is still loading.
    if (!isReplyError(error) || TURNED_AWAY.test(error.message)) throw error;
    return false;
  }
}

/** The second is from a server before Redis 6.0, whose AUTH takes no user name. */
const LACKS_USER = /^(WRONGPASS|ERR wrong number of arguments)/;

async function logIn(redis: Redis, target: Target, timeoutMs: number): Promise<void> {
  const login = await target.login?.();
  const command = loginCommand(login);
  if (!command) return;
  rememberPasswords([login?.password], [target.name, login?.user ?? '']);
  try {
    await within(timeoutMs, redis.call(...command));
  } catch (error) {
    if (login?.isOptional && isReplyError(error) && LACKS_USER.test(error.message)) return;
    // A password was configured, perhaps in an environment variable, but the server does not require one.
    if (!WANTS_NONE.test(errorMessage(error))) throw error;
  }
}

/**
 * Names the connection, so that CLIENT LIST tells it from the connections of programs. Never rejects: a user may lack the
 * permission, and the next command reports a broken connection.
 * @param isServing whether the server has just executed a command, so that its reply need not be waited for
 */
async function introduce(
  redis: Redis,
  { clientName = OWN_CLIENT_NAME }: Target,
  timeoutMs: number,
  isServing: boolean,
): Promise<void> {
  const named = redis.call('CLIENT', 'SETNAME', clientName).catch((error: unknown) => {
    // Of the two, only HELLO is accepted during a long script.
    if (!isServing && errorMessage(error).startsWith('BUSY '))
      return redis.call('HELLO', '2', 'SETNAME', clientName);
    throw error;
  });
  await (isServing ? named : within(timeoutMs, named)).catch(() => {});
}

/**
 * An ioredis client for an open stream, not yet connected. It does not retry, queue, redirect, or send commands by
 * itself, because a monitor must see a server's failures.
 * @param connectMs how long the stream may take to become usable, ms
 */
async function plainClient(stream: Duplex, connectMs: number): Promise<Redis> {
  const { Redis } = await loadClient();
  return new Redis({
    Connector: connectorFor(stream),
    lazyConnect: true,
    enableReadyCheck: false,
    enableOfflineQueue: false,
    maxRetriesPerRequest: 0,
    retryStrategy: () => null,
    autoResubscribe: false,
    protocol: 2,
    connectTimeout: connectMs,
    disableClientInfo: true,
  });
}

/** ioredis accepts an existing stream only through a connector. */
function connectorFor(stream: Duplex): RedisOptions['Connector'] {
  return class {
    check(): boolean {
      return true;
    }
    async connect(): Promise<never> {
      return stream as never;
    }
    disconnect(): void {
      stream.destroy();
    }
  } as never;
}

/** Loaded on first use, or while servers start: activation can do without it. */
const loadClient = (): Promise<{ readonly Redis: typeof Redis }> => import('ioredis');

/** Whether a word is the name of a command, as far as the client library knows them. */
export async function isServerCommand(word: string): Promise<boolean> {
  const { Redis } = await loadClient();
  return ['monitor', ...Redis.prototype.getBuiltinCommands()].includes(word.toLowerCase());
}

/** Loading blocks the process, so the requests that are about to go to the engine are sent first. */
export const preloadClient = (): Promise<unknown> => new Promise(setImmediate).then(loadClient);
