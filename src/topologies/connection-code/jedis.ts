import { CA_VARIABLE, CLIENT_NAME } from '../../core/model/client-environment';
import type { Address, ConnectionInfo } from '../../core/model/connection-info';
import { doubleQuoted } from '../../core/model/quoting';
import { firstNode, handlerComment, hasFailover, indented, joined } from './common';
import { addressMap, PASSWORD, separated } from './java';
import { JEDIS } from './libraries/java-libraries';

const hostAndPort = ({ host, port }: Address) => `new HostAndPort(${doubleQuoted(host)}, ${port})`;

const passwordFrom = ({ user, password }: ConnectionInfo) =>
  password && `${user ? `.user(${doubleQuoted(user)})` : ''}.password(${PASSWORD})`;

/**
 * Code for Jedis 7.2 and later, where RedisClient, RedisClusterClient and RedisSentinelClient replaced JedisPooled,
 * JedisCluster and JedisSentinelPool, which are deprecated or removed (https://github.com/redis/jedis/pull/4355 and
 * 4488). For the builders see src/main/java/redis/clients/jedis/builders. A client configuration's mapper translates
 * every address that client connects to (DefaultJedisSocketFactory). Sentinels have a configuration of their own and
 * need no mapper: Jedis uses only the ones it was given.
 */
export function jedisCode(info: ConnectionInfo): string {
  return joined(
    info.natMap.length > 0 && 'import java.util.Map;',
    info.shape !== 'replication' && 'import java.util.Set;',
    'import redis.clients.jedis.*;',
    '',
    ...config(info),
    ...handlerComment(info, JEDIS.endpoint.onReadOnly),
    ...client(info),
    !info.readOnly && '    redis.set("greeting", "hello");',
    '    System.out.println(redis.get("greeting"));',
    '}',
  );
}

/** Opens the `try` block in which the client is available. */
function client(info: ConnectionInfo): string[] {
  switch (info.shape) {
    case 'cluster':
      return [
        'try (RedisClusterClient redis = RedisClusterClient.builder()',
        ...setOf('nodes', info.nodes),
        '        .clientConfig(config)',
        '        .build()) {',
      ];
    case 'sentinel':
      return [
        'JedisClientConfig sentinelConfig = DefaultJedisClientConfig.builder()',
        ...indented(4, [info.tls && '.ssl(true)', info.user !== undefined && passwordFrom(info)]),
        '    .build();',
        'try (RedisSentinelClient redis = RedisSentinelClient.builder()',
        `        .masterName(${doubleQuoted(info.masterName)})`,
        ...setOf('sentinels', info.sentinels),
        '        .clientConfig(config)',
        '        .sentinelClientConfig(sentinelConfig)',
        '        .build()) {',
      ];
    case 'replication': {
      const master = firstNode(info);
      return [
        'try (RedisClient redis = RedisClient.builder()',
        `        .hostAndPort(${doubleQuoted(master.host)}, ${master.port})`,
        '        .clientConfig(config)',
        '        .build()) {',
      ];
    }
  }
}

const setOf = (method: string, addresses: readonly Address[]) => [
  `        .${method}(Set.of(`,
  ...indented(12, separated(addresses.map(hostAndPort))),
  '        ))',
];

/** The JVM takes trusted certificates from its trust store. */
const TRUST = [
  `// keytool -importcert -noprompt -alias redis -file "$${CA_VARIABLE}" -keystore redis.p12 -storepass changeit`,
  '// java -Djavax.net.ssl.trustStore=redis.p12 -Djavax.net.ssl.trustStorePassword=changeit …',
];

/** Other commands time out after 2 s by default. */
const BLOCKING_TIMEOUT = [
  '// Lets blocking commands such as BLPOP leave a master that has failed. It must be longer than they wait.',
  '// It also ends quiet subscriptions, so give those a client without it.',
  JEDIS.blocking.timeout(1),
];

function config(info: ConnectionInfo): string[] {
  return [
    ...addressMap(info, hostAndPort),
    ...(info.tls ? TRUST : []),
    'JedisClientConfig config = DefaultJedisClientConfig.builder()',
    ...indented(4, [
      info.tls && '.ssl(true)',
      passwordFrom(info),
      info.natMap.length > 0 && '.hostAndPortMapper(address -> reachedAt.getOrDefault(address, address))',
      `.${JEDIS.name}(${doubleQuoted(CLIENT_NAME)})`,
      ...(hasFailover(info) ? BLOCKING_TIMEOUT : []),
    ]),
    '    .build();',
  ];
}
