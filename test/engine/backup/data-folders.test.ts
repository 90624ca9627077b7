import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { importData } from '../../../src/app/backup';
import { bringUp } from '../../../src/app/create';
import { exec } from '../../../src/docker/exec';
import { readFile } from '../../../src/docker/files';
import { listBackups } from '../../../src/docker/volumes';
import { type Failure, failureSentence } from '../../../src/domain/failure';
import type { TopologySnapshot } from '../../../src/domain/snapshot';
import { render } from '../../../src/domain/text';
import { idle } from '../../../src/operations/backup/consistent-save';
import { deleteBackup } from '../../../src/operations/backup/create-backup';
import { AppBed } from '../create/app-bed';
import { lookAt, work } from '../create/bed';

const bed = new AppBed();
const root = mkdtempSync(join(tmpdir(), 'data folders '));
/** A server's data folder: 100 keys in dump.rdb and in the base file, and 50 more and a change in the increment. */
const original = join(root, 'original');
const WHOLE = [150, 'new'];
const OLD = [100, 'old'];
let target: TopologySnapshot;

const run = (...command: string[]) => bed.run(bed.master(target.id), ...command);
const state = async () => [await run('DBSIZE'), await run('GET', 'k1')];

beforeAll(async () => {
  target = await bed.create(await bed.spec('replication', 'redis:8.0', { replicas: 0 }));
  const { id, name, container } = bed.master(target.id);
  const fill = (from: number, to: number) =>
    run('EVAL', `for i = ${from}, ${to} do redis.call('SET', 'k' .. i, 'old') end`, '0');
  await fill(1, 100);
  await run('SAVE');
  await run('BGREWRITEAOF');
  await idle({ name, connection: await bed.monitor.connectionTo(id) }, work().signal);
  await fill(101, 150);
  await run('SET', 'k1', 'new');
  const engine = await bed.engine();
  const { stdout } = await exec(engine, container?.id ?? '', [
    'sh',
    '-c',
    'cd /data && ls dump.rdb appendonlydir/*',
  ]);
  for (const path of stdout.trim().split('\n')) {
    mkdirSync(dirname(join(original, path)), { recursive: true });
    writeFileSync(join(original, path), (await readFile(engine, container?.id ?? '', `/data/${path}`)) ?? '');
  }
});

afterAll(async () => {
  rmSync(root, { recursive: true });
  const engine = await bed.engine();
  for (const { id, topology } of (await listBackups(engine)).saved)
    if (topology.id === target.id) await deleteBackup(engine, id);
});

function copy(): string {
  const folder = mkdtempSync(join(root, 'copy'));
  cpSync(original, folder, { recursive: true });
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
  return importData(bed.app, paths, target, { ...work(), acceptLoss }).then(render, (error: Failure) =>
    failureSentence(error),
  );
}

const UNCHANGED = [1, 'mine'];

test.each<[string, () => string, string, unknown[]]>([
  ['an appendonlydir', () => join(original, 'appendonlydir'), 'Imported appendonlydir: 150 keys', WHOLE],
  ['its base file', () => part(original, 'base.rdb'), 'All parts of the append-only file', WHOLE],
  ['a data folder with both forms', () => original, 'Left out: dump.rdb', WHOLE],
  ['the snapshot in it', () => join(original, 'dump.rdb'), 'appendonlydir beside it may be newer', OLD],
  ['an appendonly.aof, whatever its name', () => file('dump.rdb', singleFile()), '150 keys', WHOLE],
  ['a compressed one', () => file('appendonly.aof.gz', gzipSync(singleFile())), '150 keys', WHOLE],
  [
    'a folder with a compressed snapshot',
    () => dirname(file('dump.rdb.gz', gzipSync(readFileSync(join(original, 'dump.rdb'))))),
    'Imported dump.rdb.gz: 100 keys',
    OLD,
  ],
  [
    'commands for keys that have expired',
    () =>
      file('x', command('SET', 'k1', 'a'), command('SET', 'gone', 'b'), command('PEXPIREAT', 'gone', '1000')),
    '1 more had expired',
    [1, 'a'],
  ],
])('%s is imported', async (_, path, said, wanted) => {
  expect(await imported([path()])).toContain(said);
  expect(await state()).toEqual(wanted);
});

test('a data folder whose configuration turns the append-only file off gives its snapshot', async () => {
  const folder = copy();
  writeFileSync(join(folder, 'redis.conf'), 'appendonly no\n');
  expect(await imported([folder])).toBe('Imported dump.rdb: 100 keys. Left out: appendonlydir.');
  expect(await state()).toEqual(OLD);
});

function without(end: string): string {
  const folder = copy();
  rmSync(part(folder, end));
  return folder;
}

test.each<[string, () => string, string]>([
  ['a missing part', () => without('incr.aof'), 'which is missing'],
  ['a missing manifest', () => without('manifest'), 'but not their manifest'],
  ['a truncated file', () => file('a.aof', singleFile().subarray(0, -5)), 'truncated'],
  ['a truncated compression', () => file('a.gz', gzipSync(singleFile()).subarray(0, -20)), 'truncated'],
  [
    'a command that the server skips',
    () => file('a.aof', command('SET', 'k1', 'a', 'IFEQ', 'b')),
    'rejects commands',
  ],
  [
    'an unknown command',
    () => file('a.aof', command('NOSUCH.SET', 'k1', '$', '1')),
    'the modules that wrote it',
  ],
  [
    'a command that is not about data',
    () => file('a.aof', command('REPLICAOF', 'NO', 'ONE')),
    'Unknown command',
  ],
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

test('a data folder seeds a cluster', async () => {
  const spec = await bed.spec('cluster', 'redis:8.6', { replicasPerMaster: 0 });
  const { id } = await bringUp(bed.app, spec, work(), '', undefined, { paths: [original] });
  bed.adopt(id);
  const sizes = await Promise.all(
    (await lookAt(bed.monitor, id))?.nodes.map((n) => bed.run(n, 'DBSIZE')) ?? [],
  );
  expect(sizes.reduce((sum: number, size) => sum + Number(size), 0)).toBe(150);
});
