import { setTimeout as sleep } from 'node:timers/promises';
import type { Application } from '../../core/application';
import { clientEnvironmentOf, NAT_MAP_VARIABLE } from '../../core/model/client-environment';
import { type Address, type ConnectionInfo, natMapOf } from '../../core/model/connection-info';
import { errorMessage, Failure, requireDefined, warnOnError } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hostOf, mastersOf } from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import type { ProgramConnectionSettings } from '../../topologies/connection-code/program-access';
import { loadCertificateIssuer } from '../../topologies/tls/topology-certificates';
import { LATE_REPLY_TOLERANCE_MS } from '../forwarder/exchange';
import { Forwarder, type ForwarderOptions, type UpstreamConnection } from '../forwarder/forwarder';
import { type AddressTranslation, FORWARDER_HOST } from '../forwarder/translate-addresses';
import { ConnectionTrafficRecorder } from './forwarded/connection-log';
import type { TrafficLog } from './forwarded/traffic-log';
import { dialForClient, MASTER_CHECK_INTERVAL_MS, MasterChangeTracker, openTrafficLog } from './forwarding';

/** Access to a topology in which the forwarders' addresses replace those of the nodes. */
export interface ForwardedConnectionSettings extends ProgramConnectionSettings {
  readonly forwarders: NodeForwarders;
}

/** Whether a topology's ports are for this machine alone. Otherwise, forwarders would shut out programs elsewhere. */
export const isPublishedOnlyOnLoopback = ({ monitor }: Application, id: string): boolean =>
  monitor.store.get(id)?.nodes.every(({ container }) => container?.publishedHostIp === FORWARDER_HOST) ??
  false;

/**
 * Puts a forwarder in front of each node, until they are closed, so that drills see the commands and replies of programs.
 * @param command what to call a program that has no client name
 * @throws Failure, Cancelled
 */
export async function openNodeForwarders(
  { monitor }: Application,
  {
    id,
    connectionSettings: access,
  }: { readonly id: string; readonly connectionSettings: ProgramConnectionSettings },
  command: string | undefined,
  { signal }: OperationContext,
): Promise<ForwardedConnectionSettings> {
  const { info, password, variables } = access;
  const topology = await monitor.queryNodesOrThrow(id);
  const issuer = info.tls ? await loadCertificateIssuer(monitor, topology, signal) : undefined;
  const issueCertificate = ({ name, container }: ForwardedNode) =>
    issuer?.issue({ container: container?.name ?? name, name, address: FORWARDER_HOST, index: -1 });
  const [master] = mastersOf(topology);
  if (!master) throw new Failure(text('{0} has no master that responds', topology.name));
  const traffic = await openTrafficLog(monitor, master, { command, user: info.user ?? 'default' });
  const forwarders = new NodeForwarders(monitor, topology.id, traffic, issueCertificate);
  await forwarders.update(topology).catch(async (error: unknown) => {
    await forwarders.close();
    throw new Failure(text('Connections to {0} cannot be forwarded', topology.name), {
      why: errorMessage(error),
      remedies: ['retry'],
    });
  });
  const toForwarderAddress = ({ port }: Address): Address => ({
    host: FORWARDER_HOST,
    port: requireDefined(forwarders.portFor(port)),
  });
  // Replies need no map, but a program may still look up an address that it has from elsewhere.
  const toForwardedNatMap = (natMap: ConnectionInfo['natMap']): ConnectionInfo['natMap'] =>
    natMap.map(({ announced: inside, reachable: outside }) => ({
      announced: inside,
      reachable: toForwarderAddress(outside),
    }));
  const forwardedInfo: ConnectionInfo = {
    ...info,
    nodes: info.nodes.map(toForwarderAddress),
    sentinels: info.sentinels.map(toForwarderAddress),
    natMap: toForwardedNatMap(info.natMap),
    sentinelNatMap: toForwardedNatMap(info.sentinelNatMap),
    containerNatMap: toForwardedNatMap(info.containerNatMap),
  };
  return {
    forwarders,
    info: forwardedInfo,
    password,
    variables: {
      ...variables,
      ...clientEnvironmentOf(forwardedInfo, password),
      ...(NAT_MAP_VARIABLE in variables && { [NAT_MAP_VARIABLE]: JSON.stringify(natMapOf(forwardedInfo)) }),
    },
  };
}

