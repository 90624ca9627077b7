import { allSentinelViews } from '../../core/model/health/node-health';
import { isRunningAndConnected } from '../../core/model/node-presence';
import { seesAllDataNodesDown } from '../../core/model/poll-results/peer-reports';
import type { SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import {
  findNodeAt,
  observedRole,
  promotedNodeInSentinelView,
  promotedReplicaIn,
  type Shard,
  topologyStructure,
} from '../../core/model/topology';

/** The shard that a master or replica belongs to. Without a node, the only shard; undefined if there are several. */
export function shardOfNode(snapshot: TopologySnapshot, nodeId: string | undefined): Shard | undefined {
  const { shards } = topologyStructure(snapshot);
  if (nodeId === undefined) return shards.length === 1 ? shards[0] : undefined;
  return shards.find((s) => s.master?.id === nodeId || s.replicas.some((r) => r.id === nodeId));
}

/** The name of a sentinel that is running a failover; undefined if there is none. */
export function findFailingOverSentinel(snapshot: TopologySnapshot): string | undefined {
  return allSentinelViews(snapshot).find(
    ({ view }) =>
      (view.failoverState || view.flags.includes('failover_in_progress')) &&
      !isElectionFutile(view, snapshot) &&
      !waitsForDownPromotedNode(view, snapshot),
  )?.node;
}

/** A sentinel neither ends nor abandons a failover while the node that it has promoted is down (sentinel.c, sentinelFailoverDetectEnd). */
function waitsForDownPromotedNode(view: SentinelView, snapshot: TopologySnapshot): boolean {
  if (view.failoverState !== 'reconf_slaves') return false;
  const promoted = promotedNodeInSentinelView(view, snapshot);
  return promoted?.container
    ? !isRunningAndConnected(promoted)
    : promotedReplicaIn(view)?.flags.includes('s_down') === true;
}

/** A sentinel that has only ever seen a replica knows nobody to promote, yet goes on holding elections. */
function isElectionFutile(view: SentinelView, snapshot: TopologySnapshot): boolean {
  const monitoredNode = findNodeAt(snapshot, view.masterIp, view.masterPort);
  // Elections are also futile if all addresses that the sentinel knows are outdated.
  // But if its master's address is that of a stopped container, that master may come back.
  if (!monitoredNode?.container && seesAllDataNodesDown(view)) return true;
  return (
    view.replicas.length === 0 && monitoredNode !== undefined && observedRole(monitoredNode) === 'replica'
  );
}
