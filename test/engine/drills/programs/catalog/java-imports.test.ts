// @module-tag linux
// @module-tag weekly
// The programs of the catalog have imports of their own, which would hide one that the advice lacks.
import { expect, test } from 'vitest';
import { withJavaImports } from '../../../../../src/drills/programs/advice/java-imports';
import type { ClientLibrary } from '../../../../../src/topologies/connection-code/libraries/client-library';
import {
  JEDIS_LIBRARY,
  LETTUCE_LIBRARY,
  REDISSON_LIBRARY,
} from '../../../../../src/topologies/connection-code/libraries/java-libraries';
import { buildJavaProgram, type JavaLibrary } from '../../../../fixtures/java-programs';

test.for<[JavaLibrary, ClientLibrary, string]>([
  [
    'Jedis',
    JEDIS_LIBRARY,
    `redis.clients.jedis.DefaultJedisClientConfig.Builder options, redis.clients.jedis.RedisClient redis,
    java.util.Set<redis.clients.jedis.HostAndPort> sentinels, java.util.Set<redis.clients.jedis.HostAndPort> nodes`,
  ],
  [
    'Lettuce',
    LETTUCE_LIBRARY,
    `io.lettuce.core.RedisURI.Builder options, io.lettuce.core.RedisClient client, String host, int port,
    io.lettuce.core.RedisURI uri, Iterable<io.lettuce.core.RedisURI> uris,
    io.lettuce.core.api.StatefulRedisConnection<String, String> connection`,
  ],
  [
    'Redisson',
    REDISSON_LIBRARY,
    `org.redisson.config.SingleServerConfig options, org.redisson.config.Config config,
    String[] sentinelUrls, String[] nodeUrls`,
  ],
])(
  'the advice for %s compiles with only its own imports',
  { timeout: 600_000 },
  async ([title, library, variables]) => {
    const statements = [library.endpointReconnectCode, library.leaveOldMasterCode, library.followMasterCode]
      .flatMap((lines) => Object.values(lines ?? {}))
      .map((line) => `${withJavaImports(title, line).replace(/^\./m, 'options.')};`);
    const source = `class Main { void cure(Exception error, String masterName, ${variables}) {\n${statements.join('\n')}\n} }`;
    await expect(buildJavaProgram(title, source)).resolves.toContain('Main');
  },
);
