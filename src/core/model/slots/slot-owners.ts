import { claimedSlotsOf, clusterPeersOf, clusterViewOf, slotsAccordingToPeers } from '../cluster-facts';
import {
  countSlots,
  mergeSlotRanges,
  SLOT_COUNT,
  type SlotRange,
  slotRangesWhere,
  subtractSlots,
} from '../slot-ranges';
import type { TopologySnapshot } from '../snapshot';
import { mastersOf, observedRole } from '../topology';
import { deepEqual } from '../util/deep-equal';

interface SlotOwners {
  /** By slot: the id of the responding master that claims it; undefined if there is none. */
  readonly ownerIdBySlot: readonly (string | undefined)[];
  readonly unservedSlots: readonly SlotRange[];
  readonly unservedCount: number;
  /** Slots that several responding masters claim, or for which a responding node lists another owner. */
  readonly disputedSlots: readonly SlotRange[];
}

interface CacheEntry {
  readonly inputs: readonly unknown[];
  readonly owners: SlotOwners;
}

/** Cached by the view of the first node that has one. */
const cache = new WeakMap<object, CacheEntry>();

/** Who serves each slot, according to the responding masters themselves, and where other nodes disagree. */
export function slotOwners(snapshot: TopologySnapshot): SlotOwners {
  // A view stays the same object while its content is unchanged (polling.ts), so in most rounds the cached result is
  // valid.
  const inputs = snapshot.nodes.flatMap((n) =>
    n.pollResult.kind === 'data' ? [n.id, observedRole(n), n.pollResult.cluster] : [n.id],
  );
  const key = inputs.find((part) => typeof part === 'object');
  if (typeof key !== 'object') return computeSlotOwners(snapshot);
  const cached = cache.get(key);
  const hasSameInputs =
    cached?.inputs.length === inputs.length && inputs.every((part, i) => part === cached.inputs[i]);
  if (cached && hasSameInputs) return cached.owners;
  const owners = computeSlotOwners(snapshot);
  cache.set(key, { inputs, owners });
  return owners;
}

/** The unserved slots, except those of masters outside this engine that are up. */
export function slotsWithoutLiveMaster(snapshot: TopologySnapshot): readonly SlotRange[] {
  const externalSlots = snapshot.nodes.flatMap((n) => slotsAccordingToPeers(n, snapshot) ?? []);
  return subtractSlots(slotOwners(snapshot).unservedSlots, mergeSlotRanges(externalSlots, []));
}

function computeSlotOwners(snapshot: TopologySnapshot): SlotOwners {
  const owner = new Array<string | undefined>(SLOT_COUNT).fill(undefined);
  const disputed = new Uint8Array(SLOT_COUNT);
  for (const node of mastersOf(snapshot)) {
    for (const [first, last] of claimedSlotsOf(node)) {
      for (let slot = first; slot <= last; slot++) {
        if (owner[slot] !== undefined) disputed[slot] = 1;
        owner[slot] = node.id;
      }
    }
  }
  markDisagreements(snapshot, owner, disputed);
  const unserved = slotRangesWhere((s) => owner[s] === undefined);
  return {
    ownerIdBySlot: owner,
    unservedSlots: unserved,
    unservedCount: countSlots(unserved),
    disputedSlots: slotRangesWhere((s) => disputed[s] === 1),
  };
}

function markDisagreements(
  snapshot: TopologySnapshot,
  owner: readonly (string | undefined)[],
  disputed: Uint8Array,
) {
  const claims = claimsByClusterId(snapshot);
  for (const node of snapshot.nodes) {
    for (const peer of clusterPeersOf(node)) {
      const claim = peer.slots.length > 0 ? claims.get(peer.id) : undefined;
      // The node lists the same slots as that master itself, so there can be no disagreement.
      if (!claim || deepEqual(claim.slots, peer.slots)) continue;
      for (const [first, last] of peer.slots) {
        for (let slot = first; slot <= last; slot++) {
          if (owner[slot] !== undefined && owner[slot] !== claim.id) disputed[slot] = 1;
        }
      }
    }
  }
}

/** Responding nodes by cluster id, with the slots they claim as master. */
function claimsByClusterId(snapshot: TopologySnapshot) {
  const claims = new Map<string, { readonly id: string; readonly slots: readonly SlotRange[] }>();
  for (const node of snapshot.nodes) {
    if (node.pollResult.kind !== 'data' || !node.pollResult.cluster) continue;
    const slots = observedRole(node) === 'master' ? claimedSlotsOf(node) : [];
    claims.set(node.pollResult.cluster.myId, { id: node.id, slots });
  }
  return claims;
}

/**
 * All slots that any node reports as open, in ascending order. For the nodes involved and how to close them, see
 * topologies/slots/plans/open-migration.ts.
 */
export function openSlots({ nodes }: TopologySnapshot): number[] {
  const open = nodes.flatMap((n) => clusterViewOf(n)?.open ?? []);
  return [...new Set(open.map(({ slot }) => slot))].sort((a, b) => a - b);
}
