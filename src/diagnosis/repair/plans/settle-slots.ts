import type { Repair } from '../../../core/model/rules/remedy';
import {
  eachSlot,
  formatSlots,
  includesSlot,
  rangesOf,
  type SlotRange,
} from '../../../core/model/slot-ranges';
import { openSlots, slotOwners } from '../../../core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import type { RedisCommand } from '../../../topologies/failover/failover-plan';
import { type Clustered, clusteredIn, clusterMasters, onEveryNode } from './cluster';
import { epochSteps } from './epochs';
import type { RepairStep } from './repair-step';
import type { Condition } from './step-condition';

/** Gossip spreads a new owner within a second or two, longer on a busy machine. ms */
const AGREE_MS = 30_000;

/**
 * Makes one node the owner of each slot on all nodes, with all the slot's keys. Other claimants give the slot up, the
 * owner claims it with a new epoch, stray keys are returned to it, and open slots are closed. The order matters: a
 * master that claims a slot deletes its keys when it learns of a claim with a higher epoch (cluster_legacy.c,
 * clusterUpdateSlotsConfigWith); one that has given the slot up does not.
 * @param owners the cluster id of each slot's future owner
 */
export function settleSlots(
  snapshot: TopologySnapshot,
  owners: ReadonlyMap<number, string>,
  keys: KeyCounts,
): RepairStep[] {
  const masters = clusterMasters(snapshot);
  const claims = [...Map.groupBy(owners.keys(), (slot) => owners.get(slot))].flatMap(([id, slots]) => {
    const owner = masters.find((m) => m.self.id === id);
    return owner ? [{ owner, slots: new Set(slots) }] : [];
  });
  const claimed = claims.flatMap(({ owner, slots }) => claim(snapshot, owner, slots));
  const givesUp = (id: string, slot: number) =>
    id !== owners.get(slot) && masters.some(({ self }) => self.id === id && includesSlot(self.slots, slot));
  return [
    // Valkey takes over a slot that it imports as soon as the source gives it up, and the owner would delete its keys.
    ...close(snapshot, owners, (n, slot) =>
      n.view.open.some((o) => o.slot === slot && o.kind === 'importing' && givesUp(o.peerId, slot)),
    ),
    ...claims.flatMap(({ owner, slots }) => giveUps(masters, owner, slots)),
    // Of two masters that share the highest epoch, neither would get a new one with its claim, and nodes could not tell
    // which claim is newer.
    ...(claimed.length > 0 ? (epochSteps(snapshot) ?? []) : []),
    ...claimed,
    // A node that is migrating a slot does not accept keys for it.
    ...close(snapshot, owners, (n, slot) => owners.get(slot) === n.self.id),
    ...claims.flatMap(({ owner, slots }) => bringHome(masters, owner, slots, keys)),
    ...close(snapshot, owners, (n, slot) => owners.get(slot) !== n.self.id),
  ];
}

const within = (slots: ReadonlySet<number>, ranges: readonly SlotRange[]): SlotRange[] =>
  rangesOf([...slots].filter((s) => includesSlot(ranges, s)));

function giveUps(masters: readonly Clustered[], owner: Clustered, slots: ReadonlySet<number>): RepairStep[] {
  return masters.flatMap((m): RepairStep | [] => {
    const given = m.self.id === owner.self.id ? [] : within(slots, m.self.slots);
    if (given.length === 0) return [];
    return {
      kind: 'command',
      what: text('{0} gives up slots {1}', m.node.name, formatSlots(given)),
      node: m.place,
      commands: dropSlots(m, given),
    };
  });
}

/** The owner claims the slots it lacks. The new epoch makes nodes that list another owner accept it. */
function claim(snapshot: TopologySnapshot, owner: Clustered, slots: ReadonlySet<number>): RepairStep[] {
  const own = new Set(eachSlot(within(slots, owner.self.slots)));
  const missing = slots.difference(own);
  const elsewhere = owner.view.peers
    .filter((p) => p.id !== owner.self.id)
    .flatMap((p) => within(missing, p.slots));
  const doubted = clusteredIn(snapshot).some((n) => lacksOwner(n, owner.self.id, slots) !== undefined);
  if (missing.size === 0 && !doubted) return [];
  const open = owner.view.open.filter((o) => missing.has(o.slot)).map((o) => o.slot);
  return [
    {
      kind: 'command',
      what:
        missing.size > 0
          ? text('{0} serves slots {1}', owner.node.name, formatSlots(rangesOf(missing)))
          : text('{0} announces that it owns slots {1}', owner.node.name, formatSlots(rangesOf(slots))),
      node: owner.place,
      commands: [
        ...stable(open),
        ...together([
          ...dropSlots(owner, elsewhere),
          ...addSlots(owner, rangesOf(missing)),
          ['CLUSTER', 'BUMPEPOCH'],
        ]),
      ],
      until: allNodesSee(owner, slots),
    },
  ];
}

