import { claimedSlotsOf } from '../cluster-facts';
import { isRunningOrPaused } from '../node-presence';
import { mergeSlotRanges, SLOT_COUNT, type SlotRange, toSlotRanges } from '../slot-ranges';
import { openSlots } from '../slots/slot-owners';
import type { NodeSnapshot, OperationEffects, TopologySnapshot } from '../snapshot';
import { observedRole, shardNodesOf, topologyStructure } from '../topology';

// What each kind of operation does to a topology on purpose. explained.ts says which symptoms follow from that.

export const ALL_SLOTS: readonly SlotRange[] = [[0, SLOT_COUNT - 1]];

const idsOf = (nodes: readonly Pick<NodeSnapshot, 'id'>[]): string[] => nodes.map(({ id }) => id);

const sentinelIdsOf = (topology: TopologySnapshot): string[] => idsOf(topologyStructure(topology).sentinels);

export const slotMoveEffects = (
  moves: readonly { readonly slots: readonly SlotRange[] }[],
): OperationEffects => ({
  slots: moves.reduce<readonly SlotRange[]>((all, { slots }) => mergeSlotRanges(all, slots), []),
});

export const closeSlotsEffects = (topology: TopologySnapshot): OperationEffects => ({
  slots: toSlotRanges(openSlots(topology)),
});

/** The shards of these nodes get another master, or do without one for a moment. */
export function masterSwitchEffects(topology: TopologySnapshot, ids: readonly string[]): OperationEffects {
  const shards = topologyStructure(topology).shards.filter((shard) =>
    shardNodesOf(shard).some(({ id }) => ids.includes(id)),
  );
  return {
    switches: shards.length > 0 ? [...idsOf(shards.flatMap(shardNodesOf)), ...sentinelIdsOf(topology)] : [],
    // A master that is down cannot say which slots it has.
    ...slotMoveEffects(shards.map(({ master }) => ({ slots: master ? claimedSlotsOf(master) : ALL_SLOTS }))),
  };
}

export function nodeStartEffects(topology: TopologySnapshot, ids: readonly string[]): OperationEffects {
  const possibleMasters = topologyStructure(topology).shards.flatMap(
    ({ master, replicas }) => master ?? replicas,
  );
  const startedMasterIds = idsOf(possibleMasters).filter((id) => ids.includes(id));
  return { starts: ids, ...masterSwitchEffects(topology, startedMasterIds) };
}

export const nodeRestartEffects = (topology: TopologySnapshot, ids: readonly string[]): OperationEffects => ({
  ...nodeStartEffects(topology, ids),
  stops: ids,
});

/** Stopping only some nodes is a way to cause a failure, which the user then wants to see. */
export const topologyStopEffects = (
  topology: TopologySnapshot,
  ids: readonly string[],
): OperationEffects | undefined =>
  topology.nodes.every((node) => ids.includes(node.id) || !isRunningOrPaused(node))
    ? { stops: idsOf(topology.nodes), ...masterSwitchEffects(topology, ids) }
    : undefined;

export const topologyCreationEffects = (topology: TopologySnapshot): OperationEffects => ({
  ...nodeRestartEffects(topology, idsOf(topology.nodes)),
  slots: ALL_SLOTS,
});

export function nodeRemovalEffects(topology: TopologySnapshot, ids: readonly string[]): OperationEffects {
  const masters = topology.nodes.filter((node) => ids.includes(node.id) && observedRole(node) === 'master');
  return { stops: ids, resets: sentinelIdsOf(topology), ...masterSwitchEffects(topology, idsOf(masters)) };
}

export const dataLoadEffects = (topology: TopologySnapshot): OperationEffects => ({
  loads: idsOf(topology.nodes),
});
