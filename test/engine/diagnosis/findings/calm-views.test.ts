import { spawn } from 'node:child_process';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { observedRole } from '../../../../src/core/model/topology';
import { timeLimits } from '../../../../src/core/time-limits';
import { startExercise } from '../../../../src/learn/exercises/exercise';
import { setUpTopology } from '../../../../src/topologies/create/create';
import { type NodeActionName, runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import { clientFor } from '../../../bench/failover/clients';
import { Writer } from '../../../bench/failover/writer';
import { AppFixture } from '../../../fixtures/app-fixture';
import { start } from '../../../fixtures/command-line';
import { node, work } from '../../../fixtures/fixture';
import { describeRows, forRelease, testRows } from '../../../fixtures/variants';
import { commandLine, ordinaryOperations, thisWindow } from './ordinary-operations';
import { type Recording, recordViews } from './recorded-views';

vi.mock('vscode', () => import('../../../fixtures/offline/fake-vscode'));

const lab = new AppFixture();
const { app } = lab;
const VIEWS = ['tree', 'status bar', 'header'] as const;

async function prepare(shape: TopologyShape, busyLoops: number) {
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
  runNodeAction(
    app,
    name,
    nodes.map((one) => ({ node: one, topology: lab.get(id) })),
    work(),
  );

/** Until the servers have settled, each view has named the operation, and none has raised an alarm. */
async function expectCalm(views: Recording, id: string, doing: string): Promise<string[]> {
  await lab.see(id, `settled after "${doing}"`, 60_000, ({ runningOperations }) => !runningOperations);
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

async function create(shape: TopologyShape, busyLoops = 0) {
  const { spec, views } = await prepare(shape, busyLoops);
  const id = await setUpTopology(app, spec, undefined, work());
  lab.adopt(id);
  await expectCalm(views, id, 'Being created');
  return { id, views };
}

const replicaOf = (id: string): NodeSnapshot => node(lab.get(id), (one) => observedRole(one) === 'replica');

/** The tree raises the alarm in the topology's row, and says in the node's own row that it is stopped. */
function alarmsAbout(views: Recording, { name }: NodeSnapshot): string[] {
  const shown = views.now();
  const hasStoppedRow = shown.some(
    ({ view, words }) => view === 'tree' && words.startsWith(`${name}, stopped`),
  );
  return shown.flatMap(({ view, isAlarm, words }) =>
    isAlarm && (view === 'tree' ? hasStoppedRow : words.includes(name)) ? [view] : [],
  );
}

const OPERATORS = { 'this window': thisWindow, 'the command line': commandLine };

type Row = [
  TopologyShape,
  keyof typeof OPERATORS,
  'once' | 'twice',
  'quiet' | 'writing' | 'writing on a busy machine',
];

testRows<Row>([
  ['replication', 'the command line', 'once', 'quiet'],
  ['sentinel', 'this window', 'once', 'quiet'],
  ['cluster', 'this window', 'once', 'quiet'],
  ...(['replication', 'sentinel', 'cluster'] as const).flatMap((shape) => [
    forRelease<Row>([shape, 'this window', 'twice', 'quiet']),
    forRelease<Row>([shape, 'this window', 'twice', 'writing on a busy machine']),
    forRelease<Row>([shape, 'the command line', 'twice', 'quiet']),
    forRelease<Row>([shape, 'the command line', 'twice', 'writing']),
  ]),
])(
  '%s: no view raises an alarm while %s runs each ordinary operation %s, with clients %s',
  async (shape, operator, times, clients) => {
    const { id, views } = await create(shape, clients === 'writing on a busy machine' ? 6 : 0);
    for (const [doing, run] of ordinaryOperations(lab, id, OPERATORS[operator](lab, id))) {
      const writer = clients !== 'quiet' && new Writer(clientFor(lab.get(id), undefined), 'w');
      if (writer) await writer.start();
      try {
        await run(0);
        if (times === 'twice') await run(1);
        await expectCalm(views, id, doing);
      } finally {
        if (writer) await writer.stop();
      }
    }
  },
  900_000,
);

test('an operation of another process explains no node that is killed, and nothing once that process has died', async () => {
  const { id, views } = await create('replication');
  const victim = replicaOf(id);
  const restart = start('restart', id, victim.name);
  onTestFinished(() => void restart.child.kill('SIGKILL'));
  const isHeld = Promise.withResolvers<void>();
  const hold = lab.monitor.store.subscribe(() => {
    if (!lab.get(id).runningOperations) return;
    restart.child.kill('SIGSTOP');
    isHeld.resolve();
  });
  await Promise.race([isHeld.promise, restart.ended]);
  hold();
  expect(lab.get(id).runningOperations).toMatchObject([{ effects: { stops: [victim.id] } }]);
  await act('kill', id, [victim]);
  await lab.see(id, 'the exit', 30_000, ({ nodes }) =>
    nodes.some(({ pollResult }) => pollResult.kind === 'notRunning'),
  );
  expect(alarmsAbout(views, victim)).toEqual(expect.arrayContaining([...VIEWS]));

  restart.child.kill('SIGKILL');
  await restart.ended;
  // Its lease has to lapse first. After a success, the explanation would last 20 seconds longer.
  await lab.see(
    id,
    'the end of the explanation',
    timeLimits.lease + 4000,
    ({ runningOperations }) => !runningOperations,
  );
});

describeRows<[TopologyShape, number]>([
  ['replication', 0],
  ['sentinel', 0],
  ['cluster', 0],
  forRelease(['replication', 6]),
  forRelease(['sentinel', 6]),
  forRelease(['cluster', 6]),
])('%s beside %d busy loops', (shape, busyLoops) => {
  test('all views raise an alarm for a node that is killed during an operation', async () => {
    const { id, views } = await create(shape, busyLoops);
    // The restart is held at its first step that cannot be undone, so the node dies while it is being worked on.
    const victim = replicaOf(id);
    const isHeld = Promise.withResolvers<void>();
    const goOn = Promise.withResolvers<void>();
    const assertLockHeld = (): Promise<void> => {
      isHeld.resolve();
      return goOn.promise;
    };
    const restart = runNodeAction(app, 'restart', [{ node: victim, topology: lab.get(id) }], {
      ...work(),
      assertLockHeld,
    });
    await isHeld.promise;
    await act('kill', id, [victim]);
    await lab.see(id, 'the exit', 30_000, ({ nodes }) =>
      nodes.some(({ pollResult }) => pollResult.kind === 'notRunning'),
    );
    const alarms = alarmsAbout(views, victim);
    const during = lab.get(id).runningOperations;
    goOn.resolve();
    await restart;
    expect(during).toMatchObject([{ effects: { stops: [victim.id] } }]);
    expect(alarms).toEqual(expect.arrayContaining([...VIEWS]));
  });

  test('a new exercise is shown as starting, and its unconnected nodes are not drawn as shards', async () => {
    const { spec, views } = await prepare(shape, busyLoops);
    const id = await startExercise(app, spec, work());
    lab.adopt(id);
    expect(await expectCalm(views, id, 'Starting')).not.toContain('shard of 2');
  });
});
