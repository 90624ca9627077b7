import { peersById } from '../../../core/model/cluster-facts';
import {
  countSlots,
  formatSlots,
  includesSlot,
  rangesOf,
  SLOT_COUNT,
  slotsInBoth,
  slotsWithout,
} from '../../../core/model/slot-ranges';
import { openSlots, strandedOn } from '../../../core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { wakeSteps } from './by-hand';
import { type Clustered, clusteredIn, clusterMasters } from './cluster';
import { type NoRepair, noRepair, type Planned, plan, type RepairOf } from './repair-plan';
import type { EndMovesStep, RepairStep } from './repair-step';
import { type KeyCounts, settleSlots, slotsToCount } from './settle-slots';

type SlotRepair = RepairOf<'coverSlots' | 'closeSlots' | 'agreeOnSlots'>;

/** Why slots cannot be assigned right now, regardless of their keys; undefined if they can. */
export function slotsRefusal(repair: SlotRepair, snapshot: TopologySnapshot): NoRepair | undefined {
  const slots = slotsToCount(repair, snapshot);
  if (slots.length === 0)
    return noRepair(repair.kind === 'coverSlots' ? text('All slots are served.') : text('No slot is open.'));
  const obstacle = ownershipObstacle(snapshot, slots);
  if (!obstacle) return undefined;
  const next = text(
    'First start that node, fail over to its replica, or make the other nodes forget that node.',
  );
  return noRepair(obstacle, repair.kind === 'coverSlots' ? next : undefined, wakeSteps(snapshot.nodes));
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
  if (steps.length === 0) return noRepair(text('The nodes already agree who owns these slots.'));
  const cost = text(
    'Until a key has been moved back to the master that owns its slot, clients see the key as missing.',
  );
  return plan(repair, steps, steps.some(({ kind }) => kind === 'returnKeys') ? [cost] : []);
}

/**
 * Closes open slots. If each one is simply halfway from its owner to a single target, finishing and undoing are both
 * right, and the user chooses. In all other cases the slots are closed and get their owners as in {@link planSlotOwners}.
 */
export function planCloseSlots(
  repair: RepairOf<'closeSlots'>,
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
    const shown = formatSlots(rangesOf(slots));
    const ending = (how: EndMovesStep['how'], what: Text) =>
      plan(repair, [{ kind: 'endMoves', what, node: source.place, how }]);
    const finish = ending('finish', text('Slots {0} finish migrating to their target nodes', shown));
    const undo = ending('undo', text('Slots {0} return to their owners', shown));
    return {
      kind: 'choose',
      question: text('These slots are partly migrated. Finish or undo the migration?'),
      ways: [
        { name: 'finish', label: text('Finish: complete the migration'), plan: finish },
        { name: 'undo', label: text('Undo: return the slots to their owners'), plan: undo },
      ],
    };
  }
  return planSlotOwners(repair, snapshot, keys);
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
  const countOn = ({ node }: Clustered): number => keys.get(node.id)?.get(slot) ?? 0;
  return among.filter((one) => countOn(one) > 0).sort((a, b) => countOn(b) - countOn(a))[0];
}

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
  for (const { node, view } of masters) {
    const unknown = masters.find(({ self }) => !peersById(view).has(self.id));
    if (unknown)
      return text(
        '{0} does not know node {1}: connect them with CLUSTER MEET first',
        node.name,
        unknown.node.name,
      );
  }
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
  const level = waterLevel(slots.length, masters);
  // The remainder that cannot be divided evenly goes to the last ones.
  const remainder = slots.length - costOf(level, masters);
  const favored = masters
    .filter(({ has }) => has <= level)
    .reverse()
    .slice(0, remainder);
  const owners = new Map<number, string>();
  for (const master of masters) {
    const need = Math.max(0, level - master.has) + (favored.includes(master) ? 1 : 0);
    for (const slot of slots.slice(owners.size, owners.size + need)) owners.set(slot, master.id);
  }
  return owners;
}

/** How many slots it takes to raise all masters that are below a share to it. */
const costOf = (level: number, masters: readonly Share[]): number =>
  masters.reduce((sum, { has }) => sum + Math.max(0, level - has), 0);

/** The highest share to which `count` slots can raise all masters that are below it. */
function waterLevel(count: number, masters: readonly Share[]): number {
  let low = 0;
  let high = SLOT_COUNT;
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (costOf(middle, masters) <= count) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** Sends the keys that a master has in slots of other masters to them. No slot changes its owner. */
export function planReturnKeys(repair: RepairOf<'returnKeys'>, snapshot: TopologySnapshot): Planned {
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
