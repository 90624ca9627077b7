import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster, createSentinel } from 'redis';

/**
 * A program as people write them, in a process of its own: writes one key after another and prints when each write was
 * acknowledged. Its arguments are the kind of program, which is also its name, and where the servers are
 * (`ConnectionInfo`).
 */
const [, , kind = '', where = ''] = process.argv;
const { shape, masterName, nodes, sentinels } = JSON.parse(where);

/** What connects, and returns the function that writes. */
const KINDS = {
  /** As the library's documentation says. */
  ioredis: () =>
    listening(
      shape === 'cluster'
        ? new Cluster(nodes, { redisOptions: { connectionName: kind } })
        : new Redis({ name: masterName, sentinels, connectionName: kind }),
    ),

  /** The usual mistake: it was told the master's address once. */
  'ioredis-fixed': () => listening(new Redis({ ...nodes[0], connectionName: kind })),

  /** The usual mistake: a command that was under way is not sent again, and its reply is awaited forever. */
  'ioredis-stuck': () => {
    const client = withoutResending({});
    // ioredis 5 never settled such a command, while ioredis 6 rejects it.
    return { set: (key, value) => client.set(key, value).catch(() => new Promise(() => {})) };
  },

  /** The same program after it has followed the advice. */
  'ioredis-timeout': () => withoutResending({ commandTimeout: 500, socketTimeout: 500 }),

  /** A worker that processes the jobs that the program adds. */
  bullmq: async () => {
    const { Queue, Worker } = await import('bullmq');
    const options = { connectionName: kind, maxRetriesPerRequest: null };
    const connection = listening(
      shape === 'cluster'
        ? new Cluster(nodes, { redisOptions: options })
        : new Redis({ name: masterName, sentinels, ...options }),
    );
    // The tag is in a slot of the first master.
    const queue = listening(new Queue('{b}', { connection }));
    listening(new Worker('{b}', async () => {}, { connection }));
    return { set: (name) => queue.add(name, {}, { removeOnComplete: true }) };
  },

  'node-redis': async () => {
    const client = listening(
      shape === 'cluster'
        ? createCluster({ rootNodes: nodes.map((socket) => ({ socket })), defaults: { name: kind } })
        : createSentinel({
            name: masterName,
            sentinelRootNodes: sentinels,
            nodeClientOptions: { name: kind },
          }),
    );
    await client.connect();
    return client;
  },

  /** The usual mistake: nobody listens for errors, so the first one ends the process. */
  'node-redis-unhandled': () => createClient({ socket: nodes[0], name: kind }).connect(),
};

function withoutResending(more) {
  const options = { failoverDetector: true, autoResendUnfulfilledCommands: false, ...more };
  return listening(new Redis({ name: masterName, sentinels, connectionName: kind, ...options }));
}

function listening(client) {
  client.on('error', () => {
    // The failed write says the same.
  });
  return client;
}

const client = await KINDS[kind]();
for (;;) {
  try {
    // In a cluster, random keys use all shards alike.
    await client.set(`${kind}:${Math.random()}`, 'x');
    process.stdout.write(`${Date.now()}\n`);
  } catch {
    // Like a web server, it goes on with the next request.
  }
  await sleep(20);
}
