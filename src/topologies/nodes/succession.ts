/** Who is, or could become, the master of a shard, according to a snapshot. */

import { clusterViewOf, peersOf, selfPeer } from '../../core/model/cluster-facts';
import { allSentinelViews } from '../../core/model/health/node-health';
import { HOLD_VALUES, type Hold } from '../../core/model/observed/hold';
import { majorityChoice } from '../../core/model/sizes';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { findNodeAt, masterNamedIn } from '../../core/model/topology';
import { findFailingOverSentinel, shardFor } from './shard-roles';

/** The master of a node's shard, if it responds and nobody is about to replace it. */
export function trustedMasterOf(node: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot | undefined {
  const master = shardFor(topology, node.id)?.master;
  if (master?.answer.kind !== 'data' || master.answer.server.loading) return undefined;
  if (findFailingOverSentinel(topology) !== undefined) return undefined;
  const isDisputed = allSentinelViews(topology).some(
    ({ view }) =>
      view.flags.includes('o_down') ||
      (findNodeAt(topology, view.masterIp, view.masterPort) ?? master) !== master,
  );
  // A replica stands for election for as long as it has its master marked as failed, even if that master is back.
  const id = selfPeer(master)?.id;
  const peers = peersOf(node);
  const hasFailed = peers.some((peer) => peer.id === id && peer.flags.includes('fail'));
  return isDisputed || hasFailed ? undefined : master;
}

/**
 * Whether a replica knows of all slots that its master is migrating. Only Valkey tells its replicas. As master, one that
 * does not know would hide the keys that were imported, and report those that were sent away as missing.
 */
export function knowsOpenSlots(replica: NodeSnapshot, master: NodeSnapshot): boolean {
  const replicaOpenSlots = new Set(openSlotsOf(replica));
  return openSlotsOf(master).every((slot) => replicaOpenSlots.has(slot));
}

const openSlotsOf = (node: NodeSnapshot): string[] =>
  (clusterViewOf(node)?.open ?? []).map(({ slot, kind }) => `${slot} ${kind}`);

/** How long sentinels or a cluster need to notice that a master is down, in ms; undefined if a snapshot does not tell. */
export function failureDetectionMs(topology: TopologySnapshot): number | undefined {
  const times = allSentinelViews(topology).map(({ view }) => view.downAfterMs);
  if (times.length > 0) return Math.max(...times);
  return topology.spec?.shape === 'cluster' ? topology.spec.nodeTimeoutMs : undefined;
}

/** Whether a node's last answer shows that it still has the value of a hold. */
export function isHoldInEffect({ setting, masterName }: Hold, node: NodeSnapshot): boolean {
  const { answer } = node;
  if (answer.kind === 'sentinel')
    return answer.views.some(
      (v) => v.masterName === masterName && String(v.downAfterMs) === HOLD_VALUES[setting],
    );
  if (answer.kind !== 'data') return false;
  if (setting === 'cluster-replica-no-failover') return selfPeer(node)?.flags.includes('nofailover') === true;
  return answer.replication.role === 'replica' && answer.replication.priority === 0;
}

/** The node that most responding sentinels take for the master, whether it responds or not. */
export function masterNamedBySentinels(topology: TopologySnapshot): NodeSnapshot | undefined {
  return majorityChoice(allSentinelViews(topology).map(({ view }) => masterNamedIn(view, topology)));
}
