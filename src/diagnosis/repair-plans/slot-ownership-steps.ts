import { serverSupports } from '../../core/model/images/server-capabilities';
import type { Repair } from '../../core/model/rules/remedy';
import {
  eachSlot,
  formatSlots,
  includesSlot,
  type SlotRange,
  toSlotRanges,
} from '../../core/model/slot-ranges';
import { openSlots, slotOwners } from '../../core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { RedisCommand } from '../../topologies/nodes/commands';
import {
  type AddressedClusterMember,
  requireOfEveryMember,
  respondingClusterMasters,
  sortedClusterMembersIn,
} from './cluster';
import { distinctEpochSteps } from './epochs';
import type { RepairStep } from './repair-step';
import type { StepCondition } from './step-condition';

/** Gossip spreads a new owner within a second or two, or longer on a busy machine. */
const GOSSIP_TIMEOUT_MS = 30_000;

/**
 * Makes one node the owner of each slot on all nodes, with all the slot's keys. Other claimants give the slot up, the
 * owner claims it with a new epoch, stray keys are returned to it, and open slots are closed. The order matters: a
 * master that claims a slot deletes its keys when it learns of a claim with a higher epoch (cluster_legacy.c,
 * clusterUpdateSlotsConfigWith); one that has given the slot up does not.
 * @param owners the cluster id of each slot's future owner
 */
export function slotOwnershipSteps(
  snapshot: TopologySnapshot,
  owners: ReadonlyMap<number, string>,
  keyCounts: SlotKeyCountsByNode,
): RepairStep[] {
  const masters = respondingClusterMasters(snapshot);
  const claims = [...Map.groupBy(owners.keys(), (slot) => owners.get(slot))].flatMap(([id, slots]) => {
    const owner = masters.find((m) => m.ownEntry.id === id);
    return owner ? [{ owner, slots: new Set(slots) }] : [];
  });
  const claimingSteps = claims.flatMap(({ owner, slots }) => claimSlotsSteps(snapshot, owner, slots));
  const givesUpSlot = (id: string, slot: number) =>
    id !== owners.get(slot) &&
    masters.some(({ ownEntry: self }) => self.id === id && includesSlot(self.slots, slot));
  return [
    // Valkey takes over a slot that it imports as soon as the source gives it up, and the owner would delete its keys.
    ...closeSlotsSteps(snapshot, owners, (clusterNode, slot) =>
      clusterNode.view.open.some(
        (o) => o.slot === slot && o.kind === 'importing' && givesUpSlot(o.peerId, slot),
      ),
    ),
    ...claims.flatMap(({ owner, slots }) => giveUpSlotsSteps(masters, owner, slots)),
    // Of two masters that share the highest epoch, neither would get a new one with its claim, and nodes could not tell
    // which claim is newer.
    ...(claimingSteps.length > 0 ? (distinctEpochSteps(snapshot) ?? []) : []),
    ...claimingSteps,
    // A node that is migrating a slot does not accept keys for it.
    ...closeSlotsSteps(snapshot, owners, (n, slot) => owners.get(slot) === n.ownEntry.id),
    ...claims.flatMap(({ owner, slots }) => returnKeysSteps(masters, owner, slots, keyCounts)),
    ...closeSlotsSteps(snapshot, owners, (n, slot) => owners.get(slot) !== n.ownEntry.id),
  ];
}

const slotsWithin = (slots: ReadonlySet<number>, ranges: readonly SlotRange[]): SlotRange[] =>
  toSlotRanges([...slots].filter((s) => includesSlot(ranges, s)));

function giveUpSlotsSteps(
  masters: readonly AddressedClusterMember[],
  owner: AddressedClusterMember,
  slots: ReadonlySet<number>,
): RepairStep[] {
  return masters.flatMap((master): RepairStep | [] => {
    const givenUpSlots =
      master.ownEntry.id === owner.ownEntry.id ? [] : slotsWithin(slots, master.ownEntry.slots);
    if (givenUpSlots.length === 0) return [];
    return {
      kind: 'command',
      what: text('{0} gives up slots {1}', master.node.name, formatSlots(givenUpSlots)),
      node: master.ref,
      commands: delSlotsCommands(master, givenUpSlots),
    };
  });
}

