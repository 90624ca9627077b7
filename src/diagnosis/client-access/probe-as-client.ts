import { hostname } from 'node:os';
import type { ServerAddress } from '../../core/model/addresses/server-url';
import { formatHostPort } from '../../core/model/connection-info';
import { areAllNodesStopped } from '../../core/model/container-capabilities';
import { errorMessage } from '../../core/model/failure';
import { awaitsManualSetup } from '../../core/model/manual-mode';
import type { ClientAccess, ConnectionOutcome } from '../../core/model/observed/client-access';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hostOf } from '../../core/model/topology';
import { distinctBy, getOrCreate } from '../../core/model/util/collections';
import type { TopologySource } from '../../core/monitor/monitor-interfaces';
import { directRoutesTo } from '../../core/redis/dial';
import {
  type AnnouncedEndpoint,
  type ClientEntryPoint,
  type ClientProbeResults,
  endpointsAnnouncedBySentinel,
  endpointsInClusterSlots,
  type NodeEndpoint,
} from './client-route';
import { identifyServerAt } from './identify';
import { judgeClientAccess } from './judge-access';

export type ClientProbeSource = Pick<TopologySource, 'targetTo' | 'connectionTo'>;

/** Each node has its own setting for the kind of endpoint that it names. In a large cluster, a sample has to do. */
const MAX_QUERIED_NODES = 12;

/**
 * Tries the addresses that a client on this machine would try, all at once. Only reads, and never rejects.
 * @returns undefined for pods, whose clients are in Kubernetes, and for a topology that is not meant to serve any now
 */
export async function probeEndpointsAsClient(
  source: ClientProbeSource,
  topology: TopologySnapshot,
): Promise<ClientProbeResults | undefined> {
  const { origin, state, nodes } = topology;
  if (
    origin === 'kubernetes' ||
    state !== 'complete' ||
    areAllNodesStopped(topology) ||
    awaitsManualSetup(topology)
  )
    return undefined;
  if (topology.manualMode?.findingsObstacle) return undefined;
  const reachableEntries = entryPointsOf(source, topology);
  const answeringEntries = reachableEntries.filter(({ node }) => 'server' in node.pollResult);
  const seedEntries = reachableEntries.filter(({ isSeed }) => isSeed);
  // The given address may be that of a balancer, which stands for no single node.
  const entries =
    origin !== 'address' ? reachableEntries : seedEntries.length > 0 ? seedEntries : answeringEntries;
  const outcomeByEndpoint = new Map<string, Promise<ConnectionOutcome>>();
  const keyOf = ({ address, node }: NodeEndpoint): string => `${formatHostPort(address)} ${node?.id}`;
  const probeWithCache = async <S extends NodeEndpoint>(endpoint: S): Promise<S & ConnectionOutcome> => ({
    ...endpoint,
    ...(await getOrCreate(outcomeByEndpoint, keyOf(endpoint), () =>
      probeEndpoint(source, endpoint, entries[0]?.node ?? nodes[0]),
    )),
  });
  const entryProbes = Promise.all(entries.map(probeWithCache));
  // A client elsewhere may begin at a node that has no address for this machine.
  const unpublishedEntries = nodes
    .filter((node) => origin !== 'address' && !entries.some((entry) => entry.node === node))
    .map((node): ClientEntryPoint => ({ node, address: { host: hostOf(node) ?? '', port: node.port } }));
  const queriedEntries = [...entries, ...unpublishedEntries]
    .filter(({ node }) => node.pollResult.kind === (topology.shape === 'cluster' ? 'data' : 'sentinel'))
    .slice(0, MAX_QUERIED_NODES);
  const replies = await Promise.allSettled(
    queriedEntries.map((entry) => readRedirections(source, entry, topology)),
  );
  const distinctRedirections = (results: typeof replies): AnnouncedEndpoint[] => {
    const redirections = results.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
    return distinctBy(
      redirections,
      (endpoint) => `${endpoint.role} ${endpoint.isSelfReported} ${keyOf(endpoint)}`,
    );
  };
  const allRedirections = distinctRedirections(replies);
  const localRedirections = distinctRedirections(
    replies.slice(0, queriedEntries.filter((entry) => !unpublishedEntries.includes(entry)).length),
  );
  const rejection =
    allRedirections.length === 0 ? replies.find((one) => one.status === 'rejected') : undefined;
  return {
    probedAnnouncedEndpoints: await Promise.all(localRedirections.map(probeWithCache)),
    allAnnouncedEndpoints: allRedirections,
    entryPoints: await entryProbes,
    otherReachableEndpoints: origin === 'address' ? answeringEntries : [],
    slotMapError: rejection && text('{0} failed: {1}', 'CLUSTER SLOTS', errorMessage(rejection.reason)),
  };
}

