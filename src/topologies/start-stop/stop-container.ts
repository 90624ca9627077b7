import { stopServer } from '../../core/docker/containers/stop-server';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import type { NodeControl } from '../../core/monitor/roles';
import { readStartup } from '../../core/startup/read-startup';
import { REWRITE } from '../failover/failover-plan';
import { type Remark, roleOf, type Server, type Work } from '../nodes/node-handle';
import type { Policy } from './master-guard';
import { withStopRecord } from './newest-copy/record-stop';
import { takeDown } from './take-down';

/** The servers in some containers, as they reply now. Each topology is asked once. @throws Failure */
export async function serversIn(monitor: NodeControl, containerIds: readonly string[]): Promise<Server[]> {
  const isIn = ({ container }: NodeSnapshot): boolean => containerIds.some((id) => id === container?.id);
  const found: Server[] = [];
  for (const { id } of monitor.store.topologies.filter(({ nodes }) => nodes.some(isIn))) {
    const topology = await monitor.query(id, { retry: true });
    found.push(...topology.nodes.filter(isIn).map((node) => ({ node, topology })));
  }
  return found;
}

/**
 * Stops a container in such a way that its servers start again in the roles that they have now.
 * @param asked what {@link serversIn} has just found, also in the containers that stop together with this one
 * @param start starts it again
 * @returns whether a replica stays held back until another one has taken over
 */
export async function stopContainerOf(
  work: Work,
  containerId: string,
  asked: readonly Server[],
  policy: Omit<Policy, 'comesBack'>,
  remarks: Remark[],
  start?: () => Promise<void>,
): Promise<boolean> {
  const { monitor, operation } = work;
  const engine = await monitor.connect();
  const servers = asked.filter(({ node }) => node.container?.id === containerId);
  for (const { node } of servers) await saveRoleBeforeStop(monitor, node.id);
  const stop = async (beforeStop: () => Promise<void>): Promise<void> => {
    await beforeStop();
    const end = () => stopServer(engine, containerId, operation.signal);
    try {
      await (servers[0] ? withStopRecord(monitor, servers[0], 'stop', end) : end());
    } catch (error) {
      if (!start || !(error instanceof Cancelled)) throw error;
      // The server has been told to exit, which cannot be taken back.
      await stopServer(engine, containerId, AbortSignal.timeout(AFTER_CANCEL_MS)).catch((again: unknown) => {
        throw again instanceof Cancelled ? staysStopped(servers) : again;
      });
    }
  };
  const whole = { ...policy, comesBack: start !== undefined };
  return takeDown(work, servers, whole, { stop, ...(start && { start }) }, remarks);
}

/** How long a canceled restart still waits to start its node again, in ms. */
const AFTER_CANCEL_MS = 5000;

const staysStopped = (servers: readonly Server[]): Failure =>
  new Failure(
    text(
      'The restart was canceled while {0} was shutting down, so it will stay stopped',
      servers.map(({ node }) => node.name).join(', '),
    ),
    { next: text('Use {0}.', userAction('startAll')) },
  );

/**
 * Runs before a server is stopped. If it would start in a different role, its configuration is saved. An interrupted
 * failover can leave a role unsaved, as can a REPLICAOF typed by hand. This applies only to replication topologies
 * created here, since sentinels and cluster nodes save roles by themselves. A server that does not respond must still
 * be stoppable, so a failure to save is only logged.
 * @throws Failure when the engine does not respond
 */
async function saveRoleBeforeStop(monitor: NodeControl, nodeId: string): Promise<void> {
  const { node, topology } = monitor.store.findNode(nodeId) ?? {};
  if (topology?.shape !== 'replication' || topology.origin === 'discovered') return;
  if (node?.container?.state !== 'running') return;
  const { mayFollow } = await readStartup(await monitor.connect(), node.container.id);
  try {
    const connection = await monitor.connectionTo(nodeId);
    const isReplica = (await roleOf({ connection }, ROLE_MS)) === 'slave';
    if (isReplica !== Boolean(mayFollow)) await connection.run(REWRITE);
  } catch (error) {
    monitor.log.warn(`${node.name}: its role was not saved: ${errorMessage(error)}`);
  }
}

/** A server that does not report its role within this time is stopped as it is, ms. */
const ROLE_MS = 1500;
