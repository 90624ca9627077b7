import { isIpAddress, isLocalhost } from '../../../core/model/addresses/addresses';
import { composeProjectOf } from '../../../core/model/compose-labels';
import { shareReplicationHistory } from '../../../core/model/copies/compare-replies';
import { getOrCreate, onlyItem } from '../../../core/model/util/collections';
import { AddressResolver, hostToDial } from './address-resolver';
import { areDeployedTogether, areInSameComposeProject } from './container-proximity';
import { DisjointSets } from './disjoint-sets';
import {
  areUnrelatedMasters,
  hasReplicaLikeName,
  hasServerCrashed,
  isStoppedWithoutAddress,
} from './grouping-hints';
import { findIntendedClusterPeers } from './intended-cluster-peers';
import {
  findIntendedMaster,
  findMasterInOtherProject,
  findMasterOfSiblings,
  findProjectMaster,
  findStoppedComposeService,
} from './intended-masters';
import { type MissingPeerMention, refersToFormerReplicaPort, referToSameMissingPeer } from './missing-peers';
import { formatPeerAddress, PeerFinder } from './peer-finder';
import { type PeerReference, peerReferencesIn, sentinelMentionsIn } from './peer-references';
import { discardRepliesOfUnrelatedServers, findDuplicateObservations } from './same-server';
import {
  type ContainerObservation,
  isInContainer,
  listensOnPort,
  networkNamespaceOf,
  replicationStateOf,
  type ServerObservation,
} from './server-observation';

/** A peer that nodes mention, but that matches no observation. */
export interface MissingPeer extends Pick<PeerReference, 'ip' | 'port' | 'hostname' | 'id' | 'gone'> {
  readonly kind: 'data' | 'sentinel';
  readonly mentionedBy: ServerObservation;
}

/** Servers that belong together according to their references to each other. */
export interface ServerGroup<S extends ServerObservation = ContainerObservation> {
  /** Each server once, by its most direct route. */
  readonly members: readonly S[];
  readonly missingPeers: readonly MissingPeer[];
  /** For each sentinel, the names under which it monitors this group's master. */
  readonly masterNamesBySentinel: ReadonlyMap<ServerObservation, readonly string[]>;
  /** For each member, every `ip:port` that others use for it. */
  readonly addressesByMember: ReadonlyMap<ServerObservation, ReadonlySet<string>>;
  /** The other observations of its members, each with the member that it leads to. */
  readonly memberByDuplicate: ReadonlyMap<S, S>;
}

interface GroupDraft {
  readonly members: Set<ServerObservation>;
  readonly missingPeers: Map<string, MissingPeer>;
  readonly masterNamesBySentinel: Map<ServerObservation, Set<string>>;
}

/**
 * Turns the poll results from container ports, or from addresses, into servers and topologies. Equal run ids are one
 * server. Servers are grouped by ids if they report them, and otherwise by addresses. A sentinel belongs to the group
 * of every master it monitors. A server that does not respond stays in its last group unless others mention it. A
 * server that has not run since it was discovered belongs to a group only if other servers, its files, or its command
 * say so. Servers that were meant to be connected, but are not, form one group as well (intended-masters.ts,
 * intended-cluster-peers.ts), as do those that the user grouped explicitly.
 * @param hostAddresses addresses of the engine's host, if known
 */
export function groupServers<S extends ServerObservation>(
  observations: readonly S[],
  hostAddresses: readonly string[] = [],
): ServerGroup<S>[] {
  // Every member is one of the observations, or a copy of one.
  return new ServerGrouper(
    discardRepliesOfUnrelatedServers(observations),
    hostAddresses,
  ).buildGroups() as ServerGroup<S>[];
}

const keyOf = (server: ServerObservation) => server.id;

const isIpAndPort = (address: string): boolean => /^[\d.]+:/.test(address);

/** A running container in which nothing answers may just not listen on TCP. */
const hasCrashedAndStopped = (server: ContainerObservation) =>
  hasServerCrashed(server) && server.container.facts.state !== 'running';

class ServerGrouper {
  readonly #groupSets = new DisjointSets();
  /** By their address, the mentions of data nodes that were not found. Each has a key of its own. */
  readonly #missingMentions = new Map<string, (MissingPeerMention & { readonly key: string })[]>();
  readonly #duplicates: ReadonlyMap<ServerObservation, ServerObservation>;
  readonly #peerFinder: PeerFinder;
  readonly #servers: readonly ServerObservation[];
  /** The servers in containers, whose commands, files and names may show what they were meant to be. */
  readonly #containerServers: readonly ContainerObservation[];
  readonly #masters: readonly ContainerObservation[];

