import { once } from 'node:events';
import { connect } from 'node:net';
import { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { NoReplyError, withReplyTimeout } from '../../../../src/core/redis/reply';

/** A server in a thread of its own, which responds while this one is busy. */
const SERVER = `
const { parentPort } = require('node:worker_threads');
const server = require('node:net').createServer((socket) => socket.on('data', (data) => socket.write(data)));
server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));
`;

test('a reply that arrived while this process was busy is in time', async () => {
  const server = new Worker(SERVER, { eval: true });
  const [port] = (await once(server, 'message')) as [number];
  const socket = connect(port, '127.0.0.1');
  await once(socket, 'connect');
  socket.write('PONG');
  const reply = withReplyTimeout(50, once(socket, 'data'));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  expect(String(await reply)).toBe('PONG');
  await expect(withReplyTimeout(50, once(socket, 'data'))).rejects.toBeInstanceOf(NoReplyError);
  socket.destroy();
  await server.terminate();
});
