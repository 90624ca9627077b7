import { Socket } from 'node:net';
import pLimit from 'p-limit';
import { serverLacks, serverSupports } from '../model/images/server-capabilities';
import { parseInfo, parseServerFacts } from '../model/parse/info';
import { timeLimits } from '../time-limits';
import type { RouteName, ServerTarget } from './dial';
import { DNS_LOOKUP_TIMEOUT_MS, DnsStallDetector } from './dns-stall-detector';
import { openRedisClient, type RedisClient } from './open-client';
import { type CommandChunks, pipeCommands } from './pipe';
import { isReadOnlyCommand } from './read-only-commands';
import {
  type BytesReply,
  ConnectionLostError,
  isIoredisReplyError,
  isReplyTimeout,
  NoReplyError,
  type RedisCommand,
  type RedisReply,
  ServerError,
  withReplyTimeout,
} from './reply';
import { SentinelStallDetector } from './sentinel-stall-detector';
import { hasServerOnlyCertificate, tlsErrorMessage } from './tls';

const setsAuthPass = ([name, action, ...rest]: readonly string[]): boolean =>
  name === 'SENTINEL' && action === 'SET' && rest.includes('auth-pass');

/**
 * Disconnects subscribers that have not logged in. A server runs a short pipeline in one go, so they can subscribe
 * again only after it.
 */
const KILL_ANONYMOUS_SUBSCRIBERS = ['CLIENT', 'KILL', 'TYPE', 'pubsub', 'USER', 'default'];

/**
 * A plain connection to one server: no retries, no queueing, no redirection. It opens on first use and reopens after it
 * broke. Errors are reported with their cause.
 */
export class NodeConnection {
  #clientPromise: Promise<RedisClient> | undefined;
  #route: RouteName | undefined;
  #remoteAddress: string | undefined;
  #localPort: number | undefined;
  #closed = false;
  readonly #pipeQueue = pLimit(1);
  /** How many calls wait for replies, for each client that has any. */
  readonly #pendingCallCounts = new Map<RedisClient, number>();
  /** Clients that take no more commands, because a reply is overdue. */
  readonly #retiredClients = new WeakSet<RedisClient>();
  /** Time limits are extended while the server is blocked in a name lookup. */
  readonly dnsStallDetector: DnsStallDetector;
  readonly sentinelStallDetector: SentinelStallDetector;

  constructor(private readonly target: ServerTarget) {
    this.dnsStallDetector = new DnsStallDetector(target);
    this.sentinelStallDetector = new SentinelStallDetector(target);
  }

  get key(): string {
    return this.target.routesKey;
  }

  /** The route of the current or most recent connection. */
  get route(): RouteName | undefined {
    return this.#route;
  }

  /** The IP address that the current or most recent connection reached. A name may have several. */
  get remoteAddress(): string | undefined {
    return this.#remoteAddress;
  }

  /** The local port of the current or most recent connection. */
  get localPort(): number | undefined {
    return this.#localPort;
  }

  /** Connects, unless it is connected. @param timeoutMs for each reply, not for all routes together @throws as run */
  async connect(timeoutMs: number): Promise<void> {
    await this.#getOrOpenClient(timeoutMs);
  }

