import { claimedSlotsOf, reportsClusterDown } from '../cluster-facts';
import { shortNameList } from '../node-names';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import { nameList, type Text, text } from '../text';
import { masterOf, mastersOf } from '../topology';
import { describeUncoveredSlots, isOnCutOffSide, type ObservedPartition } from './sides';

/** A partition in a few words. */
export function partitionHeadline({
  sides: [cutOff],
  rivalMasters: [first, ...more],
}: ObservedPartition): Text {
  if (!first)
    return cutOff.nodes.length === 1
      ? text('Network partition: {0} is cut off', shortNameList(cutOff.nodes))
      : text('Network partition: {0} nodes are cut off', cutOff.nodes.length);
  if (more.length > 0) return text('Split brain: {0} shards have two masters each', more.length + 1);
  const [firstMaster, secondMaster] = first.masters;
  return claimedSlotsOf(firstMaster).length > 0
    ? text('Split brain: {0} and {1} are both master of the same slots', firstMaster.name, secondMaster.name)
    : text('Split brain: {0} and {1} are both master', firstMaster.name, secondMaster.name);
}

/** A whole topology of the usual size can be named. */
const MAX_NAMES = 5;

export function partitionSideNameList(nodes: readonly NodeSnapshot[]): Text {
  const names = nodes.map(({ name }) => name);
  if (names.length <= MAX_NAMES) return nameList(names);
  return text('{0} and {1} more', nameList(names.slice(0, MAX_NAMES - 1)), names.length - MAX_NAMES + 1);
}

export const describePartitionSides = ({ sides: [cutOff, rest], isUnfinished }: ObservedPartition): Text =>
  isUnfinished
    ? text(
        '{0} may not reach {1}, as cutting or healing has not finished',
        partitionSideNameList(cutOff.nodes),
        partitionSideNameList(rest.nodes),
      )
    : text('{0} cannot reach {1}', partitionSideNameList(cutOff.nodes), partitionSideNameList(rest.nodes));

/** The headline, with both sides. */
export const describePartition = (partition: ObservedPartition): Text =>
  partition.rivalMasters.length > 0
    ? text('{0}; {1}', partitionHeadline(partition), describePartitionSides(partition))
    : text('Network partition: {0}', describePartitionSides(partition));

const clusterDownMasters = (snapshot: TopologySnapshot): NodeSnapshot[] =>
  mastersOf(snapshot).filter(reportsClusterDown);

/** Whether clients fail or lose writes, rather than just read old data. */
export const partitionHurtsClients = (partition: ObservedPartition, snapshot: TopologySnapshot): boolean =>
  partition.rivalMasters.length > 0 ||
  mastersOf(snapshot).length === 0 ||
  clusterDownMasters(snapshot).length > 0;

/** The consequence of a partition for clients, which reach both sides. */
export function describePartitionImpact(partition: ObservedPartition, snapshot: TopologySnapshot): Text {
  const refusingMasters = clusterDownMasters(snapshot);
  if (refusingMasters.length > 0) {
    const failureText = text('Commands fail with CLUSTERDOWN on {0}', shortNameList(refusingMasters));
    const cause = partition.sides.map(describeUncoveredSlots).find(Boolean);
    return cause ? text('{0}; on the side with the majority, {1}', failureText, cause) : failureText;
  }
  const replacedMasters = partition.rivalMasters.flatMap((rivals) => rivals.replacedMaster ?? []);
  if (replacedMasters.length > 0)
    return text('Writes to {0} will be discarded', shortNameList(replacedMasters));
  if (partition.rivalMasters.length > 0) return text('Writes to one master do not reach the other');
  if (mastersOf(snapshot).length === 0) return text('Writes fail; replicas can still be read');
  const staleReplicas = snapshot.nodes.filter((node) => hasMasterAcrossPartition(node, partition, snapshot));
  return staleReplicas.length > 0
    ? text('New writes do not reach {0}', shortNameList(staleReplicas))
    : text('Each side answers with what it knows');
}

/** Whether a replica's master is on the other side. Its link may look intact until repl-timeout has passed. */
export function hasMasterAcrossPartition(
  node: NodeSnapshot,
  partition: ObservedPartition,
  snapshot: TopologySnapshot,
): boolean {
  const master = masterOf(node, snapshot);
  return master !== undefined && isOnCutOffSide(master, partition) !== isOnCutOffSide(node, partition);
}
