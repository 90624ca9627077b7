/** Which data is at stake when the two sides of a partition meet again. */

import { epochOf, peersOf, selfPeer } from '../../core/model/cluster-facts';
import { hasAllWritesOf } from '../../core/model/copies/compare-replies';
import { isUp } from '../../core/model/node-presence';
import { areSeparated } from '../../core/model/observed/partition';
import { type SlotRange, slotsInBoth } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import {
  dataNodes,
  isAt,
  masterOf,
  mastersOf,
  nodeAt,
  observedRole,
  promotedIn,
  rootMaster,
  sentinelNodes,
  viewsOf,
} from '../../core/model/topology';

export interface Stake {
  readonly node: NodeSnapshot;
  /** The master whose data will replace its own. Undefined if it is a master that the other side may yet replace. */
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
  return { stakes, silent: dataNodes(topology).filter((node) => isUp(node) && !observedRole(node)) };
}

/** The responding master that a node will have to copy, if it cannot have done so all along. */
export function replacementOf(node: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot | undefined {
  const role = observedRole(node);
  const winner = role && winnerFor(node, topology);
  if (!winner || winner === node || observedRole(winner) !== 'master') return undefined;
  if (role === 'replica') return areSeparated(topology, node, winner) ? winner : undefined;
  // It answers as master before the sentinel that promotes it has noticed.
  return topology.nodes.flatMap(viewsOf).some((view) => promotedIn(view, topology) === node)
    ? undefined
    : winner;
}

/** As in Redis, the highest configuration epoch wins. Without sentinels or a cluster, every master stays one. */
function winnerFor(node: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot | undefined {
  if (topology.shape === 'replication') return rootMaster(node, topology);
  if (topology.shape === 'cluster')
    return mastersOf(topology)
      .filter((master) => slotsInBoth(slotsOfShard(master), slotsOfShard(node)).length > 0)
      .sort((a, b) => epochOf(b) - epochOf(a))[0];
  const [view] = topology.nodes.flatMap(viewsOf).sort((a, b) => b.configEpoch - a.configEpoch);
  // The leader has the new epoch from this step on, but lists the old address until its last one.
  if (view?.failoverState === 'reconf_slaves') return promotedIn(view, topology);
  return view && nodeAt(topology, view.masterIp, view.masterPort);
}

/** The slots of a cluster node or of its master, as far as it knows. */
function slotsOfShard(node: NodeSnapshot): readonly SlotRange[] {
  const self = selfPeer(node);
  return peersOf(node).find(({ id }) => id === (self?.masterId ?? self?.id))?.slots ?? [];
}

/** Whether a node is a master, and the other side has both a replica to elect and the majority to do it. */
function mayBeReplaced(node: NodeSnapshot, topology: TopologySnapshot): boolean {
  if (observedRole(node) !== 'master' || topology.shape === 'replication') return false;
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
