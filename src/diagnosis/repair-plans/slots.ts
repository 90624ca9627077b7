import { peersById } from '../../core/model/cluster-facts';
import {
  countSlots,
  formatSlots,
  includesSlot,
  intersectSlots,
  SLOT_COUNT,
  subtractSlots,
  toSlotRanges,
} from '../../core/model/slot-ranges';
import { openSlots } from '../../core/model/slots/slot-owners';
import { strandedKeysOn } from '../../core/model/slots/stranded-keys';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { type AddressedClusterMember, respondingClusterMasters, sortedClusterMembersIn } from './cluster';
import { manualStartOrUnpauseSteps } from './manual-steps';
import {
  createRepairPlan,
  type RepairOf,
  type RepairPlanResult,
  type RepairRefusal,
  refuseRepair,
} from './repair-plan';
import type { EndMigrationsStep, RepairStep } from './repair-step';
import { type SlotKeyCountsByNode, slotOwnershipSteps, slotsNeedingKeyCounts } from './slot-ownership-steps';

type SlotRepair = RepairOf<'coverSlots' | 'closeSlots' | 'agreeOnSlots'>;

/** Why slots cannot be assigned right now, regardless of their keys; undefined if they can. */
export function findSlotRepairRefusal(
  repair: SlotRepair,
  snapshot: TopologySnapshot,
): RepairRefusal | undefined {
  const slots = slotsNeedingKeyCounts(repair, snapshot);
  if (slots.length === 0)
    return refuseRepair(
      repair.kind === 'coverSlots' ? text('All slots are served.') : text('No slot is open.'),
    );
  const obstacle = findOwnershipObstacle(snapshot, slots);
  if (!obstacle) return undefined;
  const next = text(
    'First start that node, fail over to its replica, or make the other nodes forget that node.',
  );
  return refuseRepair(
    obstacle,
    repair.kind === 'coverSlots' ? next : undefined,
    manualStartOrUnpauseSteps(snapshot.nodes),
  );
}

/**
 * Gives each slot one owner that all nodes agree on. A slot with one claimant stays there. If there are several, the one
 * with most of its keys keeps it and receives the others' keys. A slot without a claimant goes to the master with most
 * of its keys, and empty ones are distributed evenly.
 */
export function planSlotOwners(
  repair: SlotRepair,
  snapshot: TopologySnapshot,
  keyCounts: SlotKeyCountsByNode,
): RepairPlanResult {
  const refusal = findSlotRepairRefusal(repair, snapshot);
  if (refusal) return refusal;
  const owners = chooseOwners(
    slotsNeedingKeyCounts(repair, snapshot),
    respondingClusterMasters(snapshot),
    keyCounts,
  );
  const steps = slotOwnershipSteps(snapshot, owners, keyCounts);
  if (steps.length === 0) return refuseRepair(text('The nodes already agree who owns these slots.'));
  const sideEffect = text(
    'Until a key has been moved back to the master that owns its slot, clients see the key as missing.',
  );
  return createRepairPlan(repair, steps, steps.some(({ kind }) => kind === 'returnKeys') ? [sideEffect] : []);
}

/**
 * Closes open slots. If each one is simply halfway from its owner to a single target, finishing and undoing are both
 * right, and the user chooses. In all other cases the slots are closed and get their owners as in {@link planSlotOwners}.
 */
export function planCloseSlots(
  repair: RepairOf<'closeSlots'>,
  snapshot: TopologySnapshot,
  keyCounts: SlotKeyCountsByNode,
): RepairPlanResult {
  const refusal = findSlotRepairRefusal(repair, snapshot);
  if (refusal) return refusal;
  const slots = slotsNeedingKeyCounts(repair, snapshot);
  const masters = respondingClusterMasters(snapshot);
  const sources = slots.map((slot) => findMigrationSource(slot, masters, keyCounts));
  const [source] = sources;
  if (source && sources.every((s) => s !== undefined)) {
    const slotList = formatSlots(toSlotRanges(slots));
    const planEndMigrations = (outcome: EndMigrationsStep['action'], what: Text) =>
      createRepairPlan(repair, [{ kind: 'endMoves', what, node: source.ref, action: outcome }]);
    const finishPlan = planEndMigrations(
      'finish',
      text('Slots {0} finish migrating to their target nodes', slotList),
    );
    const undoPlan = planEndMigrations('undo', text('Slots {0} return to their owners', slotList));
    return {
      kind: 'choose',
      question: text('These slots are partly migrated. Finish or undo the migration?'),
      strategies: [
        { name: 'finish', label: text('Finish: complete the migration'), plan: finishPlan },
        { name: 'undo', label: text('Undo: return the slots to their owners'), plan: undoPlan },
      ],
    };
  }
  return planSlotOwners(repair, snapshot, keyCounts);
}

