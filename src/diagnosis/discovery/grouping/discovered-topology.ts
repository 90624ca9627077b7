import { isLocalhost } from '../../../core/model/addresses/addresses';
import { pollResultFromContainer, withViewsOfMasters } from '../../../core/model/poll-results/poll-results';
import type {
  ContainerFacts,
  NodeSnapshot,
  PollResult,
  TopologySnapshot,
} from '../../../core/model/snapshot';
import type { TopologyShape } from '../../../core/model/spec';
import { memoizeByObject } from '../../../core/model/util/collections';
import { inferHostAddresses } from './address-resolver';
import type { MissingPeer, ServerGroup } from './group-servers';
import { formatPeerAddress } from './peer-finder';
import { type ContainerObservation, hostPortLeadingTo, networkNamespaceOf } from './server-observation';

interface DiscoveryContext {
  readonly engineId: string;
  /** The addresses of the network interfaces of the engine's host, if they are known. */
  readonly hostAddresses?: readonly string[];
  readonly previousSnapshot: TopologySnapshot | undefined;
  /** The server's latest poll result, if it has been queried. */
  readonly pollResultOf: (server: ContainerObservation) => PollResult | undefined;
  /** ms since 1970. */
  readonly now: number;
}

/** Turns a group into a topology like those created here, without the parts that cannot be known. */
export function toDiscoveredTopology(
  group: ServerGroup,
  { id, name, groupingUncertainty: doubt }: Pick<TopologySnapshot, 'id' | 'name' | 'groupingUncertainty'>,
  context: DiscoveryContext,
): TopologySnapshot {
  const members = [...group.members].sort(
    (a, b) => sortRank(a) - sortRank(b) || compareNames(a.name, b.name),
  );
  const missing = [...group.missingPeers].sort((a, b) =>
    compareNames(formatPeerAddress(a), formatPeerAddress(b)),
  );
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
    engineId: context.engineId,
    spec: undefined,
    state: 'complete',
    nodes,
    engineHostAddresses: inferHostAddresses(members, context.hostAddresses ?? []),
    ...(doubt && { groupingUncertainty: doubt }),
    revision: (context.previousSnapshot?.revision ?? 0) + 1,
  };
}

const sortRank = ({ kind }: ContainerObservation) => (kind === 'sentinel' ? 1 : 0);

const compareNames = (a: string, b: string) => a.localeCompare(b, 'en', { numeric: true });

function shapeOf({ members, missingPeers: missing }: ServerGroup): TopologyShape {
  if (members.some((s) => s.kind === 'cluster')) return 'cluster';
  const hasSentinels = [...members, ...missing].some((m) => m.kind === 'sentinel');
  return hasSentinels ? 'sentinel' : 'replication';
}

type NodeWithoutRole = Omit<NodeSnapshot, 'intendedRole' | 'shard' | 'index'>;

function toMemberNode(
  server: ContainerObservation,
  group: ServerGroup,
  topologyId: string,
  context: DiscoveryContext,
): NodeWithoutRole {
  const { container: row, port } = server;
  const id = `${topologyId}/${server.id}`;
  const monitors = server.kind === 'sentinel' ? (group.masterNamesBySentinel.get(server) ?? []) : undefined;
  const facts = usesSharedLoopback(group) ? withLoopbackAddress(row.facts) : row.facts;
  const addresses = [...(group.addressesByMember.get(server) ?? [])].filter(
    (a) => a !== `${facts.ip}:${port}`,
  );
  const previousNode = context.previousSnapshot?.nodes.find((n) => n.id === id);
  const resultFromContainerState = pollResultFromContainer(row.facts, previousNode?.pollResult, context.now);
  const latestPollResult = context.pollResultOf(server) ?? server.currentReply;
  return {
    id,
    name: server.name,
    port,
    container: { ...facts, publishedPort: hostPortLeadingTo(row, port) },
    ...(addresses.length > 0 ? { otherAddresses: addresses } : {}),
    ...(monitors ? { monitoredMasterNames: monitors } : {}),
    ...(server.tls ? { tls: server.tls } : {}),
    pollResult:
      resultFromContainerState ??
      (latestPollResult ? withViewsOfMasters(latestPollResult, monitors) : { kind: 'pending' }),
  };
}

