import { CA_VARIABLE, CLIENT_NAME, PASSWORD_VARIABLE } from '../../core/model/client-environment';
import type { ConnectionInfo } from '../../core/model/connection-info';
import { singleQuoted } from '../../core/model/quoting';
import { failoverLines, failoverOptions, firstNode, indented, joined } from './common';
import { REDIS_PY } from './libraries/client-libraries';

const FROM_ENV = `os.environ['${PASSWORD_VARIABLE}']`;

const TRUST = `ssl=True, ssl_ca_certs=os.environ['${CA_VARIABLE}']`;

/** Login and TLS options of a client; undefined if it needs neither. */
function accessFrom({ password, user, tls }: ConnectionInfo): string | undefined {
  const parts = [user && `username=${singleQuoted(user)}`, password && `password=${FROM_ENV}`, tls && TRUST];
  const there = parts.filter((part) => part);
  return there.length === 0 ? undefined : `${there.join(', ')},`;
}

/**
 * The same for sentinels, which require a password only in topologies with users. Given options of their own, they no longer
 * get the client's timeout.
 */
function sentinelAccess(info: ConnectionInfo): string | undefined {
  const access = accessFrom({ ...info, password: info.user !== undefined });
  return access && `sentinel_kwargs=dict(${access} ${failoverOptions(REDIS_PY, info).join(', ')}),`;
}

const options = (info: ConnectionInfo): (string | undefined)[] => [
  accessFrom(info),
  `${REDIS_PY.name}=${singleQuoted(CLIENT_NAME)},`,
  'decode_responses=True,',
  ...failoverLines(REDIS_PY, info, '#'),
];

/**
 * Code for redis-py (https://github.com/redis/redis-py). Address translation in a cluster needs version 5
 * (`address_remap`). There is no such option for Sentinel, so a small subclass translates the sentinels' answers.
 */
export function redisPyCode(info: ConnectionInfo): string {
  const connect = { cluster, sentinel, replication }[info.shape];
  const importOs = info.password || info.tls ? ['import os', ''] : [];
  return joined(
    ...importOs,
    ...connect(info),
    !info.readOnly && "client.set('greeting', 'hello')",
    "print(client.get('greeting'))",
  );
}

function replication(info: ConnectionInfo): string[] {
  const master = firstNode(info);
  return [
    'import redis',
    '',
    'client = redis.Redis(',
    ...indented(4, [`host=${singleQuoted(master.host)},`, `port=${master.port},`, ...options(info)]),
    ')',
  ];
}

function remap(info: ConnectionInfo): string[] {
  return [
    'REACHED_AT = {',
    ...info.natMap.map(
      ({ inside, outside }) =>
        `    (${singleQuoted(inside.host)}, ${inside.port}): (${singleQuoted(outside.host)}, ${outside.port}),`,
    ),
    '}',
    '',
  ];
}

function cluster(info: ConnectionInfo): string[] {
  const mapped = info.natMap.length > 0;
  return [
    'from redis.cluster import ClusterNode, RedisCluster',
    '',
    ...(mapped ? remap(info) : []),
    'client = RedisCluster(',
    '    startup_nodes=[',
    ...indented(
      8,
      info.nodes.map((a) => `ClusterNode(${singleQuoted(a.host)}, ${a.port}),`),
    ),
    '    ],',
    ...indented(4, [
      mapped && 'address_remap=lambda address: REACHED_AT.get(address, address),',
      ...options(info),
    ]),
    ')',
  ];
}

function sentinel(info: ConnectionInfo): string[] {
  const mapped = info.natMap.length > 0;
  const kind = mapped ? 'MappedSentinel' : 'Sentinel';
  return [
    'from redis.sentinel import Sentinel',
    '',
    ...(mapped
      ? [
          ...remap(info),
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
    `sentinel = ${kind}(`,
    '    [',
    ...indented(
      8,
      info.sentinels.map((a) => `(${singleQuoted(a.host)}, ${a.port}),`),
    ),
    '    ],',
    ...indented(4, [sentinelAccess(info), ...options(info)]),
    ')',
    `client = sentinel.master_for(${singleQuoted(info.masterName)})`,
  ];
}
