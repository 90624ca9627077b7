// An application under `run`: connects with its variables alone, writes and reads, and prints what it found.
import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';

const { env } = process;
const addresses = (list) =>
  list
    .split(',')
    .map((one) => one.split(':'))
    .map(([host, port]) => ({ host, port: Number(port) }));
const login = {
  username: new URL(env.REDIS_URL).username || undefined,
  password: env.REDIS_PASSWORD,
  tls: env.REDIS_CA_FILE && { ca: readFileSync(env.REDIS_CA_FILE) },
};

function connect() {
  if (env.REDIS_CLUSTER_NODES)
    return new Redis.Cluster(addresses(env.REDIS_CLUSTER_NODES), { redisOptions: login });
  if (!env.REDIS_SENTINELS) return new Redis(Number(env.REDIS_PORT), env.REDIS_HOST, login);
  return new Redis({ ...login, sentinels: addresses(env.REDIS_SENTINELS), name: env.REDIS_SENTINEL_MASTER });
}

const client = connect();
const keys = await client.dbsize();
// In a cluster of three masters, each gets one of these.
const written = ['a', 'b', 'c'];
await Promise.all(written.map((key) => client.set(key, key)));
const found = {
  keys,
  read: await Promise.all(written.map((key) => client.get(key))),
  user: login.password && (login.username ?? 'default'),
  tls: Boolean(login.tls),
  masterName: env.REDIS_SENTINEL_MASTER,
  info: Object.fromEntries((await client.info()).split('\r\n').map((line) => line.split(':'))),
};
process.stdout.write(JSON.stringify(found));
client.disconnect();
