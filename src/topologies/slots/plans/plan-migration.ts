import { Failure } from '../../../core/model/failure';
import {
  countSlots,
  eachSlot,
  formatSlots,
  includesSlot,
  SLOT_COUNT,
  type SlotRange,
  toSlotRanges,
} from '../../../core/model/slot-ranges';
import { keySlot } from '../../../core/model/slots/key-slot';
import type { SlotMove } from '../../../core/model/slots/migration-progress';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { findNodeByName } from '../../../core/model/topology';
import {
  chooseSlotsForTransfers,
  distributeSlotsByShare,
  impossibleMovePlan,
  type MasterSlotShare,
  type MasterSlots,
  noSuchMasterPlan,
  planSlotCountTransfers,
  type SlotMovePlan,
  slotsByMaster,
  toMovePlan,
  whySlotsCannotMove,
} from './moves';

/**
 * Plans a migration. The same snapshot and request always give the same plan, so extension and dashboard can both
 * compute it.
 */
export function planSlotMoves(snapshot: TopologySnapshot, request: MigrationRequest): SlotMovePlan {
  const obstacle = whySlotsCannotMove(snapshot);
  if (obstacle) return impossibleMovePlan(obstacle);
  const masters = slotsByMaster(snapshot);
  switch (request.kind) {
    case 'reshard':
      return planReshard(masters, request);
    case 'rebalance':
      return planRebalance(masters, request);
    case 'drain':
      return planDrain(masters, request);
    case 'moveSlot':
      return planMoveSlot(masters, request);
  }
}

/** Moves slots to one master. `from`: snapshot ids; empty: all other masters. */
interface ReshardRequest {
  readonly kind: 'reshard';
  readonly from: readonly string[];
  readonly to: string;
  readonly slots: { readonly count: number } | { readonly ranges: readonly SlotRange[] };
}

interface RebalanceRequest {
  readonly kind: 'rebalance';
  /** By snapshot id. Default 1; 0: the master ends up without slots. */
  readonly weights: Readonly<Record<string, number>>;
  /** How far a master may deviate from its share, in percent of that share. */
  readonly thresholdPercent: number;
  /** Whether masters without slots also get some. */
  readonly includeEmpty: boolean;
}

/** Moves all slots away from one master. */
interface DrainRequest {
  readonly kind: 'drain';
  readonly from: string;
  /** Whether masters without slots also get some. They always do if there are no others. */
  readonly includeEmpty: boolean;
}

interface MoveSlotRequest {
  readonly kind: 'moveSlot';
  /** The key whose slot moves. If it contains a {tag}, only the tag determines the slot. */
  readonly key: string;
  readonly to: string;
}

/** A user's request to move slots. */
export type MigrationRequest = ReshardRequest | RebalanceRequest | DrainRequest | MoveSlotRequest;

/**
 * A request from an assistant or another extension, with nodes given by name or id. Callers may be untyped, so fields
 * can be missing.
 */
export interface MigrationRequestByName {
  readonly how: 'move' | 'drain' | 'rebalance';
  /** move: the masters that give slots (default: all others); drain: the master to empty. */
  readonly from?: readonly string[];
  /** move: the master that receives the slots. */
  readonly to?: string;
  /** move: the number of slots. */
  readonly slots?: number;
}

/** @throws Failure that names the missing field or the unknown node */
export function resolveMigrationRequest(
  topology: TopologySnapshot,
  { how, from = [], to, slots }: MigrationRequestByName,
): MigrationRequest {
  const sources = from.map((name) => findNodeByName(topology, name).id);
  switch (how) {
    case 'move':
      if (to === undefined) throw missingFieldFailure('to');
      if (slots === undefined) throw missingFieldFailure('slots');
      return { kind: 'reshard', from: sources, to: findNodeByName(topology, to).id, slots: { count: slots } };
    case 'drain': {
      const [source, ...otherSources] = sources;
      if (source === undefined || otherSources.length > 0) throw missingFieldFailure('from');
      return { kind: 'drain', from: source, includeEmpty: false };
    }
    case 'rebalance':
      return {
        kind: 'rebalance',
        weights: {},
        thresholdPercent: DEFAULT_REBALANCE_THRESHOLD_PERCENT,
        includeEmpty: true,
      };
    default:
      throw missingFieldFailure('how');
  }
}

const missingFieldFailure = (field: string) => new Failure(text('“{0}” is missing', field));

