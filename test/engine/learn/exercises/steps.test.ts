import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import type { ClosableApplication } from '../../../../src/core/application';
import { renderMarkdown } from '../../../../src/core/document';
import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { seriousFindings } from '../../../../src/core/model/health/topology-health';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { masterOf, observedRole } from '../../../../src/core/model/topology';
import { BUILT_IN_EXERCISE_STEPS } from '../../../../src/core/stored/built-in-steps';
import { diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { verifyAndDiagnose } from '../../../../src/diagnosis/findings/verify';
import { repairTopology } from '../../../../src/diagnosis/repair/repair';
import { createHeadlessApplication } from '../../../../src/features';
import { endExercise, specForExercise, startExercise } from '../../../../src/learn/exercises/exercise';
import { SETUP_EXERCISE_BY_SHAPE } from '../../../../src/learn/exercises/plan-of';
import { solveStepForLearner } from '../../../../src/learn/exercises/runner/runner';
import { currentBuiltInStep } from '../../../../src/learn/goals/exercise-steps';
import { createExerciseReport, listExerciseAttempts } from '../../../../src/learn/report/report-exercises';
import { withFreePortRanges } from '../../../../src/topologies/create/choose-ports';
import { runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { cli } from '../../../fixtures/command-line';
import { Fixture, node, pollTopology, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { ensureImages } from '../../../lab/images';
import { nextPorts } from '../../../lab/port-blocks';
import { run } from '../../../lab/run';
import { uniqueName } from '../../../lab/run-record';

let fixture: Fixture;
let app: ClosableApplication;
let id: string;

function openWindow(): void {
  fixture = new Fixture();
  app = createHeadlessApplication(fixture.monitor, 'a window', '1.0.0');
}

async function reopenWindow(): Promise<void> {
  await app.close();
  openWindow();
  await pollTopology(fixture.monitor, id);
}

beforeEach(openWindow);
afterEach(async () => {
  await reopenWindow();
  await removeTopologyResources(await fixture.engine(), id);
  expect(await fixture.leftovers(id)).toEqual([]);
  await app.close();
});

async function begin(shape: TopologyShape, image = 'redis:8.8'): Promise<void> {
  const spec = {
    ...specForExercise(SETUP_EXERCISE_BY_SHAPE[shape], uniqueName('t-learn'), image),
    ...nextPorts(),
  };
  id = await startExercise(app, await withFreePortRanges(await fixture.engine(), spec), work());
  await pollTopology(fixture.monitor, id);
}

const at = (index: number): NodeSnapshot => node(fixture.get(id), (one) => one.index === index);
const address = (index: number): string => `${at(index).container?.ip} ${at(index).port}`;
const type = (index: number, line: string): Promise<unknown> => fixture.run(at(index), ...line.split(' '));
const doStep = (acceptLoss = false): Promise<void> =>
  solveStepForLearner(app, fixture.get(id), { ...work(), acceptLoss });

/** The health level, followed by the problems. */
async function verdict(): Promise<string[]> {
  await pollTopology(fixture.monitor, id);
  const { health, findings } = await diagnoseTopology(app, id);
  return [health.level, ...seriousFindings(findings).map(({ what }) => render(what))];
}

testRows<[TopologyShape, string]>([
  forRelease(['replication', 'redis:8.6']),
  forRelease(['sentinel', 'redis:8.6']),
  forRelease(['cluster', 'redis:7.0']),
  ['cluster', 'redis:8.12'],
  forRelease(['cluster', 'valkey/valkey:9.1']),
])(
  'Do It for Me builds a working %s topology on %s, with a new window for each step',
  async (shape, image) => {
    await ensureImages([image], () => {});
    await begin(shape, image);
    for (const step of BUILT_IN_EXERCISE_STEPS[shape]) {
      expect(currentBuiltInStep(fixture.get(id))).toBe(step);
      // The stopped master is worth a warning.
      await expect.poll(verdict, { message: step }).toEqual([step === 'rejoin' ? 'warning' : 'pending']);
      await doStep();
      await reopenWindow();
    }
    await expect.poll(verdict).toEqual(['ok']);
    const { checks } = await verifyAndDiagnose(app, fixture.get(id), true, work());
    expect(checks.filter(({ outcome }) => outcome === 'failed')).toEqual([]);
    expect(observedRole(at(0))).toBe(shape === 'sentinel' ? 'replica' : 'master');
    await expect(doStep()).rejects.toThrow('has no exercise step left');
  },
);

test('the docker run lines of a report start cluster nodes that protect their bus', {
  tags: ['docker', 'release'],
}, async () => {
  await ensureImages(['redis:8.12'], () => {});
  await begin('cluster', 'redis:8.12');
  const { name } = fixture.get(id);
  const own = (await listExerciseAttempts(app)).filter(({ topology }) => topology.id === id);
  const report = renderMarkdown(await createExerciseReport(app, own, work()), (words) => render(words));
  await removeTopologyResources(await fixture.engine(), id);
  const [network = '', first = ''] = report.match(/docker (network create|run) .*/g) ?? [];
  const container = /--name (\S+)/.exec(first)?.[1] ?? '';
  const sh = (line: string) => run('sh', ['-c', line], { timeoutMs: 60_000 });
  onTestFinished(async () => void (await sh(`docker rm -fv ${container}; docker network rm ${name}`)));
  await sh(`${network} && ${first}`);
  const info = () =>
    sh(`docker exec ${container} redis-cli -p ${/--port (\d+)/.exec(first)?.[1]} CLUSTER INFO`);
  await expect.poll(info).toContain('cluster_known_nodes:1');
});

test('status names the step without calling it healthy, until the exercise is ended', {
  tags: ['release'],
}, async () => {
  await begin('replication');
  const during = await cli('status', fixture.get(id).name);
  expect(during.code).toBe(1);
  expect(during.stdout).toContain('Exercise, step 1 of 3');
  expect(during.stdout).not.toContain('claim to be master');
  await endExercise(app, fixture.get(id));
  expect((await cli('status', fixture.get(id).name)).stdout).toContain('3 nodes claim to be master');
});

test('Do It for Me keeps the learner’s master, and asks before it discards keys', {
  tags: ['core'],
}, async () => {
  await begin('replication');
  await type(0, 'SET mine 1');
  await type(1, `REPLICAOF ${address(2)}`);
  await fixture.see(id, 'the first tick', 20_000, (now) => currentBuiltInStep(now) === 'secondReplica');
  await expect(doStep()).rejects.toThrow(LossNotAcceptedFailure);
  expect(await type(0, 'GET mine')).toBe('1');
  await doStep(true);
  expect(masterOf(at(0), fixture.get(id))?.index).toBe(2);
});

test('an exercise can be finished after a restart has undone its first steps', {
  tags: ['release'],
}, async () => {
  await begin('replication');
  await doStep();
  await doStep();
  const topology = fixture.get(id);
  await runNodeAction(
    app,
    'stop',
    topology.nodes.map((node) => ({ node, topology })),
    work(),
  );
  await reopenWindow();
  expect(currentBuiltInStep(fixture.get(id))).toBe('write');
  await doStep();
  expect(await type(2, 'GET greeting')).toBe('hello');
});

test('a loopback address is explained, and its repair ticks the step', { tags: ['release'] }, async () => {
  await begin('replication');
  await type(1, `REPLICAOF 127.0.0.1 ${at(0).port}`);
  expect(await verdict()).toEqual(['error', expect.stringContaining('replicates from the loopback address')]);
  expect((await repairTopology(app, id, {}, work())).isResolved).toBe(true);
  expect(currentBuiltInStep(fixture.get(id))).toBe('secondReplica');
});

test('Do It for Me corrects a mistyped name, a wrong master and an impossible quorum', {
  tags: ['release'],
}, async () => {
  await begin('sentinel');
  await doStep();
  await type(3, `SENTINEL MONITOR mymastr ${address(0)} 2`);
  expect(await verdict()).toEqual([
    'error',
    'sentinel-1 monitors the master under the name “mymastr” instead of “mymaster”',
  ]);
  await type(4, `SENTINEL MONITOR mymaster ${address(1)} 2`);
  await type(5, `SENTINEL MONITOR mymaster ${address(0)} 5`);
  await doStep();
  expect(currentBuiltInStep(fixture.get(id))).toBe('timeouts');
  expect(await verdict()).toEqual(['pending']);
});

test('slots may come before replicas, and a gap is a mistake only once every master has slots', {
  tags: ['release'],
}, async () => {
  await begin('cluster');
  await doStep();
  await type(5, 'CLUSTER ADDSLOTSRANGE 0 5000');
  await doStep();
  await type(0, 'CLUSTER ADDSLOTSRANGE 5461 10922');
  await expect.poll(verdict).toEqual(['pending']);
  await type(2, 'CLUSTER ADDSLOTSRANGE 10923 16383');
  await expect.poll(verdict).toEqual(['error', '460 slots are unassigned: 5001–5460']);
  await doStep();
  expect(claimedSlotsOf(at(5))).toEqual([[0, 5460]]);
});

test('after REPLICAOF NO ONE on the only replica, the finding has the command, and a repair unless keys would be lost', {
  tags: ['release'],
}, async () => {
  ({ id } = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 })));
  await type(0, 'SET shared 1');
  await type(0, 'WAIT 1 1000');
  await type(1, 'REPLICAOF NO ONE');
  await pollTopology(fixture.monitor, id);
  const { findings } = await diagnoseTopology(app, id);
  expect(seriousFindings(findings).map(({ why }) => render(why))).toEqual([
    expect.stringContaining(`“REPLICAOF ${address(0)}” on ${at(1).name}`),
  ]);
  expect((await repairTopology(app, id, {}, work())).isResolved).toBe(true);

  await type(1, 'REPLICAOF NO ONE');
  await type(1, 'SET shared 2');
  await pollTopology(fixture.monitor, id);
  expect((await diagnoseTopology(app, id)).findings[0]).toMatchObject({
    rule: 'two-masters',
    remedy: { kind: 'advice' },
  });
});
