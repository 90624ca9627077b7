import { claimedSlotsOf, clusterPeersOf, configEpochOf, reportsClusterDown } from '../cluster-facts';
import { areAllNodesStopped } from '../container-capabilities';
import { shortNameList } from '../node-names';
import {
  isPeerFailing,
  type PeerReport,
  peerReportsIn,
  serversInSentinelView,
} from '../poll-results/peer-reports';
import { isMajority } from '../sizes';
import { intersectSlots } from '../slot-ranges';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../snapshot';
import { type Text, text } from '../text';
import { authoritativeMaster, findNodeAt, masterOf, observedRole, sentinelViewsOf } from '../topology';
import { memoizeByObject } from '../util/collections';

/** The nodes of a partition that reach each other, and what they report. */
export interface PartitionSide {
  readonly nodes: readonly NodeSnapshot[];
  /** The nodes that this side takes for masters, on either side. */
  readonly masters: readonly NodeSnapshot[];
  readonly nodesSeenAsDown: readonly NodeSnapshot[];
  /** How many of the sentinels, or of the cluster's masters, respond on this side. Undefined without any. */
  readonly voterCounts: { readonly here: number; readonly all: number } | undefined;
  /** The failed masters whose slots keep a cluster down on this side, although it has a majority. */
  readonly mastersWithUncoveredSlots: readonly NodeSnapshot[];
}

/** Two masters for the same data, one on each side. */
export interface RivalMasters {
  readonly masters: readonly [NodeSnapshot, NodeSnapshot];
  /** The one that the other has replaced, if the nodes tell. */
  readonly replacedMaster: NodeSnapshot | undefined;
}

/** A recorded partition, as the nodes experience it. */
export interface ObservedPartition {
  /** The nodes that the user has cut off come first, even if they are the larger side. */
  readonly sides: readonly [PartitionSide, PartitionSide];
  readonly rivalMasters: readonly RivalMasters[];
  /** ms since 1970 */
  readonly since: number;
  readonly isUnfinished?: true | undefined;
}

/** Undefined if no partition is recorded, or if there is nothing that it could keep apart. */
export const observedPartitionOf = memoizeByObject(
  (snapshot: TopologySnapshot): ObservedPartition | undefined => {
    const { partition, nodes, state } = snapshot;
    if (!partition || state !== 'complete' || areAllNodesStopped(snapshot)) return undefined;
    const { chosen, rest } = Object.groupBy(nodes, ({ id }) =>
      partition.cutOffNodeIds.includes(id) ? 'chosen' : 'rest',
    );
    if (!chosen || !rest) return undefined;
    return {
      sides: [sideOf(chosen, snapshot), sideOf(rest, snapshot)],
      rivalMasters: rivalsAmong(chosen, rest, snapshot),
      since: partition.since,
      // A cut or heal that is still running, or has just succeeded, was not interrupted.
      isUnfinished: snapshot.runningOperations?.length ? undefined : partition.isUnfinished,
    };
  },
);

export const isOnCutOffSide = (node: NodeSnapshot, partition: ObservedPartition | undefined): boolean =>
  partition?.sides[0].nodes.some(({ id }) => id === node.id) ?? false;

/** The master that has replaced this one on the other side. */
export const successorAcrossPartition = (
  node: NodeSnapshot,
  partition: ObservedPartition | undefined,
): NodeSnapshot | undefined =>
  partition?.rivalMasters
    .find(({ replacedMaster: replaced }) => replaced?.id === node.id)
    ?.masters.find(({ id }) => id !== node.id);

type PeerAddress = Pick<PeerReport, 'ip' | 'port'>;

const isMaster = (node: NodeSnapshot): boolean => observedRole(node) === 'master';

const isFailedOwner = ({ slots, flags }: ClusterPeer): boolean => slots.length > 0 && flags.includes('fail');

