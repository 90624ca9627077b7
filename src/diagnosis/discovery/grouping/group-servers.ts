import { isAddress, isLocalhost } from '../../../core/model/addresses/addresses';
import { projectOf } from '../../../core/model/compose-labels';
import { shareHistory } from '../../../core/model/copies/compare-replies';
import { getOrCreate, only } from '../../../core/model/util/collections';
import { AddressResolver, hostToDial } from './address-resolver';
import { areNeighbors, inOneProject } from './compose';
import { DisjointSets } from './disjoint-sets';
import {
  areStrangers,
  hasCrashed,
  hasLostAddress,
  hostProjectMaster,
  intendedMaster,
  intendedPeers,
  isFormerPort,
  isNamedReplica,
  type Mention,
  missSamePeer,
  projectMaster,
  siblingsMaster,
  stoppedService,
} from './intent';
import { addressOf, PeerFinder } from './peer-finder';
import { type PeerReference, peerReferences, sentinelMentions } from './peer-references';
import { duplicatesAmong, withoutUnrelated } from './same-server';
import { historyOf, inContainer, listensOn, namespaceOf, type ServerRecord, type Sighting } from './sighting';

/** A peer that nodes mention, but to which no sighting leads. */
export interface MissingPeer extends Pick<PeerReference, 'ip' | 'port' | 'hostname' | 'id' | 'gone'> {
  readonly kind: 'data' | 'sentinel';
  /** The node that mentions it. */
  readonly by: Sighting;
}

/** Servers that belong together according to their references to each other. */
export interface Group<S extends Sighting = ServerRecord> {
  /** Each server once, by the most direct way to it. */
  readonly members: readonly S[];
  readonly missing: readonly MissingPeer[];
  /** For each sentinel, the names under which it monitors this group's master. */
  readonly monitors: ReadonlyMap<Sighting, readonly string[]>;
  /** For each member, every `ip:port` that others use for it. */
  readonly addresses: ReadonlyMap<Sighting, ReadonlySet<string>>;
  /** The other ways to its members, each with the member that it leads to. */
  readonly duplicates: ReadonlyMap<S, S>;
}

interface Draft {
  readonly members: Set<Sighting>;
  readonly missing: Map<string, MissingPeer>;
  readonly monitors: Map<Sighting, Set<string>>;
}

/**
 * Turns what answered on the ports of containers, or at addresses, into servers and topologies. Equal run ids are one
 * server. Servers are grouped by ids if they report them, and otherwise by addresses. A sentinel belongs to the group of
 * every master it monitors. A server that does not respond stays in its last group unless others mention it. One that has
 * not run since it was discovered belongs to a group only if other servers, its files, or its command say so. Servers
 * that were meant to be connected, but are not, form one group as well (intent.ts), as do those that the user put together.
 * @param hostAddresses addresses of the engine's host, if known
 */
export function groupServers<S extends Sighting>(
  sightings: readonly S[],
  hostAddresses: readonly string[] = [],
): Group<S>[] {
  // Every member is one of the sightings, or a copy of one.
  return new Grouping(withoutUnrelated(sightings), hostAddresses).groups() as Group<S>[];
}

const keyOf = (server: Sighting) => server.id;

const isIpAndPort = (address: string): boolean => /^[\d.]+:/.test(address);

/** A running container in which nothing answers may just not listen on TCP. */
const isShownAlone = (server: ServerRecord) => hasCrashed(server) && server.row.facts.state !== 'running';

class Grouping {
  readonly #unions = new DisjointSets();
  /** By their address, the mentions of data nodes that were not found. Each has a key of its own. */
  readonly #missing = new Map<string, (Mention & { readonly key: string })[]>();
  readonly #duplicates: ReadonlyMap<Sighting, Sighting>;
  readonly #peers: PeerFinder;
  readonly #servers: readonly Sighting[];
  /** The servers in containers, whose commands, files and names may show what they were meant to be. */
  readonly #contained: readonly ServerRecord[];
  readonly #masters: readonly ServerRecord[];

  constructor(sightings: readonly Sighting[], hostAddresses: readonly string[]) {
    this.#duplicates = duplicatesAmong(sightings);
    this.#servers = sightings.filter((s) => !this.#duplicates.has(s));
    const resolver = new AddressResolver(sightings, hostAddresses);
    this.#peers = new PeerFinder(this.#servers, this.#duplicates, resolver);
    this.#contained = this.#servers.filter(inContainer);
    this.#masters = this.#contained.filter((s) => s.kind === 'data' && historyOf(s)?.role === 'master');
  }

