import { singleQuoted } from '../quoting';
import { CA_VARIABLE, type ConnectionInfo, indented, joined } from './connection-info';
import { accessOptions, addressMap, FROM_ENV, list } from './javascript';

const use = ({ readOnly }: ConnectionInfo) => [
  '',
  !readOnly && "await redis.set('greeting', 'hello');",
  "console.log(await redis.get('greeting'));",
  'await redis.quit();',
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
        ...indented(4, [options(info) !== '' && `redisOptions: { ${options(info)} },`]),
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
        ...indented(2, [options(info) !== '' && `${options(info)},`, ...sentinelOptions(info)]),
        ...indented(2, addressMap('natMap', info)),
        '});',
        ...use(info),
      );
    case 'replication': {
      const [master = { host: '127.0.0.1', port: 6379 }, replica] = info.nodes;
      return joined(
        ...imports('Redis', info),
        `const master = new Redis({ host: ${singleQuoted(master.host)}, port: ${master.port}${optionsIn(info)} });`,
        replica &&
          `const replica = new Redis({ host: ${singleQuoted(replica.host)}, port: ${replica.port}${optionsIn(info)} });`,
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

function imports(what: string, { tls }: ConnectionInfo): string[] {
  const ioredis = `import { ${what} } from 'ioredis';`;
  if (!tls) return [ioredis, ''];
  const trusted = `const tls = { ca: readFileSync(process.env.${CA_VARIABLE}) };`;
  return ["import { readFileSync } from 'node:fs';", ioredis, '', trusted];
}

const options = (info: ConnectionInfo) => accessOptions(info, 'tls');

const sentinelOptions = ({ user, tls }: ConnectionInfo) => [
  ...(user ? [`sentinelUsername: ${singleQuoted(user)},`, `sentinelPassword: ${FROM_ENV},`] : []),
  ...(tls ? ['enableTLSForSentinelMode: true,', 'sentinelTLS: tls,'] : []),
];

const optionsIn = (info: ConnectionInfo) => (options(info) === '' ? '' : `, ${options(info)}`);
