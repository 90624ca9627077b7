// biome-ignore-all lint/correctness/noUnusedVariables: the advised code uses them
// biome-ignore-all lint/style/useConst: the advised code replaces the client
import { setTimeout as sleep } from 'node:timers/promises';
import glide from '@valkey/valkey-glide';

const { GlideClient, TimeoutError } = glide;
// The default of 250 ms expires on a busy machine.
const config = {
  requestTimeout: 2000,
  addresses: [{ host: process.env.REDIS_HOST, port: Number(process.env.REDIS_PORT) }],
};
const failed = (error) => process.stdout.write(`error ${error.message}\n`);
let client = await GlideClient.createClient(config);

async function onError(error) {
  failed(error);
  // <advice /createClient/>
  // </advice>
}

// Like the requests of a web server, commands do not wait for each other.
for (; ; await sleep(100))
  client
    .incr('visits')
    .then(() => process.stdout.write('done work\n'), onError)
    .catch(failed);
