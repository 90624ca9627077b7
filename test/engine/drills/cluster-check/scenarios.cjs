// Programs that check their own results: `node scenarios.cjs NAME`. On a cluster, each uses its library's cluster client.
// FIX has the findings of an earlier check; key names and options are then taken from what those suggest.

const assert = require('node:assert/strict');
const { once } = require('node:events');
const { createRequire } = require('node:module');
const { setTimeout: sleep } = require('node:timers/promises');

const load = createRequire(process.env.LIBRARIES);
const { REDIS_URL: url, REDIS_CLUSTER_NODES: isCluster, FIX: isFixed } = process.env;
const { hostname: host, port } = new URL(url);
const address = { host, port: Number(port) };
const findings = JSON.parse(isFixed ?? '[]');

const renamed = new Map(
  findings.flatMap(({ example, hashTag }) => example.map(({ key }, i) => [key, hashTag?.keys[i]])),
);
const keys = (...names) => names.map((name) => renamed.get(name) ?? name);
const option = (name, usual) =>
  new RegExp(`${name}: '(.+?)'`).exec(findings.map(({ fix }) => fix).join())?.[1] ?? usual;

async function ioredis(options = {}, clusterOptions = {}) {
  const Redis = load('ioredis');
  const client = isCluster
    ? new Redis.Cluster([address], { ...clusterOptions, redisOptions: options })
    : new Redis(url, options);
  await once(client, 'ready');
  return client;
}

async function nodeRedis({ createClient, createCluster } = load('redis')) {
  const client = isCluster ? createCluster({ rootNodes: [{ url }] }) : createClient({ url });
  await client.connect();
  return client;
}

const MANY = Array.from({ length: 30 }, (_, i) => `item:${i}`);
const each = (act) => Promise.all(MANY.map((key) => act(key)));
const filled = async (connect) => {
  const client = await connect();
  await each((key) => client.set(key, 'v'));
  return client;
};
const everywhere = async (client, act) =>
  (await Promise.all((isFixed ? client.nodes('master') : [client]).map(act))).flat();

async function bullmq(prefix, isFlow) {
  const { FlowProducer, Queue, Worker } = load('bullmq');
  const options = {
    connection: await ioredis({ maxRetriesPerRequest: null }),
    prefix: option('prefix', prefix),
  };
  const [parent, child] = isFlow ? ['{mail}', '{render}'] : ['mail'];
  if (isFlow) {
    await new FlowProducer(options).add({
      name: 'a',
      queueName: parent,
      children: [{ name: 'b', queueName: child }],
    });
    new Worker(child, async () => 1, options);
  } else await new Queue(parent, options).add('a', {});
  await once(new Worker(parent, async () => 1, options), 'completed');
}

async function bull(prefix) {
  const connect = () => ioredis({ maxRetriesPerRequest: null, enableReadyCheck: false });
  const clients = await Promise.all([connect(), connect(), connect()]);
  const queue = new (load('bull'))('mail', {
    prefix: option('prefix', prefix),
    createClient: () => clients.pop(),
  });
  await queue.add({});
  queue.process(async () => 1);
  await once(queue, 'completed');
}

async function redlock(...resources) {
  const lock = await new (load('redlock').default)([await ioredis()], { retryCount: 0 }).acquire(
    resources,
    5000,
  );
  await lock.release();
}

async function sessions() {
  // The package exports nothing to require(), so its file is loaded by its path.
  const { RedisStore } = load(`${process.env.LIBRARIES}/connect-redis/dist/connect-redis.js`);
  const store = new RedisStore({ client: await nodeRedis() });
  await each((id) => store.set(id, { cookie: {} }));
  return store;
}

async function keyv() {
  const library = load('@keyv/redis');
  return new (load('keyv').Keyv)(new library.default(await nodeRedis(library)), { namespace: 'cache' });
}

