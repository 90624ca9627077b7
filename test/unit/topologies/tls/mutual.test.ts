import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import { afterEach, expect, test } from 'vitest';
import { nodeHealth } from '../../../../src/core/model/health/node-health';
import { render } from '../../../../src/core/model/text';
import { NodeConnection } from '../../../../src/core/redis/connection';
import { queryNode } from '../../../../src/core/redis/queries/query-node';
import { startTls, type TlsIdentity, TlsTrustError } from '../../../../src/core/redis/tls';
import { probeServer, respondsToTlsHandshake } from '../../../../src/diagnosis/discovery/probe';
import { createCertificateAuthority } from '../../../../src/topologies/tls/authority';
import { observed, topology } from '../../../fixtures/offline/observed';

const ca = createCertificateAuthority({ id: '12345678', name: 'theirs' }, Date.now());
const stranger = createCertificateAuthority({ id: '87654321', name: 'other' }, Date.now());
const issued = (by: typeof ca) => by.issue({ container: 'c', name: 'n', address: '172.17.0.2', index: 0 });
const { certificate: cert, key } = issued(ca);
const own = issued(ca);
const info = '# Server\r\nredis_version:8.0.2\r\n';

let server: Server | undefined;
const sockets = new Set<Socket>();
afterEach(async () => {
  for (const socket of sockets) socket.destroy();
  await new Promise((done) => (server ? server.close(done) : done(undefined)));
});

async function listen(made: Server): Promise<number> {
  server = made.on('connection', (socket) => sockets.add(socket.on('error', () => {})));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

/** A server over TLS that wants certificates of its clients; `heard` is what it was told. */
async function theirs(heard: string[], options: TlsOptions = {}): Promise<number> {
  const wants = { cert, key, ca: ca.certificate, requestCert: true, rejectUnauthorized: true };
  const made = createTlsServer({ ...wants, ...options }, (socket) => {
    socket.on('error', () => {});
    socket.on('data', (piece) => {
      heard.push(String(piece));
      socket.write(/PING/.test(String(piece)) ? '+PONG\r\n' : `$${info.length}\r\n${info}\r\n`);
    });
  });
  made.on('tlsClientError', () => {});
  return listen(made);
}

const target = (port: number, identity?: TlsIdentity) => ({
  routesKey: 'k',
  name: 'it',
  publishedAddress: { host: '127.0.0.1', port },
  readLogin: async () => ({ password: 's3cret' }),
  ...(identity && { readTlsIdentity: async () => identity }),
});

async function withConnection<T>(
  port: number,
  identity: TlsIdentity | undefined,
  use: (c: NodeConnection) => Promise<T>,
) {
  const connection = new NodeConnection(target(port, identity));
  return use(connection).finally(() => connection.close());
}

test('a server with any certificate of the trusted CA is probed, with our client certificate if it wants one', async () => {
  const heard: string[] = [];
  const port = await theirs(heard);
  const identity = { caCertificate: ca.certificate, clientCertificate: own };
  expect(await withConnection(port, identity, (c) => probeServer(c, 1000))).toBe('server');
  expect(heard.join('')).toContain('INFO');
});

test.each(['TLSv1.2', 'TLSv1.3'] as const)(
  'over %s a server that does not take our certificate is said to be there, with its reason',
  async (maxVersion) => {
    const heard: string[] = [];
    const port = await theirs(heard, { maxVersion });
    const identity = { caCertificate: ca.certificate };
    expect(await withConnection(port, identity, (c) => probeServer(c, 1000))).toBe('sealed');
    const answer = await withConnection(port, identity, (c) =>
      queryNode(c, { kind: 'unknown' }, Date.now, 1000),
    );
    expect(answer).toMatchObject({ kind: 'unreachable', reason: 'trust' });
    const node = observed(0, answer);
    expect(render(nodeHealth(node, topology('replication', [node])).sentence)).toMatch(
      /^TLS connection failed: .*(alert|certificate)/,
    );
    expect(heard).toEqual([]);
  },
);

test('a server with a certificate of another CA is sent nothing, not even a password', async () => {
  const heard: string[] = [];
  const port = await theirs(heard, { requestCert: false });
  const identity = { caCertificate: stranger.certificate, clientCertificate: own };
  expect(await withConnection(port, identity, (c) => probeServer(c, 1000))).toBe('sealed');
  expect(heard).toEqual([]);
});

test('a server that is not trusted on a direct connection is not tried again through a tunnel', async () => {
  const port = await theirs([]);
  let tunnels = 0;
  const tunnel = async () => {
    tunnels++;
    return connect(port, '127.0.0.1');
  };
  const connection = new NodeConnection({
    ...target(port, { caCertificate: stranger.certificate }),
    openTunnel: tunnel,
  });
  expect(await probeServer(connection, 1000)).toBe('sealed');
  connection.close();
  expect(tunnels).toBe(0);
});

test('an invalid client key gives a TlsTrustError, and the stream is closed', async () => {
  const port = await theirs([]);
  const stream = connect(port, '127.0.0.1');
  const identity = {
    caCertificate: ca.certificate,
    clientCertificate: { certificate: own.certificate, key: 'none' },
  };
  await expect(startTls(stream, identity, 1000)).rejects.toBeInstanceOf(TlsTrustError);
  expect(stream.destroyed).toBe(true);
});

test('a plain connection to a TLS server is classified as hung up', async () => {
  expect(await withConnection(await theirs([]), undefined, (c) => probeServer(c, 1000))).toBe('hungUp');
});

test('TLS is detected by the handshake alone, without sending a command', async () => {
  const heard: string[] = [];
  expect(await respondsToTlsHandshake(target(await theirs(heard)))).toBe(true);
  expect(heard).toEqual([]);
  server?.close();
  const hangsUp = createServer((socket) => socket.once('data', () => socket.end()));
  expect(await respondsToTlsHandshake(target(await listen(hangsUp)))).toBe(false);
});

test('a server that never answers the handshake counts as not using TLS, after a single attempt', async () => {
  let greeted = 0;
  const waits = createServer((socket) => socket.once('data', () => greeted++));
  const port = await listen(waits);
  const address = { host: '127.0.0.1', port };
  expect(await respondsToTlsHandshake({ ...target(port), containerAddress: address })).toBe(false);
  expect(greeted).toBe(1);
});
