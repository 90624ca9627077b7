import { clusterViewOf } from '../cluster-facts';
import type { KeyCountsOutsideOwnSlots } from '../observed/evidence/cluster';
import { includesSlot } from '../slot-ranges';
import type { NodeSnapshot } from '../snapshot';
import { observedRole } from '../topology';

/**
 * The keys that a master has in slots of other masters; undefined if none are known. They were counted up to a minute
 * ago, so slots that it now owns or imports are left out.
 */
export function strandedKeysOn(node: NodeSnapshot): KeyCountsOutsideOwnSlots | undefined {
  const stranded = node.evidence?.keysOutsideOwnSlots;
  const view = clusterViewOf(node);
  if (stranded?.kind !== 'found' || !view || observedRole(node) !== 'master') return undefined;
  if (!stranded.slots) return stranded;
  const foreignSlots = view.peers.flatMap(({ id, slots }) => (id === view.myId ? [] : slots));
  const openSlotSet = new Set(view.open.map(({ slot }) => slot));
  const slots = stranded.slots.filter(
    ({ slot }) => includesSlot(foreignSlots, slot) && !openSlotSet.has(slot),
  );
  const keys = slots.reduce((sum, one) => sum + one.keys, 0);
  return keys > 0 ? { ...stranded, keys, slots } : undefined;
}
