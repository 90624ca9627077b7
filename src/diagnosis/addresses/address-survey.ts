import dns from 'node:dns';
import { isIpAddress } from '../../core/model/addresses/addresses';
import {
  isValidAddress,
  parseServerAddress,
  type ServerAddress,
} from '../../core/model/addresses/server-url';
import { formatHostPort } from '../../core/model/connection-info';
import { errorMessage, warnOnError } from '../../core/model/failure';
import type { PeerReport } from '../../core/model/poll-results/peer-reports';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { refusesOurPassword } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import { collectSentinelHellos } from '../../core/redis/sentinel-events';
import { hostToDial } from '../discovery/grouping/address-resolver';
import { memberAddressesOf, toAddressTopology } from '../discovery/grouping/addressed-topology';
import { groupServers, type ServerGroup } from '../discovery/grouping/group-servers';
import type { AddressObservation } from '../discovery/grouping/server-observation';
import { type AddressEntryWithLogins, type AddressPollerOptions, helloToPeerReport } from './address-entry';
import { PolledAddress } from './address-route';

/** How often to retry a server that has never answered or rejects our login, and to listen for sentinels. */
const RETRY_INTERVAL_MS = 15_000;

/** The size for which Redis Cluster is designed. */
const MAX_ROUTES = 1000;

/**
 * Dials the addresses that the user named, and then those that their servers announce. `groupServers` decides which
 * addresses are the same server.
 */
export class AddressTopologyPoller {
  readonly id: string;
  readonly name: string;
  readonly #routes = new Map<string, PolledAddress>();
  readonly #options: AddressPollerOptions;
  readonly #pendingQueries = new Map<PolledAddress, Promise<void>>();
  readonly #masterNames = new Set<string>();
  /** Every `ip:port` of the names that the user gave. */
  readonly #resolvedAddressesBySeed = new Map<PolledAddress, readonly string[]>();
  #sentinelHellos: { readonly route: PolledAddress; readonly sentinels: readonly PeerReport[] } | undefined;
  #lastHelloListenAt = Number.NEGATIVE_INFINITY;
  #pendingHelloListen: Promise<void> | undefined;
  #mayHaveUndetectedSentinels = true;
  #runningPollCount = 0;
  #isDisposed = false;

  constructor(
    readonly entryWithLogins: AddressEntryWithLogins,
    options: AddressPollerOptions,
  ) {
    const { seeds, masterName } = entryWithLogins.entry;
    const firstSeed = seeds.slice(0, 1).map(formatHostPort).join();
    this.name = masterName ? `${masterName} (${firstSeed})` : firstSeed;
    this.id = `address:${encodeURIComponent(this.name)}`;
    this.#options = options;
    for (const seed of seeds)
      this.#routes.set(formatHostPort(seed), new PolledAddress(seed, true, entryWithLogins));
    if (masterName) this.#masterNames.add(masterName);
  }

  get polledAddresses(): readonly PolledAddress[] {
    return [...this.#routes.values()];
  }

  topologies(): TopologySnapshot[] {
    return [this.snapshot()];
  }

  polledAddressOf(nodeName: string): PolledAddress | undefined {
    return this.#routes.get(nodeName);
  }

  /** The topology as of the latest answers. */
  snapshot(): TopologySnapshot {
    const { tls, cert } = this.entryWithLogins.entry;
    const sharedAddresses = this.polledAddresses
      .filter(({ leadsToSeveralServers: isShared }) => isShared)
      .map(({ name }) => name);
    return toAddressTopology(this.#updateRoutes(), {
      id: this.id,
      name: this.name,
      origin: 'address',
      tls: tls ? (cert ? 'mutual' : 'server') : undefined,
      monitoredMasterNames: [...this.#masterNames],
      mayHaveSentinels: this.#mayHaveUndetectedSentinels,
      ...(sharedAddresses.length > 0 && { multiServerAddresses: sharedAddresses }),
    });
  }

  /** Queries every server, then the servers that they announce. A server that hangs delays no other. Never rejects. */
  async poll(): Promise<void> {
    this.#runningPollCount++;
    await this.#pollAllRoutes().finally(() => this.#runningPollCount--);
    this.#updateRoutes();
  }

  async #pollAllRoutes(): Promise<void> {
    const now = this.#options.now();
    let dueRoutes = this.polledAddresses.filter(
      ({ lastReply, pollResult, queriedAt }) =>
        (lastReply && !refusesOurPassword({ pollResult })) ||
        pollResult.kind === 'pending' ||
        now - queriedAt > RETRY_INTERVAL_MS,
    );
    while (dueRoutes.length > 0 && !this.#isDisposed) {
      await Promise.all(dueRoutes.map((route) => this.#queryUnlessPending(route)));
      this.#dialRememberedServers();
      this.#pendingHelloListen ??= this.#listenForSentinels().finally(() => {
        this.#pendingHelloListen = undefined;
      });
      await this.#pendingHelloListen;
      if (await this.#detectLoadBalancedSeeds(this.#updateRoutes())) this.#updateRoutes();
      dueRoutes = this.polledAddresses.filter(({ pollResult }) => pollResult.kind === 'pending');
    }
  }

  dispose(): void {
    this.#isDisposed = true;
    for (const { connection } of this.polledAddresses) connection.close();
  }

  #queryUnlessPending(route: PolledAddress): Promise<void> {
    return getOrCreate(this.#pendingQueries, route, () =>
      this.#queryAndStore(route).finally(() => this.#pendingQueries.delete(route)),
    );
  }

