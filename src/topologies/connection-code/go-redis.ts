import { CA_VARIABLE, CLIENT_NAME, PASSWORD_VARIABLE } from '../../core/model/client-environment';
import { allMapped, type ConnectionInfo, hostPort } from '../../core/model/connection-info';
import { doubleQuoted } from '../../core/model/quoting';
import { firstNode, hasFailover, indented, joined } from './common';
import { GO_REDIS } from './libraries/go-library';

/**
 * Code for go-redis 9. Its Dialer translates addresses: in a cluster client those of the nodes, in a failover client
 * those of masters and sentinels, including sentinels learned from other sentinels (`sentinelOptions`,
 * `masterReplicaDialer` in https://github.com/redis/go-redis/blob/master/sentinel.go). `TLSConfig` is ignored when a
 * custom dialer is set.
 */
export function goRedisCode(info: ConnectionInfo): string {
  const mapped = info.natMap.length > 0;
  const failover = hasFailover(info) ? TIMEOUT : [];
  const common = [
    info.user && `Username: ${doubleQuoted(info.user)},`,
    info.password && `Password: os.Getenv("${PASSWORD_VARIABLE}"),`,
    mapped && 'Dialer:   dial,',
    info.tls && !mapped && 'TLSConfig: trusted(),',
    `${GO_REDIS.name}: ${doubleQuoted(CLIENT_NAME)},`,
    ...failover,
  ];
  return joined(
    'package main',
    '',
    'import (',
    ...indented(4, [
      '"context"',
      info.tls && '"crypto/tls"',
      info.tls && '"crypto/x509"',
      '"fmt"',
      mapped && '"net"',
      (info.password || info.tls) && '"os"',
      failover.length > 0 && '"time"',
    ]),
    '',
    '    "github.com/redis/go-redis/v9"',
    ')',
    '',
    ...(info.tls ? TRUSTED : []),
    ...(mapped ? dialer(info) : []),
    'func main() {',
    '    ctx := context.Background()',
    ...indented(4, client(info, common)),
    '    defer client.Close()',
    ...indented(4, info.shape === 'cluster' ? RELOAD : []),
    ...(info.readOnly ? [] : WRITE),
    '    fmt.Println(client.Get(ctx, "greeting").Val())',
    '}',
  );
}

const TIMEOUT = [
  '// Lets the client leave a master that has failed.',
  '// Blocking commands such as BLPOP ignore it, so give them a short wait time instead of 0.',
  `${GO_REDIS.timeout},`,
];

const RELOAD = [
  '// Without this, the client can take a minute to find a new master.',
  ...GO_REDIS.leave.cluster.split('\n'),
];

const WRITE = [
  '    if err := client.Set(ctx, "greeting", "hello", 0).Err(); err != nil {',
  '        panic(err)',
  '    }',
];

function client(info: ConnectionInfo, common: readonly (string | false | undefined)[]): string[] {
  const strings = (lines: readonly string[]) => lines.map((line) => `${doubleQuoted(line)},`);
  switch (info.shape) {
    case 'cluster':
      return [
        'client := redis.NewClusterClient(&redis.ClusterOptions{',
        '    Addrs: []string{',
        ...indented(8, strings(info.nodes.map(hostPort))),
        '    },',
        ...indented(4, common),
        '})',
      ];
    case 'sentinel':
      return [
        'client := redis.NewFailoverClient(&redis.FailoverOptions{',
        `    MasterName: ${doubleQuoted(info.masterName)},`,
        '    SentinelAddrs: []string{',
        ...indented(8, strings(info.sentinels.map(hostPort))),
        '    },',
        ...indented(4, [
          info.user && `SentinelUsername: ${doubleQuoted(info.user)},`,
          info.user && `SentinelPassword: os.Getenv("${PASSWORD_VARIABLE}"),`,
        ]),
        ...indented(4, common),
        '})',
      ];
    case 'replication':
      return [
        'client := redis.NewClient(&redis.Options{',
        ...indented(4, [`Addr:     ${doubleQuoted(hostPort(firstNode(info)))},`, ...common]),
        '})',
      ];
  }
}

const TRUSTED = [
  'func trusted() *tls.Config {',
  `    certificate, err := os.ReadFile(os.Getenv("${CA_VARIABLE}"))`,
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
function dialer(info: ConnectionInfo): string[] {
  return [
    'var reachedAt = map[string]string{',
    ...allMapped(info).map(
      ({ inside, outside }) => `    ${doubleQuoted(hostPort(inside))}: ${doubleQuoted(hostPort(outside))},`,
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
