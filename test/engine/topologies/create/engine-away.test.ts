import { afterAll, beforeAll, expect, test } from 'vitest';
import { readRunMarkerContainers } from '../../../../src/core/docker/records/run-pins';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { Failure } from '../../../../src/core/model/failure';
import { createHeadlessApplication } from '../../../../src/features';
import { createBackup, deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { createTopology } from '../../../../src/topologies/create/create-topology';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { createTemporaryTopology } from '../../../../src/topologies/runs/temporary-topology';
import { savedVolumes } from '../../../fixtures/backup-remains';
import { EngineRelay } from '../../../fixtures/engine-relay';
import { Fixture, work } from '../../../fixtures/fixture';

const fixture = new Fixture();
const relay = new EngineRelay();
beforeAll(() => relay.listen());
afterAll(async () => {
  await relay.close();
  await fixture.dispose();
});

test('the engine goes away in the middle of a creation and comes back: the cause is told, nothing is left', async () => {
  const monitor = relay.monitor();
  monitor.setViewing('test', 'all');
  const spec = await fixture.spec('cluster', 'redis:8.0');
  await monitor.connect();
  const w = work((step) => {
    if (!step.includes('(4 of 6)')) return;
    relay.shut();
    setTimeout(() => relay.reopen(), 2500);
  });
  const error = await createTopology({ monitor, operation: w }, spec, {}).catch((e: unknown) => e);
  expect(error).toBeInstanceOf(Failure);
  expect(await fixture.leftovers(spec.name)).toEqual([]);
  for (let i = 0; i < 100 && monitor.store.engineStatus.kind !== 'ready'; i++)
    await new Promise((r) => setTimeout(r, 100));
  expect(monitor.store.engineStatus.kind).toBe('ready');
  monitor.dispose();
});

test('the engine goes away while a backup and its topology are deleted: deleting them again deletes the rest', async () => {
  const monitor = relay.monitor();
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.0', { replicasPerMaster: 0 }));
  const { id } = await createBackup({ monitor: fixture.monitor, operation: work() }, t.id, t.name);
  const engine = await monitor.connect();
  const getVolume = engine.docker.getVolume.bind(engine.docker);
  let asked = 0;
  engine.docker.getVolume = (name) => {
    if (++asked === 2) relay.shut();
    return getVolume(name);
  };
  await expect(deleteBackup(engine, id)).rejects.toBeInstanceOf(Failure);
  const { completed: saved, unfinished } = await listBackups(await fixture.engine());
  const isIt = (backup: { readonly id: string }) => backup.id === id;
  expect([saved.some(isIt), unfinished.some(isIt)]).toEqual([false, true]);
  await deleteBackup(await fixture.engine(), id);
  expect(await savedVolumes(await fixture.engine(), t.name)).toEqual([]);

  relay.reopen();
  const away = work(() => {
    if (away.steps.length === 2) relay.shut();
  });
  await expect(removeTopology({ monitor, operation: away }, t.id)).rejects.toBeInstanceOf(Failure);
  expect(await fixture.leftovers(t.id)).not.toEqual([]);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  expect(await fixture.leftovers(t.id)).toEqual([]);
  relay.reopen();
  monitor.dispose();
});

test('an engine that is down is shown as unavailable, and is reconnected automatically when it answers', async () => {
  relay.shut();
  const monitor = relay.monitor();
  monitor.setViewing('test', 'all');
  await expect(monitor.connect()).rejects.toBeInstanceOf(Failure);
  expect(monitor.store.engineStatus.kind).toBe('unavailable');
  relay.reopen();
  for (let i = 0; i < 80 && monitor.store.engineStatus.kind !== 'ready'; i++)
    await new Promise((r) => setTimeout(r, 100));
  expect(monitor.store.engineStatus.kind).toBe('ready');
  monitor.dispose();
});

test('a temporary topology outlives an interruption of its owner’s connection, whatever others clean up', async () => {
  const [own, others] = [relay.monitor(), fixture.monitor].map((monitor) =>
    createHeadlessApplication(monitor, 'a job', '1.1.0'),
  );
  if (!own || !others) throw new Error('no applications');
  const temporary = await createTemporaryTopology(
    own,
    { spec: await fixture.spec('replication', 'redis:8.0'), portRequirements: {} },
    work(),
  );
  const looksAbandoned = async () =>
    (await readRunMarkerContainers(await fixture.engine())).get(temporary.id)?.state === 'disconnected';
  relay.shut();
  await expect.poll(looksAbandoned, { timeout: 30_000 }).toBe(true);
  relay.reopen();
  await expect.poll(looksAbandoned, { timeout: 30_000 }).toBe(false);

  const before = await fixture.leftovers(temporary.id);
  const next = await createTemporaryTopology(
    others,
    { spec: await fixture.spec('replication', 'redis:8.0'), portRequirements: {} },
    work(),
  );
  await next.remove(work());
  expect((await fixture.leftovers(temporary.id)).sort()).toEqual(before.sort());
  await temporary.remove(work());
  expect(await fixture.leftovers(temporary.id)).toEqual([]);
  await own.close();
});
