import { isFailing, type PeerReport, peerReportsIn, serversIn } from '../answers/peer-reports';
import { isStopped } from '../capabilities';
import { epochOf, ownSlots, peersOf, reportsClusterDown } from '../cluster-facts';
import { shortNameList } from '../node-names';
import { isMajority } from '../sizes';
import { slotsInBoth } from '../slot-ranges';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../snapshot';
import { nameList, type Text, text } from '../text';
import { masterOf, mastersOf, nodeAt, observedRole, rightfulMaster, viewsOf } from '../topology';
import { oncePer } from '../util/collections';

/** The nodes of a partition that reach each other, and what they report. */
export interface Side {
  readonly nodes: readonly NodeSnapshot[];
  /** The nodes that they take for masters, on either side. */
  readonly masters: readonly NodeSnapshot[];
  /** The nodes that they consider down. */
  readonly down: readonly NodeSnapshot[];
  /** How many of the sentinels, or of the cluster's masters, respond on this side. Undefined without any. */
  readonly votes: { readonly here: number; readonly all: number } | undefined;
  /** The failed masters whose slots keep a cluster down on this side, although it has a majority. */
  readonly uncovered: readonly NodeSnapshot[];
}

/** Two masters for the same data, one on each side. */
export interface Rivals {
  readonly masters: readonly [NodeSnapshot, NodeSnapshot];
  /** The one that the other has replaced, if the nodes tell. */
  readonly old: NodeSnapshot | undefined;
}

/** A recorded partition, as the nodes experience it. */
export interface Split {
  /** The nodes that the user has cut off come first, even if they are the larger side. */
  readonly sides: readonly [Side, Side];
  readonly rivals: readonly Rivals[];
  /** ms since 1970 */
  readonly since: number;
  readonly isUnfinished?: true | undefined;
}

/** Undefined if no partition is recorded, or if there is nothing that it could keep apart. */
export const splitOf = oncePer((snapshot: TopologySnapshot): Split | undefined => {
  const { partition, nodes, state } = snapshot;
  if (!partition || state !== 'complete' || isStopped(snapshot)) return undefined;
  const { chosen, rest } = Object.groupBy(nodes, ({ id }) =>
    partition.nodes.includes(id) ? 'chosen' : 'rest',
  );
  if (!chosen || !rest) return undefined;
  return {
    sides: [sideOf(chosen, snapshot), sideOf(rest, snapshot)],
    rivals: rivalsAmong(chosen, rest, snapshot),
    since: partition.since,
    // A cut or heal that is still running, or has just succeeded, was not interrupted.
    isUnfinished: snapshot.activities?.length ? undefined : partition.isUnfinished,
  };
});

export const isCutOff = (node: NodeSnapshot, split: Split | undefined): boolean =>
  split?.sides[0].nodes.some(({ id }) => id === node.id) ?? false;

/** The master that has replaced this one on the other side. */
export const successorOf = (node: NodeSnapshot, split: Split | undefined): NodeSnapshot | undefined =>
  split?.rivals.find(({ old }) => old?.id === node.id)?.masters.find(({ id }) => id !== node.id);

type Address = Pick<PeerReport, 'ip' | 'port'>;

const isMaster = (node: NodeSnapshot): boolean => observedRole(node) === 'master';

const isFailedOwner = ({ slots, flags }: ClusterPeer): boolean => slots.length > 0 && flags.includes('fail');

