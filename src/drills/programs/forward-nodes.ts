import { setTimeout as sleep } from 'node:timers/promises';
import type { Application } from '../../core/application';
import { environmentOf, NAT_MAP_VARIABLE } from '../../core/model/client-environment';
import { type Address, type ConnectionInfo, natMapOf } from '../../core/model/connection-info';
import { errorMessage, existing, Failure, warnOf } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hostOf, mastersOf } from '../../core/model/topology';
import type { ServerAccess } from '../../core/monitor/roles';
import type { ProgramAccess } from '../../topologies/connection-code/program-access';
import { issuerOf } from '../../topologies/tls/topology-certificates';
import { Forwarder, type ForwarderOptions, type Upstream } from '../forwarder/forwarder';
import { FORWARDER_HOST, type Translation } from '../forwarder/translate-addresses';
import { LATE_REPLY_MS } from './exchange';
import { ConnectionLog } from './forwarded/connection-log';
import type { TrafficLog } from './forwarded/traffic-log';
import { dialForClient, FOLLOW_MS, MasterFollower, openTrafficLog } from './forwarding';

/** Has the addresses of the forwarders. */
export interface ForwardedNodes extends ProgramAccess {
  readonly forwarders: NodeForwarders;
}

/** Whether a topology's ports are for this machine alone. Otherwise, forwarders would shut out programs elsewhere. */
export const isOnlyPublishedHere = ({ monitor }: Application, id: string): boolean =>
  monitor.store.get(id)?.nodes.every(({ container }) => container?.publishedOn === FORWARDER_HOST) ?? false;

/**
 * Puts a forwarder in front of each node, until they are closed, so that drills see the commands and replies of programs.
 * @param command what to call a program that has no client name
 * @throws Failure, Cancelled
 */
export async function forwardNodes(
  { monitor }: Application,
  { id, access }: { readonly id: string; readonly access: ProgramAccess },
  command: string | undefined,
  { signal }: OperationContext,
): Promise<ForwardedNodes> {
  const { info, password, variables } = access;
  const topology = await monitor.query(id);
  const issuer = info.tls ? await issuerOf(monitor, topology, signal) : undefined;
  const certify = ({ name, container }: ForwardedNode) =>
    issuer?.issue({ container: container?.name ?? name, name, address: FORWARDER_HOST, index: -1 });
  const [master] = mastersOf(topology);
  if (!master) throw new Failure(text('{0} has no master that responds', topology.name));
  const traffic = await openTrafficLog(monitor, master, { command, user: info.user ?? 'default' });
  const forwarders = new NodeForwarders(monitor, topology.id, traffic, certify);
  await forwarders.follow(topology).catch(async (error: unknown) => {
    await forwarders.close();
    throw new Failure(text('Connections to {0} cannot be forwarded', topology.name), {
      why: errorMessage(error),
      remedies: ['retry'],
    });
  });
  const moved = ({ port }: Address): Address => ({
    host: FORWARDER_HOST,
    port: existing(forwarders.portFor(port)),
  });
  // Replies need no map, but a program may still look up an address that it has from elsewhere.
  const mapped = (all: ConnectionInfo['natMap']): ConnectionInfo['natMap'] =>
    all.map(({ inside, outside }) => ({ inside, outside: moved(outside) }));
  const forwarded: ConnectionInfo = {
    ...info,
    nodes: info.nodes.map(moved),
    sentinels: info.sentinels.map(moved),
    natMap: mapped(info.natMap),
    sentinelMap: mapped(info.sentinelMap),
    containerMap: mapped(info.containerMap),
  };
  return {
    forwarders,
    info: forwarded,
    password,
    variables: {
      ...variables,
      ...environmentOf(forwarded, password),
      ...(NAT_MAP_VARIABLE in variables && { [NAT_MAP_VARIABLE]: JSON.stringify(natMapOf(forwarded)) }),
    },
  };
}

/** Linux reports "no route to host" after this long, if nothing answers at an address of its own network. ms */
const NO_ROUTE_MS = 3000;

/** A frozen node accepts connections, but completes no handshake. It is the client that has to give up. ms */
const HANDSHAKE_MS = 3_600_000;

/** It may still be joining its topology. */
type ForwardedNode = Omit<NodeSnapshot, 'answer'>;

/**
 * A forwarder in front of each node of a topology. Their replies lead clients to each other, never to the nodes. Each has
 * a port of its own: listening on the announced ports would not work for container addresses, on the built-in engine, or
 * after the run has ended. They run in our own process, because drills must read the traffic.
 */
class NodeForwarders {
  readonly #follower: MasterFollower;
  readonly #watcher: string;
  /** By the name of the node. They outlive its container, so that a killed node keeps its address. */
  readonly #forwarders = new Map<string, Forwarder>();
  /** The port of each forwarder, by that of its node. */
  readonly #ports = new Map<number, number>();
  /** The nodes whose links may have gone silent. */
  readonly #partitioned = new Set<string>();
  /** The nodes whose forwarders do not listen. */
  readonly #refusing = new Set<string>();
  #listening: Promise<unknown> = Promise.resolve();
  #followed: TopologySnapshot | undefined;
  readonly #timer: NodeJS.Timeout;
  readonly #unsubscribe: () => void;

