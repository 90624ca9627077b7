import type { Engine } from '../../core/docker/engine';
import { isWaitingForDns } from '../../core/docker/networks/name-lookups';
import { readListeningPorts } from '../../core/docker/networks/ports';
import {
  readServerStartup,
  readStoredNodeIds,
  type ServerStartup,
} from '../../core/docker/servers/read-startup';
import { CLUSTER_BUS_PORT_OFFSET } from '../../core/model/cluster-facts';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { Login } from '../../core/model/secrets';
import type { ContainerFacts } from '../../core/model/snapshot';
import type { DiscoveryOptions } from '../../core/monitor/discoverer';
import { buildServerTarget, connectionPoolKey } from '../../core/monitor/server-target';
import type { NodeConnection } from '../../core/redis/connection';
import { queryNode } from '../../core/redis/queries/query-node';
import type { TlsIdentity } from '../../core/redis/tls';
import { timeLimits } from '../../core/time-limits';
import { type DiscoveredContainer, DiscoveredServer } from './discovered-container';
import { areDeployedTogether } from './grouping/container-proximity';
import { type PortProbeVerdict, probeServer, respondsToTlsHandshake } from './probe';

interface DiscoveryProbeOptions extends Pick<DiscoveryOptions, 'connections' | 'log' | 'now' | 'onChange'> {
  readonly loginOf: (server: DiscoveredServer) => Promise<Login | undefined>;
  /** How to verify a server over TLS, or undefined if it is reached without TLS. Rejects with a Failure. */
  readonly tlsIdentityOf: (server: DiscoveredServer) => Promise<TlsIdentity | undefined>;
}

/** How long to wait before probing a container again that turned out not to run a server. */
const REPROBE_DELAY_MS = 60_000;

/**
 * A starting server is not listening or answering yet. It is probed again after this delay, which doubles each time.
 */
const FIRST_RETRY_DELAY_MS = 500;

/** How many stopped containers to read at a time. The engine mounts each one's file system for this. */
const MAX_CONCURRENT_READS = 4;

/** Examines containers when they are due. Only reads from servers. */
export class DiscoveryProbes {
  readonly #examinations = new Set<Promise<void>>();
  /** Examinations of running containers whose command does not rule out a server. Views wait only for these. */
  readonly #likelyServerExaminations = new Set<Promise<void>>();
  /** One timer per container that waits for another attempt, since their delays differ. */
  readonly #retryTimers = new Set<NodeJS.Timeout>();
  #activeReadCount = 0;
  /** Containers that are due, and wait until fewer are being read. */
  #queue: DiscoveredContainer[] = [];
  #engine: Engine | undefined;

  constructor(private readonly options: DiscoveryProbeOptions) {}

