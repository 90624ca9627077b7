/** Who is, or could become, the master of a shard, according to a snapshot. */

import { clusterPeersOf, clusterViewOf, myselfEntryOf } from '../../core/model/cluster-facts';
import { allSentinelViews } from '../../core/model/health/node-health';
import { PROMOTION_BLOCK_VALUES, type PromotionBlock } from '../../core/model/observed/promotion-block';
import { majorityChoice } from '../../core/model/sizes';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { findNodeAt, masterInSentinelView } from '../../core/model/topology';
import { findFailingOverSentinel, shardOfNode } from './shard-roles';

/** The master of a node's shard, if it responds and nobody is about to replace it. */
export function undisputedMasterOf(node: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot | undefined {
  const master = shardOfNode(topology, node.id)?.master;
  if (master?.pollResult.kind !== 'data' || master.pollResult.server.isLoading) return undefined;
  if (findFailingOverSentinel(topology) !== undefined) return undefined;
  const isDisputed = allSentinelViews(topology).some(
    ({ view }) =>
      view.flags.includes('o_down') ||
      (findNodeAt(topology, view.masterIp, view.masterPort) ?? master) !== master,
  );
  // A replica stands for election for as long as it has its master marked as failed, even if that master is back.
  const id = myselfEntryOf(master)?.id;
  const peers = clusterPeersOf(node);
  const hasFailed = peers.some((peer) => peer.id === id && peer.flags.includes('fail'));
  return isDisputed || hasFailed ? undefined : master;
}

/**
 * Whether a replica knows of all slots that its master is migrating. Only Valkey tells its replicas. As master, one that
 * does not know would hide the keys that were imported, and report those that were sent away as missing.
 */
export function replicaKnowsOpenSlots(replica: NodeSnapshot, master: NodeSnapshot): boolean {
  const replicaOpenSlots = new Set(openSlotsOf(replica));
  return openSlotsOf(master).every((slot) => replicaOpenSlots.has(slot));
}

const openSlotsOf = (node: NodeSnapshot): string[] =>
  (clusterViewOf(node)?.open ?? []).map(({ slot, kind }) => `${slot} ${kind}`);

/** How long sentinels or a cluster need to notice that a master is down, in ms; undefined if a snapshot does not tell. */
export function failureDetectionMs(topology: TopologySnapshot): number | undefined {
  const downAfterValues = allSentinelViews(topology).map(({ view }) => view.downAfterMs);
  if (downAfterValues.length > 0) return Math.max(...downAfterValues);
  return topology.spec?.shape === 'cluster' ? topology.spec.nodeTimeoutMs : undefined;
}

/** Whether a node's last poll result shows that it still has the value of a promotion block. */
export function isPromotionBlockInEffect(
  { setting, masterName }: PromotionBlock,
  node: NodeSnapshot,
): boolean {
  const { pollResult } = node;
  if (pollResult.kind === 'sentinel')
    return pollResult.masterViews.some(
      (v) => v.masterName === masterName && String(v.downAfterMs) === PROMOTION_BLOCK_VALUES[setting],
    );
  if (pollResult.kind !== 'data') return false;
  if (setting === 'cluster-replica-no-failover')
    return myselfEntryOf(node)?.flags.includes('nofailover') === true;
  return pollResult.replication.role === 'replica' && pollResult.replication.priority === 0;
}

/** The node that most responding sentinels take for the master, whether it responds or not. */
export function masterReportedBySentinels(topology: TopologySnapshot): NodeSnapshot | undefined {
  return majorityChoice(allSentinelViews(topology).map(({ view }) => masterInSentinelView(view, topology)));
}
