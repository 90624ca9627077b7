import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import type { Uri } from 'vscode';
import { URI } from 'vscode-uri';
import { hashFileUri } from '../../../src/topologies/topology-file/file-uri-hash';
import { loadTopologyFile } from '../../../src/topologies/topology-file/load-topology-file';

const folder = mkdtempSync(join(tmpdir(), 'down-'));
afterAll(() => rmSync(folder, { recursive: true }));

const file = join(folder, 'orders.redis-topology.json');
writeFileSync(file, JSON.stringify({ shape: 'replication', image: 'redis:8' }));

test('a file has the same URI hash on the command line and in the editor, whatever its path contains', async () => {
  const odd = join(folder, 'a@b+c=(d) é,[1]', 'orders.redis-topology.json');
  mkdirSync(dirname(odd));
  copyFileSync(file, odd);
  expect((await loadTopologyFile(odd)).uriHash).toBe(hashFileUri(URI.file(odd) as Uri));
  expect((await loadTopologyFile(relative(process.cwd(), odd))).uriHash).toBe(
    hashFileUri(URI.file(odd) as Uri),
  );
});