  constructor(observations: readonly ServerObservation[], hostAddresses: readonly string[]) {
    this.#duplicates = findDuplicateObservations(observations);
    this.#servers = observations.filter((s) => !this.#duplicates.has(s));
    const resolver = new AddressResolver(observations, hostAddresses);
    this.#peerFinder = new PeerFinder(this.#servers, this.#duplicates, resolver);
    this.#containerServers = this.#servers.filter(isInContainer);
    this.#masters = this.#containerServers.filter(
      (s) => s.kind === 'data' && replicationStateOf(s)?.role === 'master',
    );
  }

  buildGroups(): ServerGroup<ServerObservation>[] {
    const dataNodes = this.#servers.filter((s) => s.kind !== 'sentinel');
    // The masters' own lists come last, because they identify replicas by the source addresses of their connections.
    for (const s of dataNodes) this.#joinReferencedPeers(s, (m) => m.kind !== 'replica');
    for (const s of dataNodes) this.#joinReferencedPeers(s, (m) => m.kind === 'replica');
    const monitoredMasters = this.#servers.flatMap((sentinel) => this.#joinMonitoredServers(sentinel));
    // A stopped replica joins a stopped master only if a running server has mentioned that master.
    for (const s of dataNodes.filter(isInContainer))
      if (!s.notRunSinceDiscovery) this.#joinConfiguredMaster(s);
    for (const s of dataNodes.filter(isInContainer))
      if (s.notRunSinceDiscovery) this.#joinConfiguredMaster(s);
    for (const s of dataNodes) this.#joinPeersWithoutAddress(s);
    this.#joinIntendedClusters(dataNodes.filter(isInContainer));
    this.#keepUnresponsiveInLastGroup(dataNodes);
    for (const server of this.#servers) {
      const masterKeys = monitoredMasters.filter(({ sentinel }) => sentinel === server).map(({ key }) => key);
      this.#joinExplicitGroup(server, masterKeys);
      if (server.container) this.#joinLockedInSameContainer(server, masterKeys);
    }
    const drafts = this.#createDrafts(dataNodes);
    for (const { sentinel, name, key, otherSentinels } of monitoredMasters) {
      const draft = drafts.get(this.#groupSets.root(key));
      if (!draft) continue;
      draft.members.add(sentinel);
      draft.masterNamesBySentinel.set(
        sentinel,
        (draft.masterNamesBySentinel.get(sentinel) ?? new Set()).add(name),
      );
      for (const reference of otherSentinels) {
        const peer = this.#peerFinder.find(reference, sentinel);
        const peerMasters = monitoredMasters.filter((one) => one.sentinel === peer);
        const isOfOtherTopology =
          peerMasters.length > 0 && peerMasters.every((one) => this.#areSeparateTopologies(one.key, key));
        if (!isOfOtherTopology) this.#addSentinel(draft, sentinel, reference);
      }
    }
    for (const server of dataNodes) this.#addSentinelsFromHellos(drafts, server);
    this.#assignLoneSentinels(drafts);
    for (const draft of drafts.values()) this.#matchMissingToStopped(draft);
    return [...drafts.values()]
      .filter(({ members }) => [...members].some((s) => !s.isCreatedByUs))
      .map(({ members, missingPeers: missing, masterNamesBySentinel }) => ({
        members: [...members],
        missingPeers: [...missing.values()],
        masterNamesBySentinel: new Map([...masterNamesBySentinel].map(([s, names]) => [s, [...names]])),
        addressesByMember: this.#peerFinder.addressesByServer,
        memberByDuplicate: new Map([...this.#duplicates].filter(([, server]) => members.has(server))),
      }));
  }

  /**
   * @param masterKeys the keys of the masters that the server monitors. A container with several serves several
   * topologies
   */
  #joinExplicitGroup(server: ServerObservation, masterKeys: readonly string[]): void {
    if (server.explicitGroupKey === undefined) return;
    const keys = [keyOf(server), ...(server.container && masterKeys.length > 1 ? [] : masterKeys)];
    for (const key of keys) this.#groupSets.union(key, `together ${server.explicitGroupKey}`);
  }

  /** A server that rejects our login, and that no other mentions, belongs with a sentinel in its own container. */
  #joinLockedInSameContainer({ container: row }: ContainerObservation, masterKeys: readonly string[]): void {
    const masterKey = onlyItem(masterKeys);
    if (masterKey === undefined) return;
    for (const server of this.#containerServers)
      if (
        server.rejectsOurLogin &&
        server.container.facts.id === row.facts.id &&
        !this.#peerFinder.referencedServers.has(server)
      )
        this.#joinIfRelated(keyOf(server), masterKey);
  }

  /** Joins a data node with the peers it mentions. */
  #joinReferencedPeers(server: ServerObservation, isIncluded: (reference: PeerReference) => boolean): void {
    if (!server.currentReply || server.isCreatedByUs) return;
    for (const reference of peerReferencesIn(server.currentReply).filter(isIncluded))
      this.#joinIfRelated(keyOf(server), this.#resolveReferenceKey(reference, server));
  }

  /** A reused address or name can make two topologies meet. They remain two. */
  #joinIfRelated(a: string, b: string): void {
    if (!this.#areSeparateTopologies(a, b)) this.#groupSets.union(a, b);
  }

  #areSeparateTopologies(a: string, b: string): boolean {
    const [left = [], right = []] = [a, b].map((key) =>
      this.#masters.filter((s) => this.#groupSets.root(keyOf(s)) === this.#groupSets.root(key)),
    );
    const pairsUnrelated = left.flatMap((one) => right.map((other) => areUnrelatedMasters(one, other)));
    return pairsUnrelated.length > 0 && pairsUnrelated.every(Boolean);
  }

  /**
   * Joins a node with the master named by its command or file. A node that runs without that master, for example after
   * a promotion, will follow it again at its next start.
   */
  #joinConfiguredMaster(server: ContainerObservation): void {
    const { notRunSinceDiscovery, configuredMaster } = server;
    const isCrashedReplica = server.kind === 'data' && hasServerCrashed(server) && hasReplicaLikeName(server);
    const master = configuredMaster
      ? this.#findConfiguredMaster(configuredMaster, server)
      : isCrashedReplica && findProjectMaster(server, this.#containerServers);
    // Outside Compose, an IP address in an old command may be another server's by now.
    const areRelated =
      configuredMaster && isIpAddress(configuredMaster.ip) ? areInSameComposeProject : areDeployedTogether;
    if (!master) return;
    const wereLinked =
      master.currentReply &&
      server.currentReply &&
      shareReplicationHistory({ pollResult: master.currentReply }, { pollResult: server.currentReply });
    if (!(notRunSinceDiscovery || wereLinked || areRelated(master.container, server.container))) return;
    if (
      notRunSinceDiscovery &&
      master.notRunSinceDiscovery &&
      !this.#peerFinder.referencedServers.has(master) &&
      !hasServerCrashed(master)
    )
      return;
    this.#joinIfRelated(keyOf(server), keyOf(master));
    // The command of a silent server proves nothing new about another silent server, so both also stay with their last
    // group.
    for (const member of [server, master])
      if (server.currentReply || master.currentReply || member.lastTopologyId === undefined)
        this.#peerFinder.referencedServers.add(member);
  }

  /** The master in a server's command or file. That of a stopped server may be long outdated, so it must match exactly. */
  #findConfiguredMaster(
    address: Pick<PeerReference, 'ip' | 'port' | 'name'>,
    reporter: ContainerObservation,
  ): ContainerObservation | undefined {
    const reference: PeerReference = { kind: 'master', id: '', ...address };
    const peer = this.#peerFinder.find(reference, reporter);
    // An address that leads back to the server, as 127.0.0.1 does, names no master.
    if (peer?.container && peer !== reporter) return peer;
    const intendedMaster = hasServerCrashed(reporter)
      ? this.#findIntendedMaster(reference, reporter)
      : undefined;
    return intendedMaster ?? this.#findStoppedServer(reference, reporter);
  }

  /** The stopped service at an address, such as the master before a failover. */
  #findStoppedServer(
    reference: PeerReference,
    reporter: ServerObservation,
  ): ContainerObservation | undefined {
    if (!reporter.container || this.#peerFinder.findByAddress(reference, reporter)) return undefined;
    const wasAtAddress = (s: ContainerObservation) =>
      isStoppedWithoutAddress(s) &&
      areInSameComposeProject(s.container, reporter.container) &&
      this.#peerFinder.addressesByServer.get(s)?.has(formatPeerAddress(reference));
    const server =
      this.#containerServers.find(wasAtAddress) ??
      findStoppedComposeService(reference, reporter, this.#containerServers);
    if (!server) return undefined;
    // A container has one IP in a network. If peers know this one as 172.18.0.2, it was not also the server at 172.18.0.5.
    const otherAddresses = [...(this.#peerFinder.addressesByServer.get(server) ?? [])].filter(
      (a) => a !== formatPeerAddress(reference),
    );
    return server.container.usesHostNetwork || !otherAddresses.some(isIpAndPort) ? server : undefined;
  }

  /** A cluster node drops a peer's address if it finds another node there, but still lists its id. */
  #joinPeersWithoutAddress(server: ServerObservation): void {
    const peers =
      server.currentReply?.kind === 'data' && !server.isCreatedByUs
        ? (server.currentReply.cluster?.peers ?? [])
        : [];
    for (const { id } of peers.filter(({ flags }) => flags.includes('noaddr'))) {
      const peer = this.#peerFinder.findById(id);
      if (!peer) continue;
      this.#groupSets.union(keyOf(server), keyOf(peer));
      this.#peerFinder.referencedServers.add(peer);
    }
  }

  #joinIntendedClusters(dataNodes: readonly ContainerObservation[]): void {
    const clusterOf = (server: ContainerObservation) => this.#groupSets.root(keyOf(server));
    const pairs = dataNodes
      .filter((node) => node.currentReply || !this.#peerFinder.referencedServers.has(node))
      .flatMap((node) => findIntendedClusterPeers(node, dataNodes, clusterOf).map((peer) => ({ node, peer })))
      .filter(({ peer }) => !peer.rejectsOurLogin || !this.#peerFinder.referencedServers.has(peer));
    for (const { node, peer } of pairs) {
      this.#groupSets.union(keyOf(node), keyOf(peer));
      this.#peerFinder.referencedServers.add(node);
    }
  }

  /** The masters a sentinel monitors. Joins all servers that it assigns to the same master. */
  #joinMonitoredServers(sentinel: ServerObservation) {
    if (sentinel.isCreatedByUs) return [];
    if (!sentinel.currentReply) return sentinel.container ? this.#findConfiguredMonitors(sentinel) : [];
    return sentinelMentionsIn(sentinel.currentReply).map(
      ({ name, data: [master, ...replicas], sentinels }) => {
        const key = this.#resolveReferenceKey(master, sentinel);
        // A file with a wrong master, such as one from another machine, also lists replicas that were never here.
        const hasWrongMaster =
          master.id === '' &&
          !this.#peerFinder.find(master, sentinel) &&
          this.#servers.some((s) => s.currentReply && keyOf(s) === key);
        for (const replica of replicas)
          if (!hasWrongMaster || this.#peerFinder.find(replica, sentinel))
            this.#joinIfRelated(key, this.#resolveReferenceKey(replica, sentinel));
        return { sentinel, name, key, otherSentinels: sentinels };
      },
    );
  }

  /** For a sentinel that is not running, the masters in its file that are present. */
  #findConfiguredMonitors(sentinel: ContainerObservation) {
    return (sentinel.configuredMonitoredMasters ?? []).flatMap(({ name, ip, port }) => {
      const master = this.#findConfiguredMaster({ ip, port, name }, sentinel);
      return master ? [{ sentinel, name, key: keyOf(master), otherSentinels: [] }] : [];
    });
  }

  /** The key of the referenced server, or that of a missing peer in its place. */
  #resolveReferenceKey(reference: PeerReference, reporter: ServerObservation): string {
    const server = this.#peerFinder.find(reference, reporter);
    const intendedMaster =
      (!server || server === reporter) && reporter.container && this.#findIntendedMaster(reference, reporter);
    if (intendedMaster) return keyOf(intendedMaster);
    // A replica may announce the address of its master, which is then no further server.
    if (
      !server &&
      reference.kind === 'replica' &&
      this.#peerFinder.findByAddress(reference, reporter) === reporter
    )
      return keyOf(reporter);
    const referencedServer =
      server ??
      (reference.kind === 'replica' && reference.gone && this.#findStoppedServer(reference, reporter));
    if (!referencedServer) return this.#addMissingPeer({ reference, reporter });
    this.#peerFinder.addReference(referencedServer, reference);
    return keyOf(referencedServer);
  }

  #addMissingPeer(mention: MissingPeerMention): string {
    const { reference, reporter } = mention;
    // A loopback address refers to a different place in each container, and on each machine.
    const loopbackScope = reporter.container
      ? networkNamespaceOf(reporter.container)
      : hostToDial(reference.ip, reporter.address);
    const address = `missing ${formatPeerAddress(reference)} ${isLocalhost(reference.ip) ? loopbackScope : ''}`;
    const earlierMentions = getOrCreate(this.#missingMentions, address, () => []);
    const key = `${address} ${earlierMentions.length}`;
    const samePeerMention = earlierMentions.find((other) => referToSameMissingPeer(mention, other));
    if (samePeerMention) this.#groupSets.union(key, samePeerMention.key);
    earlierMentions.push({ ...mention, key });
    return key;
  }

  /** The master that a server means, if it is not connected to one. */
  #findIntendedMaster(
    reference: PeerReference,
    reporter: ContainerObservation,
  ): ContainerObservation | undefined {
    // A sentinel in TILT mode does not notice that its master has stopped.
    const isInTilt = reporter.currentReply?.kind === 'sentinel' && reporter.currentReply.isInTilt;
    if (reference.kind !== 'master' || (reference.connected && !isInTilt)) return undefined;
    // A server that the sentinel still knows, maybe under another name, is not the master that it is missing.
    const serversListedBySentinel = (reporter.currentReply ? sentinelMentionsIn(reporter.currentReply) : [])
      .flatMap(({ data: dataNodes }) => dataNodes)
      .flatMap((peer) => this.#peerFinder.find(peer, reporter) ?? []);
    const candidates = this.#containerServers.filter((s) => !serversListedBySentinel.includes(s));
    const intendedMaster = findIntendedMaster(
      reference,
      reporter,
      candidates,
      serversListedBySentinel.length === 0,
    );
    if (intendedMaster?.ownsAddress) this.#peerFinder.addReference(intendedMaster.master, reference);
    const master =
      intendedMaster?.master ??
      (reference.id === '' ? findMasterOfSiblings(reporter, candidates, reference.name) : undefined) ??
      (serversListedBySentinel.length === 0
        ? findMasterInOtherProject(reference, reporter, candidates)
        : undefined);
    if (master) this.#peerFinder.referencedServers.add(master);
    return master;
  }

  /** Keeps servers that do not respond, or are cut off, in the group where they were last seen. */
  #keepUnresponsiveInLastGroup(dataNodes: readonly ServerObservation[]): void {
    for (const server of dataNodes) {
      const isResponding =
        server.currentReply && server.container?.facts.disconnectedFromNetwork === undefined;
      if (
        isResponding ||
        server.isCreatedByUs ||
        server.lastTopologyId === undefined ||
        this.#peerFinder.referencedServers.has(server)
      )
        continue;
      const wasInSameGroup = (s: ServerObservation) =>
        s !== server && s.lastTopologyId === server.lastTopologyId;
      const formerPeer =
        dataNodes.find((s) => wasInSameGroup(s) && s.currentReply) ?? dataNodes.find(wasInSameGroup);
      if (formerPeer) this.#groupSets.union(keyOf(server), keyOf(formerPeer));
    }
  }

  #createDrafts(dataNodes: readonly ServerObservation[]): Map<string, GroupDraft> {
    const drafts = new Map<string, GroupDraft>();
    for (const s of dataNodes)
      if (!this.#isUnclaimedUnresponsiveServer(s)) this.#draftFor(drafts, keyOf(s)).members.add(s);
    for (const [address, mentions] of this.#missingMentions)
      for (const { key, reference, reporter } of mentions)
        if (!refersToFormerReplicaPort(reference, this.#containerServers))
          this.#draftFor(drafts, key).missingPeers.set(address, {
            ...reference,
            kind: 'data',
            mentionedBy: reporter,
          });
    return drafts;
  }

  #draftFor(drafts: Map<string, GroupDraft>, key: string): GroupDraft {
    return getOrCreate(drafts, this.#groupSets.root(key), () => ({
      members: new Set(),
      missingPeers: new Map(),
      masterNamesBySentinel: new Map(),
    }));
  }

  /** Whether nothing shows that a silent server is part of a topology. */
  #isUnclaimedUnresponsiveServer(server: ServerObservation): boolean {
    if (server.currentReply || this.#peerFinder.referencedServers.has(server)) return false;
    if (server.container)
      return (
        server.notRunSinceDiscovery === true &&
        (server.lastTopologyId ?? server.explicitGroupKey) === undefined &&
        !hasCrashedAndStopped(server)
      );
    if (!this.#servers.some(({ currentReply }) => currentReply)) return false;
    if (server.isSeed) return server.isLoadBalanced === true;
    // A master forgets a replica that has died or was promoted. A cluster forgets only what was removed.
    return !server.lastReply || server.kind === 'cluster';
  }

  /** A missing peer is the member that has stopped and lost its address, if neither could be another. */
  #matchMissingToStopped({ members, missingPeers: missing }: GroupDraft): void {
    const peers = [...missing].filter(([, { ip }]) => isIpAddress(ip) && !isLocalhost(ip));
    const hasNoAddress = (s: ContainerObservation) =>
      isStoppedWithoutAddress(s) && ![...(this.#peerFinder.addressesByServer.get(s) ?? [])].some(isIpAndPort);
    const stoppedMembers = [...members].filter(isInContainer).filter(hasNoAddress);
    for (const [key, peer] of peers) {
      const server = onlyItem(
        stoppedMembers.filter((s) => s.kind === peer.kind && listensOnPort(s, peer.port)),
      );
      const similarPeers = peers.filter(([, { kind, port }]) => kind === peer.kind && port === peer.port);
      if (!server || !peer.gone || similarPeers.length > 1) continue;
      this.#peerFinder.addReference(server, { ...peer, kind: 'peer' });
      missing.delete(key);
    }
  }

  #addSentinel(draft: GroupDraft, reporter: ServerObservation, reference: PeerReference): void {
    const sentinel = this.#peerFinder.find(reference, reporter);
    if (sentinel) {
      this.#peerFinder.addReference(sentinel, reference);
      draft.members.add(sentinel);
    } else {
      draft.missingPeers.set(`sentinel ${formatPeerAddress(reference)}`, {
        ...reference,
        kind: 'sentinel',
        mentionedBy: reporter,
      });
    }
  }

  /** A data node does not list its sentinels, but they publish their hello messages through it. */
  #addSentinelsFromHellos(drafts: Map<string, GroupDraft>, server: ServerObservation): void {
    for (const { ip, port, id = '' } of server.container ? [] : (server.sentinelHellos ?? []))
      this.#addSentinel(this.#draftFor(drafts, keyOf(server)), server, { kind: 'sentinel', id, ip, port });
  }

  /**
   * Places sentinels that monitor nothing and that no one mentions: where the user put them, with the master of their
   * Compose project, in the group where they were last seen, or alone.
   */
  #assignLoneSentinels(drafts: Map<string, GroupDraft>): void {
    const groupedServers = new Set([...drafts.values()].flatMap(({ members }) => [...members]));
    const sentinels = this.#servers.filter((s) => s.kind === 'sentinel' && !s.isCreatedByUs);
    for (const sentinel of sentinels.filter(
      (s) => s.explicitGroupKey !== undefined && !this.#isUnclaimedUnresponsiveServer(s),
    ))
      this.#draftFor(drafts, keyOf(sentinel)).members.add(sentinel);
    for (const sentinel of sentinels.filter(isInContainer)) {
      if (groupedServers.has(sentinel) || sentinel.explicitGroupKey !== undefined) continue;
      const master =
        (sentinel.currentReply || sentinel.rejectsOurLogin || hasServerCrashed(sentinel)) &&
        findProjectMaster(sentinel, this.#containerServers);
      const masterDraft = master && drafts.get(this.#groupSets.root(keyOf(master)));
      if (masterDraft && !sentinel.configuredMonitoredMasters?.length) {
        masterDraft.members.add(sentinel);
        continue;
      }
      // If a sentinel has not run since it was discovered and its master is not here either, its file may be long
      // outdated.
      const hasJustFailed =
        hasCrashedAndStopped(sentinel) && composeProjectOf(sentinel.container) === undefined;
      if (
        !sentinel.currentReply &&
        !sentinel.rejectsOurLogin &&
        sentinel.lastTopologyId === undefined &&
        !hasJustFailed
      )
        continue;
      const { lastTopologyId } = sentinel;
      const previousDraft = [...drafts.values()].find(
        ({ members }) =>
          lastTopologyId !== undefined && [...members].some((s) => s.lastTopologyId === lastTopologyId),
      );
      (previousDraft ?? this.#draftFor(drafts, keyOf(sentinel))).members.add(sentinel);
    }
  }
}
