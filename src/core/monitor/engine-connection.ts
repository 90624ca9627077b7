import type { Endpoint } from '../docker/connection/endpoint';
import type { Engine } from '../docker/engine';
import { engineFailure } from '../docker/engine-errors';
import { type EngineEvent, watchEvents } from '../docker/events';
import { Cancelled, debugOf, Failure } from '../model/failure';
import { formatDuration } from '../model/format';
import { text } from '../model/text';
import { startTimeout, timeLimits } from '../time-limits';
import type { MonitorContext } from './monitor-context';

interface EngineLinkOptions extends MonitorContext {
  /** Returns the engine to use. Called again for each reconnect. */
  readonly endpoint: () => Promise<Endpoint>;
  /** Called when an engine has connected and is now in use; undefined when there is none. */
  readonly use: (engine: Engine | undefined) => void;
  /** Lists everything on the engine before the connection is considered complete. */
  readonly list: () => Promise<void>;
  readonly onEvent: (event: EngineEvent) => void;
  readonly onLease: () => void;
  /** Events are arriving (again). Those in between were missed. */
  readonly onEvents: () => void;
}

/** How soon to retry an unreachable engine while something is being viewed, ms. */
const RETRY_MS = 3000;

/** The connection to one engine. It opens on first use and is restored when lost. Its state is kept in the store. */
export class EngineConnection {
  #connecting: Promise<Engine> | undefined;
  #engine: Engine | undefined;
  #events: { dispose(): void } | undefined;
  #retry: NodeJS.Timeout | undefined;
  #endpoint: Endpoint | undefined;
  #version = '';
  /** Counts calls of `close`, so that an attempt started before one does not complete after it. */
  #closings = 0;
  #disposed = false;

  constructor(private readonly options: EngineLinkOptions) {}

  get engine(): Engine | undefined {
    return this.#engine;
  }

  /** Whether the next call of {@link connect} opens a connection, and so lists the engine's contents. */
  get isClosed(): boolean {
    return this.#connecting === undefined;
  }

  /** The latest endpoint, whether or not connecting succeeded. */
  get endpoint(): Endpoint | undefined {
    return this.#endpoint;
  }

  /**
   * Connects to the engine and lists its contents. Later calls return the same connection.
   * @throws Failure if the engine cannot be reached
   */
  connect(): Promise<Engine> {
    if (this.#connecting) return this.#connecting;
    const connecting = this.#open().catch((error: unknown) => {
      if (this.#connecting === connecting) {
        this.#connecting = undefined;
        this.#retryLater();
      }
      throw error;
    });
    this.#connecting = connecting;
    return connecting;
  }

  /**
   * Subscribes to container events. Includes containers that this extension did not create only if discovery is
   * enabled.
   */
  watch(): void {
    const engine = this.#engine;
    if (!engine) return;
    const { discovery, onEvent, onLease } = this.options;
    this.#events?.dispose();
    const handlers = {
      onEvent,
      onLease,
      onConnected: () => this.#onBack(engine),
      onTrouble: (error: unknown) => this.#onTrouble(engine, error),
    };
    this.#events = watchEvents(engine, handlers, { foreign: discovery.enabled });
  }

  close(): void {
    this.#closings++;
    clearTimeout(this.#retry);
    this.#events?.dispose();
    this.#events = undefined;
    this.#engine?.dispose();
    this.#engine = undefined;
    this.#endpoint = undefined;
    this.#connecting = undefined;
    this.options.use(undefined);
  }

  dispose(): void {
    this.#disposed = true;
    this.close();
  }

  async #open(): Promise<Engine> {
    const { store, use, list } = this.options;
    const began = this.#closings;
    const endpoint = await this.#findEndpoint();
    if (began !== this.#closings) return this.#anew();
    this.#endpoint = endpoint;
    store.setEngine({ kind: 'connecting', name: endpoint.name });
    // Loaded on first use, since loading dockerode would slow down activation.
    const { connectEngine, pingEngine } = await import('../docker/connection/connect-engine');
    const engine = connectEngine(endpoint);
    const stopTimer = startTimeout(timeLimits.engineCheck, () => {
      if (!engine.local || began !== this.#closings) return;
      const delay = text(
        'Waiting up to {0} for Docker, which may be waking up…',
        formatDuration(timeLimits.engineWaking),
      );
      store.setEngine({ kind: 'connecting', name: endpoint.name, delay });
    });
    try {
      const { version } = await pingEngine(engine).finally(stopTimer);
      if (began === this.#closings) {
        this.#engine = engine;
        this.#version = version;
        store.setEngine({ kind: 'ready', name: engine.name, version });
        use(engine);
        // Before the listing, which then also covers what happened until the events began to arrive.
        this.watch();
        await list();
      }
    } catch (error) {
      engine.dispose();
      if (began !== this.#closings) return this.#anew();
      this.#events?.dispose();
      this.#events = undefined;
      this.#engine = undefined;
      use(undefined);
      throw this.#unavailable(engine.name, error);
    }
    if (began !== this.#closings) {
      engine.dispose();
      return this.#anew();
    }
    return engine;
  }

  /** The connection was closed while it was being opened, so a different engine may be wanted now. */
  #anew(): Promise<Engine> {
    return this.#disposed ? Promise.reject(new Cancelled()) : this.connect();
  }

  async #findEndpoint(): Promise<Endpoint> {
    try {
      return await this.options.endpoint();
    } catch (error) {
      throw this.#unavailable('', error);
    }
  }

  #unavailable(name: string, error: unknown): Failure {
    const failure = engineFailure({ name }, text('The Docker engine {0} cannot be used', name), error);
    this.options.store.setEngine({ kind: 'unavailable', name, failure });
    return failure;
  }

  #onBack(engine: Engine): void {
    const { store, onEvents } = this.options;
    if (store.engine.kind !== 'ready')
      store.setEngine({ kind: 'ready', name: engine.name, version: this.#version });
    onEvents();
  }

  #onTrouble(engine: Engine, error: unknown): void {
    // The missing events only revealed the problem. Users need to know that the engine is unavailable, and why.
    const cause = error instanceof Failure ? (error.cause ?? error) : error;
    const failure = engineFailure(
      engine,
      text('The Docker engine {0} is not responding', engine.name),
      cause,
    );
    this.options.log.warn(failure.message);
    this.options.store.setEngine({ kind: 'unavailable', name: engine.name, failure });
  }

  #retryLater(): void {
    clearTimeout(this.#retry);
    if (this.#disposed || !this.options.viewers.areAny) return;
    this.#retry = setTimeout(() => {
      if (!this.#connecting) this.connect().catch(debugOf(this.options.log, 'engine'));
    }, RETRY_MS);
  }
}
