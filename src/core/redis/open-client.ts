import type { Duplex } from 'node:stream';
import type { Redis, RedisOptions } from 'ioredis';
import { rememberPasswords } from '../known-passwords';
import { errorMessage, Failure } from '../model/failure';
import { TOPOLOGY_LAB_CLIENT_NAME } from '../model/parse/client-list';
import { quoteConfigArg } from '../model/quoting';
import type { Login } from '../model/secrets';
import { timeLimits } from '../time-limits';
import {
  type DirectRoute,
  directRoutesTo,
  type FailedRoute,
  NoRouteError,
  openRoute,
  type RouteName,
  type ServerTarget,
  toFailedRoute,
} from './dial';
import { isIoredisReplyError, NoReplyError, NotRedisError, ServerError, withReplyTimeout } from './reply';
import { leadsToSameServer, type VerifiedRoutes } from './route-proofs';
import { isTlsTrustError, startTls, type TlsIdentity } from './tls';

/** The replies of a server without a password to AUTH (redis/src/acl.c, authCommand; before 6.0 networking.c). */
const NO_PASSWORD_SET_PATTERN = /without any password configured|no password is set/;

/** A client that has connected and logged in. */
export interface RedisClient {
  readonly redis: Redis;
  readonly stream: Duplex;
  readonly route: RouteName;
  /** The error that broke the underlying stream. The client itself only knows that it closed. */
  readonly streamError: () => Error | undefined;
}

/** One route did not lead to a server; others may. */
class RouteFailedError extends Error {
  constructor(
    readonly failedRoute: FailedRoute,
    override readonly cause: unknown,
  ) {
    super(failedRoute.why);
  }
}

/**
 * Opens a client over the first route that leads to the server. A direct route is used only once it is proven to lead
 * to this server and no other; until then, the tunnel is used.
 * @param timeoutMs how long each reply may take, ms; over the tunnel at least `timeLimits.handshake`
 * @throws NoRouteError, NoReplyError, NotRedisError, ServerError; Failure if the login or the certificates for TLS are not available
 */
export async function openRedisClient(target: ServerTarget, timeoutMs: number): Promise<RedisClient> {
  const { verifiedRoutes: routeProofs } = target;
  const identity = await target.readTlsIdentity?.();
  // Examining routes requires a program in the container. Concurrent connections share one search.
  const pendingSearch = routeProofs?.pendingSearch(target.routesKey);
  if (pendingSearch) await pendingSearch;
  const routes = directRoutesTo(target);
  const attempt: ConnectAttempt = { target, tlsIdentity: identity, timeoutMs, failedRoutes: [] };
  const untrustedRoutes: DirectRoute[] = [];
  for (const route of routes.filter((r) => r.isVerified || hasNamedCertificate(identity))) {
    try {
      return await connectOverRoute(attempt, route);
    } catch (error) {
      if (!(error instanceof RouteFailedError)) throw error;
      attempt.failedRoutes.push(error.failedRoute);
      // The other routes lead to the same server, so trying them would only bother it again.
      if (route.isVerified && isTlsTrustError(error))
        throw new NoRouteError(target.name, attempt.failedRoutes, error);
      if (isTlsTrustError(error)) untrustedRoutes.push(route);
      routeProofs?.forget(route.key);
    }
  }
  const unprovenRoutes = routes.filter((route) => routeProofs?.isDueForCheck(route.key));
  if (!routeProofs || unprovenRoutes.length === 0) return fallBackToTunnel(attempt, unprovenRoutes);
  try {
    return await routeProofs.runSearch(target.routesKey, () =>
      connectByProvingRoute(attempt, routeProofs, unprovenRoutes),
    );
  } catch (error) {
    // The routes lead to the right server, but it is not trusted. Until that changes, one route is enough to tell.
    if (isTlsTrustError(error)) for (const route of untrustedRoutes) routeProofs.markVerified(route.key);
    throw error;
  }
}

