import { ownSlots, peersOf } from '../../../core/model/cluster-facts';
import { countSlots, eachSlot, formatSlots, rangesOf, type SlotRange } from '../../../core/model/slot-ranges';
import type { Move } from '../../../core/model/slots/migration-progress';
import { openSlots, slotOwners } from '../../../core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { hostOf, observedRole, topologyStructure } from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';

/** A number of slots to move between two masters, before the individual slots are chosen. */
interface PlannedTransfer {
  readonly from: string;
  readonly to: string;
  readonly count: number;
}

/** Chooses the slots for each transfer. No slot is moved twice. */
export function assignSlots(held: readonly MasterSlots[], flows: readonly PlannedTransfer[]): Move[] {
  const slots = new Map<string, readonly SlotRange[]>(held.map((h) => [h.id, h.slots]));
  return flows.flatMap(({ from, to, count }) => {
    const target = slots.get(to) ?? [];
    const { taken, left } = takeSlots(slots.get(from) ?? [], count, target);
    if (taken.length === 0) return [];
    slots.set(from, left);
    slots.set(to, rangesOf(eachSlot([...target, ...taken])));
    return [{ from, to, slots: rangesOf(eachSlot(taken)) }];
  });
}

/**
 * Pairs masters that have too many slots with masters that have too few, largest first. Gives fewer transfers than
 * there are masters.
 * @param change by id, how many slots each master gains (negative: loses); adds up to 0
 */
export function pairUp(change: ReadonlyMap<string, number>): PlannedTransfer[] {
  const ordered = [...change].map(([id, by]) => ({ id, by })).filter(({ by }) => by !== 0);
  const givers = ordered.filter(({ by }) => by < 0).sort((a, b) => a.by - b.by);
  const takers = ordered.filter(({ by }) => by > 0).sort((a, b) => b.by - a.by);
  const flows: PlannedTransfer[] = [];
  for (let g = 0, t = 0; ;) {
    const giver = givers[g];
    const taker = takers[t];
    if (!giver || !taker) return flows;
    const count = Math.min(-giver.by, taker.by);
    flows.push({ from: giver.id, to: taker.id, count });
    giver.by += count;
    taker.by -= count;
    if (giver.by === 0) g++;
    if (taker.by === 0) t++;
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
    master ? [{ id: master.id, name: master.name, slots: ownSlots(master) }] : [],
  );
}

/** How many slots a master has before and after a migration. */
export interface Share {
  /** Snapshot id of its master. */
  readonly id: string;
  readonly name: string;
  readonly before: number;
  readonly after: number;
}

export type MovePlan =
  | { readonly kind: 'move'; readonly moves: readonly Move[]; readonly shares: readonly Share[] }
  /** The slots are already distributed as requested. */
  | { readonly kind: 'nothing'; readonly why: Text; readonly shares: readonly Share[] }
  | { readonly kind: 'cannot'; readonly why: Text };

export const noMovePlan = (why: Text): MovePlan => ({ kind: 'cannot', why });

export const noSuchMaster = (): MovePlan => noMovePlan(text('The selected node is not a responding master.'));

/** @param already the reason to give if there is nothing to move */
export function planOf(held: readonly MasterSlots[], moves: readonly Move[], already: Text): MovePlan {
  const shares = held.map(({ id, name, slots }): Share => {
    const before = countSlots(slots);
    const sum = (some: readonly Move[]) => some.reduce((n, move) => n + countSlots(move.slots), 0);
    const after = before - sum(moves.filter((m) => m.from === id)) + sum(moves.filter((m) => m.to === id));
    return { id, name, before, after };
  });
  return moves.length === 0 ? { kind: 'nothing', why: already, shares } : { kind: 'move', moves, shares };
}

/**
 * Why moves are not possible in the current cluster; undefined if they are. Plans can be outdated, and those from the
 * dashboard must be checked.
 */
export function movesProblem(snapshot: TopologySnapshot, moves: readonly Move[]): Text | undefined {
  const obstacle = movingObstacle(snapshot);
  if (obstacle) return obstacle;
  if (moves.length === 0) return text('There are no slots to move.');
  const held = new Map(slotsByMaster(snapshot).map((h) => [h.id, h]));
  const seen = new Set<number>();
  for (const { from, to, slots } of moves) {
    const source = held.get(from);
    const target = held.get(to);
    if (!source || !target || source === target) return text('The selected node is not a responding master.');
    const owned = new Set(eachSlot(source.slots));
    for (const slot of eachSlot(slots)) {
      if (!owned.has(slot) || seen.has(slot))
        return text('The slots of {0} have changed. Review the plan again.', source.name);
      seen.add(slot);
    }
  }
  return undefined;
}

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

