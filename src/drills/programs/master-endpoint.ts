import { isIPv4 } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Application } from '../../core/application';
import { describePortOwner } from '../../core/docker/containers/port-holders';
import { assertPortFreeOnLocalhost } from '../../core/docker/networks/ports';
import { isLoopback } from '../../core/model/addresses/addresses';
import { clientEnvironmentOf } from '../../core/model/client-environment';
import type { Address } from '../../core/model/connection-info';
import { errorMessage, Failure, warnOnError } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { TopologyShape } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { authoritativeMaster, observedRole } from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import type { ProgramConnectionSettings } from '../../topologies/connection-code/program-access';
import { findExternalHosts } from '../../topologies/tls/authority';
import { loadCertificateIssuer } from '../../topologies/tls/topology-certificates';
import { Forwarder, type ForwarderOptions, type UpstreamConnection } from '../forwarder/forwarder';
import { ConnectionTrafficRecorder } from './forwarded/connection-log';
import type { TrafficLog } from './forwarded/traffic-log';
import {
  dialForClient,
  MASTER_CHECK_INTERVAL_MS,
  openTrafficLog,
  readKeyState,
  trustedCurrentMaster,
} from './forwarding';
import type { KeyLocation, KeyTypeAndTtl } from './locks/watched-lock';
import type { OldConnectionsMode } from './old-connections';

const LOOPBACK = '127.0.0.1';
const ALL_INTERFACES = '0.0.0.0';

/** The host name by which containers reach the machine that their engine runs on. */
const CONTAINER_HOST = 'host.docker.internal';

/** Variables that would lead a program past the endpoint. A provider shows no sentinels either. */
const ENDPOINT_BYPASSING_ENV_VARS = ['REDIS_SENTINELS', 'REDIS_SENTINEL_MASTER', 'REDIS_NAT_MAP'];

export interface MasterEndpointOptions {
  /** The address to listen on; loopback if omitted. */
  readonly host?: string | undefined;
  /** Any free one if omitted. */
  readonly port?: number | undefined;
  /** What to call the program, if only one uses the endpoint. */
  readonly program?: string | undefined;
}

export interface ListeningEndpoint {
  readonly endpoint: MasterEndpoint;
  readonly address: Address;
  /** Environment variables that lead programs to the endpoint. */
  readonly envVariables: Readonly<Record<string, string>>;
  readonly warning: Text | undefined;
}

const cannotListenFailure = (host: string, port: number, why?: string): Failure =>
  new Failure(text('The endpoint cannot listen on {0}', `${host}:${port}`), {
    why,
    next: text('Choose a free port, and an address of this machine.'),
  });

/** To be called before a topology is created for an endpoint. @throws Failure */
export function assertValidEndpointOptions(
  shape: TopologyShape,
  { host = LOOPBACK, port = 0 }: MasterEndpointOptions,
): void {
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
  if (!Number.isInteger(port) || port < 0 || port > 65_535) throw cannotListenFailure(host, port);
}

/** Puts an address in front of a topology that leads to its current master, until it is closed. @throws Failure, Cancelled */
export async function openMasterEndpoint(
  { monitor }: Application,
  {
    id,
    connectionSettings: access,
  }: { readonly id: string; readonly connectionSettings: ProgramConnectionSettings },
  { host = LOOPBACK, port = 0, program }: MasterEndpointOptions,
  { signal }: OperationContext,
): Promise<ListeningEndpoint> {
  const { info, password } = access;
  const certificateNames = [
    CONTAINER_HOST,
    ...findExternalHosts({ isLocal: true, publishedPortHosts: [] }, { publishOn: host }),
  ];
  const issuer = info.tls
    ? await loadCertificateIssuer(monitor, await monitor.queryNodesOrThrow(id), signal, certificateNames)
    : undefined;
  const tls = issuer?.issue({ container: 'endpoint', name: 'endpoint', address: LOOPBACK, index: -1 });
  const createEndpoint = async (): Promise<MasterEndpoint> => {
    const topology = await monitor.queryNodesOrThrow(id);
    const master = trustedCurrentMaster(topology);
    if (!master)
      throw new Failure(
        text('{0} has no master that an endpoint could forward connections to', topology.name),
      );
    const programNaming = { command: program, isOneProgram: program !== undefined };
    const trafficLog = await openTrafficLog(monitor, master, programNaming);
    const newEndpoint = new MasterEndpoint(monitor, id, master, trafficLog, tls);
    await newEndpoint.listen(host, port);
    return newEndpoint;
  };
  const endpoint = await createEndpoint().catch(async (error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    const engine = await monitor.connect();
    const portOwner = engine.isLocal ? await describePortOwner(engine, [port]) : undefined;
    if (!portOwner) throw error;
    const next = text('{0} {1}', portOwner, error.next ?? '');
    throw new Failure(error.what, { why: error.why, next, cause: error });
  });
  const variablesForHost = (endpointHost: string): Record<string, string> =>
    clientEnvironmentOf({ ...info, nodes: [{ host: endpointHost, port: endpoint.port }] }, password);
  const address = { host: host === ALL_INTERFACES ? LOOPBACK : host, port: endpoint.port };
  const allVariables = {
    ...access.variables,
    ...variablesForHost(address.host),
    ...(!isLoopback(host) && {
      REDIS_CONTAINER_URL: variablesForHost(host === ALL_INTERFACES ? CONTAINER_HOST : host).REDIS_URL ?? '',
    }),
  };
  return {
    endpoint,
    address,
    envVariables: Object.fromEntries(
      Object.entries(allVariables).filter(([name]) => !ENDPOINT_BYPASSING_ENV_VARS.includes(name)),
    ),
    warning:
      isLoopback(host) || password !== undefined
        ? undefined
        : text(
            'The endpoint listens on {0} without a password. Everyone who can reach it can connect.',
            host,
          ),
  };
}

