import { ANNOUNCED_LOOPBACK } from '../../core/model/addresses/addresses';
import { announcedClientLocation, type ClientLocation } from '../../core/model/connection-info';
import { Failure, warnOnError } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { ServerError } from '../../core/redis/reply';
import { createNodeHandles, type NodeHandle } from './node-handle';
import type { OperationScope } from './operation-scope';
import { ConditionNotMet, waitUntil } from './wait';

/** Nodes spread their host name with their pings, and each node is pinged at least twice per node timeout. */
const GOSSIP_TIMEOUT_MS = 30_000;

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
export async function setAnnouncedEndpoints(
  { monitor, operation }: OperationScope<RedisServerAccess>,
  topologyId: string,
  location: ClientLocation,
): Promise<string[]> {
  const topology = await monitor.queryNodesOrThrow(topologyId);
  assertCanAnnounce(topology, location);
  const nodes = await createNodeHandles(monitor, topology);
  const settings = SETTINGS_BY_LOCATION[location];
  const previousSettings = await Promise.all(nodes.map(readAnnounceSettings));
  try {
    operation.reportStep(text('Configuring the endpoints that {0} nodes announce', nodes.length));
    const isSavedByNode = await Promise.all(nodes.map((node) => applyAnnounceSettings(node, settings)));
    await waitUntil(
      text('waiting for every node of {0} to announce the new endpoints', topology.name),
      async () => {
        const currentTopology = await monitor.queryNodes(topologyId);
        return currentTopology && allNodesAnnounce(currentTopology, settings.hostname)
          ? true
          : new ConditionNotMet('not every node knows it yet');
      },
      { signal: operation.signal, timeoutMs: GOSSIP_TIMEOUT_MS, pollIntervalMs: 200 },
    );
    return nodes.filter((_, i) => !isSavedByNode[i]).map(({ name }) => name);
  } catch (error) {
    operation.reportStep(text('Restoring the previous endpoints'));
    const restorePromises = nodes.map((node, i) =>
      applyAnnounceSettings(node, previousSettings[i] ?? SETTINGS_BY_LOCATION.containers),
    );
    await Promise.all(restorePromises).catch(warnOnError(monitor.log, 'announcing as before'));
    throw error;
  } finally {
    await monitor.queryNodes(topologyId);
  }
}

interface AnnounceSettings {
  readonly hostname: string;
  readonly endpointType: string;
}

const SETTINGS_BY_LOCATION: Readonly<Record<ClientLocation, AnnounceSettings>> = {
  host: { hostname: ANNOUNCED_LOOPBACK, endpointType: 'hostname' },
  containers: { hostname: '', endpointType: 'ip' },
};

const MAP_ADDRESSES_ADVICE = text(
  'Use {0} to get client code that maps the node addresses.',
  userActionTitle('connectionCode'),
);

function assertCanAnnounce(topology: TopologySnapshot, location: ClientLocation): void {
  if (topology.shape !== 'cluster')
    throw new Failure(
      text('{0} is not a cluster, so the endpoints that its nodes announce cannot be changed', topology.name),
      {
        next:
          topology.shape === 'sentinel' && topology.origin === 'created'
            ? text('To change where the clients of a Sentinel topology run, create a new topology.')
            : MAP_ADDRESSES_ADVICE,
      },
    );
  const unresponsiveNode = topology.nodes.find((node) => node.pollResult.kind !== 'data');
  if (unresponsiveNode)
    throw new Failure(
      text('{0} is not responding, but this operation has to reconfigure every node', unresponsiveNode.name),
    );
  if (location !== 'host') return;
  const remappedNode = topology.nodes.find((node) => node.container?.publishedPort !== node.port);
  if (remappedNode)
    throw new Failure(
      text(
        '{0} is not published on the same port number that it listens on, so clients redirected to port {1} would not reach it',
        remappedNode.name,
        remappedNode.port,
      ),
      { next: MAP_ADDRESSES_ADVICE },
    );
}

async function readAnnounceSettings(node: NodeHandle): Promise<AnnounceSettings> {
  const replies = await node.connection.runAllSettled([
    ['CONFIG', 'GET', 'cluster-announce-hostname'],
    ['CONFIG', 'GET', 'cluster-preferred-endpoint-type'],
  ]);
  const [hostname, endpointType] = replies.map((reply) =>
    Array.isArray(reply) && typeof reply[1] === 'string' ? reply[1] : undefined,
  );
  if (hostname === undefined || endpointType === undefined)
    throw new Failure(text('{0} cannot announce a host name', node.name), {
      next: text('This requires Redis 7.0 or later. {0}', MAP_ADDRESSES_ADVICE),
    });
  return { hostname, endpointType };
}

/** The commands sent to every node, for previewing them. */
export const announceEndpointCommands = (location: ClientLocation): string[][] =>
  commandsForSettings(SETTINGS_BY_LOCATION[location]);

const commandsForSettings = ({ hostname, endpointType }: AnnounceSettings): string[][] => [
  ['CONFIG', 'SET', 'cluster-announce-hostname', hostname],
  ['CONFIG', 'SET', 'cluster-preferred-endpoint-type', endpointType],
  ['CONFIG', 'REWRITE'],
];

/** @returns false when the node runs without a configuration file and will forget the setting when it stops */
async function applyAnnounceSettings(
  { name, connection }: NodeHandle,
  settings: AnnounceSettings,
): Promise<boolean> {
  const replies = await connection.runAllSettled(commandsForSettings(settings));
  const refusal = replies.find((reply) => reply instanceof ServerError);
  if (!(refusal instanceof ServerError)) return true;
  if (refusal === replies.at(-1) && NO_CONFIG_FILE_PATTERN.test(refusal.message)) return false;
  throw new Failure(text('{0} rejected the new endpoint settings', name), { why: refusal.message });
}

/** Error of a server that was started with arguments only (config.c, configRewriteCommand). */
const NO_CONFIG_FILE_PATTERN = /without a config file/i;

/** Whether every node reports the host name for itself and for all others. */
function allNodesAnnounce(topology: TopologySnapshot, hostname: string): boolean {
  if (announcedClientLocation(topology) === undefined) return false;
  return topology.nodes.every(
    ({ pollResult }) =>
      pollResult.kind === 'data' &&
      pollResult.cluster?.peers.every((peer) => (peer.hostname ?? '') === hostname),
  );
}
