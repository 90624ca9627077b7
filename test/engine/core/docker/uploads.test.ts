// @module-tag prefer-docker
import { randomBytes } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createEngineClient } from '../../../../src/core/docker/connect-engine';
import type { Engine } from '../../../../src/core/docker/engine';
import { readContainerFile, writeContainerFiles } from '../../../../src/core/docker/files/files';
import { type Lab, openLab } from './lab';

/** Larger than a socket's buffer, so that the request takes several writes. */
const FILE = { path: 'dump.rdb', content: randomBytes(400_000), mode: 0o600, uid: 0, gid: 0 };

let lab: Lab;
let stalling: Engine;

/** Blocks this process before each write, as a busy machine may. The engine can respond in the meantime. */
function stallBeforeWrites(connection: Duplex): void {
  // The empty piece that ends a large request gets its own system call. Inside a batch, we could not stall before it.
  Object.assign(connection, { _writev: undefined });
  const write = connection._write.bind(connection);
  connection._write = (...args) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
    write(...args);
  };
}

beforeAll(async () => {
  lab = await openLab();
  stalling = createEngineClient(lab.engine.endpoint);
  const { connections } = stalling;
  const connect = connections.createConnection.bind(connections);
  connections.createConnection = (request, done) => {
    const connection = connect(request, done);
    if (connection) stallBeforeWrites(connection);
    return connection;
  };
});

afterAll(async () => {
  stalling.dispose();
  await lab.cleanUp();
});

test('an upload succeeds if the engine responds before the request has ended', async () => {
  const container = await lab.container('upload');
  await writeContainerFiles(stalling, container, '/data', [FILE]);
  const content = await readContainerFile(lab.engine, container, '/data/dump.rdb');
  expect(content?.equals(FILE.content)).toBe(true);
});
