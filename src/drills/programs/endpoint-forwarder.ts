import { setTimeout as sleep } from 'node:timers/promises';
import { assertOnlyListener } from '../../core/docker/networks/ports';
import { errorMessage, Failure } from '../../core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole, rightfulMaster } from '../../core/model/topology';
import type { ServerAccess } from '../../core/monitor/roles';
import { Forwarder, type ForwarderOptions, type Upstream } from '../forwarder/forwarder';
import { ConnectionLog } from './forwarded/connection-log';
import type { TrafficLog } from './forwarded/traffic-log';
import { currentMaster, dialForClient, FOLLOW_MS, openTrafficLog, readKeyState } from './forwarding';
import type { KeyPlace, KeyState } from './locks/watched-lock';
import type { OldConnections } from './old-connections';

/** How long a new connection waits for the nodes to say who is master. A frozen one never does. ms */
const CHECK_MS = 500;

/** A frozen master accepts connections, but completes no handshake. ms */
const HANDSHAKE_MS = 10_000;

export interface EndpointOptions extends Pick<ForwarderOptions, 'tls'> {
  readonly host: string;
  /** 0 for any free one. */
  readonly port: number;
  /** What to call the program, if only one uses the endpoint. */
  readonly program?: string | undefined;
}

/** In a planned failover, the master steps down before the sentinels know of its heir. */
const heirOf = ({ id }: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot | undefined =>
  topology.nodes.some((node) => node.id === id && observedRole(node) === 'replica')
    ? rightfulMaster(topology)
    : undefined;

/** One address that leads to the current master of a topology, like the primary endpoint of a provider. */
export class MasterEndpoint {
  oldConnections: OldConnections = 'keep';
  /** The node that a drill is breaking. */
  victim: string | undefined;
  readonly #forwarder: Forwarder;
  #master: NodeSnapshot;
  #port = 0;
  /** The last query of the nodes that a closed connection has caused, and the count of those at its start. */
  #check: { readonly closes: number; readonly done: Promise<unknown> } = {
    closes: 0,
    done: Promise.resolve(),
  };
  #timer: NodeJS.Timeout | undefined;

  /** @throws Failure */
  static async open(
    monitor: ServerAccess,
    topologyId: string,
    options: EndpointOptions,
  ): Promise<MasterEndpoint> {
    const topology = await monitor.query(topologyId);
    const master = currentMaster(topology);
    if (!master)
      throw new Failure(
        text('{0} has no master that an endpoint could forward connections to', topology.name),
      );
    const command = options.program;
    const traffic = await openTrafficLog(monitor, master, { command, isOneProgram: command !== undefined });
    const endpoint = new MasterEndpoint(monitor, topologyId, master, traffic, options);
    await endpoint.#listen(options);
    return endpoint;
  }

  private constructor(
    private readonly monitor: ServerAccess,
    private readonly topologyId: string,
    master: NodeSnapshot,
    readonly traffic: TrafficLog,
    { tls }: EndpointOptions,
  ) {
    this.#master = master;
    this.#forwarder = new Forwarder({
      tls,
      connect: () =>
        this.#connect().catch((error: unknown) => {
          traffic.turnAway();
          throw error;
        }),
      onConnection: (connection) => new ConnectionLog(traffic, connection),
      onError: (error) => monitor.log.debug(`endpoint: ${errorMessage(error)}`),
      hidesEndOf: (node) => this.oldConnections === 'silent' && node === this.victim,
    });
  }

  get port(): number {
    return this.#port;
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.monitor.attention(`endpoint:${this.#port}`, undefined);
    await this.#forwarder.close();
  }

  readKey(place: KeyPlace): Promise<KeyState | undefined> {
    return readKeyState(this.monitor, this.topologyId, place);
  }

  async #listen({ host, port }: EndpointOptions): Promise<void> {
    const listening = assertOnlyListener(host, port).then(() => this.#forwarder.listen(host, port));
    this.#port = await listening.catch((error: unknown) => {
      throw new Failure(text('The endpoint cannot listen on {0}', `${host}:${port}`), {
        why: errorMessage(error),
        next: text('Choose a free port, and an address of this machine.'),
      });
    });
    this.monitor.attention(`endpoint:${this.#port}`, this.topologyId);
    this.#timer = setInterval(() => this.#follow(), FOLLOW_MS);
  }

  /** While no master is known, the last one stays, as a DNS record would. */
  #follow(): void {
    const topology = this.monitor.store.get(this.topologyId);
    const old = this.#master;
    this.#master = (topology && (currentMaster(topology) ?? heirOf(old, topology))) ?? old;
    const now = Date.now();
    if (this.#master.name !== old.name) this.#leave(old.name, now);
    // Only now, so that no connection counts as served that has just been cut off.
    for (const node of topology?.nodes ?? [])
      if (observedRole(node) === 'replica') this.traffic.reinstate(node.name, now);
  }

  #leave(old: string, at: number): void {
    this.traffic.changeMaster(this.#master.name, at);
    for (const link of this.#forwarder.linksTo(old)) {
      if (this.oldConnections === 'close') link.close();
      if (this.oldConnections === 'silent') link.silence();
    }
  }

  async #connect(): Promise<Upstream> {
    // A master closes connections when it steps down, and their clients are back before the next round of polling.
    const closes = this.traffic.serverCloses;
    if (closes !== this.#check.closes) {
      const done = this.monitor
        .askAll(this.topologyId)
        .catch((error: unknown) => this.monitor.log.warn(`endpoint: ${errorMessage(error)}`));
      this.#check = { closes, done };
    }
    await Promise.race([this.#check.done, sleep(CHECK_MS, undefined, { ref: false })]);
    this.#follow();
    const { name } = this.#master;
    const stream = await dialForClient(this.monitor, this.#master, HANDSHAKE_MS);
    if (name === this.#master.name) return { node: name, stream };
    // The master changed while we were dialing. #leave has not seen this connection to the old one, so we dial again.
    stream.destroy();
    return this.#connect();
  }
}
