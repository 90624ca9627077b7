// A web server that knows only REDIS_URL. Arguments: its port, and options of its client as code.
import { createServer } from 'node:http';
import { Redis } from 'ioredis';

const [port, options = ''] = process.argv.slice(2);
const redis = new Redis(process.env.REDIS_URL, new Function(`return { ${options} }`)()).on('error', () => {});

createServer(async (_, response) => {
  try {
    const visits = await redis.incr('visits:42');
    process.stdout.write(`acknowledged ${visits}\n`);
    response.end(String(visits));
  } catch (error) {
    response.writeHead(500).end(error.message);
  }
}).listen(Number(port), '127.0.0.1');
