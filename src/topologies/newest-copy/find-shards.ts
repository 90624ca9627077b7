import { readContainerFile } from '../../core/docker/files/files';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import { isRunningOrPaused } from '../../core/model/node-presence';
import { parseClusterNodes } from '../../core/model/parse/cluster-nodes';
import { majorityChoice } from '../../core/model/sizes';
import { includesSlot } from '../../core/model/slot-ranges';
import type { ClusterPeer, ClusterView, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import {
  findNodeAt,
  masterChosenBySentinels,
  masterOf,
  otherNodesInContainer,
  requireContainer,
} from '../../core/model/topology';
import type { ServerAndContainerAccess, TopologyReader } from '../../core/monitor/monitor-interfaces';
import { masterReportedBySentinels } from '../nodes/master-status';
import { shardOfNode } from '../nodes/shard-roles';
import { awaitAllThenThrow } from '../nodes/wait';

/** The data nodes of a shard that have containers. */
export interface ShardNodes {
  readonly nodes: readonly NodeSnapshot[];
  /** The id of the master according to the sentinels or the cluster. */
  readonly reportedMasterId: string | undefined;
}

const dataNodesWithContainers = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter(({ intendedRole: intended, container }) => intended !== 'sentinel' && container);

/** Ids of all servers in the containers of these nodes. */
export function nodeIdsInSameContainers({ store }: TopologyReader, nodes: readonly NodeSnapshot[]): string[] {
  const containerIds = new Set(nodes.flatMap(({ container }) => container?.id ?? []));
  return store.topologies.flatMap((topology) =>
    topology.nodes.flatMap(({ id, container }) => (container && containerIds.has(container.id) ? [id] : [])),
  );
}

/** The shards of some nodes, according to the servers that respond. */
export function shardsContainingNodes(topology: TopologySnapshot, nodeIds: readonly string[]): ShardNodes[] {
  const allNodes = dataNodesWithContainers(topology);
  const selectedNodes = allNodes.filter(({ id }) => nodeIds.includes(id));
  if (topology.shape !== 'cluster') {
    const namedMasterId = (masterChosenBySentinels(topology) ?? masterReportedBySentinels(topology))?.id;
    return selectedNodes.length > 0 ? [{ nodes: allNodes, reportedMasterId: namedMasterId }] : [];
  }
  const shards = new Map(
    selectedNodes.flatMap(({ id }) => shardOfNode(topology, id) ?? []).map((shard) => [shard.key, shard]),
  );
  return [...shards.values()].map(({ master, replicas }) => ({
    nodes: allNodes.filter((node) => node === master || replicas.includes(node)),
    reportedMasterId: (master ?? replicas.flatMap((node) => masterOf(node, topology) ?? [])[0])?.id,
  }));
}

/** All shards, also according to the files of stopped sentinels and cluster nodes. @throws Failure */
export async function findShards(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
): Promise<ShardNodes[]> {
  const nodes = dataNodesWithContainers(topology);
  if (topology.shape === 'cluster') return findClusterShards(monitor, topology, nodes);
  const namedMaster =
    masterChosenBySentinels(topology) ??
    masterReportedBySentinels(topology) ??
    (await findMasterInSentinelFiles(monitor, topology));
  return [{ nodes, reportedMasterId: namedMaster?.id }];
}

async function findMasterInSentinelFiles(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
): Promise<NodeSnapshot | undefined> {
  const engine = await monitor.connect();
  const sentinels = topology.nodes.filter(
    ({ intendedRole: intended, container }) => intended === 'sentinel' && container,
  );
  const startups = await awaitAllThenThrow(
    sentinels.map((node) => readServerStartup(engine, requireContainer(node).id)),
  );
  const namedMasters = startups.map(
    ({ monitoredMasters: monitors }) =>
      monitors.flatMap(({ ip, port }) => findNodeAt(topology, ip, port) ?? [])[0],
  );
  return majorityChoice(namedMasters);
}

/** Labels keep the shard that a node was created for, and a stopped node may have missed a failover. So slots decide. */
async function findClusterShards(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  nodes: readonly NodeSnapshot[],
): Promise<ShardNodes[]> {
  const views = await awaitAllThenThrow(
    nodes.map(async (node) => (await readClusterViewOrFile(monitor, topology, node))?.peers ?? []),
  );
  const peersWithSlots = views
    .flat()
    .filter(({ slots }) => slots.length > 0)
    .sort((a, b) => b.configEpoch - a.configEpoch);
  const currentSlotOwnerOf = (peer: ClusterPeer | undefined): string | undefined => {
    const latestClaim = peersWithSlots.find(({ id }) => id === peer?.id);
    const owners = (latestClaim?.slots ?? [])
      .flat()
      .map((slot) => peersWithSlots.find(({ slots }) => includesSlot(slots, slot))?.id);
    return owners.length === 0 || owners.includes(peer?.id) ? peer?.id : owners[0];
  };
  const selfEntries = views.map((peers) => peers.find(({ flags }) => flags.includes('myself')));
  const masterIds = selfEntries.map((self, i) =>
    currentSlotOwnerOf(views[i]?.find(({ id }) => id === (self?.masterId ?? self?.id))),
  );
  return [...new Set(masterIds)]
    .filter((master) => master !== undefined)
    .map((master) => ({
      nodes: nodes.filter((_, i) => masterIds[i] === master),
      reportedMasterId: nodes.find((_, i) => selfEntries[i]?.id === master)?.id ?? master,
    }));
}

/** A cluster node's view from its last reply, or else from its nodes.conf. @throws Failure */
export async function readClusterViewOrFile(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  node: NodeSnapshot,
): Promise<Pick<ClusterView, 'peers' | 'open'> | undefined> {
  if (isRunningOrPaused(node) && node.pollResult.kind === 'data') return node.pollResult.cluster;
  if (otherNodesInContainer(node, topology.nodes).length > 0) return undefined;
  const engine = await monitor.connect();
  const { id } = requireContainer(node);
  const { clusterConfigFile: clusterFile = '/data/nodes.conf' } = await readServerStartup(engine, id);
  const file = (await readContainerFile(engine, id, clusterFile))?.toString() ?? '';
  return parseClusterNodes(file.replace(/^vars .*/m, ''));
}

export const topologiesContainingNodes = (
  { store }: TopologyReader,
  ids: readonly string[],
): TopologySnapshot[] => store.topologies.filter(({ nodes }) => nodes.some(({ id }) => ids.includes(id)));
