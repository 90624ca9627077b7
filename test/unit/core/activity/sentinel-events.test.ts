import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { watchSentinelEvents } from '../../../../src/core/redis/sentinel-events';

let server: Server;
let port: number;
let asked: string[];
const sockets = new Set<Socket>();

const bulk = (s: string) => `$${s.length}\r\n${s}\r\n`;
const subscribed = (pattern: string, n: number) => `*3\r\n${bulk('psubscribe')}${bulk(pattern)}:${n}\r\n`;
const message = (channel: string, payload: string) =>
  `*4\r\n${bulk('pmessage')}${bulk('+*')}${bulk(channel)}${bulk(payload)}`;

/** A stand-in for a sentinel: accepts subscriptions, and says what the test wants. */
beforeEach(async () => {
  asked = [];
  server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => {});
    socket.on('close', () => sockets.delete(socket));
    socket.on('data', (data) => {
      if (/ping/i.test(String(data))) return void socket.write('+PONG\r\n');
      asked.push(String(data));
      if (/psubscribe/i.test(String(data))) socket.write(subscribed('+*', 1) + subscribed('-*', 2));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  port = (server.address() as AddressInfo).port;
});
afterEach(async () => {
  for (const socket of sockets) socket.destroy();
  await new Promise((resolve) => server.close(resolve));
});

const target = () => ({ routesKey: 'k', name: 's', publishedAddress: { host: '127.0.0.1', port } });
const say = (channel: string, payload: string) => {
  for (const socket of sockets) socket.write(message(channel, payload));
};

test('the watch passes on published events, reconnects after a break, and closes its connection when disposed', async () => {
  const onMessage = vi.fn();
  const onTrouble = vi.fn();
  const watch = watchSentinelEvents(target(), { onMessage, onError: onTrouble });
  await vi.waitFor(() => expect(asked.join()).toMatch(/psubscribe/i));
  expect(asked.join()).not.toMatch(/hello|\r\n\*\r\n/);
  say('+sdown', 'master m 10.0.0.2 6379');
  await vi.waitFor(() => expect(onMessage).toHaveBeenCalledWith('+sdown', 'master m 10.0.0.2 6379'));

  for (const socket of sockets) socket.destroy();
  await vi.waitFor(() => expect(onTrouble).toHaveBeenCalledOnce());
  await vi.waitFor(() => expect(asked.length).toBe(2), 3000);
  say('-sdown', 'again');
  await vi.waitFor(() => expect(onMessage).toHaveBeenCalledTimes(2));

  watch.dispose();
  await vi.waitFor(() => expect(sockets.size).toBe(0));
  await new Promise((r) => setTimeout(r, 600));
  expect(asked.length).toBe(2);
  expect(onTrouble).toHaveBeenCalledOnce();
});

test('if nothing listens, the watch reports the error and retries with growing pauses until it is disposed', async () => {
  const times: number[] = [];
  const onTrouble = vi.fn(() => times.push(performance.now()));
  const nowhere = { ...target(), publishedAddress: { host: '127.0.0.1', port: 1 } };
  const watch = watchSentinelEvents(nowhere, { onMessage: vi.fn(), onError: onTrouble });
  await vi.waitFor(() => expect(times.length).toBe(3), 5000);
  watch.dispose();
  const [first = 0, second = 0, third = 0] = times;
  expect(second - first).toBeGreaterThan(240);
  expect(third - second).toBeGreaterThan(490);
  await new Promise((r) => setTimeout(r, 1200));
  expect(times.length).toBe(3);
});

test('a watch that is disposed while it connects leaves no socket open and reports no error', async () => {
  const onTrouble = vi.fn();
  const connected = once(server, 'connection');
  watchSentinelEvents(target(), { onMessage: vi.fn(), onError: onTrouble }).dispose();
  await connected;
  await vi.waitFor(() => expect(sockets.size).toBe(0), 5000);
  expect(onTrouble).not.toHaveBeenCalled();
});
