import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { specWithDefaults } from '../../../src/cli/topologies/arguments/spec-options';
import { loadTopologyFile } from '../../../src/topologies/topology-file/load-topology-file';

test('the clients of a cluster run here, but in containers if its nodes are on several machines', () => {
  expect(specWithDefaults({ shape: 'cluster' }, 'shop')).toMatchObject({ clients: 'host' });
  expect(specWithDefaults({ shape: 'cluster' }, 'shop', 'swarm:default')).not.toHaveProperty('clients');
  expect(specWithDefaults({ shape: 'cluster', clients: 'containers' }, 'shop')).toMatchObject({
    clients: 'containers',
  });
});

test('a file may begin with a byte order mark', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'marked-'));
  const file = join(folder, 'shop.redis-topology.json');
  writeFileSync(file, '\uFEFF{ "shape": "cluster", "image": "redis:8" }');
  expect((await loadTopologyFile(file)).spec).toMatchObject({ name: 'shop', shape: 'cluster' });
  rmSync(folder, { recursive: true });
});