  /** Sets the engine; undefined for none. Examinations in progress finish without reporting. */
  setEngine(engine: Engine | undefined): void {
    this.#engine = engine;
    this.#queue = [];
    for (const timer of this.#retryTimers) clearTimeout(timer);
    this.#retryTimers.clear();
  }

  get isBusy(): boolean {
    return this.#examinations.size > 0;
  }

  examineDueContainers(candidates: Iterable<DiscoveredContainer>): void {
    const engine = this.#engine;
    if (!engine) return;
    const containers = [...candidates];
    this.#queue = [];
    for (const container of containers) {
      if (!container.isDueForProbe(this.options.now())) continue;
      // A topology would be reported without its stopped nodes if they had to wait for their turn.
      const isUrgent = containers.some(
        (other) => other.isRunning && areDeployedTogether(other.row, container.row),
      );
      if (!isUrgent && this.#activeReadCount >= MAX_CONCURRENT_READS) this.#queue.push(container);
      else this.#startExamination(engine, container);
    }
  }

  /** Views do not wait for queued containers: there may be hundreds. */
  #examineQueued(): void {
    while (this.#engine && this.#activeReadCount < MAX_CONCURRENT_READS) {
      const container = this.#queue.shift();
      if (!container) return;
      if (container.isDueForProbe(this.options.now()))
        this.#startExamination(this.#engine, container, { holdsViews: false });
    }
  }

  #startExamination(
    engine: Engine,
    container: DiscoveredContainer,
    { holdsViews: blocksViews = true } = {},
  ): void {
    container.isBeingExamined = true;
    const notifyChange = () => {
      if (this.#engine === engine) this.options.onChange();
    };
    const { promise: likelyServerExamination, resolve: resolveLikely } = Promise.withResolvers<void>();
    if (blocksViews) this.#likelyServerExaminations.add(likelyServerExamination);
    const unblockViews = () => {
      resolveLikely();
      if (
        this.#likelyServerExaminations.delete(likelyServerExamination) &&
        this.#likelyServerExaminations.size === 0
      )
        notifyChange();
    };
    const examination = this.#examineSafely(engine, container, unblockViews).finally(() => {
      container.isBeingExamined = false;
      this.#examinations.delete(examination);
      unblockViews();
      this.#examineQueued();
      if (!this.isBusy) notifyChange();
    });
    this.#examinations.add(examination);
  }

  /** Waits until containers have been examined, for at most the given time. @returns whether there were any */
  async waitForExaminations(timeoutMs: number, scope: 'likely' | 'all'): Promise<boolean> {
    const examinations = scope === 'all' ? this.#examinations : this.#likelyServerExaminations;
    if (examinations.size === 0) return false;
    const { promise: timeout, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, timeoutMs);
    const waitForAll = async (): Promise<void> => {
      do await Promise.all(examinations);
      while (scope === 'all' && this.#activeReadCount > 0);
    };
    await Promise.race([waitForAll(), timeout]);
    clearTimeout(timer);
    return true;
  }

  async #examineSafely(
    engine: Engine,
    container: DiscoveredContainer,
    unblockViews: () => void,
  ): Promise<void> {
    try {
      await (container.isRunning
        ? this.#examineRunning(engine, container, unblockViews)
        : this.#examineStopped(engine, container));
    } catch (error) {
      // An error of the engine says nothing about the container.
      container.probeAttempts++;
      this.#scheduleRetry(container);
      this.options.log.debug(`${container.row.facts.name} could not be examined: ${errorMessage(error)}`);
    }
  }

  async #examineRunning(
    engine: Engine,
    container: DiscoveredContainer,
    unblockViews: () => void,
  ): Promise<void> {
    const { now } = this.options;
    const startup = await readServerStartup(engine, container.row.facts.id);
    container.startup = startup;
    if (!startup.isServer) unblockViews();
    const tools = this.#createProbeTools(engine, container);
    const referencedPorts = [...container.unprobedReferencedPorts];
    container.unprobedReferencedPorts.clear();
    if (container.servers.size > 0 && !container.notRunSinceDiscovery) {
      const { serverPorts: servers } = await probePorts(
        await filterToContainerPorts(referencedPorts, tools),
        tools,
      );
      return this.#queryNewServers(container, servers, tools);
    }
    const { verdict, serverPorts: servers } = await probeContainer(startup, tools);
    container.probeAttempts++;
    if (servers.length > 0) {
      container.setRespondingPorts(servers);
      return this.#queryNewServers(container, servers, tools);
    }
    if (startup.isServer && verdict !== 'other') {
      // A server that hangs, keeps crashing or was never started by its script still belongs to its topology.
      if (!startup.isStarting) await this.#addServerFromFiles(engine, container, startup);
      this.#scheduleRetry(container);
      return;
    }
    container.setRespondingPorts([]);
    container.nextProbeAt = now() + REPROBE_DELAY_MS;
  }

  /** Schedules another attempt after 0.5 s, then after twice as long each time, up to a minute. */
  #scheduleRetry(container: DiscoveredContainer): void {
    const delayMs = Math.min(FIRST_RETRY_DELAY_MS * 2 ** (container.probeAttempts - 1), REPROBE_DELAY_MS);
    container.nextProbeAt = this.options.now() + delayMs;
    const timer = setTimeout(() => {
      this.#retryTimers.delete(timer);
      this.options.onChange();
    }, delayMs);
    this.#retryTimers.add(timer.unref());
  }

  /** Queries servers that were just discovered. */
  async #queryNewServers(
    container: DiscoveredContainer,
    ports: readonly number[],
    { connect }: PortProbeTools,
  ): Promise<void> {
    const { now } = this.options;
    await Promise.all(
      container.getOrAddServers(ports).map(async (server) => {
        server.storePollResult(
          await queryNode(connect(server.port), { kind: 'unknown' }, now, timeLimits.poll),
        );
      }),
    );
  }

  /** A stopped server cannot be queried, but its command and files may show which topology it belongs to. */
  async #examineStopped(engine: Engine, container: DiscoveredContainer): Promise<void> {
    this.#activeReadCount++;
    try {
      const startup = await readServerStartup(engine, container.row.facts.id);
      if (startup.isServer) await this.#addServerFromFiles(engine, container, startup);
      else container.startup = startup;
    } finally {
      this.#activeReadCount--;
    }
  }

  async #addServerFromFiles(
    engine: Engine,
    container: DiscoveredContainer,
    startup: ServerStartup,
  ): Promise<void> {
    const ids = await readStoredNodeIds(engine, container.row.facts.id, startup);
    container.startup = startup;
    container.notRunSinceDiscovery = true;
    container.getOrAddServers([startup.expectedPort], ids);
  }

  /**
   * A server that waits for DNS may take longer than a listing waits. Meanwhile, its files show which topology it
   * belongs to.
   */
  async #isWaitingForDns(engine: Engine, container: DiscoveredContainer): Promise<boolean> {
    if (!(await isWaitingForDns(engine, container.row.facts.id))) return false;
    if (container.servers.size === 0 && container.startup?.isServer)
      await this.#addServerFromFiles(engine, container, container.startup);
    return true;
  }

  #createProbeTools(engine: Engine, container: DiscoveredContainer): PortProbeTools {
    const { connections, log } = this.options;
    const serverAt = (port: number) => container.servers.get(port) ?? new DiscoveredServer(container, port);
    const targetAt = (server: DiscoveredServer) => {
      const login = () => this.options.loginOf(server);
      const target = buildServerTarget(engine, server.node, login, () => this.options.tlsIdentityOf(server));
      const isSentinel = container.startup?.isSentinel === true;
      return { ...target, isSentinel, isWaitingForDns: () => this.#isWaitingForDns(engine, container) };
    };
    const connect = (port: number) => {
      const server = serverAt(port);
      return connections.connectionTo(connectionPoolKey(server.node), targetAt(server));
    };
    const probeTls = async (port: number) => {
      const isTls = await respondsToTlsHandshake(targetAt(serverAt(port)));
      if (isTls) container.recordTlsPort(port);
      return isTls;
    };
    const close = (port: number) => {
      // Polling would have to find out again that it is blocked.
      if (!connect(port).sentinelStallDetector.isStalling)
        connections.closeConnection(connectionPoolKey(serverAt(port).node));
    };
    const { row, nonServerPorts } = container;
    const sharesNetwork =
      row.usesHostNetwork || container.isNetworkOwner || container.startup?.networkContainerId !== undefined;
    return {
      engine,
      log,
      container: row.facts,
      sharesNetwork,
      connect,
      probeTls,
      close,
      nonServerPorts,
    };
  }
}

