import { claimedSlotsOf, clusterPeersOf } from '../../../core/model/cluster-facts';
import {
  countSlots,
  eachSlot,
  formatSlots,
  type SlotRange,
  toSlotRanges,
} from '../../../core/model/slot-ranges';
import type { SlotMove } from '../../../core/model/slots/migration-progress';
import { openSlots, slotOwners } from '../../../core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { hostOf, observedRole, topologyStructure } from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';

/** A number of slots to move between two masters, before the individual slots are chosen. */
interface SlotCountTransfer {
  readonly from: string;
  readonly to: string;
  readonly slotCount: number;
}

/** Chooses the slots for each transfer. No slot is moved twice. */
export function chooseSlotsForTransfers(
  masters: readonly MasterSlots[],
  transfers: readonly SlotCountTransfer[],
): SlotMove[] {
  const slots = new Map<string, readonly SlotRange[]>(masters.map((h) => [h.id, h.slots]));
  return transfers.flatMap(({ from, to, slotCount: count }) => {
    const target = slots.get(to) ?? [];
    const { taken, left } = takeSlots(slots.get(from) ?? [], count, target);
    if (taken.length === 0) return [];
    slots.set(from, left);
    slots.set(to, toSlotRanges(eachSlot([...target, ...taken])));
    return [{ from, to, slots: toSlotRanges(eachSlot(taken)) }];
  });
}

/**
 * Pairs masters that have too many slots with masters that have too few, largest first. Gives fewer transfers than
 * there are masters.
 * @param slotDeltaById how many slots each master gains (negative: loses); adds up to 0
 */
export function planSlotCountTransfers(slotDeltaById: ReadonlyMap<string, number>): SlotCountTransfer[] {
  const changes = [...slotDeltaById].map(([id, by]) => ({ id, by })).filter(({ by }) => by !== 0);
  const sources = changes.filter(({ by }) => by < 0).sort((a, b) => a.by - b.by);
  const targets = changes.filter(({ by }) => by > 0).sort((a, b) => b.by - a.by);
  const transfers: SlotCountTransfer[] = [];
  for (let sourceIndex = 0, targetIndex = 0; ;) {
    const source = sources[sourceIndex];
    const target = targets[targetIndex];
    if (!source || !target) return transfers;
    const count = Math.min(-source.by, target.by);
    transfers.push({ from: source.id, to: target.id, slotCount: count });
    source.by += count;
    target.by -= count;
    if (source.by === 0) sourceIndex++;
    if (target.by === 0) targetIndex++;
  }
}

/** A master and the slots it says it serves, which is all a plan needs to know about a cluster. */
export interface MasterSlots {
  /** Snapshot id. */
  readonly id: string;
  readonly name: string;
  readonly slots: readonly SlotRange[];
}

/** The responding masters, in display order. */
export function slotsByMaster(snapshot: TopologySnapshot): MasterSlots[] {
  return topologyStructure(snapshot).shards.flatMap(({ master }) =>
    master ? [{ id: master.id, name: master.name, slots: claimedSlotsOf(master) }] : [],
  );
}

/** How many slots a master has before and after a migration. */
export interface SlotCountChange {
  /** Snapshot id of its master. */
  readonly id: string;
  readonly name: string;
  readonly before: number;
  readonly after: number;
}

export type SlotMovePlan =
  | {
      readonly kind: 'move';
      readonly moves: readonly SlotMove[];
      readonly slotCountChanges: readonly SlotCountChange[];
    }
  /** The slots are already distributed as requested. */
  | { readonly kind: 'nothing'; readonly why: Text; readonly slotCountChanges: readonly SlotCountChange[] }
  | { readonly kind: 'cannot'; readonly why: Text };

export const impossibleMovePlan = (why: Text): SlotMovePlan => ({ kind: 'cannot', why });

export const noSuchMasterPlan = (): SlotMovePlan =>
  impossibleMovePlan(text('The selected node is not a responding master.'));

/** @param nothingReason the reason to give if there is nothing to move */
export function toMovePlan(
  masters: readonly MasterSlots[],
  moves: readonly SlotMove[],
  nothingReason: Text,
): SlotMovePlan {
  const shares = masters.map(({ id, name, slots }): SlotCountChange => {
    const before = countSlots(slots);
    const slotCountOf = (subset: readonly SlotMove[]) =>
      subset.reduce((n, move) => n + countSlots(move.slots), 0);
    const after =
      before -
      slotCountOf(moves.filter((m) => m.from === id)) +
      slotCountOf(moves.filter((m) => m.to === id));
    return { id, name, before, after };
  });
  return moves.length === 0
    ? { kind: 'nothing', why: nothingReason, slotCountChanges: shares }
    : { kind: 'move', moves, slotCountChanges: shares };
}