/** How long a new connection waits for the nodes to say who is master. A frozen node never answers. */
const ROLE_QUERY_TIMEOUT_MS = 500;

/** A frozen master accepts connections, but completes no handshake. */
const HANDSHAKE_TIMEOUT_MS = 10_000;

/** In a planned failover, the master steps down before the sentinels know of its successor. */
const successorOf = ({ id }: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot | undefined =>
  topology.nodes.some((node) => node.id === id && observedRole(node) === 'replica')
    ? authoritativeMaster(topology)
    : undefined;

/** One address that leads to the current master of a topology, like the primary endpoint of a provider. */
export class MasterEndpoint {
  oldConnectionsMode: OldConnectionsMode = 'keep';
  /** The node that a drill is breaking. */
  faultedNode: string | undefined;
  readonly #forwarder: Forwarder;
  #master: NodeSnapshot;
  #port = 0;
  /**
   * The last query of the nodes that a closed connection has caused, and how many connections the servers had closed
   * when it began.
   */
  #lastRoleQuery: { readonly closeCount: number; readonly done: Promise<unknown> } = {
    closeCount: 0,
    done: Promise.resolve(),
  };
  #masterCheckTimer: NodeJS.Timeout | undefined;

  constructor(
    private readonly monitor: RedisServerAccess,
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
          traffic.noteConnectFailure();
          throw error;
        }),
      onConnection: (connection) => new ConnectionTrafficRecorder(traffic, connection),
      onError: (error) => monitor.log.debug(`endpoint: ${errorMessage(error)}`),
      shouldHideServerClose: (node) => this.oldConnectionsMode === 'silent' && node === this.faultedNode,
    });
  }

  get port(): number {
    return this.#port;
  }

  async close(): Promise<void> {
    clearInterval(this.#masterCheckTimer);
    this.monitor.setViewing(`endpoint:${this.#port}`, undefined);
    await this.#forwarder.close();
  }

  readKeyTypeAndTtl(location: KeyLocation): Promise<KeyTypeAndTtl | undefined> {
    return readKeyState(this.monitor, this.topologyId, location);
  }

  /** @param port 0 for any free one @throws Failure */
  async listen(host: string, port: number): Promise<void> {
    const listening = assertPortFreeOnLocalhost(host, port).then(() => this.#forwarder.listen(host, port));
    this.#port = await listening.catch((error: unknown) => {
      throw cannotListenFailure(host, port, errorMessage(error));
    });
    this.monitor.setViewing(`endpoint:${this.#port}`, this.topologyId);
    this.#masterCheckTimer = setInterval(() => this.#updateMaster(), MASTER_CHECK_INTERVAL_MS);
  }

  /** While no master is known, the last one stays, as a DNS record would. */
  #updateMaster(): void {
    const topology = this.monitor.store.get(this.topologyId);
    const oldMaster = this.#master;
    this.#master =
      (topology && (trustedCurrentMaster(topology) ?? successorOf(oldMaster, topology))) ?? oldMaster;
    const now = Date.now();
    if (this.#master.name !== oldMaster.name) this.#onMasterReplaced(oldMaster.name, now);
    // This comes after the switch, so that a connection that has just been cut off does not count as served.
    for (const node of topology?.nodes ?? [])
      if (observedRole(node) === 'replica') this.traffic.noteBecameReplica(node.name, now);
  }

  #onMasterReplaced(oldMasterName: string, at: number): void {
    this.traffic.changeMaster(this.#master.name, at);
    for (const link of this.#forwarder.connectionsTo(oldMasterName)) {
      if (this.oldConnectionsMode === 'close') link.close();
      if (this.oldConnectionsMode === 'silent') link.makeUnresponsive();
    }
  }

  async #connect(): Promise<UpstreamConnection> {
    // A master closes connections when it steps down, and their clients are back before the next round of polling.
    const closeCount = this.traffic.serverCloseCount;
    if (closeCount !== this.#lastRoleQuery.closeCount) {
      const done = this.monitor.queryNodes(this.topologyId).catch(warnOnError(this.monitor.log, 'endpoint'));
      this.#lastRoleQuery = { closeCount, done };
    }
    await Promise.race([this.#lastRoleQuery.done, sleep(ROLE_QUERY_TIMEOUT_MS, undefined, { ref: false })]);
    this.#updateMaster();
    const { name } = this.#master;
    const stream = await dialForClient(this.monitor, this.#master, HANDSHAKE_TIMEOUT_MS);
    if (name === this.#master.name) return { node: name, stream };
    // The master changed while we were dialing. #onMasterReplaced has not seen this connection to the old one, so we
    // dial again.
    stream.destroy();
    return this.#connect();
  }
}
