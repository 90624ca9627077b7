import type { ConnectionInfo } from '../../core/model/connection-info';
import { singleQuoted } from '../../core/model/quoting';
import { failoverLines, firstNode, indented, joined } from './common';
import { AUTHORITY, addressMap, clientOptions, FROM_ENV, list, preamble } from './javascript';
import { IOREDIS, IOREDIS_REOPEN } from './libraries/client-libraries';

const use = ({ readOnly, shape }: ConnectionInfo) => [
  '',
  !readOnly && "await redis.set('greeting', 'hello');",
  "console.log(await redis.get('greeting'));",
  shape === 'sentinel' && '// quit() would leave the connections of failoverDetector open.',
  shape === 'sentinel' ? 'redis.disconnect();' : 'await redis.quit();',
];

/** Code for ioredis 5. For Cluster, sentinels and natMap see the README at https://github.com/redis/ioredis. */
export function ioredisCode(info: ConnectionInfo): string {
  switch (info.shape) {
    case 'cluster':
      return joined(
        ...imports('Cluster', info),
        'const redis = new Cluster(',
        '  [',
        ...indented(4, list(info.nodes)),
        '  ],',
        '  {',
        ...indented(4, [`redisOptions: { ${options(info)} },`, ...failoverLines(IOREDIS, info)]),
        ...indented(4, addressMap('natMap', info)),
        '  },',
        ');',
        ...use(info),
      );
    case 'sentinel':
      return joined(
        ...imports('Redis', info),
        'const redis = new Redis({',
        `  name: ${singleQuoted(info.masterName)},`,
        '  sentinels: [',
        ...indented(4, list(info.sentinels)),
        '  ],',
        ...indented(2, [`${options(info)},`, ...sentinelOptions(info), ...failoverLines(IOREDIS, info)]),
        ...indented(2, addressMap('natMap', info)),
        '});',
        "redis.on('error', (error) => {",
        '  console.error(error.message);',
        '  // With failoverDetector, a failover while ioredis is reconnecting closes the client for good.',
        ...indented(2, IOREDIS_REOPEN.split('\n')),
        '});',
        ...use(info),
      );
    case 'replication': {
      const master = firstNode(info);
      const [, replica] = info.nodes;
      if (info.isEndpoint)
        return joined(
          ...imports('Redis', info),
          'const redis = new Redis({',
          ...indented(2, [
            `host: ${singleQuoted(master.host)},`,
            `port: ${master.port},`,
            `${options(info)},`,
            ...failoverLines(IOREDIS, info),
          ]),
          '});',
          ...use(info),
        );
      return joined(
        ...imports('Redis', info),
        `const master = new Redis({ host: ${singleQuoted(master.host)}, port: ${master.port}, ${options(info)} });`,
        replica &&
          `const replica = new Redis({ host: ${singleQuoted(replica.host)}, port: ${replica.port}, ${options(info)} });`,
        '',
        !info.readOnly && "await master.set('greeting', 'hello');",
        !info.readOnly && replica && '// The replica may be a moment behind.',
        !info.readOnly && replica && 'await master.wait(1, 1000);',
        `console.log(await ${replica ? 'replica' : 'master'}.get('greeting'));`,
        'await master.quit();',
        replica && 'await replica.quit();',
      );
    }
  }
}

const imports = (what: string, info: ConnectionInfo): string[] =>
  preamble(info, `import { ${what} } from 'ioredis';`, `const tls = { ca: ${AUTHORITY} };`);

const options = (info: ConnectionInfo): string => clientOptions(IOREDIS, info, 'tls');

const sentinelOptions = ({ user, tls }: ConnectionInfo) => [
  ...(user ? [`sentinelUsername: ${singleQuoted(user)},`, `sentinelPassword: ${FROM_ENV},`] : []),
  ...(tls ? ['enableTLSForSentinelMode: true,', 'sentinelTLS: tls,'] : []),
];
