// @module-tag release
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { cli, start, startWithInput, succeed } from '../../fixtures/command-line';
import { Fixture } from '../../fixtures/fixture';

const fixture = new Fixture();
const folder = mkdtempSync(join(tmpdir(), 'cli-'));
const PASSWORD = 'my "own" pässword@1';
const { name, firstPort } = await fixture.spec('replication', 'redis:8.0');
const up = (password: string, ...more: string[]) => {
  const options = `--image redis:8.0 --replicas 0 --port ${firstPort} --set persistence=none --password-file -`;
  return startWithInput(`${password}\n`, ['up', name, ...options.split(' '), ...more]).ended;
};
const get = (topology = name): Promise<string> => succeed('cli', topology, 'GET', 'k');

beforeAll(async () => {
  expect((await up(PASSWORD, '--dry-run')).stdout).toContain(`Create ${name}?`);
  expect(await fixture.leftovers(name)).toEqual([]);
  expect((await up(PASSWORD)).stdout).toContain(`is ready: redis://default:…@127.0.0.1:${firstPort}\n`);
});
afterAll(async () => {
  await Promise.all([cli('down', name), cli('down', `${name}-copy`), cli('remove-backup', name)]);
  rmSync(folder, { recursive: true });
  await fixture.dispose();
});

test('a single server has the chosen password, which only “env” prints', { tags: ['release'] }, async () => {
  expect(await succeed('env', name, '--format', 'dotenv')).toContain(`REDIS_PASSWORD='${PASSWORD}'\n`);
  expect(await up('another')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('does not have this password'),
  });
  const code = await succeed('code', name, '--library', 'redis-py');
  expect(code).toContain(`${firstPort}`);
  const file = await succeed('export', name, '--format', 'topology');
  expect(JSON.parse(file)).toMatchObject({ replicas: 0, auth: 'password' });
  const { files } = JSON.parse(await succeed('export', name, '-o', join(folder, 'compose'), '--json'));
  expect(files).toContain(join(folder, 'compose', 'compose.yaml'));
  expect([code, file, ...files.map((path: string) => readFileSync(path, 'utf8'))].join()).not.toContain(
    'ssword@1',
  );
  const [, port] =
    /beside the original: (\d+)/.exec(await succeed('export', name, '-o', join(folder, 'again'))) ?? [];
  expect(readFileSync(join(folder, 'again', 'compose.yaml'), 'utf8')).toContain(`"127.0.0.1:${port}:`);
  expect(await cli('export', name, '-o', folder)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('already exists'),
  });
});

test('“cli” passes on input, options and the exit code', { tags: ['release'] }, async () => {
  expect(await startWithInput('RPUSH l a b\nLLEN l\n', ['cli', name]).ended).toEqual({
    code: 0,
    stdout: '2\n2\n',
    stderr: '',
  });
  expect(JSON.parse(await succeed('cli', name, 'LRANGE', 'l', '0', '-1', '--json'))).toEqual(['a', 'b']);
  expect(await cli('cli', name, '-e', 'INCR', 'l')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('WRONGTYPE'),
  });
});

test('a single server’s data is backed up, restored, exported and imported, and replaced only with --yes', async () => {
  await succeed('cli', name, 'SET', 'k', 'saved');
  const { id } = JSON.parse(await succeed('backup', name, '--json'));
  expect(JSON.parse(await succeed('backups', '--json'))).toContainEqual(
    expect.objectContaining({ id, name }),
  );
  await succeed('export-backup', id, join(folder, 'dumps'));
  for (const command of [
    ['restore', name, id],
    ['import', name, join(folder, 'dumps')],
  ]) {
    await succeed('cli', name, 'SET', 'k', 'changed');
    expect(await cli(...command)).toMatchObject({ code: 1, stdout: expect.stringContaining('add --yes') });
    await succeed(...command, '--yes', '--dry-run');
    expect(await get()).toBe('changed\n');
    const { safetyBackup } = JSON.parse(await succeed(...command, '--yes', '--json'));
    await succeed('remove-backup', safetyBackup);
    expect(await get()).toBe('saved\n');
  }
  expect(await succeed('restore', `${name}-copy`, name, '--create')).toContain(
    `It has a new password. To get it: redis-topology-lab env ${name}-copy`,
  );
  expect(await get(`${name}-copy`)).toBe('saved\n');
  await succeed('remove-backup', name);
  expect(await succeed('backups')).not.toContain(name);
});

test('a single server with data only in memory is stopped or restarted only with --accept-loss', async () => {
  await succeed('cli', name, 'SET', 'k', 'in memory');
  for (const action of ['stop', 'restart'])
    expect(await cli(action, name)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('--accept-loss'),
    });
  await succeed('kill', name, 'master', '--dry-run');
  await succeed('down', name, '--dry-run');
  expect(await get()).toBe('in memory\n');
  await succeed('restart', name, '--accept-loss', '--wait');
  expect(await get()).not.toBe('in memory\n');
});

test('a single server can be paused, killed and started, and “logs” and “verify” reflect that', {
  tags: ['release'],
}, async () => {
  const node = `${name}-${firstPort}`;
  expect(await succeed('pause', name, 'master')).toBe(`Paused ${node}\n`);
  expect(await succeed('unpause', name)).toBe(`Unpaused ${node}\n`);
  const following = start('logs', name, '--follow');
  await following.says(/Ready to accept connections/);
  await succeed('kill', name, 'master');
  expect(await following.ended).toMatchObject({ code: 0 });
  expect(await succeed('logs', name, node, '--tail', '2')).toMatch(/^.+\n.+\n$/);
  expect(await cli('verify', name)).toMatchObject({ code: 1 });
  await succeed('start', name, '--wait');
  expect(JSON.parse(await succeed('verify', name, '--json'))).toMatchObject({ passed: true, writes: true });
});
