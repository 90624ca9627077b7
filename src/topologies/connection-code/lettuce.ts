import { CLIENT_NAME } from '../../core/model/client-environment';
import type { Address, ConnectionInfo } from '../../core/model/connection-info';
import { doubleQuoted } from '../../core/model/quoting';
import {
  failoverComments,
  failoverOptions,
  firstNode,
  handlerComment,
  hasFailover,
  indented,
  joined,
} from './common';
import { addressMap, CA_FILE, PASSWORD, separated } from './java';
import { LETTUCE, LETTUCE_ERRORS, lettuceReconnect } from './libraries/java-libraries';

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
  const client = info.shape === 'cluster' ? 'RedisClusterClient' : 'RedisClient';
  const resources = info.natMap.length > 0 ? 'resources, ' : '';
  const uris = info.shape === 'cluster' ? 'uris' : 'uri';
  return joined(
    ...imports,
    ...addressMap(info, hostAndPort),
    ...(info.natMap.length > 0 ? RESOLVER : []),
    ...failoverComments(failoverOptions(LETTUCE, info)),
    ...uri(info),
    `${client} client = ${client}.create(${resources}${uris});`,
    ...options(info),
    `var connection = ${info.shape === 'sentinel' ? LETTUCE.leave.sentinel : 'client.connect()'};`,
    ...handlerComment(info, lettuceReconnect(...Object.values(LETTUCE_ERRORS))),
    // The resource of a `try` could not be replaced by a new connection.
    'try {',
    !info.readOnly && '    connection.sync().set("greeting", "hello");',
    '    System.out.println(connection.sync().get("greeting"));',
    '} finally {',
    '    connection.close();',
    '}',
    'client.shutdown();',
    info.natMap.length > 0 && 'resources.shutdown();',
  );
}

function passwordFrom({ user, password }: ConnectionInfo): string {
  if (!password) return '';
  const word = `${PASSWORD}.toCharArray()`;
  return user ? `.withAuthentication(${doubleQuoted(user)}, ${word})` : `.withPassword(${word})`;
}

const ssl = ({ tls }: ConnectionInfo) => (tls ? '.withSsl(true)' : '');

const NAMED = `.withClientName(${doubleQuoted(CLIENT_NAME)})`;

function options({ shape, tls }: ConnectionInfo): string[] {
  if (shape !== 'cluster' && !tls) return [];
  return [
    `client.setOptions(${shape === 'cluster' ? 'ClusterClientOptions' : 'ClientOptions'}.builder()`,
    ...indented(4, [
      shape === 'cluster' && `.topologyRefreshOptions(${LETTUCE.leave.cluster})`,
      tls && `.sslOptions(SslOptions.builder().trustManager(new File(${CA_FILE})).build())`,
      '.build());',
    ]),
  ];
}

function uri(info: ConnectionInfo): string[] {
  const one = ({ host, port }: Address, login = true) =>
    `RedisURI.builder().withHost(${doubleQuoted(host)}).withPort(${port})${ssl(info)}${login ? passwordFrom(info) : ''}${info.shape === 'sentinel' ? '' : NAMED}${hasFailover(info) ? LETTUCE.timeout : ''}.build()`;
  switch (info.shape) {
    case 'cluster':
      return [
        'List<RedisURI> uris = List.of(',
        ...indented(4, separated(info.nodes.map((a) => one(a)))),
        ');',
      ];
    case 'sentinel': {
      if (info.user || info.tls) {
        // Sentinels that need a login or TLS must each be given as a URI.
        return [
          'RedisURI uri = RedisURI.builder()',
          ...indented(4, [
            ...info.sentinels.map((a) => `.withSentinel(${one(a, info.user !== undefined)})`),
            `.withSentinelMasterId(${doubleQuoted(info.masterName)})`,
            ssl(info) || false,
            passwordFrom(info) || false,
            NAMED,
            LETTUCE.timeout,
          ]),
          '    .build();',
        ];
      }
      const [first = { host: '127.0.0.1', port: 26379 }, ...more] = info.sentinels;
      return [
        `RedisURI uri = RedisURI.Builder.sentinel(${doubleQuoted(first.host)}, ${first.port}, ${doubleQuoted(info.masterName)})`,
        ...indented(4, [
          ...more.map(({ host, port }) => `.withSentinel(${doubleQuoted(host)}, ${port})`),
          info.password && passwordFrom(info),
          NAMED,
          LETTUCE.timeout,
        ]),
        '    .build();',
      ];
    }
    case 'replication':
      return [`RedisURI uri = ${one(firstNode(info))};`];
  }
}

const RESOLVER = [
  'ClientResources resources = ClientResources.builder()',
  '    .socketAddressResolver(MappingSocketAddressResolver.create(',
  '        DnsResolvers.UNRESOLVED, address -> reachedAt.getOrDefault(address, address)))',
  '    .build();',
];
