import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { seedDataFromFields, withImageForSeed } from '../../../../src/topologies/backup/seed';
import { specFromFields } from '../../../../src/topologies/topology-file/topology-fields';

const folder = mkdtempSync(join(tmpdir(), 'seed-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** No server newer than the default can be had, so this is the beginning that any would write. */
function snapshotBy(version: string, isCompressed = false): string {
  const fields = `\xfa\x09redis-ver${String.fromCharCode(version.length)}${version}\xfa\x0aredis-bits\xc0\x40`;
  const content = Buffer.from(`REDIS0014${fields}\xff${'\0'.repeat(8)}`, 'latin1');
  const path = join(folder, `${version}.rdb${isCompressed ? '.gz' : ''}`);
  writeFileSync(path, isCompressed ? gzipSync(content) : content);
  return path;
}

async function imageFor(fields: object): Promise<string> {
  const all = { shape: 'cluster', ...fields };
  return (await withImageForSeed(specFromFields(all, 'shop'), seedDataFromFields(all))).image;
}

test.each([
  [['7.0.15'], 'redis:8.8'],
  [['8.8.3'], 'redis:8.8'],
  [['8.10.0'], 'redis:8.10'],
  [['8.0.2', '8.12.1', '8.10.0'], 'redis:8.12'],
  [['255.255.255'], 'redis:8'],
])('a seed of Redis %s gets the image %s', async (versions, image) => {
  expect(await imageFor({ seed: versions.map((version) => snapshotBy(version)) })).toBe(image);
  expect(await imageFor({ seed: versions.map((version) => snapshotBy(version, true)) })).toBe(image);
});

test('an image that was named stays, even if it is the default', async () => {
  expect(await imageFor({ seed: snapshotBy('8.12.0'), image: 'redis:8.8' })).toBe('redis:8.8');
});
