import { ownSlots } from '../../core/model/cluster-facts';
import { errorMessage, Failure } from '../../core/model/failure';
import { needsClusterRefresh } from '../../core/model/observed/time-series';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import type { ServerAccess } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { searchVersionIn } from '../../core/redis/queries/query-evidence';
import { isLoading } from '../../core/redis/reply';
import { cancelableDelay } from '../../core/wait';
import { isServerRequestError } from './node-handle';
import { NotYet, settleAll, waitUntil, waitWithProgress } from './wait';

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
export async function refreshTimeSeries(
  monitor: ServerAccess,
  topologyId: string,
  startOperation?: OperationContext,
): Promise<void> {
  const topology = monitor.store.get(topologyId);
  if (topology?.shape !== 'cluster' || topology.origin !== 'created') return;
  // The nodes' last answers are no guide here: a node that has just started has not been polled yet.
  const runningNodes = topology.nodes.filter((node) => node.container?.state === 'running');
  await settleAll(
    runningNodes.map(async ({ id, name }) => {
      const refresh = async (reportCause?: (cause: string) => void): Promise<void> => {
        for (;;)
          try {
            return await refreshTimeSeriesOn(await monitor.connectionTo(id));
          } catch (error) {
            if (!isServerRequestError(error) && !(error instanceof Failure)) throw error;
            if (!startOperation || !isLoading(error))
              return monitor.log.warn(
                `time series on ${name} may not know the other masters: ${errorMessage(error)}`,
              );
            reportCause?.(errorMessage(error));
            await cancelableDelay(200, startOperation.signal);
          }
      };
      await (startOperation
        ? waitWithProgress(startOperation.step, text('Waiting for {0} to respond', name), refresh)
        : refresh());
    }),
  );
}

/** {@link refreshTimeSeries} for one node. @throws Failure, NoRoute, NoReply, ServerError */
export async function refreshTimeSeriesOn(connection: NodeConnection): Promise<void> {
  // Unlike MODULE LIST, this is answered while the server is loading.
  const modules = String(await connection.run(['INFO', 'modules']));
  if (!needsClusterRefresh(modules)) return;
  // Right after a restart, a master's hostname can be unknown for a moment. The module would keep "?" as its address.
  const knowsEndpoints = async (): Promise<boolean> => {
    const ranges: unknown = await connection.run(['CLUSTER', 'SLOTS']);
    return Array.isArray(ranges) && ranges.every(([, , [endpoint]]) => endpoint !== '?');
  };
  const refresh = async (): Promise<NotYet | undefined> => {
    const knewEndpoints = await knowsEndpoints();
    await connection.run(['TIMESERIES.REFRESHCLUSTER']);
    return knewEndpoints && (await knowsEndpoints())
      ? undefined
      : new NotYet('the hostname of a master is unknown');
  };
  await waitUntil(text('{0}', 'TIMESERIES.REFRESHCLUSTER'), refresh, {
    signal: NEVER_ABORTED,
    timeoutMs: GOSSIP_TIMEOUT_MS,
    everyMs: 200,
  });
}

/** From this version on, the search module asks all masters. */
const CLUSTER_SEARCH_VERSION = 80_000;

/**
 * Before this release candidate of 8.4, the search module reads CLUSTER SLOTS, and takes each range for a shard
 * (src/coord/rmr/redis_cluster.c).
 */
const SHARD_AWARE_SEARCH_VERSION = 80_390;

interface MasterSearchState {
  readonly name: string;
  readonly version: number;
  readonly slotRangeCount: number;
  readonly indexes: readonly string[];
}

/** Why searches in a cluster fail or give wrong results. Masters that do not respond are left out. */
export async function findSearchProblems(
  monitor: ServerAccess,
  { nodes }: TopologySnapshot,
): Promise<Text[]> {
  const owners = nodes.filter((node) => observedRole(node) === 'master' && ownSlots(node).length > 0);
  const searchStates = await Promise.all(
    owners.map(async (node): Promise<MasterSearchState[]> => {
      try {
        const connection = await monitor.connectionTo(node.id);
        const [modules] = await connection.batch([['MODULE', 'LIST']]);
        const version = searchVersionIn(modules) ?? 0;
        if (version < CLUSTER_SEARCH_VERSION) return [];
        const reply = await connection.run(['FT._LIST']);
        const indexes = Array.isArray(reply) ? reply.map(String) : [];
        return [{ name: node.name, version, slotRangeCount: ownSlots(node).length, indexes }];
      } catch (error) {
        if (!isServerRequestError(error)) throw error;
        monitor.log.warn(`the search indexes of ${node.name} were not checked: ${errorMessage(error)}`);
        return [];
      }
    }),
  );
  const masters = searchStates.flat();
  const allIndexes = [...new Set(masters.flatMap(({ indexes }) => indexes))].sort();
  return allIndexes.length === 0
    ? []
    : masters.flatMap((master) => describeSearchProblems(master, allIndexes));
}

function describeSearchProblems(
  { name, version, slotRangeCount, indexes }: MasterSearchState,
  allIndexes: readonly string[],
): Text[] {
  const missing = allIndexes.filter((index) => !indexes.includes(index));
  const missingIndexesMessage = text(
    '{0} lacks search indexes that other masters have ({1}), so searches fail or miss its keys. Create them again with FT.CREATE.',
    name,
    missing.join(', '),
  );
  const duplicateResultsMessage = text(
    '{0} has {1} ranges of slots. Before Redis 8.4, searches return its documents once for each range. Change to Redis 8.4 or later, or give each master one range.',
    name,
    slotRangeCount,
  );
  return [
    ...(missing.length > 0 ? [missingIndexesMessage] : []),
    ...(slotRangeCount > 1 && version < SHARD_AWARE_SEARCH_VERSION ? [duplicateResultsMessage] : []),
  ];
}
