import { claimedSlotsOf } from '../../../src/core/model/cluster-facts';
import { findKeyInSlots } from '../../../src/core/model/slots/key-slot';
import type { NodeSnapshot, TopologySnapshot } from '../../../src/core/model/snapshot';

let runs = 0;

/** A prefix for a writer's keys, new at each call; in a cluster with a tag that puts them all on one master. */
export function prefixOn(topology: TopologySnapshot, master: NodeSnapshot): string {
  const name = `handover-${Date.now()}-${runs++}-`;
  const [slots] = claimedSlotsOf(master);
  return topology.shape === 'cluster' && slots ? `{${findKeyInSlots(name, slots)}}` : name;
}
