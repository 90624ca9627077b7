// @module-tag posix
import { expect, test } from 'vitest';
import { drill } from './catalog/run-logged';
import { sentinels } from './catalog/test-entry';

/** It releases and takes its lock in one write, so it holds it whenever the master dies. */
const PROGRAM = `
const options = { db: 2, maxRetriesPerRequest: 0, enableOfflineQueue: false };
const redis = new (require('ioredis').Redis)(process.env.REDIS_URL, options).on('error', () => {});
let isHeld = false;
setInterval(async () => {
  const commands = [...(isHeld ? [['del', '锁:outbox']] : []), ['set', '锁:outbox', 'me', 'EX', 10800, 'NX']];
  isHeld = false;
  const replies = await redis.pipeline(commands).exec().catch(() => []);
  isHeld = replies.at(-1)?.[1] === 'OK';
}, 400);`;

test('a lock whose unlock was lost is named, with the expiry that the new master has for it', async () => {
  const { code, report, said } = await drill(
    [...sentinels(2000), '--endpoint', '--drill', 'kill', '--hold', '4s'],
    ['node', '-e', PROGRAM],
  );
  expect(code, said).toBe(1);
  expect(report, said).toContain('锁:outbox has stayed locked since the fault, and it expires in 3 h.');
});
