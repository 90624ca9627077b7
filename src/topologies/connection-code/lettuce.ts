import { GENERATED_CLIENT_NAME } from '../../core/model/client-environment';
import type { Address, ConnectionInfo } from '../../core/model/connection-info';
import { doubleQuoted } from '../../core/model/quoting';
import {
  clientFailoverOptions,
  errorHandlerCommentLines,
  failoverComments,
  firstNodeAddress,
  hasFailover,
  indentLines,
  joinCodeLines,
} from './common';
import {
  JAVA_CA_FILE_EXPRESSION,
  JAVA_PASSWORD_EXPRESSION,
  javaAddressMapLines,
  withSeparatingCommas,
} from './java';
import { LETTUCE_ERROR_CONDITIONS, LETTUCE_LIBRARY, lettuceReconnectCode } from './libraries/java-libraries';

const hostAndPort = ({ host, port }: Address) => `HostAndPort.of(${doubleQuoted(host)}, ${port})`;

/**
 * Code for Lettuce 6 and 7. Sources: MappingSocketAddressResolver (since 5.1), `withSentinel(RedisURI)` of RedisURI's
 * builder (since 5.2), `trustManager(File)` of SslOptions for PEM certificates (since 5.3), all in
 * https://github.com/redis/lettuce. It uses only the sentinels it was given and does not ask them for others.
 */
export function lettuceCode(info: ConnectionInfo): string {
  const imports = [
    'import io.lettuce.core.*;',
    info.shape === 'cluster' && 'import io.lettuce.core.cluster.*;',
    info.shape === 'sentinel' && 'import io.lettuce.core.codec.StringCodec;',
    info.shape === 'sentinel' && 'import io.lettuce.core.masterreplica.MasterReplica;',
    info.natMap.length > 0 && 'import io.lettuce.core.internal.HostAndPort;',
    info.natMap.length > 0 && 'import io.lettuce.core.resource.*;',
    info.tls && 'import java.io.File;',
    hasFailover(info) && 'import java.time.Duration;',
    'import java.util.*;',
    '',
  ];
  const clientClass = info.shape === 'cluster' ? 'RedisClusterClient' : 'RedisClient';
  const resources = info.natMap.length > 0 ? 'resources, ' : '';
  const uris = info.shape === 'cluster' ? 'uris' : 'uri';
  return joinCodeLines(
    ...imports,
    ...javaAddressMapLines(info, hostAndPort),
    ...(info.natMap.length > 0 ? RESOLVER_LINES : []),
    ...failoverComments(clientFailoverOptions(LETTUCE_LIBRARY, info)),
    ...uriLines(info),
    `${clientClass} client = ${clientClass}.create(${resources}${uris});`,
    ...optionLines(info),
    `var connection = ${info.shape === 'sentinel' ? LETTUCE_LIBRARY.leaveOldMasterCode.sentinel : 'client.connect()'};`,
    ...errorHandlerCommentLines(info, lettuceReconnectCode(...Object.values(LETTUCE_ERROR_CONDITIONS))),
    // The resource of a `try` could not be replaced by a new connection.
    'try {',
    !info.isUserReadOnly && '    connection.sync().set("greeting", "hello");',
    '    System.out.println(connection.sync().get("greeting"));',
    '} finally {',
    '    connection.close();',
    '}',
    'client.shutdown();',
    info.natMap.length > 0 && 'resources.shutdown();',
  );
}

function loginCalls({ user, requiresPassword: password }: ConnectionInfo): string {
  if (!password) return '';
  const passwordChars = `${JAVA_PASSWORD_EXPRESSION}.toCharArray()`;
  return user
    ? `.withAuthentication(${doubleQuoted(user)}, ${passwordChars})`
    : `.withPassword(${passwordChars})`;
}

const sslCall = ({ tls }: ConnectionInfo) => (tls ? '.withSsl(true)' : '');

const CLIENT_NAME_CALL = `.withClientName(${doubleQuoted(GENERATED_CLIENT_NAME)})`;

function optionLines({ shape, tls }: ConnectionInfo): string[] {
  if (shape !== 'cluster' && !tls) return [];
  return [
    `client.setOptions(${shape === 'cluster' ? 'ClusterClientOptions' : 'ClientOptions'}.builder()`,
    ...indentLines(4, [
      shape === 'cluster' && `.topologyRefreshOptions(${LETTUCE_LIBRARY.leaveOldMasterCode.cluster})`,
      tls && `.sslOptions(SslOptions.builder().trustManager(new File(${JAVA_CA_FILE_EXPRESSION})).build())`,
      '.build());',
    ]),
  ];
}

function uriLines(info: ConnectionInfo): string[] {
  const uriOf = ({ host, port }: Address, withLogin = true) =>
    `RedisURI.builder().withHost(${doubleQuoted(host)}).withPort(${port})${sslCall(info)}${withLogin ? loginCalls(info) : ''}${info.shape === 'sentinel' ? '' : CLIENT_NAME_CALL}${hasFailover(info) ? LETTUCE_LIBRARY.timeout : ''}.build()`;
  switch (info.shape) {
    case 'cluster':
      return [
        'List<RedisURI> uris = List.of(',
        ...indentLines(4, withSeparatingCommas(info.nodes.map((a) => uriOf(a)))),
        ');',
      ];
    case 'sentinel': {
      if (info.user || info.tls) {
        // Sentinels that need a login or TLS must each be given as a URI.
        return [
          'RedisURI uri = RedisURI.builder()',
          ...indentLines(4, [
            ...info.sentinels.map((a) => `.withSentinel(${uriOf(a, info.user !== undefined)})`),
            `.withSentinelMasterId(${doubleQuoted(info.masterName)})`,
            sslCall(info) || false,
            loginCalls(info) || false,
            CLIENT_NAME_CALL,
            LETTUCE_LIBRARY.timeout,
          ]),
          '    .build();',
        ];
      }
      const [first = { host: '127.0.0.1', port: 26379 }, ...otherSentinels] = info.sentinels;
      return [
        `RedisURI uri = RedisURI.Builder.sentinel(${doubleQuoted(first.host)}, ${first.port}, ${doubleQuoted(info.masterName)})`,
        ...indentLines(4, [
          ...otherSentinels.map(({ host, port }) => `.withSentinel(${doubleQuoted(host)}, ${port})`),
          info.requiresPassword && loginCalls(info),
          CLIENT_NAME_CALL,
          LETTUCE_LIBRARY.timeout,
        ]),
        '    .build();',
      ];
    }
    case 'replication':
      return [`RedisURI uri = ${uriOf(firstNodeAddress(info))};`];
  }
}

const RESOLVER_LINES = [
  'ClientResources resources = ClientResources.builder()',
  '    .socketAddressResolver(MappingSocketAddressResolver.create(',
  '        DnsResolvers.UNRESOLVED, address -> reachedAt.getOrDefault(address, address)))',
  '    .build();',
];
