import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { ServerCommandInfo } from '../../../../src/learn/console/command-list';
import { master, observed, sentinel, topology, view } from '../../../fixtures/offline/observed';

const ARITIES = {
  ...{ SET: -3, GET: 2, DEL: -2, INCR: 2, KEYS: 2, TYPE: 2, SORT: -2, RPUSH: -3, BLPOP: -3, SELECT: 2 },
  ...{ PING: -1, INFO: -1, ROLE: 1, SAVE: 1, AUTH: -2, FLUSHDB: -1, SLAVEOF: 3, REPLICAOF: 3, CLUSTER: -2 },
  ...{ 'CLUSTER MEET': -4, 'CLUSTER REPLICATE': 3, 'CLUSTER NODES': 2, 'CLUSTER ADDSLOTS': -3 },
  ...{ 'CLUSTER ADDSLOTSRANGE': -4, 'CLUSTER FLUSHSLOTS': 2, 'CLUSTER INFO': 2, 'CLUSTER FAILOVER': -2 },
  ...{ DBSIZE: 1, SHUTDOWN: -1, DEBUG: -2, CONFIG: -2, 'CONFIG SET': -4, MIGRATE: -6 },
  ...{ FLUSHALL: -1, UNLINK: -2, HDEL: -3, ZREMRANGEBYSCORE: 4, EVAL: -3, FUNCTION: -2 },
};

export const LIST: readonly ServerCommandInfo[] = Object.entries(ARITIES).map(([name, arity]) => ({
  name,
  arity,
  isReadOnly: false,
  hasKeys: false,
}));

const at = (port: number) => ({ port, container: { publishedPort: port } });

/** Three unconnected data nodes n0 to n2 at 10.0.0.2 and up, and three sentinels n3 to n5 that monitor nothing. */
export function withSentinels(firstPort = 6379): TopologySnapshot {
  const idle = { ...sentinel(), masterViews: [] };
  return topology('sentinel', [
    ...[0, 1, 2].map((i) => observed(i, master(), at(firstPort + i))),
    ...[0, 1, 2].map((i) =>
      observed(3 + i, idle, { ...at(firstPort + 20_000 + i), intendedRole: 'sentinel' }),
    ),
  ]);
}

export const idOf = (node: number): string => `${node}`.repeat(40);

/** Six cluster nodes n0 to n5 that have not met. */
export const unmet = (firstPort = 7000): TopologySnapshot =>
  topology(
    'cluster',
    [0, 1, 2, 3, 4, 5].map((i) =>
      observed(i, master(0, [], view(idOf(i), { [idOf(i)]: [] })), at(firstPort + i)),
    ),
  );
