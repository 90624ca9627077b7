import { type Endpoint, hasEngineAt } from '../docker/connection/endpoint';
import { type ContainerSettings, USUAL_CONTAINERS } from '../docker/containers/containers';
import { exitReport } from '../docker/containers/logs';
import type { Engine } from '../docker/engine';
import type { EngineEvent } from '../docker/events';
import { isWaitingForDns } from '../docker/networks/name-lookups';
import { isAsked } from '../model/answers/node-answers';
import { debugOf, existing, Failure, warnOf } from '../model/failure';
import type { Log } from '../model/log';
import { isUp } from '../model/node-presence';
import type { Secrets } from '../model/secrets';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { text } from '../model/text';
import { Emitter } from '../model/util/emitter';
import { Connections, type NodeConnection } from '../redis/connection';
import type { Target } from '../redis/dial';
import { Credentials } from './credentials';
import type { Discoverer, DiscoveryOptions, DiscoverySettings } from './discoverer';
import { NO_SECRETS, type SecretStore } from './discoverer';
import { EngineConnection } from './engine-connection';
import { Listing } from './listing/listing';
import { OtherOperations } from './other-operations';
import { Polling } from './polling';
import type { Provisioner } from './roles';
import { connectionKey, serverTarget } from './server-target';
import { type AdvanceExercise, Store } from './store';
import { Viewers } from './viewers';

/** How often to list everything again in case an event was lost, ms. */
const SAFETY_MS = 60_000;

/** An engine and everything on it: connects, watches events, polls nodes, and keeps the store current. */
export class EngineMonitor implements Provisioner {
  readonly store: Store;
  readonly log: Log;
  readonly now: () => number;
  readonly containerSettings: () => ContainerSettings;
  /** Whether this machine has an engine that Compose could use. It connects to none, and starts none. @throws Failure */
  readonly hasEngine: () => Promise<boolean>;
  readonly #beside: () => readonly EngineMonitor[];
  readonly #link: EngineConnection;
  readonly #attentionChanged = new Emitter();
  /** Called when anyone starts or stops viewing something. */
  readonly onAttention = this.#attentionChanged.subscribe;
  readonly #connections = new Connections();
  readonly #viewers = new Viewers();
  readonly #polling: Polling;
  readonly #listing: Listing;
  readonly #others: OtherOperations;
  /** Topologies that this extension did not create. */
  readonly discovery: Discoverer;
  readonly credentials: Credentials;
  readonly #events = new Emitter<EngineEvent>();
  readonly onEvent = this.#events.subscribe;
  #creationsSettled: Promise<void> | undefined;
  #safety: NodeJS.Timeout | undefined;

