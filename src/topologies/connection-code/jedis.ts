import { CA_FILE_VARIABLE, GENERATED_CLIENT_NAME } from '../../core/model/client-environment';
import type { Address, ConnectionInfo } from '../../core/model/connection-info';
import { doubleQuoted } from '../../core/model/quoting';
import {
  errorHandlerCommentLines,
  firstNodeAddress,
  hasFailover,
  indentLines,
  joinCodeLines,
} from './common';
import { JAVA_PASSWORD_EXPRESSION, javaAddressMapLines, withSeparatingCommas } from './java';
import { JEDIS_LIBRARY } from './libraries/java-libraries';

const hostAndPort = ({ host, port }: Address) => `new HostAndPort(${doubleQuoted(host)}, ${port})`;

const loginCalls = ({ user, requiresPassword: password }: ConnectionInfo) =>
  password && `${user ? `.user(${doubleQuoted(user)})` : ''}.password(${JAVA_PASSWORD_EXPRESSION})`;

/**
 * Code for Jedis 7.2 and later, where RedisClient, RedisClusterClient and RedisSentinelClient replaced JedisPooled,
 * JedisCluster and JedisSentinelPool, which are deprecated or removed (https://github.com/redis/jedis/pull/4355 and
 * 4488). For the builders see src/main/java/redis/clients/jedis/builders. A client configuration's mapper translates
 * every address that client connects to (DefaultJedisSocketFactory). Sentinels have a configuration of their own and
 * need no mapper: Jedis uses only the ones it was given.
 */
export function jedisCode(info: ConnectionInfo): string {
  return joinCodeLines(
    info.natMap.length > 0 && 'import java.util.Map;',
    info.shape !== 'replication' && 'import java.util.Set;',
    'import redis.clients.jedis.*;',
    '',
    ...configLines(info),
    ...errorHandlerCommentLines(info, JEDIS_LIBRARY.endpointReconnectCode.readOnlyHandlerCode),
    ...clientLines(info),
    !info.isUserReadOnly && '    redis.set("greeting", "hello");',
    '    System.out.println(redis.get("greeting"));',
    '}',
  );
}

/** Opens the `try` block in which the client is available. */
function clientLines(info: ConnectionInfo): string[] {
  switch (info.shape) {
    case 'cluster':
      return [
        'try (RedisClusterClient redis = RedisClusterClient.builder()',
        ...addressSetCallLines('nodes', info.nodes),
        '        .clientConfig(config)',
        '        .build()) {',
      ];
    case 'sentinel':
      return [
        'JedisClientConfig sentinelConfig = DefaultJedisClientConfig.builder()',
        ...indentLines(4, [info.tls && '.ssl(true)', info.user !== undefined && loginCalls(info)]),
        '    .build();',
        'try (RedisSentinelClient redis = RedisSentinelClient.builder()',
        `        .masterName(${doubleQuoted(info.masterName)})`,
        ...addressSetCallLines('sentinels', info.sentinels),
        '        .clientConfig(config)',
        '        .sentinelClientConfig(sentinelConfig)',
        '        .build()) {',
      ];
    case 'replication': {
      const master = firstNodeAddress(info);
      return [
        'try (RedisClient redis = RedisClient.builder()',
        `        .hostAndPort(${doubleQuoted(master.host)}, ${master.port})`,
        '        .clientConfig(config)',
        '        .build()) {',
      ];
    }
  }
}

const addressSetCallLines = (method: string, addresses: readonly Address[]) => [
  `        .${method}(Set.of(`,
  ...indentLines(12, withSeparatingCommas(addresses.map(hostAndPort))),
  '        ))',
];

/** The JVM takes trusted certificates from its trust store. */
const TRUST_STORE_COMMENT = [
  `// keytool -importcert -noprompt -alias redis -file "$${CA_FILE_VARIABLE}" -keystore redis.p12 -storepass changeit`,
  '// java -Djavax.net.ssl.trustStore=redis.p12 -Djavax.net.ssl.trustStorePassword=changeit …',
];

/** Other commands time out after 2 s by default. */
const BLOCKING_TIMEOUT_LINES = [
  '// Lets blocking commands such as BLPOP leave a master that has failed. It must be longer than they wait.',
  '// It also ends quiet subscriptions, so give those a client without it.',
  JEDIS_LIBRARY.blockingCommands.timeout(1),
];

function configLines(info: ConnectionInfo): string[] {
  return [
    ...javaAddressMapLines(info, hostAndPort),
    ...(info.tls ? TRUST_STORE_COMMENT : []),
    'JedisClientConfig config = DefaultJedisClientConfig.builder()',
    ...indentLines(4, [
      info.tls && '.ssl(true)',
      loginCalls(info),
      info.natMap.length > 0 && '.hostAndPortMapper(address -> reachedAt.getOrDefault(address, address))',
      `.${JEDIS_LIBRARY.name}(${doubleQuoted(GENERATED_CLIENT_NAME)})`,
      ...(hasFailover(info) ? BLOCKING_TIMEOUT_LINES : []),
    ]),
    '    .build();',
  ];
}
