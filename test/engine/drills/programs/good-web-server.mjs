// A web server that gives up on a silent connection, and logs which server has acknowledged each write. Argument: its port.
import { createServer } from 'node:http';
import { Redis } from 'ioredis';

const redis = new Redis(process.env.REDIS_URL, { socketTimeout: 2000 }).on('error', () => {});

createServer(async (_, response) => {
  try {
    const [visits, info] = await Promise.all([redis.incr('visits'), redis.info('server')]);
    process.stdout.write(`acknowledged ${visits} by ${/run_id:(\w+)/.exec(info)[1]}\n`);
    response.end(String(visits));
  } catch (error) {
    response.writeHead(500).end(error.message);
  }
}).listen(Number(process.argv[2]), 'localhost');