  groups(): Group<Sighting>[] {
    const data = this.#servers.filter((s) => s.kind !== 'sentinel');
    // The masters' own lists come last, because they identify replicas by the source addresses of their connections.
    for (const s of data) this.#follow(s, (m) => m.kind !== 'replica');
    for (const s of data) this.#follow(s, (m) => m.kind === 'replica');
    const watched = this.#servers.flatMap((sentinel) => this.#watchedBy(sentinel));
    // A stopped replica joins a stopped master only if a running server has mentioned that master.
    for (const s of data.filter(inContainer)) if (!s.asleep) this.#wouldFollow(s);
    for (const s of data.filter(inContainer)) if (s.asleep) this.#wouldFollow(s);
    for (const s of data) this.#followIds(s);
    this.#joinIntendedClusters(data.filter(inContainer));
    this.#keepTogether(data);
    for (const server of this.#servers) {
      const masters = watched.filter(({ sentinel }) => sentinel === server).map(({ key }) => key);
      this.#joinAsTold(server, masters);
      if (server.row) this.#joinLockedBeside(server, masters);
    }
    const drafts = this.#drafts(data);
    for (const { sentinel, name, key, others } of watched) {
      const draft = drafts.get(this.#unions.root(key));
      if (!draft) continue;
      draft.members.add(sentinel);
      draft.monitors.set(sentinel, (draft.monitors.get(sentinel) ?? new Set()).add(name));
      for (const other of others) {
        const peer = this.#peers.find(other, sentinel);
        const its = watched.filter((one) => one.sentinel === peer);
        const isForeign = its.length > 0 && its.every((one) => this.#areApart(one.key, key));
        if (!isForeign) this.#addSentinel(draft, sentinel, other);
      }
    }
    for (const server of data) this.#addGreeters(drafts, server);
    this.#placeLoneSentinels(drafts);
    for (const draft of drafts.values()) this.#identifyStopped(draft);
    return [...drafts.values()]
      .filter(({ members }) => [...members].some((s) => !s.ours))
      .map(({ members, missing, monitors }) => ({
        members: [...members],
        missing: [...missing.values()],
        monitors: new Map([...monitors].map(([s, names]) => [s, [...names]])),
        addresses: this.#peers.addresses,
        duplicates: new Map([...this.#duplicates].filter(([, server]) => members.has(server))),
      }));
  }

  /** @param masters the keys of those that it monitors. A container with several serves several topologies */
  #joinAsTold(server: Sighting, masters: readonly string[]): void {
    if (server.together === undefined) return;
    const keys = [keyOf(server), ...(server.row && masters.length > 1 ? [] : masters)];
    for (const key of keys) this.#unions.join(key, `together ${server.together}`);
  }

  /** A server that does not let us in, and that nobody mentions, belongs with a sentinel in its own container. */
  #joinLockedBeside({ row }: ServerRecord, masters: readonly string[]): void {
    const master = only(masters);
    if (master === undefined) return;
    for (const s of this.#contained)
      if (s.locked && s.row.facts.id === row.facts.id && !this.#peers.spokenOf.has(s))
        this.#join(keyOf(s), master);
  }

  /** Joins a data node with the peers it mentions. */
  #follow(server: Sighting, which: (reference: PeerReference) => boolean): void {
    if (!server.told || server.ours) return;
    for (const reference of peerReferences(server.told).filter(which))
      this.#join(keyOf(server), this.#keyFor(reference, server));
  }

  /** A reused address or name can make two topologies meet. They remain two. */
  #join(a: string, b: string): void {
    if (!this.#areApart(a, b)) this.#unions.join(a, b);
  }

  #areApart(a: string, b: string): boolean {
    const [left = [], right = []] = [a, b].map((key) =>
      this.#masters.filter((s) => this.#unions.root(keyOf(s)) === this.#unions.root(key)),
    );
    const pairs = left.flatMap((one) => right.map((other) => areStrangers(one, other)));
    return pairs.length > 0 && pairs.every(Boolean);
  }

  /**
   * Joins a node with the master named by its command or file. A node that runs without that master, for example after
   * a promotion, will follow it again at its next start.
   */
  #wouldFollow(server: ServerRecord): void {
    const { asleep, wouldFollow } = server;
    const isLostReplica = server.kind === 'data' && hasCrashed(server) && isNamedReplica(server);
    const master = wouldFollow
      ? this.#configuredMaster(wouldFollow, server)
      : isLostReplica && projectMaster(server, this.#contained);
    // Outside Compose, an IP address in an old command may be another server's by now.
    const areRelated = wouldFollow && isAddress(wouldFollow.ip) ? inOneProject : areNeighbors;
    if (!master) return;
    const wereLinked =
      master.told && server.told && shareHistory({ answer: master.told }, { answer: server.told });
    if (!(asleep || wereLinked || areRelated(master.row, server.row))) return;
    if (asleep && master.asleep && !this.#peers.spokenOf.has(master) && !hasCrashed(master)) return;
    this.#join(keyOf(server), keyOf(master));
    // The command of a silent server is no news about another silent one: both also stay with their last group.
    for (const one of [server, master])
      if (server.told || master.told || one.before === undefined) this.#peers.spokenOf.add(one);
  }

  /** The master in a server's command or file. That of a stopped server may be long outdated, so it must match exactly. */
  #configuredMaster(
    at: Pick<PeerReference, 'ip' | 'port' | 'name'>,
    from: ServerRecord,
  ): ServerRecord | undefined {
    const reference: PeerReference = { kind: 'master', id: '', ...at };
    const found = this.#peers.find(reference, from);
    // An address that leads back to the server, as 127.0.0.1 does, names no master.
    if (found?.row && found !== from) return found;
    const intended = hasCrashed(from) ? this.#intended(reference, from) : undefined;
    return intended ?? this.#stopped(reference, from);
  }

  /** The stopped service at an address, such as the master before a failover. */
  #stopped(reference: PeerReference, from: Sighting): ServerRecord | undefined {
    if (!from.row || this.#peers.at(reference, from)) return undefined;
    const isKnownThere = (s: ServerRecord) =>
      hasLostAddress(s) &&
      inOneProject(s.row, from.row) &&
      this.#peers.addresses.get(s)?.has(addressOf(reference));
    const server = this.#contained.find(isKnownThere) ?? stoppedService(reference, from, this.#contained);
    if (!server) return undefined;
    // A container has one IP in a network. If peers know this one as 172.18.0.2, it was not also the server at 172.18.0.5.
    const others = [...(this.#peers.addresses.get(server) ?? [])].filter((a) => a !== addressOf(reference));
    return server.row.hostNetwork || !others.some(isIpAndPort) ? server : undefined;
  }

  /** A cluster node drops a peer's address if it finds another node there, but still lists its id. */
  #followIds(server: Sighting): void {
    const peers = server.told?.kind === 'data' && !server.ours ? (server.told.cluster?.peers ?? []) : [];
    for (const { id } of peers.filter(({ flags }) => flags.includes('noaddr'))) {
      const peer = this.#peers.withId(id);
      if (!peer) continue;
      this.#unions.join(keyOf(server), keyOf(peer));
      this.#peers.spokenOf.add(peer);
    }
  }

  #joinIntendedClusters(data: readonly ServerRecord[]): void {
    const clusterOf = (server: ServerRecord) => this.#unions.root(keyOf(server));
    const pairs = data
      .filter((node) => node.told || !this.#peers.spokenOf.has(node))
      .flatMap((node) => intendedPeers(node, data, clusterOf).map((peer) => ({ node, peer })))
      .filter(({ peer }) => !peer.locked || !this.#peers.spokenOf.has(peer));
    for (const { node, peer } of pairs) {
      this.#unions.join(keyOf(node), keyOf(peer));
      this.#peers.spokenOf.add(node);
    }
  }

  /** The masters a sentinel monitors. Joins all servers that it assigns to the same master. */
  #watchedBy(sentinel: Sighting) {
    if (sentinel.ours) return [];
    if (!sentinel.told) return sentinel.row ? this.#wouldWatch(sentinel) : [];
    return sentinelMentions(sentinel.told).map(({ name, data: [master, ...replicas], sentinels }) => {
      const key = this.#keyFor(master, sentinel);
      // A file with a wrong master, such as one from another machine, also lists replicas that were never here.
      const hasWrongMaster =
        master.id === '' &&
        !this.#peers.find(master, sentinel) &&
        this.#servers.some((s) => s.told && keyOf(s) === key);
      for (const replica of replicas)
        if (!hasWrongMaster || this.#peers.find(replica, sentinel))
          this.#join(key, this.#keyFor(replica, sentinel));
      return { sentinel, name, key, others: sentinels };
    });
  }

  /** For a sentinel that is not running, the masters in its file that are present. */
  #wouldWatch(sentinel: ServerRecord) {
    return (sentinel.wouldMonitor ?? []).flatMap(({ name, ip, port }) => {
      const master = this.#configuredMaster({ ip, port, name }, sentinel);
      return master ? [{ sentinel, name, key: keyOf(master), others: [] }] : [];
    });
  }

  /** The key of the referenced server, or that of a missing peer in its place. */
  #keyFor(reference: PeerReference, from: Sighting): string {
    const server = this.#peers.find(reference, from);
    const intended = (!server || server === from) && from.row && this.#intended(reference, from);
    if (intended) return keyOf(intended);
    // A replica may announce the address of its master, which is then no further server.
    if (!server && reference.kind === 'replica' && this.#peers.at(reference, from) === from)
      return keyOf(from);
    const meant =
      server ?? (reference.kind === 'replica' && reference.gone && this.#stopped(reference, from));
    if (!meant) return this.#missingKey({ reference, from });
    this.#peers.note(meant, reference);
    return keyOf(meant);
  }

  #missingKey(mention: Mention): string {
    const { reference, from } = mention;
    // A loopback address refers to a different place in each container, and on each machine.
    const where = from.row ? namespaceOf(from.row) : hostToDial(reference.ip, from.place);
    const address = `missing ${addressOf(reference)} ${isLocalhost(reference.ip) ? where : ''}`;
    const earlier = getOrCreate(this.#missing, address, () => []);
    const key = `${address} ${earlier.length}`;
    const same = earlier.find((other) => missSamePeer(mention, other));
    if (same) this.#unions.join(key, same.key);
    earlier.push({ ...mention, key });
    return key;
  }

  /** The master that a server means, if it is not connected to one. */
  #intended(reference: PeerReference, from: ServerRecord): ServerRecord | undefined {
    // A sentinel in TILT mode does not notice that its master has stopped.
    const isBlind = from.told?.kind === 'sentinel' && from.told.tilt;
    if (reference.kind !== 'master' || (reference.connected && !isBlind)) return undefined;
    // What a sentinel still knows, maybe under another name, is not the master that it is missing.
    const known = (from.told ? sentinelMentions(from.told) : [])
      .flatMap(({ data }) => data)
      .flatMap((peer) => this.#peers.find(peer, from) ?? []);
    const candidates = this.#contained.filter((s) => !known.includes(s));
    const intended = intendedMaster(reference, from, candidates, known.length === 0);
    if (intended?.ownsAddress) this.#peers.note(intended.master, reference);
    const master =
      intended?.master ??
      (reference.id === '' ? siblingsMaster(from, candidates, reference.name) : undefined) ??
      (known.length === 0 ? hostProjectMaster(reference, from, candidates) : undefined);
    if (master) this.#peers.spokenOf.add(master);
    return master;
  }

  /** Keeps servers that do not respond, or are cut off, in the group where they were last seen. */
  #keepTogether(data: readonly Sighting[]): void {
    for (const silent of data) {
      const isHeard = silent.told && silent.row?.facts.cutOffFrom === undefined;
      if (isHeard || silent.ours || silent.before === undefined || this.#peers.spokenOf.has(silent)) continue;
      const company = (s: Sighting) => s !== silent && s.before === silent.before;
      const other = data.find((s) => company(s) && s.told) ?? data.find(company);
      if (other) this.#unions.join(keyOf(silent), keyOf(other));
    }
  }

  #drafts(data: readonly Sighting[]): Map<string, Draft> {
    const drafts = new Map<string, Draft>();
    for (const s of data) if (!this.#isLeftOut(s)) this.#draftFor(drafts, keyOf(s)).members.add(s);
    for (const [address, mentions] of this.#missing)
      for (const { key, reference, from } of mentions)
        if (!isFormerPort(reference, this.#contained))
          this.#draftFor(drafts, key).missing.set(address, { ...reference, kind: 'data', by: from });
    return drafts;
  }

  #draftFor(drafts: Map<string, Draft>, key: string): Draft {
    return getOrCreate(drafts, this.#unions.root(key), () => ({
      members: new Set(),
      missing: new Map(),
      monitors: new Map(),
    }));
  }

  /** Whether nothing shows that a silent server is part of a topology. */
  #isLeftOut(s: Sighting): boolean {
    if (s.told || this.#peers.spokenOf.has(s)) return false;
    if (s.row) return s.asleep === true && (s.before ?? s.together) === undefined && !isShownAlone(s);
    if (!this.#servers.some(({ told }) => told)) return false;
    if (s.isSeed) return s.isShared === true;
    // A master forgets a replica that has died or was promoted. A cluster forgets only what was removed.
    return !s.lastAnswer || s.kind === 'cluster';
  }

  /** A missing peer is the member that has stopped and lost its address, if neither could be another. */
  #identifyStopped({ members, missing }: Draft): void {
    const peers = [...missing].filter(([, { ip }]) => isAddress(ip) && !isLocalhost(ip));
    const hasNoAddress = (s: ServerRecord) =>
      hasLostAddress(s) && ![...(this.#peers.addresses.get(s) ?? [])].some(isIpAndPort);
    const stopped = [...members].filter(inContainer).filter(hasNoAddress);
    for (const [key, peer] of peers) {
      const server = only(stopped.filter((s) => s.kind === peer.kind && listensOn(s, peer.port)));
      const alike = peers.filter(([, { kind, port }]) => kind === peer.kind && port === peer.port);
      if (!server || !peer.gone || alike.length > 1) continue;
      this.#peers.note(server, { ...peer, kind: 'peer' });
      missing.delete(key);
    }
  }

  #addSentinel(draft: Draft, from: Sighting, reference: PeerReference): void {
    const found = this.#peers.find(reference, from);
    if (found) {
      this.#peers.note(found, reference);
      draft.members.add(found);
    } else {
      draft.missing.set(`sentinel ${addressOf(reference)}`, { ...reference, kind: 'sentinel', by: from });
    }
  }

  /** A data node does not list its sentinels, but they greet each other through it. */
  #addGreeters(drafts: Map<string, Draft>, server: Sighting): void {
    for (const { ip, port, id = '' } of server.row ? [] : (server.greetings ?? []))
      this.#addSentinel(this.#draftFor(drafts, keyOf(server)), server, { kind: 'sentinel', id, ip, port });
  }

  /**
   * Places sentinels that monitor nothing and that no one mentions: where the user put them, with the master of their
   * Compose project, in the group where they were last seen, or alone.
   */
  #placeLoneSentinels(drafts: Map<string, Draft>): void {
    const placed = new Set([...drafts.values()].flatMap(({ members }) => [...members]));
    const sentinels = this.#servers.filter((s) => s.kind === 'sentinel' && !s.ours);
    for (const sentinel of sentinels.filter((s) => s.together !== undefined && !this.#isLeftOut(s)))
      this.#draftFor(drafts, keyOf(sentinel)).members.add(sentinel);
    for (const sentinel of sentinels.filter(inContainer)) {
      if (placed.has(sentinel) || sentinel.together !== undefined) continue;
      const master =
        (sentinel.told || sentinel.locked || hasCrashed(sentinel)) &&
        projectMaster(sentinel, this.#contained);
      const intended = master && drafts.get(this.#unions.root(keyOf(master)));
      if (intended && !sentinel.wouldMonitor?.length) {
        intended.members.add(sentinel);
        continue;
      }
      // If a sentinel has not run since it was discovered and its master is not here either, its file may be long
      // outdated.
      const hasJustFailed = isShownAlone(sentinel) && projectOf(sentinel.row) === undefined;
      if (!sentinel.told && !sentinel.locked && sentinel.before === undefined && !hasJustFailed) continue;
      const { before } = sentinel;
      const company = [...drafts.values()].find(
        ({ members }) => before !== undefined && [...members].some((s) => s.before === before),
      );
      (company ?? this.#draftFor(drafts, keyOf(sentinel))).members.add(sentinel);
    }
  }
}
