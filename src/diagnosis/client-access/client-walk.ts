import { hostname } from 'node:os';
import type { Place } from '../../core/model/addresses/server-url';
import { isStopped } from '../../core/model/capabilities';
import { hostPort } from '../../core/model/connection-info';
import { hidesFindings, isBeingWired } from '../../core/model/exercise-steps';
import { errorMessage } from '../../core/model/failure';
import type { Arrival, ClientAccess } from '../../core/model/observed/client-access';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hostOf } from '../../core/model/topology';
import { distinctBy, getOrCreate } from '../../core/model/util/collections';
import type { TopologySource } from '../../core/monitor/roles';
import { directRoutes } from '../../core/redis/dial';
import { identify } from '../../core/redis/queries/identify';
import {
  type ClientWalk,
  clusterRedirections,
  type Entry,
  type Redirection,
  type Stop,
  sentinelRedirections,
} from './client-route';
import { judgeAccess } from './judge-access';

export type WalkSource = Pick<TopologySource, 'targetTo' | 'connectionTo'>;

/** Each node has its own setting for the kind of endpoint that it names. In a large cluster, a sample has to do. */
const MAPS_READ = 12;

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
  if (hidesFindings(topology)) return undefined;
  const all = placesOf(source, topology);
  const answering = all.filter(({ node }) => 'server' in node.answer);
  const given = all.filter(({ isGiven }) => isGiven);
  // The given address may be that of a balancer, which stands for no single node.
  const entries = origin !== 'address' ? all : given.length > 0 ? given : answering;
  const arrivals = new Map<string, Promise<Arrival>>();
  const keyOf = ({ place, node }: Stop): string => `${hostPort(place)} ${node?.id}`;
  const visit = async <S extends Stop>(stop: S): Promise<S & Arrival> => ({
    ...stop,
    ...(await getOrCreate(arrivals, keyOf(stop), () => arrive(source, stop, entries[0]?.node ?? nodes[0]))),
  });
  const entered = Promise.all(entries.map(visit));
  // A client elsewhere may begin at a node that has no address for this machine.
  const beyond = nodes
    .filter((node) => origin !== 'address' && !entries.some((entry) => entry.node === node))
    .map((node): Entry => ({ node, place: { host: hostOf(node) ?? '', port: node.port } }));
  const asked = [...entries, ...beyond]
    .filter(({ node }) => node.answer.kind === (topology.shape === 'cluster' ? 'data' : 'sentinel'))
    .slice(0, MAPS_READ);
  const replies = await Promise.allSettled(asked.map((entry) => redirectionsBy(source, entry, topology)));
  const distinctIn = (some: typeof replies): Redirection[] => {
    const stops = some.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
    return distinctBy(stops, (stop) => `${stop.role} ${stop.isOwnWord} ${keyOf(stop)}`);
  };
  const told = distinctIn(replies);
  const here = distinctIn(replies.slice(0, asked.filter((entry) => !beyond.includes(entry)).length));
  const refusal = told.length === 0 ? replies.find((one) => one.status === 'rejected') : undefined;
  return {
    redirections: await Promise.all(here.map(visit)),
    told,
    entries: await entered,
    others: origin === 'address' ? answering : [],
    unread: refusal && text('{0} failed: {1}', 'CLUSTER SLOTS', errorMessage(refusal.reason)),
  };
}

/** @param examined the topology with its evidence */
export const accessAfter = (
  walk: ClientWalk | undefined,
  examined: TopologySnapshot,
): ClientAccess | undefined => walk && { machine: hostname(), ...judgeAccess(walk, examined) };

function placesOf(
  source: WalkSource,
  { nodes }: TopologySnapshot,
): (Entry & { readonly isGiven: boolean | undefined })[] {
  return nodes.flatMap((node) => {
    const target = source.targetTo(node.id);
    // Without a published port, a client on the engine's machine may still use the container's address.
    const place = target?.published ?? (target && directRoutes(target)[0]);
    return place ? { node, place: { host: place.host, port: place.port }, isGiven: target?.isGiven } : [];
  });
}

async function redirectionsBy(
  source: WalkSource,
  entry: Entry,
  topology: TopologySnapshot,
): Promise<Redirection[]> {
  if (topology.shape !== 'cluster') return sentinelRedirections(entry.node, topology);
  const connection = await source.connectionTo(entry.node.id);
  return clusterRedirections(await connection.run(['CLUSTER', 'SLOTS']), entry, topology);
}

const isSame = (a: Place | undefined, b: Place): boolean => a !== undefined && hostPort(a) === hostPort(b);

/** @param sibling a node whose TLS settings will do for one that we do not know */
async function arrive(
  source: WalkSource,
  { place, node }: Stop,
  sibling: NodeSnapshot | undefined,
): Promise<Arrival> {
  try {
    const target = source.targetTo(node?.id ?? '') ?? source.targetTo(sibling?.id ?? '');
    const { id = '', answer } = node ?? {};
    const runId = answer && 'server' in answer ? answer.server.runId : undefined;
    // The server has just answered at this very address, or has just failed to.
    const route = runId === undefined ? undefined : (await source.connectionTo(id)).route;
    if (route && route !== 'tunnel' && isSame(target?.[route], place)) return { outcome: 'reached' };
    if (answer?.kind === 'notAsked' && answer.reason === 'outOfReach' && isSame(target?.published, place))
      return { outcome: 'silent', cause: answer.cause ?? '' };
    const listClients = async (): Promise<string> =>
      String(await (await source.connectionTo(id)).run(['CLIENT', 'LIST', 'TYPE', 'normal']));
    return await identify(place, { runId, tls: await target?.tls?.(), listClients });
  } catch (error) {
    return { outcome: 'unverified', cause: errorMessage(error) };
  }
}
