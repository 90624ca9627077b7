/** Which data is at stake when the two sides of a partition meet again. */

import { startableNodes } from '../../core/model/capabilities';
import { epochOf, peersOf, selfPeer, slotsOfShard } from '../../core/model/cluster-facts';
import { hasAllWritesOf } from '../../core/model/copies/compare-replies';
import { isUp } from '../../core/model/node-presence';
import { areSeparated } from '../../core/model/observed/partition';
import { type SlotRange, slotsInBoth } from '../../core/model/slot-ranges';
import type { ClusterPeer, NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import {
  dataNodes,
  isAt,
  masterNamedIn,
  masterOf,
  mastersOf,
  observedRole,
  promotedIn,
  rootMaster,
  sentinelNodes,
  viewsOf,
} from '../../core/model/topology';

export interface Stake {
  readonly node: NodeSnapshot;
  /**
   * The master whose data will replace its own, and which may be stopped. Undefined if it is a master that the other side may
   * yet replace.
   */
  readonly winner: NodeSnapshot | undefined;
  /** False if the winner, or the backup of the node's own master, is proven to have all of its writes. */
  readonly needsBackup: boolean;
  /** It has a winner that no election across the partition can replace, so it may be told to follow that one. */
  readonly isDecided: boolean;
}

export interface HealPlan {
  readonly stakes: readonly Stake[];
  /** Data nodes that run but do not respond, so that nobody knows what they would discard. */
  readonly silent: readonly NodeSnapshot[];
  /** The nodes that were killed, stopped or removed meanwhile. */
  readonly stopped: readonly NodeSnapshot[];
}

export function planHeal(topology: TopologySnapshot): HealPlan {
  const found = dataNodes(topology).flatMap((node) => {
    const winner = replacementOf(node, topology);
    return winner || mayBeReplaced(node, topology) ? [{ node, winner }] : [];
  });
  const stakes = found.flatMap(({ node, winner }): Stake[] => {
    const master = rootMaster(node, topology);
    const isCovered =
      (winner && hasAllWritesOf(winner, node)) ||
      found.some((other) => other.node !== node && other.node === master && hasAllWritesOf(master, node));
    // It only has to catch up.
    if (isCovered && winner && masterOf(node, topology) === winner) return [];
    const isDecided = winner !== undefined && !mayBeReplaced(winner, topology);
    return [{ node, winner, needsBackup: !isCovered, isDecided }];
  });
  const silent = dataNodes(topology).filter((node) => isUp(node) && !observedRole(node));
  return { stakes, silent, stopped: startableNodes(topology) };
}

export const mastersAtStake = ({ stakes }: HealPlan): NodeSnapshot[] =>
  stakes.map(({ node }) => node).filter((node) => observedRole(node) === 'master');

/** The nodes that could replace a master. One that does not respond may belong to any shard. */
export const othersInShard = (master: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot[] =>
  dataNodes(topology).filter(
    (node) =>
      node.id !== master.id &&
      (topology.shape !== 'cluster' ||
        !observedRole(node) ||
        slotsInBoth(slotsOfShard(node), slotsOfShard(master)).length > 0),
  );

/** The master that a node will have to copy, if it cannot have done so all along. */
export function replacementOf(node: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot | undefined {
  const role = observedRole(node);
  const named = role && winnerFor(node, topology);
  // Until a failover ends, the sentinels name the old master, even if the user has made it a replica.
  const isNamedOutdated = role === 'replica' && named && observedRole(named) === 'replica';
  const winner = isNamedOutdated ? rootMaster(node, topology) : named;
  if (!winner || winner === node || (isUp(winner) && observedRole(winner) !== 'master')) return undefined;
  if (role === 'replica') {
    // The start of a stopped master takes care of the replicas that follow it.
    if (!isUp(winner)) return masterOf(node, topology) === winner ? undefined : winner;
    // A replica that a restart has taken out of the partition still has the writes of its old master.
    return areSeparated(topology, node, winner) || rootMaster(node, topology) !== winner ? winner : undefined;
  }
  // It answers as master before the sentinel that promotes it has noticed.
  return topology.nodes.flatMap(viewsOf).some((view) => promotedIn(view, topology) === node)
    ? undefined
    : winner;
}

/** As in Redis, the highest configuration epoch wins. Without sentinels or a cluster, every master stays one. */
export function winnerFor(node: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot | undefined {
  if (topology.shape === 'replication') return rootMaster(node, topology);
  if (topology.shape === 'cluster') return ownerOf(slotsOfShard(node), topology);
  const [view] = topology.nodes.flatMap(viewsOf).sort((a, b) => b.configEpoch - a.configEpoch);
  return view && masterNamedIn(view, topology);
}

/** A running master speaks for itself. What a stopped one has claimed, the others remember. */
function ownerOf(slots: readonly SlotRange[], topology: TopologySnapshot): NodeSnapshot | undefined {
  const running = mastersOf(topology).map((node) => ({
    node,
    slots: slotsOfShard(node),
    epoch: epochOf(node),
  }));
  const stopped = topology.nodes
    .filter((node) => !isUp(node))
    .flatMap((node) =>
      reportsOn(node, topology).map((peer) => ({ node, slots: peer.slots, epoch: peer.configEpoch })),
    );
  return [...running, ...stopped]
    .filter((claim) => slotsInBoth(claim.slots, slots).length > 0)
    .sort((a, b) => b.epoch - a.epoch)[0]?.node;
}

/** What the responding nodes of a cluster say about one of them. */
const reportsOn = (node: NodeSnapshot, { nodes }: TopologySnapshot): ClusterPeer[] =>
  nodes.flatMap((other) => peersOf(other).filter(({ ip, port }) => isAt(node, ip, port)));

const mayBeReplaced = (node: NodeSnapshot, topology: TopologySnapshot): boolean =>
  observedRole(node) === 'master' &&
  topology.shape !== 'replication' &&
  (canOtherSideReplace(node, topology) || isContested(node, topology));

/**
 * Whether an election may be under way or over, wherever the cut is now. Say Docker has restarted the master that was cut
 * off, or the sentinels that have replaced it were killed.
 */
function isContested(master: NodeSnapshot, topology: TopologySnapshot): boolean {
  if (topology.shape === 'cluster')
    return reportsOn(master, topology).some((peer) => peer.flags.includes('fail'));
  const sentinels = sentinelNodes(topology);
  const views = sentinels.flatMap(viewsOf).filter((view) => masterNamedIn(view, topology) === master);
  const isAccused = ({ masterIp, masterPort, flags }: SentinelView): boolean =>
    isAt(master, masterIp, masterPort) && flags.some((flag) => /o_down|failover/.test(flag));
  return views.some(isAccused) || (!sentinels.every(observedRole) && views.length * 2 <= sentinels.length);
}

/** Whether the other side has both a replica to elect and the majority to do it. */
function canOtherSideReplace(node: NodeSnapshot, topology: TopologySnapshot): boolean {
  const across = topology.nodes.filter((other) => areSeparated(topology, node, other));
  if (topology.shape === 'sentinel') {
    const votes = across.filter(({ intended }) => intended === 'sentinel').length;
    return votes < across.length && votes * 2 > sentinelNodes(topology).length;
  }
  const voters = peersOf(node).filter(({ slots }) => slots.length > 0);
  const votes = voters.filter(({ ip, port }) => across.some((other) => isAt(other, ip, port))).length;
  const hasCandidate = across.some(
    (other) =>
      masterOf(other, topology) === node ||
      peersOf(node).some(
        ({ ip, port, masterId }) => masterId === selfPeer(node)?.id && isAt(other, ip, port),
      ),
  );
  return hasCandidate && votes * 2 > voters.length;
}
