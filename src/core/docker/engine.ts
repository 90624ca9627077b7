import { Agent, type AgentOptions, type ClientRequestArgs, get, type IncomingHttpHeaders } from 'node:http';
import { addAbortSignal, type Duplex, Readable } from 'node:stream';
import { inspect } from 'node:util';
import type Dockerode from 'dockerode';
import { Cancelled, Failure, throwIfCancelled } from '../model/failure';
import type { SwarmMachineInfo } from '../model/machines';
import type { UnreachableMachine } from '../model/snapshot';
import { type Text, text } from '../model/text';
import { Emitter } from '../model/util/emitter';
import { startTimeout, timeLimits } from '../time-limits';
import type { EngineEndpoint } from './endpoint';
import { isConnectionClosedError, toEngineFailure } from './engine-errors';

/** How to open connections to an engine. */
export interface EngineTransport {
  /** If it returns a promise, the connection is open when it resolves. */
  connect(): Duplex | Promise<Duplex>;
  /** Called when the engine does not reply: discards whatever the connections share, so that it is created anew. */
  discardSharedState?(): void;
  /** Why a connection broke, if the route knows more than that it closed. */
  findDisconnectReason?(error: unknown): Promise<unknown>;
}

/**
 * Our connections choose their own server name. To work one out, an agent would spend 12 ms on compiling Node's pattern
 * for IPv6.
 */
const NO_SERVER_NAME = { servername: '' } as AgentOptions;

/** All connections to one engine, including exec streams, which Node's agent no longer tracks. */
export class EngineAgent extends Agent {
  readonly #transport: EngineTransport;
  readonly #openConnections = new Set<Duplex>();
  /** The error that broke the most recent connection; cleared when a new one opens. */
  #lastError: Error | undefined;
  /** Has a single connection, used only for pings. */
  readonly #pingAgent = new Agent({ ...NO_SERVER_NAME, keepAlive: true, maxSockets: 1 });

  constructor(transport: EngineTransport, options?: AgentOptions) {
    super({ ...NO_SERVER_NAME, ...options });
    this.#transport = transport;
    this.#pingAgent.createConnection = (request, done) => this.createConnection(request, done);
  }

