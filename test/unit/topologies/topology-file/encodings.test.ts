import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readLogin } from '../../../../src/cli/core/arguments/password';
import { loadAcceptedFindings } from '../../../../src/cli/diagnosis/accepted-findings';
import { loadTopologyFile } from '../../../../src/topologies/topology-file/load-topology-file';

function saved(bytes: Buffer): string {
  const folder = mkdtempSync(join(tmpdir(), 'encodings-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'a.redis-topology.json');
  writeFileSync(file, bytes);
  return file;
}

const CONTENT = '// one\n{ "shape": "cluster", "name": "café" }';

test.each([
  ['UTF-16LE', Buffer.from(CONTENT, 'utf16le')],
  ['UTF-16BE', Buffer.from(CONTENT, 'utf16le').swap16()],
  ['Latin-1', Buffer.from(CONTENT, 'latin1')],
])('a file in %s without a byte order mark is refused for its encoding', async (_, bytes) => {
  const file = saved(bytes);
  await expect(loadTopologyFile(file)).rejects.toThrow('is neither UTF-8 nor');
  await expect(loadAcceptedFindings(file)).rejects.toThrow('is neither UTF-8 nor');
  await expect(readLogin({ passwordFile: file })).rejects.toThrow('is neither UTF-8 nor');
});

test('the comments of a topology file may be in any encoding', async () => {
  const file = saved(Buffer.from('// café\n{ "shape": "cluster", "image": "redis:8" }', 'latin1'));
  expect((await loadTopologyFile(file)).spec.shape).toBe('cluster');
});
