// @module-tag posix
// @module-tag release
import { test } from 'vitest';
import { currentRedisPy } from '../current-redis-py';
import { expectCured } from './cure';

const ioredis = (options: string): string => `
const { REDIS_URL, CLIENT_NAME } = process.env;
const redis = new (require('ioredis').Redis)(REDIS_URL, { connectionName: CLIENT_NAME, ${options} });
(async () => { for (;;) await redis.blpop('jobs', 3).then(console.log, console.error); })();`;

const redisPy = (options: string): string => `
import os, sys, time, redis
client = redis.Redis.from_url(os.environ['REDIS_URL'], client_name=os.environ['CLIENT_NAME'], ${options})
while True:
    try: print(client.blpop('jobs', 3), flush=True)
    except redis.RedisError as error:
        print(error, file=sys.stderr)
        time.sleep(0.2)`;

test(
  'a worker that waits longer than the usual timeout gets one that lets it wait',
  { timeout: 300_000 },
  () =>
    expectCured('endpoint', [
      {
        name: 'ioredis',
        command: (lines) => [process.execPath, '-e', ioredis(lines.join())],
        advised: ['socketTimeout: 4000'],
      },
      {
        name: 'redis-py',
        command: async (lines) => [await currentRedisPy(), '-c', redisPy(lines.join())],
        advised: ['socket_timeout=4'],
      },
    ]),
);
