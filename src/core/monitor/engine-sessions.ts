import { TimelineVolumes } from '../activity/timeline-volumes';
import { Timelines } from '../activity/timelines';
import type { TopologySnapshot } from '../model/snapshot';
import type { EngineMonitor } from './engine-monitor';
import { ReplicationHistory } from './history/history-recorder';
import type { Diagnoser, TopologySource } from './roles';
import type { StoreChange } from './store';

/** What a session needs of the features. src/features.ts hands it in. */
export interface SessionFeatures {
  createDiagnoser(source: TopologySource, isMoving?: (topologyId: string) => boolean): Diagnoser;
  /** Ticks the last step of each exercise, and writes the progress to the engine. */
  keepExercises(monitor: EngineMonitor, diagnostics: Diagnoser): Ending & { flush(): Promise<void> };
  /** Gives the live count of a replaced master's writes what happened before polling began. @returns what ends that */
  keepCounting(monitor: EngineMonitor): () => void;
}

interface SessionOptions<Source> {
  readonly monitor: Source;
  /** How often to poll nodes that are being viewed, ms. */
  readonly intervalMs: () => number;
  /** Whether this window is moving a topology's slots. */
  readonly isMoving?: (topologyId: string) => boolean;
}

/** A source of topologies in this window: its monitor, and the histories and findings of its topologies. */
export class Session<Source extends TopologySource = TopologySource> {
  readonly monitor: Source;
  readonly history: ReplicationHistory;
  readonly timeline: Timelines;
  readonly diagnostics: Diagnoser;

  constructor({ monitor, intervalMs, isMoving }: SessionOptions<Source>, features: SessionFeatures) {
    this.monitor = monitor;
    this.history = new ReplicationHistory(monitor.store, monitor.now, intervalMs);
    this.timeline = new Timelines(monitor);
    this.diagnostics = features.createDiagnoser(monitor, isMoving);
  }

  dispose(): void {
    this.timeline.dispose();
    this.history.dispose();
    this.diagnostics.dispose();
    this.monitor.dispose();
  }
}

interface EngineSessionOptions extends SessionOptions<EngineMonitor> {
  /** The context or address from the settings; undefined for the current engine. */
  readonly asked: string | undefined;
}

/** The session of an engine, which also keeps timelines and the progress of exercises there. */
export class EngineSession extends Session<EngineMonitor> {
  /**
   * Identifies the engine's row in the tree and its session in commands. This is not the engine's id, as the session
   * may switch to another engine.
   */
  readonly id: string;
  readonly asked: string | undefined;
  readonly #timelineVolumes: TimelineVolumes;
  readonly #exercises: ReturnType<SessionFeatures['keepExercises']>;
  readonly #stopCounting: () => void;

  constructor(options: EngineSessionOptions, features: SessionFeatures) {
    super(options, features);
    this.id = `engine:${options.asked ?? ''}`;
    this.asked = options.asked;
    this.#timelineVolumes = new TimelineVolumes(this.monitor, this.timeline);
    this.#exercises = features.keepExercises(this.monitor, this.diagnostics);
    this.#stopCounting = features.keepCounting(this.monitor);
  }

  /** The engine's display name, or the requested context or address until it is known. */
  get name(): string {
    const { engine } = this.monitor.store;
    return (engine.kind === 'idle' ? '' : engine.name) || (this.asked ?? '');
  }

