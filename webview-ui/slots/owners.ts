import { slotsElsewhere } from '../../src/core/model/cluster-facts';
import { hidesFindings, isBeingWired } from '../../src/core/model/exercise-steps';
import type { SlotRange } from '../../src/core/model/slot-ranges';
import { SLOT_COUNT } from '../../src/core/model/slot-ranges';
import { slotOwners } from '../../src/core/model/slots/slot-owners';
import type { NodeSnapshot, OpenSlot, TopologySnapshot } from '../../src/core/model/snapshot';
import { leaderOf } from '../../src/core/model/topology';
import type { Scene } from '../state/scene';

/** `unassigned`: not served, but no error, because assigning them is a step of an exercise or an operation. */
export type StretchState = 'unassigned' | 'served' | 'migrating' | 'importing' | 'unserved' | 'disputed';

/** Consecutive slots with the same owner and state. */
export interface SlotRun {
  readonly range: SlotRange;
  readonly owner: NodeSnapshot | undefined;
  /** Index of the owner's shard, which decides the color; -1 if there is none. */
  readonly tint: number;
  readonly state: StretchState;
  /** The name of the node to which the slots are moving, if they are. */
  readonly to: string | undefined;
}

/** Where an open slot is moving. `importing` means that only the target reports the move, not the owner. */
interface Move {
  readonly state: 'migrating' | 'importing';
  readonly to: string;
}

let last: { readonly said: readonly unknown[]; readonly stretches: readonly SlotRun[] } | undefined;

/** Divides the 16,384 slots into runs. Only computed again if what a node reports about slots has changed. */
export function stretches({ snapshot, structure, health, isInTransition }: Scene): readonly SlotRun[] {
  const ownerless = (isBeingWired(snapshot) ? health.level === 'pending' : isInTransition)
    ? 'unassigned'
    : 'unserved';
  // An unchanged view of the cluster stays the same object (state.ts), so comparing identities is enough.
  const said = snapshot.nodes.flatMap(({ id, name, answer }) =>
    answer.kind === 'data' ? [id, name, answer.replication.role, answer.cluster] : [id],
  );
  said.push(ownerless, `${isInTransition} ${hidesFindings(snapshot)}`);
  const before = last?.said;
  if (last && before?.length === said.length && said.every((part, i) => part === before[i])) {
    return last.stretches;
  }
  last = {
    said,
    stretches: find(
      snapshot,
      structure.shards.map((s) => leaderOf(s, snapshot)),
      ownerless,
      isInTransition,
    ),
  };
  return last.stretches;
}

function find(
  snapshot: TopologySnapshot,
  masters: readonly (NodeSnapshot | undefined)[],
  ownerless: StretchState,
  isInTransition: boolean,
): SlotRun[] {
  const { owner: answering, disputed } = slotOwners(snapshot);
  const owner = [...answering];
  for (const node of snapshot.nodes) {
    for (const [from, to] of slotsElsewhere(node, snapshot) ?? []) owner.fill(node.id, from, to + 1);
  }
  const contested = new Uint8Array(SLOT_COUNT);
  if (!isInTransition) for (const [from, to] of disputed) contested.fill(1, from, to + 1);
  const moves = hidesFindings(snapshot) ? new Map<number, Move>() : openSlots(snapshot);
  const found: SlotRun[] = [];
  let first = 0;
  for (let slot = 1; slot <= SLOT_COUNT; slot++) {
    const same =
      slot < SLOT_COUNT &&
      owner[slot] === owner[first] &&
      contested[slot] === contested[first] &&
      sameMove(moves.get(slot), moves.get(first));
    if (same) continue;
    const tint = owner[first] === undefined ? -1 : masters.findIndex((m) => m?.id === owner[first]);
    const move = moves.get(first);
    const state = owner[first] === undefined ? ownerless : contested[first] ? 'disputed' : 'served';
    found.push({
      range: [first, slot - 1],
      owner: masters[tint],
      tint,
      // A problem with the slots takes precedence over their being moved.
      state: state === 'served' ? (move?.state ?? state) : state,
      to: move?.to,
    });
    first = slot;
  }
  return found;
}

const sameMove = (a: Move | undefined, b: Move | undefined) => a?.state === b?.state && a?.to === b?.to;

/** Open slots by number. Source and target both report a move; the source's report takes precedence. */
function openSlots({ nodes }: TopologySnapshot): ReadonlyMap<number, Move> {
  const names = new Map<string, string>();
  const open: (OpenSlot & { readonly name: string })[] = [];
  for (const { name, answer } of nodes) {
    if (answer.kind !== 'data' || !answer.cluster) continue;
    names.set(answer.cluster.myId, name);
    open.push(...answer.cluster.open.map((slot) => ({ ...slot, name })));
  }
  const moves = new Map<number, Move>();
  for (const { slot, kind, peerId, name } of open) {
    if (kind === 'migrating') moves.set(slot, { state: kind, to: names.get(peerId) ?? peerId.slice(0, 8) });
    else if (!moves.has(slot)) moves.set(slot, { state: kind, to: name });
  }
  return moves;
}
