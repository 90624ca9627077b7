import { hostOf, isAt, isLocalhost } from './addresses/addresses';
import { isReached, serversIn } from './answers/peer-reports';
import { clusterOf, isMasterElsewhere, ownSlots, peersById, peersOf, selfPeer } from './cluster-facts';
import { Failure } from './failure';
import { nodesNamed, UnclearNode } from './node-names';
import type {
  ContainerFacts,
  ContainerNode,
  MasterFacts,
  NodeSnapshot,
  ReplicaFacts,
  ReplicaSeen,
  SentinelReplica,
  SentinelView,
  TopologySnapshot,
} from './snapshot';
import { isReadOnly } from './sources';
import { text } from './text';
import { userAction } from './user-actions';
import { getOrCreate, oncePer, only } from './util/collections';

export { hostOf, isAt, isReached };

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
  return node.answer.kind === 'sentinel' ? 'sentinel' : replicationOf(node)?.role;
}

/** What a data node reported about its replication in the last round. */
export const replicationOf = ({ answer }: NodeSnapshot): MasterFacts | ReplicaFacts | undefined =>
  answer.kind === 'data' ? answer.replication : undefined;

/** How many keys a node reported in the last round; 0 if it did not answer. */
export const keysOf = ({ answer }: NodeSnapshot): number => (answer.kind === 'data' ? answer.server.keys : 0);

/** Bytes of the replication stream that a node has applied; 0 if it did not answer. */
export const offsetOf = (node: NodeSnapshot): number => replicationOf(node)?.offset ?? 0;

export const dataNodes = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter(({ intended }) => intended !== 'sentinel');

/** A shard's nodes, master first. */
export const membersOf = ({ master, replicas }: Shard): readonly NodeSnapshot[] =>
  master ? [master, ...replicas] : replicas;

export const hasContainer = (node: NodeSnapshot): node is ContainerNode => node.container !== undefined;

/** The container of a node, for work that needs one. @throws Failure */
export function containerOf({ name, container }: Pick<NodeSnapshot, 'name' | 'container'>): ContainerFacts {
  if (container) return container;
  throw new Failure(text('{0} has no container on this engine', name), {
    next: text('Do this on the machine where that node’s server runs.'),
  });
}

/** The `ip:port` at which other nodes reach it; undefined if it has no address now and no other node has named one. */
export function addressOf(node: NodeSnapshot): string | undefined {
  const host = hostOf(node);
  return host ? `${host}:${node.port}` : node.container && node.addresses?.[0];
}

/**
 * The other servers in a node's container. Servers are compared by port, because a sentinel that monitors two topologies
 * appears in both.
 * @param all the nodes of all topologies
 */
export const serversBeside = (
  { container, port }: NodeSnapshot,
  all: readonly NodeSnapshot[],
): readonly NodeSnapshot[] =>
  all.filter((other) => container && other.container?.id === container.id && other.port !== port);

/** The node at an address of the topology's network. Use only where servers report nothing better than addresses. */
export function nodeAt(snapshot: TopologySnapshot, ip: string, port: number): NodeSnapshot | undefined {
  return snapshot.nodes.find((n) => isAt(n, ip, port)) ?? cutOffAt(snapshot, port);
}

/** The name of that node, or the address if there is none. */
export const nameAt = (snapshot: TopologySnapshot, ip: string, port: number): string =>
  nodeAt(snapshot, ip, port)?.name ?? `${ip}:${port}`;

/** A container that is cut off has lost its address. Its port still tells which node others mean, if only one has it. */
function cutOffAt({ nodes }: TopologySnapshot, port: number): NodeSnapshot | undefined {
  return only(nodes.filter((n) => n.port === port && n.container?.cutOffFrom !== undefined));
}

/** The node that a replica says it replicates: by node id in a cluster, otherwise by address. */
export function masterOf(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  if (node.answer.kind !== 'data' || node.answer.replication.role !== 'replica') return undefined;
  const { cluster } = node.answer;
  const masterId = selfPeer(node)?.masterId;
  if (cluster && masterId !== undefined) {
    // A node that does not answer cannot tell us its id, but the replica knows its address.
    const at = peersById(cluster).get(masterId);
    return byClusterId(snapshot).get(masterId) ?? (at && nodeAt(snapshot, at.ip, at.port));
  }
  const { masterHost, masterPort } = node.answer.replication;
  // A loopback address leads to another server in each container.
  if (isLocalhost(masterHost) && isAt(node, masterHost, masterPort)) return node;
  return nodeAt(snapshot, masterHost, masterPort);
}

/** Responding nodes by cluster node id. */
const byClusterId = oncePer(({ nodes }: TopologySnapshot): ReadonlyMap<string, NodeSnapshot> => {
  const found = new Map<string, NodeSnapshot>();
  for (const node of nodes) {
    const id = clusterOf(node)?.myId;
    if (id !== undefined && !found.has(id)) found.set(id, node);
  }
  return found;
});

/** A shard's master, even if it is outside this engine; undefined if none is up. */
export const leaderOf = ({ master, replicas }: Shard, snapshot: TopologySnapshot): NodeSnapshot | undefined =>
  master ?? replicas.find((n) => isMasterElsewhere(n, snapshot));

