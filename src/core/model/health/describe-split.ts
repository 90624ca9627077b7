import { ownSlots, reportsClusterDown } from '../cluster-facts';
import { shortNameList } from '../node-names';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import { nameList, type Text, text } from '../text';
import { masterOf, mastersOf } from '../topology';
import { describeUncoveredSlots, isOnCutOffSide, type ObservedPartition } from './sides';

/** A partition in a few words. */
export function partitionHeadline({ sides: [cutOff], rivals: [first, ...more] }: ObservedPartition): Text {
  if (!first) return text('Network partition around {0}', shortNameList(cutOff.nodes));
  if (more.length > 0) return text('Split brain: {0} shards have two masters each', more.length + 1);
  const [firstMaster, secondMaster] = first.masters;
  return ownSlots(firstMaster).length > 0
    ? text('Split brain: {0} and {1} are both master of the same slots', firstMaster.name, secondMaster.name)
    : text('Split brain: {0} and {1} are both master', firstMaster.name, secondMaster.name);
}

/** A whole topology of the usual size can be named. */
const MAX_NAMES = 5;

export function sideNameList(nodes: readonly NodeSnapshot[]): Text {
  const names = nodes.map(({ name }) => name);
  if (names.length <= MAX_NAMES) return nameList(names);
  return text('{0} and {1} more', nameList(names.slice(0, MAX_NAMES - 1)), names.length - MAX_NAMES + 1);
}

export const describeSides = ({ sides: [cutOff, rest], isUnfinished }: ObservedPartition): Text =>
  isUnfinished
    ? text(
        '{0} may not reach {1}, as cutting or healing has not finished',
        sideNameList(cutOff.nodes),
        sideNameList(rest.nodes),
      )
    : text('{0} cannot reach {1}', sideNameList(cutOff.nodes), sideNameList(rest.nodes));

/** The headline, with both sides. */
export const describePartition = (split: ObservedPartition): Text =>
  split.rivals.length > 0
    ? text('{0}; {1}', partitionHeadline(split), describeSides(split))
    : text('Network partition: {0}', describeSides(split));

const clusterDownMasters = (snapshot: TopologySnapshot): NodeSnapshot[] =>
  mastersOf(snapshot).filter(reportsClusterDown);

/** Whether clients fail or lose writes, rather than just read old data. */
export const hurtsClients = (split: ObservedPartition, snapshot: TopologySnapshot): boolean =>
  split.rivals.length > 0 || mastersOf(snapshot).length === 0 || clusterDownMasters(snapshot).length > 0;

/** The consequence of a partition for clients, which reach both sides. */
export function describePartitionImpact(split: ObservedPartition, snapshot: TopologySnapshot): Text {
  const refusing = clusterDownMasters(snapshot);
  if (refusing.length > 0) {
    const failing = text('Commands fail with CLUSTERDOWN on {0}', shortNameList(refusing));
    const cause = split.sides.map(describeUncoveredSlots).find(Boolean);
    return cause ? text('{0}; on the side with the majority, {1}', failing, cause) : failing;
  }
  const replaced = split.rivals.flatMap((rivals) => rivals.replaced ?? []);
  if (replaced.length > 0) return text('Writes to {0} will be discarded', shortNameList(replaced));
  if (split.rivals.length > 0) return text('Writes to one master do not reach the other');
  if (mastersOf(snapshot).length === 0) return text('Writes fail; replicas can still be read');
  const stale = snapshot.nodes.filter((node) => hasMasterOnOtherSide(node, split, snapshot));
  return stale.length > 0
    ? text('New writes do not reach {0}', shortNameList(stale))
    : text('Each side answers with what it knows');
}

/** Whether a replica's master is on the other side. Its link may look intact until repl-timeout has passed. */
export function hasMasterOnOtherSide(
  node: NodeSnapshot,
  split: ObservedPartition,
  snapshot: TopologySnapshot,
): boolean {
  const master = masterOf(node, snapshot);
  return master !== undefined && isOnCutOffSide(master, split) !== isOnCutOffSide(node, split);
}
