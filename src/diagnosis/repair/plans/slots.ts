import type { Repair } from '../../../core/model/rules/remedy';
import { countSlots, formatSlots, includesSlot, rangesOf, SLOT_COUNT } from '../../../core/model/slot-ranges';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { wakeSteps } from './by-hand';
import { type Clustered, clusteredIn, clusterMasters, findUnconnectedPair } from './cluster';
import { type EndMovesStep, type NoRepair, noRepair, type Planned, plan } from './repair-plan';
import { type KeyCounts, returnKeysSteps, settleSlots, slotsToCount } from './settle-slots';

type SlotRepair = Extract<Repair, { kind: 'coverSlots' | 'closeSlots' | 'agreeOnSlots' }>;

/** Why slots cannot be assigned right now, regardless of their keys; undefined if they can. */
export function slotsRefusal(repair: SlotRepair, snapshot: TopologySnapshot): NoRepair | undefined {
  const slots = slotsToCount(repair, snapshot);
  if (slots.length === 0)
    return noRepair(repair.kind === 'coverSlots' ? text('All slots are served.') : text('No slot is open.'));
  const obstacle = ownershipObstacle(snapshot, slots);
  if (!obstacle) return undefined;
  return repair.kind === 'coverSlots'
    ? noRepair(
        obstacle,
        text('First start that node, fail over to its replica, or make the other nodes forget that node.'),
        wakeSteps(snapshot.nodes),
      )
    : noRepair(obstacle, undefined, wakeSteps(snapshot.nodes));
}

/**
 * Gives each slot one owner that all nodes agree on. A slot with one claimant stays there. If there are several, the one
 * with most of its keys keeps it and receives the others' keys. A slot without a claimant goes to the master with most
 * of its keys, and empty ones are distributed evenly.
 */
export function planSlotOwners(repair: SlotRepair, snapshot: TopologySnapshot, keys: KeyCounts): Planned {
  const refused = slotsRefusal(repair, snapshot);
  if (refused) return refused;
  const owners = ownersFor(slotsToCount(repair, snapshot), clusterMasters(snapshot), keys);
  const steps = settleSlots(snapshot, owners, keys);
  return steps.length === 0
    ? noRepair(text('The nodes already agree who owns these slots.'))
    : plan(repair, steps, returnKeysSteps(steps));
}

/**
 * Closes open slots. If each one is simply halfway from its owner to a single target, finishing and undoing are both
 * right, and the user chooses. In all other cases the slots are closed and get their owners as in {@link planSlotOwners}.
 */
export function planCloseSlots(
  repair: Extract<Repair, { kind: 'closeSlots' }>,
  snapshot: TopologySnapshot,
  keys: KeyCounts,
): Planned {
  const refused = slotsRefusal(repair, snapshot);
  if (refused) return refused;
  const slots = slotsToCount(repair, snapshot);
  const masters = clusterMasters(snapshot);
  const sources = slots.map((slot) => plainSource(slot, masters, keys));
  const [source] = sources;
  if (source && sources.every((s) => s !== undefined)) {
    const ending = (how: EndMovesStep['how']) => plan(repair, [endMoves(source, slots, how)]);
    return {
      kind: 'choose',
      question: text('These slots are partly migrated. Finish or undo the migration?'),
      ways: [
        { name: 'finish', label: text('Finish: complete the migration'), plan: ending('finish') },
        { name: 'undo', label: text('Undo: return the slots to their owners'), plan: ending('undo') },
      ],
    };
  }
  return planSlotOwners(repair, snapshot, keys);
}

function endMoves(source: Clustered, slots: readonly number[], how: EndMovesStep['how']): EndMovesStep {
  const shown = formatSlots(rangesOf(slots));
  return {
    kind: 'endMoves',
    what:
      how === 'finish'
        ? text('Slots {0} finish migrating to their target nodes', shown)
        : text('Slots {0} return to their owners', shown),
    node: source.place,
    how,
  };
}

/**
 * The owner of a slot that is in a regular migration: it is the only claimant and migrates the slot to one node, which
 * is importing it or already has some of its keys.
 */
function plainSource(slot: number, masters: readonly Clustered[], keys: KeyCounts): Clustered | undefined {
  const [owner, ...more] = claimants(slot, masters);
  const going = owner?.view.open.find((o) => o.slot === slot && o.kind === 'migrating')?.peerId;
  const [target, ...others] = masters.filter(
    (m) =>
      m.view.open.some((o) => o.slot === slot && o.kind === 'importing') ||
      (m !== owner && (keys.get(m.node.id)?.get(slot) ?? 0) > 0),
  );
  const plain = more.length === 0 && others.length === 0 && going !== undefined && target?.self.id === going;
  return plain ? owner : undefined;
}

