import { networkInterfaces } from 'node:os';
import {
  type ContainerSummary,
  isContainerRunningOrPaused,
  isDuplicateDuringReplacement,
  originalNameOfReplacedContainer,
} from '../../core/docker/containers/container-row';
import type { Engine } from '../../core/docker/engine';
import { isLocalhost } from '../../core/model/addresses/addresses';
import { errorMessage, warnOnError } from '../../core/model/failure';
import type { Login } from '../../core/model/secrets';
import type { ContainerFacts, NodeSnapshot, PollResult, TopologySnapshot } from '../../core/model/snapshot';
import { requireContainer } from '../../core/model/topology';
import { getOrCreate, groupBy } from '../../core/model/util/collections';
import type { DiscoveryOptions, ServerDiscoverer, ServerLocation } from '../../core/monitor/discoverer';
import { connectionPoolKey } from '../../core/monitor/server-target';
import type { TlsIdentity } from '../../core/redis/tls';
import type { TlsFilePaths } from '../../core/startup/configuration';
import { LABEL } from '../../core/stored/labels';
import { readContainerCertificates } from './certificates';
import { DiscoveredContainer, type DiscoveredServer } from './discovered-container';
import { DiscoveryProbes } from './discovery-probes';
import { toDiscoveredTopology } from './grouping/discovered-topology';
import { groupServers, type ServerGroup } from './grouping/group-servers';
import { findGroupingUncertainty } from './grouping/grouping-doubts';
import { isSoleConfiguredServer } from './grouping/same-server';
import {
  type ContainerObservation,
  networkNamespaceOf,
  serverIdsIn,
  serverKindOfReply,
} from './grouping/server-observation';
import { SavedLogins } from './saved-logins';
import { assignTopologyIdsAndNames } from './topology-identity';

/** How often to compare the saved logins with the engine's containers: once a day. */
const LOGIN_CLEANUP_INTERVAL_MS = 86_400_000;

/**
 * Discovers servers that this extension did not create, and keeps their latest answers. It only reads from them, over
 * the same connection that is later used for polling.
 */
export class ServerDiscovery implements ServerDiscoverer {
  readonly #options: DiscoveryOptions;
  readonly #logins: SavedLogins;
  readonly #probes: DiscoveryProbes;
  readonly #containers = new Map<string, DiscoveredContainer>();
  /** The containers that were grouped explicitly for this process alone, by the name of their topology. */
  readonly #explicitGroups = new Map<string, readonly string[]>();
  #engine: Engine | undefined;
  /** When the saved logins were last compared with the engine's containers, ms since 1970. */
  #loginsPrunedAt = 0;