/** Why no slots of a topology can be moved safely right now; undefined if they can. */
export function movingObstacle(snapshot: TopologySnapshot): Text | undefined {
  if (snapshot.shape !== 'cluster') return text('Only a cluster has slots.');
  if (snapshot.state !== 'complete') return text('The cluster is incomplete.');
  const owners = slotOwners(snapshot);
  if (owners.unservedCount > 0) {
    const silent = snapshot.nodes.find((n) => n.answer.kind !== 'data' && isReportedOwner(n, snapshot));
    return silent
      ? text('{0} is not responding, but other nodes report that it owns slots.', silent.name)
      : text('Slots {0} are not served by any master.', formatSlots(owners.unserved));
  }
  if (owners.disputed.length > 0)
    return text('Nodes disagree about the owner of slots {0}', formatSlots(owners.disputed));
  const open = openSlots(snapshot);
  if (open.length > 0) return stillMigrating(open);
  const down = snapshot.nodes.find(
    (n) => observedRole(n) === 'master' && n.answer.kind === 'data' && n.answer.cluster?.state === 'fail',
  );
  return down && text('{0} reports that the cluster is down', down.name);
}

/** Whether responding nodes list slots at the address of a silent one. */
function isReportedOwner(node: NodeSnapshot, { nodes }: TopologySnapshot): boolean {
  return nodes
    .flatMap(peersOf)
    .some((p) => p.slots.length > 0 && p.port === node.port && p.ip === hostOf(node));
}

const size = ([first, last]: SlotRange) => last - first + 1;

interface Piece {
  readonly range: SlotRange;
  /** Whether its first or last slot is adjacent to one of the target's. */
  readonly touches: 'first' | 'last' | undefined;
}

/**
 * Chooses which of a master's slots to give away, so that ownership stays in few ranges: first slots adjacent to the
 * target's own, then a range of exactly the right size, then the lower end of a larger range, just as `redis-cli` takes
 * the lowest slots.
 * @param wanted at most the number of slots in `from`
 */
function takeSlots(from: readonly SlotRange[], wanted: number, target: readonly SlotRange[]) {
  let left = [...from];
  const taken: SlotRange[] = [];
  for (let missing = wanted; missing > 0 && left.length > 0;) {
    const { range, touches } = best(left, missing, target);
    const count = Math.min(size(range), missing);
    const [first, last] = range;
    const part: SlotRange = touches === 'last' ? [last - count + 1, last] : [first, first + count - 1];
    const rest: SlotRange = touches === 'last' ? [first, last - count] : [first + count, last];
    taken.push(part);
    left = left.flatMap((r) => (r !== range ? [r] : size(rest) > 0 ? [rest] : []));
    missing -= count;
  }
  return { taken: taken.sort((a, b) => a[0] - b[0]), left };
}

function best(left: readonly SlotRange[], missing: number, target: readonly SlotRange[]): Piece {
  const beside = left
    .map((range) => ({ range, touches: touching(range, target) }))
    .filter((piece) => piece.touches !== undefined)
    .sort((a, b) => size(b.range) - size(a.range));
  const [first] = beside;
  if (first) return first;
  const bySize = [...left].sort((a, b) => size(a) - size(b));
  const range = left.find((r) => size(r) === missing) ??
    left.find((r) => size(r) > missing) ??
    bySize.at(-1) ?? [0, -1];
  return { range, touches: undefined };
}

function touching([first, last]: SlotRange, target: readonly SlotRange[]): Piece['touches'] {
  if (target.some((r) => r[1] === first - 1)) return 'first';
  return target.some((r) => r[0] === last + 1) ? 'last' : undefined;
}

/** A master that takes part in a distribution of slots. */
export interface SlotShare {
  readonly id: string;
  /** How many slots it has. */
  readonly has: number;
  /** Its fair share, more than 0. The next slot goes to whoever has the smallest part of its share. */
  readonly fair: number;
  readonly least: number;
  readonly most: number;
}

/**
 * Distributes slots one by one, each to the master that has the smallest part of its fair share. A negative number
 * takes slots away from those with the largest part. Masters stay within their bounds; on a tie, the first in the list
 * is chosen.
 * @returns by id, the resulting number of slots
 */
export function distributeSlots(parties: readonly SlotShare[], slots: number): Map<string, number> {
  const has = new Map(parties.map((p) => [p.id, p.has]));
  const step = Math.sign(slots);
  for (let left = Math.abs(slots); left > 0; left--) {
    let chosen: SlotShare | undefined;
    let extreme = Number.POSITIVE_INFINITY;
    for (const party of parties) {
      const then = (has.get(party.id) ?? 0) + step;
      if (then < party.least || then > party.most) continue;
      const measure = (step * then) / party.fair;
      if (measure >= extreme) continue;
      chosen = party;
      extreme = measure;
    }
    if (!chosen) break;
    has.set(chosen.id, (has.get(chosen.id) ?? 0) + step);
  }
  return has;
}

/** Combines single slots into one move per source and target. */
export function movesOfSlots(
  slots: readonly (Pick<Move, 'from' | 'to'> & { readonly slot: number })[],
): Move[] {
  return groupBy(slots, ({ from, to }) => `${from} ${to}`).map((own) => ({
    from: own[0].from,
    to: own[0].to,
    slots: rangesOf(own.map(({ slot }) => slot)),
  }));
}

export const stillMigrating = (slots: readonly number[]): Text =>
  text(
    'Slots {0} are still being migrated. Finish or undo that migration first.',
    formatSlots(rangesOf(slots)),
  );