/** The master with most keys of a slot, the first one on a tie; undefined if none has any. */
function keyHolder(slot: number, among: readonly Clustered[], keys: KeyCounts): Clustered | undefined {
  let best: { at: Clustered; count: number } | undefined;
  for (const at of among) {
    const count = keys.get(at.node.id)?.get(slot) ?? 0;
    if (count > 0 && count > (best?.count ?? 0)) best = { at, count };
  }
  return best?.at;
}

/** The masters that claim to own a slot. */
const claimants = (slot: number, masters: readonly Clustered[]): Clustered[] =>
  masters.filter((m) => includesSlot(m.self.slots, slot));

/**
 * Chooses an owner for each slot: its claimant, among several the one with most of its keys; without a claimant, the
 * master with most of its keys. Slots without keys are distributed evenly.
 * @returns cluster ids
 */
function ownersFor(
  slots: readonly number[],
  masters: readonly Clustered[],
  keys: KeyCounts,
): Map<number, string> {
  const owners = new Map<number, string>();
  const claimed = new Set<number>();
  for (const slot of slots) {
    const among = claimants(slot, masters);
    const owner = keyHolder(slot, among, keys) ?? among[0] ?? keyHolder(slot, masters, keys);
    if (owner) owners.set(slot, owner.self.id);
    if (among.length > 0) claimed.add(slot);
  }
  const given = [...owners].filter(([slot]) => !claimed.has(slot)).map(([, id]) => id);
  const shares = masters.map((m) => ({
    id: m.self.id,
    has: countSlots(m.self.slots) + given.filter((id) => id === m.self.id).length,
  }));
  const empty = slots.filter((s) => !owners.has(s));
  for (const [slot, id] of shareOut(empty, shares)) owners.set(slot, id);
  return owners;
}

/**
 * Why these slots must not be assigned right now: a silent node may own them and hold their keys, or masters that do
 * not know each other may belong to two different clusters.
 */
function ownershipObstacle(snapshot: TopologySnapshot, slots: readonly number[]): Text | undefined {
  const masters = clusterMasters(snapshot);
  if (masters.length === 0) return text('No master is responding');
  const pair = findUnconnectedPair(masters);
  if (pair)
    return text(
      '{0} does not know node {1}: connect them with CLUSTER MEET first',
      pair.who.node.name,
      pair.whom.node.name,
    );
  const answering = new Set(clusteredIn(snapshot).map((c) => c.self.id));
  for (const { node, view } of clusteredIn(snapshot)) {
    for (const peer of view.peers) {
      if (answering.has(peer.id) || peer.slots.length === 0) continue;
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

interface Share {
  readonly id: string;
  /** How many slots it already has. */
  readonly has: number;
}

/**
 * Distributes unowned slots so that all masters end up with shares as equal as possible. Adjacent slots go to the same
 * master to keep the number of ranges small.
 * @param slots in ascending order
 * @returns the master's id for each slot
 */
export function shareOut(slots: readonly number[], masters: readonly Share[]): Map<number, string> {
  const owners = new Map<number, string>();
  const room = needs(slots.length, masters);
  let at = 0;
  for (const slot of slots) {
    while (at < room.length - 1 && (room[at]?.need ?? 0) === 0) at++;
    const taker = room[at];
    if (!taker) break;
    owners.set(slot, taker.id);
    taker.need--;
  }
  return owners;
}

/** How many slots each master gets. The remainder that cannot be divided evenly goes to the last ones. */
function needs(count: number, masters: readonly Share[]): { id: string; need: number }[] {
  const level = waterLevel(count, masters);
  const room = masters.map(({ id, has }) => ({ id, need: Math.max(0, level - has) }));
  let left = count - room.reduce((sum, r) => sum + r.need, 0);
  for (const r of [...room].reverse()) {
    if (left <= 0) break;
    const has = masters.find((m) => m.id === r.id)?.has ?? 0;
    if (has > level) continue;
    r.need++;
    left--;
  }
  return room;
}

/** The highest share to which `count` slots can raise all masters that are below it. */
function waterLevel(count: number, masters: readonly Share[]): number {
  let low = 0;
  let high = SLOT_COUNT;
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    const cost = masters.reduce((sum, m) => sum + Math.max(0, middle - m.has), 0);
    if (cost <= count) low = middle;
    else high = middle - 1;
  }
  return low;
}
