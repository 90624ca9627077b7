import { setTimeout as sleep } from 'node:timers/promises';
import Queue from 'bull';
import Redis from 'ioredis';

// Bull requires these of the clients that wait.
Object.assign(Redis.defaultOptions, { maxRetriesPerRequest: null, enableReadyCheck: false });

const url = [
  process.env.REDIS_URL,
  // <advice /^\?/ '%',>
  // </advice>
].join('');
const queue = new Queue('mail', url, {
  // <advice /^new Redis/ createClient: () => %,>
  // </advice>
});
// <advice /subscriber/ const subscriber = queue.eclient; %>
// </advice>
const report = (error) => process.stdout.write(`error ${error.message}\n`);
queue.on('error', report);
queue.process(async () => process.stdout.write('done job\n'));
for (;;) {
  await queue.add({}, { removeOnComplete: true }).catch(report);
  await sleep(200);
}
