// A user's program, for the scripts that run one. `once`: a command that a cluster refuses. `loop`: reads until it is stopped.
// `pipeline PORT`: a pipeline across slots, to a port that is built in. `tiring`: like `loop`, beside a writer that gives
// up when a reply is late.
const { setTimeout: sleep } = require('node:timers/promises');
const { Redis } = require('ioredis');

const [mode, port] = process.argv.slice(2);
const client = new Redis(port ? `redis://127.0.0.1:${port}` : process.env.REDIS_URL, {
  connectionName: 'worker',
}).on('error', () => {});

async function writeUntilLate() {
  await client.ping();
  for (let tookMs = 0; tookMs < 2000; await sleep(50)) {
    const start = Date.now();
    await client.set('job', 'done');
    tookMs = Date.now() - start;
  }
}

if (mode === 'tiring') void writeUntilLate();
if (mode === 'loop' || mode === 'tiring') setInterval(() => client.get('a').catch(() => {}), 50);
else if (mode === 'pipeline')
  client.once('ready', () =>
    client
      .pipeline()
      .get('item:1')
      .get('item:2')
      .exec(() => client.quit()),
  );
else void client.mget('a', 'b').then(() => client.quit());