  /** Whether the server's certificate may not be used by a client; undefined without TLS. @throws as run */
  async isCertificateForServersOnly(): Promise<boolean | undefined> {
    return hasServerOnlyCertificate((await this.#getOrOpenClient(timeLimits.reply)).stream);
  }

  /** Sends one command. @param timeoutMs how long to wait for the answer, ms @throws NoRouteError, NoReplyError, ServerError */
  async run(args: readonly string[], timeoutMs = timeLimits.reply): Promise<RedisReply> {
    const [reply] = await this.runAllOrThrow([args], timeoutMs);
    return reply ?? null;
  }

  /** Sends several commands in one pipeline. @throws NoRouteError, NoReplyError, and the first ServerError */
  async runAllOrThrow(
    commands: readonly (readonly string[])[],
    timeoutMs = timeLimits.reply,
  ): Promise<RedisReply[]> {
    return (await this.runAllSettled(commands, timeoutMs)).map((reply) => {
      if (reply instanceof ServerError) throw reply;
      return reply;
    });
  }

  /**
   * Sends several commands in one pipeline. A command that the server refuses yields a ServerError in its place.
   * @throws NoRouteError, NoReplyError
   */
  async runAllSettled(
    commands: readonly (readonly string[])[],
    timeoutMs = timeLimits.reply,
  ): Promise<(RedisReply | ServerError)[]> {
    const prelude =
      commands.some(setsAuthPass) && (await this.#wouldPublishPassword()) ? [KILL_ANONYMOUS_SUBSCRIBERS] : [];
    return (await this.#pipeline<RedisReply>('call', [...prelude, ...commands], timeoutMs)).slice(
      prelude.length,
    );
  }

  /**
   * Whether this is a sentinel of ours that would tell a new `auth-pass` to subscribers who have not logged in. Before
   * Redis 7.0, its event `+set` has the value. No ACL can withhold that event, because Lettuce subscribes to `*`.
   */
  async #wouldPublishPassword(): Promise<boolean> {
    if (!(await this.target.readLogin?.())?.isOptional) return false;
    const server = parseServerFacts(parseInfo(String(await this.run(['INFO', 'server']))));
    return serverSupports(server, 'acl') && serverLacks(server, 'sentinelRedactsPassword');
  }

  /**
   * Like {@link runAllSettled}, but with bytes in both directions, for keys that may not be valid text.
   * @throws NoRouteError, NoReplyError
   */
  runAllSettledAsBytes(
    commands: readonly RedisCommand[],
    timeoutMs = timeLimits.reply,
  ): Promise<(BytesReply | ServerError)[]> {
    return this.#pipeline('callBuffer', commands, timeoutMs);
  }

  /**
   * Sends commands that are already encoded, as `redis-cli --pipe` does, at a fraction of a pipeline's cost. Calls take
   * turns with each other, but no other command may be under way on this connection.
   * @param count the number of commands, each of which must have a reply of one line
   * @returns the error replies
   * @throws NoRouteError, NoReplyError
   */
  pipeEncodedCommands(commands: CommandChunks, count: number, timeoutMs: number): Promise<ServerError[]> {
    return this.#pipeQueue(async () => {
      const client = await this.#getOrOpenClient(timeoutMs);
      return this.#awaitReplies(client, pipeCommands(client.stream, commands, count), timeoutMs);
    });
  }