  constructor(options: DiscoveryOptions) {
    this.#options = options;
    this.#logins = new SavedLogins(options.secrets, options.now);
    this.#probes = new DiscoveryProbes({
      ...options,
      loginOf: (server) => this.#loginOf(server),
      tlsIdentityOf: (server) => this.#tlsIdentityOf(server),
    });
  }

  setEngine(engine: Engine | undefined): void {
    this.#engine = engine;
    this.#loginsPrunedAt = 0;
    this.#containers.clear();
    this.#probes.setEngine(engine);
  }

  get enabled(): boolean {
    return this.#options.settings().enabled;
  }

  get isExamining(): boolean {
    return this.#probes.isBusy;
  }

  isUsingConnection(key: string): boolean {
    const colonIndex = key.lastIndexOf(':');
    const container = this.#containers.get(key.slice(0, colonIndex));
    return (
      container !== undefined &&
      (container.isBeingExamined || container.servers.has(Number(key.slice(colonIndex + 1))))
    );
  }

  updateContainers(rows: readonly ContainerSummary[], mayProbe: boolean): void {
    const { ignorePatterns: ignore } = this.#options.settings();
    const candidateRows = new Map(
      rows
        .filter((row) => !row.nodeLabels && mayRunServer(row) && !isContainerIgnored(row.facts.name, ignore))
        .filter((row) => !isDuplicateDuringReplacement(row, rows))
        .map((row) => [row.facts.id, row]),
    );
    for (const [id, container] of [...this.#containers]) {
      if (candidateRows.has(id)) continue;
      this.#containers.delete(id);
      if (this.enabled && !rows.some(({ facts }) => facts.id === id)) void this.#forgetLogins(container);
    }
    // Podman does not list whose network a container shares, so that is known only once it has been inspected.
    const networkOwnerIdOf = ({ networkContainerId, facts }: ContainerSummary) =>
      networkContainerId ?? this.#containers.get(facts.id)?.startup?.networkContainerId;
    const networkOwnerIds = new Set(rows.map(networkOwnerIdOf));
    for (const [id, listedRow] of candidateRows) {
      const networkOwnerId = networkOwnerIdOf(listedRow);
      const networkOwner =
        networkOwnerId === undefined ? undefined : rows.find(({ facts }) => facts.id === networkOwnerId);
      const row = withNetworkOfOwner(listedRow, networkOwner);
      const container = getOrCreate(this.#containers, id, () => new DiscoveredContainer(row));
      container.update(row);
      container.networkOwner = networkOwner;
      container.isNetworkOwner = networkOwnerIds.has(id);
    }
    if (this.enabled && this.#options.now() - this.#loginsPrunedAt > LOGIN_CLEANUP_INTERVAL_MS)
      void this.#pruneLogins(rows);
    if (mayProbe) this.#probes.examineDueContainers(this.#containers.values());
  }

  waitForExaminations(timeoutMs: number, scope: 'likely' | 'all' = 'likely'): Promise<boolean> {
    return this.#probes.waitForExaminations(timeoutMs, scope);
  }

  topologies(
    rows: readonly ContainerSummary[],
    createdTopologies: readonly TopologySnapshot[],
    previous: ReadonlyMap<string, TopologySnapshot>,
  ): TopologySnapshot[] {
    const engine = this.#engine;
    if (!engine || !this.enabled) return [];
    const serversById = new Map(this.#allServers().map((server) => [server.id, server]));
    dropMisroutedReplies([...serversById.values()]);
    const explicitGroups = [
      ...this.#explicitGroups.values(),
      ...(this.#options.settings().containerGroups ?? []),
    ];
    const observations = [...serversById.values()].map(({ observation }) => {
      const { name, id } = observation.container.facts;
      return {
        ...observation,
        explicitGroupKey: explicitGroups
          .find((list) => list.includes(originalNameOfReplacedContainer(name, id) ?? name))
          ?.join(),
      };
    });
    const explicitNameOf = ({ members }: ServerGroup): string | undefined =>
      [...this.#explicitGroups].find(([, list]) =>
        members.some(({ explicitGroupKey }) => explicitGroupKey === list.join()),
      )?.[0];
    const hostAddresses = localInterfaceAddressesOf(engine);
    const groups = groupServers(
      [...observations, ...observationsOfCreatedNodes(rows, createdTopologies)],
      hostAddresses,
    );
    // A proxy would otherwise turn into a node whenever the server behind it is down.
    for (const [duplicate, server] of groups.flatMap(({ memberByDuplicate }) => [...memberByDuplicate]))
      if (
        duplicate.startsServer
          ? isSoleConfiguredServer(server) && !isSoleConfiguredServer(duplicate)
          : server.startsServer || server.isCreatedByUs
      )
        serversById.get(duplicate.id)?.container.excludePort(duplicate.port);
    const topologies = [...assignTopologyIdsAndNames(groups, engine.id)].map(([group, { id, name }]) =>
      toDiscoveredTopology(
        group,
        {
          id,
          name: explicitNameOf(group) ?? name,
          groupingUncertainty: findGroupingUncertainty(group, groups),
        },
        {
          engineId: engine.id,
          hostAddresses,
          previousSnapshot: previous.get(id),
          pollResultOf: ({ id }) => serversById.get(id)?.pollResult,
          now: this.#options.now(),
        },
      ),
    );
    // A partly discovered topology could keep an id that differs from the one in other windows.
    for (const { id, nodes } of this.isExamining ? [] : topologies) {
      for (const node of nodes) {
        const server = this.#serverAt(node);
        if (server) server.lastTopologyId = id;
      }
    }
    if (addReferencedPorts(topologies, [...this.#containers.values()])) this.#options.onChange();
    return topologies;
  }

  groupContainers(name: string, containers: readonly string[]): void {
    this.#explicitGroups.set(name, containers);
  }

  containerNamed(name: string): ContainerFacts | undefined {
    return this.#allServers().find(({ container }) => container.row.facts.name === name)?.container.row.facts;
  }

  get stoppedServerContainerNames(): string[] {
    return [...this.#containers.values()].flatMap(({ row: { facts } }) =>
      facts.state === 'exited' ? [facts.name] : [],
    );
  }

  onPollResult(node: ServerLocation, pollResult: PollResult): void {
    if (this.#serverAt(node)?.storePollResult(pollResult)) this.#options.onChange();
  }

  async loginOf(node: ServerLocation): Promise<Login | undefined> {
    const server = this.#serverAt(node);
    return server && this.#loginOf(server);
  }

  async tlsIdentityOf(node: ServerLocation): Promise<TlsIdentity | undefined> {
    const server = this.#serverAt(node);
    return server && this.#tlsIdentityOf(server);
  }

  tlsFilesOf(node: ServerLocation): TlsFilePaths | undefined {
    const server = this.#serverAt(node);
    return server?.tls && server.container.startup?.tls?.files;
  }

  tryLogin(node: ServerLocation, login: Login): void {
    const server = this.#serverAt(node);
    if (server) this.#logins.useWithoutSaving(connectionPoolKey(server.node), login);
  }

  async saveLogin(node: ServerLocation): Promise<void> {
    const server = this.#serverAt(node);
    if (server) await this.#logins.save(connectionPoolKey(server.node));
  }

  discardLogin(node: ServerLocation): void {
    const server = this.#serverAt(node);
    if (server) this.#logins.discardUnsaved(connectionPoolKey(server.node));
  }

  copyLogin({ container, port }: ServerLocation, newContainerId: string): Promise<void> {
    const replacement = { port, container: container && { ...container, id: newContainerId } };
    return this.#logins.copy(connectionPoolKey({ port, container }), connectionPoolKey(replacement));
  }

  async #forgetLogins({ servers, row }: DiscoveredContainer): Promise<void> {
    try {
      for (const { node } of servers.values()) await this.#logins.deleteSaved(connectionPoolKey(node));
    } catch (error) {
      this.#options.log.warn(`a password for ${row.facts.name} could not be deleted: ${errorMessage(error)}`);
    }
  }

  async #pruneLogins(rows: readonly ContainerSummary[]): Promise<void> {
    this.#loginsPrunedAt = this.#options.now();
    const ids = new Set(rows.map(({ facts }) => facts.id));
    await this.#logins
      .pruneLoginsOfRemovedContainers(ids)
      .catch(warnOnError(this.#options.log, 'old passwords could not be deleted'));
  }

  async #loginOf({ node, container }: DiscoveredServer): Promise<Login | undefined> {
    return (await this.#logins.get(connectionPoolKey(node))) ?? container.startup?.login;
  }

  async #tlsIdentityOf({ tls, container }: DiscoveredServer): Promise<TlsIdentity | undefined> {
    return this.#engine && tls && readContainerCertificates(this.#engine, container, this.#options.now());
  }

  #allServers(): DiscoveredServer[] {
    return [...this.#containers.values()].flatMap((one) => [...one.servers.values()]);
  }

  #serverAt({ container, port }: ServerLocation): DiscoveredServer | undefined {
    return container && this.#containers.get(container.id)?.servers.get(port);
  }
}

/**
 * Two containers that each start a server in a network of their own cannot report the same run id. If they do, a query
 * went to an address that has been reassigned. One of them would be taken for a duplicate of the other and never be
 * queried again, so their answers are dropped.
 */
function dropMisroutedReplies(servers: readonly DiscoveredServer[]): void {
  const answeringServers = servers
    .map((server) => ({ server, record: server.observation }))
    .filter(({ record }) => record.currentReply?.server.runId && isSoleConfiguredServer(record));
  for (const sameRunId of groupBy(answeringServers, ({ record }) => record.currentReply?.server.runId))
    if (new Set(sameRunId.map(({ record }) => networkNamespaceOf(record.container))).size > 1)
      for (const { server } of sameRunId) server.pollResult = undefined;
}

const SERVER_NAME_PATTERN = /redis|valkey|keydb|sentinel/i;

/** The default ports of servers and sentinels, and the ports that tutorials commonly use for clusters. */
const USUAL_SERVER_PORTS: ReadonlySet<number> = new Set([6379, 26_379, 7000, 7001, 7002, 7003, 7004, 7005]);

/** Whether a container's image, command, or port suggests a server. Only its answer confirms it. */
export function mayRunServer({ facts, command, ports, rawLabels }: ContainerSummary): boolean {
  // A temporary helper container of ours, such as a server that reads a backup.
  if (LABEL.held in rawLabels || LABEL.probe in rawLabels) return false;
  return (
    SERVER_NAME_PATTERN.test(facts.image) ||
    SERVER_NAME_PATTERN.test(command) ||
    ports.some(({ containerPort }) => USUAL_SERVER_PORTS.has(containerPort))
  );
}

/**
 * Whether the user's settings exclude a container.
 * @param ignorePatterns container names; `*` matches any characters
 */
export function isContainerIgnored(name: string, ignorePatterns: readonly string[]): boolean {
  return ignorePatterns.some((pattern) => {
    const parts = pattern
      .trim()
      .split('*')
      .map((part) => part.replace(/[\\^$.|?+()[\]{}]/g, '\\$&'));
    return pattern.trim() !== '' && new RegExp(`^${parts.join('.*')}$`).test(name);
  });
}

/**
 * Tells containers about their ports that servers mention and that have not been probed, as they may belong to further
 * servers.
 * @returns whether any of them is new
 */
function addReferencedPorts(
  topologies: readonly TopologySnapshot[],
  containers: readonly DiscoveredContainer[],
): boolean {
  const runningContainers = containers.filter(({ isRunning, servers }) => isRunning && servers.size > 0);
  let isAnyNew = false;
  for (const { nodes } of topologies) {
    const containerIds = new Set(nodes.flatMap(({ container }) => container?.id ?? []));
    for (const externalNode of nodes.filter(({ container }) => !container))
      for (const candidate of runningContainers)
        if (
          isAddressOfContainer(candidate, externalNode, containerIds) &&
          candidate.addReferencedPort(externalNode.port)
        )
          isAnyNew = true;
  }
  return isAnyNew;
}

/**
 * Whether an address belongs to a container: either its own address, or a loopback address that one of its servers may
 * have mentioned.
 */
function isAddressOfContainer(
  { row }: DiscoveredContainer,
  { host: ip = '' }: NodeSnapshot,
  containerIds: ReadonlySet<string>,
): boolean {
  return isLocalhost(ip)
    ? containerIds.has(row.facts.id)
    : row.addresses.some((address) => address.ip === ip);
}

export const localInterfaceAddressesOf = ({ isLocal: local }: Engine): string[] =>
  local ? Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map((one) => one.address)) : [];

/** The nodes of the topologies created here: a discovered server may replicate or monitor one of them. */
function observationsOfCreatedNodes(
  rows: readonly ContainerSummary[],
  createdTopologies: readonly TopologySnapshot[],
): ContainerObservation[] {
  const nodes = new Map(createdTopologies.flatMap((t) => t.nodes).map((n) => [requireContainer(n).id, n]));
  return rows.flatMap((row): ContainerObservation[] => {
    const node = nodes.get(row.facts.id);
    if (!node) return [];
    const { pollResult, port, name, intendedRole: intended } = node;
    const currentReply =
      pollResult.kind === 'data' || pollResult.kind === 'sentinel' ? pollResult : undefined;
    const kind = currentReply
      ? serverKindOfReply(currentReply)
      : intended === 'sentinel'
        ? 'sentinel'
        : 'data';
    const ids = currentReply ? serverIdsIn(currentReply) : [];
    const id = row.facts.name;
    return [
      {
        container: row,
        port,
        id,
        name,
        kind,
        networkAliases: [name],
        isCreatedByUs: true,
        currentReply,
        ids,
        lastTopologyId: undefined,
      },
    ];
  });
}

/**
 * Gives a container that shares a network the addresses and ports that the engine lists only for the network's owner.
 */
export function withNetworkOfOwner(
  row: ContainerSummary,
  networkOwner: ContainerSummary | undefined,
): ContainerSummary {
  if (!networkOwner) return row;
  const {
    name,
    id,
    ip,
    networkName,
    networkId,
    gateways = [],
    publishedHostIp: publishedOn,
  } = networkOwner.facts;
  const { addresses, networks, usesHostNetwork: hostNetwork } = networkOwner;
  const isUp = isContainerRunningOrPaused(row);
  const sharedNetwork = hostNetwork ? undefined : { holderName: name, ip };
  return {
    ...row,
    facts: {
      ...row.facts,
      ip,
      networkName,
      networkId,
      gateways,
      publishedHostIp: publishedOn,
      sharedNetwork,
    },
    addresses,
    networks,
    ports: isUp ? networkOwner.ports : [],
    usesHostNetwork: hostNetwork,
    networkContainerId: id,
  };
}