const scenarios = {
  BullMQ: () => bullmq('bull'),
  'BullMQ with its own prefix': () => bullmq('shop'),
  'BullMQ with a hash tag': () => bullmq('{shop}'),
  'BullMQ flow with a tag for each queue': () => bullmq('bull', true),
  Bull: () => bull('bull'),
  'Bull with a hash tag': () => bull('{shop}'),
  async 'bee-queue'() {
    const queue = new (load('bee-queue'))('mail', { redis: address });
    await queue.createJob({}).save();
    queue.process(async () => 1);
    await once(queue, 'succeeded');
  },
  async Bottleneck() {
    const where = isCluster ? { clusterNodes: [address] } : { clientOptions: address };
    const limiter = new (load('bottleneck'))({ id: option('id', 'api'), datastore: 'ioredis', ...where });
    assert.equal(await limiter.schedule(async () => 1), 1);
  },
  'redlock on one resource': () => redlock('lock:stock'),
  'redlock on two resources': () => redlock(...keys('lock:stock', 'lock:orders')),
  async 'rate-limiter-flexible'() {
    const limiter = new (load('rate-limiter-flexible').RateLimiterRedis)({
      storeClient: await ioredis(),
      points: 5,
      duration: 60,
    });
    await each(async (key) => assert.equal((await limiter.consume(key)).remainingPoints, 4));
  },
  async 'connect-redis get'() {
    assert.ok(await (await sessions()).get(MANY[0]));
  },
  async 'connect-redis all and clear'() {
    const store = await sessions();
    assert.equal((await store.all()).length, 30);
    await store.clear();
    assert.equal(await store.length(), 0);
  },
  async 'Keyv in bulk'() {
    const cache = await keyv();
    await cache.setMany(MANY.map((key) => ({ key, value: key })));
    assert.deepEqual(await cache.getMany(MANY), MANY);
    assert.deepEqual(await cache.hasMany(MANY), MANY.map(Boolean));
    await cache.deleteMany(MANY.slice(15));
    await cache.clear();
    await each(async (key) => assert.equal(await cache.get(key), undefined));
  },
  async 'socket.io adapter'() {
    const serve = async () =>
      new (load('socket.io').Server)({
        adapter: load('@socket.io/redis-adapter').createAdapter(await ioredis(), await ioredis()),
      });
    const [first, second] = [await serve(), await serve()];
    second.on('ask', (answer) => answer(1));
    while ((await first.of('/').adapter.serverCount()) < 2) await sleep(20);
    assert.deepEqual(await first.serverSideEmitWithAck('ask'), [1]);
  },
  'ioredis MGET': async () => (await ioredis()).mget(keys('user:42:name', 'user:42:cart')),
  async 'ioredis DEL of many keys'() {
    const client = await filled(ioredis);
    await (isFixed ? each((key) => client.del(key)) : client.del(MANY));
  },
  'ioredis binary keys with one tag': async () =>
    (await ioredis()).mget(['{\xff"\\\n}a', '\xfe{\xff"\\\n}'].map((key) => Buffer.from(key, 'latin1'))),
  async 'ioredis RENAME'() {
    const [client, [from, to]] = [await ioredis(), keys('draft', 'published')];
    await client.set(from, 'v');
    await client.rename(from, to);
  },
  async 'ioredis ZUNIONSTORE'() {
    const [to, from] = keys('rank:week', 'rank:monday');
    await (await ioredis()).zunionstore(to, 1, from, 'WEIGHTS', 2);
  },
  'ioredis XREAD': async () =>
    (await ioredis()).xread('COUNT', 1, 'STREAMS', ...keys('events:paid', 'events:sent'), 0, 0),
  async 'ioredis transaction'() {
    const [cart, order] = keys('cart:7', 'order:7');
    await (await ioredis()).multi().del(cart).set(order, 'v').exec();
  },
  'ioredis transaction in one slot': async () =>
    (await ioredis()).multi().del('cart:{7}').set('order:{7}', 'v').exec(),
  async 'ioredis WATCH of another slot'() {
    const [client, other, [watched, written]] = [await ioredis(), await ioredis(), keys('a', 'b')];
    await client.watch(watched);
    await other.set(watched, 'v');
    assert.equal(await client.multi().set(written, 'v').exec(), null);
    await client.watch(watched);
    assert.ok(await client.multi().set(written, 'v').exec());
  },
  async 'ioredis script with an undeclared key'() {
    const script = `return redis.call('GET', ${isFixed ? 'KEYS[2]' : 'ARGV[1]'})`;
    await (await ioredis()).eval(script, isFixed ? 2 : 1, ...keys('a', 'b'));
  },
  async 'ioredis script without keys'() {
    const client = await ioredis();
    await each((key) =>
      client.eval(`return redis.call('GET', ${isFixed ? 'KEYS' : 'ARGV'}[1])`, isFixed ? 1 : 0, key),
    );
  },
  'ioredis script with an undeclared key in its slot': async () =>
    (await ioredis()).eval("return redis.call('GET', KEYS[1] .. ':x')", 1, '{a}'),
  async 'ioredis SCRIPT LOAD'() {
    const client = await ioredis();
    const sha = await client.script('LOAD', 'return 1');
    await each((key) =>
      client
        .evalsha(sha, 1, key)
        .catch((error) => (isFixed ? client.eval('return 1', 1, key) : Promise.reject(error))),
    );
  },
  async 'ioredis FUNCTION LOAD'() {
    const client = await ioredis();
    const code = "#!lua name=shop\nredis.register_function('one', function() return 1 end)";
    await everywhere(client, (node) => node.function('LOAD', 'REPLACE', code));
    await each((key) => client.fcall('one', 1, key));
  },
  async 'ioredis SORT BY'() {
    const tag = isFixed ? '{shop}' : '';
    await (await ioredis()).sort(`${tag}ids`, 'BY', `${tag}weight:*`, 'GET', '#');
  },
  'ioredis SORT within a slot': async () =>
    (await ioredis()).sort('{a}ids', 'BY', 'nosort', 'GET', '#', 'GET', '{a}name:*'),
  async 'ioredis second database'() {
    await (await ioredis(isFixed ? { keyPrefix: 'cache:' } : { db: 1 })).set('a', 'v');
    assert.equal(await (await ioredis()).get('a'), null);
  },
  async 'ioredis KEYS'() {
    assert.equal((await everywhere(await filled(ioredis), (node) => node.keys('item:*'))).length, 30);
  },
  async 'ioredis KEYS in a script'() {
    const client = await filled(ioredis);
    const purge = "for _, key in ipairs(redis.call('KEYS', 'item:*')) do redis.call('DEL', key) end";
    await everywhere(client, (node) => node.eval(purge, 0));
    await each(async (key) => assert.equal(await client.get(key), null));
  },
  async 'ioredis SCAN'() {
    const found = await everywhere(
      await filled(ioredis),
      async (node) => (await node.scan(0, 'COUNT', 10_000))[1],
    );
    assert.equal(found.length, 30);
  },
  async 'ioredis FLUSHDB'() {
    const client = await filled(ioredis);
    await everywhere(client, (node) => node.flushdb());
    await each(async (key) => assert.equal(await client.get(key), null));
  },
  async 'ioredis keyspace notifications'() {
    let events = 0;
    await everywhere(await ioredis(), (node) =>
      (isFixed ? node.duplicate() : node).on('message', () => events++).subscribe('__keyevent@0__:set'),
    );
    await filled(ioredis);
    for (let waited = 0; events < 30 && waited < 100; waited++) await sleep(20);
    assert.equal(events, 30);
  },
  async 'ioredis pipeline'() {
    const client = await ioredis({}, { enableAutoPipelining: Boolean(isFixed) });
    await (isFixed
      ? each((key) => client.get(key))
      : client.pipeline(MANY.map((key) => ['get', key])).exec());
  },
  async 'node-redis MGET'() {
    assert.equal((await (await filled(nodeRedis)).mGet(MANY)).join('').length, 30);
  },
  async 'node-redis KEYS'() {
    assert.equal((await (await filled(nodeRedis)).keys('*')).length, 30);
  },
  async 'node-redis 5 KEYS'() {
    const client = await filled(() => nodeRedis(load('redis-5')));
    const nodes = isFixed
      ? await Promise.all(client.masters.map((master) => client.nodeClient(master)))
      : [client];
    assert.equal((await Promise.all(nodes.map((node) => node.keys('*')))).flat().length, 30);
  },
  async 'node-redis transaction'() {
    const [from, to] = keys('account:1', 'account:2');
    await (await nodeRedis()).multi().decr(from).incr(to).exec();
  },
  'node-redis SINTER': async () => (await nodeRedis()).sInter(keys('follows:alice', 'fans:alice')),
};

scenarios[process.argv[2]]().then(() => process.exit(0));
