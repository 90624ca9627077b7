// @module-tag docker
import { execFileSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { cli, succeed } from '../../../fixtures/command-line';
import { Fixture } from '../../../fixtures/fixture';

const fixture = new Fixture();

const docker = (...args: string[]): string[] =>
  String(execFileSync('docker', args)).split('\n').filter(Boolean);

const labeled = (name: string): string[] => ['-q', '--filter', `label=redis-topology-lab.name=${name}`];

/** What `docker volume prune --all` does to one topology. */
function pruneVolumes(name: string): void {
  const unused = docker('volume', 'ls', '--filter', 'dangling=true', ...labeled(name));
  expect(unused).toContainEqual(expect.stringContaining('-spec-'));
  docker('volume', 'rm', ...unused);
}

async function create(image: string, replicas: number): Promise<string> {
  const { name, firstPort } = await fixture.spec('replication', 'redis:8.0');
  onTestFinished(async () => void (await cli('down', name)), 60_000);
  await succeed('up', name, '--image', image, '--replicas', `${replicas}`, '--port', `${firstPort}`);
  return name;
}

const exported = async (name: string): Promise<object> =>
  JSON.parse(await succeed('export', name, '--format', 'topology'));

test('after a prune of unused volumes, the export of a stopped topology has the applied settings', async () => {
  const name = await create('redis:8.0', 1);
  const changes = { maxmemoryMb: 64, extraConfig: ['maxclients 500'] };
  await succeed('apply', name, '--set', 'maxmemoryMb=64', '--set', 'extraConfig=["maxclients 500"]');
  pruneVolumes(name);
  // Running nodes would tell their settings themselves.
  await succeed('stop', name);
  expect(await exported(name)).toMatchObject(changes);
}, 120_000);

test('a topology that was upgraded and pruned is rebuilt with the newer image, which can read its data', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const name = await create('redis:7.0', 0);
  await succeed('apply', name, '--set', 'image=redis:8.0');
  await succeed('cli', name, 'SET', 'b', 'kept');
  await succeed('cli', name, 'BGREWRITEAOF');
  pruneVolumes(name);
  await succeed('stop', name);
  docker('rm', ...docker('ps', '-a', ...labeled(name)));
  await succeed('start', name, '--wait');
  expect(await exported(name)).toMatchObject({ image: 'redis:8.0' });
  expect(await succeed('cli', name, 'GET', 'b')).toBe('kept\n');
});
