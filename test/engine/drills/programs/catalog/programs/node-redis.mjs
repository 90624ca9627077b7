// biome-ignore-all lint/correctness/noUnusedVariables: the advised code uses them
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { createClient, createCluster, createSentinel } from 'redis';

const [failure, neighbor] = process.argv.slice(2);
const { env } = process;
const addresses = (list = '') =>
  list.split(',').map((one) => ({ host: one.split(':')[0], port: Number(one.split(':')[1]) }));
const sentinels = addresses(env.REDIS_SENTINELS);
const nodes = addresses(env.REDIS_CLUSTER_NODES);
const masterName = env.REDIS_SENTINEL_MASTER;
const lua = "return redis.call('INCR', KEYS[1])";
const keys = ['visits'];
const args = [];
const done = (work) => process.stdout.write(`done ${work}\n`);
const failed = (error) => process.stdout.write(`error ${error.message}\n`);

function create() {
  if (failure === 'silentSentinel') return createSentinel({ name: masterName, sentinelRootNodes: sentinels });
  if (failure === 'silentCluster') return createCluster({ rootNodes: nodes.map((socket) => ({ socket })) });
  const options = {
    // <advice /^pingInterval/ %,>
    // </advice>
  };
  // <advice /^create/ return %;>
  return createClient({ url: env.REDIS_URL, ...options });
  // </advice>
}

// It connects first, and leaves a frozen master by itself.
if (neighbor) {
  const other = new Redis(env.REDIS_URL, { socketTimeout: 2000 }).on('error', failed);
  await other.incr('others');
  setInterval(() => other.incr('others').catch(failed), 100);
}

const client = create();
if (failure !== 'exit') client.on('error', failed);
// <advice /^client\.on|^const (?:watchdog|asked)/>
// </advice>
await client.connect();

async function onError(error) {
  failed(error);
  // <advice /READONLY/>
  // </advice>
}

/** Like the requests of a web server, commands do not wait for each other. */
async function repeat(work) {
  for (; ; await sleep(100))
    work()
      .then(() => done('work'), onError)
      .catch(failed);
}

if (failure === 'blocking') {
  await client.rPush('jobs', 'first');
  for (; ; await sleep(100)) await client.blPop('jobs', 3).then(() => done('work'), failed);
}
if (failure === 'subscription') {
  const subscriber = await client.duplicate().on('error', failed).connect();
  await subscriber.subscribe('news', () => done('message'));
  await repeat(() => client.publish('news', 'hello'));
}
if (failure === 'script') {
  const sha = await client.scriptLoad(lua);
  // <advice /^client\.eval/ await repeat(() => %);>
  await repeat(() => client.evalSha(sha, { keys }));
  // </advice>
}
// In a cluster, its slot belongs to the first master.
await repeat(() => client.incr('{b}:visits'));
