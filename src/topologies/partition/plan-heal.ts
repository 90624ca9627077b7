/** A node whose data may be replaced when the two sides of a partition meet again. */

import { startableNodes } from '../../core/model/capabilities';
import { clusterPeersOf, configEpochOf, myselfEntryOf, slotsOfShard } from '../../core/model/cluster-facts';
import { hasAllWritesOf } from '../../core/model/copies/compare-replies';
import { isRunningOrPaused } from '../../core/model/node-presence';
import { areSeparatedByPartition } from '../../core/model/observed/partition';
import { intersectSlots, type SlotRange } from '../../core/model/slot-ranges';
import type { ClusterPeer, NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import {
  dataNodes,
  isNodeAtAddress,
  masterInSentinelView,
  masterOf,
  mastersOf,
  observedRole,
  promotedNodeInSentinelView,
  rootMaster,
  sentinelNodes,
  sentinelViewsOf,
} from '../../core/model/topology';

export interface NodeAtRisk {
  readonly node: NodeSnapshot;
  /**
   * The master whose data will replace its own, and which may be stopped. Undefined if it is a master that the other side may
   * yet replace.
   */
  readonly replacingMaster: NodeSnapshot | undefined;
  /** False if the successor, or the backup of the node's own master, is proven to have all of its writes. */
  readonly needsBackup: boolean;
  /**
   * Whether the node has a successor that no election across the partition can replace, so it may be told to follow
   * that successor.
   */
  readonly isSuccessorFinal: boolean;
}

export interface HealPlan {
  readonly nodesAtRisk: readonly NodeAtRisk[];
  /** Data nodes that run but do not respond, so that nobody knows what they would discard. */
  readonly unresponsiveNodes: readonly NodeSnapshot[];
  /** The nodes that were killed, stopped or removed meanwhile. */
  readonly stoppedNodes: readonly NodeSnapshot[];
}

export function planHeal(topology: TopologySnapshot): HealPlan {
  const candidates = dataNodes(topology).flatMap((node) => {
    const successor = findReplacingMaster(node, topology);
    return successor || mayBeReplaced(node, topology) ? [{ node, winner: successor }] : [];
  });
  const dataAtRisk = candidates.flatMap(({ node, winner: successor }): NodeAtRisk[] => {
    const master = rootMaster(node, topology);
    const areWritesKeptElsewhere =
      (successor && hasAllWritesOf(successor, node)) ||
      candidates.some(
        (other) => other.node !== node && other.node === master && hasAllWritesOf(master, node),
      );
    // The node only has to catch up.
    if (areWritesKeptElsewhere && successor && masterOf(node, topology) === successor) return [];
    const isSuccessorFinal = successor !== undefined && !mayBeReplaced(successor, topology);
    return [{ node, replacingMaster: successor, needsBackup: !areWritesKeptElsewhere, isSuccessorFinal }];
  });
  const unresponsive = dataNodes(topology).filter((node) => isRunningOrPaused(node) && !observedRole(node));
  return { nodesAtRisk: dataAtRisk, unresponsiveNodes: unresponsive, stoppedNodes: startableNodes(topology) };
}

export const mastersAtRisk = ({ nodesAtRisk: dataAtRisk }: HealPlan): NodeSnapshot[] =>
  dataAtRisk.map(({ node }) => node).filter((node) => observedRole(node) === 'master');

/** The nodes that could replace a master. One that does not respond may belong to any shard. */
export const otherNodesInShard = (master: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot[] =>
  dataNodes(topology).filter(
    (node) =>
      node.id !== master.id &&
      (topology.shape !== 'cluster' ||
        !observedRole(node) ||
        intersectSlots(slotsOfShard(node), slotsOfShard(master)).length > 0),
  );

/** The master that a node will have to copy, if it cannot have done so all along. */
export function findReplacingMaster(
  node: NodeSnapshot,
  topology: TopologySnapshot,
): NodeSnapshot | undefined {
  const role = observedRole(node);
  const namedMaster = role && masterWithHighestEpochFor(node, topology);
  // Until a failover ends, the sentinels name the old master, even if the user has made it a replica.
  const isNamedMasterOutdated = role === 'replica' && namedMaster && observedRole(namedMaster) === 'replica';
  const successor = isNamedMasterOutdated ? rootMaster(node, topology) : namedMaster;
  if (
    !successor ||
    successor === node ||
    (isRunningOrPaused(successor) && observedRole(successor) !== 'master')
  )
    return undefined;
  if (role === 'replica') {
    // The start of a stopped master takes care of the replicas that follow it.
    if (!isRunningOrPaused(successor)) return masterOf(node, topology) === successor ? undefined : successor;
    // A replica that a restart has taken out of the partition still has the writes of its old master.
    return areSeparatedByPartition(topology, node, successor) || rootMaster(node, topology) !== successor
      ? successor
      : undefined;
  }
  // A promoted replica answers as master before the sentinel that promotes it has noticed.
  return topology.nodes
    .flatMap(sentinelViewsOf)
    .some((view) => promotedNodeInSentinelView(view, topology) === node)
    ? undefined
    : successor;
}

/** As in Redis, the highest configuration epoch wins. Without sentinels or a cluster, every master stays one. */
export function masterWithHighestEpochFor(
  node: NodeSnapshot,
  topology: TopologySnapshot,
): NodeSnapshot | undefined {
  if (topology.shape === 'replication') return rootMaster(node, topology);
  if (topology.shape === 'cluster') return slotOwnerOf(slotsOfShard(node), topology);
  const [view] = topology.nodes.flatMap(sentinelViewsOf).sort((a, b) => b.configEpoch - a.configEpoch);
  return view && masterInSentinelView(view, topology);
}

/** A running master reports its own slots. The claims of a stopped master come from the other nodes. */
function slotOwnerOf(slots: readonly SlotRange[], topology: TopologySnapshot): NodeSnapshot | undefined {
  const runningClaims = mastersOf(topology).map((node) => ({
    node,
    slots: slotsOfShard(node),
    epoch: configEpochOf(node),
  }));
  const stoppedClaims = topology.nodes
    .filter((node) => !isRunningOrPaused(node))
    .flatMap((node) =>
      peerEntriesFor(node, topology).map((peer) => ({ node, slots: peer.slots, epoch: peer.configEpoch })),
    );
  return [...runningClaims, ...stoppedClaims]
    .filter((claim) => intersectSlots(claim.slots, slots).length > 0)
    .sort((a, b) => b.epoch - a.epoch)[0]?.node;
}

/** The entries that the responding nodes of a cluster have for a node. */
const peerEntriesFor = (node: NodeSnapshot, { nodes }: TopologySnapshot): ClusterPeer[] =>
  nodes.flatMap((other) => clusterPeersOf(other).filter(({ ip, port }) => isNodeAtAddress(node, ip, port)));

const mayBeReplaced = (node: NodeSnapshot, topology: TopologySnapshot): boolean =>
  observedRole(node) === 'master' &&
  topology.shape !== 'replication' &&
  (canOtherSideReplace(node, topology) || mayHaveElectionStarted(node, topology));

/**
 * Whether an election may be under way or over, wherever the cut is now. For example, Docker has restarted the master
 * that was cut off, or the sentinels that have replaced it were killed.
 */
function mayHaveElectionStarted(master: NodeSnapshot, topology: TopologySnapshot): boolean {
  if (topology.shape === 'cluster')
    return peerEntriesFor(master, topology).some((peer) => peer.flags.includes('fail'));
  const sentinels = sentinelNodes(topology);
  const views = sentinels
    .flatMap(sentinelViewsOf)
    .filter((view) => masterInSentinelView(view, topology) === master);
  const reportsDownOrFailover = ({ masterIp, masterPort, flags }: SentinelView): boolean =>
    isNodeAtAddress(master, masterIp, masterPort) && flags.some((flag) => /o_down|failover/.test(flag));
  return (
    views.some(reportsDownOrFailover) ||
    (!sentinels.every(observedRole) && views.length * 2 <= sentinels.length)
  );
}

/** Whether the other side has both a replica to elect and the majority to do it. */
function canOtherSideReplace(node: NodeSnapshot, topology: TopologySnapshot): boolean {
  const otherSide = topology.nodes.filter((other) => areSeparatedByPartition(topology, node, other));
  if (topology.shape === 'sentinel') {
    const votes = otherSide.filter(({ intendedRole: intended }) => intended === 'sentinel').length;
    return votes < otherSide.length && votes * 2 > sentinelNodes(topology).length;
  }
  const voters = clusterPeersOf(node).filter(({ slots }) => slots.length > 0);
  const votes = voters.filter(({ ip, port }) =>
    otherSide.some((other) => isNodeAtAddress(other, ip, port)),
  ).length;
  const hasCandidate = otherSide.some(
    (other) =>
      masterOf(other, topology) === node ||
      clusterPeersOf(node).some(
        ({ ip, port, masterId }) => masterId === myselfEntryOf(node)?.id && isNodeAtAddress(other, ip, port),
      ),
  );
  return hasCandidate && votes * 2 > voters.length;
}
