import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import { writeContainerFiles } from '../../../../src/core/docker/files/files';
import { Cancelled, type Failure, formatFailure } from '../../../../src/core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { createHeadlessApplication } from '../../../../src/features';
import { importIntoTopology } from '../../../../src/topologies/backup/backup';
import { createBackup, deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { exportBackup } from '../../../../src/topologies/backup/export-backup';
import { savedVolumes } from '../../../fixtures/backup-remains';
import { deleteBackupsOf } from '../../../fixtures/backups';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { dataSet } from '../../../fixtures/generated-data/data-set';
import { dataPorts } from '../../../fixtures/generated-data/round-trip';
import { type Contents, readData, writeData } from '../../../fixtures/generated-data/servers';

const fixture = new Fixture();
const app = createHeadlessApplication(fixture.monitor, 'test', '0.0.0');
const root = mkdtempSync(join(tmpdir(), 'rdb files '));
let single: TopologySnapshot;
let cluster: TopologySnapshot;

beforeAll(async () => {
  single = await fixture.create(await fixture.spec('replication', 'redis:7.0', { replicas: 1 }));
  cluster = await fixture.create(
    await fixture.spec('cluster', 'valkey/valkey:9.1', { replicasPerMaster: 0 }),
  );
});
afterEach(async () => {
  for (const topology of [single, cluster]) await deleteBackupsOf(app, topology);
});
afterAll(async () => {
  rmSync(root, { recursive: true });
  await fixture.dispose();
  await app.close();
}, 60_000);

const masterOf = (t: TopologySnapshot): NodeSnapshot => node(t, ({ index }) => index === 0);
const contentsOf = (t: TopologySnapshot): Promise<Contents> => readData(dataPorts(t));
const fill = (t: TopologySnapshot, seed: number): Promise<unknown> =>
  writeData(dataPorts(t), (features) => dataSet(seed, { ...features, databases: false }));
const newFolder = (): string => mkdtempSync(join(root, 'export'));
const canceledWhileCopying = (): ReturnType<typeof work> =>
  work((step, cancel) => step.startsWith('Copying') && cancel());

/** Only the files remain, as on the way to another engine. @returns their folder */
async function exported(t: TopologySnapshot, folder = newFolder(), operation = work()): Promise<string> {
  const backup = await createBackup({ monitor: fixture.monitor, operation: work() }, t.id, t.name);
  try {
    await exportBackup({ monitor: fixture.monitor, operation }, backup, folder);
    return folder;
  } finally {
    await deleteBackup(await fixture.engine(), backup.id);
  }
}

/** Expects that an import fails before it changes anything. @returns the message */
async function refusal(path: string, t: TopologySnapshot): Promise<string> {
  const operation = work();
  const said = await importIntoTopology(app, [path], t, operation).then(
    ({ summary: what }) => render(what),
    (error: Failure) => formatFailure(error),
  );
  expect(operation.steps).not.toContain('Deleting the current data');
  expect(await savedVolumes(await fixture.engine(), t.name)).toEqual([]);
  return said;
}

test('data travels as files from Redis to a Valkey cluster, and from its shards to a Sentinel topology', {
  tags: ['release'],
}, async () => {
  await fill(single, 1);
  const wanted = await contentsOf(single);
  const said = await importIntoTopology(app, [join(await exported(single), 'dump.rdb')], cluster, work());
  expect(render(said.summary)).toBe(`Imported dump.rdb: ${wanted.size - 1} keys`);
  expect(await contentsOf(cluster)).toEqual(wanted);

  const shards = await exported(cluster);
  expect(readdirSync(shards)).toEqual(['shard-1.rdb', 'shard-2.rdb', 'shard-3.rdb']);
  const sentinel = await fixture.create(await fixture.spec('sentinel', 'valkey/valkey:9.1', { replicas: 1 }));
  await importIntoTopology(app, [shards], sentinel, work());
  expect(await contentsOf(sentinel)).toEqual(wanted);
  expect(await savedVolumes(await fixture.engine(), sentinel.name)).toEqual([]);
});

test('a server loads an exported file by itself', { tags: ['release'] }, async () => {
  await fill(single, 2);
  const { container, port } = masterOf(single);
  const wanted = await contentsOf(single);
  const content = readFileSync(join(await exported(single), 'dump.rdb'));
  await fill(single, 3);
  await writeContainerFiles(await fixture.engine(), container?.id ?? '', '/data', [
    { path: 'dump.rdb', content, mode: 0o644, uid: 999, gid: 999 },
  ]);
  await execInContainer(await fixture.engine(), container?.id ?? '', [
    'redis-cli',
    '-p',
    String(port),
    'DEBUG',
    'RELOAD',
    'NOSAVE',
  ]);
  expect(await readData([port])).toEqual(wanted);
});

test('a file whose beginning cannot load is refused before it is copied, and a long valid one is not', async () => {
  await fixture.run(
    masterOf(single),
    'EVAL',
    "for i = 1, 40000 do redis.call('set', i, redis.sha1hex(i)) end",
    '0',
  );
  const path = join(await exported(single), 'dump.rdb');
  const intact = readFileSync(path);
  const behind = (start: string | Buffer, byte: number): Buffer =>
    Buffer.concat([Buffer.from(start), Buffer.alloc(2 * 1024 * 1024, byte)]);
  for (const [content, cause] of [
    [behind('REDIS0010', 0), 'damaged'],
    [gzipSync(behind(intact.subarray(0, intact.indexOf('aof-base') + 10), 0x63)), 'damaged'],
    [behind('REDIS0099', 0), 'format is too new'],
  ] as const) {
    writeFileSync(path, content);
    const operation = work();
    const said = await importIntoTopology(app, [path], single, operation).then(
      ({ summary: what }) => render(what),
      formatFailure,
    );
    expect(said).toContain(cause);
    expect(operation.steps.join()).not.toMatch(/Copying|Unpacking/);
  }
  writeFileSync(path, gzipSync(intact));
  expect(render((await importIntoTopology(app, [path], single, work())).summary)).toContain(
    'Imported dump.rdb',
  );
  await fixture.run(masterOf(single), 'FLUSHALL');
});

test('a file that cannot be imported is refused with the cause', async () => {
  await fill(single, 4);
  await fixture.run(masterOf(single), 'SET', 'cart', 'saved');
  await fixture.run(masterOf(single), 'MOVE', 'cart', '5');
  const path = join(await exported(single), 'dump.rdb');
  expect(await refusal(path, cluster)).toContain('has no database 5');
  const intact = readFileSync(path, 'latin1');
  for (const [content, cause] of [
    [intact.slice(0, intact.length / 2), 'truncated'],
    [intact.slice(0, -4), 'truncated'],
    [intact.replace('saved', 'SAVED'), 'checksum does not match'],
    [intact.replace('REDIS0010', 'REDIS0099'), 'format is too new'],
    ['SET cart saved', 'is not an RDB file'],
    ['', 'is not an RDB file'],
  ] as const) {
    writeFileSync(path, content, 'latin1');
    expect(await refusal(path, single)).toContain(cause);
  }
  expect(await refusal(await exported(cluster), single)).toContain('format is too new');
  expect(await refusal(join(root, 'missing.rdb'), single)).toContain('ENOENT');
  expect(await refusal(newFolder(), single)).toContain('contains no .rdb file');
});

test('data of a module that the topology lacks is refused with its name', { tags: ['release'] }, async () => {
  const search = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  await fixture.run(masterOf(search), 'FT.SUGADD', 'words', 'redis', '1');
  const path = join(await exported(search), 'dump.rdb');
  // The test images without modules are older, and would stop at the format's version.
  writeFileSync(path, readFileSync(path, 'latin1').replace(/^REDIS\d{4}/, 'REDIS0010'), 'latin1');
  expect(await refusal(path, single)).toMatch(/no matching module.*'[\w-]{9}'.*that has the module/);
});

test('canceling leaves nothing behind, and an export overwrites nothing', { tags: ['release'] }, async () => {
  await fill(single, 5);
  const folder = newFolder();
  await expect(exported(single, folder, canceledWhileCopying())).rejects.toThrow(Cancelled);
  expect(readdirSync(folder)).toEqual([]);
  await exported(single, folder);
  await expect(exported(single, folder)).rejects.toThrow('already contains dump.rdb');

  const before = await contentsOf(cluster);
  await expect(importIntoTopology(app, [folder], cluster, canceledWhileCopying())).rejects.toThrow(Cancelled);
  expect(await contentsOf(cluster)).toEqual(before);
  expect(await savedVolumes(await fixture.engine(), cluster.name)).toEqual([]);
});