  /** Writes the timelines and the progress of exercises to the engine. Call before the process ends. */
  async flush(): Promise<void> {
    await this.timeline.dated();
    await Promise.all([this.#timelineVolumes.flush(), this.#exercises.flush()]);
  }

  override dispose(): void {
    this.#timelineVolumes.dispose();
    this.#exercises.dispose();
    this.#stopCounting();
    super.dispose();
  }
}

export interface TopologyLocation {
  readonly session: EngineSession;
  readonly topology: TopologySnapshot;
}

export interface Ending {
  dispose(): void;
}

/** One object for each session, created and disposed along with that session. */
export interface PerSession<T> extends Ending {
  readonly bySession: ReadonlyMap<Session, T>;
}

interface Attachment {
  readonly attach: (session: Session) => Ending;
  readonly ends: Map<Session, Ending>;
}

/** The engines in this window: the current one first, followed by the additional ones from the settings. */
export class EngineSessions {
  readonly #attached = new Set<Attachment>();
  #all: readonly EngineSession[];
  #addresses: Session | undefined;

  /** @param make creates a session for a context or address, or for the current engine if undefined */
  constructor(private readonly make: (asked: string | undefined) => EngineSession) {
    this.#all = [make(undefined)];
  }

  get all(): readonly EngineSession[] {
    return this.#all;
  }

  /** The servers that are watched by address. They are not among {@link all}: nothing can be created or changed there. */
  get addresses(): Session | undefined {
    return this.#addresses;
  }

  /** The engines, and the servers that are watched by address. */
  get shown(): readonly Session[] {
    return this.#addresses ? [...this.#all, this.#addresses] : this.#all;
  }

  showAddresses(session: Session): void {
    this.#addresses = session;
    for (const one of this.#attached) this.#attach(one);
  }

  /** The current engine's session, which always exists. */
  get main(): EngineSession {
    const [main] = this.#all;
    if (!main) throw new Error('there is no session');
    return main;
  }

  get several(): boolean {
    return this.#all.length > 1;
  }

  /** Adds and removes sessions so that the additional engines match the given ones. */
  fit(asked: readonly string[]): void {
    const present = new Map(this.#all.map((session) => [session.asked, session]));
    const wanted = [undefined, ...new Set(asked)];
    const gone = this.#all.filter((session) => !wanted.includes(session.asked));
    this.#all = wanted.map((one) => present.get(one) ?? this.make(one));
    for (const session of gone) {
      for (const { ends } of this.#attached) {
        ends.get(session)?.dispose();
        ends.delete(session);
      }
      session.dispose();
    }
    for (const one of this.#attached) this.#attach(one);
  }

  /** Like {@link eachShown}, for engines only. */
  each(attach: (session: EngineSession) => Ending): Ending {
    return this.eachShown((session) =>
      session instanceof EngineSession ? attach(session) : { dispose() {} },
    );
  }

  /** Runs `attach` for every session, including ones added later, and disposes its result when the session is removed. */
  eachShown<T extends Ending>(attach: (session: Session) => T): PerSession<T> {
    const one = { attach, ends: new Map<Session, T>() };
    this.#attached.add(one);
    this.#attach(one);
    return {
      bySession: one.ends,
      dispose: () => {
        this.#attached.delete(one);
        for (const end of one.ends.values()) end.dispose();
        one.ends.clear();
      },
    };
  }

  /** An engine's topologies. If two sessions reach the same engine, only the first one has them. */
  topologiesOf(session: Session): readonly TopologySnapshot[] {
    const { topologies } = session.monitor.store;
    if (!(session instanceof EngineSession)) return topologies;
    const before = this.#all
      .slice(0, this.#all.indexOf(session))
      .flatMap((one) => one.monitor.store.topologies);
    if (before.length === 0) return topologies;
    const ids = new Set(before.map(({ id }) => id));
    // Container ids are random, so a shared container means that it is the same engine.
    const containers = new Set(before.flatMap(({ nodes }) => nodes.map(({ container }) => container?.id)));
    return topologies.filter(
      ({ id, nodes }) => !ids.has(id) && !nodes.some((n) => n.container && containers.has(n.container.id)),
    );
  }

  /** The topologies on all engines. */
  get topologies(): readonly TopologyLocation[] {
    return this.#all.flatMap((session) =>
      this.topologiesOf(session).map((topology) => ({ session, topology })),
    );
  }

  /** The engine that a tree row belongs to, given the id of an engine, topology, node, or group. */
  of(id: unknown): EngineSession | undefined {
    if (typeof id !== 'string') return undefined;
    const [owner = ''] = id.split('#');
    return this.#all.find((session) => {
      const { store } = session.monitor;
      return session.id === owner || store.get(owner) || store.findNode(id) || store.findJoining(id);
    });
  }

  /** The session of the servers that are watched by address or in Kubernetes, if the topology or node with this id is among them. */
  byAddress(id: unknown): Session | undefined {
    return typeof id === 'string' && /^(address|kubernetes):/.test(id) ? this.#addresses : undefined;
  }

  /** Reports every change in any engine's store. Called without a change when an engine is added or removed. */
  subscribe(listener: (change?: StoreChange) => void): () => void {
    let telling = false;
    const each = this.eachShown(({ monitor }) => {
      const end = monitor.store.subscribe(listener);
      if (telling) listener();
      return {
        dispose: () => {
          end();
          if (telling) listener();
        },
      };
    });
    telling = true;
    return () => {
      telling = false;
      each.dispose();
    };
  }

  dispose(): void {
    for (const session of this.shown) session.dispose();
  }

  #attach({ attach, ends }: Attachment): void {
    for (const session of this.shown) if (!ends.has(session)) ends.set(session, attach(session));
  }
}