/** Linux reports "no route to host" after this long, if nothing answers at an address of its own network. */
const NO_ROUTE_DELAY_MS = 3000;

/** A frozen node accepts connections, but completes no handshake. It is the client that has to give up. */
const HANDSHAKE_TIMEOUT_MS = 3_600_000;

/** A node that may still be joining its topology. */
type ForwardedNode = Omit<NodeSnapshot, 'pollResult'>;

/**
 * A forwarder in front of each node of a topology. Replies are rewritten to lead clients to other forwarders, never to
 * the nodes. Each forwarder has a port of its own: listening on the announced ports would not work for container
 * addresses, on the built-in engine, or after the run has ended. Forwarders run in our own process, because drills must
 * read the traffic.
 */
class NodeForwarders {
  readonly #masterTracker: MasterChangeTracker;
  readonly #watcherId: string;
  /** By the name of the node. A forwarder outlives its node's container, so that a killed node keeps its address. */
  readonly #forwarders = new Map<string, Forwarder>();
  /** The port of each forwarder, by that of its node. */
  readonly #forwarderPorts = new Map<number, number>();
  /** The nodes whose links may have gone silent. */
  readonly #partitionedNodes = new Set<string>();
  /** The nodes whose forwarders do not listen. */
  readonly #refusingNodes = new Set<string>();
  #pendingListenChanges: Promise<unknown> = Promise.resolve();
  #lastSnapshot: TopologySnapshot | undefined;
  readonly #timer: NodeJS.Timeout;
  readonly #unsubscribe: () => void;

  /** @param issueCertificate issues the certificate of a node's forwarder, if clients use TLS */
  constructor(
    private readonly monitor: RedisServerAccess,
    topologyId: string,
    readonly traffic: TrafficLog,
    private readonly issueCertificate: (node: ForwardedNode) => ForwarderOptions['tls'],
  ) {
    this.#masterTracker = new MasterChangeTracker(traffic);
    this.#watcherId = `forwarders:${topologyId}`;
    monitor.setViewing(this.#watcherId, topologyId);
    // A program may connect as soon as the start of a node has been reported.
    this.#unsubscribe = monitor.store.subscribe(() =>
      this.#syncListenersWithContainers(monitor.store.get(topologyId)),
    );
    this.#timer = setInterval(() => {
      this.#closeUnresponsiveLinksOfHealedNodes();
      const topology = monitor.store.get(topologyId);
      this.#syncListenersWithContainers(topology);
      // A forwarder that does not listen cannot see the connections that its port refuses.
      for (const name of this.#refusingNodes) traffic.noteConnectFailure(name);
      if (topology && topology !== this.#lastSnapshot)
        this.update(topology).catch(warnOnError(monitor.log, 'forwarder'));
    }, MASTER_CHECK_INTERVAL_MS);
  }

