import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { errorMessage } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { searchVersionIn } from '../../core/redis/queries/query-evidence';
import { isServerRequestError } from './server-errors';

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
export async function findClusterSearchProblems(
  monitor: RedisServerAccess,
  { nodes }: TopologySnapshot,
): Promise<Text[]> {
  const mastersWithSlots = nodes.filter(
    (node) => observedRole(node) === 'master' && claimedSlotsOf(node).length > 0,
  );
  const searchStates = await Promise.all(
    mastersWithSlots.map(async (node): Promise<MasterSearchState[]> => {
      try {
        const connection = await monitor.connectionTo(node.id);
        const [modules] = await connection.runAllSettled([['MODULE', 'LIST']]);
        const version = searchVersionIn(modules) ?? 0;
        if (version < CLUSTER_SEARCH_VERSION) return [];
        const reply = await connection.run(['FT._LIST']);
        const indexes = Array.isArray(reply) ? reply.map(String) : [];
        return [{ name: node.name, version, slotRangeCount: claimedSlotsOf(node).length, indexes }];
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
  const missingIndexes = allIndexes.filter((index) => !indexes.includes(index));
  const missingIndexesMessage = text(
    '{0} lacks search indexes that other masters have ({1}), so searches fail or miss its keys. Create them again with FT.CREATE.',
    name,
    missingIndexes.join(', '),
  );
  const duplicateResultsMessage = text(
    '{0} has {1} ranges of slots. Before Redis 8.4, searches return its documents once for each range. Change to Redis 8.4 or later, or give each master one range.',
    name,
    slotRangeCount,
  );
  return [
    ...(missingIndexes.length > 0 ? [missingIndexesMessage] : []),
    ...(slotRangeCount > 1 && version < SHARD_AWARE_SEARCH_VERSION ? [duplicateResultsMessage] : []),
  ];
}