  constructor(options: EngineMonitorOptions, features: MonitorFeatures) {
    this.store = new Store(features.advanceExercise);
    this.#beside = options.beside ?? (() => []);
    this.hasEngine = async () => hasEngineAt(await (options.chosenEndpoint ?? options.endpoint)());
    this.log = options.log;
    this.now = options.now ?? Date.now;
    this.containerSettings = options.containers ?? (() => USUAL_CONTAINERS);
    this.discovery = features.createDiscoverer({
      connections: this.#connections,
      secrets: options.secrets ?? NO_SECRETS,
      settings: options.discovery ?? (() => NO_DISCOVERY),
      log: this.log,
      now: this.now,
      onChange: () => this.#listing.soon(),
    });
    this.credentials = new Credentials(this);
    const { store, log, now, discovery } = this;
    const context = { store, log, now, discovery, viewers: this.#viewers };
    this.#polling = new Polling({
      ...context,
      connectionTo: (nodeId) => this.#connection(nodeId),
      intervalMs: options.intervalMs ?? (() => 1000),
      onSilence: (node) => this.#onSilence(node),
    });
    this.#listing = new Listing({
      ...context,
      onListed: () => {
        const up = new Set(this.store.topologies.flatMap((t) => t.nodes.filter(isUp).map(connectionKey)));
        this.#connections.keepOnly((key) => up.has(key) || this.discovery.isUsing(key));
        this.#polling.kick();
      },
    });
    this.#others = new OtherOperations({
      ...context,
      engine: () => (this.#viewers.areAny ? this.#link.engine : undefined),
      refresh: async (topologyId) => {
        // What its nodes have discarded is judged next, so the backups that it has made must be known.
        this.#listing.catchUp();
        await this.#listing.containers();
        await this.askAll(topologyId);
      },
    });
    this.#link = new EngineConnection({
      ...context,
      endpoint: options.endpoint,
      use: (engine) => this.#use(engine),
      list: () => this.#listing.everything(),
      onEvent: (event) => {
        this.#events.emit(event);
        this.#listing.hear(event);
      },
      onLease: () => this.#others.look(),
      onEvents: () => {
        this.#others.look();
        this.#listing.catchUp();
      },
    });
  }

  /** The endpoint in use, or the last one tried. Undefined before the first use. */
  get endpoint(): Endpoint | undefined {
    return this.#link.endpoint;
  }

  /** The monitors of the other engines in this window. Pickers offer their contents as well. */
  get beside(): readonly EngineMonitor[] {
    return this.#beside();
  }

  /** {@inheritDoc EngineConnection.connect} */
  connect(): Promise<Engine> {
    return this.#link.connect();
  }

  /** Connects again, possibly to a different engine. The result is the store's engine status. */
  async reconnect(): Promise<void> {
    this.#link.close();
    this.store.clear();
    await this.connect().catch(warnOf(this.log, 'engine'));
  }

  /** Lists the engine's containers and queries every node. Resolves when both are done. */
  async refresh(): Promise<void> {
    await this.relist();
    await this.#polling.askNow(this.store.topologies);
  }

  /** Lists the engine's containers again without querying the nodes. */
  async relist(): Promise<void> {
    const listsByConnecting = this.#link.isClosed;
    await this.connect();
    if (!listsByConnecting) await this.#listing.everything();
    // A command that has just started has not been watching, and would take a killed creation for a running one.
    this.#creationsSettled ??= this.#listing
      .settle(this.store.topologies.filter(({ state, temporary }) => state === 'creating' && !temporary))
      .catch(warnOf(this.log, 'checking on creations'));
    await this.#creationsSettled;
  }

  /** {@inheritDoc WorkInProgress.endedWork} */
  async endedWork(topologyId: string): Promise<(lease: string) => boolean> {
    return this.#listing.work.endedWork(await this.connect(), topologyId);
  }

  /**
   * Lists the containers after an operation, whatever its result was. Never rejects: the result matters more, and the
   * containers are listed again when the engine responds.
   */
  async relistAfterwards(): Promise<void> {
    await this.relist().catch(warnOf(this.log, 'list after an operation'));
  }

  /** Queries the nodes of one topology now, once it is known whether another process is still at work on it. */
  async askAll(topologyId: string): Promise<TopologySnapshot | undefined> {
    await this.#listing.settle(this.store.topologies.filter(({ id }) => id === topologyId));
    const topology = this.store.get(topologyId);
    if (topology) await this.#polling.askNow([topology]);
    return this.store.get(topologyId);
  }

  /** `retry` asks once more if a node is unreachable, because its connection may just have ended. @throws Failure */
  async query(topologyId: string, { relist = false, retry = false } = {}): Promise<TopologySnapshot> {
    if (relist) await this.relist();
    const first = await this.askAll(topologyId);
    if (!retry || first?.nodes.every(({ answer }) => answer.kind !== 'unreachable')) return existing(first);
    await this.connect();
    return this.query(topologyId);
  }

  /** {@inheritDoc Polling.hadAppendOnlyFile} */
  hadAppendOnlyFile(containerId: string): boolean | undefined {
    return this.#polling.hadAppendOnlyFile(containerId);
  }

  /** Sets what `who` is viewing: a topology's id, `all`, or undefined for nothing. */
  attention(who: string, what: string | undefined): void {
    const first = !this.#viewers.areAny;
    this.#viewers.set(who, what);
    this.#polling.kick();
    // Containers that appeared while no one was looking have not been examined yet.
    if (first && this.#link.engine && this.discovery.enabled) this.#listing.soon();
    if (first) this.#others.look();
    this.#attentionChanged.emit();
  }

  isLookedAt(topologyId: string): boolean {
    return this.#viewers.see(topologyId);
  }

  /** The routes to a node's server. Undefined if the engine is not connected or the node does not exist. */
  targetTo(nodeId: string): Target | undefined {
    const { engine } = this.#link;
    const found = this.store.findNode(nodeId);
    if (!engine || !found) return undefined;
    const { topology, node } = found;
    const target = serverTarget(
      engine,
      node,
      () => this.credentials.loginFor(engine, node, topology),
      () => this.credentials.identityOf(engine, node, topology),
    );
    // Nodes that were created here know each other by address.
    if (topology.origin === 'created' || !node.container) return target;
    const { id } = node.container;
    return {
      ...target,
      isSentinel: node.intended === 'sentinel',
      isWaitingForDns: () => isWaitingForDns(engine, id),
    };
  }

  /** Closes the connection to a node's server, so that the next one uses current credentials and certificates. */
  reopen(node: NodeSnapshot): void {
    this.#connections.drop(connectionKey(node));
  }

  /** Applies changed discovery settings: subscribes to events again, which also updates the list. */
  discoveryChanged(): void {
    this.#link.watch();
  }

  /** A connection to a node's server. @throws Failure if the node does not exist (any longer) */
  async connectionTo(nodeId: string): Promise<NodeConnection> {
    await this.connect();
    const connection = this.#connection(nodeId);
    if (!connection) throw new Failure(text('Node {0} no longer exists.', nodeId));
    return connection;
  }

  async postMortem({ container }: NodeSnapshot): Promise<string | undefined> {
    return container && exitReport(await this.connect(), container.id);
  }

  /** Call when an operation starts to create a topology. Its secrets are stored, so that they need not be read back. */
  beginMaking(topologyId: string, secrets: Secrets): void {
    this.#listing.marks.making.add(topologyId);
    this.credentials.remember(topologyId, secrets);
  }

  /** Call when the creation has ended. `proven` says whether the topology was verified to be ready. */
  endMaking(topologyId: string, proven: boolean): void {
    const { making, complete, failed } = this.#listing.marks;
    making.delete(topologyId);
    if (proven) complete.add(topologyId);
    else failed.add(topologyId);
    if (!proven) this.credentials.forget(topologyId);
  }

  /** Call when an operation starts to add nodes to a topology. `addition` is the id in their labels. */
  beginAdding(addition: string): void {
    this.#listing.marks.adding.add(addition);
  }

  /** Call when the addition has ended, with the ids of the containers that were verified to have joined. */
  endAdding(addition: string, joined: readonly string[]): void {
    const { marks } = this.#listing;
    marks.adding.delete(addition);
    if (joined.length === 0) marks.failed.add(addition);
    for (const id of joined) marks.joined.add(id);
  }

  dispose(): void {
    this.#link.dispose();
    this.#polling.dispose();
    this.#viewers.clear();
    this.#events.dispose();
    this.#attentionChanged.dispose();
  }

  /** Switches to an engine, or to none. Everything known about the previous one's containers is dropped. */
  #use(engine: Engine | undefined): void {
    clearInterval(this.#safety);
    this.#listing.use(engine);
    if (!engine) {
      this.#connections.closeAll();
      return;
    }
    this.#safety = setInterval(() => {
      const listing = this.#listing.everything(this.#viewers.areAny);
      listing.catch(debugOf(this.log, 'list'));
    }, SAFETY_MS);
    this.#safety.unref();
  }

  #connection(nodeId: string): NodeConnection | undefined {
    const target = this.targetTo(nodeId);
    const found = this.store.findNode(nodeId);
    return target && found && this.#connections.to(connectionKey(found.node), target);
  }

  /**
   * If no node on a machine of a Swarm answers any more, its engine is asked at once, so that its loss is known after
   * three seconds. The event stream alone would take half a minute, because a busy engine may be silent for long.
   */
  #onSilence(node: NodeSnapshot): void {
    const machine = node.container?.machine;
    if (machine === undefined) return;
    const asked = this.store.topologies.filter(({ id }) => this.isLookedAt(id)).flatMap(({ nodes }) => nodes);
    const there = asked.filter(({ container }) => container?.machine === machine && isAsked(container));
    if (there.some(({ answer }) => answer.kind !== 'unreachable')) return;
    this.#link.engine?.doubt(machine);
    this.#listing.soon();
  }
}

/** What a monitor needs of the features. src/features.ts hands it in. */
export interface MonitorFeatures {
  createDiscoverer(options: DiscoveryOptions): Discoverer;
  readonly advanceExercise: AdvanceExercise;
}

export interface EngineMonitorOptions {
  /** Returns the engine to use. Called again for each reconnect. */
  readonly endpoint: () => Promise<Endpoint>;
  /** The same without side effects, if `endpoint` may start an engine. */
  readonly chosenEndpoint?: () => Promise<Endpoint>;
  readonly log: Log;
  readonly now?: () => number;
  /** Time between two rounds of polling, ms; default 1000. */
  readonly intervalMs?: () => number;
  /** Settings for discovering topologies that this extension did not create. Disabled by default. */
  readonly discovery?: () => DiscoverySettings;
  /** The user's settings for new containers, read for each one. */
  readonly containers?: () => ContainerSettings;
  readonly secrets?: SecretStore;
  readonly beside?: () => readonly EngineMonitor[];
}

const NO_DISCOVERY: DiscoverySettings = { enabled: false, ignore: [] };
