import type { Repair } from '../../../core/model/rules/remedy';
import {
  formatSlots,
  includesSlot,
  rangesOf,
  SLOT_COUNT,
  slotsInBoth,
  slotsWithout,
} from '../../../core/model/slot-ranges';
import { openSlots } from '../../../core/model/slots/slot-owners';
import { strandedOn } from '../../../core/model/slots/stranded-keys';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { wakeSteps } from './by-hand';
import { clusteredIn, clusterMasters } from './cluster';
import { noRepair, type Planned, plan, type RepairStep } from './repair-plan';

/** Sends the keys that a master has in slots of other masters to them. No slot changes its owner. */
export function planReturnKeys(
  repair: Extract<Repair, { kind: 'returnKeys' }>,
  snapshot: TopologySnapshot,
): Planned {
  const masters = clusterMasters(snapshot);
  const holder = masters.find(({ node }) => node.id === repair.node);
  const stranded = holder && strandedOn(holder.node);
  if (!holder || !stranded) return noRepair(text('This problem no longer exists.'));
  const counts = stranded.slots;
  const slots = counts
    ? rangesOf(counts.map(({ slot }) => slot))
    : slotsWithout([[0, SLOT_COUNT - 1]], holder.self.slots);
  // An owner that is migrating a slot accepts no keys for it.
  const open = slotsInBoth(rangesOf(openSlots(snapshot)), slots);
  if (open.length > 0) return noRepair(text('The open slots {0} must be closed first.', formatSlots(open)));
  const shares = masters
    .map((owner) => ({ owner, owned: slotsInBoth(slots, owner.self.slots) }))
    .filter(({ owned }) => owned.length > 0);
  const unserved = shares.reduce((left, { owned }) => slotsWithout(left, owned), slots);
  if (unserved.length > 0)
    return noRepair(
      text('No responding master owns slots {0}.', formatSlots(unserved)),
      undefined,
      wakeSteps(snapshot.nodes),
    );
  // Keys that are sent to a master which is about to lose their slot would be deleted there.
  const doubted = shares.flatMap(({ owner, owned }) =>
    clusteredIn(snapshot).flatMap(({ view }) =>
      slotsWithout(owned, view.peers.find(({ id }) => id === owner.self.id)?.slots ?? []),
    ),
  );
  if (doubted.length > 0)
    return noRepair(text('The nodes must first agree on the owner of slots {0}.', formatSlots(doubted, 1)));
  const steps = shares.map(({ owner, owned }): RepairStep => {
    const keys = counts?.reduce((sum, one) => sum + (includesSlot(owned, one.slot) ? one.keys : 0), 0);
    return {
      kind: 'returnKeys',
      what:
        keys === undefined
          ? text(
              '{0} looks for keys that belong to {1}, and transfers them',
              holder.node.name,
              owner.node.name,
            )
          : text('{0} transfers {1} keys to {2}', holder.node.name, keys, owner.node.name),
      node: holder.place,
      owner: owner.place,
      slots: owned,
      areHidden: keys === undefined,
    };
  });
  const givesUp = [text('A key that a client has deleted in the meantime reappears.')];
  return { ...plan(repair, steps, givesUp), routine: givesUp };
}