interface ContainerProbeResult {
  /** The most informative verdict among its ports. */
  readonly verdict: PortProbeVerdict;
  /** The ports where servers respond, in ascending order. */
  readonly serverPorts: readonly number[];
}

export interface PortProbeTools {
  readonly engine: Engine;
  readonly log: Log;
  readonly container: Pick<ContainerFacts, 'id' | 'name'>;
  /**
   * Whether the container shares its network. A reply on one of its ports then does not show that the server is its
   * own.
   */
  readonly sharesNetwork?: boolean;
  /** Connects to a port of the container. Call `close` if it turns out not to be a server. */
  readonly connect: (port: number) => NodeConnection;
  /** Whether a port answers a TLS greeting. If so, `connect` uses TLS from then on. */
  readonly probeTls: (port: number) => Promise<boolean>;
  readonly close: (port: number) => void;
  /** Ports of the container where something other than a server replied. */
  readonly nonServerPorts: Set<number>;
}

const MAX_PROBED_PORTS = 24;

const VERDICT_DESCRIPTIONS: Readonly<Record<PortProbeVerdict, string>> = {
  server: 'a Redis or Valkey server',
  sealed: 'it requires TLS and rejected the connection',
  closed: 'nothing is listening',
  silent: 'no reply',
  hungUp: 'it closed the connection',
  other: 'not a Redis or Valkey server',
};

