import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { IOREDIS_RECONNECT_CODE } from '../../../../src/topologies/connection-code/libraries/client-libraries';

/** A real sentinel answers too fast to announce a failover in the middle of the question. This one never answers. */
async function statusAfter(interrupt: (redis: Redis) => void, listener: string): Promise<string> {
  const sentinel = createServer((socket) => socket.resume()).listen(0, '127.0.0.1');
  await once(sentinel, 'listening');
  const sentinels = [{ host: '127.0.0.1', port: (sentinel.address() as AddressInfo).port }];
  const redis = new Redis({ sentinels, name: 'main', failoverDetector: true });
  const sockets: Socket[] = [];
  sentinel.on('connection', (socket) => sockets.push(socket));
  onTestFinished(() => {
    redis.disconnect();
    sentinel.close();
    for (const socket of sockets) socket.destroy();
  });
  redis.on('error', (error) => new Function('redis', 'error', listener)(redis, error));
  await once(sentinel, 'connection');
  const ended = new Promise((resolve) => redis.once('end', resolve));
  interrupt(redis);
  sockets[0]?.destroy();
  await ended;
  await sleep(10);
  return redis.status;
}

/** What the failover detector of ioredis does when it hears +switch-master. */
const announceFailover = (redis: Redis) =>
  (redis as unknown as { connector: Pick<Redis, 'disconnect'> }).connector.disconnect();

test('the advised listener reopens a client that a failover has closed, but not one that its program has', async () => {
  expect([
    await statusAfter(announceFailover, ''),
    await statusAfter(announceFailover, IOREDIS_RECONNECT_CODE),
    await statusAfter((redis) => redis.disconnect(), IOREDIS_RECONNECT_CODE),
  ]).toEqual(['end', 'connecting', 'end']);
});
