import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { inspectDataFile } from '../../../../src/topologies/backup/data-file';
import { areDataFilesEmpty } from '../../../../src/topologies/backup/restore/empty-data';

const folder = mkdtempSync(join(tmpdir(), 'empty-data-'));
afterAll(() => rmSync(folder, { recursive: true }));

const END = `\xff${'\0'.repeat(8)}`;

/** Valkey's envelope around an LZ4 frame with one uncompressed block. */
const enveloped = (snapshot: string): string =>
  `VCS\x01\x01\x00\x01\x04\x22\x4d\x18\x60\x40\x82${String.fromCharCode(snapshot.length)}\0\0\x80${snapshot}\0\0\0\0`;

test.each([
  ['without keys', enveloped(`VALKEY081${END}`), true],
  ['with a key', enveloped(`VALKEY081\xfe\0\0\x01k\x01v${END}`), false],
  ['that commands follow', `${enveloped(`VALKEY081${END}`)}*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n`, false],
])(
  'a compressed snapshot %s counts as empty only if it has no key and no command follows',
  async (name, content, isEmpty) => {
    writeFileSync(join(folder, name), content, 'latin1');
    expect(await areDataFilesEmpty([await inspectDataFile(join(folder, name))])).toBe(isEmpty);
  },
);
