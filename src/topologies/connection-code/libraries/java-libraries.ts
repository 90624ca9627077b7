import { text } from '../../../core/model/text';
import type { ClientLibrary } from './client-library';

const SOCKET_TIMEOUT = '.socketTimeoutMillis(2000)';

export const JEDIS_LIBRARY = {
  title: 'Jedis',
  libNamePattern: /^jedis/i,
  tested: {
    version: '8.0',
    failuresWithTestedCode: ['blocking', 'readOnly', 'fixedSentinel', 'fixedCluster', 'script'],
    failuresSurvivedByDefault: ['silentEndpoint', 'silentSentinel', 'silentCluster'],
  },
  name: 'clientName',
  timeout: SOCKET_TIMEOUT,
  defaultTimeoutOption: 'socketTimeoutMillis',
  blockingCommands: { timeout: (waitSeconds) => `.blockingSocketTimeoutMillis(${(waitSeconds + 2) * 1000})` },
  endpointReconnectCode: {
    timeout: SOCKET_TIMEOUT,
    // In a transaction, the program sees only EXECABORT.
    readOnlyHandlerCode: `if (error instanceof JedisDataException && error.getMessage().matches("(READONLY|EXECABORT) .*"))
    redis.getPool().clear();`,
  },
  leaveOldMasterCode: {},
  placementRemarks: [{ keyword: 'TimeoutMillis', text: text('Add this to its DefaultJedisClientConfig.') }],
  caveats: [
    {
      keyword: 'blockingSocketTimeoutMillis',
      text: text('It also ends quiet subscriptions, so give those another client.'),
    },
    {
      keyword: 'getPool',
      text: text('With a JedisPool, call its clear() after the connection has been returned.'),
    },
  ],
  followMasterCode: {
    sentinel: 'RedisSentinelClient.builder().masterName(masterName).sentinels(sentinels).build()',
    cluster: 'RedisClusterClient.builder().nodes(nodes).build()',
  },
  runScriptCode: 'client.eval(lua, keys, args)',
} satisfies ClientLibrary;

/** A topology refresh waits for every node for the timeout of the URI, so TimeoutOptions would not be enough. */
const uriTimeout = (seconds: number): string => `.withTimeout(Duration.ofSeconds(${seconds}))`;

/** Connecting fails until the endpoint leads to a master. The old connection stays, so that its next error tries again. */
export const lettuceReconnectCode = (...conditions: string[]): string =>
  `if (${conditions.join(' || ')}) {
    try {
        var old = connection;
        connection = client.connect();
        old.closeAsync();
    } catch (RedisConnectionException stillDown) {
        System.err.println(stillDown);
    }
}`;

export const LETTUCE_ERROR_CONDITIONS = {
  timeout: 'error instanceof RedisCommandTimeoutException',
  readOnly: 'error instanceof RedisReadOnlyException || error.toString().contains("EXECABORT")',
} as const;

export const LETTUCE_LIBRARY = {
  title: 'Lettuce',
  libNamePattern: /^lettuce/i,
  tested: {
    version: '7.9',
    failuresWithTestedCode: [
      'silentEndpoint',
      'blocking',
      'readOnly',
      'silentSentinel',
      'silentCluster',
      'fixedSentinel',
      'fixedCluster',
      'script',
    ],
  },
  name: 'RedisURI.clientName',
  timeout: uriTimeout(2),
  keepsConnectionOnTimeout: true,
  blockingCommands: { timeout: (waitSeconds) => uriTimeout(waitSeconds + 1) },
  endpointReconnectCode: {
    timeout: uriTimeout(2),
    timeoutHandlerCode: lettuceReconnectCode(LETTUCE_ERROR_CONDITIONS.timeout),
    readOnlyHandlerCode: lettuceReconnectCode(LETTUCE_ERROR_CONDITIONS.readOnly),
  },
  leaveOldMasterCode: {
    sentinel: 'MasterReplica.connect(client, StringCodec.UTF8, uri)',
    cluster:
      'ClusterTopologyRefreshOptions.builder().enablePeriodicRefresh(Duration.ofSeconds(5)).enableAllAdaptiveRefreshTriggers().build()',
  },
  placementRemarks: [
    { keyword: 'MasterReplica', text: text('Use this instead of client.connect().') },
    {
      keyword: 'enablePeriodicRefresh',
      text: text('Pass this to topologyRefreshOptions() of its ClusterClientOptions.'),
    },
    { keyword: 'withTimeout', text: text('Add this to the builder of each RedisURI.') },
  ],
  caveats: [
    { keyword: 'closeAsync', text: text('Then call sync() or async() on the new connection.') },
    {
      keyword: 'withTimeout',
      text: text('It also limits the first connect(), so retry that: a busy JVM may need longer.'),
    },
  ],
  followMasterCode: {
    sentinel: 'RedisURI.Builder.sentinel(host, port, masterName)',
    cluster: 'RedisClusterClient.create(uris)',
  },
  runScriptCode: 'commands.eval(lua, outputType, keys, args)',
} satisfies ClientLibrary;

const PING_CONNECTIONS_CODE = '.setPingConnectionInterval(1000)';

/** Redisson keeps a connection whatever errors it gets, and opens a new one for each that is closed. */
const CLOSE_ON_READONLY_CODE = `config.setNettyHook(new DefaultNettyHook() {
    public void afterChannelInitialization(Channel channel) {
        var decoder = channel.pipeline().context(CommandDecoder.class).name();
        channel.pipeline().addBefore(decoder, null, new ChannelInboundHandlerAdapter() {
            public void channelRead(ChannelHandlerContext context, Object message) {
                var bytes = (ByteBuf) message;
                var length = Math.min(10, bytes.readableBytes());
                var start = bytes.toString(bytes.readerIndex(), length, CharsetUtil.US_ASCII);
                context.fireChannelRead(message);
                if (start.equals("-READONLY ")) context.close();
            }
        });
    }
});`;

export const REDISSON_LIBRARY = {
  title: 'Redisson',
  // Of the Java clients, only Redisson does not introduce itself.
  libNamePattern: /^(?:$|redisson)/i,
  extraPatterns: { name: /^(?:java|mvnw?|gradlew?)(?: |$)/, command: /redisson_/ },
  tested: {
    version: '4.8',
    failuresWithTestedCode: ['silentEndpoint', 'readOnly', 'fixedSentinel', 'fixedCluster'],
    failuresSurvivedByDefault: ['silentSentinel', 'silentCluster'],
  },
  name: 'setClientName',
  endpointReconnectCode: { timeout: PING_CONNECTIONS_CODE, readOnlyErrorOption: CLOSE_ON_READONLY_CODE },
  leaveOldMasterCode: {},
  placementRemarks: [
    { keyword: 'setPing', text: text('Add this to useSingleServer().') },
    { keyword: 'NettyHook', text: text('Add this before Redisson.create(config).') },
  ],
  followMasterCode: {
    sentinel: 'config.useSentinelServers().setMasterName(masterName).addSentinelAddress(sentinelUrls)',
    cluster: 'config.useClusterServers().addNodeAddress(nodeUrls)',
  },
} satisfies ClientLibrary;
