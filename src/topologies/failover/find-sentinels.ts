import { SENTINEL_HELLO_CHANNEL } from '../../core/model/config/acl-rules';
import { Failure, withNothingChanged } from '../../core/model/failure';
import { parseClientList } from '../../core/model/parse/client-list';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hostOf, refusesOurPassword, sentinelNodes } from '../../core/model/topology';
import type { RedisServerAccess, TopologyReader } from '../../core/monitor/monitor-interfaces';
import { awaitAllThenThrow } from '../nodes/wait';
import {
  assertPasswordAccepted,
  findSentinelClients,
  findUnnotifiableSentinels,
  type SentinelClientEntry,
} from './unqueried-nodes';

interface ConnectedSentinels {
  readonly clients: readonly SentinelClientEntry[];
  /**
   * Whether the sentinels' hello channel has subscribers. That also reveals sentinels that may not name their
   * connections.
   */
  readonly hasHelloSubscribers: boolean;
}

/** Asks the data nodes who monitors them, because discovery may not have found or placed every sentinel. */
async function readConnectedSentinels(
  monitor: RedisServerAccess,
  { shape, nodes }: TopologySnapshot,
): Promise<ConnectedSentinels> {
  const replies = await awaitAllThenThrow(
    nodes
      .filter(({ pollResult }) => shape !== 'cluster' && pollResult.kind === 'data')
      .map(async ({ id }) =>
        (await monitor.connectionTo(id)).runAllSettled([
          ['CLIENT', 'LIST', 'TYPE', 'normal'],
          ['PUBSUB', 'NUMSUB', SENTINEL_HELLO_CHANNEL],
        ]),
      ),
  );
  const clientList = replies.flatMap(([list]) => (typeof list === 'string' ? parseClientList(list) : []));
  return {
    clients: findSentinelClients(clientList),
    hasHelloSubscribers:
      !clientList.some(({ name }) => name.startsWith('sentinel-')) &&
      replies.some(([, count]) => Array.isArray(count) && Number(count[1]) > 0),
  };
}

/** The servers on this engine that may be behind a connection. */
const possibleSentinelsAt = ({ store }: TopologyReader, { host }: SentinelClientEntry): NodeSnapshot[] =>
  store.topologies
    .flatMap(({ nodes }) => nodes)
    .filter(
      (node) =>
        node.container &&
        hostOf(node) === host &&
        (refusesOurPassword(node) || node.pollResult.kind === 'sentinel'),
    );

/**
 * The servers that refuse our password and are connected to a topology as its sentinels.
 * @throws Failure, NoRouteError, NoReplyError
 */
export async function findPasswordRefusingSentinels(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
): Promise<NodeSnapshot[]> {
  if (!monitor.store.topologies.some(({ nodes }) => nodes.some(refusesOurPassword))) return [];
  const { clients } = await readConnectedSentinels(monitor, topology);
  return clients.flatMap((client) => possibleSentinelsAt(monitor, client)).filter(refusesOurPassword);
}

/**
 * Sentinels that are not told of new roles send clients to the old master, and later undo the change.
 * @throws Failure naming such sentinels; NoRouteError, NoReplyError
 */
export async function assertAllSentinelsNotifiable(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
): Promise<void> {
  const { clients, hasHelloSubscribers } = await readConnectedSentinels(monitor, topology);
  const sentinels = sentinelNodes(topology);
  if (sentinels.filter(refusesOurPassword).length * 2 >= sentinels.length) assertPasswordAccepted(sentinels);
  const unnotifiableSentinels = findUnnotifiableSentinels(clients, topology);
  if (unnotifiableSentinels.length === 0 && !(hasHelloSubscribers && sentinels.length === 0)) return;
  assertPasswordAccepted([
    ...new Set(unnotifiableSentinels.flatMap((client) => possibleSentinelsAt(monitor, client))),
  ]);
  const names = new Set(
    unnotifiableSentinels.map((client) => possibleSentinelsAt(monitor, client)[0]?.name ?? client.host),
  );
  throw new Failure(
    text('{0} is monitored by sentinels that Topology Lab cannot notify of a new master', topology.name),
    {
      why: [...names].join(', ') || `${SENTINEL_HELLO_CHANNEL} has subscribers`,
      next: withNothingChanged(text('Send SENTINEL FAILOVER to one of them, or stop them first.')),
    },
  );
}
