import { randomBytes } from 'node:crypto';
import { readLogTail } from '../docker/containers/logs';
import type { Engine } from '../docker/engine';
import type { EngineEvent } from '../docker/events';
import { MAX_LOG_LINES, parseLog } from '../logs/parse-log';
import { debugOf, errorMessage, warnOf } from '../model/failure';
import { topologyHealth } from '../model/health/topology-health';
import { type DataLoss, isNothing } from '../model/losses/data-loss';
import type { LogEntry } from '../model/observed/evidence';
import { fieldsOf } from '../model/parse/sentinel';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { getOrCreate } from '../model/util/collections';
import { Emitter } from '../model/util/emitter';
import type { TopologySource } from '../monitor/roles';
import type { StoreChange } from '../monitor/store';
import { ChangeDetector } from './change-detector';
import { ContainerNodes } from './container-nodes';
import { Debouncer } from './debouncer';
import type { TimelineChange, TimelineEntry } from './entry';
import { UNDER_WAY } from './grouped-events';
import type { KeptEntry } from './kept-entry';
import { LogTimes } from './log-times';
import type { LossRecorder } from './loss-recorder';
import type { LossSource } from './loss-source';
import type { SentinelSource, SentinelSubscriptions } from './sentinel-subscriptions';
import { ServerClock } from './server-clock';
import { KEPT_MS, MAX_ENTRIES, Timeline } from './timeline';
import { aboutContainer, engineTimelineEvent, isOver, type TimelineEvent } from './timeline-event';

type Rules = typeof import('./timeline-rules');

/** Where timelines get their data. */
interface TimelineSource
  extends SentinelSource,
    Pick<LossSource, 'connectionTo'>,
    Pick<TopologySource, 'onAttention' | 'askAll'> {
  /** Only an engine has logs and events. */
  connect?(): Promise<Engine>;
  onEvent?(listener: (event: EngineEvent) => void): () => void;
}

/** An event reported by one of our own operations. With a `part`, it is a step of a failover, or its result. */
type OperationEvent = Partial<Pick<TimelineEvent, 'at'>> &
  Pick<TimelineEvent, 'severity' | 'what' | 'nodes' | 'part' | 'drill' | 'programs' | 'moves' | 'topic'>;

/**
 * An operation that takes some time, and its effects on its nodes' containers. The engine's events for those become
 * steps of the operation.
 */
export type OperationStart = Required<Pick<TimelineEvent, 'what' | 'nodes' | 'gathers'>> &
  Pick<TimelineEvent, 'topic'>;

/** How long a server may take to exit after a signal, ms. */
const ENDING_MS = 10_000;

/** Sentinels notice a restart within this time, as they ask each server every 10 s. ms */
const NOTICED_MS = 30_000;

/** How long a topology has to be healthy and quiet before no report of a recovery is expected any more, ms. */
const CALM_MS = 2000;

/** The time in an engine's event is at most this far from ours, ms. */
const ENGINE_CLOCK_MS = 3000;

/** No message is on its way for longer. An older line is of one that was missed while we were disconnected. ms */
const HEARD_MS = 60_000;

/** Events wait no longer than this for a log, ms. */
const LOG_MS = 10_000;

/** Maximum number of timelines to keep, as topologies come and go. */
const MAX_TOPOLOGIES = 100;

/**
 * What happened to each topology, from the events of the engine and the sentinels, and from changes in the nodes'
 * answers.
 */
