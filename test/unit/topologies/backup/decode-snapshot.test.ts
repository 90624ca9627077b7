import { randomBytes } from 'node:crypto';
import { constants, zstdCompressSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { decodeRdbHeader } from '../../../../src/topologies/data-files/decode-snapshot';

const snapshotOf = (data: Buffer): Buffer => Buffer.concat([Buffer.from('VALKEY080'), data]);

const compressed = (snapshot: Buffer): Buffer =>
  Buffer.concat([
    Buffer.from('VCS\x01\x02\x00\x01'),
    zstdCompressSync(snapshot, { params: { [constants.ZSTD_c_checksumFlag]: 1 } }),
  ]);

test.each([
  ['is short', randomBytes(200)],
  ['is longer than what was read', randomBytes(500_000)],
  ['expands to many megabytes', Buffer.alloc(50_000_000)],
])('the beginning of a zstd snapshot that %s is decoded, whatever follows it', async (_, data) => {
  const snapshot = snapshotOf(data);
  const file = compressed(snapshot);
  for (const rest of [
    Buffer.alloc(0),
    Buffer.from('*1\r\n$5\r\nMULTI\r\n'),
    zstdCompressSync('another frame'),
  ]) {
    const read = Buffer.concat([file, rest]).subarray(0, 136 * 1024);
    expect(await decodeRdbHeader(read)).toEqual({ bytes: snapshot.subarray(0, 2048) });
  }
  for (const length of [12, 14, 30])
    expect((await decodeRdbHeader(file.subarray(0, length))).whyUnreadable).toContain('truncated or damaged');
});

test('the checksum of a zstd snapshot is left to the server', async () => {
  const snapshot = snapshotOf(randomBytes(200));
  const file = compressed(snapshot);
  expect(await decodeRdbHeader(file.fill(0, file.length - 4))).toEqual({ bytes: snapshot });
});

test('a damaged block of zstd makes the beginning unknown', async () => {
  const file = compressed(snapshotOf(Buffer.from(randomBytes(5000).toString('hex'))));
  expect((await decodeRdbHeader(file.fill(0xff, 20))).whyUnreadable).toContain('truncated or damaged');
});
