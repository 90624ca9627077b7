import dns from 'node:dns';
import { isAddress } from '../../core/model/addresses/addresses';
import { isPlace, type Place, parsePlace } from '../../core/model/addresses/server-url';
import type { PeerReport } from '../../core/model/answers/peer-reports';
import { hostPort } from '../../core/model/connection-info';
import { errorMessage, warnOf } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { isLocked } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import { hearSentinels } from '../../core/redis/sentinel-events';
import { hostToDial } from '../discovery/grouping/address-resolver';
import { addressedTopology, addressesOf } from '../discovery/grouping/addressed-topology';
import { type Group, groupServers } from '../discovery/grouping/group-servers';
import type { AddressRecord } from '../discovery/grouping/sighting';
import { type AddressAccess, greetingOf, type SurveyOptions } from './address-entry';
import { AddressRoute } from './address-route';

/** How often to try a server that has never answered or rejects our login, and to listen for sentinels. ms */
const RETRY_MS = 15_000;

/** The size for which Redis Cluster is designed. */
const MAX_ROUTES = 1000;

/** Dials the addresses that the user named, and then those that their servers announce. `groupServers` says who is who. */
export class AddressSurvey {
  readonly id: string;
  readonly name: string;
  readonly #routes = new Map<string, AddressRoute>();
  readonly #options: SurveyOptions;
  readonly #asking = new Map<AddressRoute, Promise<void>>();
  readonly #masterNames = new Set<string>();
  /** Every `ip:port` of the names that the user gave. */
  readonly #resolved = new Map<AddressRoute, readonly string[]>();
  #greetings: { readonly by: AddressRoute; readonly heard: readonly PeerReport[] } | undefined;
  #listenedAt = Number.NEGATIVE_INFINITY;
  #listening: Promise<void> | undefined;
  #maybeSentinels = true;
  #surveys = 0;
  #isDisposed = false;

  constructor(
    readonly access: AddressAccess,
    options: SurveyOptions,
  ) {
    const { seeds, masterName } = access.entry;
    const place = seeds.slice(0, 1).map(hostPort).join();
    this.name = masterName ? `${masterName} (${place})` : place;
    this.id = `address:${encodeURIComponent(this.name)}`;
    this.#options = options;
    for (const seed of seeds) this.#routes.set(hostPort(seed), new AddressRoute(seed, true, access));
    if (masterName) this.#masterNames.add(masterName);
  }

  get routes(): readonly AddressRoute[] {
    return [...this.#routes.values()];
  }

  topologies(): TopologySnapshot[] {
    return [this.snapshot()];
  }

  routeTo(nodeName: string): AddressRoute | undefined {
    return this.#routes.get(nodeName);
  }

  /** The topology as of the latest answers. */
  snapshot(): TopologySnapshot {
    const { tls, cert } = this.access.entry;
    const shared = this.routes.filter(({ isShared }) => isShared).map(({ name }) => name);
    return addressedTopology(this.#follow(), {
      id: this.id,
      name: this.name,
      origin: 'address',
      tls: tls ? (cert ? 'mutual' : 'server') : undefined,
      monitors: [...this.#masterNames],
      maybeSentinels: this.#maybeSentinels,
      ...(shared.length > 0 && { sharedAddresses: shared }),
    });
  }

  /** Asks every server, then those that they lead to. One that hangs delays no other. Never rejects. */
  async ask(): Promise<void> {
    this.#surveys++;
    await this.#survey().finally(() => this.#surveys--);
    this.#follow();
  }

  async #survey(): Promise<void> {
    const now = this.#options.now();
    let next = this.routes.filter(
      ({ lastAnswer, answer, askedAt }) =>
        (lastAnswer && !isLocked({ answer })) || answer.kind === 'pending' || now - askedAt > RETRY_MS,
    );
    while (next.length > 0 && !this.#isDisposed) {
      await Promise.all(next.map((route) => this.#ask(route)));
      this.#dialRemembered();
      this.#listening ??= this.#listen().finally(() => {
        this.#listening = undefined;
      });
      await this.#listening;
      if (await this.#findShared(this.#follow())) this.#follow();
      next = this.routes.filter(({ answer }) => answer.kind === 'pending');
    }
  }

  dispose(): void {
    this.#isDisposed = true;
    for (const { connection } of this.routes) connection.close();
  }

  #ask(route: AddressRoute): Promise<void> {
    return getOrCreate(this.#asking, route, () =>
      this.#take(route).finally(() => this.#asking.delete(route)),
    );
  }

