import { isIpAddress } from '../../core/model/addresses/addresses';
import {
  CA_FILE_VARIABLE,
  GENERATED_CLIENT_NAME,
  PASSWORD_VARIABLE,
} from '../../core/model/client-environment';
import {
  type Address,
  allAddressMappings,
  type ConnectionInfo,
  formatHostPort,
} from '../../core/model/connection-info';
import { doubleQuoted } from '../../core/model/quoting';
import { failoverOptionLines, indentLines, joinCodeLines } from './common';
import { STACK_EXCHANGE_LIBRARY } from './libraries/client-libraries';

/**
 * Code for StackExchange.Redis 2.6 and later; TLS needs 2.7. A Tunnel translates addresses
 * (https://github.com/StackExchange/StackExchange.Redis/blob/main/src/StackExchange.Redis/Configuration/Tunnel.cs).
 * With `ServiceName`, the endpoints are sentinels and the resulting connection goes to the master
 * (ConnectionMultiplexer.Sentinel.cs). `TrustIssuer` takes the path of a certificate (ConfigurationOptions.cs).
 * In a cluster, it connects to the addresses in CLUSTER NODES even if nodes announce a name (ClusterConfiguration.cs).
 */
export function stackExchangeCode(info: ConnectionInfo): string {
  const addressMap = new Map(
    [...allAddressMappings(info), ...info.containerNatMap].map((one) => [
      formatHostPort(one.announced),
      one.reachable,
    ]),
  );
  const hasAddressMap = addressMap.size > 0;
  const seedAddresses = info.shape === 'sentinel' ? info.sentinels : info.nodes;
  return joinCodeLines(
    hasAddressMap && 'using System.Net;',
    hasAddressMap && 'using StackExchange.Redis.Configuration;',
    'using StackExchange.Redis;',
    '',
    'var options = new ConfigurationOptions',
    '{',
    '    EndPoints =',
    '    {',
    ...indentLines(
      8,
      seedAddresses.map(({ host, port }) => `{ ${doubleQuoted(host)}, ${port} },`),
    ),
    '    },',
    ...indentLines(4, [
      info.shape === 'sentinel' && `ServiceName = ${doubleQuoted(info.masterName)},`,
      info.user && `User = ${doubleQuoted(info.user)},`,
      info.requiresPassword && `Password = Environment.GetEnvironmentVariable("${PASSWORD_VARIABLE}"),`,
      info.tls && 'Ssl = true,',
      hasAddressMap && 'Tunnel = new Mapping(),',
      `${STACK_EXCHANGE_LIBRARY.name} = ${doubleQuoted(GENERATED_CLIENT_NAME)},`,
      ...failoverOptionLines(STACK_EXCHANGE_LIBRARY, info),
    ]),
    '};',
    info.tls && `options.TrustIssuer(Environment.GetEnvironmentVariable("${CA_FILE_VARIABLE}")!);`,
    'await using var redis = await ConnectionMultiplexer.ConnectAsync(options);',
    'var db = redis.GetDatabase();',
    !info.isUserReadOnly && 'await db.StringSetAsync("greeting", "hello");',
    'Console.WriteLine(await db.StringGetAsync("greeting"));',
    ...(hasAddressMap ? tunnelClassLines(addressMap) : []),
  );
}

function tunnelClassLines(addressMap: ReadonlyMap<string, Address>): string[] {
  return [
    '',
    'class Mapping : Tunnel',
    '{',
    '    static readonly Dictionary<string, EndPoint> ReachedAt = new()',
    '    {',
    ...[...addressMap].map(
      ([inside, outside]) => `        [${doubleQuoted(inside)}] = ${endPointCode(outside)},`,
    ),
    '    };',
    '',
    '    public override ValueTask<EndPoint?> GetSocketConnectEndpointAsync(EndPoint endpoint, CancellationToken cancel) =>',
    '        new(ReachedAt.TryGetValue(endpoint.ToString()!, out var mapped) ? mapped : endpoint);',
    '',
    // Abstract in Tunnel: the class does not compile without it.
    '    public override string ToString() => "mapping";',
    '}',
  ];
}

/** A remote engine's host can be a name instead of an IP address. */
const endPointCode = ({ host, port }: Address) =>
  isIpAddress(host)
    ? `new IPEndPoint(IPAddress.Parse(${doubleQuoted(host)}), ${port})`
    : `new DnsEndPoint(${doubleQuoted(host)}, ${port})`;
