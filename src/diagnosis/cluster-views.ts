import { peersById } from '../core/model/cluster-facts';
import { slotOwnershipSignature } from '../core/model/parse/cluster-nodes';
import { peerReportOn } from '../core/model/poll-results/peer-reports';
import { type EvidenceLine, oncePerSnapshot, quotedEvidenceLine } from '../core/model/rules/rule';
import {
  eachSlot,
  mergeSlotRanges,
  SLOT_COUNT,
  type SlotRange,
  toSlotRanges,
} from '../core/model/slot-ranges';
import type { ClusterPeer, ClusterView, NodeSnapshot, TopologySnapshot } from '../core/model/snapshot';
import { distinctBy, groupBy, memoizeByObject } from '../core/model/util/collections';

/** A responding cluster node and its view. */
export interface ClusterMember {
  readonly node: NodeSnapshot;
  readonly view: ClusterView;
  /** The node's own line in CLUSTER NODES. */
  readonly ownEntry: ClusterPeer;
}

export const respondingClusterNodesIn = oncePerSnapshot(
  ({ nodes }: TopologySnapshot): readonly ClusterMember[] =>
    nodes.flatMap((node) => {
      const view = node.pollResult.kind === 'data' ? node.pollResult.cluster : undefined;
      const self = view && peersById(view).get(view.myId);
      return view && self ? [{ node, view, ownEntry: self }] : [];
    }),
);

/** Nodes with the same cluster id, which other nodes mistake for one. */
export const duplicateIdGroupsIn = oncePerSnapshot(
  (snapshot: TopologySnapshot): readonly (readonly ClusterMember[])[] =>
    groupBy(respondingClusterNodesIn(snapshot), ({ view }) => view.myId).filter((group) => group.length > 1),
);

interface ClusterMembership {
  readonly members: readonly ClusterMember[];
  /** Responding nodes that the members do not list. */
  readonly nonMembers: readonly ClusterMember[];
}

/**
 * Splits the responding cluster nodes into the largest group whose nodes list each other, and the rest. Of nodes with
 * the same id, only one is included.
 */
export const clusterMembershipOf = oncePerSnapshot((snapshot: TopologySnapshot): ClusterMembership => {
  const duplicates = new Set(duplicateIdGroupsIn(snapshot).flatMap(([, ...more]) => more));
  const candidates = respondingClusterNodesIn(snapshot).filter((m) => !duplicates.has(m));
  const listEachOther = (a: ClusterMember, b: ClusterMember) => listsAsMember(a, b) && listsAsMember(b, a);
  let largestGroup: ClusterMember[] = [];
  const unvisited = new Set(candidates);
  for (const first of candidates) {
    if (!unvisited.delete(first)) continue;
    const group = [first];
    for (const member of group) {
      for (const candidate of unvisited) {
        if (!listEachOther(member, candidate)) continue;
        unvisited.delete(candidate);
        group.push(candidate);
      }
    }
    if (group.length > largestGroup.length) largestGroup = group;
  }
  const members = new Set(largestGroup);
  return { members: largestGroup, nonMembers: candidates.filter((m) => !members.has(m)) };
});

/** During a handshake, an entry has a random id until the other node answers. */
function listsAsMember({ view }: ClusterMember, other: ClusterMember): boolean {
  const peer = peersById(view).get(other.view.myId);
  return peer !== undefined && !peer.flags.includes('handshake');
}

export const clusterMembersIn = (snapshot: TopologySnapshot): readonly ClusterMember[] =>
  clusterMembershipOf(snapshot).members;

export const hasMasterFlag = (peer: ClusterPeer): boolean => peer.flags.includes('master');

/** The other members' CLUSTER NODES entries for one node. */
export function peerEntriesFor(
  id: string,
  members: readonly ClusterMember[],
): { reporter: ClusterMember; peer: ClusterPeer }[] {
  return members.flatMap((reporter) => {
    const peer = reporter.view.myId === id ? undefined : peersById(reporter.view).get(id);
    return peer ? [{ reporter, peer }] : [];
  });
}

/** The distinct entries that other members have for each node, by cluster id. */
type PeerEntriesById = ReadonlyMap<string, readonly ClusterPeer[]>;

const entriesCache = new WeakMap<ClusterView, { views: readonly ClusterView[]; entries: PeerEntriesById }>();

/**
 * Lets a rule skip {@link peerEntriesFor} for nodes about which no member reports anything unusual. With 100 nodes
 * there are 10,000 entries, but equal ones are the same object (parse/cluster-nodes.ts), and the result is reused until
 * a view changes.
 */
export function distinctPeerEntries(members: readonly ClusterMember[]): PeerEntriesById {
  const views = members.map(({ view }) => view);
  const [first] = views;
  if (!first) return new Map();
  const cached = entriesCache.get(first);
  if (cached?.views.length === views.length && cached.views.every((view, i) => view === views[i]))
    return cached.entries;
  const peerEntries = new Set(views.flatMap(({ myId, peers }) => peers.filter(({ id }) => id !== myId)));
  const entries = Map.groupBy(peerEntries, ({ id }) => id);
  entriesCache.set(first, { views, entries });
  return entries;
}

/** The relevant parts of a line of CLUSTER NODES. */
const formatPeerEntry = ({ id, ip, port, busPort, flags, configEpoch, linkConnected }: ClusterPeer): string =>
  `${id.slice(0, 8)}… ${ip}:${port}@${busPort}… ${flags.join(',')} … ${configEpoch} ${linkConnected ? 'connected' : 'disconnected'}`;

/** How a node lists a peer, as evidence. */
export const peerEvidenceLine = (reporter: NodeSnapshot, peer: ClusterPeer): EvidenceLine =>
  quotedEvidenceLine(reporter, formatPeerEntry(peer));

