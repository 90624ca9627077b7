// Sends COUNT commands with new keys at RATE a second. One in ten is a finding, and one in twenty needs COMMAND GETKEYS.

const { setTimeout: sleep } = require('node:timers/promises');
const { Redis } = require('ioredis');

const [count, rate] = process.argv.slice(2).map(Number);
const BATCH = 200;
const VALUE = 'v'.repeat(100);

function command(i) {
  if (i % 20 === 0) return ['mget', `user:${i}:name`, `user:${i}:cart`];
  if (i % 20 === 1) return ['zunion', 2, `rank:${i}`, `rank:${i + 1}`];
  return i % 2 === 0 ? ['set', `item:${i}`, VALUE, 'PX', 1000] : ['get', `item:${i}`];
}

async function main() {
  const redis = new Redis(new URL(process.env.REDIS_URL).href);
  await redis.ping();
  const began = Date.now();
  for (let sent = 0; sent < count; sent += BATCH) {
    const early = began + (sent / rate) * 1000 - Date.now();
    if (early > 0) await sleep(early);
    await redis.pipeline(Array.from({ length: BATCH }, (_, i) => command(sent + i))).exec();
  }
  console.error(`began=${began} ended=${Date.now()}`);
  redis.disconnect();
}

main();
