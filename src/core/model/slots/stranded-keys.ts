import type { FoundKeys } from '../observed/evidence';
import { includesSlot } from '../slot-ranges';
import type { NodeSnapshot } from '../snapshot';
import { clusterOf, observedRole } from '../topology';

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
