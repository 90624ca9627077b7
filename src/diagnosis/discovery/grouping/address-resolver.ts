import { isAddress, isHostAlias, isLocalhost } from '../../../core/model/addresses/addresses';
import type { Place } from '../../../core/model/addresses/server-url';
import { projectOf, serviceOf } from '../../../core/model/compose-labels';
import { inOneProject, shareNetwork } from './compose';
import {
  type AddressRecord,
  historyOf,
  inContainer,
  listensOn,
  namespaceOf,
  type ServerRecord,
  type Sighting,
} from './sighting';

/** Finds the server behind an address. The result depends on who uses the address. */
export class AddressResolver {
  readonly #servers: readonly ServerRecord[];
  readonly #dialed = new Map<string, AddressRecord>();
  readonly #host: ReadonlySet<string>;

  /** @param hostAddresses additional addresses of the engine's host, if known */
  constructor(sightings: readonly Sighting[], hostAddresses: readonly string[]) {
    const servers = sightings.filter(inContainer);
    // An address belongs to the server that answered there, even if it only asked for a password.
    const presence = ({ told, locked }: AddressRecord) => (told ? 2 : Number(locked === true));
    for (const one of sightings.flatMap((s) => (s.row ? [] : s)))
      for (const address of one.addresses) {
        const other = this.#dialed.get(address);
        if (!other || presence(one) > presence(other)) this.#dialed.set(address, one);
      }
    // A running server takes precedence over one that had the same address or name earlier.
    const rank = ({ asleep, hadAddresses = [] }: ServerRecord) => Number(asleep || hadAddresses.length > 0);
    this.#servers = [...servers].sort((a, b) => rank(a) - rank(b));
    this.#host = new Set(addressesOfHost(servers, hostAddresses));
  }

  /** The server that `from` refers to by an address, or undefined if it is unknown. */
  at(ip: string, port: number, from: Sighting): Sighting | undefined {
    if (!from.row) return this.#dialed.get(`${hostToDial(ip, from.place)}:${port}`);
    if (isLocalhost(ip)) return from.row.hostNetwork ? this.#onHost(port) : this.#inside(from, port);
    const isName = !isAddress(ip);
    const found = this.#servers.filter(
      (s) => listensOn(s, port) && (isName ? isCalled(s, ip, from) : hasAddress(s, ip)),
    );
    // Projects that share a network may use the same service names.
    const direct = found.find((s) => isName && inOneProject(s.row, from.row)) ?? found[0];
    return direct ?? (this.#host.has(ip) || isHostAlias(ip) ? this.#onHost(port) : undefined);
  }

  #inside({ row }: ServerRecord, port: number): ServerRecord | undefined {
    return this.#servers.find((s) => namespaceOf(s.row) === namespaceOf(row) && listensOn(s, port));
  }

  #onHost(port: number): ServerRecord | undefined {
    return (
      this.#servers.find((s) => s.row.hostNetwork && listensOn(s, port)) ??
      this.#servers.find((s) => s.row.ports.some((p) => p.outside === port && listensOn(s, p.inside)))
    );
  }
}

/** All addresses that are known to lead to the engine's host. @param own those of its network interfaces */
export function addressesOfHost(servers: readonly ServerRecord[], own: readonly string[]): string[] {
  const gateways = servers.flatMap(({ row }) => row.addresses.flatMap(({ gateway }) => gateway || []));
  return [...new Set([...own, ...gateways, ...usedAsHost(servers)])];
}

/** The addresses at which replicas are connected to a published port of this engine, which are therefore its host's. */
function usedAsHost(servers: readonly ServerRecord[]): string[] {
  return servers.flatMap((replica) => {
    const link = historyOf(replica);
    if (link?.role !== 'replica' || link.link !== 'up' || !isAddress(link.masterHost)) return [];
    if (servers.some((s) => hasAddress(s, link.masterHost))) return [];
    // Its master may be on another machine, and another replica of that one may publish the same port here.
    const isSource = (s: ServerRecord): boolean =>
      historyOf(s)?.replicationId === link.replicationId &&
      (historyOf(s)?.replicas ?? []).some(({ port }) => port === replica.port) &&
      s.row.ports.some(({ inside, outside }) => outside === link.masterPort && listensOn(s, inside));
    return servers.some((s) => s !== replica && isSource(s)) ? link.masterHost : [];
  });
}

/**
 * To a server on another machine, a loopback address means that machine. Aliases such as 127.0.0.2 stay as they are:
 * they tell servers apart that share a port.
 */
export const hostToDial = (host: string, speaker: Place): string =>
  isLocalhost(host) && !/^127\.0\.0\.(?!1$)/.test(host) && !isLocalhost(speaker.host) ? speaker.host : host;

/** The engine lists an address of a server that is not running only if it was assigned a fixed one. */
export const hasAddress = ({ row, asleep, hadAddresses }: ServerRecord, ip: string): boolean =>
  row.addresses.some((a) => a.ip === ip) ||
  hadAddresses?.includes(ip) ||
  (asleep === true && row.facts.ip === ip);

/** Whether another server can reach this one by a name. Names are valid only within a shared network. */
function isCalled(server: ServerRecord, name: string, from: ServerRecord): boolean {
  if (server.row.hostNetwork || !shareNetwork(server.row, from.row)) return false;
  return hostnamesOf(server, from).includes(name);
}

/** The names that `from` may use for a server. The engine also resolves each with the network's name as its domain. */
export function hostnamesOf({ row, aliases }: ServerRecord, from: ServerRecord): string[] {
  const service = projectOf(row) === projectOf(from.row) ? serviceOf(row) : undefined;
  const names = [row.facts.name, row.facts.id.slice(0, 12), ...(service ? [service] : []), ...aliases];
  const links = (from.links ?? []).filter(({ container }) =>
    names.includes(container.replace(/^([\da-f]{12})[\da-f]+$/, '$1')),
  );
  return [
    ...names.flatMap((name) => [name, ...row.networks.map((network) => `${name}.${network}`)]),
    ...links.map(({ alias }) => alias),
  ];
}
