import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createEngineClient, pingEngine } from '../../../../src/core/docker/connect-engine';
import { forceRemoveOnPodman } from '../../../../src/core/docker/connection/podman';

/** A connected engine that offers this version of the API, and the paths that it is asked for. */
async function offering(version: string | undefined) {
  const paths: string[] = [];
  const server = createServer(({ url = '' }, response) => {
    paths.push(url.replace(/\?.*/, ''));
    response.writeHead(200, version ? { 'Api-Version': version } : {}).end('{}');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const host = `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const engine = createEngineClient({ id: host, name: 'stub', host, source: 'setting' });
  onTestFinished(() => {
    engine.dispose();
    server.close();
  });
  await pingEngine(engine);
  return { engine, paths };
}

test.each([
  ['1.41', '/v1.41/version'],
  ['1.52', '/v1.52/version'],
  ['1.100', '/v1.55/version'],
  [undefined, '/version'],
])('an engine that offers the API %s is asked for %s', async (version, path) => {
  expect((await offering(version)).paths).toEqual(['/_ping', path]);
});

test('Podman’s own API keeps its own version', async () => {
  const { engine, paths } = await offering('1.41');
  await forceRemoveOnPodman(engine, 'c', false, new AbortController().signal);
  await engine.docker.info();
  expect(paths.slice(2)).toEqual(['/v4.0.0/libpod/containers/c', '/v1.41/info']);
});
