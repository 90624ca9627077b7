import { hostOf, isLocalhost, isNodeAtAddress } from './addresses/addresses';
import {
  claimedSlotsOf,
  clusterPeersOf,
  clusterViewOf,
  isMasterAccordingToPeers,
  myselfEntryOf,
  peersById,
} from './cluster-facts';
import { Failure } from './failure';
import { findNodesByName, UnresolvedNodeName } from './node-names';
import { isPeerReachable, serversInSentinelView } from './poll-results/peer-reports';
import type {
  ConnectedReplica,
  ContainerFacts,
  ContainerNode,
  MasterFacts,
  NodeSnapshot,
  ReplicaFacts,
  SentinelReplica,
  SentinelView,
  TopologySnapshot,
} from './snapshot';
import { isReadOnly } from './sources';
import { text } from './text';
import { userActionTitle } from './user-actions';
import { getOrCreate, memoizeByObject, onlyItem } from './util/collections';

export { hostOf, isNodeAtAddress, isPeerReachable };

/** A master and the replicas under it. `master` is undefined when none of its nodes answers as master. */
export interface Shard {
  readonly key: string;
  readonly master: NodeSnapshot | undefined;
  readonly replicas: readonly NodeSnapshot[];
}

export interface TopologyStructure {
  readonly shards: readonly Shard[];
  readonly sentinels: readonly NodeSnapshot[];
}

/**
 * The role a node reported in the last round; undefined if it did not answer. Its last known role is never shown as
 * current.
 */
export function observedRole(node: NodeSnapshot): 'master' | 'replica' | 'sentinel' | undefined {
  return node.pollResult.kind === 'sentinel' ? 'sentinel' : replicationOf(node)?.role;
}

/** What a data node reported about its replication in the last round. */
export const replicationOf = ({ pollResult }: NodeSnapshot): MasterFacts | ReplicaFacts | undefined =>
  pollResult.kind === 'data' ? pollResult.replication : undefined;

/** How many keys a node reported in the last round; 0 if it did not answer. */
export const keyCountOf = ({ pollResult }: NodeSnapshot): number =>
  pollResult.kind === 'data' ? pollResult.server.keyCount : 0;

/** Bytes of the replication stream that a node has applied; 0 if it did not answer. */
export const replicationOffsetOf = (node: NodeSnapshot): number => replicationOf(node)?.offset ?? 0;

export const dataNodes = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter(({ intendedRole: intended }) => intended !== 'sentinel');

/** A shard's nodes, master first. */
export const shardNodesOf = ({ master, replicas }: Shard): readonly NodeSnapshot[] =>
  master ? [master, ...replicas] : replicas;

export const hasContainer = (node: NodeSnapshot): node is ContainerNode => node.container !== undefined;

/** The container of a node, for work that needs one. @throws Failure */
export function requireContainer({
  name,
  container,
}: Pick<NodeSnapshot, 'name' | 'container'>): ContainerFacts {
  if (container) return container;
  throw new Failure(text('{0} has no container on this engine', name), {
    next: text('Do this on the machine where that node’s server runs.'),
  });
}

/** The `ip:port` at which other nodes reach it; undefined if it has no address now and no other node has named one. */
export function nodeAddressOf(node: NodeSnapshot): string | undefined {
  const host = hostOf(node);
  return host ? `${host}:${node.port}` : node.container && node.otherAddresses?.[0];
}

/**
 * The other servers in a node's container. Servers are compared by port, because a sentinel that monitors two
 * topologies appears in both.
 * @param allNodes the nodes of all topologies
 */
export const otherNodesInContainer = (
  { container, port }: NodeSnapshot,
  allNodes: readonly NodeSnapshot[],
): readonly NodeSnapshot[] =>
  allNodes.filter((other) => container && other.container?.id === container.id && other.port !== port);

/** The node at an address of the topology's network. Use only where servers report nothing better than addresses. */
export function findNodeAt(snapshot: TopologySnapshot, ip: string, port: number): NodeSnapshot | undefined {
  return snapshot.nodes.find((n) => isNodeAtAddress(n, ip, port)) ?? findCutOffNodeByPort(snapshot, port);
}

/** The name of the node at an address, or the address if there is none. */
export const nodeNameAt = (snapshot: TopologySnapshot, ip: string, port: number): string =>
  findNodeAt(snapshot, ip, port)?.name ?? `${ip}:${port}`;

