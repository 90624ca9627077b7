// A client as tutorials set it up. Exits with 0 if it can write keys for every shard.
import { Cluster, Redis } from 'ioredis';

const { shape, host, port, password, name, natMap } = JSON.parse(process.argv[2]);
const once = { connectTimeout: 1500, maxRetriesPerRequest: 0, retryStrategy: null, password, protocol: 2 };
const clients = {
  replication: () => new Redis({ host, port, ...once }),
  sentinel: () =>
    new Redis({ sentinels: [{ host, port }], name, natMap, sentinelRetryStrategy: null, ...once }),
  cluster: () =>
    new Cluster([{ host, port }], {
      natMap,
      clusterRetryStrategy: null,
      maxRedirections: 2,
      redisOptions: once,
    }),
};
const client = clients[shape]().on('error', (error) => process.stderr.write(`${error.message}\n`));
await Promise.all(['a', 'b', 'c', 'd', 'e', 'f'].map((key) => client.set(key, '1')));
client.disconnect();
