import { DEFAULT_CONTAINER_SETTINGS } from '../docker/containers/containers';
import { readExitReport } from '../docker/containers/logs';
import { type EngineEndpoint, mayEngineExistAt } from '../docker/endpoint';
import type { Engine } from '../docker/engine';
import type { EngineEvent } from '../docker/events';
import { isWaitingForDns } from '../docker/networks/name-lookups';
import type { ContainerSettings } from '../model/container-settings';
import { debugOnError, Failure, requireTopologyExists, warnOnError } from '../model/failure';
import type { Log } from '../model/log';
import { isRunningOrPaused } from '../model/node-presence';
import { shouldPoll } from '../model/poll-results/poll-results';
import type { TopologySecrets } from '../model/secrets';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { text } from '../model/text';
import { Emitter } from '../model/util/emitter';
import { ConnectionPool, type NodeConnection } from '../redis/connection';
import type { ServerTarget } from '../redis/dial';
import { Credentials } from './credentials';
import type { DiscoveryOptions, DiscoverySettings, ServerDiscoverer } from './discoverer';
import { EMPTY_SECRET_STORE, type SecretStore } from './discoverer';
import { EngineConnection } from './engine-connection';
import { ExternalOperationTracker } from './external-operation-tracker';
import { TopologyLister } from './listing/listing';
import type { NodeProvisioner } from './monitor-interfaces';
import { NodePoller } from './polling';
import { buildServerTarget, connectionPoolKey } from './server-target';
import type { SnapshotAnnotator } from './snapshot-annotator';
import { TopologyStore } from './store';
import { TopologyViewers } from './viewers';

/** How often to list everything again in case an event was lost, ms. */
const RELIST_INTERVAL_MS = 60_000;

/** An engine and everything on it: connects, watches events, polls nodes, and keeps the store current. */
export class EngineMonitor implements NodeProvisioner {
  readonly store: TopologyStore;
  readonly log: Log;
  readonly now: () => number;
  readonly containerSettings: () => ContainerSettings;
  /** Whether this machine has an engine that Compose could use. It connects to none, and starts none. @throws Failure */
  readonly hasEngine: () => Promise<boolean>;
  readonly #getOtherMonitors: () => readonly EngineMonitor[];
  readonly #engineConnection: EngineConnection;
  readonly #viewersChanged = new Emitter();
  /** Called when anyone starts or stops viewing something. */
  readonly onViewersChange = this.#viewersChanged.subscribe;
  readonly #connections = new ConnectionPool();
  readonly #viewers = new TopologyViewers();
  readonly #poller: NodePoller;
  readonly #lister: TopologyLister;
  readonly #externalOperations: ExternalOperationTracker;
  /** Topologies that this extension did not create. */
  readonly discovery: ServerDiscoverer;
  readonly credentials: Credentials;
  readonly #events = new Emitter<EngineEvent>();
  readonly onEvent = this.#events.subscribe;
  #initialCreationCheck: Promise<void> | undefined;
  #relistTimer: NodeJS.Timeout | undefined;

