import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { RemoteImage } from '../../../src/built-in-engine/registry';

const CONFIG = '{"config":{"Env":["A=b"]}}';
const digest = `sha256:${createHash('sha256').update(CONFIG).digest('hex')}`;
const content = (url = '') =>
  url.includes('/blobs/') ? CONFIG : JSON.stringify({ config: { digest }, layers: [] });

async function serve(listener?: RequestListener) {
  const server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { server, host: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

const settingsAt = async (host: string, login?: string) =>
  (await new RemoteImage(`${host}/redis:8`, login).fetchManifest()).config;

function useProxy(variable: string, address: string) {
  for (const name of ['no_proxy', 'NO_PROXY']) vi.stubEnv(name, '');
  vi.stubEnv(variable, address);
}

afterEach(() => vi.unstubAllEnvs());

test('an expired token is renewed', async () => {
  let valid = 0;
  const { host } = await serve(({ url, headers }, response) => {
    if (url?.startsWith('/token')) return response.end(`{"token":"${valid}"}`);
    if (headers.authorization !== `Bearer ${valid}`)
      return response
        .writeHead(401, { 'WWW-Authenticate': `Bearer realm="http://${headers.host}/token"` })
        .end();
    valid++;
    return response.end(content(url));
  });
  expect(await settingsAt(host)).toEqual({ Env: ['A=b'] });
});

test('a refusal quotes the reason that the registry gives', async () => {
  const { host } = await serve((_, response) => response.writeHead(429).end('100 pulls in 6 hours'));
  await expect(settingsAt(host)).rejects.toThrow('429 Too Many Requests: 100 pulls in 6 hours');
});

test('a redirect to another host goes through the proxy, without the login', async () => {
  const logins: unknown[] = [];
  const storage = await serve(({ url, headers }, response) => {
    logins.push(headers.authorization);
    response.end(content(url));
  });
  const proxy = await serve();
  proxy.server.on('connect', (_, socket) => {
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    storage.server.emit('connection', socket);
  });
  const { host } = await serve(({ url, headers }, response) => {
    if (headers.authorization)
      response.writeHead(307, { Location: `http://storage.localhost:1${url}` }).end();
    else response.writeHead(401, { 'WWW-Authenticate': 'Basic realm="r"' }).end();
  });
  useProxy('http_proxy', `http://${proxy.host}`);
  expect(await settingsAt(host, 'ci:s3cret')).toEqual({ Env: ['A=b'] });
  expect(logins).toEqual([undefined, undefined]);
});

test.each(['http://', ''])(
  'a proxy that refuses is named, without its password (scheme: "%s")',
  async (scheme) => {
    const { server, host } = await serve();
    server.on('connect', (_, socket) => socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n'));
    useProxy('https_proxy', `${scheme}ci:s3cret@${host}`);
    await expect(settingsAt('registry.localhost:1')).rejects.toMatchObject({
      message: `the registry registry.localhost:1 cannot be reached through the proxy ${host}: it answers with status 407`,
    });
  },
);