/** A container that is cut off has lost its address. Its port still tells which node others mean, if only one has it. */
function findCutOffNodeByPort({ nodes }: TopologySnapshot, port: number): NodeSnapshot | undefined {
  return onlyItem(nodes.filter((n) => n.port === port && n.container?.disconnectedFromNetwork !== undefined));
}

/** The node that a replica says it replicates: by node id in a cluster, otherwise by address. */
export function masterOf(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  if (node.pollResult.kind !== 'data' || node.pollResult.replication.role !== 'replica') return undefined;
  const { cluster } = node.pollResult;
  const masterId = myselfEntryOf(node)?.masterId;
  if (cluster && masterId !== undefined) {
    // A node that does not answer cannot tell us its id, but the replica knows its address.
    const masterPeer = peersById(cluster).get(masterId);
    return (
      nodesByClusterId(snapshot).get(masterId) ??
      (masterPeer && findNodeAt(snapshot, masterPeer.ip, masterPeer.port))
    );
  }
  const { masterHost, masterPort } = node.pollResult.replication;
  // A loopback address leads to another server in each container.
  if (isLocalhost(masterHost) && isNodeAtAddress(node, masterHost, masterPort)) return node;
  return findNodeAt(snapshot, masterHost, masterPort);
}

/** Responding nodes by cluster node id. */
const nodesByClusterId = memoizeByObject(({ nodes }: TopologySnapshot): ReadonlyMap<string, NodeSnapshot> => {
  const nodesById = new Map<string, NodeSnapshot>();
  for (const node of nodes) {
    const id = clusterViewOf(node)?.myId;
    if (id !== undefined && !nodesById.has(id)) nodesById.set(id, node);
  }
  return nodesById;
});

/** A shard's master, even if it is outside this engine; undefined if none is up. */
export const shardMasterOf = (
  { master, replicas }: Shard,
  snapshot: TopologySnapshot,
): NodeSnapshot | undefined => master ?? replicas.find((n) => isMasterAccordingToPeers(n, snapshot));

/** The entry for a replica in its master's INFO; undefined if the master does not answer or does not list it. */
export function replicaEntryOnMaster(
  node: NodeSnapshot,
  snapshot: TopologySnapshot,
): ConnectedReplica | undefined {
  const master = masterOf(node, snapshot);
  if (master?.pollResult.kind !== 'data' || master.pollResult.replication.role !== 'master') return undefined;
  return master.pollResult.replication.replicas.find((r) => isNodeAtAddress(node, r.ip, r.port));
}

/**
 * How far a replica is behind its master, in bytes. The replica's own position is the larger of what it acknowledged to
 * the master and what it reported itself: acknowledgments arrive once a second, so going by them alone would show a
 * healthy replica up to a second of writes behind.
 */
export function lagBytes(node: NodeSnapshot, snapshot: TopologySnapshot): number | undefined {
  const master = masterOf(node, snapshot);
  const entry = replicaEntryOnMaster(node, snapshot);
  return (
    master &&
    entry &&
    Math.max(0, replicationOffsetOf(master) - Math.max(entry.offset, replicationOffsetOf(node)))
  );
}

/** The responding master at the top of a node's chain of replicas, or the node itself if it is one. */
export function rootMaster(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  let current: NodeSnapshot | undefined = node;
  for (let hops = 0; current && hops < snapshot.nodes.length; hops++) {
    if (observedRole(current) === 'master') return current;
    current = masterOf(current, snapshot);
  }
  return undefined;
}

/**
 * The master that a silent node follows according to the other nodes. Its labels cannot say: they keep
 * the shard the node was created for, even after it moved to another.
 */
function masterReportedByPeers(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  const { nodes } = snapshot;
  if (node.pollResult.kind === 'data') return undefined;
  const upstreamNode =
    node.pollResult.kind === 'notAsked' &&
    nodes.find((other) =>
      replicationOf(other)?.replicas?.some(({ ip, port }) => isNodeAtAddress(node, ip, port)),
    );
  if (upstreamNode) return rootMaster(upstreamNode, snapshot);
  for (const reporter of nodes) {
    const masterId = clusterPeersOf(reporter).find((p) =>
      node.container?.disconnectedFromNetwork === undefined
        ? isNodeAtAddress(node, p.ip, p.port)
        : findNodeAt(snapshot, p.ip, p.port) === node,
    )?.masterId;
    const master = masterId && nodesByClusterId(snapshot).get(masterId);
    if (master) return master;
  }
  return undefined;
}

