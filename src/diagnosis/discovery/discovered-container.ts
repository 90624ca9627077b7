import {
  type ContainerSummary,
  originalNameOfReplacedContainer,
} from '../../core/docker/containers/container-row';
import { DEFAULT_SENTINEL_PORT, type ServerStartup } from '../../core/docker/servers/read-startup';
import { composeServiceOf } from '../../core/model/compose-labels';
import type { ContainerFacts, PollResult } from '../../core/model/snapshot';
import { getOrCreate } from '../../core/model/util/collections';
import { groupingKeyOf } from './grouping/peer-references';
import {
  type ContainerObservation,
  hostPortLeadingTo,
  type NodeReply,
  serverIdsIn,
  serverKindOfReply,
} from './grouping/server-observation';

/** A container that may run servers, and what is known about them so far. */
export class DiscoveredContainer {
  startup: ServerStartup | undefined;
  /** The container whose network it shares. */
  networkOwner: ContainerSummary | undefined;
  /** Whether other containers share its network. */
  isNetworkOwner = false;
  readonly servers = new Map<number, DiscoveredServer>();
  /** It has not run since it was first seen, so its servers are known only from its files. */
  notRunSinceDiscovery = false;
  /** Do not examine it before this time, ms since 1970. */
  nextProbeAt = 0;
  probeAttempts = 0;
  isBeingExamined = false;
  /** Ports that other servers mention and that have not been probed yet. */
  readonly unprobedReferencedPorts = new Set<number>();
  /** Ports where something other than a server replied. They are not probed again. */
  readonly nonServerPorts = new Set<number>();
  /** Its addresses when it last ran. Its replicas go on mentioning them after it has stopped. */
  #lastAddresses: readonly string[] = [];
  readonly #portsEverQueued = new Set<number>();
  readonly #tlsPorts = new Set<number>();

  constructor(public row: ContainerSummary) {
    this.#rememberAddresses();
  }

  /** For a container that has stopped or is cut off: the addresses that it had. */
  get formerAddresses(): readonly string[] {
    return this.#isConnected ? [] : this.#lastAddresses;
  }

  #rememberAddresses(): void {
    if (this.#isConnected) this.#lastAddresses = this.row.addresses.map(({ ip }) => ip);
  }

  get #isConnected(): boolean {
    return this.isRunning && this.row.facts.disconnectedFromNetwork === undefined;
  }

  get isRunning(): boolean {
    return this.row.facts.state === 'running';
  }

  /** Whether to use TLS for a port: it is configured for TLS, or it answered a TLS greeting. */
  usesTls(port: number): boolean {
    return this.startup?.tls?.shouldUseTls || this.#tlsPorts.has(port);
  }

  recordTlsPort(port: number): void {
    this.#tlsPorts.add(port);
  }

  isDueForProbe(now: number): boolean {
    if (this.isBeingExamined || now < this.nextProbeAt) return false;
    if (this.isRunning)
      return this.servers.size === 0 || this.notRunSinceDiscovery || this.unprobedReferencedPorts.size > 0;
    return this.isInactive && this.startup === undefined;
  }

  /** Whether it is stopped, paused or waiting for a restart, so that its files can be read. */
  get isInactive(): boolean {
    return ['exited', 'created', 'paused', 'restarting'].includes(this.row.facts.state);
  }

  /** Updates the container from the engine's list. After a restart, earlier results no longer apply. */
  update(row: ContainerSummary): void {
    if (!this.isRunning && row.facts.state === 'running') {
      this.nextProbeAt = 0;
      this.probeAttempts = 0;
      this.#portsEverQueued.clear();
      this.#tlsPorts.clear();
      this.nonServerPorts.clear();
      for (const server of this.servers.values()) server.pollResult = undefined;
    }
    // A container that stopped before its server answered, such as a sentinel that rejects its own file, is known only
    // from its files.
    if (this.isRunning && row.facts.state !== 'running' && this.servers.size === 0) {
      this.nextProbeAt = 0;
      this.startup = undefined;
    }
    this.row = row;
    this.#rememberAddresses();
  }

  /**
   * Notes a port of this container that a server mentions, to be probed once while the container is running.
   * @returns whether the port is new
   */
  addReferencedPort(port: number): boolean {
    if (this.servers.has(port) || this.#portsEverQueued.has(port)) return false;
    this.#portsEverQueued.add(port);
    this.unprobedReferencedPorts.add(port);
    return true;
  }

  /** The container is running, and servers respond on these ports. Drops other servers known only from its files. */
  setRespondingPorts(ports: readonly number[]): void {
    this.notRunSinceDiscovery = false;
    for (const port of this.servers.keys()) if (!ports.includes(port)) this.servers.delete(port);
  }

  /** Forgets a port that leads to the server of another container. */
  excludePort(port: number): void {
    this.servers.delete(port);
    this.nonServerPorts.add(port);
  }

  /** The servers on these ports. Adds those that are not known yet. */
  getOrAddServers(ports: readonly number[], storedNodeIds?: readonly string[]): readonly DiscoveredServer[] {
    return ports.map((port) =>
      getOrCreate(this.servers, port, () => new DiscoveredServer(this, port, storedNodeIds)),
    );
  }
}

