import { text } from '../../../core/model/text';
import type { ClientLibrary } from './client-library';
import {
  NODE_REDIS_CLUSTER_WATCHDOG_CODE,
  nodeRedisPingOptions,
  nodeRedisPingWatchdogCode,
} from './node-redis-watchdogs';

/**
 * With failoverDetector, ioredis ends for good if a failover is announced while it is asking a sentinel for the master,
 * as it does again and again after a crash. It reports no such error if the program itself has closed the client.
 */
export const IOREDIS_RECONNECT_CODE = `if (error.message === 'Connection is closed.') {
  setImmediate(() => redis.connect().catch(() => {}));
}`;

const APPEND_TO_URL_ADVICE = text(
  'If a library takes a URL, append this instead, with & for ? if the URL has parameters.',
);

const PASS_CLIENT_ADVICE = text(
  'If a library takes a client, pass this instead, plus any options that it requires.',
);

export const IOREDIS_LIBRARY = {
  title: 'ioredis',
  libNamePattern: /^ioredis/i,
  tested: {
    version: '6.2',
    failuresWithTestedCode: [
      'silentEndpoint',
      'blocking',
      'subscription',
      'readOnly',
      'silentSentinel',
      'silentCluster',
      'fixedSentinel',
      'fixedCluster',
      'script',
    ],
  },
  name: 'connectionName',
  blockingCommands: { timeout: (waitSeconds) => `socketTimeout: ${(waitSeconds + 1) * 1000}` },
  endpointReconnectCode: {
    timeout: 'socketTimeout: 2000',
    readOnlyErrorOption: "reconnectOnError: (error) => error.message.startsWith('READONLY') && 2",
  },
  resubscribeAdvice: {
    needsTimeout: true,
    how: text('Add this after creating the client that subscribes.'),
    line: 'setInterval(() => subscriber.ping().catch(console.error), 1000).unref();',
  },
  leaveOldMasterCode: { sentinel: 'failoverDetector: true', cluster: 'slotsRefreshInterval: 2000' },
  leaveCodeCoversAllCommands: true,
  lacksTcpTimeout: true,
  caveats: [
    {
      keyword: 'failoverDetector',
      text: text('Close the client with disconnect(): quit() leaves its connections to the sentinels open.'),
    },
  ],
  additionalCode: [
    {
      keyword: 'failoverDetector',
      how: text('A failover can then close the client, so add this to its error listener.'),
      line: () => IOREDIS_RECONNECT_CODE,
    },
  ],
  indirectOptions: [
    // Parameters stay strings, which is good enough for a timer, but not for a function.
    {
      optionPattern: /^socketTimeout/,
      how: APPEND_TO_URL_ADVICE,
      line: (option) => `?${option.replace(': ', '=')}`,
    },
    {
      optionPattern: /^(?:socketTimeout|reconnectOnError)/,
      how: PASS_CLIENT_ADVICE,
      line: (option) => `new Redis(url, { ${option} })`,
    },
  ],
  followMasterCode: {
    sentinel: 'new Redis({ sentinels, name: masterName, failoverDetector: true })',
    cluster: 'new Cluster(nodes, { slotsRefreshInterval: 2000 })',
  },
  placementRemarks: [
    {
      keyword: 'defineCommand',
      text: text('Define the script like this, and call client.myScript(key, …).'),
    },
  ],
  runScriptCode: "client.defineCommand('myScript', { numberOfKeys: 1, lua })",
} satisfies ClientLibrary;

const pingSettings = (waitSeconds: number): string => {
  const { client, socket } = nodeRedisPingOptions(waitSeconds);
  return `${client}, socket: { ${socket} }`;
};