/** How a replica's master sees it; undefined if the master does not answer or does not list it. */
export function seenByMaster(node: NodeSnapshot, snapshot: TopologySnapshot): ReplicaSeen | undefined {
  const master = masterOf(node, snapshot);
  if (master?.answer.kind !== 'data' || master.answer.replication.role !== 'master') return undefined;
  return master.answer.replication.replicas.find((r) => isAt(node, r.ip, r.port));
}

/**
 * How far a replica is behind its master, in bytes. The replica's own position is the larger of what it acknowledged to
 * the master and what it reported itself: acknowledgments arrive once a second, so going by them alone would show a
 * healthy replica up to a second of writes behind.
 */
export function lagBytes(node: NodeSnapshot, snapshot: TopologySnapshot): number | undefined {
  const master = masterOf(node, snapshot);
  const seen = seenByMaster(node, snapshot);
  return master && seen && Math.max(0, offsetOf(master) - Math.max(seen.offset, offsetOf(node)));
}

/** The responding master at the top of a node's chain of replicas, or the node itself if it is one. */
export function rootMaster(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  let at: NodeSnapshot | undefined = node;
  for (let hops = 0; at && hops < snapshot.nodes.length; hops++) {
    if (observedRole(at) === 'master') return at;
    at = masterOf(at, snapshot);
  }
  return undefined;
}

/**
 * The master that a silent node follows according to the other nodes. Its labels cannot say: they keep
 * the shard the node was created for, even after it moved to another.
 */
function reportedMaster(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  const { nodes } = snapshot;
  if (node.answer.kind === 'data') return undefined;
  const listing =
    node.answer.kind === 'notAsked' &&
    nodes.find((other) => replicationOf(other)?.replicas?.some(({ ip, port }) => isAt(node, ip, port)));
  if (listing) return rootMaster(listing, snapshot);
  for (const other of nodes) {
    const masterId = peersOf(other).find((p) =>
      node.container?.cutOffFrom === undefined
        ? isAt(node, p.ip, p.port)
        : nodeAt(snapshot, p.ip, p.port) === node,
    )?.masterId;
    const master = masterId && byClusterId(snapshot).get(masterId);
    if (master) return master;
  }
  return undefined;
}

/** The responding master that most sentinels send clients to, or that their leader has just promoted. */
export function sentinelsMaster(snapshot: TopologySnapshot): NodeSnapshot | undefined {
  const views = snapshot.nodes.flatMap((node) => viewsOf(node).slice(0, 1));
  const masters = mastersOf(snapshot);
  const promoted = views.flatMap((view) => chosenIn(view) ?? []);
  return (
    masters.find((node) => promoted.some(({ ip, port }) => isAt(node, ip, port))) ??
    masters.find(
      (node) => views.filter((view) => isAt(node, view.masterIp, view.masterPort)).length * 2 > views.length,
    )
  );
}

/**
 * The master that clients should use even if other nodes claim to be master too: that of the sentinels, or else the
 * only one with replicas. Undefined in a cluster, and if nothing decides between them.
 */
export function rightfulMaster(snapshot: TopologySnapshot): NodeSnapshot | undefined {
  if (snapshot.shape === 'cluster') return undefined;
  const masters = mastersOf(snapshot);
  if (masters.length < 2) return masters[0];
  const followed = masters.filter((master) => replicationOf(master)?.replicas?.length);
  return sentinelsMaster(snapshot) ?? only(followed);
}

const byPlace = (a: NodeSnapshot, b: NodeSnapshot) => (a.shard ?? 0) - (b.shard ?? 0) || a.index - b.index;

/**
 * Groups replicas under the master they report. A node that does not answer goes where the rest of its cluster places
 * it, otherwise with the nodes of the shard it was created for. The order follows creation, not current roles, so nodes
 * keep their position after a failover. Of rival masters, the rightful one comes first.
 */
export function topologyStructure(snapshot: TopologySnapshot): TopologyStructure {
  const sentinels = sentinelNodes(snapshot).sort(byPlace);
  const data = dataNodes(snapshot).sort(byPlace);
  const beneath = new Map<NodeSnapshot, NodeSnapshot[]>();
  // Operations need a master that answers, and none runs on a read-only source.
  const trustsPeers = isReadOnly(snapshot);
  for (const n of data)
    if (observedRole(n) === 'master' || (trustsPeers && isMasterElsewhere(n, snapshot))) beneath.set(n, []);
  const homeless = data.filter((n) => {
    if (beneath.has(n)) return false;
    const root = rootMaster(n, snapshot) ?? reportedMaster(n, snapshot);
    if (root && beneath.has(root)) beneath.get(root)?.push(n);
    return !root || !beneath.has(root);
  });
  const masterless = new Map<number, NodeSnapshot[]>();
  for (const n of homeless) {
    const family = [...beneath]
      .filter(([m]) => m.shard === n.shard)
      .sort((a, b) => b[1].length - a[1].length)[0];
    if (family) family[1].push(n);
    else getOrCreate(masterless, n.shard ?? 0, () => []).push(n);
  }
  const rightful = beneath.size > 1 ? rightfulMaster(snapshot) : undefined;
  const shards = [
    ...[...beneath].map(([master, replicas]) => ({
      key: master.id,
      master,
      replicas: replicas.sort(byPlace),
      place:
        master === rightful
          ? -1
          : Math.min(...[master, ...replicas].map((n) => (n.shard ?? 0) * 10_000 + n.index)),
    })),
    ...[...masterless].map(([shard, replicas]) => ({
      key: `${snapshot.id}/shard-${shard}`,
      master: undefined,
      replicas,
      place: shard * 10_000 + (replicas[0]?.index ?? 0),
    })),
  ].sort((a, b) => a.place - b.place);
  return { shards, sentinels };
}