function allNodesSee(owner: Clustered, slots: ReadonlySet<number>): Condition {
  return {
    what: text('All nodes know that slots {0} belong to {1}', formatSlots(rangesOf(slots)), owner.node.name),
    withinMs: AGREE_MS,
    lacks: onEveryNode((n) => {
      const lacking = lacksOwner(n, owner.self.id, slots);
      return lacking === undefined
        ? undefined
        : `${n.node.name}: slot ${lacking} is not ${owner.node.name}'s`;
    }),
  };
}

/** The first slot for which a node lists a different owner; undefined if there is none. */
function lacksOwner({ view }: Clustered, ownerId: string, slots: ReadonlySet<number>): number | undefined {
  const ranges = view.peers.find((p) => p.id === ownerId)?.slots ?? [];
  return slots.values().find((slot) => !includesSlot(ranges, slot));
}

function bringHome(
  masters: readonly Clustered[],
  owner: Clustered,
  slots: ReadonlySet<number>,
  keys: KeyCounts,
): RepairStep[] {
  return masters.flatMap((m): RepairStep | [] => {
    const held = keys.get(m.node.id);
    // Until the owner has closed a slot, it sends clients that create keys to the importing node, whatever was counted.
    const importing = new Set(m.view.open.flatMap(({ slot, kind }) => (kind === 'importing' ? slot : [])));
    const mayHaveKeys = (slot: number) => importing.has(slot) || (held?.get(slot) ?? 0) > 0;
    const strays = m.self.id === owner.self.id ? [] : [...slots].filter(mayHaveKeys);
    if (strays.length === 0) return [];
    const count = strays.reduce((sum, s) => sum + (held?.get(s) ?? 0), 0);
    return {
      kind: 'returnKeys',
      what:
        count > 0
          ? text('{0} transfers {1} keys to {2}', m.node.name, count, owner.node.name)
          : text('{0} transfers any new keys to {1}', m.node.name, owner.node.name),
      node: m.place,
      owner: owner.place,
      slots: rangesOf(strays),
    };
  });
}

function close(
  snapshot: TopologySnapshot,
  owners: ReadonlyMap<number, string>,
  which: (n: Clustered, slot: number) => boolean,
): RepairStep[] {
  return clusterMasters(snapshot).flatMap((n): RepairStep | [] => {
    const open = n.view.open.map((o) => o.slot).filter((s) => owners.has(s) && which(n, s));
    if (open.length === 0) return [];
    return {
      kind: 'command',
      what: text('{0} clears the migration state of slots {1}', n.node.name, formatSlots(rangesOf(open))),
      node: n.place,
      commands: stable(new Set(open)),
      until: {
        what: text('Slots {0} are closed on {1}', formatSlots(rangesOf(open)), n.node.name),
        withinMs: AGREE_MS,
        lacks: (now) => {
          const still = clusteredIn(now).find((c) => c.node.id === n.node.id)?.view.open;
          return still?.some((o) => open.includes(o.slot)) ? `${n.node.name}: still open` : undefined;
        },
      },
    };
  });
}

/** CLUSTER ADDSLOTSRANGE and DELSLOTSRANGE need Redis 7.0. */
const knowsRanges = ({ node }: Clustered) =>
  node.answer.kind === 'data' && Number(node.answer.server.version.split('.')[0]) >= 7;

function onSlots(verb: 'ADDSLOTS' | 'DELSLOTS', at: Clustered, slots: readonly SlotRange[]): RedisCommand[] {
  if (slots.length === 0) return [];
  if (knowsRanges(at)) return [['CLUSTER', `${verb}RANGE`, ...slots.flat().map(String)]];
  return [['CLUSTER', verb, ...[...eachSlot(slots)].map(String)]];
}

export const addSlots = (at: Clustered, slots: readonly SlotRange[]) => onSlots('ADDSLOTS', at, slots);

const dropSlots = (at: Clustered, slots: readonly SlotRange[]) => onSlots('DELSLOTS', at, slots);

const stable = (slots: Iterable<number>): RedisCommand[] =>
  [...slots].map((slot) => ['CLUSTER', 'SETSLOT', String(slot), 'STABLE']);

/**
 * Sends commands as a transaction, so that no node sees a state in between. Not for SETSLOT: in a transaction, it
 * crashes Valkey 8.1 and 9.1 masters that have replicas.
 */
const together = (commands: readonly RedisCommand[]): RedisCommand[] =>
  commands.length < 2 ? [...commands] : [['MULTI'], ...commands, ['EXEC']];

/** How many keys each master holds in the requested slots, by node id and slot. Zeros are left out. */
export type KeyCounts = ReadonlyMap<string, ReadonlyMap<number, number>>;

/** The slots whose keys must be counted before a repair can be planned. */
export function slotsToCount(repair: Repair, snapshot: TopologySnapshot): readonly number[] {
  switch (repair.kind) {
    case 'coverSlots':
      return [...eachSlot(slotOwners(snapshot).unserved)];
    case 'closeSlots':
      return openSlots(snapshot);
    case 'agreeOnSlots':
      return [...eachSlot(repair.slots)];
    default:
      return [];
  }
}