/**
 * The owner of a slot that is in a regular migration: it is the only claimant and migrates the slot to one node, which
 * is importing it or already has some of its keys.
 */
function findMigrationSource(
  slot: number,
  masters: readonly AddressedClusterMember[],
  keyCounts: SlotKeyCountsByNode,
): AddressedClusterMember | undefined {
  const [owner, ...otherClaimants] = claimantsOf(slot, masters);
  const targetId = owner?.view.open.find((o) => o.slot === slot && o.kind === 'migrating')?.peerId;
  const [target, ...otherTargets] = masters.filter(
    (master) =>
      master.view.open.some((o) => o.slot === slot && o.kind === 'importing') ||
      (master !== owner && (keyCounts.get(master.node.id)?.get(slot) ?? 0) > 0),
  );
  const isRegularMigration =
    otherClaimants.length === 0 &&
    otherTargets.length === 0 &&
    targetId !== undefined &&
    target?.ownEntry.id === targetId;
  return isRegularMigration ? owner : undefined;
}

/** The master with most keys of a slot, the first one on a tie; undefined if none has any. */
function masterWithMostKeys(
  slot: number,
  candidates: readonly AddressedClusterMember[],
  keyCounts: SlotKeyCountsByNode,
): AddressedClusterMember | undefined {
  const keyCountOn = ({ node }: AddressedClusterMember): number => keyCounts.get(node.id)?.get(slot) ?? 0;
  return candidates.filter((one) => keyCountOn(one) > 0).sort((a, b) => keyCountOn(b) - keyCountOn(a))[0];
}

const claimantsOf = (slot: number, masters: readonly AddressedClusterMember[]): AddressedClusterMember[] =>
  masters.filter((m) => includesSlot(m.ownEntry.slots, slot));

/**
 * Chooses an owner for each slot: its claimant, among several the one with most of its keys; without a claimant, the
 * master with most of its keys. Slots without keys are distributed evenly.
 * @returns cluster ids
 */
function chooseOwners(
  slots: readonly number[],
  masters: readonly AddressedClusterMember[],
  keyCounts: SlotKeyCountsByNode,
): Map<number, string> {
  const owners = new Map<number, string>();
  const claimedSlots = new Set<number>();
  for (const slot of slots) {
    const slotClaimants = claimantsOf(slot, masters);
    const owner =
      masterWithMostKeys(slot, slotClaimants, keyCounts) ??
      slotClaimants[0] ??
      masterWithMostKeys(slot, masters, keyCounts);
    if (owner) owners.set(slot, owner.ownEntry.id);
    if (slotClaimants.length > 0) claimedSlots.add(slot);
  }
  const newOwnerIds = [...owners].filter(([slot]) => !claimedSlots.has(slot)).map(([, id]) => id);
  const shares = masters.map((master) => ({
    id: master.ownEntry.id,
    slotCount:
      countSlots(master.ownEntry.slots) + newOwnerIds.filter((id) => id === master.ownEntry.id).length,
  }));
  const emptySlots = slots.filter((s) => !owners.has(s));
  for (const [slot, id] of distributeUnownedSlots(emptySlots, shares)) owners.set(slot, id);
  return owners;
}

/**
 * Why these slots must not be assigned right now: a silent node may own them and hold their keys, or masters that do
 * not know each other may belong to two different clusters.
 */
function findOwnershipObstacle(snapshot: TopologySnapshot, slots: readonly number[]): Text | undefined {
  const masters = respondingClusterMasters(snapshot);
  if (masters.length === 0) return text('No master is responding');
  for (const { node, view } of masters) {
    const unknownMaster = masters.find(({ ownEntry: self }) => !peersById(view).has(self.id));
    if (unknownMaster)
      return text(
        '{0} does not know node {1}: connect them with CLUSTER MEET first',
        node.name,
        unknownMaster.node.name,
      );
  }
  const respondingIds = new Set(sortedClusterMembersIn(snapshot).map((c) => c.ownEntry.id));
  for (const { node, view } of sortedClusterMembersIn(snapshot)) {
    for (const peer of view.peers) {
      if (respondingIds.has(peer.id) || peer.slots.length === 0) continue;
      if (slots.some((slot) => includesSlot(peer.slots, slot)))
        return text(
          '{0} reports that some of these slots belong to {1}, which is not responding and may hold their keys',
          node.name,
          `${peer.ip}:${peer.port}`,
        );
    }
  }
  return undefined;
}

interface MasterSlotCount {
  readonly id: string;
  /** How many slots it already has. */
  readonly slotCount: number;
}

/**
 * Distributes unowned slots so that all masters end up with shares as equal as possible. Adjacent slots go to the same
 * master to keep the number of ranges small.
 * @param slots in ascending order
 * @returns the master's id for each slot
 */
