// @module-tag docker
// What 2.0.0 was the first release to store: exercises with questions, partitions, losses, and the backup of one shard.
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { renderMarkdown } from '../../../../src/core/document';
import type { Backup } from '../../../../src/core/model/backup';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { exerciseNotesOfKind } from '../../../../src/core/stored/exercise-progress';
import { createHeadlessApplication } from '../../../../src/features';
import { solveStepForLearner } from '../../../../src/learn/exercises/runner/runner';
import { createExerciseReport, listExerciseAttempts } from '../../../../src/learn/report/report-exercises';
import { deleteBackups } from '../../../../src/topologies/backup/backup';
import { readTopology } from '../../../../src/topologies/find-topologies';
import { cli, succeed } from '../../../fixtures/command-line';
import { Fixture, quickFailover, work } from '../../../fixtures/fixture';
import { headOf } from '../../../fixtures/shards';
import { forRelease, testRows } from '../../../fixtures/variants';
import { inCurrentWording, makeWith } from './make-with';

vi.setConfig({ testTimeout: 180_000 });

const fixture = new Fixture();
const app = createHeadlessApplication(fixture.monitor, 'an updated window', 'next');
afterAll(() => app.close());

const backupsOf = async (name: string): Promise<Backup[]> =>
  (await listBackups(await fixture.engine())).completed.filter(({ topology }) => topology.name === name);

async function newSpec(shape: TopologyShape, changes: Partial<Spec>): Promise<Spec> {
  const spec = await fixture.spec(shape, 'redis:8.0', changes);
  onTestFinished(async () => {
    await cli('down', spec.name);
    await deleteBackups({ monitor: fixture.monitor, operation: work() }, await backupsOf(spec.name));
  }, 60_000);
  return spec;
}

/** The release creates a topology, and cuts off the master of the key `b`, which then accepts three writes. */
async function makeSplit(act: 'partition' | 'splitBrain', shape: TopologyShape, changes: Partial<Spec>) {
  const spec = await newSpec(shape, changes);
  const { name } = spec;
  await makeWith('2.0.0', { specs: [spec] });
  await succeed('remove-backup', name);
  const topology = await readTopology(app, name);
  const master = headOf(topology);
  const { activity = [] } = await makeWith('2.0.0', { specs: [], act: [act, name, master.id] });
  return { id: topology.id, name, master, activity };
}

const keysIn = ({ shards }: Backup) => shards.map(({ node, keys }) => ({ node, keys }));

test('an exercise with questions goes on at the same step, and its answers and help are in the report', async () => {
  const exerciseSpec = await newSpec('replication', { replicas: 1 });
  const { progress } = await makeWith('2.0.0', { specs: [], exerciseSpec, course: 'lost-write' });
  const topology = await readTopology(app, exerciseSpec.name);
  expect(topology.exercise).toMatchObject({ done: 1, notes: inCurrentWording(progress?.notes ?? []) });
  const { exercise = {} } = topology;
  expect(exerciseNotesOfKind(exercise, 'answer').map(({ choice }) => choice)).toEqual([1, 3]);
  expect(exerciseNotesOfKind(exercise, 'help').map(({ help }) => help)).toEqual(['doItForMe', 'hint']);

  await solveStepForLearner(app, topology, work());
  expect((await readTopology(app, topology.name)).exercise?.done).toBe(2);
  const own = (await listExerciseAttempts(app)).filter((one) => one.topology.id === topology.id);
  const report = renderMarkdown(await createExerciseReport(app, own, work()), (words) => render(words));
  expect(report).toContain('The master refuses it, since no replica is connected');
  expect(report).toContain('SET order:2');
});

// With `containers`, the cut consists of routes. With `host`, the node stops listening on 127.0.0.1.
testRows<[TopologyShape, 'containers' | 'host', Partial<Spec>]>([
  ['sentinel', 'containers', { replicas: 1, ...quickFailover(2000) }],
  forRelease(['cluster', 'host', { nodeTimeoutMs: 5000 }]),
])(
  'a partition that was left cut (%s, clients: %s) is shown, and healed with a backup of the old master',
  async (shape, clients, changes) => {
    const { name, master } = await makeSplit('partition', shape, { clients, ...changes });
    const keys = await fixture.run(master, 'DBSIZE');
    const { partition } = JSON.parse((await cli('status', name, '--json')).stdout);
    expect(partition.sides[0].nodeIds).toEqual([master.id]);

    expect(JSON.parse(await succeed('heal', name, '--json')).nodes).toEqual([master.name]);
    expect((await backupsOf(name)).map(keysIn)).toEqual([[{ node: master.name, keys }]]);
    expect((await readTopology(app, name)).partition).toBeUndefined();
    expect(await succeed('cli', name, 'SET', 'b', 'newer')).toBe('OK\n');
    await expect
      .poll(() => fixture.run(master, 'INFO', 'replication'), { timeout: 30_000 })
      .toMatch(/link_status:up/);
  },
);

test('after a split brain in a cluster, the loss is in the activity once, and the backup of its shard opens', async () => {
  const { id, name, master, activity } = await makeSplit('splitBrain', 'cluster', { nodeTimeoutMs: 5000 });
  const [backup, ...others] = await backupsOf(name);
  expect([backup && keysIn(backup), others]).toEqual([[{ node: master.name, keys: 4 }], []]);

  const losses = activity.filter(({ loss }) => loss);
  expect(losses.map(({ what }) => render(what))).toEqual([expect.stringContaining(`${backup?.name}`)]);
  await cli('status', name);
  fixture.monitor.setViewing('dashboard', id);
  await expect
    .poll(() => app.activity.latestEntries(id, 200).filter(({ loss }) => loss), { timeout: 20_000 })
    .toMatchObject(inCurrentWording(losses));

  // Whether or not it may be restored, the keys of the other shards must stay.
  await cli('restore', name, backup?.id ?? '', '--yes');
  for (const key of ['a', 'b', 'c']) expect(await succeed('cli', name, 'GET', key)).toBe(`value of ${key}\n`);
});
