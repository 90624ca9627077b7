import type { ConnectionInfo } from '../../core/model/connection-info';
import { singleQuoted } from '../../core/model/quoting';
import { failoverComments, firstNodeAddress, indentLines, joinCodeLines, redisUrlOf } from './common';
import {
  JS_CA_EXPRESSION,
  jsAddressLines,
  jsAddressMapLines,
  jsClientOptions,
  jsLoginAndTlsOptions,
  jsPreamble,
} from './javascript';
import { NODE_REDIS_LIBRARY } from './libraries/client-libraries';
import {
  NODE_REDIS_CLUSTER_WATCHDOG_CODE,
  nodeRedisPingOptions,
  nodeRedisPingWatchdogCode,
} from './libraries/node-redis-watchdogs';

const optionsCode = (info: ConnectionInfo): string => jsClientOptions(NODE_REDIS_LIBRARY, info, 'socket');

/** The options of a connection that is to time out. They share `socket` with those for TLS. */
function optionsWithTimeout(info: ConnectionInfo): string[] {
  const { client, socket } = nodeRedisPingOptions(0);
  return [
    `${jsClientOptions(NODE_REDIS_LIBRARY, info)},`,
    ...failoverComments([client, socket]),
    `${client},`,
    `socket: { ${info.tls ? '...socket, ' : ''}${socket} },`,
  ];
}

const importLines = (importedName: string, info: ConnectionInfo): string[] =>
  jsPreamble(
    info,
    `import { ${importedName} } from 'redis';`,
    `const socket = { tls: true, ca: ${JS_CA_EXPRESSION} };`,
  );

/** Without an error listener, the first lost connection ends the process (README.md, “Events”). */
const usageLines = ({ isUserReadOnly: readOnly }: ConnectionInfo) => [
  `${NODE_REDIS_LIBRARY.reconnect};`,
  '',
  'await client.connect();',
  !readOnly && "await client.set('greeting', 'hello');",
  "console.log(await client.get('greeting'));",
  'await client.close();',
];

const LEAVE_OLD_MASTER_LINES = [
  '// Each command starts socketTimeout again, so this reconnects when a ping has taken 2 s.',
  nodeRedisPingWatchdogCode(0),
  '// After a failover, writes can get READONLY. Where you catch the errors of commands, add:',
  `// ${NODE_REDIS_LIBRARY.endpointReconnectCode?.readOnlyHandlerCode}`,
];

/** Sentinels require a password only in topologies with users. */
const sentinelAccessOptions = (info: ConnectionInfo) =>
  jsLoginAndTlsOptions({ ...info, requiresPassword: info.user !== undefined }, 'socket');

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
      return joinCodeLines(
        ...importLines('createCluster', info),
        'const client = createCluster({',
        '  rootNodes: [',
        ...indentLines(
          4,
          info.nodes.map((a) => `{ url: ${singleQuoted(redisUrlOf(info, a))} },`),
        ),
        '    // Without a timeout, connect() would hang on a root node that does not answer.',
        '  ].map(({ url }) => ({ url, socket: { socketTimeout: 2000 } })),',
        `  defaults: { ${optionsCode(info)} },`,
        ...indentLines(2, jsAddressMapLines('nodeAddressMap', info)),
        '});',
        '// node-redis keeps using a master that has stopped answering. This asks another one whether it',
        '// has been replaced. It uses _slots, which node-redis does not document.',
        NODE_REDIS_CLUSTER_WATCHDOG_CODE,
        ...usageLines(info),
      );
    case 'sentinel':
      return joinCodeLines(
        ...importLines('createSentinel', info),
        'const client = createSentinel({',
        `  name: ${singleQuoted(info.masterName)},`,
        '  sentinelRootNodes: [',
        ...indentLines(4, jsAddressLines(info.sentinels)),
        '  ],',
        ...indentLines(2, [
          `nodeClientOptions: { ${optionsCode(info)} },`,
          sentinelAccessOptions(info) !== '' && `sentinelClientOptions: { ${sentinelAccessOptions(info)} },`,
        ]),
        ...indentLines(2, jsAddressMapLines('nodeAddressMap', info)),
        '});',
        ...usageLines(info),
      );
    case 'replication':
      return joinCodeLines(
        ...importLines('createClient', info),
        'const client = createClient({',
        `  url: ${singleQuoted(redisUrlOf(info, firstNodeAddress(info)))},`,
        ...indentLines(2, info.isMasterEndpoint ? optionsWithTimeout(info) : [`${optionsCode(info)},`]),
        '});',
        ...(info.isMasterEndpoint ? LEAVE_OLD_MASTER_LINES : []),
        ...usageLines(info),
      );
  }
}
