import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { RemoteImage } from '../../../src/built-in-engine/registry';

/** What the registry answers, by the end of the path. */
const served = new Map<string, string>();
const registry = createServer(({ url = '' }, response) => {
  const found = served.get(url.replace('/v2/some/image/', ''));
  response.writeHead(found === undefined ? 404 : 200).end(found);
});

const serve = (kind: 'manifests' | 'blobs', content: object): string => {
  const json = JSON.stringify(content);
  const digest = `sha256:${createHash('sha256').update(json).digest('hex')}`;
  served.set(`${kind}/${digest}`, json);
  return digest;
};

let host: string;
beforeAll(async () => {
  await new Promise<void>((done) => registry.listen(0, '127.0.0.1', done));
  host = `127.0.0.1:${(registry.address() as AddressInfo).port}`;
});
afterAll(() => registry.close());

let [config, manifest, index] = ['', '', ''];
beforeEach(() => {
  served.clear();
  config = serve('blobs', { config: { Env: ['A=b'] } });
  manifest = serve('manifests', { config: { digest: config }, layers: [] });
  const platforms = ['amd64', 'arm64'].map((architecture) => ({ os: 'linux', architecture }));
  index = serve('manifests', {
    manifests: platforms.map((platform) => ({ digest: manifest, platform })),
  });
});

const describeImage = (reference: string) =>
  new RemoteImage(`${host}/some/image${reference}`).fetchManifest();

test('a digest decides which image it is, also beside a tag', async () => {
  for (const reference of [`@${index}`, `:8@${index}`, `:8@${manifest}`])
    expect(await describeImage(reference)).toMatchObject({ config: { Env: ['A=b'] } });
  await expect(describeImage(':8')).rejects.toThrow('not found');
});

test('a registry cannot pass off anything else under a digest', async () => {
  for (const path of [`manifests/${index}`, `manifests/${manifest}`, `blobs/${config}`]) {
    const real = served.get(path) ?? '';
    served.set(path, `${real} `);
    await expect(describeImage(`@${index}`)).rejects.toThrow('not what it should be');
    served.set(path, real);
  }
});

test('a malformed digest that looks like a path is refused', async () => {
  served.set('manifests/8', JSON.stringify({ config: { digest: 'up/and/away' }, layers: [] }));
  served.set('blobs/up/and/away', '{}');
  await expect(describeImage(':8')).rejects.toThrow('not what it should be');
});