/** The owner claims the slots it lacks. The new epoch makes nodes that list another owner accept it. */
function claimSlotsSteps(
  snapshot: TopologySnapshot,
  owner: AddressedClusterMember,
  slots: ReadonlySet<number>,
): RepairStep[] {
  const ownedSlots = new Set(eachSlot(slotsWithin(slots, owner.ownEntry.slots)));
  const missingSlots = slots.difference(ownedSlots);
  const slotsOfOthers = owner.view.peers
    .filter((p) => p.id !== owner.ownEntry.id)
    .flatMap((p) => slotsWithin(missingSlots, p.slots));
  const isDisputed = sortedClusterMembersIn(snapshot).some(
    (n) => findDisputedSlot(n, owner.ownEntry.id, slots) !== undefined,
  );
  if (missingSlots.size === 0 && !isDisputed) return [];
  const missingOpenSlots = owner.view.open.filter((o) => missingSlots.has(o.slot)).map((o) => o.slot);
  return [
    {
      kind: 'command',
      what:
        missingSlots.size > 0
          ? text('{0} serves slots {1}', owner.node.name, formatSlots(toSlotRanges(missingSlots)))
          : text('{0} announces that it owns slots {1}', owner.node.name, formatSlots(toSlotRanges(slots))),
      node: owner.ref,
      commands: [
        ...setStableCommands(missingOpenSlots),
        ...inTransaction([
          ...delSlotsCommands(owner, slotsOfOthers),
          ...addSlotsCommands(owner, toSlotRanges(missingSlots)),
          ['CLUSTER', 'BUMPEPOCH'],
        ]),
      ],
      until: allNodesKnowOwnerCondition(owner, slots),
    },
  ];
}

function allNodesKnowOwnerCondition(
  owner: AddressedClusterMember,
  slots: ReadonlySet<number>,
): StepCondition {
  return {
    what: text(
      'All nodes know that slots {0} belong to {1}',
      formatSlots(toSlotRanges(slots)),
      owner.node.name,
    ),
    timeoutMs: GOSSIP_TIMEOUT_MS,
    describeUnmet: requireOfEveryMember((clusterNode) => {
      const disputedSlot = findDisputedSlot(clusterNode, owner.ownEntry.id, slots);
      return disputedSlot === undefined
        ? undefined
        : `${clusterNode.node.name}: slot ${disputedSlot} is not ${owner.node.name}'s`;
    }),
  };
}

/** The first slot for which a node lists a different owner; undefined if there is none. */
function findDisputedSlot(
  { view }: AddressedClusterMember,
  ownerId: string,
  slots: ReadonlySet<number>,
): number | undefined {
  const ranges = view.peers.find((p) => p.id === ownerId)?.slots ?? [];
  return slots.values().find((slot) => !includesSlot(ranges, slot));
}

function returnKeysSteps(
  masters: readonly AddressedClusterMember[],
  owner: AddressedClusterMember,
  slots: ReadonlySet<number>,
  keyCounts: SlotKeyCountsByNode,
): RepairStep[] {
  return masters.flatMap((master): RepairStep | [] => {
    const countsBySlot = keyCounts.get(master.node.id);
    // Until the owner has closed a slot, it sends clients that create keys to the importing node, whatever was counted.
    const importingSlots = new Set(
      master.view.open.flatMap(({ slot, kind }) => (kind === 'importing' ? slot : [])),
    );
    const mayHaveKeys = (slot: number) => importingSlots.has(slot) || (countsBySlot?.get(slot) ?? 0) > 0;
    const straySlots = master.ownEntry.id === owner.ownEntry.id ? [] : [...slots].filter(mayHaveKeys);
    if (straySlots.length === 0) return [];
    const keyCount = straySlots.reduce((sum, s) => sum + (countsBySlot?.get(s) ?? 0), 0);
    return {
      kind: 'returnKeys',
      what:
        keyCount > 0
          ? text('{0} transfers {1} keys to {2}', master.node.name, keyCount, owner.node.name)
          : text('{0} transfers any new keys to {1}', master.node.name, owner.node.name),
      node: master.ref,
      owner: owner.ref,
      slots: toSlotRanges(straySlots),
    };
  });
}

