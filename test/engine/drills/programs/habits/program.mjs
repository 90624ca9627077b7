// A program with one habit; see `Habit` in habits.ts. Its arguments are its client name, its habit, and the port of a web server.
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';

const [name, habit, port] = process.argv.slice(2);
const { env } = process;
const [units, jobs] = [`${name}:{b}`, `${name}:{b}:jobs`];

const addresses = (list) =>
  list.split(',').map((one) => ({ host: '127.0.0.1', port: Number(one.split(':')[1]) }));
const log = (result, detail = '-', at = Date.now()) => process.stdout.write(`${at} ${result} ${detail}\n`);

const CAREFUL = { socketTimeout: 2000, retryStrategy: () => 100, sentinelRetryStrategy: () => 100 };

/** add-advice.ts fills this in. */
const ADVISED = {};

const [sentinels, masterName] = [addresses(env.REDIS_SENTINELS ?? ''), env.REDIS_SENTINEL_MASTER];

const handlingErrors = (redis) =>
  redis.on('error', (error) => {
    log('client', error.message);
  });

function connect(options = CAREFUL, connectionName = name) {
  const own = { connectionName, maxRetriesPerRequest: null, ...options };
  return handlingErrors(
    env.REDIS_CLUSTER_NODES
      ? new Cluster(addresses(env.REDIS_CLUSTER_NODES), { redisOptions: own, ...ADVISED })
      : new Redis({ sentinels, name: masterName, ...own, ...ADVISED }),
  );
}

let count = 0;

/** Does the next unit of work. @returns whether it succeeded */
async function attempt(work) {
  const unit = ++count;
  try {
    await work(unit);
    log('ok', unit);
    return true;
  } catch (error) {
    log('error', error.message);
    return false;
  }
}

async function repeat(work, pauseMs = 250) {
  for (; ; await sleep(pauseMs)) await attempt(work);
}

const adding = (client) => (unit) => client.sadd(units, unit);

const withinASecond = (reply) =>
  Promise.race([reply, sleep(1000).then(() => Promise.reject(new Error('timeout')))]);

async function request(unit) {
  const client = connect();
  await withinASecond(client.sadd(units, unit)).finally(() => client.disconnect());
}

async function consume(client, seconds) {
  for (;;) {
    try {
      const job = await client.blpop(jobs, seconds);
      log('ok', job?.[1], Date.now() - (job ? 0 : 1000));
    } catch (error) {
      log('error', error.message);
      await sleep(250);
    }
  }
}

/** Repeats work until it fails or takes a second. */
async function repeatWhilePrompt(work) {
  for (; ; await sleep(250)) {
    const begun = Date.now();
    if (!(await attempt(work)) || Date.now() - begun > 1000) return;
  }
}

async function beat(client) {
  for (; ; await sleep(170))
    await client.set(`${units}:beat`, Date.now()).then(
      () => log('beat'),
      () => {},
    );
}

/** Takes a new client after each error. The old one sends nothing more, but is not closed. */
function abandoning(work) {
  const fresh = () => connect({ commandTimeout: 1000, retryStrategy: null });
  let client = fresh();
  return (unit) =>
    withinASecond(work(client)(unit)).catch((error) => {
      client = fresh();
      throw error;
    });
}

/** Its work returns whether a replica has the write. */
const confirming = (client) => async (unit) => {
  const { stream } = client;
  const [, replicas] = await Promise.all([client.sadd(units, unit), client.wait(1, 150)]);
  // ioredis sends an unanswered WAIT again on its next connection, where it proves nothing.
  return replicas > 0 && client.stream === stream;
};

const untilConfirmed = (work) => async (unit) => {
  while (!(await work(unit).catch((error) => void log('error', error.message)))) await sleep(100);
};

/** The lock outlasts the election and the hold. */
async function workUnderLock(client) {
  const key = `${units}:lock`;
  const lock = () => withinASecond(client.set(key, 'mine', 'PX', 15_000, 'NX'));
  for (; !(await lock()); await sleep(250)) log('error', 'locked');
  // It takes the lock again as it releases it, so that no fault falls in between.
  for (; await attempt((unit) => withinASecond(client.sadd(units, unit))); await sleep(250))
    await Promise.all([client.del(key), lock()]);
}

const HABITS = {
  'per-request': () => repeat(request),
  quiet: () => repeat(adding(connect()), 2500),
  'fixed-address'() {
    const client = handlingErrors(new Redis(env.REDIS_URL));
    client.options.connectionName = name;
    return repeat(adding(client));
  },
  impatient() {
    const work = adding(connect({ commandTimeout: 250 }));
    setInterval(() => attempt(work), 250);
  },
  async 'named-once'() {
    const client = connect(CAREFUL, '');
    await client.client('SETNAME', name);
    await repeat(adding(client));
  },
  async 'slow-start'() {
    const client = connect();
    await client.get('settings');
    await sleep(10_000);
    await repeat(adding(client));
  },
  web: () =>
    createServer(async (_, response) =>
      response.writeHead((await attempt(request)) ? 200 : 500).end(),
    ).listen(Number(port), '127.0.0.1'),
  producer() {
    const client = connect();
    return repeat((unit) => client.rpush(jobs, unit));
  },
  'consumer-returns': () => consume(connect(), 1),
  async 'consumer-ends'() {
    const client = connect();
    await client.blpop(jobs, 1);
    for (const event of ['close', '-node']) client.on(event, () => process.exit());
    await consume(client, 1);
  },
  'consumer-hangs': () => consume(connect({}), 0),
  'task-returns': () => Promise.all([beat(connect()), repeat(adding(connect()))]),
  async 'task-dies'() {
    const client = connect();
    await client.ping();
    beat(connect());
    await repeatWhilePrompt((unit) => withinASecond(client.sadd(units, unit)));
    client.disconnect();
  },
  // The client sends the task's last write again, so the new master does see it once.
  async 'task-dies-shared'() {
    const client = connect();
    await client.ping();
    beat(client);
    await repeatWhilePrompt(adding(client));
  },
  async 'new-errors'() {
    const [client, stream] = [connect(), `${units}:events`];
    const reading = (group) => () => client.xreadgroup('GROUP', group, 'me', 'STREAMS', stream, '>');
    await client.xgroup('CREATE', stream, 'first', '$', 'MKSTREAM');
    beat(client);
    await repeatWhilePrompt(reading('first'));
    await repeat(reading('second'));
  },
  abandons: () => repeat(abandoning(adding)),
  confirms: () => repeat(untilConfirmed(abandoning(confirming))),
  'confirms-hangs': () => repeat(untilConfirmed(confirming(connect({})))),
  async 'own-lock'() {
    for (; ; await sleep(250)) {
      const client = connect();
      await workUnderLock(client).catch((error) => log('error', error.message));
      client.disconnect();
    }
  },
};

await HABITS[habit]();