/** Moves slots from one, several or all masters to one. */
export function planReshard(masters: readonly MasterSlots[], request: ReshardRequest): SlotMovePlan {
  const target = masters.find((master) => master.id === request.to);
  if (!target) return noSuchMasterPlan();
  const isMaster = (id: string) => masters.some((master) => master.id === id);
  if (!request.from.every(isMaster)) return noSuchMasterPlan();
  if (request.from.includes(target.id))
    return impossibleMovePlan(text('Slots cannot be moved from {0} to itself.', target.name));
  const sources = masters.filter(
    (master) => master.id !== target.id && (request.from.length === 0 || request.from.includes(master.id)),
  );
  if (!('count' in request.slots)) return planByRanges(masters, sources, target, request.slots.ranges);
  const { count } = request.slots;
  const available = sources.reduce((sum, master) => sum + countSlots(master.slots), 0);
  if (count > available) return impossibleMovePlan(text('Only {0} slots are available.', available));
  if (!Number.isInteger(count) || count < 0)
    return impossibleMovePlan(text('The number of slots must be a whole number, 0 or more.'));
  const transfers = [...slotCountsBySource(sources, count)].map(([from, n]) => ({
    from,
    to: target.id,
    slotCount: n,
  }));
  return toMovePlan(
    masters,
    chooseSlotsForTransfers(masters, transfers),
    text('There are no slots to move.'),
  );
}

/**
 * How many slots each source gives: in proportion to what it has, rounded up for the largest and down for the others,
 * like `redis-cli --cluster reshard` (redis-cli.c, clusterManagerComputeReshardTable). If that leaves a remainder,
 * which `redis-cli` does not move, the largest sources with slots left give one more each.
 */
function slotCountsBySource(sources: readonly MasterSlots[], count: number): Map<string, number> {
  const bySize = sources
    .map((master) => ({ id: master.id, size: countSlots(master.slots) }))
    .sort((a, b) => b.size - a.size);
  const total = bySize.reduce((sum, s) => sum + s.size, 0);
  const counts = new Map<string, number>();
  let remaining = count;
  for (const [i, { id, size }] of bySize.entries()) {
    const exact = total === 0 ? 0 : (count * size) / total;
    const slotCount = Math.min(i === 0 ? Math.ceil(exact) : Math.floor(exact), remaining);
    counts.set(id, slotCount);
    remaining -= slotCount;
  }
  while (remaining > 0) {
    for (const { id, size } of bySize) {
      const slotCount = counts.get(id) ?? 0;
      if (remaining === 0 || slotCount >= size) continue;
      counts.set(id, slotCount + 1);
      remaining--;
    }
  }
  return counts;
}

function planByRanges(
  masters: readonly MasterSlots[],
  sources: readonly MasterSlots[],
  target: MasterSlots,
  ranges: readonly SlotRange[],
): SlotMovePlan {
  const problem = rangeProblem(ranges);
  if (problem) return impossibleMovePlan(problem);
  const requestedSlots = new Set(eachSlot(ranges));
  const moves: SlotMove[] = sources.flatMap(({ id, slots }) => {
    const sourceSlots = [...eachSlot(slots)].filter((slot) => requestedSlots.has(slot));
    return sourceSlots.length > 0 ? [{ from: id, to: target.id, slots: toSlotRanges(sourceSlots) }] : [];
  });
  for (const slot of eachSlot([...moves.flatMap((m) => m.slots), ...target.slots]))
    requestedSlots.delete(slot);
  if (requestedSlots.size > 0)
    return impossibleMovePlan(
      text('The selected sources do not own slots {0}.', formatSlots(toSlotRanges(requestedSlots))),
    );
  return toMovePlan(masters, moves, text('{0} already owns these slots.', target.name));
}

function rangeProblem(ranges: readonly SlotRange[]): Text | undefined {
  const invalidRange = ranges.find(
    ([a, b]) => !(Number.isInteger(a) && Number.isInteger(b)) || a < 0 || b < a,
  );
  if (invalidRange) return text('{0}-{1} is not a valid slot range.', ...invalidRange);
  return ranges.some(([, last]) => last >= SLOT_COUNT) ? text('The highest slot is 16383.') : undefined;
}

/** The default of `redis-cli --cluster rebalance`, in percent. */
export const DEFAULT_REBALANCE_THRESHOLD_PERCENT = 2;

/**
 * Gives every master its share, exactly except for rounding, while moving as few slots as possible. As in `redis-cli`, the
 * threshold only decides whether anything moves: nothing does while all masters are that close to their shares.
 */
