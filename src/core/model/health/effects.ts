import { ownSlots } from '../cluster-facts';
import { isUp } from '../node-presence';
import { rangesOf, SLOT_COUNT, type SlotRange, uniteSlots } from '../slot-ranges';
import { openSlots } from '../slots/slot-owners';
import type { Effects, NodeSnapshot, TopologySnapshot } from '../snapshot';
import { membersOf, observedRole, topologyStructure } from '../topology';

// What each kind of operation does to a topology on purpose. explained.ts says which symptoms follow from that.

export const ALL_SLOTS: readonly SlotRange[] = [[0, SLOT_COUNT - 1]];

const idsOf = (nodes: readonly Pick<NodeSnapshot, 'id'>[]): string[] => nodes.map(({ id }) => id);

const sentinelsOf = (topology: TopologySnapshot): string[] => idsOf(topologyStructure(topology).sentinels);

export const moving = (moves: readonly { readonly slots: readonly SlotRange[] }[]): Effects => ({
  slots: moves.reduce<readonly SlotRange[]>((all, { slots }) => uniteSlots(all, slots), []),
});

export const closing = (topology: TopologySnapshot): Effects => ({ slots: rangesOf(openSlots(topology)) });

/** The shards of these nodes get another master, or do without one for a moment. */
export function switching(topology: TopologySnapshot, ids: readonly string[]): Effects {
  const shards = topologyStructure(topology).shards.filter((shard) =>
    membersOf(shard).some(({ id }) => ids.includes(id)),
  );
  return {
    switches: shards.length > 0 ? [...idsOf(shards.flatMap(membersOf)), ...sentinelsOf(topology)] : [],
    // A master that is down cannot say which slots it has.
    ...moving(shards.map(({ master }) => ({ slots: master ? ownSlots(master) : ALL_SLOTS }))),
  };
}

export function starting(topology: TopologySnapshot, ids: readonly string[]): Effects {
  const leaders = topologyStructure(topology).shards.flatMap(({ master, replicas }) => master ?? replicas);
  const started = idsOf(leaders).filter((id) => ids.includes(id));
  return { starts: ids, ...switching(topology, started) };
}

export const restarting = (topology: TopologySnapshot, ids: readonly string[]): Effects => ({
  ...starting(topology, ids),
  stops: ids,
});

/** Stopping only some nodes is a way to cause a failure, which the user then wants to see. */
export const stopping = (topology: TopologySnapshot, ids: readonly string[]): Effects | undefined =>
  topology.nodes.every((node) => ids.includes(node.id) || !isUp(node))
    ? { stops: idsOf(topology.nodes), ...switching(topology, ids) }
    : undefined;

export const creating = (topology: TopologySnapshot): Effects => ({
  ...restarting(topology, idsOf(topology.nodes)),
  slots: ALL_SLOTS,
});

export function removing(topology: TopologySnapshot, ids: readonly string[]): Effects {
  const masters = topology.nodes.filter((node) => ids.includes(node.id) && observedRole(node) === 'master');
  return { stops: ids, resets: sentinelsOf(topology), ...switching(topology, idsOf(masters)) };
}

export const loading = (topology: TopologySnapshot): Effects => ({ loads: idsOf(topology.nodes) });