/** A server discovered in a container, and its latest answer. */
export class DiscoveredServer {
  /** Its latest answer; undefined before the first. */
  pollResult: PollResult | undefined;
  /** The topology it was last part of. */
  lastTopologyId: string | undefined;
  /** The latest answer from a time when it responded. */
  #lastReply: NodeReply | undefined;
  #groupingKey = '';

  constructor(
    readonly container: DiscoveredContainer,
    /** The port it listens on in its container's network. */
    readonly port: number,
    /** The cluster node id or sentinel id from its files, for a server that has not answered yet. */
    readonly storedNodeIds: readonly string[] = [],
  ) {}

  /**
   * Unique, and the same after every restart: the container's name, followed by the port unless it is the expected one.
   */
  get id(): string {
    const { row, startup } = this.container;
    const name = stableNameOf(row.facts);
    return startup && this.port !== startup.expectedPort ? `${name}:${this.port}` : name;
  }

  /** The display name: the container's name, followed by the port if the container has several servers. */
  get name(): string {
    const name = stableNameOf(this.container.row.facts);
    return this.container.servers.size > 1 ? `${name}:${this.port}` : name;
  }

  /** The server in the form that connections need. */
  get node() {
    const { row } = this.container;
    const container = { ...row.facts, publishedPort: hostPortLeadingTo(row, this.port) };
    return { name: this.name, port: this.port, container };
  }

  /** Set if it uses TLS: whether it requires client certificates, which is assumed unless configured otherwise. */
  get tls(): 'server' | 'mutual' | undefined {
    if (!this.container.usesTls(this.port)) return undefined;
    return this.container.startup?.tls?.files.requiresClientCertificate === false ? 'server' : 'mutual';
  }

  /** Stores an answer. @returns whether it mentions other peers than before */
  storePollResult(pollResult: PollResult): boolean {
    this.pollResult = pollResult;
    if (pollResult.kind !== 'data' && pollResult.kind !== 'sentinel') return false;
    const newGroupingKey = groupingKeyOf(pollResult);
    const hasChanged = newGroupingKey !== this.#groupingKey;
    this.#lastReply = pollResult;
    this.#groupingKey = newGroupingKey;
    return hasChanged;
  }

  /** The observation that is used for grouping. */
  get observation(): ContainerObservation {
    const { row, startup, notRunSinceDiscovery, formerAddresses, networkOwner } = this.container;
    const lastReply = this.#lastReply;
    const isResponding = row.facts.state === 'running' && this.pollResult === lastReply;
    return {
      container: row,
      port: this.port,
      id: this.id,
      name: this.name,
      kind: lastReply ? serverKindOfReply(lastReply) : kindFromStartup(startup, this.port),
      rejectsOurLogin:
        !lastReply && this.pollResult?.kind === 'unreachable' && this.pollResult.reason === 'auth',
      networkAliases: networkOwner
        ? [networkOwner.facts.name, composeServiceOf(networkOwner) ?? []].flat()
        : (startup?.networkAliases ?? []),
      linkAliases: startup?.links,
      startsServer: startup?.isServer === true,
      otherPort: startup?.mayStartSeveralServers ? undefined : startup?.otherPort,
      tls: this.tls,
      isOnlyServer: startup?.mayStartSeveralServers === false,
      isCreatedByUs: false,
      notRunSinceDiscovery,
      formerAddresses,
      currentReply: isResponding ? lastReply : undefined,
      ids: lastReply ? serverIdsIn(lastReply) : this.storedNodeIds,
      lastTopologyId: this.lastTopologyId,
      configuredMonitoredMasters: lastReply ? [] : (startup?.monitoredMasters ?? []),
      configuredMaster: startup?.mayStartSeveralServers && lastReply ? undefined : startup?.likelyReplicaOf,
    };
  }
}

function kindFromStartup(startup: ServerStartup | undefined, port: number): ContainerObservation['kind'] {
  if (startup?.isSentinel || (port === DEFAULT_SENTINEL_PORT && !startup?.isServer)) return 'sentinel';
  return startup?.clusterConfigFile ? 'cluster' : 'data';
}

/** A container that was set aside while it was being recreated is still the same node. */
const stableNameOf = ({ name, id }: ContainerFacts): string =>
  originalNameOfReplacedContainer(name, id) ?? name;
