import { setTimeout as sleep } from 'node:timers/promises';
import type { ConnectionOptions } from 'node:tls';
import Redis, { Cluster, type RedisOptions } from 'ioredis';
import type { TopologySnapshot } from '../../../src/core/model/snapshot';
import type { Client } from './writer';

const HOST = '127.0.0.1';
const ignore = () => {
  // ioredis says on its 'error' event what the rejected command says too.
};

/** What the nodes' addresses in the network are on this machine. */
function natMap(topology: TopologySnapshot): Record<string, { host: string; port: number }> {
  return Object.fromEntries(
    topology.nodes.map((n) => [
      `${n.container?.ip}:${n.port}`,
      { host: HOST, port: n.container?.publishedPort ?? n.port },
    ]),
  );
}

export type Access = Pick<RedisOptions, 'username' | 'password'> & { readonly tls?: ConnectionOptions };

/** A client of the topology's shape. */
export function clientFor(topology: TopologySnapshot, login: Access | string | undefined): Client {
  const access = typeof login === 'object' ? login : { password: login };
  switch (topology.shape) {
    case 'replication':
      return listClient(ports(topology, false), access);
    case 'sentinel':
      return sentinelClient(topology, access);
    case 'cluster':
      return clusterClient(topology, access);
  }
}

const ports = (topology: TopologySnapshot, sentinels: boolean) =>
  topology.nodes
    .filter((n) => (n.intendedRole === 'sentinel') === sentinels)
    .map((n) => n.container?.publishedPort ?? n.port);

/** Knows all addresses and writes to the one that says it is master (ROLE). */
function listClient(candidates: readonly number[], access: Access): Client {
  let redis: Redis | undefined;
  const plain = {
    connectTimeout: 500,
    retryStrategy: () => null,
    maxRetriesPerRequest: 0,
    lazyConnect: true,
  };
  return {
    async set(key, value) {
      if (!redis) throw new Error('no master known');
      return redis.set(key, value);
    },
    async again() {
      redis?.disconnect();
      redis = undefined;
      for (const port of candidates) {
        const found = new Redis(port, HOST, { ...plain, ...access, enableReadyCheck: false });
        found.on('error', ignore);
        // While Podman starts a container, its port may accept a connection and never reply, so the handshake is limited too.
        const asked = found.connect().then(() => found.role());
        const role = await Promise.race([asked, sleep(500).then(() => undefined)]).catch(() => undefined);
        if (Array.isArray(role) && role[0] === 'master') {
          redis = found;
          return;
        }
        found.disconnect();
      }
      await sleep(1);
    },
    close: () => redis?.disconnect(),
  };
}

/** ioredis with sentinels: connects to whom they name; on READONLY and loss of connection it asks them again. */
function sentinelClient(topology: TopologySnapshot, access: Access): Client {
  const redis = new Redis({
    ...access,
    ...(access.username && { sentinelUsername: access.username, sentinelPassword: access.password }),
    ...(access.tls && { enableTLSForSentinelMode: true, sentinelTLS: access.tls }),
    sentinels: ports(topology, true).map((port) => ({ host: HOST, port })),
    name: topology.name,
    natMap: natMap(topology),
    retryStrategy: () => 2,
    sentinelRetryStrategy: () => 10,
    reconnectOnError: (error) => (error.message.startsWith('READONLY') ? 2 : false),
    maxRetriesPerRequest: null,
  });
  redis.on('error', ignore);
  return {
    set: (key, value) => redis.set(key, value),
    again: () => sleep(2),
    close: () => redis.disconnect(),
  };
}

/** ioredis Cluster: follows redirections. */
function clusterClient(topology: TopologySnapshot, access: Access): Client {
  const cluster = new Cluster(
    ports(topology, false).map((port) => ({ host: HOST, port })),
    {
      natMap: natMap(topology),
      redisOptions: access,
      clusterRetryStrategy: () => 10,
      retryDelayOnFailover: 5,
      slotsRefreshInterval: 0,
    },
  );
  cluster.on('error', ignore);
  return {
    set: (key, value) => cluster.set(key, value),
    again: () => sleep(2),
    close: () => cluster.disconnect(),
  };
}