  /** @param certify issues the certificate of a node's forwarder, if clients use TLS */
  constructor(
    private readonly monitor: ServerAccess,
    topologyId: string,
    readonly traffic: TrafficLog,
    private readonly certify: (node: ForwardedNode) => ForwarderOptions['tls'],
  ) {
    this.#follower = new MasterFollower(traffic);
    this.#watcher = `forwarders:${topologyId}`;
    monitor.attention(this.#watcher, topologyId);
    // A program may connect as soon as the start of a node has been reported.
    this.#unsubscribe = monitor.store.subscribe(() => this.#followContainers(monitor.store.get(topologyId)));
    this.#timer = setInterval(() => {
      this.#endPartitions();
      const topology = monitor.store.get(topologyId);
      this.#followContainers(topology);
      // Nobody sees a connection that is refused.
      for (const name of this.#refusing) traffic.turnAway(name);
      if (topology && topology !== this.#followed)
        this.follow(topology).catch(warnOf(monitor.log, 'forwarder'));
    }, FOLLOW_MS);
  }

  /** The port of the forwarder for the node with this port. */
  portFor(port: number): number | undefined {
    return this.#ports.get(port);
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#unsubscribe();
    this.monitor.attention(this.#watcher, undefined);
    await this.#listening;
    await Promise.all([...this.#forwarders.values()].map((forwarder) => forwarder.close()));
  }

  /** Also opens forwarders for nodes that have been added. */
  async follow(topology: TopologySnapshot): Promise<void> {
    this.#followed = topology;
    this.#follower.follow(topology, Date.now());
    const added = [...topology.nodes, ...(topology.joining ?? [])].filter(
      ({ name }) => !this.#forwarders.has(name),
    );
    if (added.length === 0) return;
    const opening = added.map((node) => this.#listenFor(node));
    this.#listening = Promise.allSettled([this.#listening, ...opening]);
    await Promise.all(opening);
  }

  async #listenFor(node: ForwardedNode): Promise<void> {
    const { traffic } = this;
    const isSentinel = node.intended === 'sentinel';
    const forwarder = new Forwarder({
      tls: this.certify(node),
      translation: {
        isSentinel,
        portFor: (port) => this.portFor(port),
        nodeBehind: (port) => this.#nodeBehind(port),
      },
      connect: () => this.#connect(node),
      onConnection: (connection) =>
        isSentinel ? traffic.options.openSentinel() : new ConnectionLog(traffic, connection),
      onError: (error) => this.monitor.log.debug(`forwarder of ${node.name}: ${errorMessage(error)}`),
      // An engine closes the connections to a published port when it disconnects the container.
      hidesEndOf: (name) => {
        if (traffic.isDisconnected(name)) this.#partitioned.add(name);
        return traffic.isDisconnected(name);
      },
    });
    this.#forwarders.set(node.name, forwarder);
    this.#ports.set(node.port, await forwarder.listen(FORWARDER_HOST, 0));
  }

  /**
   * The port of a node that does not run refuses connections. Clients such as phpredis then try another node, while a
   * connection that is accepted and closed fails their request.
   */
  #followContainers(topology: TopologySnapshot | undefined): void {
    for (const { name, port, container } of topology?.nodes ?? []) {
      const forwarder = this.#forwarders.get(name);
      const own = this.portFor(port);
      if (!forwarder || own === undefined) continue;
      const isDown = container?.state === 'exited' || container?.state === 'dead';
      if (isDown === this.#refusing.has(name)) continue;
      if (isDown) {
        this.#refusing.add(name);
        this.#listening = this.#listening.then(() => forwarder.stopListening());
      } else {
        this.#refusing.delete(name);
        this.#listening = this.#listening
          .then(() => forwarder.listen(FORWARDER_HOST, own))
          .catch((error: unknown) => {
            // Another process has the port for now. The next round tries again.
            this.#refusing.add(name);
            this.monitor.log.warn(`forwarder of ${name}: ${errorMessage(error)}`);
          });
      }
    }
  }

  #nodeBehind(port: number): ReturnType<Translation['nodeBehind']> {
    const { nodes = [], joining = [] } = this.#followed ?? {};
    const node = [...nodes, ...joining].find((one) => this.portFor(one.port) === port);
    const host = node && hostOf(node);
    return node && host ? { host, port: node.port } : undefined;
  }

  /** A node that is back resets the connections that it no longer knows. */
  #endPartitions(): void {
    for (const name of this.#partitioned) {
      if (this.traffic.isDisconnected(name)) continue;
      this.#partitioned.delete(name);
      for (const link of this.#forwarders.get(name)?.linksTo(name) ?? []) if (link.isSilent) link.close();
    }
  }

  async #connect(node: ForwardedNode): Promise<Upstream> {
    const { name } = node;
    const at = Date.now();
    const overdue = setTimeout(() => this.traffic.turnAway(name), LATE_REPLY_MS).unref();
    try {
      return { node: name, stream: await dialForClient(this.monitor, node, HANDSHAKE_MS) };
    } catch (error) {
      this.traffic.turnAway(name);
      if (this.traffic.isDisconnected(name))
        await sleep(Math.max(0, at + NO_ROUTE_MS - Date.now()), undefined, { ref: false });
      throw error;
    } finally {
      clearTimeout(overdue);
    }
  }
}
