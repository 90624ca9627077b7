import { ActivityLogs } from '../activity/activity-logs';
import { ActivityVolumeStore } from '../activity/activity-volumes';
import type { TopologySnapshot } from '../model/snapshot';
import type { EngineMonitor } from '../monitor/engine-monitor';
import { ReplicationHistory } from '../monitor/history/history-recorder';
import type { Diagnoser, TopologySource } from '../monitor/monitor-interfaces';
import type { StoreChange } from '../monitor/store';

/** The functions that a session needs from later folders. src/features.ts provides them. */
export interface SessionFeatures {
  createDiagnoser(source: TopologySource, isMovingSlots?: (topologyId: string) => boolean): Diagnoser;
  /** Follows the user's progress with the topologies in manual mode, and writes it to the engine. */
  trackManualProgress(
    monitor: EngineMonitor,
    diagnostics: Diagnoser,
  ): DisposableLike & { flush(): Promise<void> };
  /**
   * Adds to the live count of a replaced master's writes those that happened before polling began.
   * @returns a function that stops this
   */
  trackLostWrites(monitor: EngineMonitor): () => void;
}

interface SessionOptions<Source> {
  readonly monitor: Source;
  /** How often to poll nodes that are being viewed, ms. */
  readonly intervalMs: () => number;
  /** Whether this window is moving a topology's slots. */
  readonly isMovingSlots?: (topologyId: string) => boolean;
}

/** A source of topologies in this window: its monitor, and the histories and findings of its topologies. */
export class MonitoringSession<Source extends TopologySource = TopologySource> {
  readonly monitor: Source;
  readonly history: ReplicationHistory;
  readonly activity: ActivityLogs;
  readonly diagnostics: Diagnoser;

  constructor({ monitor, intervalMs, isMovingSlots }: SessionOptions<Source>, features: SessionFeatures) {
    this.monitor = monitor;
    this.history = new ReplicationHistory(monitor.store, monitor.now, intervalMs);
    this.activity = new ActivityLogs(monitor);
    this.diagnostics = features.createDiagnoser(monitor, isMovingSlots);
  }

  dispose(): void {
    this.activity.dispose();
    this.history.dispose();
    this.diagnostics.dispose();
    this.monitor.dispose();
  }
}

interface EngineSessionOptions extends SessionOptions<EngineMonitor> {
  /** The context or address from the settings; undefined for the current engine. */
  readonly requestedEngine: string | undefined;
}

/** The session of an engine, which also stores the activity logs and the user's progress there. */
export class EngineSession extends MonitoringSession<EngineMonitor> {
  /**
   * Identifies the engine's row in the tree and its session in commands. This is not the engine's id, as the session
   * may switch to another engine.
   */
  readonly id: string;
  readonly requestedEngine: string | undefined;
  readonly #activityVolumes: ActivityVolumeStore;
  readonly #progressWriter: ReturnType<SessionFeatures['trackManualProgress']>;
  readonly #stopTrackingLostWrites: () => void;

  constructor(options: EngineSessionOptions, features: SessionFeatures) {
    super(options, features);
    this.id = `engine:${options.requestedEngine ?? ''}`;
    this.requestedEngine = options.requestedEngine;
    this.#activityVolumes = new ActivityVolumeStore(this.monitor, this.activity);
    this.#progressWriter = features.trackManualProgress(this.monitor, this.diagnostics);
    this.#stopTrackingLostWrites = features.trackLostWrites(this.monitor);
  }

  /** The engine's display name, or the requested context or address until it is known. */
  get name(): string {
    const { engineStatus: engine } = this.monitor.store;
    return (engine.kind === 'idle' ? '' : engine.name) || (this.requestedEngine ?? '');
  }