/** The responding masters that serve slots. A majority of them elects the replica that replaces one. */
export const votingMasters = (snapshot: TopologySnapshot): NodeSnapshot[] =>
  mastersOf(snapshot).filter((node) => ownSlots(node).length > 0);

/**
 * Finds a node by a name or id that a user typed. A misspelled name must never act on another node.
 * @throws Failure that lists the nodes there are
 */
export function findNodeByName({ id, nodes, missing }: TopologySnapshot, name: string): NodeSnapshot {
  const matches = nodesNamed(nodes, name);
  const [found, another] = matches;
  if (found && !another) return found;
  const removed = missing?.nodes.find((node) =>
    [node.name, node.id, node.remains.containerName].includes(name),
  );
  if (removed)
    throw new Failure(text('The container {0} was removed', removed.remains.containerName), {
      next: text('Use {0}.', userAction('startAll')),
      remedies: ['startTopology'],
      about: id,
    });
  throw new UnclearNode(name, matches, nodes);
}

type SpecAndNodes = Pick<TopologySnapshot, 'spec' | 'nodes'>;

/** Whether clients must use TLS to talk to a topology's servers. */
export const usesTls = ({ spec, nodes }: SpecAndNodes): boolean =>
  spec?.tls === true || nodes.some((node) => node.tls !== undefined);

/** Whether its servers also require a certificate from clients. Those we create never do. */
export const requiresClientCertificates = ({ nodes }: Pick<SpecAndNodes, 'nodes'>): boolean =>
  nodes.some((node) => node.tls === 'mutual');

/** Whether a topology has the nodes that the user asked for here. Having few of them is then no fault. */
export const hasChosenNodes = ({ origin, exercise }: TopologySnapshot): boolean =>
  origin === 'created' && exercise === undefined;

/** Whether the user gave a cluster's master no replica, or removed the last one. */
export const isAloneByChoice = (master: NodeSnapshot, snapshot: TopologySnapshot): boolean =>
  hasChosenNodes(snapshot) &&
  !snapshot.nodes.some(({ id, shard }) => shard === master.shard && id !== master.id);

/** The only node that answers as master; undefined if there is none or several. */
export const onlyMaster = (snapshot: TopologySnapshot): NodeSnapshot | undefined => only(mastersOf(snapshot));

export const mastersOf = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter((node) => observedRole(node) === 'master');

export const runIdOf = ({ answer }: NodeSnapshot): string | undefined =>
  'server' in answer ? answer.server.runId : undefined;

/** Whether the node refuses us for lack of the right password. */
export const isLocked = ({ answer }: Pick<NodeSnapshot, 'answer'>): boolean =>
  answer.kind === 'unreachable' && answer.reason === 'auth';

/** Where a node looks for the other nodes of its topology. */
export function othersKnownTo({
  answer,
}: NodeSnapshot): readonly { readonly ip: string; readonly port: number }[] {
  if (answer.kind === 'sentinel') return answer.views.flatMap(serversIn);
  if (answer.kind !== 'data') return [];
  const { cluster, replication } = answer;
  if (cluster) return cluster.peers.filter(({ id }) => id !== cluster.myId);
  return replication.role === 'master'
    ? replication.replicas
    : [{ ip: replication.masterHost, port: replication.masterPort }];
}

export function promotedIn(
  view: SentinelView | undefined,
  topology: TopologySnapshot,
): NodeSnapshot | undefined {
  const chosen = chosenIn(view);
  return chosen && nodeAt(topology, chosen.ip, chosen.port);
}

/** Where a sentinel sends clients. The leader of a failover names the promoted replica before it lists that as the master. */
export const masterNamedIn = (view: SentinelView, topology: TopologySnapshot): NodeSnapshot | undefined =>
  view.failoverState === 'reconf_slaves'
    ? promotedIn(view, topology)
    : nodeAt(topology, view.masterIp, view.masterPort);

/** The nodes that are meant to be sentinels, whether they respond or not. */
export const sentinelNodes = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter(({ intended }) => intended === 'sentinel');

export const viewsOf = ({ answer }: NodeSnapshot): readonly SentinelView[] =>
  answer.kind === 'sentinel' ? answer.views : [];

/** The replica that a sentinel has chosen in its failover. */
export const chosenIn = (view: SentinelView | undefined): SentinelReplica | undefined =>
  view?.replicas.find(({ flags }) => flags.includes('promoted'));
