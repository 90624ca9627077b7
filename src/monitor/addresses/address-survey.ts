import { lookup } from 'node:dns/promises';
import { isLoopback } from '../../domain/addresses';
import { getOrCreate } from '../../domain/cache';
import { errorMessage } from '../../domain/failure';
import { bestOf, type Hearsay, hearsayIn } from '../../domain/hearsay';
import type { Log } from '../../domain/log';
import { isPlace, type Place, placeName } from '../../domain/server-url';
import type { Answer, TopologySnapshot } from '../../domain/snapshot';
import { hearSentinels } from '../../redis/hear-sentinels';
import { ownViews } from '../discovery/discovered-topologies';
import type { AddressAccess } from './address-entry';
import { AddressedServer, idsOf, isLocked } from './addressed-server';
import { addressedTopology } from './addressed-topology';

/** How often to try a server that has never answered or rejects our login, and to listen for sentinels. ms */
const RETRY_MS = 15_000;

/** The size for which Redis Cluster is designed. */
const MOST_SERVERS = 1000;

interface SurveyOptions {
  readonly log: Log;
  readonly now: () => number;
  /** Called after each answer. */
  readonly onAnswer: () => void;
}

interface Mention extends Hearsay {
  readonly by: AddressedServer;
}

/** Finds a topology by following what its servers say about each other, starting at those that the user named. */
export class AddressSurvey {
  readonly id: string;
  readonly name: string;
  #servers: AddressedServer[];
  readonly #options: SurveyOptions;
  readonly #asking = new Map<AddressedServer, Promise<void>>();
  readonly #masterNames = new Set<string>();
  #greetings: readonly Mention[] = [];
  #listenedAt = Number.NEGATIVE_INFINITY;
  #listening: Promise<void> | undefined;
  #maybeSentinels = true;
  #isDisposed = false;