export const clientAccessFromProbe = (
  probeResults: ClientProbeResults | undefined,
  topologyWithEvidence: TopologySnapshot,
): ClientAccess | undefined =>
  probeResults && { localHostName: hostname(), ...judgeClientAccess(probeResults, topologyWithEvidence) };

function entryPointsOf(
  source: ClientProbeSource,
  { nodes }: TopologySnapshot,
): (ClientEntryPoint & { readonly isSeed: boolean | undefined })[] {
  return nodes.flatMap((node) => {
    const target = source.targetTo(node.id);
    // Without a published port, a client on the engine's machine may still use the container's address.
    const address = target?.publishedAddress ?? (target && directRoutesTo(target)[0]);
    return address
      ? { node, address: { host: address.host, port: address.port }, isSeed: target?.isUserGivenAddress }
      : [];
  });
}

async function readRedirections(
  source: ClientProbeSource,
  entry: ClientEntryPoint,
  topology: TopologySnapshot,
): Promise<AnnouncedEndpoint[]> {
  if (topology.shape !== 'cluster') return endpointsAnnouncedBySentinel(entry.node, topology);
  const connection = await source.connectionTo(entry.node.id);
  return endpointsInClusterSlots(await connection.run(['CLUSTER', 'SLOTS']), entry, topology);
}

const isSameAddress = (a: ServerAddress | undefined, b: ServerAddress): boolean =>
  a !== undefined && formatHostPort(a) === formatHostPort(b);

/** @param tlsFallbackNode a node whose TLS settings are used if the endpoint's node is unknown */
async function probeEndpoint(
  source: ClientProbeSource,
  { address, node }: NodeEndpoint,
  tlsFallbackNode: NodeSnapshot | undefined,
): Promise<ConnectionOutcome> {
  try {
    const target = source.targetTo(node?.id ?? '') ?? source.targetTo(tlsFallbackNode?.id ?? '');
    const { id = '', pollResult } = node ?? {};
    const runId = pollResult && 'server' in pollResult ? pollResult.server.runId : undefined;
    // The server has just answered at this very address, or has just failed to.
    const route = runId === undefined ? undefined : (await source.connectionTo(id)).route;
    const routeAddress = route === 'published' ? target?.publishedAddress : target?.containerAddress;
    if (route && route !== 'tunnel' && isSameAddress(routeAddress, address)) return { outcome: 'reached' };
    if (
      pollResult?.kind === 'notAsked' &&
      pollResult.reason === 'outOfReach' &&
      isSameAddress(target?.publishedAddress, address)
    )
      return { outcome: 'silent', cause: pollResult.cause ?? '' };
    const listClients = async (): Promise<string> =>
      String(await (await source.connectionTo(id)).run(['CLIENT', 'LIST', 'TYPE', 'normal']));
    return await identifyServerAt(address, { runId, tls: await target?.readTlsIdentity?.(), listClients });
  } catch (error) {
    return { outcome: 'unverified', cause: errorMessage(error) };
  }
}
