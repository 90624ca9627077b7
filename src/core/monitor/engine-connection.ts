import type { EngineEndpoint } from '../docker/endpoint';
import type { Engine } from '../docker/engine';
import { toEngineFailure } from '../docker/engine-errors';
import { type EngineEvent, watchEngineEvents } from '../docker/events';
import { Cancelled, debugOnError, Failure } from '../model/failure';
import { formatDuration } from '../model/format';
import { text } from '../model/text';
import { startTimeout, timeLimits } from '../time-limits';
import type { MonitorContext } from './monitor-context';

interface EngineConnectionOptions extends MonitorContext {
  /** Returns the engine to use. Called again for each reconnect. */
  readonly endpoint: () => Promise<EngineEndpoint>;
  /** Called when an engine has connected and is now in use; undefined when there is none. */
  readonly onEngineChange: (engine: Engine | undefined) => void;
  /** Lists everything on the engine before the connection is considered complete. */
  readonly listAll: () => Promise<void>;
  readonly onEvent: (event: EngineEvent) => void;
  readonly onLeaseEvent: () => void;
  /** Called when events begin to arrive, or arrive again. The events in between were missed. */
  readonly onEventsConnected: () => void;
}

/** How soon to retry an unreachable engine while something is being viewed, ms. */
const RECONNECT_DELAY_MS = 3000;

/** The connection to one engine. It opens on first use and is restored when lost. Its state is kept in the store. */
export class EngineConnection {
  #connecting: Promise<Engine> | undefined;
  #engine: Engine | undefined;
  #eventSubscription: { dispose(): void } | undefined;
  #retryTimer: NodeJS.Timeout | undefined;
  #endpoint: EngineEndpoint | undefined;
  #version = '';
  /** Counts calls of `close`, so that an attempt started before one does not complete after it. */
  #closeCount = 0;
  #disposed = false;

  constructor(private readonly options: EngineConnectionOptions) {}

  get engine(): Engine | undefined {
    return this.#engine;
  }

  /** Whether the next call of {@link connect} opens a connection, and so lists the engine's contents. */
  get isClosed(): boolean {
    return this.#connecting === undefined;
  }

  /** The latest endpoint, whether or not connecting succeeded. */
  get endpoint(): EngineEndpoint | undefined {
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
        this.#scheduleRetry();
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
  watchEvents(): void {
    const engine = this.#engine;
    if (!engine) return;
    const { discovery, onEvent, onLeaseEvent } = this.options;
    this.#eventSubscription?.dispose();
    const handlers = {
      onEvent,
      onLeaseVolumeCreated: onLeaseEvent,
      onConnected: () => this.#onEventsConnected(engine),
      onError: (error: unknown) => this.#onEventsError(engine, error),
    };
    this.#eventSubscription = watchEngineEvents(engine, handlers, {
      includeForeignContainers: discovery.enabled,
    });
  }

  close(): void {
    this.#closeCount++;
    clearTimeout(this.#retryTimer);
    this.#eventSubscription?.dispose();
    this.#eventSubscription = undefined;
    this.#engine?.dispose();
    this.#engine = undefined;
    this.#endpoint = undefined;
    this.#connecting = undefined;
    this.options.onEngineChange(undefined);
  }

  dispose(): void {
    this.#disposed = true;
    this.close();
  }

  async #open(): Promise<Engine> {
    const { store, onEngineChange, listAll } = this.options;
    const closeCountAtStart = this.#closeCount;
    const endpoint = await this.#findEndpoint();
    if (closeCountAtStart !== this.#closeCount) return this.#reconnectUnlessDisposed();
    this.#endpoint = endpoint;
    store.setEngineStatus({ kind: 'connecting', name: endpoint.name });
    // Loaded on first use, since loading dockerode would slow down activation.
    const { createEngineClient, pingEngine } = await import('../docker/connect-engine');
    const engine = createEngineClient(endpoint);
    const cancelWakingNotice = startTimeout(timeLimits.engineCheck, () => {
      if (!engine.isLocal || closeCountAtStart !== this.#closeCount) return;
      const delay = text(
        'Waiting up to {0} for Docker, which may be waking up…',
        formatDuration(timeLimits.engineWaking),
      );
      store.setEngineStatus({ kind: 'connecting', name: endpoint.name, delayReason: delay });
    });
    try {
      const { version } = await pingEngine(engine).finally(cancelWakingNotice);
      if (closeCountAtStart === this.#closeCount) {
        this.#engine = engine;
        this.#version = version;
        store.setEngineStatus({ kind: 'ready', name: engine.name, version });
        onEngineChange(engine);
        // Before the listing, which then also covers what happened until the events began to arrive.
        this.watchEvents();
        await listAll();
      }
    } catch (error) {
      engine.dispose();
      if (closeCountAtStart !== this.#closeCount) return this.#reconnectUnlessDisposed();
      this.#eventSubscription?.dispose();
      this.#eventSubscription = undefined;
      this.#engine = undefined;
      onEngineChange(undefined);
      throw this.#markUnavailable(engine.name, error);
    }
    if (closeCountAtStart !== this.#closeCount) {
      engine.dispose();
      return this.#reconnectUnlessDisposed();
    }
    return engine;
  }

  /** The connection was closed while it was being opened, so a different engine may be wanted now. */
  #reconnectUnlessDisposed(): Promise<Engine> {
    return this.#disposed ? Promise.reject(new Cancelled()) : this.connect();
  }

  async #findEndpoint(): Promise<EngineEndpoint> {
    try {
      return await this.options.endpoint();
    } catch (error) {
      throw this.#markUnavailable('', error);
    }
  }

  #markUnavailable(name: string, error: unknown): Failure {
    const failure = toEngineFailure({ name }, text('The Docker engine {0} cannot be used', name), error);
    this.options.store.setEngineStatus({ kind: 'unavailable', name, failure });
    return failure;
  }

  #onEventsConnected(engine: Engine): void {
    const { store, onEventsConnected } = this.options;
    if (store.engineStatus.kind !== 'ready')
      store.setEngineStatus({ kind: 'ready', name: engine.name, version: this.#version });
    onEventsConnected();
  }

  #onEventsError(engine: Engine, error: unknown): void {
    // The missing events only revealed the problem. Users need to know that the engine is unavailable, and why.
    const cause = error instanceof Failure ? (error.cause ?? error) : error;
    const failure = toEngineFailure(
      engine,
      text('The Docker engine {0} is not responding', engine.name),
      cause,
    );
    this.options.log.warn(failure.message);
    this.options.store.setEngineStatus({ kind: 'unavailable', name: engine.name, failure });
  }

  #scheduleRetry(): void {
    clearTimeout(this.#retryTimer);
    if (this.#disposed || !this.options.viewers.hasAny) return;
    this.#retryTimer = setTimeout(() => {
      if (!this.#connecting) this.connect().catch(debugOnError(this.options.log, 'engine'));
    }, RECONNECT_DELAY_MS);
  }
}