/**
 * Why moves are not possible in the current cluster; undefined if they are. Plans can be outdated, and those from the
 * dashboard must be checked.
 */
export function describeSlotMovesProblem(
  snapshot: TopologySnapshot,
  moves: readonly SlotMove[],
): Text | undefined {
  const obstacle = whySlotsCannotMove(snapshot);
  if (obstacle) return obstacle;
  if (moves.length === 0) return text('There are no slots to move.');
  const masters = new Map(slotsByMaster(snapshot).map((h) => [h.id, h]));
  const movedSlots = new Set<number>();
  for (const { from, to, slots } of moves) {
    const source = masters.get(from);
    const target = masters.get(to);
    if (!source || !target || source === target) return text('The selected node is not a responding master.');
    const ownedSlots = new Set(eachSlot(source.slots));
    for (const slot of eachSlot(slots)) {
      if (!ownedSlots.has(slot) || movedSlots.has(slot))
        return text('The slots of {0} have changed. Review the plan again.', source.name);
      movedSlots.add(slot);
    }
  }
  return undefined;
}

/** Describes what contradicts that these slots have moved; undefined if every target claims them and no source does. */
export function describeUnconfirmedMove(
  { nodes }: TopologySnapshot,
  moves: readonly SlotMove[],
): Text | undefined {
  for (const { from, to, slots } of moves) {
    const [source, target] = [from, to].map((id) => nodes.find((node) => node.id === id));
    if (!target || observedRole(target) === undefined)
      return text('{0} is not responding', target?.name ?? to);
    const ownedSlots = new Set(eachSlot(claimedSlotsOf(target)));
    const missingSlots = [...eachSlot(slots)].filter((slot) => !ownedSlots.has(slot));
    if (missingSlots.length > 0)
      return text('{0} does not own slots {1}', target.name, formatSlots(toSlotRanges(missingSlots)));
    const disputedSlots = source
      ? [...eachSlot(claimedSlotsOf(source))].filter((slot) => ownedSlots.has(slot))
      : [];
    if (disputedSlots.length > 0)
      return text('Nodes disagree about the owner of slots {0}', formatSlots(toSlotRanges(disputedSlots)));
  }
  return undefined;
}

/** Why no slots of a topology can be moved safely right now; undefined if they can. */
export function whySlotsCannotMove(snapshot: TopologySnapshot): Text | undefined {
  if (snapshot.shape !== 'cluster') return text('Only a cluster has slots.');
  if (snapshot.state !== 'complete') return text('The cluster is incomplete.');
  const owners = slotOwners(snapshot);
  if (owners.unservedCount > 0) {
    const unresponsiveOwner = snapshot.nodes.find(
      (n) => n.pollResult.kind !== 'data' && isReportedOwner(n, snapshot),
    );
    return unresponsiveOwner
      ? text('{0} is not responding, but other nodes report that it owns slots.', unresponsiveOwner.name)
      : text('Slots {0} are not served by any master.', formatSlots(owners.unservedSlots));
  }
  if (owners.disputedSlots.length > 0)
    return text('Nodes disagree about the owner of slots {0}', formatSlots(owners.disputedSlots));
  const open = openSlots(snapshot);
  if (open.length > 0) return describeStillMigrating(open);
  const failingMaster = snapshot.nodes.find(
    (n) =>
      observedRole(n) === 'master' && n.pollResult.kind === 'data' && n.pollResult.cluster?.state === 'fail',
  );
  return failingMaster && text('{0} reports that the cluster is down', failingMaster.name);
}

/** Whether responding nodes list slots at the address of a silent one. */
function isReportedOwner(node: NodeSnapshot, { nodes }: TopologySnapshot): boolean {
  return nodes
    .flatMap(clusterPeersOf)
    .some((p) => p.slots.length > 0 && p.port === node.port && p.ip === hostOf(node));
}

const rangeSize = ([first, last]: SlotRange) => last - first + 1;

interface SlotRangeCandidate {
  readonly range: SlotRange;
  /** Whether its first or last slot is adjacent to one of the target's. */
  readonly adjacentEnd: 'first' | 'last' | undefined;
}

