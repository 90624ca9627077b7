import { eachSlot, formatSlots, rangesOf } from '../../../core/model/slot-ranges';
import type { Move } from '../../../core/model/slots/move';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { observedRole, ownSlots } from '../../../core/model/topology';

/** What contradicts that these slots have moved; undefined if every target claims them and no source does. */
export function unconfirmedMove({ nodes }: TopologySnapshot, moves: readonly Move[]): Text | undefined {
  for (const { from, to, slots } of moves) {
    const [source, target] = [from, to].map((id) => nodes.find((node) => node.id === id));
    if (!target || observedRole(target) === undefined)
      return text('{0} is not responding', target?.name ?? to);
    const owned = new Set(eachSlot(ownSlots(target)));
    const missing = [...eachSlot(slots)].filter((slot) => !owned.has(slot));
    if (missing.length > 0)
      return text('{0} does not own slots {1}', target.name, formatSlots(rangesOf(missing)));
    const kept = source ? [...eachSlot(ownSlots(source))].filter((slot) => owned.has(slot)) : [];
    if (kept.length > 0)
      return text('Nodes disagree about the owner of slots {0}', formatSlots(rangesOf(kept)));
  }
  return undefined;
}
