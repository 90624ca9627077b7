// biome-ignore-all lint/correctness/noUnusedVariables: the advised code uses them
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';

const [failure, waitSeconds] = process.argv.slice(2);
const { env } = process;
const addresses = (list = '') =>
  list.split(',').map((one) => ({ host: one.split(':')[0], port: Number(one.split(':')[1]) }));
const sentinels = addresses(env.REDIS_SENTINELS);
const nodes = addresses(env.REDIS_CLUSTER_NODES);
const masterName = env.REDIS_SENTINEL_MASTER;
const lua = "return redis.call('INCR', KEYS[1])";
const done = (work) => process.stdout.write(`done ${work}\n`);
const failed = (error) => process.stdout.write(`error ${error.message}\n`);

function create() {
  const options = {
    // <advice /^(?:socketTimeout|reconnectOnError|failoverDetector|slotsRefresh)/ %,>
    // </advice>
  };
  if (failure === 'silentSentinel') return new Redis({ sentinels, name: masterName, ...options });
  if (failure === 'silentCluster') return new Cluster(nodes, options);
  // <advice /^new / return %;>
  return new Redis(env.REDIS_URL, options);
  // </advice>
}

const redis = create().on('error', (error) => {
  failed(error);
  // <advice /Connection is closed/>
  // </advice>
});
const client = redis;

async function repeat(work) {
  for (; ; await sleep(100)) await work().then(() => done('work'), failed);
}

if (failure === 'blocking') {
  await redis.rpush('jobs', 'first');
  await repeat(() => redis.blpop('jobs', waitSeconds || 3));
}
if (failure === 'subscription') {
  const subscriber = create()
    .on('error', failed)
    .on('message', () => done('message'));
  // <advice /subscriber\.ping/>
  // </advice>
  await subscriber.subscribe('news');
  await repeat(() => redis.publish('news', 'hello'));
}
if (failure === 'script') {
  const sha = await redis.script('LOAD', lua);
  // <advice /defineCommand/ %; await repeat(() => client.myScript('visits'));>
  await repeat(() => redis.evalsha(sha, 1, 'visits'));
  // </advice>
}
// In a cluster, its slot belongs to the first master.
await repeat(() => redis.incr('{b}:visits'));
