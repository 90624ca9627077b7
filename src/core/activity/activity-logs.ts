import { randomBytes } from 'node:crypto';
import { readLogTail } from '../docker/containers/logs';
import type { Engine } from '../docker/engine';
import type { EngineEvent } from '../docker/events';
import type { ActivityEntry, ActivityLogChange } from '../model/activity-entry';
import { debugOnError, errorMessage, warnOnError } from '../model/failure';
import { topologyHealth } from '../model/health/topology-health';
import { type DataLoss, isZeroLoss } from '../model/losses/data-loss';
import type { ServerLogEntry } from '../model/observed/evidence/log';
import { MAX_LOG_LINES, parseServerLog } from '../model/parse/parse-log';
import { flatReplyToMap } from '../model/parse/sentinel';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { getOrCreate } from '../model/util/collections';
import { Emitter } from '../model/util/emitter';
import type { TopologySource } from '../monitor/monitor-interfaces';
import type { StoreChange } from '../monitor/store';
import type { SharedActivityEntry } from '../stored/shared-entry';
import type { ActivityEvent } from './activity-event';
import { ActivityLog, MAX_ACTIVITY_ENTRIES, MAX_ACTIVITY_ENTRY_AGE_MS } from './activity-log';
import { NodeChangeDetector } from './change-detector';
import { EngineEventNodeResolver } from './container-nodes';
import { TopologyQueryDebouncer } from './debouncer';
import { containerSubjectOf, engineActivityEvent, isContainerEndedState } from './engine-events';
import { EventTimestamper } from './event-timestamper';
import { IN_PROGRESS_STATE } from './grouped-events';
import type { LossRecorder } from './loss-recorder';
import type { LossSearchSource } from './loss-source';
import type { SentinelSubscriptionSource, SentinelSubscriptions } from './sentinel-subscriptions';
import { ServerClock } from './server-clock';

type LazyActivityModule = typeof import('./activity-rules');

/** Where activity logs get their data. */
interface ActivitySource
  extends SentinelSubscriptionSource,
    Pick<LossSearchSource, 'connectionTo'>,
    Pick<TopologySource, 'onViewersChange' | 'queryNodes'> {
  /** Only an engine has logs and events. */
  connect?(): Promise<Engine>;
  onEvent?(listener: (event: EngineEvent) => void): () => void;
}

/** An event reported by one of our own operations. With a `failoverRole`, it is a step of a failover, or its result. */
type OperationEvent = Partial<Pick<ActivityEvent, 'at'>> &
  Pick<
    ActivityEvent,
    'severity' | 'what' | 'nodes' | 'failoverRole' | 'drill' | 'programs' | 'moves' | 'topic'
  >;

/**
 * An operation that takes some time, and its effects on its nodes' containers. The engine's events for those become
 * steps of the operation.
 */
export type OperationStart = Required<Pick<ActivityEvent, 'what' | 'nodes' | 'actionsShownAsSteps'>> &
  Pick<ActivityEvent, 'topic'>;

/** How long a server may take to exit after a signal. */
const EXIT_GRACE_MS = 10_000;

/** Sentinels notice a restart within this time, as they ask each server every 10 s. */
const MAX_RESTART_NOTICE_DELAY_MS = 30_000;

/** How long a topology has to be healthy and quiet before no report of a recovery is expected any more. */
const QUIET_DURATION_MS = 2000;

/** The time in an engine's event is at most this far from ours. */
const ENGINE_CLOCK_TOLERANCE_MS = 3000;

/**
 * No message takes longer than this to arrive. An older log line belongs to a message that was missed while we were
 * disconnected.
 */
const MAX_MESSAGE_AGE_MS = 60_000;

/** Events wait no longer than this for a log. */
const LOG_READ_TIMEOUT_MS = 10_000;

/** Maximum number of activity logs to keep, as topologies come and go. */
const MAX_TOPOLOGIES = 100;

/**
 * What happened to each topology, from the events of the engine and the sentinels, and from changes in the nodes'
 * answers.
 */
