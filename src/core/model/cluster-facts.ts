import { peerReportOn } from './poll-results/peer-reports';
import type { SlotRange } from './slot-ranges';
import type { ClusterPeer, ClusterView, NodeSnapshot, TopologySnapshot } from './snapshot';
import { memoizeByObject } from './util/collections';

/** What a cluster node reported about its cluster in the last round. */
export const clusterViewOf = ({ pollResult }: NodeSnapshot): ClusterView | undefined =>
  pollResult.kind === 'data' ? pollResult.cluster : undefined;

export const reportsClusterDown = (node: NodeSnapshot): boolean => clusterViewOf(node)?.state === 'fail';

/** The line of CLUSTER NODES in which a node describes itself. */
export function myselfEntryOf({ pollResult }: NodeSnapshot): ClusterPeer | undefined {
  return pollResult.kind === 'data' && pollResult.cluster ? findMyselfEntry(pollResult.cluster) : undefined;
}

const findMyselfEntry = memoizeByObject((view: ClusterView) => view.peers.find((p) => p.id === view.myId));

/** The slots a cluster node claims to own. */
export function claimedSlotsOf(node: NodeSnapshot): readonly SlotRange[] {
  return myselfEntryOf(node)?.slots ?? [];
}

/**
 * The slots of a master that we did not poll, according to a node that is connected to it. Undefined for every other
 * node.
 */
export function slotsAccordingToPeers(
  node: NodeSnapshot,
  snapshot: TopologySnapshot,
): readonly SlotRange[] | undefined {
  const report = peerReportOn(node, snapshot);
  return report?.isUp && report.role === 'master' ? (report.slots ?? []) : undefined;
}

/** Whether a node is a master that we cannot ask, but that others are connected to. */
export const isMasterAccordingToPeers = (
  node: NodeSnapshot | undefined,
  snapshot: TopologySnapshot,
): boolean => node !== undefined && slotsAccordingToPeers(node, snapshot) !== undefined;

/** A cluster node's view by node id. Cached, so that 100 views of 100 nodes are not indexed again every second. */
export const peersById = memoizeByObject(
  (view: ClusterView): ReadonlyMap<string, ClusterPeer> => new Map(view.peers.map((p) => [p.id, p])),
);

/** Whether a cluster node has completed its handshake with another. */
export const hasMetClusterPeer = (node: NodeSnapshot, peer: NodeSnapshot): boolean =>
  clusterPeersOf(node).some(({ id }) => id === myselfEntryOf(peer)?.id);

export const clusterPeersOf = (node: NodeSnapshot): readonly ClusterPeer[] =>
  clusterViewOf(node)?.peers ?? [];

/** The slots of a cluster node or of its master, as far as it knows. */
export function slotsOfShard(node: NodeSnapshot): readonly SlotRange[] {
  const self = myselfEntryOf(node);
  return clusterPeersOf(node).find(({ id }) => id === (self?.masterId ?? self?.id))?.slots ?? [];
}

export const configEpochOf = (node: NodeSnapshot): number => myselfEntryOf(node)?.configEpoch ?? 0;

/** Unless `cluster-port` is set, a node's bus port is this much higher than its port. */
export const CLUSTER_BUS_PORT_OFFSET = 10_000;