function sideOf(nodes: readonly NodeSnapshot[], snapshot: TopologySnapshot): Side {
  // In a large cluster, each node repeats what the others say.
  const named = (said: (node: NodeSnapshot) => readonly Address[]): NodeSnapshot[] => {
    const addresses = new Map(nodes.flatMap(said).map((one) => [`${one.ip}:${one.port}`, one]));
    const found = new Set(addresses.values().map(({ ip, port }) => nodeAt(snapshot, ip, port)));
    return snapshot.nodes.filter((node) => found.has(node));
  };
  const isCluster = snapshot.shape === 'cluster';
  const masters = isCluster
    ? named((node) => peersOf(node).filter(({ slots }) => slots.length > 0))
    : snapshot.nodes.filter((one) => nodes.some((node) => masterNamedBy(node, snapshot) === one));
  const voters = isCluster ? masters : snapshot.nodes.filter(({ intended }) => intended === 'sentinel');
  const here = voters.filter((node) => nodes.includes(node) && observedRole(node)).length;
  // Without `cluster-require-full-coverage`, a node that reaches a majority of the masters would not report the cluster down.
  const uncovered = isMajority(here, voters.length)
    ? named((node) => (reportsClusterDown(node) ? peersOf(node).filter(isFailedOwner) : []))
    : [];
  return {
    nodes,
    masters,
    uncovered,
    down: named(suspectsOf),
    votes: voters.length > 0 ? { here, all: voters.length } : undefined,
  };
}

/** Outside a cluster. A replica of a replica names no master. */
function masterNamedBy(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  const [view] = viewsOf(node);
  if (view) return nodeAt(snapshot, view.masterIp, view.masterPort);
  const named = isMaster(node) ? node : masterOf(node, snapshot);
  return named && observedRole(named) !== 'replica' ? named : undefined;
}

/** Sentinels and cluster nodes lose a connection at once, but consider a node down only after their timeout. */
function suspectsOf(node: NodeSnapshot): readonly Address[] {
  const [view] = viewsOf(node);
  if (view) return serversIn(view).filter(({ flags }) => flags.includes('s_down'));
  const peers = peersOf(node);
  return peers.length > 0 ? peers.filter(isFailing) : peerReportsIn(node.answer).filter(({ isUp }) => !isUp);
}

function rivalsAmong(
  cutOff: readonly NodeSnapshot[],
  rest: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
): Rivals[] {
  return cutOff.filter(isMaster).flatMap((one) =>
    rest.filter(isMaster).flatMap((other): Rivals[] => {
      const masters = [one, other] as const;
      if (snapshot.shape === 'cluster')
        return slotsInBoth(ownSlots(one), ownSlots(other)).length > 0
          ? [{ masters, old: epochOf(one) < epochOf(other) ? one : other }]
          : [];
      const heir = continues(one, other) ? one : continues(other, one) ? other : rightfulMaster(snapshot);
      return [{ masters, old: heir && masters.find((node) => node !== heir) }];
    }),
  );
}

/** Whether a node was promoted from the history that another one still writes. */
const continues = ({ answer }: NodeSnapshot, { answer: other }: NodeSnapshot): boolean =>
  answer.kind === 'data' &&
  other.kind === 'data' &&
  answer.replication.former?.id === other.replication.replicationId;

/** A partition in a few words. */
export function splitHeadline({ sides: [cutOff], rivals: [first, ...more] }: Split): Text {
  if (!first) return text('Network partition around {0}', shortNameList(cutOff.nodes));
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

export const describeSides = ({ sides: [cutOff, rest], isUnfinished }: Split): Text =>
  isUnfinished
    ? text(
        '{0} may not reach {1}, as cutting or healing has not finished',
        namesOn(cutOff.nodes),
        namesOn(rest.nodes),
      )
    : text('{0} cannot reach {1}', namesOn(cutOff.nodes), namesOn(rest.nodes));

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

/** Why a side of a cluster is down in spite of its majority; undefined if it is not. */
export const describeUncoveredSlots = ({ uncovered }: Side): Text | undefined =>
  uncovered.length > 0
    ? text(
        'no replica has taken over the slots of {0}, and cluster-require-full-coverage is yes',
        shortNameList(uncovered),
      )
    : undefined;

/** What follows for clients, which reach both sides. */
export function splitConsequence(split: Split, snapshot: TopologySnapshot): Text {
  const refusing = refusingMasters(snapshot);
  if (refusing.length > 0) {
    const failing = text('Commands fail with CLUSTERDOWN on {0}', shortNameList(refusing));
    const cause = split.sides.map(describeUncoveredSlots).find(Boolean);
    return cause ? text('{0}; on the side with the majority, {1}', failing, cause) : failing;
  }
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