  async #queryAndStore(route: PolledAddress): Promise<void> {
    const pollResult = await route.query(this.#options.now);
    if (route.isSeed && 'server' in pollResult && !this.#resolvedAddressesBySeed.has(route))
      await this.#resolveSeed(route);
    if (this.#isDisposed || this.#routes.get(route.name) !== route) return route.connection.close();
    route.pollResult = pollResult;
    const previousRunId = route.lastReply?.server.runId;
    if ('server' in pollResult && previousRunId !== undefined && previousRunId !== pollResult.server.runId)
      route.aliases = [];
    if (pollResult.kind === 'sentinel' && route.isSeed && this.#masterNames.size === 0)
      for (const { masterName } of pollResult.masterViews) this.#masterNames.add(masterName);
    this.#options.onPollResult();
  }

  #resolveSeed(seed: PolledAddress): Promise<void> {
    const { host, port } = seed.address;
    return new Promise((resolve) =>
      dns.lookup(host, { all: true }, (error, dnsRecords) => {
        if (error) this.#options.log.debug(`addresses of ${host}: ${errorMessage(error)}`);
        this.#resolvedAddressesBySeed.set(
          seed,
          error ? [] : dnsRecords.map(({ address }) => `${address}:${port}`),
        );
        resolve();
      }),
    );
  }

  /** If none of the seeds has answered, dials the servers that were last found from them. */
  #dialRememberedServers(): void {
    if (this.polledAddresses.some(({ pollResult, lastReply }) => lastReply || 'server' in pollResult)) return;
    const { allowed, known = [] } = this.entryWithLogins.entry;
    for (const address of [...known, ...(allowed === 'all' ? [] : allowed)].flatMap(
      (one) => parseServerAddress(one) ?? [],
    ))
      this.#getOrOpenRoute(address);
  }

  async #listenForSentinels(): Promise<void> {
    const { now, log } = this.#options;
    const dataRoute = this.polledAddresses.find(
      ({ pollResult }) => pollResult.kind === 'data' && !pollResult.cluster && !pollResult.refusedCommand,
    );
    if (this.polledAddresses.some(({ pollResult }) => pollResult.kind === 'sentinel') || !dataRoute) {
      this.#sentinelHellos = undefined;
      return;
    }
    if (now() - this.#lastHelloListenAt < RETRY_INTERVAL_MS) return;
    this.#lastHelloListenAt = now();
    const sentinels = await collectSentinelHellos(dataRoute.target).catch(
      warnOnError(log, `sentinels of ${dataRoute.name}`),
    );
    this.#mayHaveUndetectedSentinels = !sentinels;
    for (const { masterName } of sentinels || []) this.#masterNames.add(masterName);
    this.#sentinelHellos = { route: dataRoute, sentinels: (sentinels || []).map(helloToPeerReport) };
  }