export const NODE_REDIS_LIBRARY: ClientLibrary = {
  title: 'node-redis',
  libNamePattern: /^node-redis/i,
  tested: {
    version: '6.4',
    failuresWithTestedCode: [
      'silentEndpoint',
      'blocking',
      'subscription',
      'readOnly',
      'silentCluster',
      'fixedSentinel',
      'fixedCluster',
      'script',
      'exit',
    ],
    failuresSurvivedByDefault: ['silentSentinel'],
  },
  blockingCommands: { timeout: pingSettings },
  resubscribeAdvice: {
    needsTimeout: true,
    how: text('The client that subscribes needs only these options.'),
  },
  name: 'name',
  endpointReconnectCode: {
    timeout: pingSettings(0),
    readOnlyHandlerCode:
      "if (error.message.startsWith('READONLY') && client.isReady) { client.destroy(); await client.connect(); }",
  },
  leaveOldMasterCode: { cluster: NODE_REDIS_CLUSTER_WATCHDOG_CODE },
  placementRemarks: [
    {
      keyword: '_slots',
      text: text('No option prevents that. Add this between creating and connecting its client.'),
    },
  ],
  leaveCodeCoversAllCommands: true,
  lacksTcpTimeout: true,
  caveats: [{ keyword: '_slots', text: text('It uses _slots, which node-redis does not document.') }],
  additionalCode: [
    {
      keyword: 'createCluster',
      how: text('No option makes it leave a frozen master. Add this between creating and connecting it.'),
      line: () => NODE_REDIS_CLUSTER_WATCHDOG_CODE,
    },
    {
      keyword: 'pingInterval',
      how: text('Unless it subscribes, also add this between creating and connecting the client.'),
      line: nodeRedisPingWatchdogCode,
    },
  ],
  followMasterCode: {
    sentinel: 'createSentinel({ name: masterName, sentinelRootNodes: sentinels })',
    cluster: 'createCluster({ rootNodes: nodes.map((socket) => ({ socket })) })',
  },
  runScriptCode: 'client.eval(lua, { keys, arguments: args })',
  reconnect: "client.on('error', (error) => console.error(error))",
};

/** health_check_interval sends pings too, but does not wait for their replies. */
const PYTHON_SUBSCRIPTION_CODE = `while True:
    try:
        with client.pubsub() as pubsub:
            pubsub.subscribe(*channels)
            pinged = False
            while (message := pubsub.get_message(timeout=2)) or not pinged:
                pinged = message is None
                if pinged:
                    pubsub.ping()
                elif message["type"] == "message":
                    handle(message)
    except redis.RedisError as error:
        print(error)
        time.sleep(0.2)`;

const PYTHON_OPTION_PATTERN = /^(?:socket_timeout|retry_on_error)=/;

export const REDIS_PY_LIBRARY: ClientLibrary = {
  title: 'redis-py',
  libNamePattern: /^redis-py/i,
  tested: {
    version: '7.4',
    failuresWithTestedCode: [
      'silentEndpoint',
      'blocking',
      'subscription',
      'readOnly',
      'silentSentinel',
      'silentCluster',
      'fixedSentinel',
      'fixedCluster',
      'script',
    ],
  },
  resubscribeAdvice: {
    isForPlainChannels: true,
    how: text(
      'Receive messages like this, in a thread of its own, instead of with listen() or run_in_thread().',
    ),
    needsTimeout: true,
    sharesClient: true,
    line: PYTHON_SUBSCRIPTION_CODE,
  },
  placementRemarks: [
    {
      keyword: 'register_script',
      text: text('Define the script like this, and call my_script(keys, args).'),
    },
  ],
  name: 'client_name',
  endpointReconnectCode: {
    timeout: 'socket_timeout=2',
    readOnlyErrorOption: 'retry_on_error=[redis.ReadOnlyError]',
  },
  timeout: 'socket_timeout=2',
  blockingCommands: { timeout: (waitSeconds) => `socket_timeout=${waitSeconds + 1}` },
  leaveOldMasterCode: {},
  indirectOptions: [
    // Version 7 accepts retry_on_error in a URL too, but splits its value into letters.
    { optionPattern: /^socket_timeout=/, how: APPEND_TO_URL_ADVICE, line: (option) => `?${option}` },
    {
      optionPattern: PYTHON_OPTION_PATTERN,
      how: PASS_CLIENT_ADVICE,
      line: (option) => `client=redis.Redis.from_url(url, ${option})`,
    },
    {
      optionPattern: PYTHON_OPTION_PATTERN,
      how: text('If it takes a pool, pass this and no URL. Its parameters may have other names.'),
      line: (option) => `connection_pool=redis.ConnectionPool.from_url(url, ${option})`,
    },
  ],
  followMasterCode: {
    sentinel: 'Sentinel(sentinels, socket_timeout=2).master_for(master_name)',
    cluster: 'RedisCluster(startup_nodes=nodes, socket_timeout=2)',
  },
  runScriptCode: 'my_script = client.register_script(lua)',
};

