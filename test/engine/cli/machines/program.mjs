// A user's program, with ioredis. It fails at once where a client would retry: "ready" promises that there is no need.
//   ping PORT…                 every port answers
//   write VALUE, read VALUE    keys on all shards, through the variables of `env` or `run`
//   library OPTIONS            the same with a topology of the test library
//   follow [OPTIONS]           plain clients follow a failover, see follow-failover.mjs
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { Cluster, Redis } from 'ioredis';
import { followFailover } from './follow-failover.mjs';

const KEYS = Array.from({ length: 200 }, (_, index) => `key:${index}`);
const never = () => null;

const addresses = (list) =>
  (list?.split(',') ?? []).map((one) => ({ host: one.split(':')[0], port: Number(one.split(':')[1]) }));

const optionsOf = (env) => ({
  password: env.REDIS_PASSWORD,
  tls: env.REDIS_CA_FILE && { ca: readFileSync(env.REDIS_CA_FILE) },
  retryStrategy: never,
});

const ping = (places, env) =>
  Promise.all(
    places.map(async (place) => {
      const client = new Redis({ ...place, ...optionsOf(env) });
      const reply = await client.ping().catch(({ message }) => message);
      assert.equal(reply, 'PONG', `port ${place.port}: ${reply}`);
      client.disconnect();
    }),
  );

async function work(action, value, env) {
  const [nodes, sentinels] = [addresses(env.REDIS_CLUSTER_NODES), addresses(env.REDIS_SENTINELS)];
  await ping([...nodes, ...sentinels], env);
  const [options, natMap] = [optionsOf(env), JSON.parse(env.REDIS_NAT_MAP ?? '{}')];
  const client =
    nodes.length > 0
      ? new Cluster(nodes, { natMap, redisOptions: options, clusterRetryStrategy: never })
      : sentinels.length > 0
        ? new Redis({
            ...options,
            sentinels,
            natMap,
            name: env.REDIS_SENTINEL_MASTER,
            sentinelRetryStrategy: never,
          })
        : new Redis(env.REDIS_URL, options);
  if (action === 'write') await Promise.all(KEYS.map((key) => client.set(key, `${value} ${key}`)));
  assert.deepEqual(
    await Promise.all(KEYS.map((key) => client.get(key))),
    KEYS.map((key) => `${value} ${key}`),
  );
  client.disconnect();
}

async function useLibrary(options) {
  const { startTopology } = await import('redis-topology-lab');
  const topology = await startTopology(options);
  try {
    await ping(topology.nodes, topology.env);
    await work('write', 'library', topology.env);
    await topology.restart('replica');
    await topology.ready();
    await ping(topology.nodes, topology.env);
  } finally {
    await topology.remove();
  }
}

async function follow(options) {
  if (!options) return followFailover(process.env);
  const { startTopology } = await import('redis-topology-lab');
  const topology = await startTopology(JSON.parse(options));
  await followFailover(topology.env).finally(() => topology.remove());
}

async function main([action, ...args]) {
  if (action === 'ping')
    await ping(
      args.map((port) => ({ host: '127.0.0.1', port: Number(port) })),
      process.env,
    );
  else if (action === 'library') await useLibrary(JSON.parse(args[0]));
  else if (action === 'follow') await follow(args[0]);
  else await work(action, args[0], process.env);
  process.stdout.write(`${action}: done\n`);
}

void main(process.argv.slice(2));
