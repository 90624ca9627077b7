// A web server that counts views in a session, and requests its own page five times a second.
import { once } from 'node:events';
import { RedisStore } from 'connect-redis';
import express from 'express';
import session from 'express-session';
import { createClient } from 'redis';

const failed = (error) => process.stdout.write(`error ${error.message}\n`);
const client = createClient({
  url: process.env.REDIS_URL,
  // <advice /^pingInterval/ %,>
  // </advice>
}).on('error', failed);
// <advice /^const watchdog/>
// </advice>
await client.connect();

const server = express()
  .use(
    session({ store: new RedisStore({ client }), secret: 'test', resave: false, saveUninitialized: false }),
  )
  .get('/', (request, response, next) => {
    request.session.views = (request.session.views ?? 0) + 1;
    request.session.save((error) => (error ? next(error) : response.send('ok')));
  })
  .use(async (error, _request, response, _next) => {
    failed(error);
    response.sendStatus(500);
    // <advice /READONLY/>
    // </advice>
  })
  .listen(0, '127.0.0.1');
await once(server, 'listening');

const url = `http://127.0.0.1:${server.address().port}/`;
const cookie = (await fetch(url)).headers.get('set-cookie');
setInterval(
  () =>
    fetch(url, { headers: { cookie } }).then(({ ok }) => ok && process.stdout.write('done page\n'), failed),
  200,
);
