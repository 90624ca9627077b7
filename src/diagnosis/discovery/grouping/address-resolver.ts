import { isDockerHostAlias, isIpAddress, isLocalhost } from '../../../core/model/addresses/addresses';
import type { ServerAddress } from '../../../core/model/addresses/server-url';
import { composeProjectOf, composeServiceOf } from '../../../core/model/compose-labels';
import { areInSameComposeProject, haveCommonNetwork } from './container-proximity';
import {
  type AddressObservation,
  type ContainerObservation,
  isInContainer,
  listensOnPort,
  networkNamespaceOf,
  replicationStateOf,
  type ServerObservation,
} from './server-observation';

/** Finds the server behind an address. The result depends on who uses the address. */
export class AddressResolver {
  readonly #servers: readonly ContainerObservation[];
  readonly #observationsByDialedAddress = new Map<string, AddressObservation>();
  readonly #hostAddresses: ReadonlySet<string>;

  /** @param hostAddresses additional addresses of the engine's host, if known */
  constructor(observations: readonly ServerObservation[], hostAddresses: readonly string[]) {
    const servers = observations.filter(isInContainer);
    // An address belongs to the server that answered there, even if it only asked for a password.
    const responseRank = ({ currentReply, rejectsOurLogin }: AddressObservation) =>
      currentReply ? 2 : Number(rejectsOurLogin === true);
    for (const observation of observations.flatMap((s) => (s.container ? [] : s)))
      for (const address of observation.addresses) {
        const existing = this.#observationsByDialedAddress.get(address);
        if (!existing || responseRank(observation) > responseRank(existing))
          this.#observationsByDialedAddress.set(address, observation);
      }
    // A running server takes precedence over one that had the same address or name earlier.
    const stalenessRank = ({ notRunSinceDiscovery, formerAddresses = [] }: ContainerObservation) =>
      Number(notRunSinceDiscovery || formerAddresses.length > 0);
    this.#servers = [...servers].sort((a, b) => stalenessRank(a) - stalenessRank(b));
    this.#hostAddresses = new Set(inferHostAddresses(servers, hostAddresses));
  }

  /** The server that `reporter` refers to by an address, or undefined if it is unknown. */
  resolve(ip: string, port: number, reporter: ServerObservation): ServerObservation | undefined {
    if (!reporter.container)
      return this.#observationsByDialedAddress.get(`${hostToDial(ip, reporter.address)}:${port}`);
    if (isLocalhost(ip))
      return reporter.container.usesHostNetwork
        ? this.#findOnHost(port)
        : this.#findInNamespace(reporter, port);
    const isName = !isIpAddress(ip);
    const matches = this.#servers.filter(
      (s) => listensOnPort(s, port) && (isName ? hasHostname(s, ip, reporter) : hasOrHadIpAddress(s, ip)),
    );
    // Projects that share a network may use the same service names.
    const directMatch =
      matches.find((s) => isName && areInSameComposeProject(s.container, reporter.container)) ?? matches[0];
    return (
      directMatch ??
      (this.#hostAddresses.has(ip) || isDockerHostAlias(ip) ? this.#findOnHost(port) : undefined)
    );
  }

  #findInNamespace({ container: row }: ContainerObservation, port: number): ContainerObservation | undefined {
    return this.#servers.find(
      (s) => networkNamespaceOf(s.container) === networkNamespaceOf(row) && listensOnPort(s, port),
    );
  }

  #findOnHost(port: number): ContainerObservation | undefined {
    return (
      this.#servers.find((s) => s.container.usesHostNetwork && listensOnPort(s, port)) ??
      this.#servers.find((s) =>
        s.container.ports.some((p) => p.hostPort === port && listensOnPort(s, p.containerPort)),
      )
    );
  }
}

/**
 * All addresses that are known to lead to the engine's host.
 * @param interfaceAddresses the addresses of its network interfaces
 */
export function inferHostAddresses(
  servers: readonly ContainerObservation[],
  interfaceAddresses: readonly string[],
): string[] {
  const gateways = servers.flatMap(({ container: row }) =>
    row.addresses.flatMap(({ gateway }) => gateway || []),
  );
  return [...new Set([...interfaceAddresses, ...gateways, ...hostAddressesUsedByReplicas(servers)])];
}

/** The addresses at which replicas are connected to a published port of this engine, which are therefore its host's. */
function hostAddressesUsedByReplicas(servers: readonly ContainerObservation[]): string[] {
  return servers.flatMap((replica) => {
    const replication = replicationStateOf(replica);
    if (
      replication?.role !== 'replica' ||
      replication.linkStatus !== 'up' ||
      !isIpAddress(replication.masterHost)
    )
      return [];
    if (servers.some((s) => hasOrHadIpAddress(s, replication.masterHost))) return [];
    // The replica's master may be on another machine, and another replica of that master may publish the same port
    // here.
    const isMasterOfReplica = (server: ContainerObservation): boolean =>
      replicationStateOf(server)?.replicationId === replication.replicationId &&
      (replicationStateOf(server)?.replicas ?? []).some(({ port }) => port === replica.port) &&
      server.container.ports.some(
        ({ containerPort, hostPort }) =>
          hostPort === replication.masterPort && listensOnPort(server, containerPort),
      );
    return servers.some((s) => s !== replica && isMasterOfReplica(s)) ? replication.masterHost : [];
  });
}

/**
 * To a server on another machine, a loopback address means that machine. Aliases such as 127.0.0.2 stay as they are:
 * they tell servers apart that share a port.
 */
export const hostToDial = (host: string, reporterAddress: ServerAddress): string =>
  isLocalhost(host) && !/^127\.0\.0\.(?!1$)/.test(host) && !isLocalhost(reporterAddress.host)
    ? reporterAddress.host
    : host;

/** The engine lists an address of a server that is not running only if it was assigned a fixed one. */
export const hasOrHadIpAddress = (
  { container: row, notRunSinceDiscovery, formerAddresses }: ContainerObservation,
  ip: string,
): boolean =>
  row.addresses.some((a) => a.ip === ip) ||
  formerAddresses?.includes(ip) ||
  (notRunSinceDiscovery === true && row.facts.ip === ip);

/** Whether another server can reach this one by a name. Names are valid only within a shared network. */
function hasHostname(server: ContainerObservation, name: string, reporter: ContainerObservation): boolean {
  if (server.container.usesHostNetwork || !haveCommonNetwork(server.container, reporter.container))
    return false;
  return hostnamesUsableByReporter(server, reporter).includes(name);
}

/**
 * The names that `reporter` may use for a server. The engine also resolves each with the network's name as its domain.
 */
export function hostnamesUsableByReporter(
  { container: row, networkAliases: aliases }: ContainerObservation,
  reporter: ContainerObservation,
): string[] {
  const service =
    composeProjectOf(row) === composeProjectOf(reporter.container) ? composeServiceOf(row) : undefined;
  const names = [row.facts.name, row.facts.id.slice(0, 12), ...(service ? [service] : []), ...aliases];
  const links = (reporter.linkAliases ?? []).filter(({ container }) =>
    names.includes(container.replace(/^([\da-f]{12})[\da-f]+$/, '$1')),
  );
  return [
    ...names.flatMap((name) => [name, ...row.networks.map((network) => `${name}.${network}`)]),
    ...links.map(({ alias }) => alias),
  ];
}