  /**
   * Checks whether the engine responds, always over the same connection. After a laptop changes networks, new
   * connections work while existing ones stay silent forever.
   * @returns the headers of the reply
   * @throws Error if there is no reply
   */
  ping(signal: AbortSignal): Promise<IncomingHttpHeaders> {
    return new Promise((resolve, reject) => {
      // VS Code's proxy support checks the socket path (connect-engine.ts).
      const requestOptions = { socketPath: '/', path: '/_ping', agent: this.#pingAgent, signal };
      get(requestOptions, (reply) => resolve(reply.resume().headers)).once('error', reject);
    });
  }

  override destroy(): void {
    this.#pingAgent.destroy();
    super.destroy();
  }

  /** Called by Node when no connection is free. */
  override createConnection(
    _request: ClientRequestArgs,
    done?: (error: Error | null, connection: Duplex) => void,
  ): Duplex | undefined {
    const fail = (error: unknown): void => done?.(error as Error, undefined as never);
    try {
      const result = this.#transport.connect();
      if (!(result instanceof Promise)) return this.#track(result);
      result.then((connection) => done?.(null, this.#track(connection)), fail);
    } catch (error) {
      // For example, unreadable certificates. When Node calls this from an event, nothing would catch the error.
      fail(error);
    }
    return undefined;
  }

  /** Closes all connections with a reason, which is reported to whoever uses them. */
  closeAllConnections(reason: Error): void {
    for (const connection of this.#openConnections) connection.destroy(reason);
    this.#transport.discardSharedState?.();
  }

  /** Why a request or stream failed. For a broken connection, Node only says that it closed. */
  async findDisconnectReason(error: unknown): Promise<unknown> {
    if (!isConnectionClosedError(error)) return error;
    const reason = this.#lastError ?? error;
    return isConnectionClosedError(reason) && this.#transport.findDisconnectReason
      ? this.#transport.findDisconnectReason(reason)
      : reason;
  }

  #track(connection: Duplex): Duplex {
    this.#lastError = undefined;
    this.#openConnections.add(connection);
    connection.on('error', (error) => {
      this.#lastError = error;
    });
    connection.once('close', () => this.#openConnections.delete(connection));
    return connection;
  }

  /**
   * docker-modem formats every request for its debug log, even if the log is off (lib/modem.js, buildRequest). With the
   * sockets of a busy agent, that took nearly all CPU time while a hundred containers were created.
   */
  [inspect.custom](): string {
    return 'Connections';
  }
}

/** The precision with which an engine's clock can be read. */
const CLOCK_TOLERANCE_MS = 2000;

/** The newest version of Docker's API whose changes we have checked is 1.55. */
const NEWEST_API_MINOR = 55;

/**
 * The version of the API to speak: the newest that both sides know. No fixed one would do, because Docker 20.10 ends at
 * 1.41 and Docker 29 begins at 1.44.
 * @param engineApiVersion from the reply to a ping. A proxy may drop it; the engine then uses its newest.
 */
function commonApiVersion(engineApiVersion: unknown): string | undefined {
  const [, minor] = /^1\.(\d+)$/.exec(String(engineApiVersion)) ?? [];
  return minor && `v1.${Math.min(Number(minor), NEWEST_API_MINOR)}`;
}

/** A Docker engine. The constructor does not connect. */
export class Engine {
  readonly id: string;
  readonly name: string;
  /** How far the engine's clock is ahead of ours, ms; 0 if no difference can be measured. */
  #clockAheadMs = 0;
  /**
   * The Docker version, such as 28.5, once the engine has shown itself to be a single Docker. Other engines only
   * imitate parts of its API.
   */
  standaloneDockerVersion: number | undefined;

  constructor(
    readonly endpoint: EngineEndpoint,
    readonly docker: Dockerode,
    /** The host where published ports are reachable from this machine. */
    readonly portHost: string,
    /**
     * Whether the engine runs on this machine. If so, its ports are this machine's, and on Linux its containers'
     * addresses may be reachable.
     */
    readonly isLocal: boolean,
    readonly connections: EngineAgent,
  ) {
    this.id = endpoint.id;
    this.name = endpoint.name;
  }

  /** The engines that it consists of: those of a Swarm's machines, or only itself. */
  get memberEngines(): readonly Engine[] {
    return [this];
  }

  protected readonly machinesChanged = new Emitter();
  /** Called when machines that were away when we connected are known to be down, or are back: see {@link memberEngines}. */
  readonly onMachinesChange = this.machinesChanged.subscribe;

  /** Where other machines reach published ports: of a Swarm, also the addresses of its machines. */
  get publishedPortHosts(): readonly string[] {
    return [this.portHost];
  }

  /** The names of a Swarm's machines that respond; empty if this engine is not a Swarm. */
  get respondingMachineNames(): readonly string[] {
    return [];
  }

  /** The other machines of that Swarm. */
  get unreachableMachines(): readonly UnreachableMachine[] {
    return [];
  }

  /** The addresses and versions of a Swarm's machines. */
  get machineFacts(): readonly SwarmMachineInfo[] {
    return [];
  }

  /** Call when nothing on a machine of a Swarm responds any more. It then counts as absent until it replies to a ping. */
  markMachineUnresponsive(_machine: string): void {}

  /**
   * Checks whether the engine responds, and updates the version of the API and the difference between the clocks.
   * @throws Error if there is no reply
   */
  async ping(signal: AbortSignal): Promise<void> {
    const headers = await this.connections.ping(signal);
    // docker-modem puts it before the path of each request. The published type lacks it.
    Object.assign(this.docker.modem, { version: commonApiVersion(headers['api-version']) });
    const aheadMs = Date.parse(headers.date ?? '') - Date.now();
    // The reply has whole seconds and takes a while to arrive, so smaller differences mean nothing.
    if (Math.abs(aheadMs - this.#clockAheadMs) > CLOCK_TOLERANCE_MS) this.#clockAheadMs = aheadMs;
  }

  /** Converts a time reported by the engine to our clock, ms since 1970. The two clocks may differ by hours. */
  toLocalTime(at: number): number {
    return at - this.#clockAheadMs;
  }

  /** The failure to show for a failed request or stream. */
  async toFailure(what: Text, error: unknown): Promise<Failure> {
    return toEngineFailure(this, what, await this.connections.findDisconnectReason(error));
  }

  /** Closes its connections, even with requests in progress. Exec streams belong to whoever opened them. */
  dispose(): void {
    this.connections.destroy();
  }
}

export interface EngineRequestOptions {
  readonly signal?: AbortSignal | undefined;
  /** ms; by default the limit for ordinary requests. For a stream, it applies only until that is open. */
  readonly timeoutMs?: number;
}

/**
 * Sends a request to an engine with a time limit and the caller's signal, and makes its errors readable.
 * `what` is the sentence shown to the user if it fails.
 * @throws Failure, or Cancelled if the caller's signal was aborted.
 */
export async function requestEngine<T>(
  engine: Engine,
  what: Text,
  run: (signal: AbortSignal) => Promise<T>,
  options: EngineRequestOptions = {},
): Promise<T> {
  try {
    return await runWithTimeout(options.timeoutMs ?? timeLimits.engine, options.signal, run);
  } catch (error) {
    if (error instanceof Cancelled || error instanceof Failure) throw error;
    throw await engine.toFailure(what, error);
  }
}

/** Like {@link requestEngine}, for a reply that is a stream. The caller's signal also ends the stream. */
export async function requestEngineStream(
  engine: Engine,
  what: Text,
  open: (signal: AbortSignal) => Promise<NodeJS.ReadableStream>,
  options: EngineRequestOptions,
): Promise<Readable> {
  const response = await requestEngine(engine, what, open, options);
  const stream = response instanceof Readable ? response : new Readable().wrap(response);
  return options.signal ? addAbortSignal(options.signal, stream) : stream;
}

/** The `what` of a failed request about the engine itself. */
export const engineNotRespondingText = ({ name }: Engine): Text =>
  text('The Docker engine "{0}" is not responding', name);

export class TimedOut extends Error {
  override readonly name = 'TimedOut';
  readonly code = 'ETIMEDOUT';
  constructor(milliseconds: number) {
    super(`no reply within ${milliseconds / 1000} s`);
  }
}

/**
 * Runs something with a time limit, or until the caller's signal is aborted. The signal passed to `run` tells it to
 * stop, but this promise settles whether or not it does. Uses its own timer because AbortSignal.timeout would also end
 * a stream that was opened in time and must stay open.
 * @throws TimedOut, Cancelled, or whatever `run` throws.
 */
export async function runWithTimeout<T>(
  milliseconds: number,
  signal: AbortSignal | undefined,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  throwIfCancelled(signal);
  const controller = new AbortController();
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const abort = (reason: Error): void => {
    reject(reason);
    controller.abort(reason);
  };
  const stopTimeout = startTimeout(milliseconds, () => abort(new TimedOut(milliseconds)));
  const onAbort = (): void => abort(new Cancelled());
  signal?.addEventListener('abort', onAbort, { once: true });
  try {
    return await Promise.race([run(controller.signal), aborted]);
  } finally {
    stopTimeout();
    signal?.removeEventListener('abort', onAbort);
  }
}

/** Whether its containers are ordinary processes of this machine. @throws Failure */
export async function isBuiltInEngine(engine: Engine): Promise<boolean> {
  const { Version } = await requestEngine(engine, engineNotRespondingText(engine), () =>
    engine.docker.version(),
  );
  return Version.endsWith('(built-in)');
}
