import type { ConnectionInfo } from '../../core/model/connection-info';
import { singleQuoted } from '../../core/model/quoting';
import { failoverComments, firstNode, indented, joined, urlOf } from './common';
import { AUTHORITY, accessOptions, addressMap, clientOptions, list, preamble } from './javascript';
import { NODE_REDIS } from './libraries/client-libraries';
import { CLUSTER_WATCHDOG, pingOptions, pingWatchdog } from './libraries/node-redis-watchdogs';

const options = (info: ConnectionInfo): string => clientOptions(NODE_REDIS, info, 'socket');

/** The options of a connection that is to time out. They share `socket` with those for TLS. */
function optionsWithTimeout(info: ConnectionInfo): string[] {
  const { client, socket } = pingOptions(0);
  return [
    `${clientOptions(NODE_REDIS, info)},`,
    ...failoverComments([client, socket]),
    `${client},`,
    `socket: { ${info.tls ? '...socket, ' : ''}${socket} },`,
  ];
}

const imports = (what: string, info: ConnectionInfo): string[] =>
  preamble(info, `import { ${what} } from 'redis';`, `const socket = { tls: true, ca: ${AUTHORITY} };`);

/** Without an error listener, the first lost connection ends the process (README.md, “Events”). */
const use = ({ readOnly }: ConnectionInfo) => [
  `${NODE_REDIS.reconnect};`,
  '',
  'await client.connect();',
  !readOnly && "await client.set('greeting', 'hello');",
  "console.log(await client.get('greeting'));",
  'await client.close();',
];

const LEAVE_OLD_MASTER = [
  '// Each command starts socketTimeout again, so this reconnects when a ping has taken 2 s.',
  pingWatchdog(0),
  '// After a failover, writes can get READONLY. Where you catch the errors of commands, add:',
  `// ${NODE_REDIS.endpoint?.onReadOnly}`,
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
          info.nodes.map((a) => `{ url: ${singleQuoted(urlOf(info, a))} },`),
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
    case 'replication':
      return joined(
        ...imports('createClient', info),
        'const client = createClient({',
        `  url: ${singleQuoted(urlOf(info, firstNode(info)))},`,
        ...indented(2, info.isEndpoint ? optionsWithTimeout(info) : [`${options(info)},`]),
        '});',
        ...(info.isEndpoint ? LEAVE_OLD_MASTER : []),
        ...use(info),
      );
  }
}
