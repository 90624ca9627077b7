// @module-tag release
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { isTopologyFile } from '../../../src/topologies/topology-file/topology-file-name';
import { succeed } from '../../fixtures/command-line';
import { projectDir } from '../../lab/paths';

const FOLDER = join(projectDir, 'docs', 'examples');

/** What the comment in each example promises. */
const PROMISED: Readonly<Record<string, object>> = {
  'cache.redis-topology.json': {
    info: {
      connected_slaves: '0',
      aof_enabled: '0',
      maxmemory_human: '64.00M',
      maxmemory_policy: 'allkeys-lru',
    },
  },
  'orders.redis-topology.json': {
    user: 'app',
    tls: true,
    info: { server_name: 'valkey', cluster_enabled: '1' },
  },
  'sessions.redis-topology.json': {
    user: 'default',
    masterName: 'mymaster',
    info: { connected_slaves: '2' },
  },
};

test.each(readdirSync(FOLDER).filter(isTopologyFile))('an application can use %s as it is', async (file) => {
  expect(Object.keys(PROMISED)).toContain(file);
  const program = [process.execPath, 'test/engine/cli/use-topology.mjs'];
  const found = JSON.parse(await succeed('run', '--file', join(FOLDER, file), '--', ...program));
  expect(found).toMatchObject({ read: ['a', 'b', 'c'], ...PROMISED[file] });
});
