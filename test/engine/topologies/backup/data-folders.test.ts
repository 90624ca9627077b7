import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import { readContainerFile } from '../../../../src/core/docker/files/files';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { type Failure, formatFailure } from '../../../../src/core/model/failure';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { importIntoTopology, restoreTopology } from '../../../../src/topologies/backup/backup';
import { deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { waitUntilNotSaving } from '../../../../src/topologies/data-files/consistent-save';
import { bringUpTopology } from '../../../../src/topologies/up/bring-up';
import { selectBackup } from '../../../../src/topologies/up/propose-restore';
import { AppFixture } from '../../../fixtures/app-fixture';
import { pollTopology, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';

const fixture = new AppFixture();
const root = mkdtempSync(join(tmpdir(), 'data folders '));
/** A server's data folder: 100 keys in dump.rdb and in the base file, and 50 more and a change in the increment. */
const original = join(root, 'original');
const WHOLE = [150, 'new'];
const OLD = [100, 'old'];
/** The data folder of a server that has never had a key. */
const blank = join(root, 'blank');
let target: TopologySnapshot;

const run = (...command: string[]) => fixture.run(fixture.master(target.id), ...command);
const state = async () => [await run('DBSIZE'), await run('GET', 'k1')];

async function download(folder: string): Promise<void> {
  const { container } = fixture.master(target.id);
  const engine = await fixture.engine();
  const { stdout } = await execInContainer(engine, container?.id ?? '', [
    'sh',
    '-c',
    'cd /data && ls dump.rdb appendonlydir/*',
  ]);
  for (const path of stdout.trim().split('\n')) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(
      join(folder, path),
      (await readContainerFile(engine, container?.id ?? '', `/data/${path}`)) ?? '',
    );
  }
}

beforeAll(async () => {
  target = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 0 }));
  const { id, name } = fixture.master(target.id);
  const fill = (from: number, to: number) =>
    run('EVAL', `for i = ${from}, ${to} do redis.call('SET', 'k' .. i, 'old') end`, '0');
  await run('SAVE');
  await download(blank);
  await fill(1, 100);
  await run('SAVE');
  await run('BGREWRITEAOF');
  await waitUntilNotSaving({ name, connection: await fixture.monitor.connectionTo(id) }, work().signal);
  await fill(101, 150);
  await run('SET', 'k1', 'new');
  await download(original);
});

afterAll(async () => {
  rmSync(root, { recursive: true });
  const engine = await fixture.engine();
  for (const { id, topology } of (await listBackups(engine)).completed)
    if (topology.id === target.id) await deleteBackup(engine, id);
});

function copy(from = original): string {
  const folder = mkdtempSync(join(root, 'copy'));
  cpSync(from, folder, { recursive: true });
  return folder;
}

const part = (folder: string, end: string): string =>
  join(
    folder,
    'appendonlydir',
    readdirSync(join(folder, 'appendonlydir')).find((name) => name.endsWith(end)) ?? '',
  );

function file(name: string, ...content: (Buffer | string)[]): string {
  const path = join(mkdtempSync(join(root, 'file')), name);
  writeFileSync(path, Buffer.concat(content.map((piece) => Buffer.from(piece))));
  return path;
}