  /** Writes the activity logs and the user's progress to the engine. Call before the process ends. */
  async flush(): Promise<void> {
    await this.activity.whenIdle();
    await Promise.all([this.#activityVolumes.flush(), this.#progressWriter.flush()]);
  }

  override dispose(): void {
    this.#activityVolumes.dispose();
    this.#progressWriter.dispose();
    this.#stopTrackingLostWrites();
    super.dispose();
  }
}

export interface TopologyInSession {
  readonly session: EngineSession;
  readonly topology: TopologySnapshot;
}

export interface DisposableLike {
  dispose(): void;
}

/** One object for each session, created and disposed along with that session. */
export interface PerSessionInstances<T> extends DisposableLike {
  readonly bySession: ReadonlyMap<MonitoringSession, T>;
}

interface SessionAttachment {
  readonly attach: (session: MonitoringSession) => DisposableLike;
  readonly disposables: Map<MonitoringSession, DisposableLike>;
}

/** The engines in this window: the current one first, followed by the additional ones from the settings. */
export class EngineSessions {
  readonly #attachments = new Set<SessionAttachment>();
  #all: readonly EngineSession[];
  #watchedAddressSession: MonitoringSession | undefined;

  /** @param createSession creates a session for a context or address, or for the current engine if undefined */
  constructor(private readonly createSession: (requestedEngine: string | undefined) => EngineSession) {
    this.#all = [createSession(undefined)];
  }

  get all(): readonly EngineSession[] {
    return this.#all;
  }

  /** The servers that are watched by address. They are not among {@link all}: nothing can be created or changed there. */
  get watchedAddressSession(): MonitoringSession | undefined {
    return this.#watchedAddressSession;
  }

  /** The engines, and the servers that are watched by address. */
  get engineAndAddressSessions(): readonly MonitoringSession[] {
    return this.#watchedAddressSession ? [...this.#all, this.#watchedAddressSession] : this.#all;
  }

  setWatchedAddressSession(session: MonitoringSession): void {
    this.#watchedAddressSession = session;
    for (const attachment of this.#attachments) this.#attach(attachment);
  }

  /** The current engine's session, which always exists. */
  get main(): EngineSession {
    const [main] = this.#all;
    if (!main) throw new Error('there is no session');
    return main;
  }

  get hasSeveralEngines(): boolean {
    return this.#all.length > 1;
  }

  /** Adds and removes sessions so that the additional engines match the given ones. */
  setAdditionalEngines(requestedEngines: readonly string[]): void {
    const existingSessions = new Map(this.#all.map((session) => [session.requestedEngine, session]));
    const wantedEngines = [undefined, ...new Set(requestedEngines)];
    const removedSessions = this.#all.filter((session) => !wantedEngines.includes(session.requestedEngine));
    this.#all = wantedEngines.map((one) => existingSessions.get(one) ?? this.createSession(one));
    for (const session of removedSessions) {
      for (const { disposables } of this.#attachments) {
        disposables.get(session)?.dispose();
        disposables.delete(session);
      }
      session.dispose();
    }
    for (const attachment of this.#attachments) this.#attach(attachment);
  }

  /** Like {@link attachToAll}, for engines only. */
  attachToEngines(attach: (session: EngineSession) => DisposableLike): DisposableLike {
    return this.attachToAll((session) =>
      session instanceof EngineSession ? attach(session) : { dispose() {} },
    );
  }

  /** Runs `attach` for every session, including ones added later, and disposes its result when the session is removed. */
  attachToAll<T extends DisposableLike>(attach: (session: MonitoringSession) => T): PerSessionInstances<T> {
    const attachment = { attach, disposables: new Map<MonitoringSession, T>() };
    this.#attachments.add(attachment);
    this.#attach(attachment);
    return {
      bySession: attachment.disposables,
      dispose: () => {
        this.#attachments.delete(attachment);
        for (const disposable of attachment.disposables.values()) disposable.dispose();
        attachment.disposables.clear();
      },
    };
  }

  /** An engine's topologies. If two sessions reach the same engine, only the first one has them. */
  topologiesOf(session: MonitoringSession): readonly TopologySnapshot[] {
    const { topologies } = session.monitor.store;
    if (!(session instanceof EngineSession)) return topologies;
    const earlierTopologies = this.#all
      .slice(0, this.#all.indexOf(session))
      .flatMap((one) => one.monitor.store.topologies);
    if (earlierTopologies.length === 0) return topologies;
    const ids = new Set(earlierTopologies.map(({ id }) => id));
    // Container ids are random, so a shared container means that it is the same engine.
    const containers = new Set(
      earlierTopologies.flatMap(({ nodes }) => nodes.map(({ container }) => container?.id)),
    );
    return topologies.filter(
      ({ id, nodes }) => !ids.has(id) && !nodes.some((n) => n.container && containers.has(n.container.id)),
    );
  }

  /** The topologies on all engines. */
  get topologies(): readonly TopologyInSession[] {
    return this.#all.flatMap((session) =>
      this.topologiesOf(session).map((topology) => ({ session, topology })),
    );
  }

  /** The engine that a tree row belongs to, given the id of an engine, topology, node, or group. */
  sessionOf(id: unknown): EngineSession | undefined {
    if (typeof id !== 'string') return undefined;
    const [ownerId = ''] = id.split('#');
    return this.#all.find((session) => {
      const { store } = session.monitor;
      return session.id === ownerId || store.get(ownerId) || store.findNode(id) || store.findJoiningNode(id);
    });
  }

  /** The session of the servers that are watched by address or in Kubernetes, if the topology or node with this id is among them. */
  watchedAddressSessionOf(id: unknown): MonitoringSession | undefined {
    return typeof id === 'string' && /^(address|kubernetes):/.test(id)
      ? this.#watchedAddressSession
      : undefined;
  }

  /** Reports every change in any engine's store. Called without a change when an engine is added or removed. */
  subscribe(listener: (change?: StoreChange) => void): () => void {
    let isNotifying = false;
    const subscriptions = this.attachToAll(({ monitor }) => {
      const unsubscribe = monitor.store.subscribe(listener);
      if (isNotifying) listener();
      return {
        dispose: () => {
          unsubscribe();
          if (isNotifying) listener();
        },
      };
    });
    isNotifying = true;
    return () => {
      isNotifying = false;
      subscriptions.dispose();
    };
  }

  dispose(): void {
    for (const session of this.engineAndAddressSessions) session.dispose();
  }

  #attach({ attach, disposables }: SessionAttachment): void {
    for (const session of this.engineAndAddressSessions)
      if (!disposables.has(session)) disposables.set(session, attach(session));
  }
}
