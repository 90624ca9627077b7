import type { ConnectionInfo } from '../../core/model/connection-info';
import { singleQuoted } from '../../core/model/quoting';
import { failoverOptionLines, firstNode, indented, joinCodeLines } from './common';
import {
  clientOptions,
  JS_CA_EXPRESSION,
  JS_PASSWORD_EXPRESSION,
  jsAddressList,
  jsAddressMap,
  jsPreamble,
} from './javascript';
import { IOREDIS, IOREDIS_REOPEN } from './libraries/client-libraries';

const usageLines = ({ readOnly, shape }: ConnectionInfo) => [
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
      return joinCodeLines(
        ...importLines('Cluster', info),
        'const redis = new Cluster(',
        '  [',
        ...indented(4, jsAddressList(info.nodes)),
        '  ],',
        '  {',
        ...indented(4, [`redisOptions: { ${ioredisOptions(info)} },`, ...failoverOptionLines(IOREDIS, info)]),
        ...indented(4, jsAddressMap('natMap', info)),
        '  },',
        ');',
        ...usageLines(info),
      );
    case 'sentinel':
      return joinCodeLines(
        ...importLines('Redis', info),
        'const redis = new Redis({',
        `  name: ${singleQuoted(info.masterName)},`,
        '  sentinels: [',
        ...indented(4, jsAddressList(info.sentinels)),
        '  ],',
        ...indented(2, [
          `${ioredisOptions(info)},`,
          ...sentinelOptions(info),
          ...failoverOptionLines(IOREDIS, info),
        ]),
        ...indented(2, jsAddressMap('natMap', info)),
        '});',
        "redis.on('error', (error) => {",
        '  console.error(error.message);',
        '  // With failoverDetector, a failover while ioredis is reconnecting closes the client for good.',
        ...indented(2, IOREDIS_REOPEN.split('\n')),
        '});',
        ...usageLines(info),
      );
    case 'replication': {
      const master = firstNode(info);
      const [, replica] = info.nodes;
      if (info.isEndpoint)
        return joinCodeLines(
          ...importLines('Redis', info),
          'const redis = new Redis({',
          ...indented(2, [
            `host: ${singleQuoted(master.host)},`,
            `port: ${master.port},`,
            `${ioredisOptions(info)},`,
            ...failoverOptionLines(IOREDIS, info),
          ]),
          '});',
          ...usageLines(info),
        );
      return joinCodeLines(
        ...importLines('Redis', info),
        `const master = new Redis({ host: ${singleQuoted(master.host)}, port: ${master.port}, ${ioredisOptions(info)} });`,
        replica &&
          `const replica = new Redis({ host: ${singleQuoted(replica.host)}, port: ${replica.port}, ${ioredisOptions(info)} });`,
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

const importLines = (className: string, info: ConnectionInfo): string[] =>
  jsPreamble(info, `import { ${className} } from 'ioredis';`, `const tls = { ca: ${JS_CA_EXPRESSION} };`);

const ioredisOptions = (info: ConnectionInfo): string => clientOptions(IOREDIS, info, 'tls');

const sentinelOptions = ({ user, tls }: ConnectionInfo) => [
  ...(user
    ? [`sentinelUsername: ${singleQuoted(user)},`, `sentinelPassword: ${JS_PASSWORD_EXPRESSION},`]
    : []),
  ...(tls ? ['enableTLSForSentinelMode: true,', 'sentinelTLS: tls,'] : []),
];
