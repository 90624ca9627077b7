import { expect, test, vi } from 'vitest';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import { readServerStartup } from '../../../../src/core/docker/servers/read-startup';
import { isRunningOrPaused } from '../../../../src/core/model/node-presence';
import { requireContainer } from '../../../../src/core/model/topology';
import { stopNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { work } from '../../../fixtures/fixture';
import { headOf } from '../../../fixtures/shards';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';

const { fixture, create } = topologiesPerTest();

test('a stop asks the nodes once for each wave, not for each node', async () => {
  const t = await create('cluster', 'redis:8.0', {});
  const query = vi.spyOn(fixture.monitor, 'queryNodesOrThrow');
  await stopNodes(
    { monitor: fixture.monitor, operation: work() },
    t.nodes.map(({ id }) => id),
  );
  expect(query.mock.calls.length).toBeLessThan(t.nodes.length);
  query.mockRestore();
  expect(fixture.get(t.id).nodes.filter(isRunningOrPaused)).toEqual([]);
});

test('a configuration file is transferred again only if it has changed, even to the same size', async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 0, persistence: 'aof' });
  const engine = await fixture.engine();
  const { id } = requireContainer(headOf(t));
  const sh = async (script: string) =>
    expect((await execInContainer(engine, id, ['sh', '-c', script])).exitCode).toBe(0);
  await sh('touch -d 2020-01-01 /data/redis.conf');
  const first = await readServerStartup(engine, id);
  expect(first.persistence).toBe('aof');
  const transfers = vi.spyOn(Object.getPrototypeOf(engine.docker.getContainer(id)), 'getArchive');
  expect((await readServerStartup(engine, id)).directives).toEqual(first.directives);
  expect(transfers).not.toHaveBeenCalled();
  transfers.mockRestore();
  await sh("sed -i 's/^appendonly yes/appendonly  no/' /data/redis.conf");
  expect((await readServerStartup(engine, id)).persistence).not.toBe('aof');
});