  /**
   * @param isLateExecutionHarmless whether it is harmless if the server executes the commands after we have given up
   */
  async #awaitReplies<T>(
    client: RedisClient,
    replies: Promise<T>,
    timeoutMs: number,
    isLateExecutionHarmless = () => false,
  ): Promise<T> {
    this.#pendingCallCounts.set(client, (this.#pendingCallCounts.get(client) ?? 0) + 1);
    try {
      return await this.#waitAllowingForDnsLookup(timeoutMs, (limitMs) => withReplyTimeout(limitMs, replies));
    } catch (error) {
      this.#retiredClients.add(client);
      // A poll that gives up must not cut off an operation that shares its connection and has more patience.
      if (!isLateExecutionHarmless()) client.redis.disconnect();
      if (error instanceof NoReplyError) error.node ??= this.target.name;
      throw error;
    } finally {
      const remainingCalls = (this.#pendingCallCounts.get(client) ?? 1) - 1;
      if (remainingCalls > 0) this.#pendingCallCounts.set(client, remainingCalls);
      else this.#pendingCallCounts.delete(client);
      if (remainingCalls === 0 && this.#retiredClients.has(client)) client.redis.disconnect();
    }
  }

  /** @param wait called once more if the server is blocked in a name lookup, so it must not repeat a command */
  async #waitAllowingForDnsLookup<T>(timeoutMs: number, wait: (limitMs: number) => Promise<T>): Promise<T> {
    try {
      return await wait(timeoutMs);
    } catch (error) {
      if (
        !isReplyTimeout(error) ||
        this.#closed ||
        !(await this.dnsStallDetector.isStalledByDnsLookup(timeoutMs))
      )
        throw error;
    }
    return wait(Math.max(timeoutMs, DNS_LOOKUP_TIMEOUT_MS)).catch((error: unknown) => {
      if (error instanceof NoReplyError) this.dnsStallDetector.ruleOutDnsStall();
      throw error;
    });
  }

  async #pipeline<T>(
    method: 'call' | 'callBuffer',
    commands: readonly RedisCommand[],
    timeoutMs: number,
  ): Promise<(T | ServerError)[]> {
    const client = await this.#getOrOpenClient(timeoutMs);
    const pipeline = client.redis.pipeline();
    for (const [name = '', ...args] of commands) pipeline[method](String(name), ...args);
    const replies = await this.#awaitReplies(client, pipeline.exec(), timeoutMs, () =>
      commands.every(isReadOnlyCommand),
    );
    return (replies ?? []).map(([error, value]) => {
      if (!error) return value as T;
      if (isIoredisReplyError(error)) return new ServerError(error.message);
      // A half-closed connection would still accept commands.
      client.redis.disconnect();
      const cause = client.streamError() ?? error;
      throw new ConnectionLostError(`connection lost: ${tlsErrorMessage(cause)}`, { cause });
    });
  }

  close(): void {
    this.#closed = true;
    const opening = this.#clientPromise;
    this.#clientPromise = undefined;
    for (const { redis } of this.#pendingCallCounts.keys()) redis.disconnect();
    opening?.then(
      ({ redis }) => redis.disconnect(),
      () => {
        // It never opened, so there is nothing to close. Its users have been told why.
      },
    );
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** The current client, or a new one if there is none or its connection was closed. */
  async #getOrOpenClient(timeoutMs: number): Promise<RedisClient> {
    for (;;) {
      if (this.#closed) throw new NoReplyError('the connection was closed');
      this.#clientPromise ??= this.#waitAllowingForDnsLookup(timeoutMs, (limitMs) =>
        openRedisClient(this.target, limitMs),
      );
      const opening = this.#clientPromise;
      const client = await opening.catch((error: unknown) => {
        if (this.#clientPromise === opening) this.#clientPromise = undefined;
        throw error;
      });
      this.#route = client.route;
      if (client.stream instanceof Socket) {
        this.#remoteAddress = client.stream.remoteAddress;
        this.#localPort = client.stream.localPort;
      }
      if (!client.stream.destroyed && !this.#retiredClients.has(client)) return client;
      if (this.#clientPromise === opening) this.#clientPromise = undefined;
    }
  }
}

/** One connection per server, kept until the routes to the server change. */
export class ConnectionPool {
  readonly #byServer = new Map<string, NodeConnection>();

  /** The server's connection. Opens a new one if its routes have changed (another address or published port). */
  connectionTo(key: string, target: ServerTarget): NodeConnection {
    const existing = this.#byServer.get(key);
    if (existing?.key === target.routesKey) return existing;
    existing?.close();
    const connection = new NodeConnection(target);
    this.#byServer.set(key, connection);
    return connection;
  }

  closeUnused(isInUse: (key: string) => boolean): void {
    for (const key of this.#byServer.keys()) if (!isInUse(key)) this.closeConnection(key);
  }

  /** Closes a server's connection, because the server stopped or must be reached differently. */
  closeConnection(key: string): void {
    this.#byServer.get(key)?.close();
    this.#byServer.delete(key);
  }

  closeAll(): void {
    this.closeUnused(() => false);
  }
}