/** The state of one attempt to connect to a server. */
interface ConnectAttempt {
  readonly target: ServerTarget;
  readonly tlsIdentity: TlsIdentity | undefined;
  readonly timeoutMs: number;
  /** The failures so far. */
  readonly failedRoutes: FailedRoute[];
}

/**
 * Whether the server has a certificate for its own name. If so, whoever presents it is this server, whatever the route.
 */
const hasNamedCertificate = (identity: TlsIdentity | undefined) => identity?.name !== undefined;

/**
 * Connects over the tunnel, asks the server which of the direct routes lead to it, and switches to the first that does.
 * The tunnel goes first because a server that is still starting refuses connections on every route, and is listening by
 * the time the tunnel is open.
 */
async function connectByProvingRoute(
  attempt: ConnectAttempt,
  proofs: VerifiedRoutes,
  unprovenRoutes: readonly DirectRoute[],
): Promise<RedisClient> {
  const { target, tlsIdentity, failedRoutes } = attempt;
  let tunnelClient: RedisClient | undefined;
  let tunnelError: NoRouteError | undefined;
  try {
    if (!target.avoidsTunnel) tunnelClient = await fallBackToTunnel(attempt, unprovenRoutes);
  } catch (error) {
    if (!(error instanceof NoRouteError)) throw error;
    tunnelError = error;
  }
  const listClients = async () => {
    if (tunnelError) return listClientsWithContainerCli(target);
    tunnelClient ??= await connectOverTunnel(attempt);
    return String(await tunnelClient.redis.call(...LIST_CLIENTS));
  };
  for (const route of unprovenRoutes) {
    try {
      if (!route.isVerified && !hasNamedCertificate(tlsIdentity)) {
        const stream = await openRouteWithTlsIfUsed(attempt, route);
        const isSameServer = await leadsToSameServer(stream, listClients).finally(() => stream.destroy());
        if (!isSameServer) throw new Error(`${route.host}:${route.port} leads to another server`);
      }
      proofs.markVerified(route.key);
      const client = await connectOverRoute(attempt, route);
      tunnelClient?.redis.disconnect();
      return client;
    } catch (error) {
      failedRoutes.push(toFailedRoute(route.route, error));
      proofs.markFailed(route.key);
    }
  }
  if (tunnelClient && !target.avoidsTunnel) return tunnelClient;
  tunnelClient?.redis.disconnect();
  throw tunnelError ?? new NoRouteError(target.name, failedRoutes);
}

const LIST_CLIENTS = ['CLIENT', 'LIST', 'TYPE', 'normal'] as const;

async function listClientsWithContainerCli({
  readLogin: login,
  runContainerCli,
}: ServerTarget): Promise<string> {
  const auth = loginCommand(await login?.());
  const commands = [...(auth ? [auth] : []), LIST_CLIENTS];
  return (await runContainerCli?.(commands.map((args) => args.map(quoteConfigArg).join(' ')))) ?? '';
}

/** The command that logs in, or undefined if no login is needed. */
function loginCommand(login: Login | undefined): [string, ...string[]] | undefined {
  if (login === undefined) return undefined;
  return login.user === undefined ? ['AUTH', login.password] : ['AUTH', login.user, login.password];
}

/**
 * Connects over the tunnel.
 * @param unprovenRoutes direct routes that may also lead to the server, which cannot be verified without the tunnel
 * @throws as openRedisClient
 */
async function fallBackToTunnel(
  attempt: ConnectAttempt,
  unprovenRoutes: readonly DirectRoute[],
): Promise<RedisClient> {
  const { target, failedRoutes } = attempt;
  if (!target.openTunnel || target.avoidsTunnel) throw new NoRouteError(target.name, failedRoutes);
  try {
    return await connectOverTunnel(attempt);
  } catch (error) {
    if (!(error instanceof RouteFailedError)) throw error;
    const untriedRoutes = unprovenRoutes.filter(({ route }) => !failedRoutes.some((t) => t.route === route));
    const untriedFailures = await Promise.all(
      untriedRoutes.map((route) => explainUnprovenRoute(target, route)),
    );
    throw new NoRouteError(target.name, [...failedRoutes, ...untriedFailures, error.failedRoute], error);
  }
}