export function planRebalance(masters: readonly MasterSlots[], request: RebalanceRequest): SlotMovePlan {
  const { weights, thresholdPercent, includeEmpty } = request;
  if (!(thresholdPercent >= 0 && thresholdPercent <= 100))
    return impossibleMovePlan(text('The threshold must be a percentage from 0 to 100.'));
  const weightOf = (master: MasterSlots) =>
    countSlots(master.slots) === 0 && !includeEmpty ? 0 : (weights[master.id] ?? 1);
  const totalWeight = masters.reduce((all, master) => all + weightOf(master), 0);
  if (masters.some((master) => !(weightOf(master) >= 0)) || !Number.isFinite(totalWeight))
    return impossibleMovePlan(text('A weight must be a number, 0 or more.'));
  if (totalWeight === 0) return impossibleMovePlan(text('At least one master needs a weight above 0.'));
  const totalSlots = masters.reduce((all, master) => all + countSlots(master.slots), 0);
  const sharesWithin = (threshold: number) =>
    masters.map((master) => boundedShare(master, (totalSlots * weightOf(master)) / totalWeight, threshold));
  const sharesWithinThreshold = sharesWithin(thresholdPercent / 100);
  const isBalanced = masters.every(
    ({ slots }, i) => countSlots(slots) === sharesWithinThreshold[i]?.slotCount,
  );
  const targetShares = isBalanced ? sharesWithinThreshold : sharesWithin(0);
  const unassignedCount = totalSlots - targetShares.reduce((all, p) => all + p.slotCount, 0);
  const finalCounts = distributeSlotsByShare(targetShares, unassignedCount);
  const slotDeltaById = new Map(
    masters.map((master) => [master.id, (finalCounts.get(master.id) ?? 0) - countSlots(master.slots)]),
  );
  const nothingReason = text(
    'Every master is already within {0} % of its target number of slots.',
    thresholdPercent,
  );
  return toMovePlan(
    masters,
    chooseSlotsForTransfers(masters, planSlotCountTransfers(slotDeltaById)),
    nothingReason,
  );
}

/** A master with the number of slots closest to its current one that the threshold allows. */
function boundedShare({ id, slots }: MasterSlots, fairShare: number, threshold: number): MasterSlotShare {
  // The share itself, rounded either way, is always allowed, or rounding could make a narrow threshold impossible.
  const min = Math.min(Math.ceil(fairShare * (1 - threshold)), Math.floor(fairShare));
  const max = Math.max(Math.floor(fairShare * (1 + threshold)), Math.ceil(fairShare));
  return { id, slotCount: Math.min(Math.max(countSlots(slots), min), max), fairShare, min, max };
}

/**
 * Empties a master and distributes its slots as evenly as possible. Other masters without slots get none unless
 * requested, since they may have been emptied on purpose.
 */
export function planDrain(
  masters: readonly MasterSlots[],
  { from, includeEmpty }: DrainRequest,
): SlotMovePlan {
  const source = masters.find((master) => master.id === from);
  if (!source) return noSuchMasterPlan();
  const otherMasters = masters.filter((master) => master.id !== from);
  if (otherMasters.length === 0)
    return impossibleMovePlan(text('There is no other master that could take its slots.'));
  const mastersWithSlots = otherMasters.filter((master) => countSlots(master.slots) > 0);
  const targets = includeEmpty || mastersWithSlots.length === 0 ? otherMasters : mastersWithSlots;
  const shares = targets.map(({ id, slots }) => {
    const slotCount = countSlots(slots);
    return { id, slotCount, fairShare: 1, min: slotCount, max: SLOT_COUNT };
  });
  const finalCounts = distributeSlotsByShare(shares, countSlots(source.slots));
  const transfers = shares.map(({ id, slotCount }) => ({
    from,
    to: id,
    slotCount: (finalCounts.get(id) ?? slotCount) - slotCount,
  }));
  return toMovePlan(
    masters,
    chooseSlotsForTransfers(masters, transfers),
    text('{0} has no slots.', source.name),
  );
}

/** Moves the slot of a key to another master, together with all other keys in it. */
export function planMoveSlot(masters: readonly MasterSlots[], { key, to }: MoveSlotRequest): SlotMovePlan {
  const target = masters.find((master) => master.id === to);
  if (!target) return noSuchMasterPlan();
  const slot = keySlot(key);
  const owner = masters.find((master) => includesSlot(master.slots, slot));
  if (!owner) return impossibleMovePlan(text('Slot {0} is unassigned.', slot));
  const moves = owner === target ? [] : [{ from: owner.id, to, slots: [[slot, slot] as const] }];
  return toMovePlan(masters, moves, text('{0} already serves slot {1}.', target.name, slot));
}
