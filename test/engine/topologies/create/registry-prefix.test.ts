// @module-tag docker
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { cli, succeed } from '../../../fixtures/command-line';
import { LocalRegistry } from '../../../lab/engines/registry';
import { nextPorts } from '../../../lab/port-blocks';
import { run, tryRun } from '../../../lab/run';
import { uniqueName } from '../../../lab/run-record';

let registry: LocalRegistry;
beforeAll(async () => {
  registry = await LocalRegistry.start();
}, 180_000);
afterAll(() => registry?.stop());

/** Creates a single server from an image that only the registry has, if any. */
async function up(image: string, ...options: string[]) {
  const name = uniqueName('t-mirror');
  onTestFinished(async () => {
    await cli('down', name);
    await tryRun('docker', ['rmi', image], { timeoutMs: 30_000 });
    vi.unstubAllEnvs();
  });
  const port = String(nextPorts().firstPort);
  return {
    name,
    ...(await cli('up', name, '--replicas', '0', '--port', port, '--image', image, ...options)),
  };
}

test('an official image comes from the mirror, and nothing keeps the mirror’s name', async () => {
  const image = `redis:${uniqueName('tag')}`;
  await registry.push('redis:8.0', `hub/library/${image}`);
  const { name, code, stderr } = await up(image, '--registry-prefix', `http://${registry.host}/hub/`);
  expect(code, stderr).toBe(0);
  const stored = [
    await succeed('status', name, '--json'),
    await run('docker', ['ps', '--no-trunc', '--format', '{{.Image}} {{.Labels}}'], { timeoutMs: 30_000 }),
    await run('docker', ['images', '--format', '{{.Repository}}:{{.Tag}}'], { timeoutMs: 30_000 }),
  ];
  for (const listing of stored)
    expect([listing.includes(image), listing.includes(registry.host)]).toEqual([true, false]);
});

test.each(['redis', 'valkey/valkey'])(
  'the variable leads to a copy of %s without library/',
  { tags: ['release'] },
  async (repository) => {
    const image = `${repository}:${uniqueName('tag')}`;
    await registry.push('redis:8.0', image);
    vi.stubEnv('TOPOLOGY_LAB_REGISTRY_PREFIX', registry.host);
    expect(await up(image)).toMatchObject({ code: 0 });
  },
);

test('an image that the mirror lacks is named with the prefix', { tags: ['release'] }, async () => {
  const { code, stderr } = await up('redis:no-such-tag', '--registry-prefix', registry.host);
  expect(code).toBe(1);
  expect(stderr).toContain(`${registry.host}/library/redis:no-such-tag could not be pulled`);
  expect(stderr).toContain(`The registry prefix is ${registry.host}`);
});

test('an image that names its registry is pulled from there', { tags: ['release'] }, async () => {
  const name = `mine:${uniqueName('tag')}`;
  await registry.push('redis:8.0', name);
  expect(await up(`${registry.host}/${name}`, '--registry-prefix', 'localhost:1')).toMatchObject({ code: 0 });
});

test('a prefix with a login is refused without repeating it', { tags: ['release'] }, async () => {
  const prefix = `https://me:s3cret@${registry.host}`;
  const flag = await up('redis:no-such-tag', '--registry-prefix', prefix);
  vi.stubEnv('TOPOLOGY_LAB_REGISTRY_PREFIX', prefix);
  const variable = await up('redis:no-such-tag');
  expect([flag.code, variable.code]).toEqual([2, 1]);
  for (const { stderr } of [flag, variable]) expect(stderr).toMatch(/^(?!.*s3cret).*docker login/s);
});
