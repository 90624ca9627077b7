import {
  CA_FILE_VARIABLE,
  GENERATED_CLIENT_NAME,
  PASSWORD_VARIABLE,
} from '../../core/model/client-environment';
import { allAddressMappings, type ConnectionInfo, formatHostPort } from '../../core/model/connection-info';
import { doubleQuoted } from '../../core/model/quoting';
import { firstNodeAddress, hasFailover, indentLines, joinCodeLines } from './common';
import { GO_REDIS_LIBRARY } from './libraries/go-library';

/**
 * Code for go-redis 9. Its Dialer translates addresses: in a cluster client those of the nodes, in a failover client
 * those of masters and sentinels, including sentinels learned from other sentinels (`sentinelOptions`,
 * `masterReplicaDialer` in https://github.com/redis/go-redis/blob/master/sentinel.go). `TLSConfig` is ignored when a
 * custom dialer is set.
 */
export function goRedisCode(info: ConnectionInfo): string {
  const hasNatMap = info.natMap.length > 0;
  const timeoutLines = hasFailover(info) ? TIMEOUT_LINES : [];
  const commonOptions = [
    info.user && `Username: ${doubleQuoted(info.user)},`,
    info.requiresPassword && `Password: os.Getenv("${PASSWORD_VARIABLE}"),`,
    hasNatMap && 'Dialer:   dial,',
    info.tls && !hasNatMap && 'TLSConfig: trusted(),',
    `${GO_REDIS_LIBRARY.name}: ${doubleQuoted(GENERATED_CLIENT_NAME)},`,
    ...timeoutLines,
  ];
  return joinCodeLines(
    'package main',
    '',
    'import (',
    ...indentLines(4, [
      '"context"',
      info.tls && '"crypto/tls"',
      info.tls && '"crypto/x509"',
      '"fmt"',
      hasNatMap && '"net"',
      (info.requiresPassword || info.tls) && '"os"',
      timeoutLines.length > 0 && '"time"',
    ]),
    '',
    '    "github.com/redis/go-redis/v9"',
    ')',
    '',
    ...(info.tls ? TLS_CONFIG_LINES : []),
    ...(hasNatMap ? dialerLines(info) : []),
    'func main() {',
    '    ctx := context.Background()',
    ...indentLines(4, clientLines(info, commonOptions)),
    '    defer client.Close()',
    ...indentLines(4, info.shape === 'cluster' ? CLUSTER_RELOAD_LINES : []),
    ...(info.isUserReadOnly ? [] : WRITE_LINES),
    '    fmt.Println(client.Get(ctx, "greeting").Val())',
    '}',
  );
}

const TIMEOUT_LINES = [
  '// Lets the client leave a master that has failed.',
  '// Blocking commands such as BLPOP ignore it, so give them a short wait time instead of 0.',
  `${GO_REDIS_LIBRARY.timeout},`,
];

const CLUSTER_RELOAD_LINES = [
  '// Without this, the client can take a minute to find a new master.',
  ...GO_REDIS_LIBRARY.leaveOldMasterCode.cluster.split('\n'),
];

const WRITE_LINES = [
  '    if err := client.Set(ctx, "greeting", "hello", 0).Err(); err != nil {',
  '        panic(err)',
  '    }',
];

function clientLines(info: ConnectionInfo, commonOptions: readonly (string | false | undefined)[]): string[] {
  const quoteEach = (lines: readonly string[]) => lines.map((line) => `${doubleQuoted(line)},`);
  switch (info.shape) {
    case 'cluster':
      return [
        'client := redis.NewClusterClient(&redis.ClusterOptions{',
        '    Addrs: []string{',
        ...indentLines(8, quoteEach(info.nodes.map(formatHostPort))),
        '    },',
        ...indentLines(4, commonOptions),
        '})',
      ];
    case 'sentinel':
      return [
        'client := redis.NewFailoverClient(&redis.FailoverOptions{',
        `    MasterName: ${doubleQuoted(info.masterName)},`,
        '    SentinelAddrs: []string{',
        ...indentLines(8, quoteEach(info.sentinels.map(formatHostPort))),
        '    },',
        ...indentLines(4, [
          info.user && `SentinelUsername: ${doubleQuoted(info.user)},`,
          info.user && `SentinelPassword: os.Getenv("${PASSWORD_VARIABLE}"),`,
        ]),
        ...indentLines(4, commonOptions),
        '})',
      ];
    case 'replication':
      return [
        'client := redis.NewClient(&redis.Options{',
        ...indentLines(4, [
          `Addr:     ${doubleQuoted(formatHostPort(firstNodeAddress(info)))},`,
          ...commonOptions,
        ]),
        '})',
      ];
  }
}

const TLS_CONFIG_LINES = [
  'func trusted() *tls.Config {',
  `    certificate, err := os.ReadFile(os.Getenv("${CA_FILE_VARIABLE}"))`,
  '    if err != nil {',
  '        panic(err)',
  '    }',
  '    roots := x509.NewCertPool()',
  '    roots.AppendCertsFromPEM(certificate)',
  '    return &tls.Config{RootCAs: roots}',
  '}',
  '',
];

/** A custom dialer must set up TLS itself. */
function dialerLines(info: ConnectionInfo): string[] {
  return [
    'var reachedAt = map[string]string{',
    ...allAddressMappings(info).map(
      ({ announced: inside, reachable: outside }) =>
        `    ${doubleQuoted(formatHostPort(inside))}: ${doubleQuoted(formatHostPort(outside))},`,
    ),
    '}',
    '',
    'func dial(ctx context.Context, network, address string) (net.Conn, error) {',
    '    if mapped, ok := reachedAt[address]; ok {',
    '        address = mapped',
    '    }',
    `    return (&${info.tls ? 'tls.Dialer{Config: trusted()}' : 'net.Dialer{}'}).DialContext(ctx, network, address)`,
    '}',
    '',
  ];
}
