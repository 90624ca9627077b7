import type { Shape } from '../spec';
import { type Text, text } from '../text';
import { type ProgramImpact, programName } from './program-impact';
import type { ProgramIdentity } from './program-log';

interface Library {
  /** How it introduces itself (`CLIENT SETINFO lib-name`). */
  readonly reportsAs: RegExp;
  /** Sets the client's name. */
  readonly name: string;
  /** Limits how long it waits for a reply. */
  readonly timeout: string;
  /** What decides whether it connects again. */
  readonly reconnect: string;
  /** What finds the current master. */
  readonly master: Readonly<Record<'sentinel' | 'cluster', string>>;
}

/**
 * The options that decide whether a program survives a failover, from the documentation of each library:
 * redis.io/docs/latest/develop/clients (production usage), and for what goes wrong without them redis/redis-py#1232,
 * redis/lettuce#2082, StackExchange/StackExchange.Redis#1848, taskforcesh/bullmq#4378.
 */
const LIBRARIES: readonly Library[] = [
  {
    reportsAs: /^ioredis/i,
    name: 'connectionName',
    timeout: 'commandTimeout, socketTimeout',
    reconnect: "retryStrategy, on('error')",
    master: { sentinel: 'sentinels, name', cluster: 'new Cluster()' },
  },
  {
    reportsAs: /^node-redis/i,
    name: 'name',
    timeout: 'socket.socketTimeout',
    reconnect: "on('error'), socket.reconnectStrategy",
    master: { sentinel: 'createSentinel()', cluster: 'createCluster()' },
  },
  {
    reportsAs: /^redis-py/i,
    name: 'client_name',
    timeout: 'socket_timeout',
    reconnect: 'retry, retry_on_error',
    master: { sentinel: 'Sentinel.master_for()', cluster: 'RedisCluster()' },
  },
  {
    reportsAs: /^jedis/i,
    name: 'clientName',
    timeout: 'socketTimeoutMillis',
    reconnect: 'testOnBorrow',
    master: { sentinel: 'RedisSentinelClient', cluster: 'RedisClusterClient' },
  },
  {
    reportsAs: /^lettuce/i,
    name: 'RedisURI.clientName',
    timeout: 'TimeoutOptions, SocketOptions.tcpUserTimeout',
    reconnect: 'ClientOptions.autoReconnect',
    master: {
      sentinel: 'RedisURI.withSentinel()',
      cluster: 'RedisClusterClient, ClusterTopologyRefreshOptions',
    },
  },
  {
    reportsAs: /^go-redis/i,
    name: 'ClientName',
    timeout: 'ReadTimeout',
    reconnect: 'MaxRetries',
    master: { sentinel: 'NewFailoverClient()', cluster: 'NewClusterClient()' },
  },
  {
    reportsAs: /^SE\.Redis/i,
    name: 'ClientName',
    timeout: 'SyncTimeout, HeartbeatConsistencyChecks',
    reconnect: 'AbortOnConnectFail=false',
    master: { sentinel: 'ServiceName', cluster: 'ConnectionMultiplexer' },
  },
];

const libraryOf = ({ library }: ProgramIdentity) =>
  LIBRARIES.find(({ reportsAs }) => reportsAs.test(library));

/** What usually helps programs that did not come back, and how to tell programs apart. */
export function programAdvice(programs: readonly ProgramImpact[], shape: Shape): Text[] {
  const found = programs.filter(({ outcome }) => outcome === 'gone').map((one) => howToReturn(one, shape));
  const unnamed = programs.filter(({ name }) => name === '');
  const options = new Set(unnamed.map((one) => libraryOf(one)?.name ?? 'CLIENT SETNAME'));
  if (unnamed.length > 0)
    found.push(
      text(
        'Give your programs a name, so that you can tell them apart here and in CLIENT LIST. Set it with: {0}',
        [...options].join(', '),
      ),
    );
  return found;
}

function howToReturn(program: ProgramImpact, shape: Shape): Text {
  const library = libraryOf(program);
  const name = programName(program);
  const withOptions = (advice: Text, options: string | undefined) =>
    options === undefined ? advice : text('{0} Options of {1}: {2}.', advice, program.library, options);
  if (program.ending === 'disconnected')
    return withOptions(
      text(
        '{0}: it has ended, or only knows the address of a node that is gone. Handle connection errors, and never stop reconnecting.',
        name,
      ),
      library?.reconnect,
    );
  if (program.ending === 'silent')
    return withOptions(
      text('{0}: limit how long it waits for a reply. The one it waits for may never arrive.', name),
      library?.timeout,
    );
  if (shape === 'replication')
    return text(
      '{0}: it uses a fixed address. Without sentinels, nothing tells programs which node is master now.',
      name,
    );
  return withOptions(
    shape === 'sentinel'
      ? text('{0}: it uses a fixed address. Let it ask the sentinels for the master.', name)
      : text('{0}: it does not follow the cluster. Use a client for clusters.', name),
    library?.master[shape],
  );
}