/** The client drops a silent connection after four times these timeouts. KeepAlive only sends pings. */
const STACK_EXCHANGE_TIMEOUTS = 'SyncTimeout = 2000, AsyncTimeout = 2000';

export const STACK_EXCHANGE_LIBRARY: ClientLibrary = {
  title: 'StackExchange.Redis',
  libNamePattern: /^SE\.Redis/i,
  name: 'ClientName',
  timeout: STACK_EXCHANGE_TIMEOUTS,
  endpointReconnectCode: { timeout: STACK_EXCHANGE_TIMEOUTS, readOnlyErrorOption: 'ConfigCheckSeconds = 5' },
  leaveOldMasterCode: {
    sentinel: 'KeepAlive = 5, ConfigCheckSeconds = 5',
    cluster: 'KeepAlive = 5, ConfigCheckSeconds = 5',
  },
  followMasterCode: {
    sentinel: 'ConnectionMultiplexer.Connect($"{sentinels},serviceName={masterName}")',
    cluster: 'ConnectionMultiplexer.Connect(string.Join(",", nodes))',
  },
  runScriptCode: 'db.ScriptEvaluate(lua, keys, args)',
  reconnect: 'AbortOnConnectFail = false',
};

/**
 * phpredis must not be left to reconnect by itself. If the AUTH of that attempt times out, it keeps the connection, and
 * close() fails on the same AUTH. Version 5.3 also forgets the selected database.
 */
const phpredisRecreateCode = (waitSeconds: number): string => `try {
  if (!isset($redis)) {
    $redis = new Redis();
    $redis->connect($host, $port, 2);
    $redis->setOption(Redis::OPT_READ_TIMEOUT, ${waitSeconds + 2});
    if ($password) $redis->auth($password);
    $redis->select($database);
  }
  // Send your commands here.
} catch (RedisException $error) {
  error_log($error->getMessage());
  unset($redis);
}`;

export const PHPREDIS_LIBRARY: ClientLibrary = {
  title: 'phpredis',
  // Predis introduces itself.
  libNamePattern: /^$/,
  extraPatterns: { name: /^php(?:-fpm)?[\d.]*(?: |$)/ },
  tested: { version: '5.3', failuresWithTestedCode: ['silentEndpoint', 'blocking', 'readOnly'] },
  endpointReconnectCode: {
    timeout: phpredisRecreateCode(0),
    readOnlyErrorOption: phpredisRecreateCode(0),
    reconnect: phpredisRecreateCode(0),
  },
  blockingCommands: { timeout: phpredisRecreateCode },
  placementRemarks: [
    {
      keyword: 'unset',
      text: text(
        'Create a new client after each error: when phpredis reconnects by itself, it can hang on AUTH, or continue in database 0.',
      ),
    },
  ],
  leaveOldMasterCode: {},
  followMasterCode: {},
};

/** Creating a client fails until the endpoint leads to a master. The old one stays, so that its next error tries again. */
const GLIDE_RECREATE_CODE =
  '{ const fresh = await GlideClient.createClient(config); client.close(); client = fresh; }';

export const GLIDE_LIBRARY: ClientLibrary = {
  title: 'GLIDE',
  libNamePattern: /^GlideJS/i,
  tested: { version: '2.5 for Node.js', failuresWithTestedCode: ['silentEndpoint', 'readOnly'] },
  name: 'clientName',
  keepsConnectionOnTimeout: true,
  endpointReconnectCode: {
    timeoutHandlerCode: `if (error instanceof TimeoutError) ${GLIDE_RECREATE_CODE}`,
    readOnlyHandlerCode: `if (error.message.includes('ReadOnly')) ${GLIDE_RECREATE_CODE}`,
  },
  leaveOldMasterCode: {},
  followMasterCode: {},
};
