import { slotsAccordingToPeers } from '../../src/core/model/cluster-facts';
import { awaitsManualSetup, hidesFindings } from '../../src/core/model/manual-mode';
import type { SlotRange } from '../../src/core/model/slot-ranges';
import { SLOT_COUNT } from '../../src/core/model/slot-ranges';
import { slotOwners } from '../../src/core/model/slots/slot-owners';
import type { NodeSnapshot, OpenSlot, TopologySnapshot } from '../../src/core/model/snapshot';
import { shardMasterOf } from '../../src/core/model/topology';
import type { RenderContext } from '../state/render-context';

/** `unassigned`: not served, but no error, because assigning them is a step of an exercise or an operation. */
export type SlotRunState = 'unassigned' | 'served' | 'migrating' | 'importing' | 'unserved' | 'disputed';

/** Consecutive slots with the same owner and state. */
export interface SlotRun {
  readonly range: SlotRange;
  readonly owner: NodeSnapshot | undefined;
  /** Index of the owner's shard, which decides the color; -1 if there is none. */
  readonly shardIndex: number;
  readonly state: SlotRunState;
  /** The name of the node to which the slots are moving, if they are. */
  readonly moveTargetName: string | undefined;
}

/** Where an open slot is moving. `importing` means that only the target reports the move, not the owner. */
interface OpenSlotMove {
  readonly state: 'migrating' | 'importing';
  readonly targetName: string;
}

let cache: { readonly inputs: readonly unknown[]; readonly runs: readonly SlotRun[] } | undefined;

/** Divides the 16,384 slots into runs. Only computed again if what a node reports about slots has changed. */
export function slotRunsOf({
  snapshot,
  structure,
  health,
  isSlotOwnershipInTransition: isInTransition,
}: RenderContext): readonly SlotRun[] {
  const ownerlessState = (awaitsManualSetup(snapshot) ? health.level === 'pending' : isInTransition)
    ? 'unassigned'
    : 'unserved';
  // An unchanged view of the cluster stays the same object (state.ts), so comparing identities is enough.
  const inputs = snapshot.nodes.flatMap(({ id, name, pollResult }) =>
    pollResult.kind === 'data' ? [id, name, pollResult.replication.role, pollResult.cluster] : [id],
  );
  inputs.push(ownerlessState, `${isInTransition} ${hidesFindings(snapshot)}`);
  const previousInputs = cache?.inputs;
  if (
    cache &&
    previousInputs?.length === inputs.length &&
    inputs.every((part, i) => part === previousInputs[i])
  ) {
    return cache.runs;
  }
  cache = {
    inputs,
    runs: computeSlotRuns(
      snapshot,
      structure.shards.map((s) => shardMasterOf(s, snapshot)),
      ownerlessState,
      isInTransition,
    ),
  };
  return cache.runs;
}

function computeSlotRuns(
  snapshot: TopologySnapshot,
  masters: readonly (NodeSnapshot | undefined)[],
  ownerlessState: SlotRunState,
  isInTransition: boolean,
): SlotRun[] {
  const { ownerIdBySlot: reportedOwners, disputedSlots: disputed } = slotOwners(snapshot);
  const ownerBySlot = [...reportedOwners];
  for (const node of snapshot.nodes) {
    for (const [from, to] of slotsAccordingToPeers(node, snapshot) ?? [])
      ownerBySlot.fill(node.id, from, to + 1);
  }
  const isDisputedBySlot = new Uint8Array(SLOT_COUNT);
  if (!isInTransition) for (const [from, to] of disputed) isDisputedBySlot.fill(1, from, to + 1);
  const moves = hidesFindings(snapshot) ? new Map<number, OpenSlotMove>() : openSlotMoves(snapshot);
  const runs: SlotRun[] = [];
  let runStart = 0;
  for (let slot = 1; slot <= SLOT_COUNT; slot++) {
    const continuesRun =
      slot < SLOT_COUNT &&
      ownerBySlot[slot] === ownerBySlot[runStart] &&
      isDisputedBySlot[slot] === isDisputedBySlot[runStart] &&
      isSameMove(moves.get(slot), moves.get(runStart));
    if (continuesRun) continue;
    const shardIndex =
      ownerBySlot[runStart] === undefined ? -1 : masters.findIndex((m) => m?.id === ownerBySlot[runStart]);
    const move = moves.get(runStart);
    const state =
      ownerBySlot[runStart] === undefined
        ? ownerlessState
        : isDisputedBySlot[runStart]
          ? 'disputed'
          : 'served';
    runs.push({
      range: [runStart, slot - 1],
      owner: masters[shardIndex],
      shardIndex,
      // A problem with the slots takes precedence over their being moved.
      state: state === 'served' ? (move?.state ?? state) : state,
      moveTargetName: move?.targetName,
    });
    runStart = slot;
  }
  return runs;
}

const isSameMove = (a: OpenSlotMove | undefined, b: OpenSlotMove | undefined) =>
  a?.state === b?.state && a?.targetName === b?.targetName;

/** Open slots by number. Source and target both report a move; the source's report takes precedence. */
function openSlotMoves({ nodes }: TopologySnapshot): ReadonlyMap<number, OpenSlotMove> {
  const nodeNamesByClusterId = new Map<string, string>();
  const openSlots: (OpenSlot & { readonly name: string })[] = [];
  for (const { name, pollResult } of nodes) {
    if (pollResult.kind !== 'data' || !pollResult.cluster) continue;
    nodeNamesByClusterId.set(pollResult.cluster.myId, name);
    openSlots.push(...pollResult.cluster.open.map((slot) => ({ ...slot, name })));
  }
  const moves = new Map<number, OpenSlotMove>();
  for (const { slot, kind, peerId, name } of openSlots) {
    if (kind === 'migrating')
      moves.set(slot, { state: kind, targetName: nodeNamesByClusterId.get(peerId) ?? peerId.slice(0, 8) });
    else if (!moves.has(slot)) moves.set(slot, { state: kind, targetName: name });
  }
  return moves;
}