function closeSlotsSteps(
  snapshot: TopologySnapshot,
  owners: ReadonlyMap<number, string>,
  shouldClose: (master: AddressedClusterMember, slot: number) => boolean,
): RepairStep[] {
  return respondingClusterMasters(snapshot).flatMap((master): RepairStep | [] => {
    const slotsToClose = master.view.open
      .map((o) => o.slot)
      .filter((s) => owners.has(s) && shouldClose(master, s));
    if (slotsToClose.length === 0) return [];
    return {
      kind: 'command',
      what: text(
        '{0} clears the migration state of slots {1}',
        master.node.name,
        formatSlots(toSlotRanges(slotsToClose)),
      ),
      node: master.ref,
      commands: setStableCommands(new Set(slotsToClose)),
      until: {
        what: text('Slots {0} are closed on {1}', formatSlots(toSlotRanges(slotsToClose)), master.node.name),
        timeoutMs: GOSSIP_TIMEOUT_MS,
        describeUnmet: (latest) => {
          const stillOpen = sortedClusterMembersIn(latest).find((c) => c.node.id === master.node.id)?.view
            .open;
          return stillOpen?.some((o) => slotsToClose.includes(o.slot))
            ? `${master.node.name}: still open`
            : undefined;
        },
      },
    };
  });
}

const supportsSlotRanges = ({ node }: AddressedClusterMember) =>
  node.pollResult.kind === 'data' && serverSupports(node.pollResult.server, 'slotRanges');

function slotCommands(
  subcommand: 'ADDSLOTS' | 'DELSLOTS',
  master: AddressedClusterMember,
  slots: readonly SlotRange[],
): RedisCommand[] {
  if (slots.length === 0) return [];
  if (supportsSlotRanges(master)) return [['CLUSTER', `${subcommand}RANGE`, ...slots.flat().map(String)]];
  return [['CLUSTER', subcommand, ...[...eachSlot(slots)].map(String)]];
}

export const addSlotsCommands = (master: AddressedClusterMember, slots: readonly SlotRange[]) =>
  slotCommands('ADDSLOTS', master, slots);

const delSlotsCommands = (master: AddressedClusterMember, slots: readonly SlotRange[]) =>
  slotCommands('DELSLOTS', master, slots);

const setStableCommands = (slots: Iterable<number>): RedisCommand[] =>
  [...slots].map((slot) => ['CLUSTER', 'SETSLOT', String(slot), 'STABLE']);

/**
 * Wraps commands in a transaction, so that no node sees a state in between. Do not use it for SETSLOT: in a
 * transaction, that crashes Valkey 8.1 and 9.1 masters that have replicas.
 */
const inTransaction = (commands: readonly RedisCommand[]): RedisCommand[] =>
  commands.length < 2 ? [...commands] : [['MULTI'], ...commands, ['EXEC']];

/** How many keys each master holds in the requested slots, by node id and slot. Zeros are left out. */
export type SlotKeyCountsByNode = ReadonlyMap<string, ReadonlyMap<number, number>>;

/** The slots whose keys must be counted before a repair can be planned. */
export function slotsNeedingKeyCounts(repair: Repair, snapshot: TopologySnapshot): readonly number[] {
  switch (repair.kind) {
    case 'coverSlots':
      return [...eachSlot(slotOwners(snapshot).unservedSlots)];
    case 'closeSlots':
      return openSlots(snapshot);
    case 'agreeOnSlots':
      return [...eachSlot(repair.slots)];
    default:
      return [];
  }
}
