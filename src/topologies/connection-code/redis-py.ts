import {
  CA_FILE_VARIABLE,
  GENERATED_CLIENT_NAME,
  PASSWORD_VARIABLE,
} from '../../core/model/client-environment';
import type { ConnectionInfo } from '../../core/model/connection-info';
import { singleQuoted } from '../../core/model/quoting';
import {
  clientFailoverOptions,
  failoverOptionLines,
  firstNodeAddress,
  indentLines,
  joinCodeLines,
} from './common';
import { REDIS_PY_LIBRARY } from './libraries/client-libraries';

const PASSWORD_FROM_ENV = `os.environ['${PASSWORD_VARIABLE}']`;

const TLS_OPTIONS = `ssl=True, ssl_ca_certs=os.environ['${CA_FILE_VARIABLE}']`;

/** Login and TLS options of a client; undefined if it needs neither. */
function loginAndTlsArguments({ requiresPassword: password, user, tls }: ConnectionInfo): string | undefined {
  const parts = [
    user && `username=${singleQuoted(user)}`,
    password && `password=${PASSWORD_FROM_ENV}`,
    tls && TLS_OPTIONS,
  ];
  const presentParts = parts.filter((part) => part);
  return presentParts.length === 0 ? undefined : `${presentParts.join(', ')},`;
}

/**
 * Login and TLS options for sentinels, which require a password only in topologies with users. With options of their
 * own, sentinel connections do not inherit the client's timeout.
 */
function sentinelKwargs(info: ConnectionInfo): string | undefined {
  const access = loginAndTlsArguments({ ...info, requiresPassword: info.user !== undefined });
  return (
    access && `sentinel_kwargs=dict(${access} ${clientFailoverOptions(REDIS_PY_LIBRARY, info).join(', ')}),`
  );
}

const optionLines = (info: ConnectionInfo): (string | undefined)[] => [
  loginAndTlsArguments(info),
  `${REDIS_PY_LIBRARY.name}=${singleQuoted(GENERATED_CLIENT_NAME)},`,
  'decode_responses=True,',
  ...failoverOptionLines(REDIS_PY_LIBRARY, info, '#'),
];

/**
 * Code for redis-py (https://github.com/redis/redis-py). Address translation in a cluster needs version 5
 * (`address_remap`). There is no such option for Sentinel, so a small subclass translates the sentinels' answers.
 */
export function redisPyCode(info: ConnectionInfo): string {
  const connectLines = { cluster: clusterLines, sentinel: sentinelLines, replication: replicationLines }[
    info.shape
  ];
  const importOs = info.requiresPassword || info.tls ? ['import os', ''] : [];
  return joinCodeLines(
    ...importOs,
    ...connectLines(info),
    !info.isUserReadOnly && "client.set('greeting', 'hello')",
    "print(client.get('greeting'))",
  );
}

function replicationLines(info: ConnectionInfo): string[] {
  const master = firstNodeAddress(info);
  return [
    'import redis',
    '',
    'client = redis.Redis(',
    ...indentLines(4, [`host=${singleQuoted(master.host)},`, `port=${master.port},`, ...optionLines(info)]),
    ')',
  ];
}

function addressMapLines(info: ConnectionInfo): string[] {
  return [
    'REACHED_AT = {',
    ...info.natMap.map(
      ({ announced: inside, reachable: outside }) =>
        `    (${singleQuoted(inside.host)}, ${inside.port}): (${singleQuoted(outside.host)}, ${outside.port}),`,
    ),
    '}',
    '',
  ];
}

function clusterLines(info: ConnectionInfo): string[] {
  const hasAddressMap = info.natMap.length > 0;
  return [
    'from redis.cluster import ClusterNode, RedisCluster',
    '',
    ...(hasAddressMap ? addressMapLines(info) : []),
    'client = RedisCluster(',
    '    startup_nodes=[',
    ...indentLines(
      8,
      info.nodes.map((a) => `ClusterNode(${singleQuoted(a.host)}, ${a.port}),`),
    ),
    '    ],',
    ...indentLines(4, [
      hasAddressMap && 'address_remap=lambda address: REACHED_AT.get(address, address),',
      ...optionLines(info),
    ]),
    ')',
  ];
}

function sentinelLines(info: ConnectionInfo): string[] {
  const hasAddressMap = info.natMap.length > 0;
  const className = hasAddressMap ? 'MappedSentinel' : 'Sentinel';
  return [
    'from redis.sentinel import Sentinel',
    '',
    ...(hasAddressMap
      ? [
          ...addressMapLines(info),
          '',
          'class MappedSentinel(Sentinel):',
          '    def discover_master(self, service_name):',
          '        address = super().discover_master(service_name)',
          '        return REACHED_AT.get(address, address)',
          '',
          '    def discover_slaves(self, service_name):',
          '        return [REACHED_AT.get(a, a) for a in super().discover_slaves(service_name)]',
          '',
          '',
        ]
      : []),
    `sentinel = ${className}(`,
    '    [',
    ...indentLines(
      8,
      info.sentinels.map((a) => `(${singleQuoted(a.host)}, ${a.port}),`),
    ),
    '    ],',
    ...indentLines(4, [sentinelKwargs(info), ...optionLines(info)]),
    ')',
    `client = sentinel.master_for(${singleQuoted(info.masterName)})`,
  ];
}
