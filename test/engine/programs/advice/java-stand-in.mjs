// Acts on the wire like a program that uses Jedis 7.5 or Lettuce 6.5. It reads Java lines only for the settings in them.
// Arguments: `jedis` or `Lettuce`, the command to repeat, and the lines.
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';

const [library, work, ...lines] = process.argv.slice(2);
const { env } = process;
const code = lines.join('\n');
const command = work.split(' ');
const setting = (pattern, usual) => Number(pattern.exec(code)?.[1] ?? usual);
const report = (error) => process.stderr.write(`${error.message}\n`);

const TIMEOUT = new Error('timed out');

function within(ms, reply) {
  if (ms === 0) return reply;
  return new Promise((resolve, reject) => {
    const timer = setTimeout(reject, ms, TIMEOUT);
    reply.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** ioredis only speaks the protocol here: it neither reconnects nor repeats commands. */
async function connect(address, timeoutMs) {
  const connection = new Redis(`redis://${address}`, {
    ...{ lazyConnect: true, retryStrategy: null, enableReadyCheck: false, disableClientInfo: true },
    ...{ connectionName: env.CLIENT_NAME, disconnectTimeout: 0 },
  }).on('error', report);
  try {
    await within(
      timeoutMs,
      connection.connect().then(() => connection.client('SETINFO', 'LIB-NAME', library)),
    );
    return connection;
  } catch (error) {
    connection.disconnect();
    throw error;
  }
}

const FIRST = `${env.REDIS_HOST}:${env.REDIS_PORT}`;

/** Its pool drops a connection after a timeout, but not after an error reply. */
function jedis() {
  const timeoutMs = setting(/\.socketTimeoutMillis\((\d+)/, 2000);
  const replyMs = command[0] === 'BRPOP' ? setting(/\.blockingSocketTimeoutMillis\((\d+)/, 0) : timeoutMs;
  let pooled;
  return async () => {
    pooled ??= await connect(FIRST, timeoutMs);
    try {
      await within(replyMs, pooled.call(...command));
    } catch (error) {
      const clearsPool = error.message.startsWith('READONLY') && /"READONLY".*\.clear\(\)/s.test(code);
      if (error.name !== 'ReplyError' || clearsPool) {
        pooled.disconnect();
        pooled = undefined;
      }
      throw error;
    }
  };
}

/** A timeout only fails its command. A connection is replaced when the server closes it. */
async function lettuce() {
  const timeoutMs = 1000 * setting(/withTimeout\(Duration.ofSeconds\((\d+)/, 60);
  const connections = new Map();
  let findMaster = () => FIRST;
  if (env.REDIS_SENTINELS) findMaster = await followSentinels(connections, timeoutMs);
  if (env.REDIS_CLUSTER_NODES) findMaster = followCluster(timeoutMs);
  const sendTo = async (master) => {
    if (connections.get(master)?.status !== 'ready')
      connections.set(master, await connect(master, timeoutMs));
    const connection = connections.get(master);
    try {
      await within(timeoutMs, connection.call(...command));
    } catch (error) {
      // It follows a redirect, but does not remember it.
      if (error.message.startsWith('MOVED')) return sendTo(error.message.split(' ')[2]);
      const isHandled =
        error === TIMEOUT
          ? code.includes('instanceof RedisCommandTimeoutException')
          : error.message.startsWith('READONLY') && code.includes('instanceof RedisReadOnlyException');
      if (isHandled) {
        connections.set(master, await connect(master, timeoutMs));
        connection.disconnect();
      }
      throw error;
    }
  };
  return async () => sendTo(await findMaster());
}

/** A plain connection asks the sentinels only when it connects. MasterReplica also listens to them. */
async function followSentinels(connections, timeoutMs) {
  const [address] = env.REDIS_SENTINELS.split(',');
  let master;
  if (code.includes('MasterReplica.connect')) {
    const events = await connect(address, timeoutMs);
    events.on('pmessage', (_, event) => event === '+switch-master' && connections.get(master)?.disconnect());
    await events.psubscribe('*');
  }
  return async () => {
    if (connections.get(master)?.status === 'ready') return master;
    const sentinel = await connect(address, timeoutMs);
    master = (await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', env.REDIS_SENTINEL_MASTER)).join(
      ':',
    );
    sentinel.disconnect();
    return master;
  };
}

/** Follows the first shard. One refresh runs at a time, and waits for every node. The old master's connection stays open. */
function followCluster(timeoutMs) {
  const periodMs = 1000 * setting(/enablePeriodicRefresh\(Duration.ofSeconds\((\d+)/, 0);
  let master = FIRST;
  const viewOf = async (address) => {
    const node = await connect(address, timeoutMs);
    return within(timeoutMs, node.call('CLUSTER', 'NODES')).finally(() => node.disconnect());
  };
  const refresh = async () => {
    const views = await Promise.allSettled(env.REDIS_CLUSTER_NODES.split(',').map(viewOf));
    [, master] = /^\S+ (\S+)@.* 0-\d+/m.exec(views.findLast(({ value }) => value).value);
    if (periodMs > 0) setTimeout(refresh, periodMs);
  };
  // Work begins after the first periodic refresh, so that the traffic shows one before the fault.
  const loaded = refresh().then(() => sleep(periodMs));
  return () => loaded.then(() => master);
}

const send = library === 'jedis' ? jedis() : await lettuce();
for (; ; await sleep(100)) await send().then(() => process.stdout.write('done\n'), report);
