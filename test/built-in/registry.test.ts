import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { readContainerFile } from '../../src/core/docker/files/files';
import { packTarFiles } from '../../src/core/docker/files/tar';
import { inspectImage } from '../../src/core/docker/images/images';
import { pullImage } from '../../src/core/docker/images/pull-image';
import { type Lab, openLab } from '../engine/core/docker/lab';

const digestOf = (content: Buffer | string): string =>
  `sha256:${createHash('sha256').update(content).digest('hex')}`;

const layer = async (files: Readonly<Record<string, string>>): Promise<Buffer> => {
  const plain = { mode: 0o644, uid: 0, gid: 0 };
  const folders = ['etc', 'full'].map((path) => ({ ...plain, path, mode: 0o755 }));
  const packed = Object.entries(files).map(([path, content]) => ({ ...plain, path, content }));
  return gzipSync(await packTarFiles(packed, folders));
};

/** What a registry has of an image for two kinds of machines, by the last words of its address. */
function image(layers: readonly Buffer[]): Map<string, Buffer | string> {
  const config = JSON.stringify({ config: { Env: ['A=b'], Cmd: ['true'], Labels: { made: 'here' } } });
  const described = (content: Buffer | string) => ({ digest: digestOf(content), size: content.length });
  const manifest = JSON.stringify({ config: described(config), layers: layers.map(described) });
  const platforms = ['amd64', 'arm64'].map((architecture) => ({ os: 'linux', architecture }));
  const index = JSON.stringify({
    manifests: platforms.map((platform) => ({ ...described(manifest), platform })),
  });
  return new Map([
    ['1.0', index],
    ...[config, manifest, ...layers].map((one) => [digestOf(one), one] as const),
  ]);
}

const served = new Map<string, Buffer | string>();
/** Who gets a token: everybody, unless it names a login. */
let members: string | undefined;
/** Lets everybody in who has a token, as the large ones do. */
const registry = createServer((request, response) => {
  const { pathname, searchParams } = new URL(request.url ?? '', 'http://registry');
  if (pathname === '/token') {
    const isKnown = !members || request.headers.authorization === members;
    response.end(JSON.stringify(isKnown ? { token: `for ${searchParams.get('scope')}` } : {}));
  } else if (request.headers.authorization !== 'Bearer for reading') {
    const challenge = `Bearer realm="http://${request.headers.host}/token",service="s",scope="reading"`;
    response.writeHead(401, { 'WWW-Authenticate': challenge }).end();
  } else {
    const found = served.get(pathname.split('/').at(-1) ?? '');
    response.writeHead(found === undefined ? 404 : 200).end(found);
  }
});

let lab: Lab;
let reference: string;
beforeAll(async () => {
  await new Promise<void>((done) => registry.listen(0, '127.0.0.1', done));
  reference = `127.0.0.1:${(registry.address() as AddressInfo).port}/some/image:1.0`;
  lab = await openLab();
});
afterAll(async () => {
  await lab.cleanUp();
  registry.close();
});

test('an image is fetched from a registry, each layer over the ones below it', async () => {
  const lower = await layer({
    'etc/kept': 'kept',
    'etc/changed': 'old',
    'etc/gone': 'x',
    'full/of-old': 'x',
  });
  const upper = await layer({
    'etc/changed': 'new',
    'etc/.wh.gone': '',
    'full/.wh..wh..opq': '',
    'full/of-new': 'y',
  });
  for (const [name, content] of image([lower, upper])) served.set(name, content);
  const fractions: (number | undefined)[] = [];
  await pullImage(lab.engine, reference, { onProgress: (fraction) => fractions.push(fraction) });
  expect(fractions.at(-1)).toBe(1);
  expect((await inspectImage(lab.engine, reference)).cmd).toEqual(['true']);
  expect((await lab.engine.docker.getImage(reference).inspect()).Config.Labels).toMatchObject({
    made: 'here',
  });

  const id = await lab.container('pulled', ['true'], { image: reference });
  const read = async (path: string) => (await readContainerFile(lab.engine, id, path))?.toString();
  expect(await Promise.all(['/etc/kept', '/etc/changed', '/full/of-new'].map(read))).toEqual([
    'kept',
    'new',
    'y',
  ]);
  expect(await Promise.all(['/etc/gone', '/full/of-old'].map(read))).toEqual([undefined, undefined]);
  await lab.engine.docker.getImage(reference).remove();
});

test('simultaneous first pulls of an image all succeed', async () => {
  for (const [name, content] of image([await layer({ 'etc/a': 'a' }), await layer({ 'etc/b': 'b' })]))
    served.set(name, content);
  await Promise.all([1, 2, 3].map(() => pullImage(lab.engine, reference)));
  const id = await lab.container('shared', ['true'], { image: reference });
  for (const name of ['a', 'b'])
    expect(String(await readContainerFile(lab.engine, id, `/etc/${name}`))).toBe(name);
  await lab.engine.docker.getImage(reference).remove();
});

test('a private image is pulled with the login of the docker command', async () => {
  const auth = Buffer.from('ann:s3cret').toString('base64');
  members = `Basic ${auth}`;
  for (const [name, content] of image([await layer({ 'etc/file': 'private' })])) served.set(name, content);
  const folder = mkdtempSync(join(tmpdir(), 'docker-config-'));
  vi.stubEnv('DOCKER_CONFIG', folder);
  try {
    await expect(pullImage(lab.engine, reference)).rejects.toMatchObject({
      why: expect.stringContaining('401 Unauthorized'),
    });
    const auths = { [new URL(`http://${reference}`).host]: { auth } };
    writeFileSync(join(folder, 'config.json'), JSON.stringify({ auths }));
    await pullImage(lab.engine, reference);
    await lab.engine.docker.getImage(reference).remove();
  } finally {
    members = undefined;
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  }
});

test('a pull fails for a missing tag, and for a layer that does not match its digest', async () => {
  const missing = pullImage(lab.engine, reference.replace('1.0', '2.0'));
  await expect(missing).rejects.toMatchObject({ why: expect.stringContaining('not found') });
  const real = await layer({ 'etc/file': 'real' });
  for (const [name, content] of image([real])) served.set(name, content);
  served.set(digestOf(real), await layer({ 'etc/file': 'forged' }));
  const forged = pullImage(lab.engine, reference);
  await expect(forged).rejects.toMatchObject({ why: expect.stringContaining('not what it should be') });
});