/** Whether containers share one network namespace and know each other there by a loopback address. */
const usesSharedLoopback = memoizeByObject(
  ({ members, addressesByMember: addresses }: ServerGroup): boolean =>
    members.some(({ container: row }) => row.networkContainerId !== undefined && !row.usesHostNetwork) &&
    new Set(members.map(({ container: row }) => networkNamespaceOf(row))).size === 1 &&
    members.some((s) => [...(addresses.get(s) ?? [])].some((one) => isLocalhost(one.replace(/:\d+$/, '')))),
);

/** Failovers and repairs must use the address that the servers use: to a sentinel, any other is another server. */
const withLoopbackAddress = (facts: ContainerFacts): ContainerFacts => ({
  ...facts,
  ip: '127.0.0.1',
  sharedNetwork: facts.sharedNetwork ?? { holderName: facts.name, ip: facts.ip },
});

/** A node that others mention but that has no container here. It is shown, but no actions are available. */
function toExternalNode(peer: MissingPeer, topologyId: string): NodeWithoutRole {
  const name = formatPeerAddress(peer);
  const pollResult: PollResult = { kind: 'notAsked', reason: 'elsewhere' };
  return { id: `${topologyId}/${name}`, name, host: peer.ip, port: peer.port, pollResult };
}

/** A node's role and shard in a discovered topology. No plan exists, so they are derived from the nodes' poll results. */
type AssignedRole = Pick<NodeSnapshot, 'intendedRole' | 'shard'>;

const DEFAULT_ROLE: AssignedRole = { intendedRole: 'replica', shard: 0 };

type MemberOrMissingPeer = ContainerObservation | MissingPeer;

/** The roles of a group's members and missing peers, in the given order. */
function assignRoles(
  group: ServerGroup,
  orderedNodes: readonly MemberOrMissingPeer[],
): readonly AssignedRole[] {
  const peers = group.members.flatMap(({ currentReply }) =>
    currentReply?.kind === 'data' && currentReply.cluster ? currentReply.cluster.peers : [],
  );
  if (peers.length === 0) return assignReplicationRoles(orderedNodes);
  const idOf = (m: MemberOrMissingPeer) =>
    'container' in m ? m.ids.find((id) => peers.some((p) => p.id === id)) : m.id;
  const shardIndexByMasterId = new Map<string, number>();
  return orderedNodes.map((member) => {
    const id = idOf(member);
    const selfReportedView =
      'container' in member && member.currentReply?.kind === 'data' ? member.currentReply.cluster : undefined;
    // A node's own view of itself takes precedence over the views of others.
    const clusterPeer =
      selfReportedView?.peers.find((p) => p.id === selfReportedView.myId) ?? peers.find((p) => p.id === id);
    const shardMasterId = clusterPeer?.masterId ?? id ?? 'unknown';
    if (!shardIndexByMasterId.has(shardMasterId))
      shardIndexByMasterId.set(shardMasterId, shardIndexByMasterId.size);
    const hasFailedWithoutSlots = clusterPeer?.flags.includes('fail') && clusterPeer.slots.length === 0;
    return {
      intendedRole: clusterPeer && !clusterPeer.masterId && !hasFailedWithoutSlots ? 'master' : 'replica',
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
    'container' in m && m.currentReply?.kind === 'data' && m.currentReply.replication.role === 'master';
  const firstUnresponsiveNode = orderedNodes.find(
    (m) => !isSentinel(m) && !('container' in m && m.currentReply),
  );
  const presumedMaster = orderedNodes.some(reportsMasterRole) ? undefined : firstUnresponsiveNode;
  return orderedNodes.map((m) =>
    isSentinel(m)
      ? { intendedRole: 'sentinel', shard: undefined }
      : { intendedRole: reportsMasterRole(m) || m === presumedMaster ? 'master' : 'replica', shard: 0 },
  );
}
