import { peerReportOn } from '../../../core/model/answers/peer-reports';
import { configSignature } from '../../../core/model/parse/cluster-nodes';
import { oncePerSnapshot } from '../../../core/model/rules/rule';
import { eachSlot, rangesOf, SLOT_COUNT, type SlotRange, uniteSlots } from '../../../core/model/slot-ranges';
import type { ClusterPeer, ClusterView, NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { peersById } from '../../../core/model/topology';
import { oncePer } from '../../../core/model/util/cache';
import { groupBy } from '../../../core/model/util/group-by';

/** A responding cluster node and its view. */
export interface ClusterMember {
  readonly node: NodeSnapshot;
  readonly view: ClusterView;
  /** Its line about itself. */
  readonly self: ClusterPeer;
}

const clusterNodes = oncePerSnapshot(({ nodes }: TopologySnapshot): readonly ClusterMember[] =>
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
export const lineOf = ({ id, ip, port, busPort, flags, configEpoch, linkConnected }: ClusterPeer): string =>
  `${id.slice(0, 8)}… ${ip}:${port}@${busPort}… ${flags.join(',')} … ${configEpoch} ${linkConnected ? 'connected' : 'disconnected'}`;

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
  const own = members.filter((m) => isMaster(m.self)).map((who) => ({ who, slots: who.self.slots }));
  // Usually all members agree, so evaluate identical views only once.
  const views = [...new Map(members.map((m) => [signatureOf(m.view), m.view])).values()];
  const told = views.flatMap(({ peers }) => peers.map(({ id, slots }) => ({ who: id, slots })));
  const claimants = sweep(own);
  const listed = sweep(told);
  const starts = [...new Set([0, ...claimants.starts, ...listed.starts])].sort((a, b) => a - b);
  return starts.flatMap((first, i) => {
    const last = (starts[i + 1] ?? SLOT_COUNT) - 1;
    return first > last
      ? []
      : [{ first, last, claimants: [...claimants.from(first)], listed: listed.from(first) }];
  });
}

/**
 * Finds where ownership changes along the slots. `from` returns the owners from a slot on; it must be called with
 * ascending slots.
 */
function sweep<T>(having: readonly { readonly who: T; readonly slots: readonly SlotRange[] }[]) {
  const changes = new Map<number, { who: T; by: 1 | -1 }[]>();
  const note = (at: number, who: T, by: 1 | -1) => changes.set(at, [...(changes.get(at) ?? []), { who, by }]);
  for (const { who, slots } of having) {
    for (const [first, last] of slots) {
      note(first, who, 1);
      note(last + 1, who, -1);
    }
  }
  const starts = [...changes.keys()].sort((a, b) => a - b);
  const order = [...new Set(having.map(({ who }) => who))];
  // Several views can list the same owner, so count how many do.
  const counts = new Map<T, number>();
  let present: ReadonlySet<T> = new Set();
  let next = 0;
  const from = (slot: number): ReadonlySet<T> => {
    const before = next;
    for (let at = starts[next]; at !== undefined && at <= slot; at = starts[++next]) {
      for (const { who, by } of changes.get(at) ?? []) counts.set(who, (counts.get(who) ?? 0) + by);
    }
    if (next > before) present = new Set(order.filter((who) => (counts.get(who) ?? 0) > 0));
    return present;
  };
  return { starts, from };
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
