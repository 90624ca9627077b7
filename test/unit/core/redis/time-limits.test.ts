import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { runWithTimeout as withinForEngine } from '../../../../src/core/docker/engine';
import { NodeConnection } from '../../../../src/core/redis/connection';
import { withReplyTimeout } from '../../../../src/core/redis/reply';
import { leadsToSameServer } from '../../../../src/core/redis/route-proofs';
import {
  setTimeoutScale,
  setTimeoutScaleFromEnvironment,
  TIMEOUT_SCALE_VARIABLE,
  timeLimits,
} from '../../../../src/core/time-limits';

afterEach(() => {
  vi.unstubAllEnvs();
  setTimeoutScaleFromEnvironment();
});

function limitsWith(value: string | undefined): typeof timeLimits {
  vi.stubEnv(TIMEOUT_SCALE_VARIABLE, value);
  setTimeoutScaleFromEnvironment();
  return { ...timeLimits };
}

test('the variable multiplies every limit', () => {
  const defaults = limitsWith(undefined);
  expect(defaults).toMatchObject({ connect: 1000, poll: 1500, reply: 3000, engine: 30_000, lease: 8000 });
  expect(limitsWith('')).toEqual(defaults);
  expect(Object.values(limitsWith(' 2.5 '))).toEqual(Object.values(defaults).map((ms) => ms * 2.5));
});

test.each(['0', '0.5', '-2', '11', '2x', '1,5', '0x2', 'NaN'])('the factor %s is refused', (value) => {
  expect(() => limitsWith(value)).toThrow(
    `TOPOLOGY_LAB_TIMEOUT_SCALE must be a number from 1 to 10, not “${value}”`,
  );
});

test('a wrong setting is refused, and the defaults apply', () => {
  setTimeoutScale(4, 'the setting');
  expect(() => setTimeoutScale(null, 'the setting')).toThrow(
    'the setting must be a number from 1 to 10, not “null”',
  );
  expect(timeLimits.poll).toBe(1500);
});

async function listen(onConnection: (socket: Socket) => void): Promise<number> {
  const server = createServer((socket) => {
    onTestFinished(() => void socket.destroy());
    onConnection(socket);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

test('a silent server is given the scaled time', async () => {
  setTimeoutScale(1.1, 'the setting');
  const published = { host: '127.0.0.1', port: await listen(() => {}) };
  const connection = new NodeConnection({ routesKey: 'silent', name: 'silent', publishedAddress: published });
  await expect(connection.run(['PING'])).rejects.toThrow('no reply within 3300 ms');
});

const standStill = (ms: number): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

/** A connection whose reply arrives while this process stands still. @param onRequest gets what was sent */
async function starved(ms: number, onRequest: (sent: string) => void = () => {}): Promise<Socket> {
  const port = await listen((socket) =>
    socket.once('data', (sent) => {
      onRequest(String(sent));
      socket.write('+PONG\r\n');
      standStill(ms);
    }),
  );
  const socket = connect(port, '127.0.0.1');
  await once(socket, 'connect');
  return socket;
}

test('the reply of an engine counts if it arrived while we were not running', async () => {
  const socket = await starved(400);
  socket.write('PING\r\n');
  expect(String(await withinForEngine(300, undefined, () => once(socket, 'data')))).toBe('+PONG\r\n');
});

test('a route is not taken for that of another server just because our process was stalled', async () => {
  let clients = '';
  const socket = await starved(timeLimits.quickReply + 100, (sent) => {
    clients = `id=1 qbuf=${sent.length - 'PING\r\n'.length} obl=0 cmd=ping`;
  });
  expect(await leadsToSameServer(socket, async () => clients)).toBe(true);
});

test('an exchange of several steps gets its time again after we stood still', async () => {
  const steps = sleep(1).then(() => sleep(50, 'reply'));
  const reply = withReplyTimeout(200, steps);
  standStill(1300);
  expect(await reply).toBe('reply');
});
