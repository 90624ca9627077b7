import type { ConnectionInfo } from '../../core/model/connection-info';
import { singleQuoted } from '../../core/model/quoting';
import { failoverOptionLines, firstNodeAddress, indentLines, joinCodeLines } from './common';
import {
  JS_CA_EXPRESSION,
  JS_PASSWORD_EXPRESSION,
  jsAddressLines,
  jsAddressMapLines,
  jsClientOptions,
  jsPreamble,
} from './javascript';
import { IOREDIS_LIBRARY, IOREDIS_RECONNECT_CODE } from './libraries/client-libraries';

const usageLines = ({ isUserReadOnly: readOnly, shape }: ConnectionInfo) => [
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
        ...indentLines(4, jsAddressLines(info.nodes)),
        '  ],',
        '  {',
        ...indentLines(4, [
          `redisOptions: { ${ioredisOptions(info)} },`,
          ...failoverOptionLines(IOREDIS_LIBRARY, info),
        ]),
        ...indentLines(4, jsAddressMapLines('natMap', info)),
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
        ...indentLines(4, jsAddressLines(info.sentinels)),
        '  ],',
        ...indentLines(2, [
          `${ioredisOptions(info)},`,
          ...sentinelOptions(info),
          ...failoverOptionLines(IOREDIS_LIBRARY, info),
        ]),
        ...indentLines(2, jsAddressMapLines('natMap', info)),
        '});',
        "redis.on('error', (error) => {",
        '  console.error(error.message);',
        '  // With failoverDetector, a failover while ioredis is reconnecting closes the client for good.',
        ...indentLines(2, IOREDIS_RECONNECT_CODE.split('\n')),
        '});',
        ...usageLines(info),
      );
    case 'replication': {
      const master = firstNodeAddress(info);
      const [, replica] = info.nodes;
      if (info.isMasterEndpoint)
        return joinCodeLines(
          ...importLines('Redis', info),
          'const redis = new Redis({',
          ...indentLines(2, [
            `host: ${singleQuoted(master.host)},`,
            `port: ${master.port},`,
            `${ioredisOptions(info)},`,
            ...failoverOptionLines(IOREDIS_LIBRARY, info),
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
        !info.isUserReadOnly && "await master.set('greeting', 'hello');",
        !info.isUserReadOnly && replica && '// The replica may be a moment behind.',
        !info.isUserReadOnly && replica && 'await master.wait(1, 1000);',
        `console.log(await ${replica ? 'replica' : 'master'}.get('greeting'));`,
        'await master.quit();',
        replica && 'await replica.quit();',
      );
    }
  }
}

const importLines = (className: string, info: ConnectionInfo): string[] =>
  jsPreamble(info, `import { ${className} } from 'ioredis';`, `const tls = { ca: ${JS_CA_EXPRESSION} };`);

const ioredisOptions = (info: ConnectionInfo): string => jsClientOptions(IOREDIS_LIBRARY, info, 'tls');

const sentinelOptions = ({ user, tls }: ConnectionInfo) => [
  ...(user
    ? [`sentinelUsername: ${singleQuoted(user)},`, `sentinelPassword: ${JS_PASSWORD_EXPRESSION},`]
    : []),
  ...(tls ? ['enableTLSForSentinelMode: true,', 'sentinelTLS: tls,'] : []),
];
