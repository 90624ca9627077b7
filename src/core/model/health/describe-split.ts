import { shortNameList } from '../node-names';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import { nameList, type Text, text } from '../text';
import { masterOf, mastersOf, ownSlots, reportsClusterDown } from '../topology';
import { isCutOff, type Split } from './sides';

/** A partition in a few words. */
export function splitHeadline({ sides: [few], rivals: [first, ...more] }: Split): Text {
  if (!first) return text('Network partition around {0}', shortNameList(few.nodes));
  if (more.length > 0) return text('Split brain: {0} shards have two masters each', more.length + 1);
  const [one, other] = first.masters;
  return ownSlots(one).length > 0
    ? text('Split brain: {0} and {1} are both master of the same slots', one.name, other.name)
    : text('Split brain: {0} and {1} are both master', one.name, other.name);
}

/** A whole topology of the usual size can be named. */
const MAX_NAMES = 5;

export function namesOn(nodes: readonly NodeSnapshot[]): Text {
  const names = nodes.map(({ name }) => name);
  if (names.length <= MAX_NAMES) return nameList(names);
  return text('{0} and {1} more', nameList(names.slice(0, MAX_NAMES - 1)), names.length - MAX_NAMES + 1);
}

export const describeSides = ({ sides: [few, many], isUnfinished }: Split): Text =>
  isUnfinished
    ? text(
        '{0} may not reach {1}, as cutting or healing has not finished',
        namesOn(few.nodes),
        namesOn(many.nodes),
      )
    : text('{0} cannot reach {1}', namesOn(few.nodes), namesOn(many.nodes));

/** The headline, with both sides. */
export const describeSplit = (split: Split): Text =>
  split.rivals.length > 0
    ? text('{0}; {1}', splitHeadline(split), describeSides(split))
    : text('Network partition: {0}', describeSides(split));

const refusingMasters = (snapshot: TopologySnapshot): NodeSnapshot[] =>
  mastersOf(snapshot).filter(reportsClusterDown);

/** Whether clients fail or lose writes, rather than just read old data. */
export const hurtsClients = (split: Split, snapshot: TopologySnapshot): boolean =>
  split.rivals.length > 0 || mastersOf(snapshot).length === 0 || refusingMasters(snapshot).length > 0;

/** What follows for clients, which reach both sides. */
export function splitConsequence(split: Split, snapshot: TopologySnapshot): Text {
  const refusing = refusingMasters(snapshot);
  if (refusing.length > 0) return text('Commands fail with CLUSTERDOWN on {0}', shortNameList(refusing));
  const old = split.rivals.flatMap((rivals) => rivals.old ?? []);
  if (old.length > 0) return text('Writes to {0} will be discarded', shortNameList(old));
  if (split.rivals.length > 0) return text('Writes to one master do not reach the other');
  if (mastersOf(snapshot).length === 0) return text('Writes fail; replicas can still be read');
  const stale = snapshot.nodes.filter((node) => hasMasterAcross(node, split, snapshot));
  return stale.length > 0
    ? text('New writes do not reach {0}', shortNameList(stale))
    : text('Each side answers with what it knows');
}

/** Whether a replica's master is on the other side. Its link may look intact until repl-timeout has passed. */
export function hasMasterAcross(node: NodeSnapshot, split: Split, snapshot: TopologySnapshot): boolean {
  const master = masterOf(node, snapshot);
  return master !== undefined && isCutOff(master, split) !== isCutOff(node, split);
}