const command = (...words: string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;

/** What a server before 7.0 writes: a snapshot, followed by commands. */
const singleFile = (): Buffer =>
  Buffer.concat(['base.rdb', 'incr.aof'].map((end) => readFileSync(part(original, end))));

/** Imports into a topology with one key of its own. @returns the summary or the failure */
async function imported(paths: string[], acceptLoss = false): Promise<string> {
  await run('FLUSHALL');
  await run('SET', 'k1', 'mine');
  return importIntoTopology(fixture.app, paths, target, { ...work(), acceptLoss }).then(
    ({ summary: what }) => render(what),
    (error: Failure) => formatFailure(error),
  );
}

const UNCHANGED = [1, 'mine'];

testRows<[string, () => string, string, unknown[]]>([
  forRelease([
    'an appendonlydir',
    () => join(original, 'appendonlydir'),
    'Imported appendonlydir: 150 keys',
    WHOLE,
  ]),
  forRelease(['its base file', () => part(original, 'base.rdb'), 'All parts of the append-only file', WHOLE]),
  ['a data folder with both forms', () => original, 'Left out: dump.rdb', WHOLE],
  forRelease([
    'the snapshot in it',
    () => join(original, 'dump.rdb'),
    'appendonlydir in the same folder may be newer',
    OLD,
  ]),
  ['an appendonly.aof, whatever its name', () => file('dump.rdb', singleFile()), '150 keys', WHOLE],
  forRelease([
    'a compressed one',
    () => file('appendonly.aof.gz', gzipSync(singleFile())),
    '150 keys',
    WHOLE,
  ]),
  forRelease([
    'a folder with a compressed snapshot',
    () => dirname(file('dump.rdb.gz', gzipSync(readFileSync(join(original, 'dump.rdb'))))),
    'Imported dump.rdb.gz: 100 keys',
    OLD,
  ]),
  forRelease([
    'commands for keys that have expired',
    () =>
      file('x', command('SET', 'k1', 'a'), command('SET', 'gone', 'b'), command('PEXPIREAT', 'gone', '1000')),
    '1 more had expired',
    [1, 'a'],
  ]),
])('%s is imported', async (_, path, said, wanted) => {
  expect(await imported([path()])).toContain(said);
  expect(await state()).toEqual(wanted);
});

test('a data folder whose configuration turns the append-only file off gives its snapshot', async () => {
  const folder = copy();
  writeFileSync(join(folder, 'redis.conf'), 'appendonly no\n');
  expect(await imported([folder])).toMatch(
    /^Imported dump.rdb: 100 keys. Left out: appendonlydir. The previous data is kept as /,
  );
  expect(await state()).toEqual(OLD);
});

/** A folder with the snapshot of one folder and the append-only file of another. */
function mixed(snapshot: string, log: string, ...appended: string[]): string {
  const folder = copy(log);
  cpSync(join(snapshot, 'dump.rdb'), join(folder, 'dump.rdb'));
  appendFileSync(part(folder, 'incr.aof'), appended.join(''));
  return folder;
}

function withFile(folder: string, name: string, content: Buffer | string): string {
  writeFileSync(join(folder, name), content);
  return folder;
}

const dumpOf = (folder: string): Buffer => readFileSync(join(folder, 'dump.rdb'));

testRows<[string, () => string, unknown[]]>([
  ['an appendonlydir that was never used', () => mixed(original, blank), OLD],
  forRelease([
    'one whose only key was deleted',
    () => mixed(original, blank, command('SET', 'a', 'b'), command('DEL', 'a')),
    OLD,
  ]),
  forRelease(['one that was flushed', () => mixed(original, original, command('FLUSHALL')), OLD]),
  forRelease([
    'an appendonlydir that the snapshot is in',
    () => withFile(join(copy(blank), 'appendonlydir'), 'dump.rdb', dumpOf(original)),
    OLD,
  ]),
  forRelease([
    'a compressed appendonly.aof',
    () => withFile(dirname(file('dump.rdb', dumpOf(original))), 'appendonly.aof.gz', gzipSync(dumpOf(blank))),
    OLD,
  ]),
  forRelease([
    'a snapshot that the configuration prefers',
    () => withFile(mixed(blank, original), 'redis.conf', 'appendonly no'),
    WHOLE,
  ]),
])('%s has no keys, so the other form is imported', async (_, path, wanted) => {
  expect(await imported([path()])).toMatch(/There are no keys in \S+, so \S+ is loaded instead/);
  expect(await state()).toEqual(wanted);
});

testRows<[string, string[]]>([
  ['a key', [command('SET', 'k1', 'a')]],
  forRelease([
    'a key that was deleted in another database',
    [command('SET', 'k1', 'a'), command('SELECT', '1'), command('DEL', 'k1')],
  ]),
  forRelease([
    'a key that was renamed',
    [command('SET', 'x', 'a'), command('RENAME', 'x', 'k1'), command('DEL', 'x')],
  ]),
])('an append-only file with only %s still counts for more than the snapshot', async (_, commands) => {
  expect(await imported([mixed(original, blank, ...commands)])).toContain('Left out: dump.rdb');
  expect(await state()).toEqual([1, 'a']);
});

testRows<[string, () => string]>([
  ['a folder in which both forms are empty', () => blank],
  forRelease([
    'keys that have all expired',
    () => file('x', command('SET', 'a', 'b'), command('PEXPIREAT', 'a', '1000')),
  ]),
])('data that is replaced by %s stays as a backup', async (_, path) => {
  const [, name = ''] = /: 0 keys.*The previous data is kept as "(.+)"/.exec(await imported([path()])) ?? [];
  expect(await state()).toEqual([0, null]);
  await restoreTopology(
    fixture.app,
    selectBackup((await listBackups(await fixture.engine())).completed, name),
    target,
    work(),
  );
  expect(await state()).toEqual(UNCHANGED);
});

test('a seed with an empty appendonlydir gives the keys of its snapshot', { tags: ['release'] }, async () => {
  const spec = await fixture.spec('replication', 'redis:8.0', { replicas: 0 });
  const { id } = await bringUpTopology(fixture.app, spec, work(), {
    seed: { paths: [mixed(original, blank)] },
  });
  fixture.adopt(id);
  expect(await fixture.run(fixture.master(id), 'DBSIZE')).toBe(100);
});

function without(end: string): string {
  const folder = copy();
  rmSync(part(folder, end));
  return folder;
}

testRows<[string, () => string, string]>([
  forRelease(['a missing part', () => without('incr.aof'), 'which is missing']),
  forRelease(['a missing manifest', () => without('manifest'), 'but not their manifest']),
  ['a truncated file', () => file('a.aof', singleFile().subarray(0, -5)), 'truncated'],
  forRelease([
    'a truncated compression',
    () => file('a.gz', gzipSync(singleFile()).subarray(0, -20)),
    'truncated',
  ]),
  [
    'a command that the server skips',
    () => file('a.aof', command('SET', 'k1', 'a', 'IFEQ', 'b')),
    'rejects some commands',
  ],
  forRelease([
    'an unknown command',
    () => file('a.aof', command('NOSUCH.SET', 'k1', '$', '1')),
    'the modules that wrote the snapshot',
  ]),
  forRelease([
    'a command that is not about data',
    () => file('a.aof', command('REPLICAOF', 'NO', 'ONE')),
    'Unknown command',
  ]),
])('%s is refused', async (_, path, said) => {
  expect(await imported([path()])).toContain(said);
  expect(await state()).toEqual(UNCHANGED);
});

test('files that overlap are not taken for shards', async () => {
  const [older, newer] = [
    file('monday.aof', singleFile(), command('SET', 'deleted', 'x')),
    file('today.aof', singleFile()),
  ];
  expect(await imported([newer, older])).toMatch(
    /^Imported today.aof, monday.aof: 151 keys.*keys in both: 150;/,
  );

  cpSync(older, join(dirname(newer), 'monday.aof'));
  expect(await imported([dirname(newer)])).toContain('are not shards');
  expect(await state()).toEqual(UNCHANGED);

  const conflicting = [join(original, 'dump.rdb'), newer];
  expect(await imported(conflicting)).toContain('with different values: 1');
  expect(await state()).toEqual(UNCHANGED);
  expect(await imported(conflicting, true)).toContain('150 keys');
  expect(await state()).toEqual([150, 'old']);
});

test('a data folder seeds a cluster', { tags: ['release'] }, async () => {
  const spec = await fixture.spec('cluster', 'redis:8.6', { replicasPerMaster: 0 });
  const { id } = await bringUpTopology(fixture.app, spec, work(), { seed: { paths: [original] } });
  fixture.adopt(id);
  const sizes = await Promise.all(
    (await pollTopology(fixture.monitor, id))?.nodes.map((n) => fixture.run(n, 'DBSIZE')) ?? [],
  );
  expect(sizes.reduce((sum: number, size) => sum + Number(size), 0)).toBe(150);
});
