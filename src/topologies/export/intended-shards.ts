import type { SlotRange } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { dataNodes } from '../../core/model/topology';
import { allotSlots } from '../create/cluster-config';

export interface WiredShard {
  readonly master: NodeSnapshot;
  readonly replicas: readonly NodeSnapshot[];
  readonly slots: readonly SlotRange[];
}

/** The roles and slots that the nodes were created for. */
export function intendedShards(topology: TopologySnapshot): WiredShard[] {
  const nodes = dataNodes(topology);
  const numbers = [...new Set(nodes.map(({ shard }) => shard))];
  return allotSlots(numbers.length).flatMap((slots, i) => {
    const members = nodes.filter(({ shard }) => shard === numbers[i]);
    const master = members.find(({ intended }) => intended === 'master') ?? members[0];
    return master ? [{ master, replicas: members.filter((node) => node !== master), slots: [slots] }] : [];
  });
}
