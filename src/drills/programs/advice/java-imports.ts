// The catalog's lines have no imports, because connection code puts them into the middle of its own statements.
import {
  JEDIS_LIBRARY,
  LETTUCE_LIBRARY,
  REDISSON_LIBRARY,
} from '../../../topologies/connection-code/libraries/java-libraries';

const CLASSES_BY_LIBRARY: Readonly<Record<string, readonly string[]>> = {
  [JEDIS_LIBRARY.title]: [
    'redis.clients.jedis.RedisClusterClient',
    'redis.clients.jedis.RedisSentinelClient',
    'redis.clients.jedis.exceptions.JedisDataException',
  ],
  [LETTUCE_LIBRARY.title]: [
    'io.lettuce.core.RedisCommandTimeoutException',
    'io.lettuce.core.RedisConnectionException',
    'io.lettuce.core.RedisReadOnlyException',
    'io.lettuce.core.RedisURI',
    'io.lettuce.core.cluster.ClusterTopologyRefreshOptions',
    'io.lettuce.core.cluster.RedisClusterClient',
    'io.lettuce.core.codec.StringCodec',
    'io.lettuce.core.masterreplica.MasterReplica',
    'java.time.Duration',
  ],
  [REDISSON_LIBRARY.title]: [
    'io.netty.buffer.ByteBuf',
    'io.netty.channel.Channel',
    'io.netty.channel.ChannelHandlerContext',
    'io.netty.channel.ChannelInboundHandlerAdapter',
    'io.netty.util.CharsetUtil',
    'org.redisson.client.DefaultNettyHook',
    'org.redisson.client.handler.CommandDecoder',
  ],
};

/** Code for the library with this title, after the imports that it needs if it is a Java client. */
export function withJavaImports(libraryTitle: string, code: string): string {
  const identifiers = new Set(code.match(/\w+/g));
  const usedClasses = (CLASSES_BY_LIBRARY[libraryTitle] ?? []).filter((name) =>
    identifiers.has(name.slice(name.lastIndexOf('.') + 1)),
  );
  return [...usedClasses.map((name) => `import ${name};`), code].join('\n');
}
