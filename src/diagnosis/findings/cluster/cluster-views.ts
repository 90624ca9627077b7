import { peerReportOn } from '../../../core/model/answers/peer-reports';
import { peersById } from '../../../core/model/cluster-facts';
import { configSignature } from '../../../core/model/parse/cluster-nodes';
import { type EvidenceLine, evidenceLine, oncePerSnapshot } from '../../../core/model/rules/rule';
import { eachSlot, rangesOf, SLOT_COUNT, type SlotRange, uniteSlots } from '../../../core/model/slot-ranges';
import type { ClusterPeer, ClusterView, NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { distinctBy, groupBy, oncePer } from '../../../core/model/util/collections';

/** A responding cluster node and its view. */
export interface ClusterMember {
  readonly node: NodeSnapshot;
  readonly view: ClusterView;
  /** Its line about itself. */
  readonly self: ClusterPeer;
}

export const clusterNodes = oncePerSnapshot(({ nodes }: TopologySnapshot): readonly ClusterMember[] =>
  nodes.flatMap((node) => {
    const view = node.answer.kind === 'data' ? node.answer.cluster : undefined;
    const self = view && peersById(view).get(view.myId);
    return view && self ? [{ node, view, self }] : [];
  }),
);

/** Nodes with the same cluster id, which other nodes mistake for one. */
export const twins = oncePerSnapshot((snapshot: TopologySnapshot): readonly (readonly ClusterMember[])[] =>
  groupBy(clusterNodes(snapshot), ({ view }) => view.myId).filter((same) => same.length > 1),
);

interface Parties {
  readonly members: readonly ClusterMember[];
  /** Responding nodes that the members do not list. */
  readonly strangers: readonly ClusterMember[];
}

/**
 * Splits the responding cluster nodes into the largest group whose nodes list each other, and the rest. Of nodes with
 * the same id, only one is included.
 */
export const parties = oncePerSnapshot((snapshot: TopologySnapshot): Parties => {
  const doubles = new Set(twins(snapshot).flatMap(([, ...more]) => more));
  const all = clusterNodes(snapshot).filter((m) => !doubles.has(m));
  const know = (a: ClusterMember, b: ClusterMember) => lists(a, b) && lists(b, a);
  let largest: ClusterMember[] = [];
  const left = new Set(all);
  for (const start of all) {
    if (!left.delete(start)) continue;
    const group = [start];
    for (const at of group) {
      for (const other of left) {
        if (!know(at, other)) continue;
        left.delete(other);
        group.push(other);
      }
    }
    if (group.length > largest.length) largest = group;
  }
  const members = new Set(largest);
  return { members: largest, strangers: all.filter((m) => !members.has(m)) };
});

/** During a handshake, an entry has a random id until the other node answers. */
function lists({ view }: ClusterMember, other: ClusterMember): boolean {
  const peer = peersById(view).get(other.view.myId);
  return peer !== undefined && !peer.flags.includes('handshake');
}

export const membersIn = (snapshot: TopologySnapshot): readonly ClusterMember[] => parties(snapshot).members;

export const isMaster = (peer: ClusterPeer): boolean => peer.flags.includes('master');

/** What the other members report about one node. */
export function saidOf(
  id: string,
  members: readonly ClusterMember[],
): { by: ClusterMember; peer: ClusterPeer }[] {
  return members.flatMap((by) => {
    const peer = by.view.myId === id ? undefined : peersById(by.view).get(id);
    return peer ? [{ by, peer }] : [];
  });
}

/** The distinct entries that other members have for each node, by cluster id. */
type Entries = ReadonlyMap<string, readonly ClusterPeer[]>;

const knownEntries = new WeakMap<ClusterView, { views: readonly ClusterView[]; entries: Entries }>();

/**
 * Lets a rule skip {@link saidOf} for nodes about which nobody reports anything unusual. With 100 nodes there are 10,000
 * entries, but equal ones are the same object (parse/cluster-nodes.ts), and the result is reused until a view changes.
 */
export function distinctEntries(members: readonly ClusterMember[]): Entries {
  const views = members.map(({ view }) => view);
  const [first] = views;
  if (!first) return new Map();
  const known = knownEntries.get(first);
  if (known?.views.length === views.length && known.views.every((view, i) => view === views[i]))
    return known.entries;
  const others = new Set(views.flatMap(({ myId, peers }) => peers.filter(({ id }) => id !== myId)));
  const entries = Map.groupBy(others, ({ id }) => id);
  knownEntries.set(first, { views, entries });
  return entries;
}

/** The relevant parts of a line of CLUSTER NODES. */
const lineOf = ({ id, ip, port, busPort, flags, configEpoch, linkConnected }: ClusterPeer): string =>
  `${id.slice(0, 8)}… ${ip}:${port}@${busPort}… ${flags.join(',')} … ${configEpoch} ${linkConnected ? 'connected' : 'disconnected'}`;

/** How a node lists a peer, as evidence. */
export const peerLine = (by: NodeSnapshot, peer: ClusterPeer): EvidenceLine => evidenceLine(by, lineOf(peer));

/** How much of a cluster a node knows, as evidence. */
export const extentLine = (node: NodeSnapshot, { peers, slotsAssigned }: ClusterView): EvidenceLine =>
  evidenceLine(node, `cluster_known_nodes:${peers.length}, cluster_slots_assigned:${slotsAssigned}`);

/** How the other members list a node, as evidence. */
export const linesAbout = (id: string, members: readonly ClusterMember[]): EvidenceLine[] =>
  saidOf(id, members).map(({ by, peer }) => peerLine(by.node, peer));

/** A master with slots, as `by` lists it: the master itself or, if that was not asked, a peer. */
export interface ListedMaster {
  readonly node: NodeSnapshot;
  readonly line: ClusterPeer;
  readonly by: ClusterMember;
}

/** The masters that serve slots and are up. */
export function listedMasters(snapshot: TopologySnapshot): ListedMaster[] {
  const members = membersIn(snapshot);
  const unasked = snapshot.nodes.flatMap((node) => {
    const { id, isUp } = peerReportOn(node, snapshot) ?? {};
    const [said] = id && isUp ? saidOf(id, members) : [];
    return said ? { node, line: said.peer, by: said.by } : [];
  });
  return [...members.map((by) => ({ node: by.node, line: by.self, by })), ...unasked].filter(
    ({ line }) => isMaster(line) && line.slots.length > 0,
  );
}

/** Adjacent slots with the same claimants and listed owners. */
interface Claimed {
  readonly first: number;
  readonly last: number;
  /** Responding masters that claim these slots themselves. */
  readonly claimants: readonly ClusterMember[];
  /** Cluster ids of all masters that any member lists as owner. */
  readonly listed: ReadonlySet<string>;
}

export const signatureOf = oncePer(configSignature);

/** All 16384 slots in ascending order, in as few ranges as possible. Cached, because several rules need it. */
export const slotClaims = oncePerSnapshot((snapshot: TopologySnapshot) => findClaims(membersIn(snapshot)));

function findClaims(members: readonly ClusterMember[]): readonly Claimed[] {
  const masters = members.filter(({ self }) => isMaster(self));
  // Usually all members agree, so evaluate identical views only once.
  const told = distinctBy(members, ({ view }) => signatureOf(view)).flatMap(({ view }) => view.peers);
  const ranges = [...masters.map(({ self }) => self), ...told].flatMap(({ slots }) => slots);
  const starts = [...new Set([0, ...ranges.flatMap(([first, last]) => [first, last + 1])])].sort(
    (a, b) => a - b,
  );
  const claims = starts.map((first, i) => {
    const claimants: ClusterMember[] = [];
    return { first, last: (starts[i + 1] ?? SLOT_COUNT) - 1, claimants, listed: new Set<string>() };
  });
  const indexOf = new Map(starts.map((slot, i) => [slot, i]));
  const claimsOf = ({ slots }: ClusterPeer) =>
    new Set(slots.flatMap(([first, last]) => claims.slice(indexOf.get(first), indexOf.get(last + 1))));
  for (const master of masters) for (const { claimants } of claimsOf(master.self)) claimants.push(master);
  for (const peer of told) for (const { listed } of claimsOf(peer)) listed.add(peer.id);
  return claims.filter(({ first, last }) => first <= last);
}

/** Binary search, because rules look up many slots in clusters with fragmented ranges. */
export function claimedAt(claims: readonly Claimed[], slot: number): Claimed | undefined {
  let from = 0;
  let to = claims.length - 1;
  while (from < to) {
    const middle = Math.ceil((from + to) / 2);
    if ((claims[middle]?.first ?? 0) <= slot) from = middle;
    else to = middle - 1;
  }
  return claims[from];
}

export function slotsWhere(claims: readonly Claimed[], test: (claimed: Claimed) => boolean): SlotRange[] {
  const ranges = claims.filter(test).map(({ first, last }): SlotRange => [first, last]);
  return uniteSlots(ranges, []);
}

/**
 * Slots that no master claims, even if other nodes still list a responding one as owner (as after CLUSTER FLUSHSLOTS).
 */
export function unownedSlots(snapshot: TopologySnapshot): SlotRange[] {
  const members = membersIn(snapshot);
  if (members.length === 0) return [];
  const answering = new Set(members.map((m) => m.self.id));
  return slotsWhere(
    slotClaims(snapshot),
    ({ claimants, listed }) => claimants.length === 0 && [...listed].every((id) => answering.has(id)),
  );
}

/** Slots that are unowned or open. How they are repaired depends on which nodes hold keys in them. */
export function doubtfulSlots(snapshot: TopologySnapshot): readonly number[] {
  const open = membersIn(snapshot).flatMap((m) => m.view.open.map((o) => o.slot));
  return [...eachSlot(uniteSlots(rangesOf(open), unownedSlots(snapshot)))];
}