  constructor(options: EngineMonitorOptions, features: MonitorFeatures) {
    this.store = new TopologyStore(features.createSnapshotAnnotator);
    this.#getOtherMonitors = options.otherMonitors ?? (() => []);
    this.hasEngine = async () => mayEngineExistAt(await (options.peekEndpoint ?? options.endpoint)());
    this.log = options.log;
    this.now = options.now ?? Date.now;
    this.containerSettings = options.containerSettings ?? (() => DEFAULT_CONTAINER_SETTINGS);
    this.discovery = features.createDiscoverer({
      connections: this.#connections,
      secrets: options.secretStore ?? EMPTY_SECRET_STORE,
      settings: options.discoverySettings ?? (() => NO_DISCOVERY),
      log: this.log,
      now: this.now,
      onChange: () => this.#lister.scheduleListing(),
    });
    this.credentials = new Credentials(this);
    const { store, log, now, discovery } = this;
    const context = { store, log, now, discovery, viewers: this.#viewers };
    this.#poller = new NodePoller({
      ...context,
      connectionTo: (nodeId) => this.#findConnection(nodeId),
      intervalMs: options.intervalMs ?? (() => 1000),
      onUnreachable: (node) => this.#onNodeUnreachable(node),
    });
    this.#lister = new TopologyLister({
      ...context,
      onListed: () => {
        const runningConnectionKeys = new Set(
          this.store.topologies.flatMap((t) => t.nodes.filter(isRunningOrPaused).map(connectionPoolKey)),
        );
        this.#connections.closeUnused(
          (key) => runningConnectionKeys.has(key) || this.discovery.isUsingConnection(key),
        );
        this.#poller.pollNow();
      },
    });
    this.#externalOperations = new ExternalOperationTracker({
      ...context,
      engine: () => (this.#viewers.hasAny ? this.#engineConnection.engine : undefined),
      refresh: async (topologyId) => {
        // The data that its nodes have discarded is judged next, so the backups that the operation has made must be
        // known.
        this.#lister.scheduleCatchUp();
        await this.#lister.listContainers();
        await this.queryNodes(topologyId);
      },
    });
    this.#engineConnection = new EngineConnection({
      ...context,
      endpoint: options.endpoint,
      onEngineChange: (engine) => this.#setEngine(engine),
      listAll: () => this.#lister.listEverything(),
      onEvent: (event) => {
        this.#events.emit(event);
        this.#lister.onEngineEvent(event);
      },
      onLeaseEvent: () => this.#externalOperations.poll(),
      onEventsConnected: () => {
        this.#externalOperations.poll();
        this.#lister.scheduleCatchUp();
      },
    });
  }

  /** The endpoint in use, or the last one tried. Undefined before the first use. */
  get endpoint(): EngineEndpoint | undefined {
    return this.#engineConnection.endpoint;
  }

  /** The monitors of the other engines in this window. Pickers offer their contents as well. */
  get otherMonitors(): readonly EngineMonitor[] {
    return this.#getOtherMonitors();
  }

  /** {@inheritDoc EngineConnection.connect} */
  connect(): Promise<Engine> {
    return this.#engineConnection.connect();
  }

  /** Connects again, possibly to a different engine. The result is the store's engine status. */
  async reconnect(): Promise<void> {
    this.#engineConnection.close();
    this.store.clear();
    await this.connect().catch(warnOnError(this.log, 'engine'));
  }

  /** Lists the engine's containers and queries every node. Resolves when both are done. */
  async refresh(): Promise<void> {
    await this.relistTopologies();
    await this.#poller.queryNow(this.store.topologies);
  }

  /** Lists the engine's containers again without querying the nodes. */
  async relistTopologies(): Promise<void> {
    const listsByConnecting = this.#engineConnection.isClosed;
    await this.connect();
    if (!listsByConnecting) await this.#lister.listEverything();
    // A command that has just started has not been watching, and would take a killed creation for a running one.
    this.#initialCreationCheck ??= this.#lister
      .waitForUncertainOperations(
        this.store.topologies.filter(
          ({ state, temporaryState: temporary }) => state === 'creating' && !temporary,
        ),
      )
      .catch(warnOnError(this.log, 'checking on creations'));
    await this.#initialCreationCheck;
  }

  /** {@inheritDoc UnfinishedWorkTracker.readWorkEndedCheck} */
  async readOperationEndedCheck(topologyId: string): Promise<(lease: string) => boolean> {
    return this.#lister.unfinishedOperations.readOperationEndedCheck(await this.connect(), topologyId);
  }

  /**
   * Lists the containers after an operation, whatever its result was. Never rejects: the result matters more, and the
   * containers are listed again when the engine responds.
   */
  async relistAfterOperation(): Promise<void> {
    await this.relistTopologies().catch(warnOnError(this.log, 'list after an operation'));
  }

  /** Queries the nodes of one topology now, once it is known whether another process is still at work on it. */
  async queryNodes(topologyId: string): Promise<TopologySnapshot | undefined> {
    await this.#lister.waitForUncertainOperations(
      this.store.topologies.filter(({ id }) => id === topologyId),
    );
    const topology = this.store.get(topologyId);
    if (topology) await this.#poller.queryNow([topology]);
    return this.store.get(topologyId);
  }

  /** `retry` asks once more if a node is unreachable, because its connection may just have ended. @throws Failure */
  async queryNodesOrThrow(
    topologyId: string,
    { relist = false, retry = false } = {},
  ): Promise<TopologySnapshot> {
    if (relist) await this.relistTopologies();
    const topology = await this.queryNodes(topologyId);
    if (!retry || topology?.nodes.every(({ pollResult }) => pollResult.kind !== 'unreachable'))
      return requireTopologyExists(topology);
    await this.connect();
    return this.queryNodesOrThrow(topologyId);
  }

  /** {@inheritDoc NodePoller.hadAppendOnlyFile} */
  hadAppendOnlyFile(containerId: string): boolean | undefined {
    return this.#poller.hadAppendOnlyFile(containerId);
  }

  /** Sets what a viewer is viewing: a topology's id, `all`, or undefined for nothing. */
  setViewing(viewerId: string, topologyIdOrAll: string | undefined): void {
    const isFirstViewer = !this.#viewers.hasAny;
    this.#viewers.set(viewerId, topologyIdOrAll);
    this.#poller.pollNow();
    // Containers that appeared while no one was looking have not been examined yet.
    if (isFirstViewer && this.#engineConnection.engine && this.discovery.enabled)
      this.#lister.scheduleListing();
    if (isFirstViewer) this.#externalOperations.poll();
    this.#viewersChanged.emit();
  }

  isViewed(topologyId: string): boolean {
    return this.#viewers.isViewing(topologyId);
  }

  /** The routes to a node's server. Undefined if the engine is not connected or the node does not exist. */
  targetTo(nodeId: string): ServerTarget | undefined {
    const { engine } = this.#engineConnection;
    const location = this.store.findNode(nodeId);
    if (!engine || !location) return undefined;
    const { topology, node } = location;
    const target = buildServerTarget(
      engine,
      node,
      () => this.credentials.loginForNode(engine, node, topology),
      () => this.credentials.tlsIdentityOf(engine, node, topology),
    );
    // Nodes that were created here know each other by address.
    if (topology.origin === 'created' || !node.container) return target;
    const { id } = node.container;
    return {
      ...target,
      isSentinel: node.intendedRole === 'sentinel',
      isWaitingForDns: () => isWaitingForDns(engine, id),
    };
  }

  /** Closes the connection to a node's server, so that the next one uses current credentials and certificates. */
  resetConnection(node: NodeSnapshot): void {
    this.#connections.closeConnection(connectionPoolKey(node));
  }

  /** Applies changed discovery settings: subscribes to events again, which also updates the list. */
  onDiscoverySettingsChange(): void {
    this.#engineConnection.watchEvents();
  }

  /** A connection to a node's server. @throws Failure if the node does not exist (any longer) */
  async connectionTo(nodeId: string): Promise<NodeConnection> {
    await this.connect();
    const connection = this.#findConnection(nodeId);
    if (!connection) throw new Failure(text('Node {0} no longer exists.', nodeId));
    return connection;
  }

  async readExitReason({ container }: NodeSnapshot): Promise<string | undefined> {
    return container && readExitReport(await this.connect(), container.id);
  }

  /** Call when an operation starts to create a topology. Its secrets are stored, so that they need not be read back. */
  beginCreating(topologyId: string, secrets: TopologySecrets): void {
    this.#lister.completionTracker.creatingTopologyIds.add(topologyId);
    this.credentials.rememberSecrets(topologyId, secrets);
  }

  /** Call when the creation has ended. `isVerified` says whether the topology was verified to be ready. */
  endCreating(topologyId: string, isVerified: boolean): void {
    const { creatingTopologyIds, completeTopologyIds, abandonedIds } = this.#lister.completionTracker;
    creatingTopologyIds.delete(topologyId);
    if (isVerified) completeTopologyIds.add(topologyId);
    else abandonedIds.add(topologyId);
    if (!isVerified) this.credentials.forget(topologyId);
  }

  /** Call when an operation starts to add nodes to a topology. `additionId` is the id in their labels. */
  beginAdding(additionId: string): void {
    this.#lister.completionTracker.runningAdditionIds.add(additionId);
  }

  /** Call when the addition has ended, with the ids of the containers that were verified to have joined. */
  endAdding(additionId: string, joinedContainerIds: readonly string[]): void {
    const { completionTracker } = this.#lister;
    completionTracker.runningAdditionIds.delete(additionId);
    if (joinedContainerIds.length === 0) completionTracker.abandonedIds.add(additionId);
    for (const id of joinedContainerIds) completionTracker.joinedContainerIds.add(id);
  }

  dispose(): void {
    this.#engineConnection.dispose();
    this.#poller.dispose();
    this.#viewers.clear();
    this.#events.dispose();
    this.#viewersChanged.dispose();
  }

  /** Switches to an engine, or to none. Everything known about the previous one's containers is dropped. */
  #setEngine(engine: Engine | undefined): void {
    clearInterval(this.#relistTimer);
    this.#lister.setEngine(engine);
    if (!engine) {
      this.#connections.closeAll();
      return;
    }
    this.#relistTimer = setInterval(() => {
      const listing = this.#lister.listEverything(this.#viewers.hasAny);
      listing.catch(debugOnError(this.log, 'list'));
    }, RELIST_INTERVAL_MS);
    this.#relistTimer.unref();
  }

  #findConnection(nodeId: string): NodeConnection | undefined {
    const target = this.targetTo(nodeId);
    const location = this.store.findNode(nodeId);
    return target && location && this.#connections.connectionTo(connectionPoolKey(location.node), target);
  }

  /**
   * If no node on a machine of a Swarm answers any more, its engine is asked at once, so that its loss is known after
   * three seconds. The event stream alone would take half a minute, because a busy engine may be silent for long.
   */
  #onNodeUnreachable(node: NodeSnapshot): void {
    const machine = node.container?.machine;
    if (machine === undefined) return;
    const viewedNodes = this.store.topologies
      .filter(({ id }) => this.isViewed(id))
      .flatMap(({ nodes }) => nodes);
    const nodesOnMachine = viewedNodes.filter(
      ({ container }) => container?.machine === machine && shouldPoll(container),
    );
    if (nodesOnMachine.some(({ pollResult }) => pollResult.kind !== 'unreachable')) return;
    this.#engineConnection.engine?.markMachineUnresponsive(machine);
    this.#lister.scheduleListing();
  }
}

/** The functions that a monitor needs from later folders. src/features.ts provides them. */
export interface MonitorFeatures {
  createDiscoverer(options: DiscoveryOptions): ServerDiscoverer;
  readonly createSnapshotAnnotator: (store: TopologyStore) => SnapshotAnnotator;
}

export interface EngineMonitorOptions {
  /** Returns the engine to use. Called again for each reconnect. */
  readonly endpoint: () => Promise<EngineEndpoint>;
  /** The same without side effects, if `endpoint` may start an engine. */
  readonly peekEndpoint?: () => Promise<EngineEndpoint>;
  readonly log: Log;
  readonly now?: () => number;
  /** Time between two rounds of polling, ms; default 1000. */
  readonly intervalMs?: () => number;
  /** Settings for discovering topologies that this extension did not create. Disabled by default. */
  readonly discoverySettings?: () => DiscoverySettings;
  /** The user's settings for new containers, read for each one. */
  readonly containerSettings?: () => ContainerSettings;
  readonly secretStore?: SecretStore;
  readonly otherMonitors?: () => readonly EngineMonitor[];
}

const NO_DISCOVERY: DiscoverySettings = { enabled: false, ignorePatterns: [] };
