import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { NodeConnection } from '../../../../src/core/redis/connection';
import { type PortProbeVerdict, probeServer } from '../../../../src/diagnosis/discovery/probe';
import { replyLikeRedis } from './servers';

let server: Server | undefined;
afterEach(() => new Promise<void>((done) => (server ? server.close(() => done()) : done())));

/** A server that does one thing with whoever connects. @param heard gets all that it is told */
async function behind(meet: (socket: Socket) => void, heard: string[] = []): Promise<PortProbeVerdict> {
  server = createServer((socket) => {
    socket.on('error', () => {}).on('data', (piece) => heard.push(String(piece)));
    meet(socket);
  });
  await new Promise<void>((up) => server?.listen(0, '127.0.0.1', up));
  const { port } = server.address() as AddressInfo;
  const login = async () => ({ password: 's3cret' });
  const connection = new NodeConnection({
    routesKey: 'k',
    name: 'it',
    publishedAddress: { host: '127.0.0.1', port },
    readLogin: login,
  });
  try {
    return await probeServer(connection, 300);
  } finally {
    connection.close();
  }
}

const FULL = '-ERR max number of clients reached\r\n';

test.each<[string, PortProbeVerdict, (socket: Socket) => void]>([
  ['a server', 'server', replyLikeRedis],
  ['a server that lets nobody in', 'server', (s) => s.on('data', () => s.write('-NOAUTH Who?\r\n'))],
  ['a server that is full', 'server', (s) => s.end(FULL)],
  ['a server that is full once it is asked', 'server', (s) => s.once('data', () => s.end(FULL))],
  ['one that speaks otherwise', 'other', (s) => s.on('data', () => s.write('+hello\r\n'))],
  ['a web server', 'other', (s) => s.on('data', () => s.end('HTTP/1.1 400 Bad Request\r\n\r\n'))],
  ['one that speaks first', 'other', (s) => s.write('220 mail ready\r\n')],
  ['one that hangs up', 'hungUp', (s) => s.on('data', () => s.destroy())],
  ['one that says nothing', 'silent', (s) => s.resume()],
])('the probe classifies %s', async (_, verdict, meet) => expect(await behind(meet)).toBe(verdict));

test('only a Redis or Valkey server is told a password', async () => {
  const heard: string[] = [];
  await behind((s) => s.on('data', () => s.write('+hello\r\n')), heard);
  expect(heard.join('')).toBe('*1\r\n$4\r\nPING\r\n');
  await behind((s) => s.on('data', () => s.write('-NOAUTH Authentication required.\r\n')), heard);
  expect(heard.join('')).toContain('s3cret');
});
