import { PYTHON, type Scratch } from '../../../fixtures/client-programs';
import { buildJavaProgram } from '../../../fixtures/java-programs';
import { run } from '../../../lab/run';

const forNode = (connect: string): string => `
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
const { REDIS_SENTINELS, REDIS_CA_FILE, REDIS_PASSWORD: password } = process.env;
const sentinels = REDIS_SENTINELS.split(',').map((at) => at.split(':')).map(([host, port]) => ({ host, port: +port }));
const ca = readFileSync(REDIS_CA_FILE);
${connect}
for await (const key of createInterface(process.stdin)) console.log(await redis.set(key, 'written').catch(String));
`;

const IOREDIS = forNode(`
import { Redis } from 'ioredis';
const tls = { tls: { ca }, sentinelTLS: { ca }, enableTLSForSentinelMode: true };
const redis = new Redis({ sentinels, name: 'mymaster', password, ...tls }).on('error', console.error);`);

const NODE_REDIS = forNode(`
import { createSentinel } from 'redis';
const socket = { tls: true, ca };
const options = { nodeClientOptions: { password, socket }, sentinelClientOptions: { socket } };
const redis = createSentinel({ sentinelRootNodes: sentinels, name: 'mymaster', ...options }).on('error', console.error);
await redis.connect();`);

const REDIS_PY = `
import os, sys
from redis import RedisError, Sentinel
sentinels = [tuple(at.split(':')) for at in os.environ['REDIS_SENTINELS'].split(',')]
tls = dict(ssl=True, ssl_ca_certs=os.environ['REDIS_CA_FILE'])
redis = Sentinel(sentinels, sentinel_kwargs=tls).master_for('mymaster', password=os.environ['REDIS_PASSWORD'], **tls)
for key in sys.stdin:
    try:
        print(redis.set(key.strip(), 'written') and 'OK', flush=True)
    except RedisError as error:
        print(error, flush=True)
`;

const WITH_JEDIS = `
import java.util.*;
import redis.clients.jedis.*;
class Main {
  public static void main(String[] args) {
    var sentinels = new HashSet<HostAndPort>();
    for (var at : System.getenv("REDIS_SENTINELS").split(",")) sentinels.add(HostAndPort.from(at));
    var config = DefaultJedisClientConfig.builder().ssl(true).password(System.getenv("REDIS_PASSWORD")).build();
    var redis = RedisSentinelClient.builder().masterName("mymaster").sentinels(sentinels).clientConfig(config)
        .sentinelClientConfig(DefaultJedisClientConfig.builder().ssl(true).build()).build();
    for (var keys = new Scanner(System.in); keys.hasNextLine(); ) {
      var key = keys.nextLine();
      try { System.out.println(redis.set(key, "written")); }
      catch (RuntimeException error) { System.out.println(error); }
    }
  }
}`;

/**
 * Commands that connect to the master `mymaster` over TLS, without an address map, by the name of their library. Each
 * stays connected, sets the key named on every line of its input, and prints the reply or the error.
 */
export type SentinelClients = (scratch: Scratch, caFile: string) => Promise<Record<string, string[]>>;

export const scriptClients: SentinelClients = async (scratch) => ({
  ioredis: [process.execPath, scratch.file('ioredis.mjs', IOREDIS)],
  'node-redis': [process.execPath, scratch.file('node-redis.mjs', NODE_REDIS)],
  'redis-py': [PYTHON, '-c', REDIS_PY],
});

export const javaClients: SentinelClients = async (_, caFile) => {
  const [java = '', ...args] = await buildJavaProgram('Jedis', WITH_JEDIS);
  const store = `${caFile}.p12`;
  const add = ['-importcert', '-noprompt', '-file', caFile, '-keystore', store, '-storepass', 'changeit'];
  await run('keytool', add, { timeoutMs: 60_000 });
  const trust = [`-Djavax.net.ssl.trustStore=${store}`, '-Djavax.net.ssl.trustStorePassword=changeit'];
  return { Jedis: [java, ...trust, ...args] };
};
