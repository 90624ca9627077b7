import { spawn } from 'node:child_process';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createBackup, restoreBackup } from '../../../src/app/backup/backup';
import { createTopology } from '../../../src/app/create/create';
import { startExercise } from '../../../src/app/exercise/exercise';
import { failOver } from '../../../src/app/failover/failover';
import { actOnNodes, type NodeActionName } from '../../../src/app/lifecycle/node-actions';
import { moveSlots } from '../../../src/app/migration/migration';
import { proposeReshard } from '../../../src/app/proposals/reshard';
import { proposeNodeRemovals } from '../../../src/app/proposals/scaling';
import { existing } from '../../../src/domain/failure';
import type { NodeSnapshot } from '../../../src/domain/snapshot';
import type { Shape } from '../../../src/domain/spec';
import { observedRole, ownSlots } from '../../../src/domain/topology';
import { discardBackup } from '../../../src/operations/backup/create-backup';
import { AppFixture } from '../../fixtures/app-fixture';
import { node, work } from '../../fixtures/fixture';
import { describeRows, forRelease } from '../../fixtures/variants';
import { type Recording, recordViews } from './recorded-views';

vi.mock('vscode', () => import('../../fixtures/offline/fake-vscode'));

const lab = new AppFixture();
const { app } = lab;
const VIEWS = ['tree', 'status bar', 'header'] as const;

async function prepare(shape: Shape, busyLoops: number) {
  for (let i = 0; i < busyLoops; i++) {
    const loop = spawn(process.execPath, [
      '-e',
      'for (const parent = process.ppid; ; ) process.kill(parent, 0);',
    ]);
    onTestFinished(() => void loop.kill());
  }
  const spec = await lab.spec(shape, 'redis:8.0');
  const views = await recordViews(app, spec.name);
  onTestFinished(() => views.stop());
  return { spec, views };
}

const act = (name: NodeActionName, id: string, nodes: readonly NodeSnapshot[] = lab.get(id).nodes) =>
  actOnNodes(
    app,
    name,
    nodes.map((one) => ({ node: one, topology: lab.get(id) })),
    work(),
  );

/** Until the servers have settled, each view has named the operation, and none has raised an alarm. */
async function expectCalm(views: Recording, id: string, doing: string): Promise<string[]> {
  await lab.see(id, `settled after "${doing}"`, 60_000, ({ activities }) => !activities);
  const shown = views.take();
  expect
    .soft(
      shown.filter(({ isAlarm }) => isAlarm).map(({ view, words }) => `${view}: ${words}`),
      doing,
    )
    .toEqual([]);
  const naming = VIEWS.filter((one) =>
    shown.some(({ view, words }) => view === one && words.includes(doing)),
  );
  expect.soft(naming, doing).toEqual(VIEWS);
  return shown.map(({ words }) => words);
}

describeRows<[Shape, number]>([
  ['replication', 0],
  ['sentinel', 0],
  ['cluster', 0],
  forRelease(['replication', 6]),
  forRelease(['sentinel', 6]),
  forRelease(['cluster', 6]),
])('%s beside %d busy loops', (shape, busyLoops) => {
  test('no view raises an alarm during an ordinary operation, but all do for a node that is killed in one', async () => {
    const { spec, views } = await prepare(shape, busyLoops);
    const id = await createTopology(app, spec, undefined, work());
    lab.adopt(id);
    await expectCalm(views, id, 'Being created');
    const calmly = async (doing: string, operation: Promise<unknown>): Promise<void> => {
      await operation;
      await expectCalm(views, id, doing);
    };
    const original = lab.get(id).nodes.map((one) => one.id);
    const added = (role: string) =>
      node(lab.get(id), (one) => !original.includes(one.id) && observedRole(one) === role);
    const replica = () => node(lab.get(id), (one) => observedRole(one) === 'replica');
    const firstMaster =
      shape === 'cluster' ? node(lab.get(id), (one) => ownSlots(one)[0]?.[0] === 0) : lab.master(id);
    await lab.run(firstMaster, 'SET', 'b', 'in slot 3300');

    await calmly('Adding', lab.add(id, { kind: 'replica', of: firstMaster.id }));
    await calmly('Removing', lab.remove(id, added('replica').id));
    if (shape === 'cluster') {
      await calmly('Adding', lab.add(id, { kind: 'shard', replicas: 1 }));
      const move = { from: firstMaster.id, to: added('master').id, slots: [[3200, 3400]] } as const;
      await calmly('Moving', moveSlots(app, lab.get(id), [move], undefined, work()));
      await calmly('Moving', proposeReshard(app, lab.get(id), { how: 'rebalance' }).run(work()));
      await calmly(
        'Removing',
        existing(proposeNodeRemovals(app, lab.get(id), added('master').name, 'together')[0]).run(work()),
      );
    }
    await calmly('Failover', failOver(app, lab.get(id), replica().id, work()));
    await calmly('Restarting', act('restart', id, [replica(), lab.master(id)]));
    await calmly('Backing up', createBackup(app, lab.get(id), spec.name, work()));
    await lab.monitor.relist();
    const backup = existing(lab.monitor.store.saved.find(({ name }) => name === spec.name));
    onTestFinished(async () => discardBackup(lab.monitor, await lab.engine(), backup));
    await calmly('Restoring', restoreBackup(app, backup, lab.get(id), work()));
    await calmly('Stopping', act('stop', id));
    await calmly('Starting', act('start', id));

    // The restart is held at its first step that cannot be undone, so the node dies while it is being worked on.
    const victim = replica();
    const isHeld = Promise.withResolvers<void>();
    const goOn = Promise.withResolvers<void>();
    const proveLock = (): Promise<void> => {
      isHeld.resolve();
      return goOn.promise;
    };
    const restart = actOnNodes(app, 'restart', [{ node: victim, topology: lab.get(id) }], {
      ...work(),
      proveLock,
    });
    await isHeld.promise;
    await act('kill', id, [victim]);
    await lab.see(id, 'the exit', 30_000, ({ nodes }) =>
      nodes.some(({ answer }) => answer.kind === 'notRunning'),
    );
    const alarms = views.now().filter(({ isAlarm, words }) => isAlarm && words.includes(victim.name));
    const during = lab.get(id).activities;
    goOn.resolve();
    await restart;
    expect(during).toMatchObject([{ effects: { stops: [victim.id] } }]);
    expect(alarms.map(({ view }) => view)).toEqual(expect.arrayContaining([...VIEWS]));
  }, 600_000);

  test('a new exercise is starting, and its nodes are not drawn in pairs', async () => {
    const { spec, views } = await prepare(shape, busyLoops);
    const id = await startExercise(app, spec, work());
    lab.adopt(id);
    expect(await expectCalm(views, id, 'Starting')).not.toContain('shard of 2');
  });
});
