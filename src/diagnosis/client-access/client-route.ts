/** The addresses that a client tries: where it begins, and where the sentinels or the cluster's map send it. */

import type { ServerAddress } from '../../core/model/addresses/server-url';
import { clusterViewOf, peersById } from '../../core/model/cluster-facts';
import { formatHostPort } from '../../core/model/connection-info';
import type { ConnectionOutcome } from '../../core/model/observed/client-access';
import { peerReportOn } from '../../core/model/poll-results/peer-reports';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { authoritativeMaster, findNodeAt, sentinelViewsOf } from '../../core/model/topology';
import { asArray } from '../../core/model/util/json';

/** An address, and the node that is meant by it if we know that one. */
export interface NodeEndpoint {
  readonly address: ServerAddress;
  readonly node: NodeSnapshot | undefined;
}

/** A node, and the address at which a client first connects to it. */
export type ClientEntryPoint = NodeEndpoint & { readonly node: NodeSnapshot };

export interface AnnouncedEndpoint extends NodeEndpoint {
  readonly role: 'master' | 'replica';
  /** Set if only a port is named, on the host at which the client has asked. */
  readonly isPortOnly?: boolean;
  /** Set if a cluster node reports this address for itself. */
  readonly isSelfReported?: boolean;
}

/** The results of trying the addresses that a client on this machine would try. */
export interface ClientProbeResults {
  /** The address of each node that the user gave, or that is published. */
  readonly entryPoints: readonly (ClientEntryPoint & ConnectionOutcome)[];
  readonly probedAnnouncedEndpoints: readonly (AnnouncedEndpoint & ConnectionOutcome)[];
  /** The redirections of all nodes, also of those at which no client on this machine can begin. */
  readonly allAnnouncedEndpoints: readonly AnnouncedEndpoint[];
  /** The addresses at which further servers of a topology watched by address have answered us. */
  readonly otherReachableEndpoints?: readonly NodeEndpoint[];
  /** Why the cluster's map could not be read. */
  readonly slotMapError?: Text | undefined;
}

/** An address that leads to a node from this machine. */
export const findReachableNodeAddress = (
  { entryPoints: entries, otherReachableEndpoints: otherEndpoints = [] }: ClientProbeResults,
  { id }: NodeSnapshot,
): ServerAddress | undefined =>
  [...entries.filter(({ outcome }) => outcome === 'reached'), ...otherEndpoints].find(
    ({ node }) => node?.id === id,
  )?.address;

/** The nodes whose addresses a client is configured with. */
export function entryNodesOf(
  { entryPoints: entries }: ClientProbeResults,
  topology: TopologySnapshot,
): readonly NodeSnapshot[] {
  const { shape, origin, nodes } = topology;
  const entryNodes = entries.map(({ node }) => node);
  const candidates = origin === 'address' ? entryNodes : nodes;
  if (shape === 'cluster') return candidates;
  const sentinels = candidates.filter(({ intendedRole: intended }) => intended === 'sentinel');
  if (sentinels.length > 0) return sentinels;
  return origin === 'address' ? entryNodes : [authoritativeMaster(topology) ?? []].flat();
}

/** Where a sentinel sends clients: to the master now, and to a replica after a failover. */
export function endpointsAnnouncedBySentinel(
  sentinel: NodeSnapshot,
  topology: TopologySnapshot,
): AnnouncedEndpoint[] {
  const toRedirection = (
    role: AnnouncedEndpoint['role'],
    address: ServerAddress,
    runId: string | undefined,
  ): AnnouncedEndpoint => ({
    role,
    address,
    node:
      topology.nodes.find((one) => 'server' in one.pollResult && one.pollResult.server.runId === runId) ??
      findNodeAt(topology, address.host, address.port),
  });
  return sentinelViewsOf(sentinel).flatMap((view) => [
    toRedirection('master', { host: view.masterIp, port: view.masterPort }, view.masterRunId),
    ...view.replicas
      .filter(({ flags }) => flags.join() === 'slave')
      .map(({ ip, port, runId }) => toRedirection('replica', { host: ip, port }, runId)),
  ]);
}

/** Where a reply to CLUSTER SLOTS sends clients. Unlike CLUSTER NODES, it has the endpoints that are meant for them. */
export function endpointsInClusterSlots(
  reply: unknown,
  queriedEntry: ClientEntryPoint,
  topology: TopologySnapshot,
): AnnouncedEndpoint[] {
  const nodesByClusterId = new Map(topology.nodes.map((node) => [clusterViewOf(node)?.myId, node]));
  const view = clusterViewOf(queriedEntry.node);
  return asArray(reply).flatMap((range) =>
    asArray(range)
      .slice(2)
      .map((server, i): AnnouncedEndpoint => {
        const [host, port, id] = asArray(server);
        const peer = view && peersById(view).get(String(id));
        return {
          role: i === 0 ? 'master' : 'replica',
          isPortOnly: !host,
          isSelfReported: id === view?.myId,
          // An endpoint that is empty or null means the host that was asked.
          address: { host: host ? String(host) : queriedEntry.address.host, port: Number(port) },
          node: nodesByClusterId.get(String(id)) ?? (peer && findNodeAt(topology, peer.ip, peer.port)),
        };
      }),
  );
}

/** A node that is down fails every client, and the findings say so. Nothing is learned about its address. */
export const isNodeReportedUp = (node: NodeSnapshot | undefined, topology: TopologySnapshot): boolean =>
  node !== undefined && ('server' in node.pollResult || peerReportOn(node, topology)?.isUp === true);

/** Whether only a node itself gives this address, and others give one that works. No MOVED reply has it then. */
export function isSelfAddressContradictedByPeers<R extends AnnouncedEndpoint>(
  endpoint: R,
  redirections: readonly R[],
  isWorkingAddress: (other: R) => boolean,
): boolean {
  if (!endpoint.isSelfReported) return false;
  const peerReports = redirections.filter(
    ({ node, isSelfReported }) => !isSelfReported && node?.id === endpoint.node?.id,
  );
  return peerReports.length > 0 && peerReports.every(isWorkingAddress);
}

export const describeRedirection = ({ shape }: TopologySnapshot, address: Text): Text =>
  shape === 'cluster'
    ? text('the cluster redirects it to {0}', address)
    : text('the sentinels send it to {0}', address);

/**
 * Describes what happens to a client that takes its map from a node for which {@link isSelfAddressContradictedByPeers}
 * holds.
 */
export const describeStaleSelfAddress = ({ node, address }: NodeEndpoint): Text =>
  text(
    'one that begins at {0} is first sent to {1}, and stalls or fails',
    node?.name ?? '',
    formatHostPort(address),
  );

/** Adds the evidence to the probed nodes. They have none, because the probe runs while the evidence is gathered. */
export function withNodeEvidence(
  { nodes }: TopologySnapshot,
  probeResults: ClientProbeResults,
): ClientProbeResults {
  const evidence = new Map(nodes.map((node) => [node.id, node.evidence]));
  const addEvidence = <S extends NodeEndpoint>(endpoint: S): S =>
    endpoint.node
      ? { ...endpoint, node: { ...endpoint.node, evidence: evidence.get(endpoint.node.id) } }
      : endpoint;
  const {
    entryPoints: entries,
    probedAnnouncedEndpoints: probedRedirections,
    allAnnouncedEndpoints: allRedirections,
  } = probeResults;
  return {
    ...probeResults,
    entryPoints: entries.map(addEvidence),
    probedAnnouncedEndpoints: probedRedirections.map(addEvidence),
    allAnnouncedEndpoints: allRedirections.map(addEvidence),
  };
}