/** The responding master that most sentinels send clients to, or that their leader has just promoted. */
export function masterChosenBySentinels(snapshot: TopologySnapshot): NodeSnapshot | undefined {
  const views = snapshot.nodes.flatMap((node) => sentinelViewsOf(node).slice(0, 1));
  const masters = mastersOf(snapshot);
  const promoted = views.flatMap((view) => promotedReplicaIn(view) ?? []);
  return (
    masters.find((node) => promoted.some(({ ip, port }) => isNodeAtAddress(node, ip, port))) ??
    masters.find(
      (node) =>
        views.filter((view) => isNodeAtAddress(node, view.masterIp, view.masterPort)).length * 2 >
        views.length,
    )
  );
}

/**
 * The master that clients should use even if other nodes claim to be master too: that of the sentinels, or else the
 * only one with replicas. Undefined in a cluster, and if nothing decides between them.
 */
export function authoritativeMaster(snapshot: TopologySnapshot): NodeSnapshot | undefined {
  if (snapshot.shape === 'cluster') return undefined;
  const masters = mastersOf(snapshot);
  if (masters.length < 2) return masters[0];
  const mastersWithReplicas = masters.filter((master) => replicationOf(master)?.replicas?.length);
  return masterChosenBySentinels(snapshot) ?? onlyItem(mastersWithReplicas);
}

export const byShardAndIndex = (a: NodeSnapshot, b: NodeSnapshot): number =>
  (a.shard ?? 0) - (b.shard ?? 0) || a.index - b.index;

/**
 * Groups replicas under the master they report. A node that does not answer goes where the rest of its cluster places
 * it, otherwise with the nodes of the shard it was created for. The order follows creation, not current roles, so nodes
 * keep their position after a failover. Of rival masters, the authoritative one comes first.
 */
export function topologyStructure(snapshot: TopologySnapshot): TopologyStructure {
  const sentinels = sentinelNodes(snapshot).sort(byShardAndIndex);
  const sortedDataNodes = dataNodes(snapshot).sort(byShardAndIndex);
  const replicasByMaster = new Map<NodeSnapshot, NodeSnapshot[]>();
  // Operations need a master that answers, and none runs on a read-only source.
  const trustsPeers = isReadOnly(snapshot);
  for (const node of sortedDataNodes)
    if (observedRole(node) === 'master' || (trustsPeers && isMasterAccordingToPeers(node, snapshot)))
      replicasByMaster.set(node, []);
  const unassigned = sortedDataNodes.filter((node) => {
    if (replicasByMaster.has(node)) return false;
    const root = rootMaster(node, snapshot) ?? masterReportedByPeers(node, snapshot);
    if (root && replicasByMaster.has(root)) replicasByMaster.get(root)?.push(node);
    return !root || !replicasByMaster.has(root);
  });
  const masterlessNodesByShard = new Map<number, NodeSnapshot[]>();
  for (const node of unassigned) {
    const shardEntry = [...replicasByMaster]
      .filter(([m]) => m.shard === node.shard)
      .sort((a, b) => b[1].length - a[1].length)[0];
    if (shardEntry) shardEntry[1].push(node);
    else getOrCreate(masterlessNodesByShard, node.shard ?? 0, () => []).push(node);
  }
  const authoritative = replicasByMaster.size > 1 ? authoritativeMaster(snapshot) : undefined;
  const shards = [
    ...[...replicasByMaster].map(([master, replicas]) => ({
      key: master.id,
      master,
      replicas: replicas.sort(byShardAndIndex),
      place:
        master === authoritative
          ? -1
          : Math.min(...[master, ...replicas].map((n) => (n.shard ?? 0) * 10_000 + n.index)),
    })),
    ...[...masterlessNodesByShard].map(([shard, replicas]) => ({
      key: `${snapshot.id}/shard-${shard}`,
      master: undefined,
      replicas,
      place: shard * 10_000 + (replicas[0]?.index ?? 0),
    })),
  ].sort((a, b) => a.place - b.place);
  return { shards, sentinels };
}

/** The responding masters that serve slots. A majority of them elects the replica that replaces one. */
export const slotOwningMasters = (snapshot: TopologySnapshot): NodeSnapshot[] =>
  mastersOf(snapshot).filter((node) => claimedSlotsOf(node).length > 0);

/**
 * Finds a node by a name or id that a user typed. A misspelled name must never act on another node.
 * @throws Failure that lists the nodes there are
 */
