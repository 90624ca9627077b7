import { clusterOf, ownSlots, peersOf, slotsElsewhere } from '../cluster-facts';
import type { FoundKeys } from '../observed/evidence';
import {
  countSlots,
  includesSlot,
  rangesWhere,
  SLOT_COUNT,
  type SlotRange,
  slotsWithout,
  uniteSlots,
} from '../slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import { mastersOf, observedRole } from '../topology';
import { deepEqual } from '../util/deep-equal';

interface SlotOwners {
  /** By slot: the id of the responding master that claims it; undefined if there is none. */
  readonly owner: readonly (string | undefined)[];
  readonly unserved: readonly SlotRange[];
  readonly unservedCount: number;
  /** Slots that several responding masters claim, or for which a responding node lists another owner. */
  readonly disputed: readonly SlotRange[];
}

interface Known {
  readonly said: readonly unknown[];
  readonly owners: SlotOwners;
}

/** Cached by the view of the first node that has one. */
const known = new WeakMap<object, Known>();

/** Who serves each slot, according to the responding masters themselves, and where other nodes disagree. */
export function slotOwners(snapshot: TopologySnapshot): SlotOwners {
  // A view stays the same object while its content is unchanged (polling.ts), so in most rounds the cached result is
  // valid.
  const said = snapshot.nodes.flatMap((n) =>
    n.answer.kind === 'data' ? [n.id, observedRole(n), n.answer.cluster] : [n.id],
  );
  const key = said.find((part) => typeof part === 'object');
  if (typeof key !== 'object') return find(snapshot);
  const before = known.get(key);
  const same = before?.said.length === said.length && said.every((part, i) => part === before.said[i]);
  if (before && same) return before.owners;
  const owners = find(snapshot);
  known.set(key, { said, owners });
  return owners;
}

/** The unserved slots, except those of masters outside this engine that are up. */
export function lostSlots(snapshot: TopologySnapshot): readonly SlotRange[] {
  const elsewhere = snapshot.nodes.flatMap((n) => slotsElsewhere(n, snapshot) ?? []);
  return slotsWithout(slotOwners(snapshot).unserved, uniteSlots(elsewhere, []));
}

function find(snapshot: TopologySnapshot): SlotOwners {
  const owner = new Array<string | undefined>(SLOT_COUNT).fill(undefined);
  const disputed = new Uint8Array(SLOT_COUNT);
  for (const n of mastersOf(snapshot)) {
    for (const [first, last] of ownSlots(n)) {
      for (let s = first; s <= last; s++) {
        if (owner[s] !== undefined) disputed[s] = 1;
        owner[s] = n.id;
      }
    }
  }
  markDisagreements(snapshot, owner, disputed);
  const unserved = rangesWhere((s) => owner[s] === undefined);
  return {
    owner,
    unserved,
    unservedCount: countSlots(unserved),
    disputed: rangesWhere((s) => disputed[s] === 1),
  };
}

function markDisagreements(
  snapshot: TopologySnapshot,
  owner: readonly (string | undefined)[],
  disputed: Uint8Array,
) {
  const claims = claimsByClusterId(snapshot);
  for (const n of snapshot.nodes) {
    for (const peer of peersOf(n)) {
      const claim = peer.slots.length > 0 ? claims.get(peer.id) : undefined;
      // The node lists the same slots as that master itself, so there can be no disagreement.
      if (!claim || deepEqual(claim.own, peer.slots)) continue;
      for (const [first, last] of peer.slots) {
        for (let s = first; s <= last; s++) {
          if (owner[s] !== undefined && owner[s] !== claim.id) disputed[s] = 1;
        }
      }
    }
  }
}

/** Responding nodes by cluster id, with the slots they claim as master. */
function claimsByClusterId(snapshot: TopologySnapshot) {
  const claims = new Map<string, { readonly id: string; readonly own: readonly SlotRange[] }>();
  for (const n of snapshot.nodes) {
    if (n.answer.kind !== 'data' || !n.answer.cluster) continue;
    const own = observedRole(n) === 'master' ? ownSlots(n) : [];
    claims.set(n.answer.cluster.myId, { id: n.id, own });
  }
  return claims;
}

/**
 * All slots that any node reports as open, in ascending order. For the nodes involved and how to close them, see
 * topologies/slots/plans/open-migration.ts.
 */
export function openSlots({ nodes }: TopologySnapshot): number[] {
  const open = nodes.flatMap((n) => clusterOf(n)?.open ?? []);
  return [...new Set(open.map(({ slot }) => slot))].sort((a, b) => a - b);
}

/**
 * The keys that a master has in slots of other masters; undefined if none are known. They were counted up to a minute
 * ago, so slots that it now owns or imports are left out.
 */
export function strandedOn(node: NodeSnapshot): FoundKeys | undefined {
  const found = node.evidence?.strandedKeys;
  const view = clusterOf(node);
  if (found?.kind !== 'found' || !view || observedRole(node) !== 'master') return undefined;
  if (!found.slots) return found;
  const foreign = view.peers.flatMap(({ id, slots }) => (id === view.myId ? [] : slots));
  const open = new Set(view.open.map(({ slot }) => slot));
  const slots = found.slots.filter(({ slot }) => includesSlot(foreign, slot) && !open.has(slot));
  const keys = slots.reduce((sum, one) => sum + one.keys, 0);
  return keys > 0 ? { ...found, keys, slots } : undefined;
}
