// A good program with mixed, irregular work. Its argument is its client name, which also seeds its choices. It prints
// "TIME ok TASK:N", "TIME error MESSAGE", and "TIME waited MS" for how long a task had been trying.
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';

const [name] = process.argv.slice(2);
const { env } = process;

const addresses = (list) =>
  list.split(',').map((one) => ({ host: '127.0.0.1', port: Number(one.split(':')[1]) }));
const log = (result, detail) => process.stdout.write(`${Date.now()} ${result} ${detail}\n`);

function connect() {
  const own = { connectionName: name, socketTimeout: 2000, maxRetriesPerRequest: null };
  const soon = { retryStrategy: () => 100, sentinelRetryStrategy: () => 100 };
  const client = env.REDIS_CLUSTER_NODES
    ? new Cluster(addresses(env.REDIS_CLUSTER_NODES), { redisOptions: own, slotsRefreshInterval: 2000 })
    : new Redis({
        sentinels: addresses(env.REDIS_SENTINELS),
        name: env.REDIS_SENTINEL_MASTER,
        ...own,
        ...soon,
      });
  return client.on('error', (error) => log('error', error.message));
}

/** Each task has its own numbers, so that its choices do not depend on timing. @returns what draws one below a limit */
function dice(task) {
  let draws = 0;
  return (limit) => createHash('sha256').update(`${name} ${task} ${draws++}`).digest().readUInt32BE() % limit;
}

/** Runs a task with the pauses of independent arrivals: mostly short, and now and then several times the mean. */
async function sometimes(task, meanMs, work) {
  const below = dice(task);
  let tryingSince;
  for (let n = 1; ; n++) {
    await sleep(-meanMs * Math.log((1 + below(1000)) / 1000));
    tryingSince ??= Date.now();
    try {
      await work(below, `${task}:${n}`);
      log('ok', `${task}:${n}`);
    } catch (error) {
      log('error', error.message);
      if (!error.message.includes('not an integer')) continue;
    }
    log('waited', Date.now() - tryingSince);
    tryingSince = undefined;
  }
}

const [client, blocking] = [connect(), connect()];
const [orders, jobs] = [`${name}:{b}`, `${name}:{b}:jobs`];
client.defineCommand('limit', {
  numberOfKeys: 1,
  lua: "redis.call('INCR', KEYS[1]) return redis.call('PEXPIRE', KEYS[1], 1000)",
});

// While it lasts, the start-up looks like regular work.
await client.set(`${name}:views:0`, 'not a number');
for (let n = 10 + dice('start')(20); n > 0; n--, await sleep(50))
  await client.hset(`${name}:catalog:${n}`, 'price', n);

// The fills become rarer, and end when the cache is full.
sometimes('cache', 120, async (below) => {
  const key = `${name}:product:${below(20)}`;
  if ((await client.get(key)) === null) await client.set(key, 'page');
});
sometimes('order', 400, (_, unit) => client.sadd(orders, unit));
sometimes('session', 500, (below) => {
  const letters = Array.from({ length: 5 + below(8) }, () => 97 + below(26));
  return client.setex(String.fromCharCode(...letters), 60, 'user');
});
// One of these counters always answers with an error.
sometimes('view', 300, (below) => client.incr(`${name}:views:${below(8)}`));
sometimes('transfer', 700, () =>
  client.multi().decr(`${orders}:stock`).hincrby(`${orders}:sold`, 'all', 1).exec(),
);
sometimes('limit', 600, (below) => client.limit(`${name}:limit:${below(100)}`));
sometimes('burst', 4000, async (below) => {
  for (let n = 5 + below(25); n > 0; n--, await sleep(below(30))) await client.zadd(`${name}:ranking`, n, n);
});
sometimes('report', 8000, () => client.zrange(`${name}:ranking`, 0, 9));
sometimes('cleanup', 20_000, () => client.unlink(`${name}:ranking`));
sometimes('produce', 800, (_, unit) => client.rpush(jobs, unit));
let lastJobAt;
sometimes('consume', 20, async () => {
  const job = await blocking.blpop(jobs, 1);
  // If a job hangs on one connection and the next BLPOP on the other, the consumer has been waiting all that time.
  if (lastJobAt) log('waited', Date.now() - lastJobAt);
  lastJobAt = job && Date.now();
  if (job) await client.hincrby(`${name}:stats`, 'jobs', 1);
});