  constructor(
    readonly access: AddressAccess,
    options: SurveyOptions,
  ) {
    const { seeds, masterName } = access.entry;
    const place = seeds.slice(0, 1).map(placeName).join();
    this.name = masterName ? `${masterName} (${place})` : place;
    this.id = `address:${encodeURIComponent(this.name)}`;
    this.#options = options;
    this.#servers = [...new Map(seeds.map((seed) => [placeName(seed), seed])).values()].map(
      (seed) => new AddressedServer(seed, true, access),
    );
    if (masterName) this.#masterNames.add(masterName);
  }

  get servers(): readonly AddressedServer[] {
    return this.#servers;
  }

  /** The topology as of the latest answers. */
  snapshot(): TopologySnapshot {
    this.#follow();
    const { id, name, access } = this;
    const monitors = [...this.#masterNames];
    return addressedTopology(
      { id, name, entry: access.entry, monitors, maybeSentinels: this.#maybeSentinels },
      this.#servers,
    );
  }

  /** Asks every server, then those that they lead to. One that hangs delays no other. Never rejects. */
  async ask(): Promise<void> {
    const now = this.#options.now();
    let next = this.#servers.filter(
      ({ told, answer, askedAt }) =>
        (told && !isLocked(answer)) || answer.kind === 'pending' || now - askedAt > RETRY_MS,
    );
    while (next.length > 0 && !this.#isDisposed) {
      await Promise.all(next.map((server) => this.#ask(server)));
      this.#listening ??= this.#listen().finally(() => {
        this.#listening = undefined;
      });
      await this.#listening;
      this.#follow();
      next = this.#servers.filter(({ answer }) => answer.kind === 'pending');
    }
  }

  dispose(): void {
    this.#isDisposed = true;
    for (const { connection } of this.#servers) connection.close();
  }

  #ask(server: AddressedServer): Promise<void> {
    return getOrCreate(this.#asking, server, () =>
      this.#take(server).finally(() => this.#asking.delete(server)),
    );
  }

  async #take(server: AddressedServer): Promise<void> {
    const answer = await server.ask(this.#options.now);
    if (!server.told && 'server' in answer) await this.#resolve(server);
    if (this.#isDisposed || !this.#servers.includes(server)) return server.connection.close();
    if (!('server' in answer)) server.answer = answer;
    else if (!server.told && this.#isAnother(server, answer))
      server.answer = {
        kind: 'notAsked',
        reason: 'outOfReach',
        cause: 'from here, this address leads to another server',
      };
    else {
      server.answer = server.told = answer;
      const { runId } = answer.server;
      // The earlier one stays, so that a server keeps the name that the user gave.
      const [kept, ...twins] = this.#servers.filter(({ told }) => runId && told?.server.runId === runId);
      for (const twin of twins) if (kept) this.#merge(twin, kept);
      if (answer.kind === 'sentinel' && server.isSeed && this.#masterNames.size === 0)
        for (const { masterName } of answer.views) this.#masterNames.add(masterName);
    }
    this.#options.onAnswer();
  }

  /** Others know a server by its IP address. */
  async #resolve({ place: { host, port }, aliases }: AddressedServer): Promise<void> {
    try {
      for (const { address } of await lookup(host, { all: true })) aliases.add(`${address}:${port}`);
    } catch (error) {
      this.#options.log.debug(`addresses of ${host}: ${errorMessage(error)}`);
    }
  }

  /** Behind a port forward, an announced address may lead to an unrelated server. */
  #isAnother({ isSeed, said }: AddressedServer, answer: Answer): boolean {
    if (isSeed || !said?.isUp) return false;
    if (answer.kind === 'sentinel' && answer.myId === '') return said.role !== 'sentinel';
    if (said.id) return !idsOf(answer).includes(said.id);
    if (answer.kind !== 'data') return true;
    const { replicationId, former } = answer.replication;
    const isOfHistory = ({ answer: other }: AddressedServer): boolean =>
      other.kind === 'data' && [replicationId, former?.id].includes(other.replication.replicationId);
    // While a replica loads its first copy, it has a history of its own.
    const isSyncing = [answer, ...this.#servers.map((one) => one.answer)].some(
      (one) => one.kind === 'data' && one.replication.role === 'replica' && one.replication.link === 'down',
    );
    const hasWitness = this.#servers.some((one) => one.answer.kind === 'data');
    return hasWitness && !isSyncing && !this.#servers.some(isOfHistory);
  }

  #merge(twin: AddressedServer, kept: AddressedServer): void {
    for (const alias of twin.aliases) kept.aliases.add(alias);
    this.#drop(twin);
  }

  #drop(server: AddressedServer): void {
    server.connection.close();
    this.#servers = this.#servers.filter((other) => other !== server);
  }

  async #listen(): Promise<void> {
    const { now, log } = this.#options;
    const by = this.#servers.find(
      ({ answer }) => answer.kind === 'data' && !answer.cluster && !answer.refused,
    );
    if (this.#servers.some(({ answer }) => answer.kind === 'sentinel') || !by) {
      this.#greetings = [];
      return;
    }
    if (now() - this.#listenedAt < RETRY_MS) return;
    this.#listenedAt = now();
    const heard = await hearSentinels(by.target).catch((error: unknown) =>
      log.warn(`sentinels of ${by.name}: ${errorMessage(error)}`),
    );
    this.#maybeSentinels = !heard;
    for (const { masterName } of heard || []) this.#masterNames.add(masterName);
    this.#greetings = (heard || []).map(({ host, port, id }) => ({
      ip: host,
      port,
      id,
      role: 'sentinel',
      isUp: true,
      by,
    }));
  }

  /** Assigns what is said to the servers, adds those that are new, and drops those that have left. */
  #follow(): void {
    const names = [...this.#masterNames];
    const mentions = this.#servers.flatMap((by) =>
      hearsayIn(ownViews(by.answer, names)).map((said): Mention => ({ ...said, by })),
    );
    const byId = new Map(
      this.#servers.flatMap((server) => idsOf(server.answer).map((id) => [id, server] as const)),
    );
    const about = new Map<AddressedServer, Hearsay[]>();
    for (const mention of [...mentions, ...this.#greetings]) {
      const server = this.#serverFor(mention, byId);
      if (server) about.set(server, [...(about.get(server) ?? []), mention]);
    }
    const isAnyoneThere = this.#servers.some(({ answer }) => 'server' in answer);
    for (const server of this.#servers) {
      const { isSeed, told } = server;
      server.said = bestOf(about.get(server) ?? []);
      // A master forgets a replica that has died or was promoted. A cluster forgets only what was removed.
      const hasLeft =
        !told || (told.kind === 'data' && told.cluster !== undefined && !('server' in server.answer));
      if (!server.said && !isSeed && isAnyoneThere && hasLeft) this.#drop(server);
    }
  }

  #serverFor(mention: Mention, byId: ReadonlyMap<string, AddressedServer>): AddressedServer | undefined {
    const address = `${mention.ip}:${mention.port}`;
    const identified = byId.get(mention.id ?? '');
    if (identified?.aliases.has(address)) return identified;
    const there = this.#servers.find(({ aliases }) => aliases.has(address));
    const known = identified ?? (there?.told ? undefined : this.#forwardedMaster(mention));
    if (known && there && !there.told && !there.isSeed) this.#merge(there, known);
    else if (there) return there;
    const place = placeToDial(mention);
    let server = known ?? this.#servers.find(({ name }) => name === placeName(place));
    if (!server && isPlace(place) && this.#servers.length < MOST_SERVERS) {
      server = new AddressedServer(place, false, this.access);
      this.#servers = [...this.#servers, server];
    }
    server?.aliases.add(address);
    return server;
  }

  /** The master that lists a replica is the one that it follows, under whatever address. */
  #forwardedMaster({ role, isUp, id, by }: Mention): AddressedServer | undefined {
    if (role !== 'master' || !isUp || id || by.answer.kind !== 'data') return undefined;
    const { replicationId } = by.answer.replication;
    return this.#servers.find(
      ({ isSeed, answer }) =>
        isSeed &&
        answer.kind === 'data' &&
        answer.replication.replicationId === replicationId &&
        answer.replication.replicas?.some(({ ip, port }) => by.aliases.has(`${ip}:${port}`)),
    );
  }
}

const isLocal = (host: string): boolean => host === 'localhost' || isLoopback(host);

/** To a server on another machine, a loopback address means that machine. */
function placeToDial({ ip, port, hostname, by }: Mention): Place {
  const host = hostname ?? ip;
  return { host: isLocal(host) && !isLocal(by.place.host) ? by.place.host : host, port };
}