export class Timelines {
  readonly #timelines = new Map<string, Timeline>();
  readonly #sightings = new Map<string, ChangeDetector>();
  readonly #containerNodes: ContainerNodes;
  readonly #changed = new Emitter<string>();
  /** Reports the id of a topology whose timeline changed. */
  readonly onChange = this.#changed.subscribe;
  /** By the name of the machine; the empty one for an engine on a single machine. */
  readonly #clocks = new Map<string, ServerClock>();
  readonly #logTimes = new LogTimes(
    (nodeId) => this.#logOf(nodeId),
    (id, events) => this.#add(id, events),
    (id) => ({
      latest: () => this.source.store.get(id),
      settingOf: (nodeId, name) => this.#settingOf(nodeId, name),
    }),
  );
  /** Since when each healthy topology has had no event. Infinity once its entries have been closed. */
  readonly #calmSince = new Map<string, number>();
  readonly #lossRecorders = new Map<string, Promise<LossRecorder>>();
  /** Joins what other processes have stored. Whoever stores the timelines sets it. Never rejects. */
  readStored: () => Promise<void> = async () => {};
  #sentinels: SentinelSubscriptions | undefined;
  #isDisposed = false;
  readonly #nudges: Debouncer;
  readonly #unsubscribe: readonly (() => void)[];
  readonly #origin = `.${randomBytes(4).toString('hex')}`;
  #operations = 0;
  #rules: Promise<Rules> | undefined;

  constructor(private readonly source: TimelineSource) {
    this.#containerNodes = new ContainerNodes(source.store);
    this.#nudges = new Debouncer((id) => {
      source.askAll(id).catch(debugOf(source.log, 'ask after an event'));
    });
    this.#unsubscribe = [
      source.store.subscribe((change) => this.#saw(change)),
      source.store.onLoss(({ topology: { id, shape }, loss }) => {
        const wasRequested = shape === 'sentinel' && this.#timeline(id).wasRequested(loss.node);
        this.#withRecorder(id, (recorder) =>
          recorder.addPolled(loss.kind === 'discarded' ? { ...loss, wasRequested } : loss),
        );
      }),
      source.onEvent?.((event) => this.#happened(event)) ?? (() => {}),
      source.onAttention(() => this.#listen()),
    ];
  }

  /** Increases with every change to a topology's timeline. */
  revision(topologyId: string): number {
    return this.#timelines.get(topologyId)?.revision ?? 0;
  }

  /** The latest entries, in chronological order. */
  latest(topologyId: string, most: number): readonly TimelineEntry[] {
    return this.#timelines.get(topologyId)?.latest(most) ?? [];
  }

  since(topologyId: string, revision: number): TimelineChange {
    return this.#timelines.get(topologyId)?.since(revision) ?? { changed: [], removed: [] };
  }

  get topologies(): readonly string[] {
    return [...this.#timelines.keys()];
  }

  /** Adds an event reported by an operation. */
  note(topologyId: string, { at = this.source.now(), ...said }: OperationEvent): void {
    const about = `operation ${++this.#operations}`;
    this.#add(topologyId, [{ ...said, at, kind: 'operation', about, state: 'told' }]);
    if (said.drill) this.#withRecorder(topologyId, (recorder) => recorder.enterAll());
  }

  /** Adds an entry for an operation that is starting. @returns a function that records the result in the same entry */
  begin(
    topologyId: string,
    begun: OperationStart,
  ): (ended: Pick<TimelineEvent, 'severity' | 'what' | 'moves'>) => void {
    const about = `operation ${++this.#operations}`;
    const note = { ...begun, at: this.source.now(), kind: 'operation', about, severity: 'info' } as const;
    this.#add(topologyId, [{ ...note, state: UNDER_WAY }]);
    return (ended) => {
      const told = { ...note, ...ended, at: this.source.now(), state: 'told', insteadOf: [UNDER_WAY] };
      this.#add(topologyId, [told]);
    };
  }

  /**
   * Asks the servers and the backups what has been lost, and enters it. The nodes should just have been queried.
   * @returns the entries of all losses, oldest first, also those that are dismissed
   */
  async findLosses(topologyId: string): Promise<TimelineEntry[]> {
    await (await this.#recorderOf(topologyId)).search();
    return this.latest(topologyId, MAX_ENTRIES).filter(
      ({ loss, lostData }) => loss && !(lostData && isNothing(lostData)),
    );
  }

  /** Enters a loss that only an operation knows of, or its proof that a replaced master had no writes of its own. */
  async addLoss(topologyId: string, loss: DataLoss): Promise<void> {
    (await this.#recorderOf(topologyId)).add(loss);
  }

  /** Ends the naming of these losses, in all windows and commands. */
  dismiss(topologyId: string, ids: readonly string[]): void {
    this.#timelines.get(topologyId)?.dismiss(ids);
    this.#changed.emit(topologyId);
  }

  /** Resolves when all that has been observed is in the timelines. */
  async dated(): Promise<void> {
    await Promise.all([
      this.#logTimes.idle(),
      ...this.#lossRecorders.values().map(async (recorder) => (await recorder).idle),
    ]);
  }

  /** What to keep of a topology's timeline for other windows and later sessions. */
  kept(topologyId: string): readonly KeptEntry[] {
    return this.#timelines.get(topologyId)?.kept() ?? [];
  }

  /** Adds what other windows and earlier sessions have kept. */
  join(topologyId: string, entries: readonly KeptEntry[]): void {
    const recent = entries.filter(
      ({ entry }) => entry.drill || entry.loss || this.source.now() - entry.at <= KEPT_MS,
    );
    if (recent.length === 0) return;
    if (!this.#timeline(topologyId).join(recent)) return;
    this.#calmSince.delete(topologyId);
    this.#changed.emit(topologyId);
  }

  dispose(): void {
    for (const end of this.#unsubscribe) end();
    this.#isDisposed = true;
    this.#sentinels?.dispose();
    this.#nudges.dispose();
    this.#changed.dispose();
  }

  #saw(change: StoreChange): void {
    if (change.kind === 'engine') {
      if (this.source.store.engine.kind === 'connecting') this.#clocks.clear();
      return;
    }
    if (change.kind === 'list') this.#listed();
    const seen = change.kind === 'list' ? this.source.store.topologies : [this.source.store.get(change.id)];
    for (const topology of seen) {
      if (!topology) continue;
      if (topology.state === 'creating') {
        // During creation, everything changes constantly. The entry for the creation itself is enough.
        this.#sightings.set(topology.id, new ChangeDetector(this.source.now()));
        continue;
      }
      const isDown = (id: string) => this.#isDown(topology.id, id);
      const sightings = getOrCreate(this.#sightings, topology.id, () => new ChangeDetector());
      const events = topology.nodes
        .filter(({ id }) => change.kind === 'list' || change.nodes.includes(id))
        .flatMap((node) => sightings.see(topology, node, this.#answeredAt(node), isDown));
      this.#observe(topology.id, events);
      if (change.kind === 'list') continue;
      this.#closeIfCalm(topology);
      if (this.source.isLookedAt(topology.id))
        this.#withRecorder(topology.id, (recorder) => recorder.onPoll(topology));
    }
  }

  #recorderOf(topologyId: string): Promise<LossRecorder> {
    return getOrCreate(this.#lossRecorders, topologyId, async () => {
      this.#rules ??= import('./timeline-rules');
      return new (await this.#rules).LossRecorder(topologyId, this.source, this);
    });
  }

  #withRecorder(topologyId: string, use: (recorder: LossRecorder) => void): void {
    this.#recorderOf(topologyId).then(use).catch(warnOf(this.source.log, 'looking for lost writes'));
  }

  #clockOf({ container }: NodeSnapshot): ServerClock | undefined {
    return container && this.#clocks.get(container.machine ?? '');
  }

  /** When a node gave its answer, which on a busy machine is long before we have read it. ms since 1970 */
  #answeredAt({ answer, container }: NodeSnapshot): number {
    if (!container || !('server' in answer) || !answer.server.time) return this.source.now();
    const clock = getOrCreate(this.#clocks, container.machine ?? '', () => new ServerClock());
    clock.compare(answer.server.time, answer.at - answer.tookMs, answer.at);
    return clock.ours(answer.server.time);
  }

  async #logOf(nodeId: string): Promise<LogEntry[] | undefined> {
    const { node } = this.source.store.findNode(nodeId) ?? {};
    const clock = node && this.#clockOf(node);
    if (!node?.container || !clock) return undefined;
    try {
      const engine = await this.source.connect?.();
      const log =
        engine && (await readLogTail(engine, node.container.id, MAX_LOG_LINES, AbortSignal.timeout(LOG_MS)));
      const lines = parseLog(log ?? '').flatMap((line) =>
        line.at ? { ...line, at: clock.ours(line.at) } : [],
      );
      return lines.length > 0 ? lines : undefined;
    } catch (error) {
      this.source.log.debug(`times in the log of ${node.name}: ${errorMessage(error)}`);
      return undefined;
    }
  }

  async #settingOf(nodeId: string, name: string): Promise<string | undefined> {
    try {
      const connection = await this.source.connectionTo?.(nodeId);
      return fieldsOf(await connection?.run(['CONFIG', 'GET', name]))?.get(name);
    } catch (error) {
      this.source.log.debug(`${name} of ${nodeId}: ${errorMessage(error)}`);
      return undefined;
    }
  }

  #closeIfCalm(topology: TopologySnapshot): void {
    const { id } = topology;
    const timeline = this.#timelines.get(id);
    const { now } = this.source;
    if (!timeline || this.#calmSince.get(id) === Number.POSITIVE_INFINITY) return;
    const isUpToDate = this.source.isLookedAt(id) && !this.#logTimes.isBusy(id);
    if (!isUpToDate || topologyHealth(topology).level !== 'ok') {
      this.#calmSince.delete(id);
      return;
    }
    const at = now();
    if (at - getOrCreate(this.#calmSince, id, now) < CALM_MS) return;
    this.#calmSince.set(id, Number.POSITIVE_INFINITY);
    const { revision } = timeline;
    this.#withRules(({ troublesOver }) => {
      if (timeline.revision !== revision) return;
      timeline.close(troublesOver(topology, at));
      if (timeline.revision !== revision) this.#changed.emit(id);
    });
  }

  /** Loads what only a topology that is being viewed needs. Calls run in their order. */
  #withRules(use: (rules: Rules) => void): void {
    this.#rules ??= import('./timeline-rules');
    this.#rules.then(use).catch(warnOf(this.source.log, 'activity'));
  }

  /** Subscribes to the sentinels that are being viewed. */
  #listen(): void {
    const source = this.source;
    if (this.#sentinels) this.#sentinels.fit();
    else if (source.store.topologies.some(({ id, shape }) => shape === 'sentinel' && source.isLookedAt(id)))
      this.#withRules(({ SentinelSubscriptions: Subscriptions }) => {
        if (this.#isDisposed) return;
        this.#sentinels ??= new Subscriptions(source, (...message) => this.#heard(...message));
        this.#sentinels.fit();
      });
  }

  #listed(): void {
    const { store, now } = this.source;
    this.#listen();
    for (const [id, sightings] of this.#sightings) {
      const present = store.get(id);
      if (present) sightings.keepOnly(new Set(present.nodes.map((n) => n.id)));
      else this.#sightings.delete(id);
    }
    for (const id of this.#lossRecorders.keys()) if (!store.get(id)) this.#lossRecorders.delete(id);
    for (const [id, timeline] of this.#timelines) {
      const [newest] = timeline.latest(1);
      if (!store.get(id) && (!newest || now() - newest.at > KEPT_MS)) this.#forget(id);
    }
  }

  #happened(event: EngineEvent): void {
    for (const { topologyId, node } of this.#containerNodes.nodesOf(event)) {
      const before = this.#timelines.get(topologyId)?.lastOf(aboutContainer(node.id));
      const at = this.#happenedAt(event, node);
      // A busy engine takes seconds to notice that a killed server has exited.
      const isKilled = event.exitCode === 137 && before?.state === 'signalled' && at - before.at < ENDING_MS;
      const note = engineTimelineEvent({ ...event, at: isKilled ? before.at : at }, node, before?.state);
      if (note) this.#add(topologyId, [{ ...note, isExact: true }]);
    }
  }

  /** The servers' answers tell their clock far better than the engine does, unless it has jumped since the last. */
  #happenedAt({ at, time }: EngineEvent, node: NodeSnapshot): number {
    const exact = (time && this.#clockOf(node)?.ours(time)) || at;
    return Math.min(Math.abs(exact - at) <= ENGINE_CLOCK_MS ? exact : at, this.source.now());
  }

  /** Whether the engine reported that a node's server exited or was just sent a signal. */
  #isDown(topologyId: string, nodeId: string): boolean {
    const last = this.#timelines.get(topologyId)?.lastOf(aboutContainer(nodeId));
    return isOver(last?.state) || (last?.state === 'signalled' && this.source.now() - last.at < ENDING_MS);
  }

  /** Sentinels also take back a suspicion when down-after-milliseconds is raised, as it is before a node starts. */
  #isFalseRecovery(topologyId: string, { kind, state, at, nodes: [id = ''] }: TimelineEvent): boolean {
    if (kind !== 'sentinel' || state !== 'up') return false;
    const last = this.#timelines.get(topologyId)?.lastOf(aboutContainer(id));
    if (!last) return (this.source.store.findNode(id)?.node.container?.state ?? 'running') !== 'running';
    return isOver(last.state) || last.state === 'paused' ? at > last.at : at < last.at - CALM_MS;
  }

  #hasJustStarted(topologyId: string, nodeId: string): boolean {
    const last = this.#timelines.get(topologyId)?.lastOf(aboutContainer(nodeId));
    return last?.happening === 'start' && this.source.now() - last.at < NOTICED_MS;
  }

  #heard(sentinelId: string, channel: string, payload: string, since: number): void {
    const found = this.source.store.findNode(sentinelId);
    if (!found || found.topology.state === 'creating') return;
    const { topology, node } = found;
    const now = this.source.now();
    this.#withRules(({ sentinelTimelineEvent }) => {
      const note = sentinelTimelineEvent(topology, node, channel, payload, now);
      const isKnown =
        channel === '+reboot' && note?.nodes.some((id) => this.#hasJustStarted(topology.id, id));
      const logged = {
        node: sentinelId,
        line: `${channel} ${payload}`,
        since: Math.max(since, now - HEARD_MS),
      };
      if (note && !isKnown) this.#observe(topology.id, [{ ...note, logged }]);
    });
    // Query the nodes right away, so that a promotion shows up immediately.
    this.#nudges.nudge(topology.id, now);
  }

  /** Adds what servers have said, once their logs have told when it happened. */
  #observe(topologyId: string, events: readonly TimelineEvent[]): void {
    const hasLogs = this.source.connect !== undefined && events.some(({ logged }) => logged);
    const isBehindOthers = events.length > 0 && this.#logTimes.isBusy(topologyId);
    if (hasLogs || isBehindOthers || events.some(({ explain }) => explain))
      this.#logTimes.add(topologyId, events);
    else this.#add(topologyId, events);
  }

  #add(topologyId: string, events: readonly TimelineEvent[]): void {
    if (events.length === 0) return;
    this.#calmSince.delete(topologyId);
    const timeline = this.#timeline(topologyId);
    for (const note of events) if (!this.#isFalseRecovery(topologyId, note)) timeline.add(note);
    this.#changed.emit(topologyId);
  }

  #timeline(topologyId: string): Timeline {
    return getOrCreate(this.#timelines, topologyId, () => {
      const [oldest] = this.#timelines.keys();
      if (this.#timelines.size >= MAX_TOPOLOGIES && oldest !== undefined) this.#forget(oldest);
      return new Timeline(this.#origin);
    });
  }

  #forget(topologyId: string): void {
    this.#timelines.delete(topologyId);
    this.#sightings.delete(topologyId);
    this.#calmSince.delete(topologyId);
    this.#nudges.forget(topologyId);
  }
}