  /**
   * Finds the seeds that lead to several servers: by the addresses of a name, or by connecting again. A seed that is
   * the address by which the peers know its server needs no such test.
   * @returns whether there were any
   */
  async #detectLoadBalancedSeeds(group: ServerGroup<AddressObservation>): Promise<boolean> {
    const sharedFlags = await Promise.all(
      group.members.map(async (member) => {
        const seed = this.#routes.get(member.id);
        if (!seed?.isSeed || seed.leadsToSeveralServers || !member.currentReply || group.members.length < 2)
          return false;
        const memberAddresses = memberAddressesOf(member, group);
        const otherAddresses =
          this.#resolvedAddressesBySeed.get(seed)?.filter((address) => !memberAddresses.includes(address)) ??
          [];
        if (
          group.members.some((one) =>
            otherAddresses.some((address) => group.addressesByMember.get(one)?.has(address)),
          )
        )
          seed.leadsToSeveralServers = true;
        else if (seed.leadsToSeveralServers === undefined) {
          const isAnnounced = [seed.name, seed.remoteAddress ?? ''].some((one) =>
            group.addressesByMember.get(member)?.has(one),
          );
          seed.leadsToSeveralServers = false;
          seed.leadsToSeveralServers =
            !isAnnounced && (await seed.probeForOtherServers(member.currentReply.server.runId));
        }
        return seed.leadsToSeveralServers;
      }),
    );
    return sharedFlags.includes(true);
  }

  /** Groups the latest answers, opens a route to each server that has none, and closes those that are of no use. */
  #updateRoutes(): ServerGroup<AddressObservation> {
    let group = this.#groupRoutes();
    const previousRouteCount = this.#routes.size;
    const neededRoutes = new Set(this.#openNeededRoutes(group));
    if (this.#routes.size > previousRouteCount) group = this.#groupRoutes();
    for (const member of group.members) {
      const route = this.#routes.get(member.id);
      if (!route) continue;
      neededRoutes.add(route);
      route.lastReply = member.lastReply;
      if (!member.currentReply) route.pollResult = member.pollResult;
      route.aliases = route.leadsToSeveralServers
        ? []
        : memberAddressesOf(member, group).filter((one) => one !== route.name);
    }
    for (const route of this.polledAddresses) {
      if (neededRoutes.has(route) || route.leadsToSeveralServers || route.pollResult.kind === 'pending')
        continue;
      // Say the user gave lb:6379 and redis-1:6379, and both reached the same server. Keep both until the survey ends:
      // if lb turns out to lead to several servers, redis-1 is the better route.
      if (route.isSeed && this.#runningPollCount > 0) continue;
      route.connection.close();
      this.#routes.delete(route.name);
    }
    return group;
  }

  #groupRoutes(): ServerGroup<AddressObservation> {
    const masterNames = [...this.#masterNames];
    const [group] = groupServers(
      this.polledAddresses.map((route) => ({
        ...route.toObservation(this.id, masterNames),
        sentinelHellos: route === this.#sentinelHellos?.route ? this.#sentinelHellos.sentinels : [],
      })),
    );
    if (!group) throw new Error('addresses that were named together form no group');
    return group;
  }

  /** Opens routes to missing peers, and better routes to members. */
  #openNeededRoutes({
    missingPeers: missing,
    members,
    addressesByMember: addresses,
  }: ServerGroup<AddressObservation>): PolledAddress[] {
    const peerRoutes = missing.flatMap(({ ip, port, hostname, mentionedBy }) => {
      if (mentionedBy.container) return [];
      const peerAddress = { host: hostToDial(hostname ?? ip, mentionedBy.address), port };
      return this.#getOrOpenRoute(peerAddress, [`${hostToDial(ip, mentionedBy.address)}:${port}`]);
    });
    const directRoutes = members.flatMap((member) => {
      const { isLoadBalanced: isShared, isSeed, lastReply, pollResult, address } = member;
      // An announced host name is only a label, unless cluster-preferred-endpoint-type says otherwise.
      const hasUnresolvableHostname =
        !isSeed &&
        !lastReply &&
        !isIpAddress(address.host) &&
        pollResult.kind === 'unreachable' &&
        pollResult.reason === 'route';
      if (!isShared && !hasUnresolvableHostname) return [];
      const announcedAddresses = [...(addresses.get(member) ?? [])].flatMap(
        (one) => parseServerAddress(one) ?? [],
      );
      const [reporterAddress = address] = isShared ? [] : this.entryWithLogins.entry.seeds;
      return announcedAddresses.flatMap(({ host, port }) =>
        this.#getOrOpenRoute({ host: hostToDial(host, reporterAddress), port }),
      );
    });
    return [...peerRoutes, ...directRoutes];
  }

  /** The route to an address, which is opened if there is none; empty if the address cannot be dialed. */
  #getOrOpenRoute(address: ServerAddress, announcedAddresses: readonly string[] = []): PolledAddress[] {
    if (!isValidAddress(address) || this.#isDisposed || this.#routes.size >= MAX_ROUTES) return [];
    // If the user gave a password for redis.example.com, it may also be sent to each IP address that this name resolves to.
    const isNamedByUser = [...this.#resolvedAddressesBySeed.values()].some((seedAddresses) =>
      seedAddresses.includes(`${address.host}:${address.port}`),
    );
    const openRoute = () =>
      new PolledAddress(address, false, this.entryWithLogins, announcedAddresses, isNamedByUser);
    return [getOrCreate(this.#routes, formatHostPort(address), openRoute)];
  }
}