function connectOverTunnel(attempt: ConnectAttempt): Promise<RedisClient> {
  const open = () => connectOverRoute(attempt, 'tunnel');
  return attempt.target.limitTunnels?.(open) ?? open();
}

async function explainUnprovenRoute(target: ServerTarget, route: DirectRoute): Promise<FailedRoute> {
  try {
    (await openRoute(target, route)).destroy();
    throw new Error(`${route.host}:${route.port} may lead to another server`);
  } catch (error) {
    return toFailedRoute(route.route, error);
  }
}

async function openRouteWithTlsIfUsed(
  { target, tlsIdentity }: ConnectAttempt,
  route: DirectRoute | 'tunnel',
): Promise<Duplex> {
  const stream = await openRoute(target, route);
  return tlsIdentity ? startTls(stream, tlsIdentity, timeLimits.handshake) : stream;
}

/**
 * Opens a client over one route.
 * @throws RouteFailedError if another route may work; otherwise NoReplyError, NotRedisError, ServerError, Failure
 */
async function connectOverRoute(
  attempt: ConnectAttempt,
  route: DirectRoute | 'tunnel',
): Promise<RedisClient> {
  const { target } = attempt;
  const name = route === 'tunnel' ? route : route.route;
  const timeoutMs =
    route === 'tunnel' ? Math.max(attempt.timeoutMs, timeLimits.handshake) : attempt.timeoutMs;
  const stream = await openRouteWithTlsIfUsed(attempt, route).catch((error: unknown) => {
    throw new RouteFailedError(toFailedRoute(name, error), error);
  });
  let streamError: Error | undefined;
  let protocolError: Error | undefined;
  // A tunnel reports only later that nothing is listening at its other end, and an unhandled error would end the
  // process.
  stream.on('error', (error: Error) => {
    streamError ??= error;
  });
  const redis = await createNonRetryingClient(stream, timeoutMs);
  redis.on('error', (error: Error) => {
    if (!streamError) protocolError ??= error;
  });
  try {
    await redis.connect();
    const isServing = await checkProtocol(redis, timeoutMs);
    await logIn(redis, target, timeoutMs);
    const setNameReply = setClientName(redis, target, timeoutMs, isServing);
    if (!isServing) await setNameReply;
  } catch (error) {
    redis.disconnect();
    stream.destroy();
    if (error instanceof Failure || error instanceof NoReplyError || error instanceof NotRedisError)
      throw error;
    // What a server sends unasked, for example that it has too many clients, arrives as an error of the client.
    const serverMessage = isIoredisReplyError(error)
      ? error.message
      : /Last error: (.*)/.exec(protocolError?.message ?? '')?.[1];
    if (serverMessage !== undefined && !PROTECTED_MODE_PATTERN.test(serverMessage))
      throw new ServerError(serverMessage);
    if (serverMessage === undefined && protocolError && !TLS_ALERT.test(protocolError.message))
      throw new NotRedisError(NOT_REDIS_MESSAGE, { cause: protocolError });
    const why = serverMessage ?? streamError ?? error;
    throw new RouteFailedError(
      { ...toFailedRoute(name, why), ...(!streamError && { failureKind: 'hungUp' }) },
      streamError ?? error,
    );
  }
  if (route !== 'tunnel') target.verifiedRoutes?.trackConnection(route.key, stream);
  return { redis, stream, route: name, streamError: () => streamError ?? protocolError };
}

/** In protected mode, a server accepts only connections from its own loopback address, such as the tunnel's. */
const PROTECTED_MODE_PATTERN = /^DENIED /;

/** Errors after which the server closes the connection. */
const CONNECTION_REJECTED_PATTERN = /^DENIED |max number of clients/;

