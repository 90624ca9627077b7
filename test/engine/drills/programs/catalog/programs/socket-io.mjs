// Two servers, of which one tells the other something five times a second.
import { createAdapter } from '@socket.io/redis-adapter';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { Server } from 'socket.io';

const failed = (error) => process.stdout.write(`error ${error.message}\n`);
const options = {
  // <advice /^(?:socketTimeout|pingInterval)/ %,>
  // </advice>
};

async function startServer() {
  const isNodeRedis = process.argv[3] === 'node-redis';
  const url = process.env.REDIS_URL;
  const client = (isNodeRedis ? createClient({ url, ...options }) : new Redis(url, options)).on(
    'error',
    failed,
  );
  const subscriber = client.duplicate().on('error', failed);
  // <advice /subscriber\.ping|^const watchdog/>
  // </advice>
  if (isNodeRedis) await Promise.all([client.connect(), subscriber.connect()]);
  return new Server({ adapter: createAdapter(client, subscriber) });
}

// The adapter does not catch the errors of PUBLISH.
process.on('unhandledRejection', failed);
const sender = await startServer();
(await startServer()).on('news', () => process.stdout.write('done message\n'));
setInterval(() => sender.serverSideEmit('news'), 200);
