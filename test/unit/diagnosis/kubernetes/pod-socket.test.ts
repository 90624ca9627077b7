// @module-tag posix
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { openPodSocket } from '../../../../src/diagnosis/kubernetes/pod-socket';
import type { KubectlProxy } from '../../../../src/diagnosis/kubernetes/proxy';

const frame = (opcode: number, payload: Buffer) =>
  Buffer.concat([Buffer.of(0x80 | opcode, payload.length), payload]);

test('a refused port is reported as such, even if a command is written while the tunnel closes', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'pod-'));
  const socket = join(folder, 'api');
  const server = createServer().listen(socket);
  onTestFinished(async () => {
    server.close();
    await rm(folder, { recursive: true });
  });
  const tunnels = new WebSocketServer({ server });
  const accepted = once(tunnels, 'connection');
  await once(server, 'listening');
  const stream = await openPodSocket({ socketPath: socket } as KubectlProxy, '/');
  const [, request] = await accepted;
  stream.on('data', () => queueMicrotask(() => stream.write('PING\r\n')));

  const messages = ['\x00..', '\x01..', '\x00+', '\x01dial tcp 127.0.0.1:6379: connection refused'];
  request.socket.end(
    Buffer.concat([...messages.map((one) => frame(2, Buffer.from(one))), frame(8, Buffer.alloc(0))]),
  );

  expect((await once(stream, 'error'))[0].message).toBe('connection refused');
});