export class ActivityLogs {
  readonly #logs = new Map<string, ActivityLog>();
  readonly #changeDetectors = new Map<string, NodeChangeDetector>();
  readonly #containerNodes: EngineEventNodeResolver;
  readonly #changed = new Emitter<string>();
  /** Reports the id of a topology whose activity changed. */
  readonly onChange = this.#changed.subscribe;
  /** By the name of the machine; the empty one for an engine on a single machine. */
  readonly #clocks = new Map<string, ServerClock>();
  readonly #timestamper = new EventTimestamper(
    (nodeId) => this.#readLog(nodeId),
    (id, events) => this.#add(id, events),
    (id) => ({
      latestSnapshot: () => this.source.store.get(id),
      readSetting: (nodeId, name) => this.#readSetting(nodeId, name),
    }),
  );
  /** Since when each healthy topology has had no event. Infinity once its entries have been closed. */
  readonly #quietSince = new Map<string, number>();
  readonly #lossRecorders = new Map<string, Promise<LossRecorder>>();
  /** Merges what other processes have stored. Whoever stores the activity sets it. Never rejects. */
  mergeStoredEntries: () => Promise<void> = async () => {};
  #sentinelSubscriptions: SentinelSubscriptions | undefined;
  #isDisposed = false;
  readonly #queryDebouncer: TopologyQueryDebouncer;
  readonly #unsubscribe: readonly (() => void)[];
  readonly #entryIdSuffix = `.${randomBytes(4).toString('hex')}`;
  #operationCount = 0;
  #lazyModule: Promise<LazyActivityModule> | undefined;

  constructor(private readonly source: ActivitySource) {
    this.#containerNodes = new EngineEventNodeResolver(source.store);
    this.#queryDebouncer = new TopologyQueryDebouncer((id) => {
      source.queryNodes(id).catch(debugOnError(source.log, 'ask after an event'));
    });
    this.#unsubscribe = [
      source.store.subscribe((change) => this.#onStoreChange(change)),
      source.store.onDataLoss(({ topology: { id, shape }, loss }) => {
        const wasRequested = shape === 'sentinel' && this.#activityOf(id).wasFailoverRequested(loss.node);
        this.#withLossRecorder(id, (recorder) =>
          recorder.addPolledLoss(loss.kind === 'discarded' ? { ...loss, wasRequested } : loss),
        );
      }),
      source.onEvent?.((event) => this.#onEngineEvent(event)) ?? (() => {}),
      source.onViewersChange(() => this.#syncSentinelSubscriptions()),
    ];
  }

  /** Increases with every change to a topology's activity. */
  revision(topologyId: string): number {
    return this.#logs.get(topologyId)?.revision ?? 0;
  }

  /** The latest entries, in chronological order. */
  latestEntries(topologyId: string, limit: number): readonly ActivityEntry[] {
    return this.#logs.get(topologyId)?.latestEntries(limit) ?? [];
  }

  changesSince(topologyId: string, revision: number): ActivityLogChange {
    return this.#logs.get(topologyId)?.changesSince(revision) ?? { changedEntries: [], removedIds: [] };
  }

  get topologyIds(): readonly string[] {
    return [...this.#logs.keys()];
  }

  /** Adds an event reported by an operation. */
  addEvent(topologyId: string, { at = this.source.now(), ...event }: OperationEvent): void {
    const subject = `operation ${++this.#operationCount}`;
    this.#add(topologyId, [{ ...event, at, kind: 'operation', subject, state: 'told' }]);
    if (event.drill) this.#withLossRecorder(topologyId, (recorder) => recorder.recordPendingLosses());
  }

  /** Adds an entry for an operation that is starting. @returns a function that records the result in the same entry */
  beginOperation(
    topologyId: string,
    start: OperationStart,
  ): (result: Pick<ActivityEvent, 'severity' | 'what' | 'moves'>) => void {
    const subject = `operation ${++this.#operationCount}`;
    const startEvent = {
      ...start,
      at: this.source.now(),
      kind: 'operation',
      subject,
      severity: 'info',
    } as const;
    this.#add(topologyId, [{ ...startEvent, state: IN_PROGRESS_STATE }]);
    return (result) => {
      const endEvent = {
        ...startEvent,
        ...result,
        at: this.source.now(),
        state: 'told',
        replacesStates: [IN_PROGRESS_STATE],
      };
      this.#add(topologyId, [endEvent]);
    };
  }

  /**
   * Asks the servers and the backups what has been lost, and enters it. The nodes should just have been queried.
   * @returns the entries of all losses, oldest first, also those that are dismissed
   */
  async findLosses(topologyId: string): Promise<ActivityEntry[]> {
    await (await this.#lossRecorderOf(topologyId)).searchForLosses();
    return this.latestEntries(topologyId, MAX_ACTIVITY_ENTRIES).filter(
      ({ loss, lostData }) => loss && !(lostData && isZeroLoss(lostData)),
    );
  }

  /** Enters a loss that only an operation knows of, or its proof that a replaced master had no writes of its own. */
  async addLoss(topologyId: string, loss: DataLoss): Promise<void> {
    (await this.#lossRecorderOf(topologyId)).add(loss);
  }

  /** Marks these losses as seen, so that no window or command names them any more. */
  dismissLosses(topologyId: string, ids: readonly string[]): void {
    this.#logs.get(topologyId)?.dismissLosses(ids);
    this.#changed.emit(topologyId);
  }

  /** Resolves when all that has been observed is in the activity logs. */
  async whenIdle(): Promise<void> {
    await Promise.all([
      this.#timestamper.whenIdle(),
      ...this.#lossRecorders.values().map(async (recorder) => (await recorder).whenIdle),
    ]);
  }

  /** The entries of a topology's activity to store for other windows and later sessions. */
  sharedEntries(topologyId: string): readonly SharedActivityEntry[] {
    return this.#logs.get(topologyId)?.sharedEntries() ?? [];
  }

  /** Adds the entries that other windows and earlier sessions have stored. */
  merge(topologyId: string, entries: readonly SharedActivityEntry[]): void {
    const recent = entries.filter(
      ({ entry }) => entry.drill || entry.loss || this.source.now() - entry.at <= MAX_ACTIVITY_ENTRY_AGE_MS,
    );
    if (recent.length === 0) return;
    if (!this.#activityOf(topologyId).merge(recent)) return;
    this.#quietSince.delete(topologyId);
    this.#changed.emit(topologyId);
  }

  dispose(): void {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#isDisposed = true;
    this.#sentinelSubscriptions?.dispose();
    this.#queryDebouncer.dispose();
    this.#changed.dispose();
  }

  #onStoreChange(change: StoreChange): void {
    if (change.kind === 'engine') {
      if (this.source.store.engineStatus.kind === 'connecting') this.#clocks.clear();
      return;
    }
    if (change.kind === 'list') this.#onTopologiesListed();
    const changedTopologies =
      change.kind === 'list' ? this.source.store.topologies : [this.source.store.get(change.id)];
    for (const topology of changedTopologies) {
      if (!topology) continue;
      if (topology.state === 'creating') {
        // During creation, everything changes constantly. The entry for the creation itself is enough.
        this.#changeDetectors.set(topology.id, new NodeChangeDetector(this.source.now()));
        continue;
      }
      const isDown = (id: string) => this.#isDown(topology.id, id);
      const detector = getOrCreate(this.#changeDetectors, topology.id, () => new NodeChangeDetector());
      const events = topology.nodes
        .filter(({ id }) => change.kind === 'list' || change.nodes.includes(id))
        .flatMap((node) => detector.onPollResult(topology, node, this.#answeredAt(node), isDown));
      this.#addAfterTimestamping(topology.id, events);
      if (change.kind === 'list') continue;
      this.#closeIncidentsIfQuiet(topology);
      if (this.source.isViewed(topology.id))
        this.#withLossRecorder(topology.id, (recorder) => recorder.onPoll(topology));
    }
  }

  #lossRecorderOf(topologyId: string): Promise<LossRecorder> {
    return getOrCreate(this.#lossRecorders, topologyId, async () => {
      this.#lazyModule ??= import('./activity-rules');
      return new (await this.#lazyModule).LossRecorder(topologyId, this.source, this);
    });
  }

  #withLossRecorder(topologyId: string, callback: (recorder: LossRecorder) => void): void {
    this.#lossRecorderOf(topologyId)
      .then(callback)
      .catch(warnOnError(this.source.log, 'looking for lost writes'));
  }

  #clockOf({ container }: NodeSnapshot): ServerClock | undefined {
    return container && this.#clocks.get(container.machine ?? '');
  }

  /** When a node replied, which on a busy machine is long before we have read it. ms since 1970 */
  #answeredAt({ pollResult, container }: NodeSnapshot): number {
    if (!container || !('server' in pollResult) || !pollResult.server.serverTimeMs) return this.source.now();
    const clock = getOrCreate(this.#clocks, container.machine ?? '', () => new ServerClock());
    clock.calibrate(pollResult.server.serverTimeMs, pollResult.at - pollResult.tookMs, pollResult.at);
    return clock.toLocalTime(pollResult.server.serverTimeMs);
  }

  async #readLog(nodeId: string): Promise<ServerLogEntry[] | undefined> {
    const { node } = this.source.store.findNode(nodeId) ?? {};
    const clock = node && this.#clockOf(node);
    if (!node?.container || !clock) return undefined;
    try {
      const engine = await this.source.connect?.();
      const log =
        engine &&
        (await readLogTail(
          engine,
          node.container.id,
          MAX_LOG_LINES,
          AbortSignal.timeout(LOG_READ_TIMEOUT_MS),
        ));
      const lines = parseServerLog(log ?? '').flatMap((line) =>
        line.at ? { ...line, at: clock.toLocalTime(line.at) } : [],
      );
      return lines.length > 0 ? lines : undefined;
    } catch (error) {
      this.source.log.debug(`times in the log of ${node.name}: ${errorMessage(error)}`);
      return undefined;
    }
  }

  async #readSetting(nodeId: string, name: string): Promise<string | undefined> {
    try {
      const connection = await this.source.connectionTo?.(nodeId);
      return flatReplyToMap(await connection?.run(['CONFIG', 'GET', name]))?.get(name);
    } catch (error) {
      this.source.log.debug(`${name} of ${nodeId}: ${errorMessage(error)}`);
      return undefined;
    }
  }

  #closeIncidentsIfQuiet(topology: TopologySnapshot): void {
    const { id } = topology;
    const activity = this.#logs.get(id);
    const { now } = this.source;
    if (!activity || this.#quietSince.get(id) === Number.POSITIVE_INFINITY) return;
    const isUpToDate = this.source.isViewed(id) && !this.#timestamper.isBusy(id);
    if (!isUpToDate || topologyHealth(topology).level !== 'ok') {
      this.#quietSince.delete(id);
      return;
    }
    const at = now();
    if (at - getOrCreate(this.#quietSince, id, now) < QUIET_DURATION_MS) return;
    this.#quietSince.set(id, Number.POSITIVE_INFINITY);
    const { revision } = activity;
    this.#withLazyModule(({ resolvedIncidents }) => {
      if (activity.revision !== revision) return;
      activity.closeOpenIncidents(resolvedIncidents(topology, at));
      if (activity.revision !== revision) this.#changed.emit(id);
    });
  }

  /** Loads what only a topology that is being viewed needs. Calls run in their order. */
  #withLazyModule(callback: (rules: LazyActivityModule) => void): void {
    this.#lazyModule ??= import('./activity-rules');
    this.#lazyModule.then(callback).catch(warnOnError(this.source.log, 'activity'));
  }

  /** Subscribes to the sentinels that are being viewed. */
  #syncSentinelSubscriptions(): void {
    const source = this.source;
    if (this.#sentinelSubscriptions) this.#sentinelSubscriptions.sync();
    else if (source.store.topologies.some(({ id, shape }) => shape === 'sentinel' && source.isViewed(id)))
      this.#withLazyModule(({ SentinelSubscriptions: Subscriptions }) => {
        if (this.#isDisposed) return;
        this.#sentinelSubscriptions ??= new Subscriptions(source, (...message) =>
          this.#onSentinelMessage(...message),
        );
        this.#sentinelSubscriptions.sync();
      });
  }

  #onTopologiesListed(): void {
    const { store, now } = this.source;
    this.#syncSentinelSubscriptions();
    for (const [id, detector] of this.#changeDetectors) {
      const topology = store.get(id);
      if (topology) detector.keepOnlyNodes(new Set(topology.nodes.map((n) => n.id)));
      else this.#changeDetectors.delete(id);
    }
    for (const id of this.#lossRecorders.keys()) if (!store.get(id)) this.#lossRecorders.delete(id);
    for (const [id, activity] of this.#logs) {
      const [newest] = activity.latestEntries(1);
      if (!store.get(id) && (!newest || now() - newest.at > MAX_ACTIVITY_ENTRY_AGE_MS)) this.#forget(id);
    }
  }

  #onEngineEvent(event: EngineEvent): void {
    for (const { topologyId, node } of this.#containerNodes.nodesOf(event)) {
      const previous = this.#logs.get(topologyId)?.lastContainerEvent(containerSubjectOf(node.id));
      const at = this.#localTimeOf(event, node);
      // A busy engine takes seconds to notice that a killed server has exited.
      const isKilled =
        event.exitCode === 137 && previous?.state === 'signalled' && at - previous.at < EXIT_GRACE_MS;
      const activityEvent = engineActivityEvent(
        { ...event, at: isKilled ? previous.at : at },
        node,
        previous?.state,
      );
      if (activityEvent) this.#add(topologyId, [{ ...activityEvent, isTimeExact: true }]);
    }
  }

  /** The servers' answers tell their clock far better than the engine does, unless it has jumped since the last. */
  #localTimeOf({ at, engineTime }: EngineEvent, node: NodeSnapshot): number {
    const timeByServerClock = (engineTime && this.#clockOf(node)?.toLocalTime(engineTime)) || at;
    return Math.min(
      Math.abs(timeByServerClock - at) <= ENGINE_CLOCK_TOLERANCE_MS ? timeByServerClock : at,
      this.source.now(),
    );
  }

  /** Whether the engine reported that a node's server exited or was just sent a signal. */
  #isDown(topologyId: string, nodeId: string): boolean {
    const last = this.#logs.get(topologyId)?.lastContainerEvent(containerSubjectOf(nodeId));
    return (
      isContainerEndedState(last?.state) ||
      (last?.state === 'signalled' && this.source.now() - last.at < EXIT_GRACE_MS)
    );
  }

  /** Sentinels also take back a suspicion when down-after-milliseconds is raised, as it is before a node starts. */
  #isFalseRecovery(topologyId: string, { kind, state, at, nodes: [id = ''] }: ActivityEvent): boolean {
    if (kind !== 'sentinel' || state !== 'up') return false;
    const last = this.#logs.get(topologyId)?.lastContainerEvent(containerSubjectOf(id));
    if (!last) return (this.source.store.findNode(id)?.node.container?.state ?? 'running') !== 'running';
    return isContainerEndedState(last.state) || last.state === 'paused'
      ? at > last.at
      : at < last.at - QUIET_DURATION_MS;
  }

  #hasJustStarted(topologyId: string, nodeId: string): boolean {
    const last = this.#logs.get(topologyId)?.lastContainerEvent(containerSubjectOf(nodeId));
    return last?.groupingAction === 'start' && this.source.now() - last.at < MAX_RESTART_NOTICE_DELAY_MS;
  }

  #onSentinelMessage(sentinelId: string, channel: string, payload: string, since: number): void {
    const location = this.source.store.findNode(sentinelId);
    if (!location || location.topology.state === 'creating') return;
    const { topology, node } = location;
    const now = this.source.now();
    this.#withLazyModule(({ sentinelActivityEvent }) => {
      const event = sentinelActivityEvent(topology, node, channel, payload, now);
      const isRestartAlreadyReported =
        channel === '+reboot' && event?.nodes.some((id) => this.#hasJustStarted(topology.id, id));
      const logMatcher = {
        node: sentinelId,
        line: `${channel} ${payload}`,
        since: Math.max(since, now - MAX_MESSAGE_AGE_MS),
      };
      if (event && !isRestartAlreadyReported)
        this.#addAfterTimestamping(topology.id, [{ ...event, logMatcher }]);
    });
    // Query the nodes right away, so that a promotion shows up immediately.
    this.#queryDebouncer.schedule(topology.id, now);
  }

  /** Adds what servers have said, once their logs have told when it happened. */
  #addAfterTimestamping(topologyId: string, events: readonly ActivityEvent[]): void {
    const hasLogs = this.source.connect !== undefined && events.some(({ logMatcher }) => logMatcher);
    const mustWaitForEarlierEvents = events.length > 0 && this.#timestamper.isBusy(topologyId);
    if (hasLogs || mustWaitForEarlierEvents || events.some(({ explain }) => explain))
      this.#timestamper.add(topologyId, events);
    else this.#add(topologyId, events);
  }

  #add(topologyId: string, events: readonly ActivityEvent[]): void {
    if (events.length === 0) return;
    this.#quietSince.delete(topologyId);
    const activity = this.#activityOf(topologyId);
    for (const event of events) if (!this.#isFalseRecovery(topologyId, event)) activity.add(event);
    this.#changed.emit(topologyId);
  }

  #activityOf(topologyId: string): ActivityLog {
    return getOrCreate(this.#logs, topologyId, () => {
      const [oldest] = this.#logs.keys();
      if (this.#logs.size >= MAX_TOPOLOGIES && oldest !== undefined) this.#forget(oldest);
      return new ActivityLog(this.#entryIdSuffix);
    });
  }

  #forget(topologyId: string): void {
    this.#logs.delete(topologyId);
    this.#changeDetectors.delete(topologyId);
    this.#quietSince.delete(topologyId);
    this.#queryDebouncer.forget(topologyId);
  }
}
