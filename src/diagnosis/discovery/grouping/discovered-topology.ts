import { isLocalhost } from '../../../core/model/addresses/addresses';
import { answerWithoutPolling, withViewsOfMasters } from '../../../core/model/answers/node-answers';
import type {
  ContainerFacts,
  NodeAnswer,
  NodeSnapshot,
  TopologySnapshot,
} from '../../../core/model/snapshot';
import type { TopologyShape } from '../../../core/model/spec';
import { memoizeByObject } from '../../../core/model/util/collections';
import { inferHostAddresses } from './address-resolver';
import type { MissingPeer, ServerGroup } from './group-servers';
import { formatPeerAddress } from './peer-finder';
import { type ContainerObservation, hostPortLeadingTo, networkNamespaceOf } from './server-observation';

interface DiscoveryContext {
  readonly engine: string;
  /** The addresses of the network interfaces of the engine's host, if they are known. */
  readonly hostAddresses?: readonly string[];
  readonly previousSnapshot: TopologySnapshot | undefined;
  /** The server's latest answer, if it has been queried. */
  readonly answerOf: (server: ContainerObservation) => NodeAnswer | undefined;
  /** ms since 1970. */
  readonly now: number;
}

/** Turns a group into a topology like those created here, without the parts that cannot be known. */
export function toDiscoveredTopology(
  group: ServerGroup,
  { id, name, doubt }: Pick<TopologySnapshot, 'id' | 'name' | 'doubt'>,
  context: DiscoveryContext,
): TopologySnapshot {
  const members = [...group.members].sort(
    (a, b) => sortRank(a) - sortRank(b) || compareNames(a.name, b.name),
  );
  const missing = [...group.missing].sort((a, b) => compareNames(formatPeerAddress(a), formatPeerAddress(b)));
  const roles = assignRoles(group, [...members, ...missing]);
  const nodes = [
    ...members.map((server) => toMemberNode(server, group, id, context)),
    ...missing.map((peer) => toExternalNode(peer, id)),
  ].map((node, index) => ({ ...node, ...(roles[index] ?? DEFAULT_ROLE), index }));
  return {
    id,
    name,
    origin: 'discovered',
    shape: shapeOf(group),
    engine: context.engine,
    spec: undefined,
    state: 'complete',
    nodes,
    hostAddresses: inferHostAddresses(members, context.hostAddresses ?? []),
    ...(doubt && { doubt }),
    revision: (context.previousSnapshot?.revision ?? 0) + 1,
  };
}

const sortRank = ({ kind }: ContainerObservation) => (kind === 'sentinel' ? 1 : 0);

const compareNames = (a: string, b: string) => a.localeCompare(b, 'en', { numeric: true });

function shapeOf({ members, missing }: ServerGroup): TopologyShape {
  if (members.some((s) => s.kind === 'cluster')) return 'cluster';
  const hasSentinels = [...members, ...missing].some((m) => m.kind === 'sentinel');
  return hasSentinels ? 'sentinel' : 'replication';
}

type NodeWithoutRole = Omit<NodeSnapshot, 'intended' | 'shard' | 'index'>;

function toMemberNode(
  server: ContainerObservation,
  group: ServerGroup,
  topologyId: string,
  context: DiscoveryContext,
): NodeWithoutRole {
  const { row, port } = server;
  const id = `${topologyId}/${server.id}`;
  const monitors = server.kind === 'sentinel' ? (group.masterNamesBySentinel.get(server) ?? []) : undefined;
  const facts = usesSharedLoopback(group) ? withLoopbackAddress(row.facts) : row.facts;
  const addresses = [...(group.addresses.get(server) ?? [])].filter((a) => a !== `${facts.ip}:${port}`);
  const previousNode = context.previousSnapshot?.nodes.find((n) => n.id === id);
  const answerFromContainerState = answerWithoutPolling(row.facts, previousNode?.answer, context.now);
  const latestAnswer = context.answerOf(server) ?? server.liveAnswer;
  return {
    id,
    name: server.name,
    port,
    container: { ...facts, publishedPort: hostPortLeadingTo(row, port) },
    ...(addresses.length > 0 ? { addresses } : {}),
    ...(monitors ? { monitors } : {}),
    ...(server.tls ? { tls: server.tls } : {}),
    answer:
      answerFromContainerState ??
      (latestAnswer ? withViewsOfMasters(latestAnswer, monitors) : { kind: 'pending' }),
  };
}