const VERDICTS_BY_PRIORITY: readonly PortProbeVerdict[] = [
  'server',
  'sealed',
  'other',
  'hungUp',
  'silent',
  'closed',
];

/** A `sealed` port counts as a server because of its command and configuration. */
const isServerVerdict = (verdict: PortProbeVerdict) => verdict === 'server' || verdict === 'sealed';

/**
 * Finds the servers in a container. If its command starts a single server, only that server's port is probed;
 * otherwise, every port that the container's own processes listen on. Each port gets one attempt.
 */
export async function probeContainer(
  startup: ServerStartup,
  tools: PortProbeTools,
): Promise<ContainerProbeResult> {
  const expectedPort = startup.expectedPort;
  const startsSingleServer = startup.isServer && !startup.mayStartSeveralServers;
  const probeOnePort = startsSingleServer ? probePlainThenTls : probePort;
  if (startsSingleServer && (startup.port !== undefined || !tools.sharesNetwork)) {
    const verdict = await probeOnePort(expectedPort, tools);
    const isConclusive = verdict !== 'closed' || startup.port !== undefined;
    if (isConclusive) return { verdict, serverPorts: isServerVerdict(verdict) ? [expectedPort] : [] };
  }
  const ports = await readContainerClientPorts(tools);
  return probePorts(
    startup.mayStartSeveralServers ? ports : pickLikeliestPort(ports, expectedPort),
    tools,
    probeOnePort,
  );
}

/** Probes each of these ports once. */
async function probePorts(
  ports: readonly number[],
  tools: PortProbeTools,
  probeOnePort = probePort,
): Promise<ContainerProbeResult> {
  const verdicts = await Promise.all(
    ports
      .slice(0, MAX_PROBED_PORTS)
      .map(async (port) => ({ port, verdict: await probeOnePort(port, tools) })),
  );
  return {
    verdict: VERDICTS_BY_PRIORITY.find((one) => verdicts.some((v) => v.verdict === one)) ?? 'closed',
    serverPorts: verdicts.filter((v) => isServerVerdict(v.verdict)).map((v) => v.port),
  };
}

/**
 * If a known server hangs up, it may use TLS although its configuration does not say so. Or it only started listening
 * during the probe, so it is probed again in either case.
 */
async function probePlainThenTls(port: number, tools: PortProbeTools): Promise<PortProbeVerdict> {
  const verdict = await probePort(port, tools);
  if (verdict !== 'hungUp') return verdict;
  await tools.probeTls(port);
  return probePort(port, tools);
}

async function probePort(port: number, tools: PortProbeTools): Promise<PortProbeVerdict> {
  if (tools.nonServerPorts.has(port)) return 'other';
  const rawVerdict = await probeServer(tools.connect(port), timeLimits.poll);
  // Without certificates, no connection was attempted, so first check whether anything is listening.
  const verdict = rawVerdict === 'sealed' && !(await tools.probeTls(port)) ? 'closed' : rawVerdict;
  if (!isServerVerdict(verdict)) tools.close(port);
  if (verdict === 'other') tools.nonServerPorts.add(port);
  tools.log.debug(`${tools.container.name}, port ${port}: ${VERDICT_DESCRIPTIONS[verdict]}`);
  return verdict;
}

const pickLikeliestPort = (ports: readonly number[], expected: number): readonly number[] =>
  ports.includes(expected) ? [expected] : ports.slice(0, 1);

async function filterToContainerPorts(
  ports: readonly number[],
  tools: PortProbeTools,
): Promise<readonly number[]> {
  if (!tools.sharesNetwork || ports.length === 0) return ports;
  const containerPorts = await readContainerClientPorts(tools);
  return ports.filter((port) => containerPorts.includes(port));
}

/** The ports that the container's processes listen on, in ascending order, without cluster bus ports. */
async function readContainerClientPorts({
  engine,
  log,
  container,
  sharesNetwork,
}: PortProbeTools): Promise<readonly number[]> {
  try {
    const ports = await readListeningPorts(engine, container.id, sharesNetwork === true);
    return ports.filter((port) => !ports.includes(port - CLUSTER_BUS_PORT_OFFSET));
  } catch (error) {
    log.debug(`the ports of ${container.name} could not be read: ${errorMessage(error)}`);
    return [];
  }
}
