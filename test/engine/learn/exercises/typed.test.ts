import { exec } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterEach, expect, test } from 'vitest';
import type { ClosableApplication } from '../../../../src/core/application';
import { renderMarkdown } from '../../../../src/core/document';
import { myselfEntryOf } from '../../../../src/core/model/cluster-facts';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import type { BuiltInExerciseStepId } from '../../../../src/core/stored/built-in-steps';
import { createHeadlessApplication } from '../../../../src/features';
import { endExercise, specForExercise, startExercise } from '../../../../src/learn/exercises/exercise';
import { SETUP_EXERCISE_BY_SHAPE } from '../../../../src/learn/exercises/plan-of';
import { solveStepForLearner } from '../../../../src/learn/exercises/runner/runner';
import { currentBuiltInStep } from '../../../../src/learn/goals/exercise-steps';
import { findStepShortcomings } from '../../../../src/learn/goals/progress';
import { createExerciseReport, listExerciseAttempts } from '../../../../src/learn/report/report-exercises';
import { withFreePortRanges } from '../../../../src/topologies/create/choose-ports';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { Fixture, pollTopology, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { nextPorts } from '../../../lab/port-blocks';
import { uniqueName } from '../../../lab/run-record';
import { PATIENCE, Typist } from '../console/typist';

let fixture: Fixture;
let app: ClosableApplication;
let me: Typist;

function openWindow(): void {
  fixture = new Fixture();
  app = createHeadlessApplication(fixture.monitor, 'a window', '0');
}

async function begin(shape: TopologyShape, image = 'redis:8.0'): Promise<void> {
  openWindow();
  const spec = {
    ...specForExercise(SETUP_EXERCISE_BY_SHAPE[shape], uniqueName('t-learn'), image),
    ...nextPorts(),
  };
  me = new Typist(
    app,
    await startExercise(app, await withFreePortRanges(await fixture.engine(), spec), work()),
  );
  await pollTopology(fixture.monitor, me.id);
}

afterEach(async () => {
  me.session.close();
  await app.engineSessions.main.flush();
  await removeTopologyResources(await fixture.engine(), me.id);
  expect(await fixture.leftovers(me.id)).toEqual([]);
  await app.close();
});

const reach = (step: BuiltInExerciseStepId): Promise<boolean> =>
  fixture.see(me.id, step, 60_000, (now) => currentBuiltInStep(now) === step);
const doStep = (): Promise<void> => solveStepForLearner(app, fixture.get(me.id), work());

async function reportInNewWindow(): Promise<string> {
  await app.close();
  openWindow();
  await pollTopology(fixture.monitor, me.id);
  const own = (await listExerciseAttempts(app)).filter(({ topology }) => topology.id === me.id);
  return renderMarkdown(await createExerciseReport(app, own, work()), (words) => render(words));
}

testRows([['redis:8.0'], forRelease(['valkey/valkey:9.1'])])(
  'mistakes in a cluster are explained, and the advice works: %s',
  async (image) => {
    await begin('cluster', image);
    const idOf = (index: number): string => `${myselfEntryOf(me.node(index))?.id}`;
    await me.followAdvice(1, `cluster replicate ${idOf(0)}`, 'Connect them with CLUSTER MEET');
    await me.followAdvice(
      0,
      `cluster meet ${me.node(2).container?.ip} 6379`,
      `listens on port ${me.node(2).port}, not 6379`,
    );
    await me.followAdvice(0, `cluster meet ${me.address(3).replace(' ', ':')}`, 'as two arguments');
    await doStep();
    await me.followAdvice(1, `replicaof ${me.address(0)}`, 'CLUSTER REPLICATE with the master’s node id');
    await me.followAdvice(3, `cluster replicate ${me.node(2).name}`, 'CLUSTER MYID');
    await doStep();
    expect((await me.type(0, 'set a 1')).says).toContain('only 0 of 16384 slots');
    await me.followAdvice(0, 'addslots {0..5459}', 'Only a shell');
    await me.followAdvice(1, 'cluster addslotsrange 5460 5460', 'is a replica, and only masters serve slots');
    expect((await me.type(0, 'cluster addslots 5460')).reply).toEqual(['OK']);
    await me.followAdvice(2, 'cluster addslots 5461 10922', 'only the two slots');
    await me.followAdvice(4, 'cluster addslots 10923-16383', 'Usage: CLUSTER ADDSLOTSRANGE start end');
    await reach('spread');
    const stops = [
      [0, 'redirected'],
      [4, 'stored'],
      [5, 'copied'],
    ] as const;
    expect((await me.type(0, 'set a 1')).path).toEqual({
      key: 'a',
      slot: 15495,
      stops: stops.map(([i, seen]) => ({ node: me.node(i).name, seen })),
    });
    expect(await me.type(0, 'get a')).toMatchObject({ path: undefined, says: '' });
    expect((await me.type(0, 'keys *')).says).toContain(`${me.node(4).name} has 1 more key.`);
    await me.followAdvice(0, 'mset a 1 b 2', 'different slots (15495, 3300)');
    await me.type(0, 'multi');
    expect((await me.type(0, 'del a')).says).toContain(`which belongs to ${me.node(4).name}`);
    await me.type(0, 'discard');
    await me.type(2, `cluster setslot 15495 importing ${idOf(4)}`);
    await me.type(4, `cluster setslot 15495 migrating ${idOf(2)}`);
    expect(await me.type(0, 'set {a}new 1')).toMatchObject({
      state: 'done',
      says: expect.stringMatching(/^ASK/),
    });
    expect((await me.type(0, 'get a')).reply.at(-1)).toBe('"1"');
  },
);

test('the Sentinel exercise names only culprits, and its report outlasts the window and the exercise', {
  tags: ['release'],
  timeout: 240_000,
}, async () => {
  await begin('sentinel');
  const toChange = (step: BuiltInExerciseStepId): string[] =>
    findStepShortcomings(step, fixture.get(me.id)).flatMap(
      ({ message: what }) => render(what).match(/sentinel-\d/g) ?? [],
    );
  await me.followAdvice(1, `slaveof ${me.node(0).container?.ip} 1`, 'Despite the OK');
  await me.followAdvice(2, `slaveof ${me.address(1)}`, 'itself a replica');
  await reach('monitor');
  await app.engineSessions.main.flush();
  await me.type(0, 'info keyspace');
  await me.followAdvice(0, `sentinel monitor mymaster ${me.address(0)} 2`, 'Only sentinels');
  await me.followAdvice(4, `sentinel monitor mymaster ${me.address(1)} 2`, 'which is a replica');
  expect(toChange('monitor')).toEqual(['sentinel-3']);
  const { says } = await me.type(5, `sentinel monitor mymaster ${me.address(0)} 4`);
  expect(says).toBe('sentinel-3 has a quorum of 4, which 3 sentinels can never reach.');
  expect(toChange('monitor')).toEqual(['sentinel-3']);
  await me.followAdvice(5, 'sentinel set master quorum 2', 'monitors its master under the name “mymaster”');
  await reach('timeouts');
  const shorten = 'sentinel set mymaster down-after-milliseconds 5000 failover-timeout 5000';
  await me.type(3, shorten);
  expect(await me.type(0, 'shutdown')).toMatchObject({ state: 'done' });
  await pollTopology(fixture.monitor, me.id);
  expect(toChange('timeouts')).toEqual(['sentinel-2', 'sentinel-3']);
  for (const i of [4, 5]) await me.type(i, shorten);
  await reach('rejoin');
  await doStep();
  await endExercise(app, fixture.get(me.id));

  const report = await reportInNewWindow();
  mkdirSync('test-results', { recursive: true });
  writeFileSync('test-results/sentinel-report.md', report);
  expect(report).toContain('Steps done: 5 of 6. The “Do It for Me” button was used in step 5.');
  expect(report).toContain('sentinel-3> sentinel set master quorum 2\n    (error) ERR No such master');
  expect(report).toMatch(
    /Name: .*Steps done.*\| Container \|.*1\.3 Steps.*Check passed.*<details>.*Despite the OK.*1\.5 Result.*└── /s,
  );
  expect(report).toMatch(/# Step 1.*info keyspace.*# Step 2/s);
  expect(report).toMatch(
    /5\. Bring the old master back \(the “Do It for Me” button was used\).*docker start.*not done/s,
  );
  expect(report.match(/^Check passed:/gm)).toHaveLength(5);
});

test('two windows that type at once lose no command', async () => {
  await begin('replication');
  const other = createHeadlessApplication(new Fixture().monitor, 'another window', '0');
  await pollTopology(other.monitor, me.id);
  const you = new Typist(other, me.id);
  for (let i = 0; i < 10; i++) await Promise.all([me, you].map((one) => one.type(0, `ECHO ${i}`)));
  you.session.close();
  await other.close();
  expect((await reportInNewWindow()).match(/> ECHO/g)).toHaveLength(20);
});

test.for(['sentinel', 'cluster'] as const)(
  'the report’s docker lines create the same servers: %s',
  { tags: ['docker', 'release'] },
  async (shape) => {
    await begin(shape);
    const shell = async (line: string): Promise<string> => (await promisify(exec)(line)).stdout;
    const { name, nodes } = fixture.get(me.id);
    const lines = (await reportInNewWindow()).match(/docker (network|run) .*/g) ?? [];
    const names = nodes.map((node) => requireContainer(node).name);
    await removeTopologyResources(await fixture.engine(), me.id);
    try {
      for (const line of lines) await shell(line);
      for (const { container, port, intendedRole: intended } of nodes) {
        const mode = shape === 'cluster' || intended === 'sentinel' ? shape : 'standalone';
        const ask = `docker exec ${names[0]} redis-cli -h ${container?.ip} -p ${port} INFO server`;
        await expect.poll(() => shell(ask), PATIENCE).toContain(`redis_mode:${mode}`);
      }
    } finally {
      await shell(`docker rm -fv ${names.join(' ')}`);
      await shell(`docker network rm -f ${name}`);
    }
  },
);