function sideOf(nodes: readonly NodeSnapshot[], snapshot: TopologySnapshot): PartitionSide {
  // In a large cluster, each node repeats what the others say.
  const nodesReportedBy = (addressesOf: (node: NodeSnapshot) => readonly PeerAddress[]): NodeSnapshot[] => {
    const addresses = new Map(nodes.flatMap(addressesOf).map((one) => [`${one.ip}:${one.port}`, one]));
    const reported = new Set(addresses.values().map(({ ip, port }) => findNodeAt(snapshot, ip, port)));
    return snapshot.nodes.filter((node) => reported.has(node));
  };
  const isCluster = snapshot.shape === 'cluster';
  const masters = isCluster
    ? nodesReportedBy((node) => clusterPeersOf(node).filter(({ slots }) => slots.length > 0))
    : snapshot.nodes.filter((candidate) =>
        nodes.some((node) => masterReportedBy(node, snapshot) === candidate),
      );
  const voters = isCluster
    ? masters
    : snapshot.nodes.filter(({ intendedRole: intended }) => intended === 'sentinel');
  const votersHere = voters.filter((node) => nodes.includes(node) && observedRole(node)).length;
  // Without `cluster-require-full-coverage`, a node that reaches a majority of the masters would not report the cluster down.
  const uncovered = isMajority(votersHere, voters.length)
    ? nodesReportedBy((node) => (reportsClusterDown(node) ? clusterPeersOf(node).filter(isFailedOwner) : []))
    : [];
  return {
    nodes,
    masters,
    mastersWithUncoveredSlots: uncovered,
    nodesSeenAsDown: nodesReportedBy(peersConsideredDownBy),
    voterCounts: voters.length > 0 ? { here: votersHere, all: voters.length } : undefined,
  };
}

/** Outside a cluster. A replica of a replica names no master. */
function masterReportedBy(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  const [view] = sentinelViewsOf(node);
  if (view) return findNodeAt(snapshot, view.masterIp, view.masterPort);
  const reportedMaster = isMaster(node) ? node : masterOf(node, snapshot);
  return reportedMaster && observedRole(reportedMaster) !== 'replica' ? reportedMaster : undefined;
}

/** Sentinels and cluster nodes lose a connection at once, but consider a node down only after their timeout. */
function peersConsideredDownBy(node: NodeSnapshot): readonly PeerAddress[] {
  const [view] = sentinelViewsOf(node);
  if (view) return serversInSentinelView(view).filter(({ flags }) => flags.includes('s_down'));
  const peers = clusterPeersOf(node);
  return peers.length > 0
    ? peers.filter(isPeerFailing)
    : peerReportsIn(node.pollResult).filter(({ isUp }) => !isUp);
}

function rivalsAmong(
  cutOff: readonly NodeSnapshot[],
  rest: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
): RivalMasters[] {
  return cutOff.filter(isMaster).flatMap((cutOffMaster) =>
    rest.filter(isMaster).flatMap((otherMaster): RivalMasters[] => {
      const masters = [cutOffMaster, otherMaster] as const;
      if (snapshot.shape === 'cluster')
        return intersectSlots(claimedSlotsOf(cutOffMaster), claimedSlotsOf(otherMaster)).length > 0
          ? [
              {
                masters,
                replacedMaster:
                  configEpochOf(cutOffMaster) < configEpochOf(otherMaster) ? cutOffMaster : otherMaster,
              },
            ]
          : [];
      const successor = continuesHistoryOf(cutOffMaster, otherMaster)
        ? cutOffMaster
        : continuesHistoryOf(otherMaster, cutOffMaster)
          ? otherMaster
          : authoritativeMaster(snapshot);
      return [{ masters, replacedMaster: successor && masters.find((node) => node !== successor) }];
    }),
  );
}

/** Whether a node was promoted from the history that another one still writes. */
const continuesHistoryOf = ({ pollResult }: NodeSnapshot, { pollResult: other }: NodeSnapshot): boolean =>
  pollResult.kind === 'data' &&
  other.kind === 'data' &&
  pollResult.replication.formerHistory?.id === other.replication.replicationId;

/** Why a side of a cluster is down in spite of its majority; undefined if it is not. */
export const describeUncoveredSlots = ({ mastersWithUncoveredSlots }: PartitionSide): Text | undefined =>
  mastersWithUncoveredSlots.length > 0
    ? text(
        'no replica has taken over the slots of {0}, and cluster-require-full-coverage is yes',
        shortNameList(mastersWithUncoveredSlots),
      )
    : undefined;
