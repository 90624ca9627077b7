import { Failure } from '../../../core/model/failure';
import {
  countSlots,
  eachSlot,
  formatSlots,
  includesSlot,
  rangesOf,
  SLOT_COUNT,
  type SlotRange,
} from '../../../core/model/slot-ranges';
import { keySlot } from '../../../core/model/slots/key-slot';
import type { Move } from '../../../core/model/slots/migration-progress';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { findNodeByName } from '../../../core/model/topology';
import {
  assignSlots,
  distributeSlots,
  type MasterSlots,
  type MovePlan,
  movingObstacle,
  noMovePlan,
  noSuchMaster,
  pairUp,
  planOf,
  type SlotShare,
  slotsByMaster,
} from './moves';

/**
 * Plans a migration. The same snapshot and request always give the same plan, so extension and dashboard can both
 * compute it.
 */
export function planMoves(snapshot: TopologySnapshot, request: MigrationRequest): MovePlan {
  const obstacle = movingObstacle(snapshot);
  if (obstacle) return noMovePlan(obstacle);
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

/** What the user wants to do with slots. */
export type MigrationRequest = ReshardRequest | RebalanceRequest | DrainRequest | MoveSlotRequest;

/**
 * A request from an assistant or another extension, with nodes given by name or id. Callers may be untyped, so fields
 * can be missing.
 */
export interface NamedMigrationRequest {
  readonly how: 'move' | 'drain' | 'rebalance';
  /** move: the masters that give slots (default: all others); drain: the master to empty. */
  readonly from?: readonly string[];
  /** move: the master that receives the slots. */
  readonly to?: string;
  /** move: the number of slots. */
  readonly slots?: number;
}

/** @throws Failure that names the missing field or the unknown node */
export function resolveRequest(
  topology: TopologySnapshot,
  { how, from = [], to, slots }: NamedMigrationRequest,
): MigrationRequest {
  const sources = from.map((name) => findNodeByName(topology, name).id);
  switch (how) {
    case 'move':
      if (to === undefined) throw missing('to');
      if (slots === undefined) throw missing('slots');
      return { kind: 'reshard', from: sources, to: findNodeByName(topology, to).id, slots: { count: slots } };
    case 'drain': {
      const [one, ...more] = sources;
      if (one === undefined || more.length > 0) throw missing('from');
      return { kind: 'drain', from: one, includeEmpty: false };
    }
    case 'rebalance':
      return { kind: 'rebalance', weights: {}, thresholdPercent: DEFAULT_THRESHOLD, includeEmpty: true };
    default:
      throw missing('how');
  }
}

const missing = (field: string) => new Failure(text('“{0}” is missing', field));

/** Moves slots from one, several or all masters to one. */
export function planReshard(masters: readonly MasterSlots[], request: ReshardRequest): MovePlan {
  const target = masters.find((h) => h.id === request.to);
  if (!target) return noSuchMaster();
  const known = (id: string) => masters.some((h) => h.id === id);
  if (!request.from.every(known)) return noSuchMaster();
  if (request.from.includes(target.id))
    return noMovePlan(text('Slots cannot be moved from {0} to itself.', target.name));
  const sources = masters.filter(
    (h) => h.id !== target.id && (request.from.length === 0 || request.from.includes(h.id)),
  );
  if (!('count' in request.slots)) return byRanges(masters, sources, target, request.slots.ranges);
  const { count } = request.slots;
  const available = sources.reduce((sum, h) => sum + countSlots(h.slots), 0);
  if (count > available) return noMovePlan(text('Only {0} slots are available.', available));
  if (!Number.isInteger(count) || count < 0)
    return noMovePlan(text('The number of slots must be a whole number, 0 or more.'));
  const flows = [...shareOut(sources, count)].map(([from, n]) => ({ from, to: target.id, count: n }));
  return planOf(masters, assignSlots(masters, flows), text('There are no slots to move.'));
}

/**
 * How many slots each source gives: in proportion to what it has, rounded up for the largest and down for the others,
 * like `redis-cli --cluster reshard` (redis-cli.c, clusterManagerComputeReshardTable). If that leaves a remainder,
 * which `redis-cli` does not move, the largest sources with slots left give one more each.
 */
function shareOut(sources: readonly MasterSlots[], count: number): Map<string, number> {
  const bySize = sources
    .map((h) => ({ id: h.id, size: countSlots(h.slots) }))
    .sort((a, b) => b.size - a.size);
  const total = bySize.reduce((sum, s) => sum + s.size, 0);
  const gives = new Map<string, number>();
  let left = count;
  for (const [i, { id, size }] of bySize.entries()) {
    const exact = total === 0 ? 0 : (count * size) / total;
    const n = Math.min(i === 0 ? Math.ceil(exact) : Math.floor(exact), left);
    gives.set(id, n);
    left -= n;
  }
  while (left > 0) {
    for (const { id, size } of bySize) {
      const n = gives.get(id) ?? 0;
      if (left === 0 || n >= size) continue;
      gives.set(id, n + 1);
      left--;
    }
  }
  return gives;
}

function byRanges(
  masters: readonly MasterSlots[],
  sources: readonly MasterSlots[],
  target: MasterSlots,
  ranges: readonly SlotRange[],
): MovePlan {
  const problem = rangeProblem(ranges);
  if (problem) return noMovePlan(problem);
  const wanted = new Set(eachSlot(ranges));
  const moves: Move[] = sources.flatMap(({ id, slots }) => {
    const mine = [...eachSlot(slots)].filter((slot) => wanted.has(slot));
    return mine.length > 0 ? [{ from: id, to: target.id, slots: rangesOf(mine) }] : [];
  });
  for (const slot of eachSlot([...moves.flatMap((m) => m.slots), ...target.slots])) wanted.delete(slot);
  if (wanted.size > 0)
    return noMovePlan(text('The selected sources do not own slots {0}.', formatSlots(rangesOf(wanted))));
  return planOf(masters, moves, text('{0} already owns these slots.', target.name));
}

function rangeProblem(ranges: readonly SlotRange[]): Text | undefined {
  const wrong = ranges.find(([a, b]) => !(Number.isInteger(a) && Number.isInteger(b)) || a < 0 || b < a);
  if (wrong) return text('{0}-{1} is not a valid slot range.', ...wrong);
  return ranges.some(([, last]) => last >= SLOT_COUNT) ? text('The highest slot is 16383.') : undefined;
}

/** The default of `redis-cli --cluster rebalance`, in percent. */
export const DEFAULT_THRESHOLD = 2;

/**
 * Gives every master its share, exactly except for rounding, while moving as few slots as possible. As in `redis-cli`, the
 * threshold only decides whether anything moves: nothing does while all masters are that close to their shares.
 */
export function planRebalance(masters: readonly MasterSlots[], request: RebalanceRequest): MovePlan {
  const { weights, thresholdPercent, includeEmpty } = request;
  if (!(thresholdPercent >= 0 && thresholdPercent <= 100))
    return noMovePlan(text('The threshold must be a percentage from 0 to 100.'));
  const weightOf = (h: MasterSlots) =>
    countSlots(h.slots) === 0 && !includeEmpty ? 0 : (weights[h.id] ?? 1);
  const sum = masters.reduce((all, h) => all + weightOf(h), 0);
  if (masters.some((h) => !(weightOf(h) >= 0)) || !Number.isFinite(sum))
    return noMovePlan(text('A weight must be a number, 0 or more.'));
  if (sum === 0) return noMovePlan(text('At least one master needs a weight above 0.'));
  const total = masters.reduce((all, h) => all + countSlots(h.slots), 0);
  const within = (threshold: number) => masters.map((h) => bounds(h, (total * weightOf(h)) / sum, threshold));
  const tolerated = within(thresholdPercent / 100);
  const isBalanced = masters.every(({ slots }, i) => countSlots(slots) === tolerated[i]?.has);
  const bounded = isBalanced ? tolerated : within(0);
  const over = total - bounded.reduce((all, p) => all + p.has, 0);
  const after = distributeSlots(bounded, over);
  const change = new Map(masters.map((h) => [h.id, (after.get(h.id) ?? 0) - countSlots(h.slots)]));
  const already = text(
    'Every master is already within {0} % of its target number of slots.',
    thresholdPercent,
  );
  return planOf(masters, assignSlots(masters, pairUp(change)), already);
}

/** A master with the number of slots closest to its current one that the threshold allows. */
function bounds({ id, slots }: MasterSlots, fair: number, threshold: number): SlotShare {
  // The share itself, rounded either way, is always allowed, or rounding could make a narrow threshold impossible.
  const least = Math.min(Math.ceil(fair * (1 - threshold)), Math.floor(fair));
  const most = Math.max(Math.floor(fair * (1 + threshold)), Math.ceil(fair));
  return { id, has: Math.min(Math.max(countSlots(slots), least), most), fair, least, most };
}

/**
 * Empties a master and distributes its slots as evenly as possible. Other masters without slots get none unless
 * requested, since they may have been emptied on purpose.
 */
export function planDrain(masters: readonly MasterSlots[], { from, includeEmpty }: DrainRequest): MovePlan {
  const source = masters.find((h) => h.id === from);
  if (!source) return noSuchMaster();
  const others = masters.filter((h) => h.id !== from);
  if (others.length === 0) return noMovePlan(text('There is no other master that could take its slots.'));
  const serving = others.filter((h) => countSlots(h.slots) > 0);
  const takers = includeEmpty || serving.length === 0 ? others : serving;
  const parties = takers.map(({ id, slots }) => {
    const has = countSlots(slots);
    return { id, has, fair: 1, least: has, most: SLOT_COUNT };
  });
  const after = distributeSlots(parties, countSlots(source.slots));
  const flows = parties.map(({ id, has }) => ({ from, to: id, count: (after.get(id) ?? has) - has }));
  return planOf(masters, assignSlots(masters, flows), text('{0} has no slots.', source.name));
}

/** Moves the slot of a key to another master, together with all other keys in it. */
export function planMoveSlot(masters: readonly MasterSlots[], { key, to }: MoveSlotRequest): MovePlan {
  const target = masters.find((h) => h.id === to);
  if (!target) return noSuchMaster();
  const slot = keySlot(key);
  const owner = masters.find((h) => includesSlot(h.slots, slot));
  if (!owner) return noMovePlan(text('Slot {0} is unassigned.', slot));
  const moves = owner === target ? [] : [{ from: owner.id, to, slots: [[slot, slot] as const] }];
  return planOf(masters, moves, text('{0} already serves slot {1}.', target.name, slot));
}