/** Whether containers share one network namespace and know each other there by a loopback address. */
const usesSharedLoopback = memoizeByObject(
  ({ members, addresses }: ServerGroup): boolean =>
    members.some(({ row }) => row.networkContainerId !== undefined && !row.hostNetwork) &&
    new Set(members.map(({ row }) => networkNamespaceOf(row))).size === 1 &&
    members.some((s) => [...(addresses.get(s) ?? [])].some((one) => isLocalhost(one.replace(/:\d+$/, '')))),
);

/** Failovers and repairs must use the address that the servers use: to a sentinel, any other is another server. */
const withLoopbackAddress = (facts: ContainerFacts): ContainerFacts => ({
  ...facts,
  ip: '127.0.0.1',
  sharedNetwork: facts.sharedNetwork ?? { holder: facts.name, ip: facts.ip },
});

/** A node that others mention but that has no container here. It is shown, but no actions are available. */
function toExternalNode(peer: MissingPeer, topologyId: string): NodeWithoutRole {
  const name = formatPeerAddress(peer);
  const answer: NodeAnswer = { kind: 'notAsked', reason: 'elsewhere' };
  return { id: `${topologyId}/${name}`, name, host: peer.ip, port: peer.port, answer };
}

/** A node's role and shard in a discovered topology. No plan exists, so they are derived from the nodes' answers. */
type AssignedRole = Pick<NodeSnapshot, 'intended' | 'shard'>;

const DEFAULT_ROLE: AssignedRole = { intended: 'replica', shard: 0 };

type MemberOrMissingPeer = ContainerObservation | MissingPeer;

/** The roles of a group's members and missing peers, in the given order. */
function assignRoles(
  group: ServerGroup,
  orderedNodes: readonly MemberOrMissingPeer[],
): readonly AssignedRole[] {
  const peers = group.members.flatMap(({ liveAnswer }) =>
    liveAnswer?.kind === 'data' && liveAnswer.cluster ? liveAnswer.cluster.peers : [],
  );
  if (peers.length === 0) return assignReplicationRoles(orderedNodes);
  const idOf = (m: MemberOrMissingPeer) =>
    'row' in m ? m.ids.find((id) => peers.some((p) => p.id === id)) : m.id;
  const shardIndexByMasterId = new Map<string, number>();
  return orderedNodes.map((member) => {
    const id = idOf(member);
    const selfReportedView =
      'row' in member && member.liveAnswer?.kind === 'data' ? member.liveAnswer.cluster : undefined;
    // A node's own view of itself takes precedence over the views of others.
    const clusterPeer =
      selfReportedView?.peers.find((p) => p.id === selfReportedView.myId) ?? peers.find((p) => p.id === id);
    const shardMasterId = clusterPeer?.masterId ?? id ?? 'unknown';
    if (!shardIndexByMasterId.has(shardMasterId))
      shardIndexByMasterId.set(shardMasterId, shardIndexByMasterId.size);
    const hasFailedWithoutSlots = clusterPeer?.flags.includes('fail') && clusterPeer.slots.length === 0;
    return {
      intended: clusterPeer && !clusterPeer.masterId && !hasFailedWithoutSlots ? 'master' : 'replica',
      shard: shardIndexByMasterId.get(shardMasterId),
    };
  });
}

/**
 * Outside clusters, there is a single shard. A node that does not report its role counts as a replica if there is a
 * master.
 */
function assignReplicationRoles(orderedNodes: readonly MemberOrMissingPeer[]): AssignedRole[] {
  const isSentinel = (m: MemberOrMissingPeer) => m.kind === 'sentinel';
  const reportsMasterRole = (m: MemberOrMissingPeer) =>
    'row' in m && m.liveAnswer?.kind === 'data' && m.liveAnswer.replication.role === 'master';
  const firstSilentNode = orderedNodes.find((m) => !isSentinel(m) && !('row' in m && m.liveAnswer));
  const presumedMaster = orderedNodes.some(reportsMasterRole) ? undefined : firstSilentNode;
  return orderedNodes.map((m) =>
    isSentinel(m)
      ? { intended: 'sentinel', shard: undefined }
      : { intended: reportsMasterRole(m) || m === presumedMaster ? 'master' : 'replica', shard: 0 },
  );
}
