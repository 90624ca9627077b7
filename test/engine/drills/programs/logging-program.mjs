import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { Cluster as PlainCluster, Redis as PlainRedis } from 'ioredis';
import * as nodeRedis from 'redis';

/**
 * A program as people write them: ten units of work a second, default options, and an error handler. It finds its topology
 * in the environment, and prints "TIME ok N" or "TIME error MESSAGE" for each unit. Its argument is a `Recipe` of
 * own-log.ts. Unit N adds N to a set, so that the set tells which acknowledged writes were lost.
 */
const { name, library, work = 'write', fixed, unhandled, fix = [] } = JSON.parse(process.argv[2]);

const addresses = (list = '') =>
  list.split(',').map((one) => ({ host: one.split(':')[0], port: Number(one.split(':')[1]) }));
const isCluster = 'REDIS_CLUSTER_NODES' in process.env;
const master = { host: process.env.REDIS_HOST, port: Number(process.env.REDIS_PORT) };
/** Its hash tag is in a slot of the first master. */
const key = `{b}:${name}`;

const log = (...words) => process.stdout.write(`${[Date.now(), ...words].join(' ')}\n`);

/** What advised code may refer to. Its clients get the program's name. */
const scope = {
  nodes: addresses(process.env.REDIS_CLUSTER_NODES),
  sentinels: addresses(process.env.REDIS_SENTINELS),
  masterName: process.env.REDIS_SENTINEL_MASTER,
  lua: "return redis.call('SADD', KEYS[1], ARGV[1])",
  Redis: class extends PlainRedis {
    constructor(options) {
      super({ ...options, connectionName: name });
    }
  },
  Cluster: class extends PlainCluster {
    constructor(nodes, options) {
      super(nodes, { ...options, redisOptions: { ...options?.redisOptions, connectionName: name } });
    }
  },
  createSentinel: (options) =>
    nodeRedis.createSentinel({ ...options, nodeClientOptions: { ...options.nodeClientOptions, name } }),
  createCluster: (options) =>
    nodeRedis.createCluster({ ...options, defaults: { ...options.defaults, name } }),
};

function evaluate(code, more = {}) {
  const all = { ...scope, ...more };
  return new Function(...Object.keys(all), `return ${code}`)(...Object.values(all));
}

const advised = (pattern) => fix.find((line) => pattern.test(line));
const options = evaluate(`{ ${advised(/^\w+: /) ?? ''} }`);

/** A BullMQ worker waits for jobs on a connection that it opens itself. Prints "TIME woken" for each reply there. */
function logWakeUps() {
  const { sendCommand } = PlainRedis.prototype;
  PlainRedis.prototype.sendCommand = function (command, ...rest) {
    if (command.name === 'bzpopmin') command.promise.then(() => log('woken'), logError);
    return sendCommand.call(this, command, ...rest);
  };
}

function createIoredis() {
  // BullMQ demands this.
  const own = work === 'queue' ? { maxRetriesPerRequest: null } : {};
  if (fixed) return new scope.Redis(master);
  if (isCluster)
    return new scope.Cluster(scope.nodes, { ...options, redisOptions: { ...own, ...options.redisOptions } });
  return new scope.Redis({ sentinels: scope.sentinels, name: scope.masterName, ...own, ...options });
}

function createNodeRedis() {
  if (fixed) return nodeRedis.createClient({ socket: master, name });
  if (isCluster)
    return scope.createCluster({ rootNodes: scope.nodes.map((socket) => ({ socket })), ...options });
  return scope.createSentinel({ name: scope.masterName, sentinelRootNodes: scope.sentinels, ...options });
}

const isIoredis = library === 'ioredis';
const creation = advised(/^(new |create)/);
const client = creation ? evaluate(creation) : isIoredis ? createIoredis() : createNodeRedis();
const logError = (error) => log('error', error.message);
const handler = advised(/^client\.on/);
if (handler) evaluate(handler, { client });
if (!unhandled) client.on('error', logError);
const reopening = advised(/^if /);
if (reopening) client.on('error', evaluate(`(error) => { ${reopening} }`, { redis: client }));
const watchdog = advised(/^const /);
if (watchdog) evaluate(`() => { ${watchdog} }`, { client })();
if (!isIoredis) await client.connect();

/** Each returns what starts unit N, if the program starts its units itself. */
const WORKS = {
  write: () => (n) => (isIoredis ? client.sadd(key, n) : client.sAdd(key, n)),

  /** Loads its script once, and has another command that keeps working. */
  async script() {
    const line = advised(/lua/);
    if (line?.includes('defineCommand')) {
      evaluate(line, { client });
      return (n) => client.myScript(key, n);
    }
    if (line) return (n) => evaluate(line, { client, keys: [key], args: [n] });
    const digest = createHash('sha1').update(scope.lua).digest('hex');
    const loader = new PlainRedis({ ...master, connectionName: name });
    await loader.script('LOAD', scope.lua).finally(() => loader.disconnect());
    return async (n) => {
      await client.get(`${key}:other`);
      await (isIoredis
        ? client.evalsha(digest, 1, key, n)
        : client.evalSha(digest, { keys: [key], arguments: [n] }));
    };
  },

  /** Keeps the server busy with one script after another, each of which writes first, and then takes about 10 ms. */
  async 'slow-script'() {
    const lua = "redis.call('SADD', KEYS[1], ARGV[1]) for _ = 1, 3000000 do end";
    for (let n = 1; ; n++) await client.eval(lua, 1, key, n).then(() => log('ok', n), logError);
  },

  /** A unit is acknowledged when its job is added, and done when a worker has completed its job. */
  async queue() {
    const { Queue, Worker } = await import('bullmq');
    logWakeUps();
    const settings = { connection: client, prefix: name };
    const queue = new Queue('{b}', settings).on('error', logError);
    new Worker('{b}', async () => {}, settings)
      .on('error', logError)
      .on('completed', (job) => log('ok', job.name));
    let n = 0;
    setInterval(
      () => queue.add(`${++n}`, {}, { jobId: `job-${n}` }).then((job) => log('accepted', job.name), logError),
      100,
    );
  },

  async subscribe() {
    // What an old master delivers when it continues is no news.
    const receive = (sentAt) => Date.now() - sentAt < 1000 && log('ok', sentAt);
    // Both libraries subscribe on a random node, and only the first master fails.
    if (!isIoredis) {
      await client.subscribe('news', receive);
      while (isCluster && client.pubSubNode.client.options.socket.port !== master.port) {
        await client.unsubscribe('news');
        await client.subscribe('news', receive);
      }
      return;
    }
    if (isCluster) await once(client, 'ready');
    while (isCluster && client.subscriber.getInstance().options.port !== master.port)
      client.subscriber.selectSubscriber();
    client.on('message', (_, sentAt) => receive(sentAt));
    await client.subscribe('news');
  },

  /** What a subscriber needs: messages from a program that is not easily interrupted. */
  publish: () => () => client.publish('news', Date.now()),
};

const start = await WORKS[work]();
let count = 0;
if (start)
  setInterval(() => {
    const n = `${++count}`;
    start(n).then(() => log('ok', n), logError);
  }, 100);
