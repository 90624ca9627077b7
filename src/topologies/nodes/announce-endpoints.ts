import { HOST_NAME } from '../../core/model/addresses/addresses';
import { announcedFor, type ClientLocation } from '../../core/model/connection-info';
import { Failure, warnOf } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import type { ServerAccess } from '../../core/monitor/roles';
import { ServerError } from '../../core/redis/reply';
import { type NodeHandle, nodeHandles } from './node-handle';
import { NotYet, waitUntil } from './wait';

/** Nodes spread their host name with their pings, and each node is pinged at least twice per node timeout. In ms. */
const SPREAD_MS = 30_000;

/**
 * Makes the nodes of a cluster announce endpoints for clients in another location: a host name that is reachable from
 * the engine's machine, or their container addresses. Clients pick it up with their next slot refresh or redirection;
 * nothing is restarted. Returns once every node reports the new endpoints of all others; on failure, the previous
 * settings are restored.
 *
 * The host name is not the default because clients inside containers, redis-cli included, cannot follow it.
 * @returns the nodes that will forget the setting when they restart, because they run without a configuration file
 * @throws Failure naming the node that rejected the setting or did not learn of it; Cancelled
 */
export async function announceFor(
  monitor: ServerAccess,
  topologyId: string,
  location: ClientLocation,
  operation: OperationContext,
): Promise<string[]> {
  const topology = await monitor.query(topologyId);
  refuseUnfit(topology, location);
  const nodes = await nodeHandles(monitor, topology);
  const wanted = SETTINGS[location];
  const before = await Promise.all(nodes.map(settingsOf));
  try {
    operation.step(text('Configuring the endpoints that {0} nodes announce', nodes.length));
    const kept = await Promise.all(nodes.map((node) => apply(node, wanted)));
    await waitUntil(
      text('waiting for every node of {0} to announce the new endpoints', topology.name),
      async () => {
        const now = await monitor.askAll(topologyId);
        return now && agreed(now, wanted.hostname) ? true : new NotYet('not every node knows it yet');
      },
      { signal: operation.signal, timeoutMs: SPREAD_MS, everyMs: 200 },
    );
    return nodes.filter((_, i) => !kept[i]).map(({ name }) => name);
  } catch (error) {
    operation.step(text('Restoring the previous endpoints'));
    const restoring = nodes.map((node, i) => apply(node, before[i] ?? SETTINGS.containers));
    await Promise.all(restoring).catch(warnOf(monitor.log, 'announcing as before'));
    throw error;
  } finally {
    await monitor.askAll(topologyId);
  }
}

interface Announced {
  readonly hostname: string;
  readonly endpointType: string;
}

const SETTINGS: Readonly<Record<ClientLocation, Announced>> = {
  host: { hostname: HOST_NAME, endpointType: 'hostname' },
  containers: { hostname: '', endpointType: 'ip' },
};

const MAP_ADDRESSES = text(
  'Use {0} to get client code that maps the node addresses.',
  userAction('connectionCode'),
);

function refuseUnfit(topology: TopologySnapshot, location: ClientLocation): void {
  if (topology.shape !== 'cluster')
    throw new Failure(
      text('{0} is not a cluster, so the endpoints that its nodes announce cannot be changed', topology.name),
      {
        next:
          topology.shape === 'sentinel' && topology.origin === 'created'
            ? text('To change where the clients of a Sentinel topology run, create a new topology.')
            : MAP_ADDRESSES,
      },
    );
  const silent = topology.nodes.find((node) => node.answer.kind !== 'data');
  if (silent)
    throw new Failure(
      text('{0} is not responding, but this operation has to reconfigure every node', silent.name),
    );
  if (location !== 'host') return;
  const elsewhere = topology.nodes.find((node) => node.container?.publishedPort !== node.port);
  if (elsewhere)
    throw new Failure(
      text(
        '{0} is not published on the same port number that it listens on, so clients redirected to port {1} would not reach it',
        elsewhere.name,
        elsewhere.port,
      ),
      { next: MAP_ADDRESSES },
    );
}

async function settingsOf(node: NodeHandle): Promise<Announced> {
  const replies = await node.connection.batch([
    ['CONFIG', 'GET', 'cluster-announce-hostname'],
    ['CONFIG', 'GET', 'cluster-preferred-endpoint-type'],
  ]);
  const [hostname, endpointType] = replies.map((reply) =>
    Array.isArray(reply) && typeof reply[1] === 'string' ? reply[1] : undefined,
  );
  if (hostname === undefined || endpointType === undefined)
    throw new Failure(text('{0} cannot announce a host name', node.name), {
      next: text('This requires Redis 7.0 or later. {0}', MAP_ADDRESSES),
    });
  return { hostname, endpointType };
}

/** The commands sent to every node, for previewing them. */
export const announceCommands = (location: ClientLocation): string[][] => commandsFor(SETTINGS[location]);

const commandsFor = ({ hostname, endpointType }: Announced): string[][] => [
  ['CONFIG', 'SET', 'cluster-announce-hostname', hostname],
  ['CONFIG', 'SET', 'cluster-preferred-endpoint-type', endpointType],
  ['CONFIG', 'REWRITE'],
];

/** @returns false when the node runs without a configuration file and will forget the setting when it stops */
async function apply({ name, connection }: NodeHandle, wanted: Announced): Promise<boolean> {
  const replies = await connection.batch(commandsFor(wanted));
  const refused = replies.find((reply) => reply instanceof ServerError);
  if (!(refused instanceof ServerError)) return true;
  if (refused === replies.at(-1) && WITHOUT_FILE.test(refused.message)) return false;
  throw new Failure(text('{0} rejected the new endpoint settings', name), { why: refused.message });
}

/** Error of a server that was started with arguments only (config.c, configRewriteCommand). */
const WITHOUT_FILE = /without a config file/i;

/** Whether every node reports the host name for itself and for all others. */
function agreed(topology: TopologySnapshot, hostname: string): boolean {
  if (announcedFor(topology) === undefined) return false;
  return topology.nodes.every(
    ({ answer }) =>
      answer.kind === 'data' && answer.cluster?.peers.every((peer) => (peer.hostname ?? '') === hostname),
  );
}
