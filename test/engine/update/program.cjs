// A user's program, for the scripts that run one. `once`: a command that a cluster refuses. `loop`: reads until it is stopped.
// `pipeline PORT`: a pipeline across slots, to a port that is built in.
const { Redis } = require('ioredis');

const [mode, port] = process.argv.slice(2);
const client = new Redis(port ? `redis://127.0.0.1:${port}` : process.env.REDIS_URL, {
  connectionName: 'worker',
}).on('error', () => {});
if (mode === 'loop') setInterval(() => client.get('a').catch(() => {}), 50);
else if (mode === 'pipeline')
  client.once('ready', () =>
    client
      .pipeline()
      .get('item:1')
      .get('item:2')
      .exec(() => client.quit()),
  );
else void client.mget('a', 'b').then(() => client.quit());
