// @module-tag linux
// No server here writes these files: they are snapshots of Valkey 9.1, compressed as 9.2 does it.
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readContainerFile } from '../../../../src/core/docker/files/files';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { requireContainer } from '../../../../src/core/model/topology';
import { inspectDataFile, measureDataFile } from '../../../../src/topologies/backup/data-file';
import { findImportData } from '../../../../src/topologies/backup/data-sources';
import { assertCanDecompress, importData } from '../../../../src/topologies/backup/import-data';
import { tryLoadSeedDirectly } from '../../../../src/topologies/backup/load-seed';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { compress } from './compress';

const fixture = new Fixture();
const folder = mkdtempSync(join(tmpdir(), 'compressed-'));
let topology: TopologySnapshot;
let master: NodeSnapshot;
let snapshot: Buffer;

beforeAll(async () => {
  topology = await fixture.create(await fixture.spec('replication', 'valkey/valkey:9.1', { replicas: 1 }));
  master = node(topology, ({ index }) => index === 0);
  await fixture.run(master, 'CONFIG', 'SET', 'rdbcompression', 'no');
  // Each kind of block: incompressible, compressed, and one repeated byte.
  await fixture.run(
    master,
    'EVAL',
    "local all = {} for i = 1, 4e5 do all[i] = string.char(math.random(0, 255)) end redis.call('SET', 'noise', table.concat(all))",
    '0',
  );
  await fixture.run(master, 'SET', 'text', randomBytes(200_000).toString('hex'));
  await fixture.run(master, 'SETRANGE', 'zeros', '500000', 'x');
  await fixture.run(master, 'SAVE');
  snapshot =
    (await readContainerFile(await fixture.engine(), requireContainer(master).id, '/data/dump.rdb')) ??
    Buffer.alloc(0);
});
afterAll(async () => {
  rmSync(folder, { recursive: true });
  await fixture.dispose();
}, 60_000);

function saved(content: Buffer): string {
  const path = join(folder, 'dump.rdb');
  writeFileSync(path, content);
  return path;
}

const measured = async (...parts: (Buffer | string)[]) =>
  measureDataFile(
    await inspectDataFile(saved(Buffer.concat(parts.map((part) => Buffer.from(part))))),
    NEVER_ABORTED,
  );

test.each([
  ['lz4 -B4 -BD -BX', true],
  ['lz4 -B4 -BX --no-frame-crc', true],
  ['lz4 --no-frame-crc', false],
  ['zstd', true],
  ['zstd --stream-size=SIZE --no-check', false],
])('a file is a snapshot only if nothing follows its frame (%s)', async (line, hasChecksum) => {
  const file = await compress(snapshot, line.replace('SIZE', String(snapshot.length)));
  const whole = { bytes: file.length, isSnapshot: true, hasChecksum };
  expect(await measured(file)).toEqual(whole);
  expect(await measured(gzipSync(file))).toEqual(whole);
  // The output of `valkey-cli --rdb -`.
  expect(await measured(file, 'a'.repeat(40))).toMatchObject({ isSnapshot: true });
  const command = '*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n';
  for (const parts of [[file, command], [file, command, '*3\r\n$3\r\nSE'], [file.subarray(0, -9)]])
    expect(await measured(...parts)).toMatchObject({ isSnapshot: false });
});

test('a text that begins like a compressed file is no data', async () => {
  await expect(findImportData([saved(Buffer.from('VCS notes'))])).rejects.toThrow('is not an RDB file');
});

test('an import or a seed needs Valkey 9.2, and says so before it changes anything', async () => {
  const data = await findImportData([saved(await compress(snapshot, 'lz4'))]);
  const refusal = 'dump.rdb is compressed in a way that only Valkey 9.2 or later can load';
  await expect(
    importData({ monitor: fixture.monitor, operation: work() }, data, topology.id),
  ).rejects.toThrow(refusal);
  await expect(
    tryLoadSeedDirectly({ monitor: fixture.monitor, operation: work() }, data, topology.id),
  ).rejects.toThrow(refusal);
  expect(await fixture.run(master, 'DBSIZE')).toBe(3);

  const check = (product: string, version: string) => () =>
    assertCanDecompress(
      [{ pollResult: { kind: 'data', server: { product, version } } } as NodeSnapshot],
      data.sources,
    );
  expect(check('valkey', '9.2.0')).not.toThrow();
  expect(check('valkey', '10.0.1')).not.toThrow();
  expect(check('redis', '10.0.1')).toThrow(refusal);
});