  /** The port of the forwarder for the node with this port. */
  portFor(port: number): number | undefined {
    return this.#forwarderPorts.get(port);
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#unsubscribe();
    this.monitor.setViewing(this.#watcherId, undefined);
    await this.#pendingListenChanges;
    await Promise.all([...this.#forwarders.values()].map((forwarder) => forwarder.close()));
  }

  /** Also opens forwarders for nodes that have been added. */
  async update(topology: TopologySnapshot): Promise<void> {
    this.#lastSnapshot = topology;
    this.#masterTracker.update(topology, Date.now());
    const addedNodes = [...topology.nodes, ...(topology.joiningNodes ?? [])].filter(
      ({ name }) => !this.#forwarders.has(name),
    );
    if (addedNodes.length === 0) return;
    const openPromises = addedNodes.map((node) => this.#openForwarder(node));
    this.#pendingListenChanges = Promise.allSettled([this.#pendingListenChanges, ...openPromises]);
    await Promise.all(openPromises);
  }

  async #openForwarder(node: ForwardedNode): Promise<void> {
    const { traffic } = this;
    const isSentinel = node.intendedRole === 'sentinel';
    const forwarder = new Forwarder({
      tls: this.issueCertificate(node),
      translation: {
        isSentinel,
        forwarderPortFor: (port) => this.portFor(port),
        nodeAddressBehind: (port) => this.#nodeAddressForPort(port),
      },
      connect: () => this.#connect(node),
      onConnection: (connection) =>
        isSentinel
          ? traffic.behaviorTracker.createSentinelListener()
          : new ConnectionTrafficRecorder(traffic, connection),
      onError: (error) => this.monitor.log.debug(`forwarder of ${node.name}: ${errorMessage(error)}`),
      // An engine closes the connections to a published port when it disconnects the container.
      shouldHideServerClose: (name) => {
        if (traffic.isCutOffByFault(name)) this.#partitionedNodes.add(name);
        return traffic.isCutOffByFault(name);
      },
    });
    this.#forwarders.set(node.name, forwarder);
    this.#forwarderPorts.set(node.port, await forwarder.listen(FORWARDER_HOST, 0));
  }

  /**
   * The port of a node that does not run refuses connections. Clients such as phpredis then try another node, while a
   * connection that is accepted and closed fails their request.
   */
  #syncListenersWithContainers(topology: TopologySnapshot | undefined): void {
    for (const { name, port, container } of topology?.nodes ?? []) {
      const forwarder = this.#forwarders.get(name);
      const forwarderPort = this.portFor(port);
      if (!forwarder || forwarderPort === undefined) continue;
      const isDown = container?.state === 'exited' || container?.state === 'dead';
      if (isDown === this.#refusingNodes.has(name)) continue;
      if (isDown) {
        this.#refusingNodes.add(name);
        this.#pendingListenChanges = this.#pendingListenChanges.then(() => forwarder.stopListening());
      } else {
        this.#refusingNodes.delete(name);
        this.#pendingListenChanges = this.#pendingListenChanges
          .then(() => forwarder.listen(FORWARDER_HOST, forwarderPort))
          .catch((error: unknown) => {
            // Another process has the port for now. The next round tries again.
            this.#refusingNodes.add(name);
            this.monitor.log.warn(`forwarder of ${name}: ${errorMessage(error)}`);
          });
      }
    }
  }

  #nodeAddressForPort(port: number): ReturnType<AddressTranslation['nodeAddressBehind']> {
    const { nodes = [], joiningNodes: joining = [] } = this.#lastSnapshot ?? {};
    const node = [...nodes, ...joining].find((one) => this.portFor(one.port) === port);
    const host = node && hostOf(node);
    return node && host ? { host, port: node.port } : undefined;
  }

  /** A node that is back resets the connections that it no longer knows. */
  #closeUnresponsiveLinksOfHealedNodes(): void {
    for (const name of this.#partitionedNodes) {
      if (this.traffic.isCutOffByFault(name)) continue;
      this.#partitionedNodes.delete(name);
      for (const link of this.#forwarders.get(name)?.connectionsTo(name) ?? [])
        if (link.isUnresponsive) link.close();
    }
  }

  async #connect(node: ForwardedNode): Promise<UpstreamConnection> {
    const { name } = node;
    const startedAt = Date.now();
    const overdueTimer = setTimeout(
      () => this.traffic.noteConnectFailure(name),
      LATE_REPLY_TOLERANCE_MS,
    ).unref();
    try {
      return { node: name, stream: await dialForClient(this.monitor, node, HANDSHAKE_TIMEOUT_MS) };
    } catch (error) {
      this.traffic.noteConnectFailure(name);
      if (this.traffic.isCutOffByFault(name))
        await sleep(Math.max(0, startedAt + NO_ROUTE_DELAY_MS - Date.now()), undefined, { ref: false });
      throw error;
    } finally {
      clearTimeout(overdueTimer);
    }
  }
}
