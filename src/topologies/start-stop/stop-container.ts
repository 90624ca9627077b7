import { readServerStartup } from '../../core/docker/servers/read-startup';
import { stopServerContainer } from '../../core/docker/servers/stop-server';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { readInfoBeforeStop, recordStopPosition } from '../newest-copy/record-stop';
import { CONFIG_REWRITE_COMMAND } from '../nodes/commands';
import { type NodeInTopology, readRole } from '../nodes/node-handle';
import type { OperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import type { ServerStopPolicy } from './master-stop-guard';
import { shutDownServers } from './shut-down';

/** The servers in some containers, as they reply now. Each topology is asked once. @throws Failure */
export async function queryNodesInContainers(
  monitor: ServerAndContainerAccess,
  containerIds: readonly string[],
): Promise<NodeInTopology[]> {
  const isInContainers = ({ container }: NodeSnapshot): boolean =>
    containerIds.some((id) => id === container?.id);
  const servers: NodeInTopology[] = [];
  for (const { id } of monitor.store.topologies.filter(({ nodes }) => nodes.some(isInContainers))) {
    const topology = await monitor.queryNodesOrThrow(id, { retry: true });
    servers.push(...topology.nodes.filter(isInContainers).map((node) => ({ node, topology })));
  }
  return servers;
}

/**
 * Stops a container in such a way that its servers start again in the roles that they have now.
 * @param queriedServers the fresh result of {@link queryNodesInContainers}, also for the containers that stop together
 * with this one
 * @param startContainer starts the container again
 * @returns whether a replica's promotion stays blocked until another one has taken over
 */
export async function stopNodeContainerSafely(
  scope: OperationScope,
  containerId: string,
  queriedServers: readonly NodeInTopology[],
  policy: Omit<ServerStopPolicy, 'isPartOfRestart'>,
  remarks: Remark[],
  startContainer?: () => Promise<void>,
): Promise<boolean> {
  const { monitor, operation } = scope;
  const engine = await monitor.connect();
  const servers = queriedServers.filter(({ node }) => node.container?.id === containerId);
  for (const { node } of servers) await saveRoleBeforeStop(monitor, node.id);
  const stop = async (beforeStop: () => Promise<void>): Promise<void> => {
    await beforeStop();
    try {
      const position = servers[0] && (await readInfoBeforeStop(monitor, servers[0], 'stop'));
      await stopServerContainer(engine, containerId, operation.signal);
      if (position) await recordStopPosition(monitor, position);
    } catch (error) {
      if (!startContainer || !(error instanceof Cancelled)) throw error;
      // The server has been told to exit, which cannot be taken back.
      await stopServerContainer(engine, containerId, AbortSignal.timeout(CANCELED_STOP_TIMEOUT_MS)).catch(
        (secondError: unknown) => {
          throw secondError instanceof Cancelled ? staysStoppedFailure(servers) : secondError;
        },
      );
    }
  };
  const fullPolicy = { ...policy, isPartOfRestart: startContainer !== undefined };
  return shutDownServers(
    scope,
    servers,
    fullPolicy,
    { stop, ...(startContainer && { start: startContainer }) },
    remarks,
  );
}

/** How long a canceled restart still waits to start its node again. */
const CANCELED_STOP_TIMEOUT_MS = 5000;

const staysStoppedFailure = (servers: readonly NodeInTopology[]): Failure =>
  new Failure(
    text(
      'The restart was canceled while {0} was shutting down, so it will stay stopped',
      servers.map(({ node }) => node.name).join(', '),
    ),
    { next: text('Use {0}.', userActionTitle('startAll')) },
  );

/**
 * Runs before a server is stopped. If it would start in a different role, its configuration is saved. An interrupted
 * failover can leave a role unsaved, as can a REPLICAOF typed by hand. This applies only to replication topologies
 * created here, since sentinels and cluster nodes save roles by themselves. A server that does not respond must still
 * be stoppable, so a failure to save is only logged.
 * @throws Failure when the engine does not respond
 */
async function saveRoleBeforeStop(monitor: ServerAndContainerAccess, nodeId: string): Promise<void> {
  const { node, topology } = monitor.store.findNode(nodeId) ?? {};
  if (topology?.shape !== 'replication' || topology.origin === 'discovered') return;
  if (node?.container?.state !== 'running') return;
  const { likelyReplicaOf } = await readServerStartup(await monitor.connect(), node.container.id);
  try {
    const connection = await monitor.connectionTo(nodeId);
    const isReplica = (await readRole({ connection }, ROLE_TIMEOUT_MS)) === 'slave';
    if (isReplica !== Boolean(likelyReplicaOf)) await connection.run(CONFIG_REWRITE_COMMAND);
  } catch (error) {
    monitor.log.warn(`${node.name}: its role was not saved: ${errorMessage(error)}`);
  }
}

/** A server that does not report its role within this time is stopped as it is. */
const ROLE_TIMEOUT_MS = 1500;