export function distributeUnownedSlots(
  slots: readonly number[],
  masters: readonly MasterSlotCount[],
): Map<number, string> {
  const targetSlotCount = highestEvenSlotCount(slots.length, masters);
  // The remainder that cannot be divided evenly goes to the last ones.
  const remainder = slots.length - slotsNeededToReach(targetSlotCount, masters);
  const mastersWithExtraSlot = masters
    .filter(({ slotCount }) => slotCount <= targetSlotCount)
    .reverse()
    .slice(0, remainder);
  const owners = new Map<number, string>();
  for (const master of masters) {
    const neededCount =
      Math.max(0, targetSlotCount - master.slotCount) + (mastersWithExtraSlot.includes(master) ? 1 : 0);
    for (const slot of slots.slice(owners.size, owners.size + neededCount)) owners.set(slot, master.id);
  }
  return owners;
}

/** How many slots it takes to raise all masters that are below a share to it. */
const slotsNeededToReach = (targetSlotCount: number, masters: readonly MasterSlotCount[]): number =>
  masters.reduce((sum, { slotCount }) => sum + Math.max(0, targetSlotCount - slotCount), 0);

/** The highest share to which `count` slots can raise all masters that are below it. */
function highestEvenSlotCount(availableSlotCount: number, masters: readonly MasterSlotCount[]): number {
  let low = 0;
  let high = SLOT_COUNT;
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (slotsNeededToReach(middle, masters) <= availableSlotCount) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** Sends the keys that a master has in slots of other masters to them. No slot changes its owner. */
export function planReturnKeys(repair: RepairOf<'returnKeys'>, snapshot: TopologySnapshot): RepairPlanResult {
  const masters = respondingClusterMasters(snapshot);
  const sourceMaster = masters.find(({ node }) => node.id === repair.node);
  const strandedKeys = sourceMaster && strandedKeysOn(sourceMaster.node);
  if (!sourceMaster || !strandedKeys) return refuseRepair(text('This problem no longer exists.'));
  const keyCountsBySlot = strandedKeys.slots;
  const slots = keyCountsBySlot
    ? toSlotRanges(keyCountsBySlot.map(({ slot }) => slot))
    : subtractSlots([[0, SLOT_COUNT - 1]], sourceMaster.ownEntry.slots);
  // An owner that is migrating a slot accepts no keys for it.
  const blockedSlots = intersectSlots(toSlotRanges(openSlots(snapshot)), slots);
  if (blockedSlots.length > 0)
    return refuseRepair(text('The open slots {0} must be closed first.', formatSlots(blockedSlots)));
  const slotsByOwner = masters
    .map((owner) => ({ owner, owned: intersectSlots(slots, owner.ownEntry.slots) }))
    .filter(({ owned: ownedSlots }) => ownedSlots.length > 0);
  const unservedSlots = slotsByOwner.reduce(
    (remaining, { owned: ownedSlots }) => subtractSlots(remaining, ownedSlots),
    slots,
  );
  if (unservedSlots.length > 0)
    return refuseRepair(
      text('No responding master owns slots {0}.', formatSlots(unservedSlots)),
      undefined,
      manualStartOrUnpauseSteps(snapshot.nodes),
    );
  // Keys that are sent to a master which is about to lose their slot would be deleted there.
  const disputedSlots = slotsByOwner.flatMap(({ owner, owned: ownedSlots }) =>
    sortedClusterMembersIn(snapshot).flatMap(({ view }) =>
      subtractSlots(ownedSlots, view.peers.find(({ id }) => id === owner.ownEntry.id)?.slots ?? []),
    ),
  );
  if (disputedSlots.length > 0)
    return refuseRepair(
      text('The nodes must first agree on the owner of slots {0}.', formatSlots(disputedSlots, 1)),
    );
  const steps = slotsByOwner.map(({ owner, owned: ownedSlots }): RepairStep => {
    const keyCount = keyCountsBySlot?.reduce(
      (sum, one) => sum + (includesSlot(ownedSlots, one.slot) ? one.keys : 0),
      0,
    );
    return {
      kind: 'returnKeys',
      what:
        keyCount === undefined
          ? text(
              '{0} looks for keys that belong to {1}, and transfers them',
              sourceMaster.node.name,
              owner.node.name,
            )
          : text('{0} transfers {1} keys to {2}', sourceMaster.node.name, keyCount, owner.node.name),
      node: sourceMaster.ref,
      owner: owner.ref,
      slots: ownedSlots,
      areKeysHiddenUntilImport: keyCount === undefined,
    };
  });
  const sideEffects = [text('A key that a client has deleted in the meantime reappears.')];
  return { ...createRepairPlan(repair, steps, sideEffects), routineSideEffects: sideEffects };
}
