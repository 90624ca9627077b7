import { isIPv4 } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Application } from '../../core/application';
import { describePortOwner } from '../../core/docker/networks/port-holders';
import { assertOnlyListener } from '../../core/docker/networks/ports';
import { isLoopback } from '../../core/model/addresses/addresses';
import { environmentOf } from '../../core/model/client-environment';
import type { Address } from '../../core/model/connection-info';
import { errorMessage, Failure, warnOf } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Shape } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { observedRole, rightfulMaster } from '../../core/model/topology';
import type { ServerAccess } from '../../core/monitor/roles';
import type { ProgramAccess } from '../../topologies/connection-code/program-access';
import { reachedAt } from '../../topologies/tls/authority';
import { issuerOf } from '../../topologies/tls/topology-certificates';
import { Forwarder, type ForwarderOptions, type Upstream } from '../forwarder/forwarder';
import { ConnectionLog } from './forwarded/connection-log';
import type { TrafficLog } from './forwarded/traffic-log';
import { currentMaster, dialForClient, FOLLOW_MS, openTrafficLog, readKeyState } from './forwarding';
import type { KeyPlace, KeyState } from './locks/watched-lock';
import type { OldConnections } from './old-connections';

const LOOPBACK = '127.0.0.1';
const EVERY_ADDRESS = '0.0.0.0';

/** What containers call the machine that their engine runs on. */
const CONTAINER_HOST = 'host.docker.internal';

/** Variables that would lead a program past the endpoint. A provider shows no sentinels either. */
const BYPASSING = ['REDIS_SENTINELS', 'REDIS_SENTINEL_MASTER', 'REDIS_NAT_MAP'];

export interface EndpointRequest {
  /** The address to listen on; loopback if omitted. */
  readonly host?: string | undefined;
  /** Any free one if omitted. */
  readonly port?: number | undefined;
  /** What to call the program, if only one uses the endpoint. */
  readonly program?: string | undefined;
}

export interface OpenEndpoint {
  readonly endpoint: MasterEndpoint;
  readonly address: Address;
  /** Environment variables that lead programs to it. */
  readonly variables: Readonly<Record<string, string>>;
  readonly warning: Text | undefined;
}

const cannotListen = (host: string, port: number, why?: string): Failure =>
  new Failure(text('The endpoint cannot listen on {0}', `${host}:${port}`), {
    why,
    next: text('Choose a free port, and an address of this machine.'),
  });

/** To be called before a topology is created for an endpoint. @throws Failure */
export function assertEndpointPossible(shape: Shape, { host = LOOPBACK, port = 0 }: EndpointRequest): void {
  if (shape === 'cluster')
    throw new Failure(
      text('An endpoint routes connections to one master, but a cluster has several masters'),
      {
        next: text(
          'Choose the shape “sentinel” or “replication”, or use a cluster client without an endpoint.',
        ),
      },
    );
  if (!isIPv4(host))
    throw new Failure(text('The endpoint cannot listen on {0}', host), {
      next: text('Use an IPv4 address of this machine, or 0.0.0.0 for all of them.'),
    });
  if (!Number.isInteger(port) || port < 0 || port > 65_535) throw cannotListen(host, port);
}

/** Puts an address in front of a topology that leads to its current master, until it is closed. @throws Failure, Cancelled */
export async function openEndpoint(
  { monitor }: Application,
  { id, access }: { readonly id: string; readonly access: ProgramAccess },
  { host = LOOPBACK, port = 0, program }: EndpointRequest,
  { signal }: OperationContext,
): Promise<OpenEndpoint> {
  const { info, password } = access;
  const names = [CONTAINER_HOST, ...reachedAt({ local: true, portHosts: [] }, { publishOn: host })];
  const issuer = info.tls ? await issuerOf(monitor, await monitor.query(id), signal, names) : undefined;
  const tls = issuer?.issue({ container: 'endpoint', name: 'endpoint', address: LOOPBACK, index: -1 });
  const open = async (): Promise<MasterEndpoint> => {
    const topology = await monitor.query(id);
    const master = currentMaster(topology);
    if (!master)
      throw new Failure(
        text('{0} has no master that an endpoint could forward connections to', topology.name),
      );
    const naming = { command: program, isOneProgram: program !== undefined };
    const traffic = await openTrafficLog(monitor, master, naming);
    const opened = new MasterEndpoint(monitor, id, master, traffic, tls);
    await opened.listen(host, port);
    return opened;
  };
  const endpoint = await open().catch(async (error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    const engine = await monitor.connect();
    const holder = engine.local ? await describePortOwner(engine, [port]) : undefined;
    if (!holder) throw error;
    const next = text('{0} {1}', holder, error.next ?? '');
    throw new Failure(error.what, { why: error.why, next, cause: error });
  });
  const variablesAt = (at: string): Record<string, string> =>
    environmentOf({ ...info, nodes: [{ host: at, port: endpoint.port }] }, password);
  const address = { host: host === EVERY_ADDRESS ? LOOPBACK : host, port: endpoint.port };
  const all = {
    ...access.variables,
    ...variablesAt(address.host),
    ...(!isLoopback(host) && {
      REDIS_CONTAINER_URL: variablesAt(host === EVERY_ADDRESS ? CONTAINER_HOST : host).REDIS_URL ?? '',
    }),
  };
  return {
    endpoint,
    address,
    variables: Object.fromEntries(Object.entries(all).filter(([name]) => !BYPASSING.includes(name))),
    warning:
      isLoopback(host) || password !== undefined
        ? undefined
        : text(
            'The endpoint listens on {0} without a password. Everyone who can reach it can connect.',
            host,
          ),
  };
}

/** How long a new connection waits for the nodes to say who is master. A frozen one never does. ms */
const CHECK_MS = 500;

/** A frozen master accepts connections, but completes no handshake. ms */
const HANDSHAKE_MS = 10_000;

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

  constructor(
    private readonly monitor: ServerAccess,
    private readonly topologyId: string,
    master: NodeSnapshot,
    readonly traffic: TrafficLog,
    tls: ForwarderOptions['tls'],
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

  /** @param port 0 for any free one @throws Failure */
  async listen(host: string, port: number): Promise<void> {
    const listening = assertOnlyListener(host, port).then(() => this.#forwarder.listen(host, port));
    this.#port = await listening.catch((error: unknown) => {
      throw cannotListen(host, port, errorMessage(error));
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
      const done = this.monitor.askAll(this.topologyId).catch(warnOf(this.monitor.log, 'endpoint'));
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
