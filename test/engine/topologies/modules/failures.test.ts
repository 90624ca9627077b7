import { test } from 'vitest';
import { requireContainer } from '../../../../src/core/model/topology';
import { succeed } from '../../../fixtures/command-line';
import { docker } from '../../../fixtures/docker-command';
import { ModuleData, ownerOf } from './module-data';

const data = new ModuleData('cluster', { nodeTimeoutMs: 5000 });

test('queries by label see all shards after Docker has restarted a node, and `up` has run', async () => {
  const t = await data.fill();
  await docker('restart', requireContainer(ownerOf(t, '{b}')).name);
  await succeed('up', t.name);
  await data.expectSame();
});

test('queries by label see all shards after “kill --wait” has waited for a failover', async () => {
  const t = await data.fill();
  await data.expectSame();
  await succeed('kill', t.name, ownerOf(t, '{c}').name, '--wait');
  await data.expectSame();
});
