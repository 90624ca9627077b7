import { allSentinelViews } from '../../../core/model/health/node-health';
import { joinNames } from '../../../core/model/node-names';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { render, type Text, text } from '../../../core/model/text';
import { isPeerReachable, observedRole, topologyStructure } from '../../../core/model/topology';
import { distinctBy } from '../../../core/model/util/collections';
import { findBestSuccessor } from '../../failover/plan-failover';
import {
  isDataNode,
  needsImageChange,
  type RollingRestartChange,
  type SettingValues,
} from '../../servers/node-change';

/** The result of trying a change on temporary servers. */
export interface RestartTestResult {
  /** Whether the old image reads what the new one writes; undefined if the image stays, or nothing could be tried. */
  readonly canDowngrade: boolean | undefined;
  /** The consequences that the trials have shown. */
  readonly consequences: readonly Text[];
  /** The tests that were made, and their effects on the nodes. Only of interest before the change. */
  readonly trialRemarks?: readonly Text[];
  /** The values that a server reports for the changed directives; undefined if nothing could be tried yet. */
  readonly reportedSettings?: SettingValues;
}

/** Removes duplicates. Each shard and each step has its remarks, and many say the same. */
export const distinctTexts = (texts: readonly Text[]): Text[] => distinctBy(texts, render);

/** The nodes that may have to restart. A snapshot does not tell which ones have the configuration already. */
export const nodesToRestart = ({ nodes }: TopologySnapshot, change: RollingRestartChange): NodeSnapshot[] =>
  nodes.filter((node) => needsImageChange(node, change) || (change.config !== undefined && isDataNode(node)));

export const stoppedNodes = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter(({ container }) => container?.state === 'exited');

export const mastersWithoutReplicas = (topology: TopologySnapshot): NodeSnapshot[] =>
  topologyStructure(topology).shards.flatMap(({ master, replicas }) =>
    master && replicas.length === 0 ? [master] : [],
  );

export type RestartStep =
  | { readonly kind: 'restart'; readonly node: NodeSnapshot }
  | { readonly kind: 'failover'; readonly node: NodeSnapshot; readonly to: NodeSnapshot };

/**
 * The next step of a rolling restart. Replicas come first, because a new server reads what an old master sends, but not
 * the reverse. That also makes a master that was just failed over the next to restart.
 * @param pendingIds ids of the nodes that lack the change
 */
export function nextRestartStep(
  topology: TopologySnapshot,
  pendingIds: ReadonlySet<string>,
): RestartStep | undefined {
  const [node] = ['replica', 'master', 'sentinel'].flatMap((role) =>
    topology.nodes.filter((one) => pendingIds.has(one.id) && observedRole(one) === role),
  );
  if (!node) return undefined;
  const shard = topologyStructure(topology).shards.find(({ master }) => master?.id === node.id);
  const successor = shard && (findBestSuccessor(shard, topology)?.node ?? shard.replicas[0]);
  return successor ? { kind: 'failover', node, to: successor } : { kind: 'restart', node };
}

/**
 * Why no node may be taken away now; undefined if one may.
 * @param pendingIds ids of the nodes that lack the change. These may be unable to follow a master that has it
 */
export function whyRestartIsUnsafe(
  topology: TopologySnapshot,
  pendingIds: ReadonlySet<string>,
): string | undefined {
  const { shards } = topologyStructure(topology);
  const mayBeUnlinked = shards.flatMap(({ master, replicas }) =>
    master && !pendingIds.has(master.id) ? replicas.filter(({ id }) => pendingIds.has(id)) : [],
  );
  // A node that does not respond comes first: it is the cause of what the others report.
  for (const node of [...topology.nodes.filter((one) => !observedRole(one)), ...topology.nodes]) {
    const { name, pollResult, container } = node;
    if (pollResult.kind === 'unreachable') return `${name}: ${pollResult.cause}`;
    if (!observedRole(node)) return `${name}: ${container?.status}`;
    if (pollResult.kind !== 'data') continue;
    const { replication, cluster, server } = pollResult;
    if (server.isLoading) return `${name}: loading:1`;
    if (replication.role === 'replica' && replication.linkStatus === 'down' && !mayBeUnlinked.includes(node))
      return `${name}: master_link_status:down`;
    if (cluster?.state === 'fail') return `${name}: cluster_state:fail`;
    const unreachablePeer = cluster?.peers.find((peer) => peer.id !== cluster.myId && !isPeerReachable(peer));
    if (unreachablePeer) return `${name} does not reach ${unreachablePeer.ip}:${unreachablePeer.port}`;
  }
  if (shards.some(({ master }) => !master)) return 'a master is missing';
  if (topology.shape !== 'cluster' && shards.length > 1) return `${shards.length} masters`;
  const ports = topology.nodes.map(({ port }) => port);
  for (const { node, view } of allSentinelViews(topology)) {
    if (view.flags.join() !== 'master') return `${node}: ${view.flags.join()}`;
    const unreachablePeer = [...view.replicas, ...view.otherSentinels].find(
      ({ port, flags }) =>
        ports.includes(port) && (flags.includes('s_down') || flags.includes('disconnected')),
    );
    if (unreachablePeer) return `${node} does not reach ${unreachablePeer.ip}:${unreachablePeer.port}`;
  }
  return undefined;
}

/** The order of a rolling restart, and what clients will notice. */
export function describeRollingRestart(topology: TopologySnapshot, change: RollingRestartChange): Text[] {
  const pendingNodes = nodesToRestart(topology, change);
  const withoutReplicas = mastersWithoutReplicas(topology);
  const masters = pendingNodes.filter((node) => observedRole(node) === 'master');
  const stoppedNames = joinNames(stoppedNodes(topology));
  const replicaNames = joinNames(pendingNodes.filter((node) => isDataNode(node) && !masters.includes(node)));
  const failoverNames = joinNames(masters.filter((node) => !withoutReplicas.includes(node)));
  const loneMasterNames = joinNames(masters.filter((node) => withoutReplicas.includes(node)));
  const sentinelNames = joinNames(pendingNodes.filter((node) => !isDataNode(node)));
  return [
    stoppedNames && text('Stopped nodes are started first: {0}.', stoppedNames),
    replicaNames &&
      text('Replicas restart one at a time, and their clients have to reconnect: {0}.', replicaNames),
    failoverNames &&
      text(
        'Masters fail over, then restart as replicas: {0}. Writes pause briefly, and clients have to find the new master.',
        failoverNames,
      ),
    loneMasterNames &&
      text(
        'Masters without a replica keep their data, but are unavailable while they restart: {0}.',
        loneMasterNames,
      ),
    sentinelNames && text('Sentinels restart one at a time: {0}.', sentinelNames),
  ].filter((line) => line !== '');
}
