import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { dialTcp } from '../../../../src/core/redis/dial';
import type { ForwardedConnectionListener } from '../../../../src/drills/forwarder/exchange';
import { ForwardedConnection } from '../../../../src/drills/forwarder/forwarded-connection';
import { Forwarder } from '../../../../src/drills/forwarder/forwarder';

const listenerOf = (heard: string[]): ForwardedConnectionListener => ({
  onCommand: ({ name }) => heard.push(name),
  onReply: (_, { kind }) => heard.push(kind),
  onUnparsableStream: () => heard.push('unknown'),
  onClientEnd: () => heard.push('client end'),
  onServerEnd: () => heard.push('server end'),
});

async function forwardTo(serve: (socket: Socket) => void, isHidden = false) {
  const server = createServer({ allowHalfOpen: true }, serve).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const heard: string[] = [];
  const { port } = server.address() as AddressInfo;
  const forwarder = new Forwarder({
    connect: async () => ({ node: 'a', stream: await dialTcp('127.0.0.1', port) }),
    onConnection: () => listenerOf(heard),
    onError: (error) => heard.push(String(error)),
    shouldHideServerClose: () => isHidden,
  });
  onTestFinished(async () => {
    await forwarder.close();
    server.close();
  });
  return { heard, client: connect(await forwarder.listen('127.0.0.1', 0), '127.0.0.1') };
}

test('forwards what it cannot follow unchanged, also after the client has closed its direction', async () => {
  const { heard, client } = await forwardTo((socket) => socket.pipe(socket));
  const sent = Buffer.concat([Buffer.from('\x16\x03\n'), randomBytes(4_000_000)]);
  client.end(sent);
  expect((await buffer(client)).equals(sent)).toBe(true);
  expect(heard.filter((one) => one === 'unknown')).toHaveLength(1);
});

test('passes on the last reply and the end of a connection', async () => {
  const { heard, client } = await forwardTo((socket) => socket.once('data', () => socket.end('+OK\r\n')));
  client.write('QUIT\r\n');
  expect(String(await buffer(client))).toBe('+OK\r\n');
  await vi.waitFor(() => expect(heard).toEqual(['quit', 'value', 'server end', 'client end']));
});

test('a silent connection stays open, and its commands are still seen', async () => {
  const { heard, client } = await forwardTo((socket) => socket.destroy(), true);
  await vi.waitFor(() => expect(heard).toEqual(['server end']));
  client.write('PING\r\n');
  await vi.waitFor(() => expect(heard).toEqual(['server end', 'ping']));
  client.end();
  await once(client, 'close');
  expect(heard.at(-1)).toBe('client end');
});

test.each(['client', 'server'])(
  'stops reading from the %s while the other side takes nothing',
  async (side) => {
    const [source, stuck] = [new PassThrough(), new PassThrough()];
    // Never completes a write.
    stuck._write = () => {};
    const [client, server] = side === 'client' ? [source, stuck] : [stuck, source];
    new ForwardedConnection(client, server, () => listenerOf([]));
    for (let i = 0; i < 100; i++) source.push(Buffer.alloc(65_536));
    await nextTurn();
    expect(stuck.writableLength).toBe(65_536);
  },
);

test('forwards while the user’s test has fake timers', { timeout: 10_000 }, async () => {
  const { client } = await forwardTo((socket) => socket.once('data', () => socket.end('+PONG\r\n')));
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  client.write('PING\r\n');
  expect(String(await buffer(client))).toBe('+PONG\r\n');
});

test.each(['close', 'silence'] as const)('a command that was counted is sent before a %s', (end) => {
  const [client, server] = [new PassThrough(), new PassThrough()];
  const sent: string[] = [];
  server._write = (chunk) => void sent.push(String(chunk));
  const link = new ForwardedConnection(client, server, () => listenerOf([]));
  client.emit('data', Buffer.from('INCR a\r\n'));
  link[end === 'silence' ? 'makeUnresponsive' : end]();
  expect(sent).toEqual(['INCR a\r\n']);
});