/**
 * Chooses which of a master's slots to give away, so that ownership stays in few ranges: first slots adjacent to the
 * target's own, then a range of exactly the right size, then the lower end of a larger range, just as `redis-cli` takes
 * the lowest slots.
 * @param slotCount at most the number of slots in `sourceRanges`
 */
function takeSlots(sourceRanges: readonly SlotRange[], slotCount: number, target: readonly SlotRange[]) {
  let left = [...sourceRanges];
  const taken: SlotRange[] = [];
  for (let neededCount = slotCount; neededCount > 0 && left.length > 0;) {
    const { range, adjacentEnd } = chooseRange(left, neededCount, target);
    const count = Math.min(rangeSize(range), neededCount);
    const [first, last] = range;
    const part: SlotRange = adjacentEnd === 'last' ? [last - count + 1, last] : [first, first + count - 1];
    const rest: SlotRange = adjacentEnd === 'last' ? [first, last - count] : [first + count, last];
    taken.push(part);
    left = left.flatMap((r) => (r !== range ? [r] : rangeSize(rest) > 0 ? [rest] : []));
    neededCount -= count;
  }
  return { taken: taken.sort((a, b) => a[0] - b[0]), left };
}

function chooseRange(
  ranges: readonly SlotRange[],
  neededCount: number,
  target: readonly SlotRange[],
): SlotRangeCandidate {
  const adjacent = ranges
    .map((range) => ({ range, adjacentEnd: adjacentEndOf(range, target) }))
    .filter((piece) => piece.adjacentEnd !== undefined)
    .sort((a, b) => rangeSize(b.range) - rangeSize(a.range));
  const [first] = adjacent;
  if (first) return first;
  const bySize = [...ranges].sort((a, b) => rangeSize(a) - rangeSize(b));
  const range = ranges.find((r) => rangeSize(r) === neededCount) ??
    ranges.find((r) => rangeSize(r) > neededCount) ??
    bySize.at(-1) ?? [0, -1];
  return { range, adjacentEnd: undefined };
}

function adjacentEndOf(
  [first, last]: SlotRange,
  target: readonly SlotRange[],
): SlotRangeCandidate['adjacentEnd'] {
  if (target.some((r) => r[1] === first - 1)) return 'first';
  return target.some((r) => r[0] === last + 1) ? 'last' : undefined;
}

/** A master that takes part in a distribution of slots. */
export interface MasterSlotShare {
  readonly id: string;
  /** How many slots it has. */
  readonly slotCount: number;
  /** Its fair share, more than 0. The next slot goes to whoever has the smallest part of its share. */
  readonly fairShare: number;
  readonly min: number;
  readonly max: number;
}

/**
 * Distributes slots one by one, each to the master that has the smallest part of its fair share. A negative number
 * takes slots away from those with the largest part. Masters stay within their bounds; on a tie, the first in the list
 * is chosen.
 * @returns by id, the resulting number of slots
 */
export function distributeSlotsByShare(
  masters: readonly MasterSlotShare[],
  slotDelta: number,
): Map<string, number> {
  const counts = new Map(masters.map((p) => [p.id, p.slotCount]));
  const step = Math.sign(slotDelta);
  for (let remaining = Math.abs(slotDelta); remaining > 0; remaining--) {
    let chosenMaster: MasterSlotShare | undefined;
    let bestRatio = Number.POSITIVE_INFINITY;
    for (const master of masters) {
      const nextCount = (counts.get(master.id) ?? 0) + step;
      if (nextCount < master.min || nextCount > master.max) continue;
      const ratio = (step * nextCount) / master.fairShare;
      if (ratio >= bestRatio) continue;
      chosenMaster = master;
      bestRatio = ratio;
    }
    if (!chosenMaster) break;
    counts.set(chosenMaster.id, (counts.get(chosenMaster.id) ?? 0) + step);
  }
  return counts;
}

/** Combines single slots into one move per source and target. */
export function movesOfSlots(
  slots: readonly (Pick<SlotMove, 'from' | 'to'> & { readonly slot: number })[],
): SlotMove[] {
  return groupBy(slots, ({ from, to }) => `${from} ${to}`).map((group) => ({
    from: group[0].from,
    to: group[0].to,
    slots: toSlotRanges(group.map(({ slot }) => slot)),
  }));
}

export const describeStillMigrating = (slots: readonly number[]): Text =>
  text(
    'Slots {0} are still being migrated. Finish or undo that migration first.',
    formatSlots(toSlotRanges(slots)),
  );
