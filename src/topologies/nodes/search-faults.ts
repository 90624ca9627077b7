import { errorMessage } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole, ownSlots } from '../../core/model/topology';
import type { ServerAccess } from '../../core/monitor/roles';
import { searchVersionIn } from '../../core/redis/queries/query-evidence';
import { isServerTrouble } from './node-handle';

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
