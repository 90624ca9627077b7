import { hostname } from 'node:os';
import type { ServerAddress } from '../../core/model/addresses/server-url';
import { isStopped } from '../../core/model/capabilities';
import { formatHostPort } from '../../core/model/connection-info';
import { errorMessage } from '../../core/model/failure';
import { isBeingWired } from '../../core/model/manual-mode';
import type { ClientAccess, ConnectionOutcome } from '../../core/model/observed/client-access';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hostOf } from '../../core/model/topology';
import { distinctBy, getOrCreate } from '../../core/model/util/collections';
import type { TopologySource } from '../../core/monitor/roles';
import { directRoutes } from '../../core/redis/dial';
import {
  type ClientRedirection,
  type ClientWalk,
  clusterRedirections,
  type EntryPoint,
  type NodeEndpoint,
  sentinelRedirections,
} from './client-route';
import { identifyServerAt } from './identify';
import { judgeAccess } from './judge-access';

export type WalkSource = Pick<TopologySource, 'targetTo' | 'connectionTo'>;

/** Each node has its own setting for the kind of endpoint that it names. In a large cluster, a sample has to do. */
const MAX_QUERIED_NODES = 12;

/**
 * Tries the addresses that a client on this machine would try, all at once. Only reads, and never rejects.
 * @returns undefined for pods, whose clients are in Kubernetes, and for a topology that is not meant to serve any now
 */
export async function walkAsClient(
  source: WalkSource,
  topology: TopologySnapshot,
): Promise<ClientWalk | undefined> {
  const { origin, state, nodes } = topology;
  if (origin === 'kubernetes' || state !== 'complete' || isStopped(topology) || isBeingWired(topology))
    return undefined;
  if (topology.manual?.hiddenFindings) return undefined;
  const reachableEntries = entryPointsOf(source, topology);
  const answering = reachableEntries.filter(({ node }) => 'server' in node.answer);
  const seedEntries = reachableEntries.filter(({ isSeed }) => isSeed);
  // The given address may be that of a balancer, which stands for no single node.
  const entries = origin !== 'address' ? reachableEntries : seedEntries.length > 0 ? seedEntries : answering;
  const arrivals = new Map<string, Promise<ConnectionOutcome>>();
  const keyOf = ({ address, node }: NodeEndpoint): string => `${formatHostPort(address)} ${node?.id}`;
  const visit = async <S extends NodeEndpoint>(endpoint: S): Promise<S & ConnectionOutcome> => ({
    ...endpoint,
    ...(await getOrCreate(arrivals, keyOf(endpoint), () =>
      probeEndpoint(source, endpoint, entries[0]?.node ?? nodes[0]),
    )),
  });
  const entryVisits = Promise.all(entries.map(visit));
  // A client elsewhere may begin at a node that has no address for this machine.
  const unpublishedEntries = nodes
    .filter((node) => origin !== 'address' && !entries.some((entry) => entry.node === node))
    .map((node): EntryPoint => ({ node, address: { host: hostOf(node) ?? '', port: node.port } }));
  const queriedEntries = [...entries, ...unpublishedEntries]
    .filter(({ node }) => node.answer.kind === (topology.shape === 'cluster' ? 'data' : 'sentinel'))
    .slice(0, MAX_QUERIED_NODES);
  const replies = await Promise.allSettled(
    queriedEntries.map((entry) => readRedirections(source, entry, topology)),
  );
  const distinctRedirections = (results: typeof replies): ClientRedirection[] => {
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
    redirections: await Promise.all(localRedirections.map(visit)),
    allRedirections,
    entries: await entryVisits,
    otherEndpoints: origin === 'address' ? answering : [],
    slotMapError: rejection && text('{0} failed: {1}', 'CLUSTER SLOTS', errorMessage(rejection.reason)),
  };
}

export const clientAccessFromWalk = (
  walk: ClientWalk | undefined,
  topologyWithEvidence: TopologySnapshot,
): ClientAccess | undefined => walk && { machine: hostname(), ...judgeAccess(walk, topologyWithEvidence) };

function entryPointsOf(
  source: WalkSource,
  { nodes }: TopologySnapshot,
): (EntryPoint & { readonly isSeed: boolean | undefined })[] {
  return nodes.flatMap((node) => {
    const target = source.targetTo(node.id);
    // Without a published port, a client on the engine's machine may still use the container's address.
    const address = target?.published ?? (target && directRoutes(target)[0]);
    return address
      ? { node, address: { host: address.host, port: address.port }, isSeed: target?.isUserAddress }
      : [];
  });
}

async function readRedirections(
  source: WalkSource,
  entry: EntryPoint,
  topology: TopologySnapshot,
): Promise<ClientRedirection[]> {
  if (topology.shape !== 'cluster') return sentinelRedirections(entry.node, topology);
  const connection = await source.connectionTo(entry.node.id);
  return clusterRedirections(await connection.run(['CLUSTER', 'SLOTS']), entry, topology);
}

const isSameAddress = (a: ServerAddress | undefined, b: ServerAddress): boolean =>
  a !== undefined && formatHostPort(a) === formatHostPort(b);

/** @param sibling a node whose TLS settings are used if the endpoint's node is unknown */
async function probeEndpoint(
  source: WalkSource,
  { address, node }: NodeEndpoint,
  sibling: NodeSnapshot | undefined,
): Promise<ConnectionOutcome> {
  try {
    const target = source.targetTo(node?.id ?? '') ?? source.targetTo(sibling?.id ?? '');
    const { id = '', answer } = node ?? {};
    const runId = answer && 'server' in answer ? answer.server.runId : undefined;
    // The server has just answered at this very address, or has just failed to.
    const route = runId === undefined ? undefined : (await source.connectionTo(id)).route;
    if (route && route !== 'tunnel' && isSameAddress(target?.[route], address)) return { outcome: 'reached' };
    if (
      answer?.kind === 'notAsked' &&
      answer.reason === 'outOfReach' &&
      isSameAddress(target?.published, address)
    )
      return { outcome: 'silent', cause: answer.cause ?? '' };
    const listClients = async (): Promise<string> =>
      String(await (await source.connectionTo(id)).run(['CLIENT', 'LIST', 'TYPE', 'normal']));
    return await identifyServerAt(address, { runId, tls: await target?.tls?.(), listClients });
  } catch (error) {
    return { outcome: 'unverified', cause: errorMessage(error) };
  }
}
