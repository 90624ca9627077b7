import { ownSlots } from '../../core/model/cluster-facts';
import { errorMessage, Failure } from '../../core/model/failure';
import { needsClusterRefresh } from '../../core/model/observed/time-series';
import { NEVER, type OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import type { ServerAccess } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { searchVersionIn } from '../../core/redis/queries/query-evidence';
import { isLoading } from '../../core/redis/reply';
import { rest } from '../../core/wait';
import { isServerTrouble } from './node-handle';
import { NotYet, reportingWait, settleAll, waitUntil } from './wait';

/** Nodes usually exchange pings within a few seconds. ms */
const GOSSIP_MS = 15_000;

/**
 * Tells the time series module of each node who the masters are now. Before Redis 8.10, it would otherwise answer queries
 * such as TS.MRANGE from one shard, or ask former masters. Only clusters that Topology Lab created are changed. A node that
 * fails is logged, which leaves the outcome of the operation before as it is.
 * @param start the operation, if it has started nodes: those that are still loading their data are then waited for
 * @throws Cancelled during that wait
 */
export async function refreshTimeSeries(
  monitor: ServerAccess,
  topologyId: string,
  start?: OperationContext,
): Promise<void> {
  const topology = monitor.store.get(topologyId);
  if (topology?.shape !== 'cluster' || topology.origin !== 'created') return;
  // Their last answers say nothing here: a node that has just started has not been polled yet.
  const running = topology.nodes.filter((node) => node.container?.state === 'running');
  await settleAll(
    running.map(async ({ id, name }) => {
      const refresh = async (because?: (cause: string) => void): Promise<void> => {
        for (;;)
          try {
            return await refreshTimeSeriesOn(await monitor.connectionTo(id));
          } catch (error) {
            if (!isServerTrouble(error) && !(error instanceof Failure)) throw error;
            if (!start || !isLoading(error))
              return monitor.log.warn(
                `time series on ${name} may not know the other masters: ${errorMessage(error)}`,
              );
            because?.(errorMessage(error));
            await rest(200, start.signal);
          }
      };
      await (start
        ? reportingWait(start.step, text('Waiting for {0} to respond', name), refresh)
        : refresh());
    }),
  );
}

/** The same for one node. @throws Failure, NoRoute, NoReply, ServerError */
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
    const knew = await knowsEndpoints();
    await connection.run(['TIMESERIES.REFRESHCLUSTER']);
    return knew && (await knowsEndpoints()) ? undefined : new NotYet('the hostname of a master is unknown');
  };
  await waitUntil(text('{0}', 'TIMESERIES.REFRESHCLUSTER'), refresh, {
    signal: NEVER,
    timeoutMs: GOSSIP_MS,
    everyMs: 200,
  });
}

/** From this version on, the search module asks all masters. */
const ASKS_ALL_MASTERS = 80_000;

/** Before this release candidate of 8.4, it reads CLUSTER SLOTS, and takes each range for a shard (src/coord/rmr/redis_cluster.c). */
const KNOWS_SHARDS = 80_390;

interface SearchingMaster {
  readonly name: string;
  readonly version: number;
  readonly ranges: number;
  readonly indexes: readonly string[];
}

/** Why searches in a cluster fail or give wrong results. Masters that do not respond are left out. */
export async function searchFaults(monitor: ServerAccess, { nodes }: TopologySnapshot): Promise<Text[]> {
  const owners = nodes.filter((node) => observedRole(node) === 'master' && ownSlots(node).length > 0);
  const read = await Promise.all(
    owners.map(async (node): Promise<SearchingMaster[]> => {
      try {
        const connection = await monitor.connectionTo(node.id);
        const [modules] = await connection.batch([['MODULE', 'LIST']]);
        const version = searchVersionIn(modules) ?? 0;
        if (version < ASKS_ALL_MASTERS) return [];
        const listed = await connection.run(['FT._LIST']);
        const indexes = Array.isArray(listed) ? listed.map(String) : [];
        return [{ name: node.name, version, ranges: ownSlots(node).length, indexes }];
      } catch (error) {
        if (!isServerTrouble(error)) throw error;
        monitor.log.warn(`the search indexes of ${node.name} were not checked: ${errorMessage(error)}`);
        return [];
      }
    }),
  );
  const masters = read.flat();
  const all = [...new Set(masters.flatMap(({ indexes }) => indexes))].sort();
  return all.length === 0 ? [] : masters.flatMap((master) => faultsOf(master, all));
}

function faultsOf({ name, version, ranges, indexes }: SearchingMaster, all: readonly string[]): Text[] {
  const missing = all.filter((index) => !indexes.includes(index));
  const lacking = text(
    '{0} lacks search indexes that other masters have ({1}), so searches fail or miss its keys. Create them again with FT.CREATE.',
    name,
    missing.join(', '),
  );
  const repeated = text(
    '{0} has {1} ranges of slots. Before Redis 8.4, searches return its documents once for each range. Change to Redis 8.4 or later, or give each master one range.',
    name,
    ranges,
  );
  return [
    ...(missing.length > 0 ? [lacking] : []),
    ...(ranges > 1 && version < KNOWS_SHARDS ? [repeated] : []),
  ];
}
