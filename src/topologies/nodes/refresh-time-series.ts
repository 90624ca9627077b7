import { errorMessage, Failure } from '../../core/model/failure';
import { timeSeriesNeedsClusterRefresh } from '../../core/model/observed/time-series';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import { isLoadingError } from '../../core/redis/reply';
import { cancelableDelay } from '../../core/wait';
import { isServerRequestError } from './server-errors';
import { awaitAllThenThrow, ConditionNotMet, waitUntil, waitWithProgress } from './wait';

/** Nodes usually exchange pings within a few seconds. */
const GOSSIP_TIMEOUT_MS = 15_000;

/**
 * Tells the time series module of each node who the masters are now. Before Redis 8.10, it would otherwise answer
 * queries such as TS.MRANGE from one shard, or ask former masters. Only clusters that Topology Lab created are changed.
 * A failure on a node is only logged, so it does not change the outcome of the preceding operation.
 * @param startOperation the operation, if it has started nodes: those that are still loading their data are then waited
 * for
 * @throws Cancelled during that wait
 */
export async function refreshTimeSeriesClusterMap(
  monitor: RedisServerAccess,
  topologyId: string,
  startOperation?: OperationContext,
): Promise<void> {
  const topology = monitor.store.get(topologyId);
  if (topology?.shape !== 'cluster' || topology.origin !== 'created') return;
  // The nodes' last poll results are no guide here: a node that has just started has not been polled yet.
  const runningNodes = topology.nodes.filter((node) => node.container?.state === 'running');
  await awaitAllThenThrow(
    runningNodes.map(async ({ id, name }) => {
      const refresh = async (reportCause?: (cause: string) => void): Promise<void> => {
        for (;;)
          try {
            return await refreshTimeSeriesClusterMapOn(await monitor.connectionTo(id));
          } catch (error) {
            if (!isServerRequestError(error) && !(error instanceof Failure)) throw error;
            if (!startOperation || !isLoadingError(error))
              return monitor.log.warn(
                `time series on ${name} may not know the other masters: ${errorMessage(error)}`,
              );
            reportCause?.(errorMessage(error));
            await cancelableDelay(200, startOperation.signal);
          }
      };
      await (startOperation
        ? waitWithProgress(startOperation.reportStep, text('Waiting for {0} to respond', name), refresh)
        : refresh());
    }),
  );
}

/** {@link refreshTimeSeriesClusterMap} for one node. @throws Failure, NoRouteError, NoReplyError, ServerError */
export async function refreshTimeSeriesClusterMapOn(connection: NodeConnection): Promise<void> {
  // Unlike MODULE LIST, this is answered while the server is loading.
  const modules = String(await connection.run(['INFO', 'modules']));
  if (!timeSeriesNeedsClusterRefresh(modules)) return;
  // Right after a restart, a master's hostname can be unknown for a moment. The module would keep "?" as its address.
  const knowsEndpoints = async (): Promise<boolean> => {
    const ranges: unknown = await connection.run(['CLUSTER', 'SLOTS']);
    return Array.isArray(ranges) && ranges.every(([, , [endpoint]]) => endpoint !== '?');
  };
  const refresh = async (): Promise<ConditionNotMet | undefined> => {
    const knewEndpoints = await knowsEndpoints();
    await connection.run(['TIMESERIES.REFRESHCLUSTER']);
    return knewEndpoints && (await knowsEndpoints())
      ? undefined
      : new ConditionNotMet('the hostname of a master is unknown');
  };
  await waitUntil(text('{0}', 'TIMESERIES.REFRESHCLUSTER'), refresh, {
    signal: NEVER_ABORTED,
    timeoutMs: GOSSIP_TIMEOUT_MS,
    pollIntervalMs: 200,
  });
}
