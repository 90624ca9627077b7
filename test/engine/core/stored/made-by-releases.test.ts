import { expect, onTestFinished, test } from 'vitest';
import type { Memento } from 'vscode';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import type { Backup } from '../../../../src/core/model/backup';
import { assertChecksPassed } from '../../../../src/core/model/checks';
import type { Spec } from '../../../../src/core/model/spec';
import { observedRole } from '../../../../src/core/model/topology';
import { verifyAndDiagnose } from '../../../../src/diagnosis/findings/verify';
import { createHeadlessApplication } from '../../../../src/features';
import { solveStepForLearner } from '../../../../src/learn/exercises/runner/runner';
import { proposeApply } from '../../../../src/topologies/apply/apply';
import { deleteBackups, restoreTopology } from '../../../../src/topologies/backup/backup';
import { restoreBackup as restoreFrom } from '../../../../src/topologies/backup/restore-backup';
import { tearDownTopology } from '../../../../src/topologies/create/create';
import { currentSpecOf } from '../../../../src/topologies/export/current-spec';
import { readTopology } from '../../../../src/topologies/find-topologies';
import { formatTopologyFile } from '../../../../src/topologies/topology-file/topology-file';
import { selectBackup } from '../../../../src/topologies/up/propose-restore';
import { ActivityStorage } from '../../../../src/ui/dashboard/activity-storage';
import { Fixture, work } from '../../../fixtures/fixture';
import { pathOf } from '../../../fixtures/restore-path';
import { forRelease, testRows } from '../../../fixtures/variants';
import { inCurrentWording, makeWith, type Release } from './make-with';

const CHANGES = { maxmemoryMb: 64, extraConfig: ['maxmemory-policy allkeys-lru'] };

testRows<[Release, Partial<Spec> | undefined]>([
  forRelease(['1.0.0', undefined]),
  forRelease(['1.1.0', undefined]),
  forRelease(['1.2.0', CHANGES]),
  forRelease(['1.3.0', CHANGES]),
  forRelease(['1.4.0', CHANGES]),
  forRelease(['1.5.0', CHANGES]),
  forRelease(['1.6.0', CHANGES]),
  forRelease(['1.7.0', CHANGES]),
  forRelease(['1.8.0', CHANGES]),
  ['2.0.0', CHANGES],
])(
  'topologies of all shapes that %s made open with their data, backups and activity, and can be changed',
  async (version, changes) => {
    const fixture = new Fixture();
    const app = createHeadlessApplication(fixture.monitor, 'an updated window', 'next');
    const specs = [
      await fixture.spec('replication', 'redis:8.0', { replicas: 1, auth: 'users', tls: true }),
      await fixture.spec('sentinel', 'redis:8.0', { replicas: 1, auth: 'password' }),
      await fixture.spec('cluster', 'redis:8.0', { replicasPerMaster: 0 }),
    ];
    const isOurs = ({ name }: { name: string }): boolean => specs.some((spec) => spec.name === name);
    const backups = async (): Promise<Backup[]> =>
      (await listBackups(await fixture.engine())).completed.filter(isOurs);
    onTestFinished(async () => {
      await deleteBackups({ monitor: fixture.monitor, operation: work() }, await backups());
      for (const topology of fixture.monitor.store.topologies.filter(isOurs))
        await tearDownTopology(app, topology, work());
      await app.close();
    }, 60_000);

    const { topologies, stored } = await makeWith(version, { specs, changes });
    const memento = { keys: () => [], get: (key: string) => stored[key], update: async () => {} } as Memento;
    const storage = new ActivityStorage(memento, app.activity, fixture.monitor.store, app.log);
    onTestFinished(() => storage.dispose());
    expect(topologies).toHaveLength(3);
    for (const [i, { id, name, nodes, activity }] of topologies.entries()) {
      const topology = await readTopology(app, name);
      // A change drops the fields that a shape does not have, such as the ports that `Fixture` gives to every spec.
      const isKept = ([field]: [string, unknown]) =>
        !changes || field !== 'firstSentinelPort' || topology.shape === 'sentinel';
      const spec = Object.fromEntries(Object.entries({ ...specs[i], ...changes }).filter(isKept));
      expect(topology).toMatchObject({
        id,
        origin: 'created',
        state: 'complete',
        spec,
      });
      expect(topology.nodes.map((node) => node.id)).toEqual(nodes);
      assertChecksPassed((await verifyAndDiagnose(app, topology, true, work())).checks);

      fixture.monitor.setViewing('dashboard', id);
      expect(activity).not.toEqual([]);
      await expect
        .poll(() => app.activity.latestEntries(id, 200), { timeout: 20_000 })
        .toEqual(expect.arrayContaining(inCurrentWording(activity)));

      const masters = topology.nodes.filter((node) => observedRole(node) === 'master');
      const owners = [...masters, ...masters, ...masters].slice(0, 3);
      const onKeys = (command: string): Promise<unknown[]> =>
        Promise.all(owners.map((owner, k) => fixture.run(owner, command, 'bca'.charAt(k))));
      const values = ['value of b', 'value of c', 'value of a'];
      expect(await onKeys('GETDEL')).toEqual(values);
      await restoreTopology(app, selectBackup(await backups(), name), topology, work());
      expect(await onKeys('GET')).toEqual(values);

      await onKeys('DEL');
      const loading = work();
      await restoreFrom(
        { monitor: fixture.monitor, operation: loading },
        selectBackup(await backups(), name),
        id,
        0,
      );
      expect([pathOf(loading), await onKeys('GET')]).toEqual(['snapshots', values]);

      const saved = JSON.parse(formatTopologyFile(currentSpecOf(topology)));
      const edited = { fields: { ...saved, maxmemoryMb: 80 }, omitted: 'default' } as const;
      const { differences } = await (await proposeApply(app, topology, edited, work())).run(work());
      expect(differences).toMatchObject([{ field: 'maxmemoryMb' }]);
      expect((await readTopology(app, name)).spec).toMatchObject(edited.fields);
    }
  },
  300_000,
);

test('an exercise that 1.2.0 began goes on at the same step', { tags: ['release'] }, async () => {
  const fixture = new Fixture();
  const app = createHeadlessApplication(fixture.monitor, 'an updated window', 'next');
  const exerciseSpec = await fixture.spec('replication', 'redis:8.0');
  const read = () => readTopology(app, exerciseSpec.name);
  onTestFinished(async () => {
    await tearDownTopology(app, await read(), work());
    await app.close();
  }, 60_000);

  const { progress } = await makeWith('1.2.0', { specs: [], exerciseSpec });
  expect(progress).toEqual({ shape: 'replication', done: 1 });
  // Today's progress also notes which keys a node has merely copied.
  expect((await read()).exercise).toMatchObject({ shape: 'replication', done: 1 });
  await solveStepForLearner(app, await read(), work());
  expect((await read()).exercise).toMatchObject({ shape: 'replication', done: 2 });
});
