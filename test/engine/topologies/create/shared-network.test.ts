import { beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  killContainer,
  startContainer,
  stopContainer,
} from '../../../../src/core/docker/containers/containers';
import { isHostPortFree } from '../../../../src/core/docker/networks/ports';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { allSentinelViews } from '../../../../src/core/model/health/node-health';
import { diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import {
  backUpTopology,
  deleteBackups,
  restoreAsNewTopology,
  restoreTopology,
} from '../../../../src/topologies/backup/backup';
import { tearDownTopology } from '../../../../src/topologies/create/create';
import { restartNodes, stopNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { AppFixture } from '../../../fixtures/app-fixture';
import { node, pollTopology, work } from '../../../fixtures/fixture';

const fixture = new AppFixture();
let id: string;
let name: string;

beforeAll(async () => {
  const spec = await fixture.spec('sentinel', 'redis:8.8', {
    clients: 'host',
    masterName: 'mymaster',
    replicas: 1,
  });
  ({ id, name } = await fixture.create(spec));
  await fixture.run(fixture.master(id), 'SET', 'greeting', 'hello');
}, 90_000);

async function expectIntact(topology = id): Promise<void> {
  await fixture.expectHealthy(topology);
  const master = fixture.master(topology);
  expect(await fixture.run(master, 'GET', 'greeting')).toBe('hello');
  const told = allSentinelViews(fixture.get(topology)).map(
    ({ view }) => `${view.masterName} ${view.masterIp}:${view.masterPort}`,
  );
  expect(new Set(told)).toEqual(new Set([`mymaster 127.0.0.1:${master.container?.publishedPort}`]));
  for (const { port, container } of fixture.get(topology).nodes) expect(container?.publishedPort).toBe(port);
}

test(
  'sentinels hand out the published port under the chosen master name',
  { tags: ['core', 'prefer-docker'] },
  () => expectIntact(),
);

test('starting all nodes after a reboot starts their network first', async () => {
  const engine = await fixture.engine();
  for (const { container } of fixture.get(id).nodes)
    await killContainer(engine, container?.id ?? '', 'SIGKILL');
  await stopContainer(engine, `${name}-network`);
  await fixture.startAll(id);
  await expectIntact();
});

test('stopping all nodes frees the ports', async () => {
  const { port } = fixture.master(id);
  await fixture.stopAll(id);
  await expect.poll(() => isHostPortFree(port), { timeout: 10_000 }).toBe(true);
  await fixture.startAll(id);
  await expectIntact();
});

test('nodes whose network was restarted are reported, and none starts apart from the others', {
  tags: ['release'],
}, async () => {
  const engine = await fixture.engine();
  const master = fixture.master(id);
  await stopContainer(engine, `${name}-network`);
  await startContainer(engine, `${name}-network`);
  await pollTopology(fixture.monitor, id);
  const { health, findings } = await diagnoseTopology(fixture.app, id);
  expect(health.level).toBe('error');
  expect(JSON.stringify(findings.find(({ rule }) => rule === 'cut-off')?.remedy)).toContain('Stop all nodes');
  await expect(restartNodes({ monitor: fixture.monitor, operation: work() }, [master.id])).rejects.toThrow(
    'lost their network',
  );
  await stopNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
  await expect(fixture.startAll(id)).rejects.toThrow('lost their network');

  await fixture.stopAll(id);
  await fixture.startAll(id);
  await expectIntact();
});

test('a backup is restored into it, and into a new topology of the same kind', {
  tags: ['release'],
  timeout: 180_000,
}, async () => {
  await backUpTopology(fixture.app, fixture.get(id), name, work());
  const backup = (await listBackups(await fixture.engine())).completed.find((one) => one.name === name);
  if (!backup) throw new Error('no backup');
  onTestFinished(() => deleteBackups({ monitor: fixture.monitor, operation: work() }, [backup]));
  await fixture.run(fixture.master(id), 'FLUSHALL');
  await restoreTopology(fixture.app, backup, fixture.get(id), work());
  await expectIntact();

  const copy = await restoreAsNewTopology(fixture.app, backup, `${name}-copy`, work());
  fixture.adopt(copy.id);
  await expectIntact(copy.id);
  await tearDownTopology(fixture.app, fixture.get(copy.id), work());
  expect(await fixture.leftovers(copy.id)).toEqual([]);
});

test('nodes are added on spare ports until none is left, and removed again', {
  tags: ['release'],
  timeout: 240_000,
}, async () => {
  await fixture.add(id, { kind: 'replica', masterId: fixture.master(id).id });
  await fixture.add(id, { kind: 'sentinels', count: 2, quorum: 3 });
  expect(fixture.get(id).nodes).toHaveLength(8);
  await expectIntact();
  await expect(fixture.add(id, { kind: 'sentinels', count: 1, quorum: 4 })).rejects.toThrow(
    '1 needed, 0 left',
  );

  await fixture.remove(id, fixture.master(id).id);
  for (const sentinel of ['sentinel-1', 'sentinel-2'])
    await fixture.remove(id, node(fixture.get(id), (n) => n.name === sentinel).id);
  expect(fixture.get(id).nodes).toHaveLength(5);
  await expectIntact();
});
