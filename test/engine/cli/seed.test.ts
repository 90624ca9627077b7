import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTopologyInProcess } from '../../../src/cli/library/start-topology';
import { createBackup, deleteBackup } from '../../../src/topologies/backup/create-backup';
import { exportBackup } from '../../../src/topologies/backup/export-backup';
import { savedVolumes } from '../../fixtures/backup-remains';
import { cli, start, succeed } from '../../fixtures/command-line';
import { work } from '../../fixtures/fixture';
import { dataSet } from '../../fixtures/generated-data/data-set';
import { dataPorts } from '../../fixtures/generated-data/round-trip';
import { type Contents, readData, writeData } from '../../fixtures/generated-data/servers';
import { ProjectFolder } from './project-folder';

const project = new ProjectFolder();
const { fixture } = project;
const dump = join(project.path, 'data', 'dump.rdb');
let wanted: Contents;

beforeAll(async () => {
  const source = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 0 }));
  await writeData(dataPorts(source), (features) => dataSet(1, { ...features, databases: false }));
  wanted = await readData(dataPorts(source));
  const backup = await createBackup({ monitor: fixture.monitor, operation: work() }, source.id, source.name);
  await exportBackup({ monitor: fixture.monitor, operation: work() }, backup, join(project.path, 'data'));
  await deleteBackup(await fixture.engine(), backup.id);
  writeFileSync(join(project.path, 'cut.rdb'), readFileSync(dump).subarray(0, 2000));
});
afterAll(() => project.dispose());

test('a new cluster gets the data beside its file, and an existing one keeps its own', async () => {
  const { name, path } = await project.file('cluster', { masters: 2, replicas: 0, seed: 'data\\dump.rdb' });
  expect(await cli('up', path)).toMatchObject({
    code: 0,
    stderr: `Imported dump.rdb: ${wanted.size - 1} keys\n`,
  });
  expect(await project.contents(name)).toEqual(wanted);
  expect(JSON.stringify((await project.look(name)).spec), 'labels have no paths').not.toContain('.rdb');

  await succeed('cli', name, 'SET', 'mine', '1');
  expect(await cli('up', path)).toMatchObject({ code: 0, stderr: '' });
  await succeed('up', name, '--seed', 'missing.rdb');
  expect((await project.contents(name)).size).toBe(wanted.size + 1);
});

test('the program of “run” finds the data, also behind users and TLS', { tags: ['release'] }, async () => {
  const { path } = await project.file('replication', { replicas: 0, auth: 'users', tls: true, seed: 'data' });
  const seen = await succeed(
    'run',
    '--file',
    path,
    '--',
    process.execPath,
    'test/engine/cli/use-topology.mjs',
  );
  expect(JSON.parse(seen)).toMatchObject({ keys: wanted.size - 1 });
});

test('the library seeds the master and the replica of a Sentinel topology', {
  tags: ['release'],
}, async () => {
  const redis = await startTopologyInProcess({
    shape: 'sentinel',
    image: 'redis:8.0',
    replicas: 1,
    sentinels: 1,
    quorum: 1,
    seed: dump,
  });
  onTestFinished(() => redis.remove());
  expect(await readData(redis.nodes.map(({ port }) => port))).toEqual(wanted);
});

test.each([
  [{ seed: 'missing.rdb' }, /missing\.rdb could not be read: ENOENT/],
  [{ seed: 'cut.rdb' }, /cut\.rdb .*The file is truncated/],
  [{ seed: 'data', image: 'redis:7.0' }, /too new for this image/],
  [{ seed: 'data', maxmemoryMb: 1 }, /memory.* was not created\. Change its settings, .*\(“seed”\)\.\n$/],
])('%j names the cause and leaves nothing', { tags: ['release'] }, async (fields, cause) => {
  const { name, path } = await project.file('replication', { replicas: 0, ...fields });
  expect(await cli('up', path)).toEqual({ code: 1, stdout: '', stderr: expect.stringMatching(cause) });
  expect(await fixture.leftovers(name)).toEqual([]);
  expect(await savedVolumes(await fixture.engine(), name)).toEqual([]);
});

test('a creation that is killed before its data is loaded never passes as ready', {
  tags: ['release'],
}, async () => {
  const { name, path } = await project.file('replication', { replicas: 0, seed: 'data' });
  const creation = start('--verbose', 'up', path);
  for await (const line of creation.lines) if (line.startsWith('Copying dump.rdb')) break;
  creation.child.kill('SIGKILL');
  await creation.ended;
  // A window that has seen the creation at work knows better once its lease has lapsed.
  await expect.poll(async () => (await project.look(name)).state, { timeout: 20_000 }).toBe('incomplete');
  for (const topology of [path, name])
    expect(await cli('up', topology)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('interrupted before all its data was loaded'),
    });
  await succeed('down', path);
  expect(await savedVolumes(await fixture.engine(), name)).toEqual([]);
  await succeed('up', path);
  expect(await project.contents(name)).toEqual(wanted);
});