export function findNodeByName(
  { id, nodes, missingParts: missing }: TopologySnapshot,
  name: string,
): NodeSnapshot {
  const matches = findNodesByName(nodes, name);
  const [match, secondMatch] = matches;
  if (match && !secondMatch) return match;
  const removed = missing?.nodes.find((node) =>
    [node.name, node.id, node.leftoverVolume.containerName].includes(name),
  );
  if (removed)
    throw new Failure(text('The container {0} was removed', removed.leftoverVolume.containerName), {
      next: text('Use {0}.', userActionTitle('startAll')),
      remedies: ['startTopology'],
      remedyTargetId: id,
    });
  throw new UnresolvedNodeName(name, matches, nodes);
}

type SpecAndNodes = Pick<TopologySnapshot, 'spec' | 'nodes'>;

/** Whether clients must use TLS to talk to a topology's servers. */
export const usesTls = ({ spec, nodes }: SpecAndNodes): boolean =>
  spec?.tls === true || nodes.some((node) => node.tls !== undefined);

/** Whether its servers also require a certificate from clients. Those we create never do. */
export const requiresClientCertificates = ({ nodes }: Pick<SpecAndNodes, 'nodes'>): boolean =>
  nodes.some((node) => node.tls === 'mutual');

/** Whether a topology has the nodes that the user asked for here. Having few of them is then no fault. */
export const hasUserChosenNodeCounts = ({ origin, manualMode: manual }: TopologySnapshot): boolean =>
  origin === 'created' && manual === undefined;

/** Whether the user gave a cluster's master no replica, or removed the last one. */
export const hasNoReplicaByChoice = (master: NodeSnapshot, snapshot: TopologySnapshot): boolean =>
  hasUserChosenNodeCounts(snapshot) &&
  !snapshot.nodes.some(({ id, shard }) => shard === master.shard && id !== master.id);

/** The only node that answers as master; undefined if there is none or several. */
export const onlyMaster = (snapshot: TopologySnapshot): NodeSnapshot | undefined =>
  onlyItem(mastersOf(snapshot));

export const mastersOf = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter((node) => observedRole(node) === 'master');

export const runIdOf = ({ pollResult }: NodeSnapshot): string | undefined =>
  'server' in pollResult ? pollResult.server.runId : undefined;

/** Whether the node refuses us for lack of the right password. */
export const refusesOurPassword = ({ pollResult }: Pick<NodeSnapshot, 'pollResult'>): boolean =>
  pollResult.kind === 'unreachable' && pollResult.reason === 'auth';

/** The addresses that a node has for the other nodes of its topology. */
export function peerAddressesOf({
  pollResult,
}: NodeSnapshot): readonly { readonly ip: string; readonly port: number }[] {
  if (pollResult.kind === 'sentinel') return pollResult.masterViews.flatMap(serversInSentinelView);
  if (pollResult.kind !== 'data') return [];
  const { cluster, replication } = pollResult;
  if (cluster) return cluster.peers.filter(({ id }) => id !== cluster.myId);
  return replication.role === 'master'
    ? replication.replicas
    : [{ ip: replication.masterHost, port: replication.masterPort }];
}

export function promotedNodeInSentinelView(
  view: SentinelView | undefined,
  topology: TopologySnapshot,
): NodeSnapshot | undefined {
  const replica = promotedReplicaIn(view);
  return replica && findNodeAt(topology, replica.ip, replica.port);
}

/** Where a sentinel sends clients. The leader of a failover names the promoted replica before it lists that as the master. */
export const masterInSentinelView = (
  view: SentinelView,
  topology: TopologySnapshot,
): NodeSnapshot | undefined =>
  view.failoverState === 'reconf_slaves'
    ? promotedNodeInSentinelView(view, topology)
    : findNodeAt(topology, view.masterIp, view.masterPort);

/** The nodes that are meant to be sentinels, whether they respond or not. */
export const sentinelNodes = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter(({ intendedRole: intended }) => intended === 'sentinel');

export const sentinelViewsOf = ({ pollResult }: NodeSnapshot): readonly SentinelView[] =>
  pollResult.kind === 'sentinel' ? pollResult.masterViews : [];

/** The replica that a sentinel has chosen in its failover. */
export const promotedReplicaIn = (view: SentinelView | undefined): SentinelReplica | undefined =>
  view?.replicas.find(({ flags }) => flags.includes('promoted'));
