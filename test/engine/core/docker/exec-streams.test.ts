// @module-tag docker
// @module-tag posix
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { createEngineClient } from '../../../../src/core/docker/connect-engine';
import { startContainer } from '../../../../src/core/docker/containers/containers';
import { execWithStreams } from '../../../../src/core/docker/exec/exec-streams';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { openLab } from './lab';

test('output after the end of the input arrives over a connection without half-close, such as a named pipe', async () => {
  const lab = await openLab();
  onTestFinished(() => lab.cleanUp());
  const id = await lab.container('streams', ['sleep 600']);
  await startContainer(lab.engine, id);
  const relay = createServer((near) => {
    const far = connect(lab.engine.endpoint.host.replace('unix://', ''));
    for (const socket of [near, far]) socket.on('error', () => socket.destroy());
    near
      .on('end', () => far.destroy())
      .pipe(far)
      .pipe(near);
  }).listen(0, '127.0.0.1');
  await once(relay, 'listening');
  const host = `tcp://127.0.0.1:${(relay.address() as AddressInfo).port}`;
  const engine = createEngineClient({ id: 'pipe', name: 'pipe', host, source: 'setting' });
  onTestFinished(() => {
    engine.dispose();
    relay.close();
  });

  const output = new PassThrough({ encoding: 'utf8' });
  const stdin = Readable.from([Buffer.alloc(3_000_000)]);
  const command = ['sh', '-c', 'read -r first; echo "$first"; wc -c; exit 3'];
  const streams = { stdin, stdout: output, stderr: output, signal: NEVER_ABORTED };
  expect(await execWithStreams(engine, id, command, streams, 'login\n')).toBe(3);
  expect(output.read()).toBe('login\n3000000\n');
});
