// A worker with a job every 15 s, between which it waits as long as BullMQ likes.
import { Queue, Worker } from 'bullmq';

const connection = {
  host: process.env.REDIS_HOST,
  port: Number(process.env.REDIS_PORT),
  // <advice /^(?:socketTimeout|reconnectOnError)/ %,>
  // </advice>
};
const every = process.argv[2] === 'silentEndpoint' ? 15_000 : 1000;
const failed = (error) => process.stdout.write(`error ${error.message}\n`);

await new Queue('mail', { connection }).on('error', failed).upsertJobScheduler('report', { every });
// By default, a worker rests so long after UNBLOCKED that a short drill sees it stop before it gets READONLY.
const rest = process.argv[2] === 'readOnly' ? { runRetryDelay: 500 } : {};
new Worker('mail', async () => process.stdout.write('done job\n'), { connection, ...rest }).on(
  'error',
  failed,
);
