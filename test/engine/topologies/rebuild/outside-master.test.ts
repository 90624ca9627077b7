import { expect, test } from 'vitest';
import { removeContainer } from '../../../../src/core/docker/containers/containers';
import { readContainerFile } from '../../../../src/core/docker/files/files';
import { editContainerFile } from '../../../../src/core/docker/servers/start-server';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { rebuildTopology } from '../../../../src/topologies/rebuild/rebuild-topology';
import { AppFixture } from '../../../fixtures/app-fixture';
import { node, work } from '../../../fixtures/fixture';

const fixture = new AppFixture();

test('a rebuild does not redirect the replica of an outside server that has the port of a node', async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 2 }));
  const engine = await fixture.engine();
  const { port } = node(t, (n) => observedRole(n) === 'master');
  await fixture.stopAll(t.id);
  // The nodes are not started again, so nothing connects to this address.
  const outside = `replicaof 192.0.2.9 ${port}`;
  const follow = (content: string) => content.replace(/^replicaof .*/m, outside);
  await editContainerFile(
    engine,
    requireContainer(node(t, (n) => n.index === 2)).id,
    '/data/redis.conf',
    follow,
    work().signal,
  );
  for (const one of t.nodes) await removeContainer(engine, requireContainer(one).id);
  await fixture.monitor.relistTopologies();

  await rebuildTopology({ monitor: fixture.monitor, topology: fixture.get(t.id), operation: work() });

  const [master, ...replicas] = fixture.get(t.id).nodes.map(requireContainer);
  const followed = replicas.map(
    async ({ id }) =>
      /^replicaof .*/m.exec(String(await readContainerFile(engine, id, '/data/redis.conf')))?.[0],
  );
  expect(await Promise.all(followed)).toEqual([`replicaof ${master?.ip} ${port}`, outside]);
});
