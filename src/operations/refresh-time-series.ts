import { errorMessage } from '../domain/failure';
import { observedRole } from '../domain/topology';
import type { ServerAccess } from '../monitor/roles';
import type { NodeConnection } from '../redis/connection';
import { moduleVersionIn } from '../redis/query-evidence';
import { isServerTrouble } from './node-handle';

/** The first version of the time series module that follows the cluster by itself: a release candidate of 8.10. */
const FOLLOWS_CLUSTER = 80_990;

/**
 * Tells the time series module of each node who the masters are now. Before Redis 8.10, it would otherwise answer queries
 * such as TS.MRANGE from one shard, or ask former masters. Only clusters that Topology Lab created are changed. A node that
 * fails is logged: the operation before has succeeded all the same.
 */
export async function refreshTimeSeries(monitor: ServerAccess, topologyId: string): Promise<void> {
  const topology = monitor.store.get(topologyId);
  if (topology?.shape !== 'cluster' || topology.origin !== 'created') return;
  const responding = topology.nodes.filter(
    (node) => node.container?.state === 'running' && observedRole(node) !== undefined,
  );
  await Promise.all(
    responding.map(async ({ id, name }) => {
      try {
        await refreshTimeSeriesOn(await monitor.connectionTo(id));
      } catch (error) {
        if (!isServerTrouble(error)) throw error;
        monitor.log.warn(`time series on ${name} may not know the other masters: ${errorMessage(error)}`);
      }
    }),
  );
}

/** The same for one node. @throws NoRoute, NoReply, ServerError */
export async function refreshTimeSeriesOn(connection: NodeConnection): Promise<void> {
  const [modules] = await connection.batch([['MODULE', 'LIST']]);
  const version = moduleVersionIn(modules, 'timeseries');
  if (version !== undefined && version < FOLLOWS_CLUSTER) await connection.run(['TIMESERIES.REFRESHCLUSTER']);
}
