import {
  type Address,
  CA_VARIABLE,
  type ConnectionInfo,
  hostPort,
  indented,
  joined,
} from '../../core/model/connection-info';
import { singleQuoted } from '../../core/model/quoting';
import { failoverComments } from './failover-options';
import { accessOptions, addressMap, clientOptions, list } from './javascript';
import { NODE_REDIS } from './libraries/client-libraries';
import { CLUSTER_WATCHDOG, pingOptions, pingWatchdog } from './libraries/node-redis-watchdogs';

const options = (info: ConnectionInfo): string => clientOptions(NODE_REDIS, info, 'socket');

/** The options of a connection that is to time out. They share `socket` with those for TLS. */
function optionsWithTimeout(info: ConnectionInfo): string[] {
  const { client, socket } = pingOptions(0);
  return [
    `${clientOptions(NODE_REDIS, info)},`,
    ...failoverComments([client, socket]).map((sentence) => `// ${sentence}`),
    `${client},`,
    `socket: { ${info.tls ? '...socket, ' : ''}${socket} },`,
  ];
}

function imports(what: string, { tls }: ConnectionInfo): string[] {
  const redis = `import { ${what} } from 'redis';`;
  if (!tls) return [redis, ''];
  const trusted = `const socket = { tls: true, ca: readFileSync(process.env.${CA_VARIABLE}) };`;
  return ["import { readFileSync } from 'node:fs';", redis, '', trusted];
}

const url = ({ tls }: ConnectionInfo, address: Address) =>
  `${tls ? 'rediss' : 'redis'}://${hostPort(address)}`;

/** Without an error listener, the first lost connection ends the process (README.md, “Events”). */
const use = ({ readOnly }: ConnectionInfo) => [
  `${NODE_REDIS.reconnect};`,
  '',
  'await client.connect();',
  !readOnly && "await client.set('greeting', 'hello');",
  "console.log(await client.get('greeting'));",
  'await client.close();',
];

/** Sentinels require a password only in topologies with users. */
const atSentinel = (info: ConnectionInfo) =>
  accessOptions({ ...info, password: info.user !== undefined }, 'socket');

/**
 * Code for node-redis 5.11 and later, the first version whose `createSentinel` has an address map
 * (https://github.com/redis/node-redis/pull/3145). Sources: its docs/clustering.md, docs/sentinel.md and
 * docs/client-configuration.md (`socket.tls` and the options passed on to tls.connect). A socket in `defaults` is
 * merged with each node's address (lib/cluster/cluster-slots.ts), and sentinel options must not contain a URL
 * (lib/sentinel/index.ts).
 */
export function nodeRedisCode(info: ConnectionInfo): string {
  switch (info.shape) {
    case 'cluster':
      return joined(
        ...imports('createCluster', info),
        'const client = createCluster({',
        '  rootNodes: [',
        ...indented(
          4,
          info.nodes.map((a) => `{ url: ${singleQuoted(url(info, a))} },`),
        ),
        '    // Without a timeout, connect() would hang on a root node that does not answer.',
        '  ].map(({ url }) => ({ url, socket: { socketTimeout: 2000 } })),',
        `  defaults: { ${options(info)} },`,
        ...indented(2, addressMap('nodeAddressMap', info)),
        '});',
        '// node-redis keeps using a master that has stopped answering. This asks another one whether it',
        '// has been replaced. It uses _slots, which node-redis does not document.',
        CLUSTER_WATCHDOG,
        ...use(info),
      );
    case 'sentinel':
      return joined(
        ...imports('createSentinel', info),
        'const client = createSentinel({',
        `  name: ${singleQuoted(info.masterName)},`,
        '  sentinelRootNodes: [',
        ...indented(4, list(info.sentinels)),
        '  ],',
        ...indented(2, [
          `nodeClientOptions: { ${options(info)} },`,
          atSentinel(info) !== '' && `sentinelClientOptions: { ${atSentinel(info)} },`,
        ]),
        ...indented(2, addressMap('nodeAddressMap', info)),
        '});',
        ...use(info),
      );
    case 'replication': {
      const [master = { host: '127.0.0.1', port: 6379 }] = info.nodes;
      return joined(
        ...imports('createClient', info),
        'const client = createClient({',
        `  url: ${singleQuoted(url(info, master))},`,
        ...indented(2, info.isEndpoint ? optionsWithTimeout(info) : [`${options(info)},`]),
        '});',
        info.isEndpoint &&
          '// Each command starts socketTimeout again, so this reconnects when a ping has taken 2 s.',
        info.isEndpoint && pingWatchdog(0),
        info.isEndpoint &&
          '// After a failover, writes can get READONLY. Where you catch the errors of commands, add:',
        info.isEndpoint && `// ${NODE_REDIS.endpoint?.onReadOnly}`,
        ...use(info),
      );
    }
  }
}