/** How much of a cluster a node knows, as evidence. */
export const clusterSizeEvidenceLine = (
  node: NodeSnapshot,
  { peers, slotsAssigned }: ClusterView,
): EvidenceLine =>
  quotedEvidenceLine(node, `cluster_known_nodes:${peers.length}, cluster_slots_assigned:${slotsAssigned}`);

/** How the other members list a node, as evidence. */
export const peerEvidenceLinesAbout = (id: string, members: readonly ClusterMember[]): EvidenceLine[] =>
  peerEntriesFor(id, members).map(({ reporter, peer }) => peerEvidenceLine(reporter.node, peer));

/** A master with slots, as `reporter` lists it: the master itself or, if that was not queried, a peer. */
export interface ListedSlotOwner {
  readonly node: NodeSnapshot;
  readonly peerEntry: ClusterPeer;
  readonly reporter: ClusterMember;
}

/** The masters that serve slots and are up. */
export function liveSlotOwnersIn(snapshot: TopologySnapshot): ListedSlotOwner[] {
  const members = clusterMembersIn(snapshot);
  const unqueriedMasters = snapshot.nodes.flatMap((node) => {
    const { id, isUp } = peerReportOn(node, snapshot) ?? {};
    const [report] = id && isUp ? peerEntriesFor(id, members) : [];
    return report ? { node, peerEntry: report.peer, reporter: report.reporter } : [];
  });
  return [
    ...members.map((reporter) => ({ node: reporter.node, peerEntry: reporter.ownEntry, reporter })),
    ...unqueriedMasters,
  ].filter(({ peerEntry: line }) => hasMasterFlag(line) && line.slots.length > 0);
}

/** Adjacent slots with the same claimants and listed owners. */
interface ClaimedSlotRange {
  readonly first: number;
  readonly last: number;
  /** Responding masters that claim these slots themselves. */
  readonly claimants: readonly ClusterMember[];
  /** Cluster ids of all masters that any member lists as owner. */
  readonly listedOwnerIds: ReadonlySet<string>;
}

export const viewSignatureOf = memoizeByObject(slotOwnershipSignature);

/** All 16384 slots in ascending order, in as few ranges as possible. Cached, because several rules need it. */
export const slotClaims = oncePerSnapshot((snapshot: TopologySnapshot) =>
  findSlotClaims(clusterMembersIn(snapshot)),
);

function findSlotClaims(members: readonly ClusterMember[]): readonly ClaimedSlotRange[] {
  const masters = members.filter(({ ownEntry: self }) => hasMasterFlag(self));
  // Usually all members agree, so evaluate identical views only once.
  const listedPeers = distinctBy(members, ({ view }) => viewSignatureOf(view)).flatMap(
    ({ view }) => view.peers,
  );
  const ranges = [...masters.map(({ ownEntry: self }) => self), ...listedPeers].flatMap(({ slots }) => slots);
  const rangeStarts = [...new Set([0, ...ranges.flatMap(([first, last]) => [first, last + 1])])].sort(
    (a, b) => a - b,
  );
  const claims = rangeStarts.map((first, i) => {
    const claimants: ClusterMember[] = [];
    return {
      first,
      last: (rangeStarts[i + 1] ?? SLOT_COUNT) - 1,
      claimants,
      listedOwnerIds: new Set<string>(),
    };
  });
  const indexByStart = new Map(rangeStarts.map((slot, i) => [slot, i]));
  const claimsOf = ({ slots }: ClusterPeer) =>
    new Set(
      slots.flatMap(([first, last]) => claims.slice(indexByStart.get(first), indexByStart.get(last + 1))),
    );
  for (const master of masters) for (const { claimants } of claimsOf(master.ownEntry)) claimants.push(master);
  for (const peer of listedPeers)
    for (const { listedOwnerIds } of claimsOf(peer)) listedOwnerIds.add(peer.id);
  return claims.filter(({ first, last }) => first <= last);
}

/** Binary search, because rules look up many slots in clusters with fragmented ranges. */
export function claimOfSlot(claims: readonly ClaimedSlotRange[], slot: number): ClaimedSlotRange | undefined {
  let low = 0;
  let high = claims.length - 1;
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if ((claims[middle]?.first ?? 0) <= slot) low = middle;
    else high = middle - 1;
  }
  return claims[low];
}

export function slotsWhereClaim(
  claims: readonly ClaimedSlotRange[],
  test: (range: ClaimedSlotRange) => boolean,
): SlotRange[] {
  const ranges = claims.filter(test).map(({ first, last }): SlotRange => [first, last]);
  return mergeSlotRanges(ranges, []);
}

/**
 * Slots that no master claims, even if other nodes still list a responding one as owner (as after CLUSTER FLUSHSLOTS).
 */
export function unownedSlots(snapshot: TopologySnapshot): SlotRange[] {
  const members = clusterMembersIn(snapshot);
  if (members.length === 0) return [];
  const respondingIds = new Set(members.map((m) => m.ownEntry.id));
  return slotsWhereClaim(
    slotClaims(snapshot),
    ({ claimants, listedOwnerIds }) =>
      claimants.length === 0 && [...listedOwnerIds].every((id) => respondingIds.has(id)),
  );
}

/** Slots that are unowned or open. How they are repaired depends on which nodes hold keys in them. */
export function unownedOrOpenSlots(snapshot: TopologySnapshot): readonly number[] {
  const openSlots = clusterMembersIn(snapshot).flatMap((m) => m.view.open.map((o) => o.slot));
  return [...eachSlot(mergeSlotRanges(toSlotRanges(openSlots), unownedSlots(snapshot)))];
}