  async #take(route: AddressRoute): Promise<void> {
    const answer = await route.ask(this.#options.now);
    if (route.isSeed && 'server' in answer && !this.#resolved.has(route)) await this.#resolve(route);
    if (this.#isDisposed || this.#routes.get(route.name) !== route) return route.connection.close();
    route.answer = answer;
    const before = route.lastAnswer?.server.runId;
    if ('server' in answer && before !== undefined && before !== answer.server.runId) route.aliases = [];
    if (answer.kind === 'sentinel' && route.isSeed && this.#masterNames.size === 0)
      for (const { masterName } of answer.views) this.#masterNames.add(masterName);
    this.#options.onAnswer();
  }

  #resolve(seed: AddressRoute): Promise<void> {
    const { host, port } = seed.place;
    return new Promise((resolve) =>
      dns.lookup(host, { all: true }, (error, found) => {
        if (error) this.#options.log.debug(`addresses of ${host}: ${errorMessage(error)}`);
        this.#resolved.set(seed, error ? [] : found.map(({ address }) => `${address}:${port}`));
        resolve();
      }),
    );
  }

  /** If none of the named servers has answered, those that were found from them earlier may. */
  #dialRemembered(): void {
    if (this.routes.some(({ answer, lastAnswer }) => lastAnswer || 'server' in answer)) return;
    const { allowed, known = [] } = this.access.entry;
    for (const place of [...known, ...(allowed === 'all' ? [] : allowed)].flatMap(
      (one) => parsePlace(one) ?? [],
    ))
      this.#routeTo(place);
  }

  async #listen(): Promise<void> {
    const { now, log } = this.#options;
    const by = this.routes.find(({ answer }) => answer.kind === 'data' && !answer.cluster && !answer.refused);
    if (this.routes.some(({ answer }) => answer.kind === 'sentinel') || !by) {
      this.#greetings = undefined;
      return;
    }
    if (now() - this.#listenedAt < RETRY_MS) return;
    this.#listenedAt = now();
    const sentinels = await hearSentinels(by.target).catch(warnOf(log, `sentinels of ${by.name}`));
    this.#maybeSentinels = !sentinels;
    for (const { masterName } of sentinels || []) this.#masterNames.add(masterName);
    this.#greetings = { by, heard: (sentinels || []).map(greetingOf) };
  }

  /**
   * Finds the named addresses that lead to several servers: by the addresses of a name, or by connecting again. One by
   * which the others know its server needs no such test.
   * @returns whether there were any
   */
  async #findShared(group: Group<AddressRecord>): Promise<boolean> {
    const found = await Promise.all(
      group.members.map(async (member) => {
        const seed = this.#routes.get(member.id);
        if (!seed?.isSeed || seed.isShared || !member.told || group.members.length < 2) return false;
        const own = addressesOf(member, group);
        const others = this.#resolved.get(seed)?.filter((address) => !own.includes(address)) ?? [];
        if (group.members.some((one) => others.some((address) => group.addresses.get(one)?.has(address))))
          seed.isShared = true;
        else if (seed.isShared === undefined) {
          const isAnnounced = [seed.name, seed.reached ?? ''].some((one) =>
            group.addresses.get(member)?.has(one),
          );
          seed.isShared = false;
          seed.isShared = !isAnnounced && (await seed.leadsToOthers(member.told.server.runId));
        }
        return seed.isShared;
      }),
    );
    return found.includes(true);
  }

  /** Groups the latest answers, opens a route to each server that has none, and closes those that are of no use. */
  #follow(): Group<AddressRecord> {
    let group = this.#group();
    const count = this.#routes.size;
    const wanted = new Set(this.#wantedBy(group));
    if (this.#routes.size > count) group = this.#group();
    for (const member of group.members) {
      const route = this.#routes.get(member.id);
      if (!route) continue;
      wanted.add(route);
      route.lastAnswer = member.lastAnswer;
      if (!member.told) route.answer = member.answer;
      route.aliases = route.isShared ? [] : addressesOf(member, group).filter((one) => one !== route.name);
    }
    for (const route of this.routes) {
      if (wanted.has(route) || route.isShared || route.answer.kind === 'pending') continue;
      // Say the user gave lb:6379 and redis-1:6379, and both reached the same server. Keep both until the survey ends:
      // if lb turns out to lead to several servers, redis-1 is the better route.
      if (route.isSeed && this.#surveys > 0) continue;
      route.connection.close();
      this.#routes.delete(route.name);
    }
    return group;
  }

  #group(): Group<AddressRecord> {
    const names = [...this.#masterNames];
    const [group] = groupServers(
      this.routes.map((route) => ({
        ...route.sighting(this.id, names),
        greetings: route === this.#greetings?.by ? this.#greetings.heard : [],
      })),
    );
    if (!group) throw new Error('addresses that were named together form no group');
    return group;
  }

  /** The routes to missing peers, and better ones to members. */
  #wantedBy({ missing, members, addresses }: Group<AddressRecord>): AddressRoute[] {
    const peers = missing.flatMap(({ ip, port, hostname, by }) => {
      if (by.row) return [];
      const place = { host: hostToDial(hostname ?? ip, by.place), port };
      return this.#routeTo(place, [`${hostToDial(ip, by.place)}:${port}`]);
    });
    const direct = members.flatMap((member) => {
      const { isShared, isSeed, lastAnswer, answer, place } = member;
      // An announced host name is only a label, unless cluster-preferred-endpoint-type says otherwise.
      const isUnresolved =
        !isSeed &&
        !lastAnswer &&
        !isAddress(place.host) &&
        answer.kind === 'unreachable' &&
        answer.reason === 'route';
      if (!isShared && !isUnresolved) return [];
      const announced = [...(addresses.get(member) ?? [])].flatMap((one) => parsePlace(one) ?? []);
      const [speaker = place] = isShared ? [] : this.access.entry.seeds;
      return announced.flatMap(({ host, port }) => this.#routeTo({ host: hostToDial(host, speaker), port }));
    });
    return [...peers, ...direct];
  }

  /** The route to a place, which is opened if there is none; empty if the place cannot be dialed. */
  #routeTo(place: Place, announced: readonly string[] = []): AddressRoute[] {
    if (!isPlace(place) || this.#isDisposed || this.#routes.size >= MAX_ROUTES) return [];
    // If the user gave a password for redis.example.com, it may also be sent to each IP address that this name resolves to.
    const isNamed = [...this.#resolved.values()].some((all) => all.includes(`${place.host}:${place.port}`));
    const open = () => new AddressRoute(place, false, this.access, announced, isNamed);
    return [getOrCreate(this.#routes, hostPort(place), open)];
  }
}