/** How a TLS server rejects a plain connection (RFC 8446, 5.1: an alert is a record of type 21). */
const TLS_ALERT = /RESP type 21 /;

const NOT_REDIS_MESSAGE = 'it does not reply as a Redis or Valkey server does';

/**
 * Checks that the other side speaks the Redis protocol before it is sent a login: the port may belong to another
 * program.
 * @returns whether it replied without an error
 */
async function checkProtocol(redis: Redis, timeoutMs: number): Promise<boolean> {
  try {
    const reply = await withReplyTimeout(timeoutMs, redis.call('PING'));
    if (reply !== 'PONG') throw new NotRedisError(NOT_REDIS_MESSAGE);
    return true;
  } catch (error) {
    // Any other error comes from a server that requires a login, is busy or is still loading.
    if (!isIoredisReplyError(error) || CONNECTION_REJECTED_PATTERN.test(error.message)) throw error;
    return false;
  }
}

/**
 * The replies to AUTH with an unknown user. The second is from a server before Redis 6.0, whose AUTH takes no user
 * name.
 */
const UNKNOWN_USER_PATTERN = /^(WRONGPASS|ERR wrong number of arguments)/;

async function logIn(redis: Redis, target: ServerTarget, timeoutMs: number): Promise<void> {
  const login = await target.readLogin?.();
  const command = loginCommand(login);
  if (!command) return;
  rememberPasswords([login?.password], [target.name, login?.user ?? '']);
  try {
    await withReplyTimeout(timeoutMs, redis.call(...command));
  } catch (error) {
    if (login?.isOptional && isIoredisReplyError(error) && UNKNOWN_USER_PATTERN.test(error.message)) return;
    // A password was configured, perhaps in an environment variable, but the server does not require one.
    if (!NO_PASSWORD_SET_PATTERN.test(errorMessage(error))) throw error;
  }
}

/**
 * Names the connection, so that CLIENT LIST tells it from the connections of programs. Never rejects: a user may lack the
 * permission, and the next command reports a broken connection.
 * @param isServing whether the server has just executed a command, so that its reply need not be waited for
 */
async function setClientName(
  redis: Redis,
  { clientName = TOPOLOGY_LAB_CLIENT_NAME }: ServerTarget,
  timeoutMs: number,
  isServing: boolean,
): Promise<void> {
  const reply = redis.call('CLIENT', 'SETNAME', clientName).catch((error: unknown) => {
    // Of the two, only HELLO is accepted during a long script.
    if (!isServing && errorMessage(error).startsWith('BUSY '))
      return redis.call('HELLO', '2', 'SETNAME', clientName);
    throw error;
  });
  await (isServing ? reply : withReplyTimeout(timeoutMs, reply)).catch(() => {});
}

/**
 * An ioredis client for an open stream, not yet connected. It does not retry, queue, redirect, or send commands by
 * itself, because a monitor must see a server's failures.
 * @param connectTimeoutMs how long the stream may take to become usable, ms
 */
async function createNonRetryingClient(stream: Duplex, connectTimeoutMs: number): Promise<Redis> {
  const { Redis } = await loadIoredis();
  return new Redis({
    Connector: connectorFor(stream),
    lazyConnect: true,
    enableReadyCheck: false,
    enableOfflineQueue: false,
    maxRetriesPerRequest: 0,
    retryStrategy: () => null,
    autoResubscribe: false,
    protocol: 2,
    connectTimeout: connectTimeoutMs,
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
const loadIoredis = (): Promise<{ readonly Redis: typeof Redis }> => import('ioredis');

/** Whether a word is the name of a command, as far as the client library knows them. */
export async function isRedisCommandName(word: string): Promise<boolean> {
  const { Redis } = await loadIoredis();
  return ['monitor', ...Redis.prototype.getBuiltinCommands()].includes(word.toLowerCase());
}

/** Loading blocks the process, so the requests that are about to go to the engine are sent first. */
export const preloadIoredis = (): Promise<unknown> => new Promise(setImmediate).then(loadIoredis);
