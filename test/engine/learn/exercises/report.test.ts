import { mkdirSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ClosableApplication } from '../../../../src/core/application';
import { renderMarkdown } from '../../../../src/core/document';
import { myselfEntryOf } from '../../../../src/core/model/cluster-facts';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { render, type Text } from '../../../../src/core/model/text';
import { keyCountOf, observedRole } from '../../../../src/core/model/topology';
import type { BuiltInExerciseStepId } from '../../../../src/core/stored/built-in-steps';
import { createHeadlessApplication } from '../../../../src/features';
import { transcriptOf } from '../../../../src/learn/console/transcript';
import { specForExercise, startExercise } from '../../../../src/learn/exercises/exercise';
import { SETUP_EXERCISE_BY_SHAPE } from '../../../../src/learn/exercises/plan-of';
import { currentBuiltInStep } from '../../../../src/learn/goals/exercise-steps';
import { renderReportHtml } from '../../../../src/learn/report/exercise-html';
import type { ExerciseReport } from '../../../../src/learn/report/exercise-report';
import { createExerciseReport, listExerciseAttempts } from '../../../../src/learn/report/report-exercises';
import { withFreePortRanges } from '../../../../src/topologies/create/choose-ports';
import type { NodeActionName } from '../../../../src/topologies/node-actions/node-actions';
import { proposeActionOnNodes } from '../../../../src/topologies/node-actions/propose-node-action';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { Fixture, pollTopology, work } from '../../../fixtures/fixture';
import { nextPorts } from '../../../lab/port-blocks';
import { expectEvidence, inChinese } from '../../../lab/report-evidence';
import { uniqueName } from '../../../lab/run-record';
import { Typist } from '../console/typist';

let fixture: Fixture;
let app: ClosableApplication;
let me: Typist;
const learners: Typist[] = [];

function openWindow(): void {
  fixture = new Fixture();
  app = createHeadlessApplication(fixture.monitor, 'a window', '0');
}

beforeEach(openWindow);
afterEach(async () => {
  await app.engineSessions.main.flush();
  for (const { id, session } of learners.splice(0)) {
    session.close();
    await removeTopologyResources(await fixture.engine(), id);
  }
  await app.close();
});

async function begin(shape: TopologyShape): Promise<void> {
  const spec = {
    ...specForExercise(SETUP_EXERCISE_BY_SHAPE[shape], uniqueName('t-learn'), 'redis:8.0'),
    ...nextPorts(),
  };
  me = new Typist(
    app,
    await startExercise(app, await withFreePortRanges(await fixture.engine(), spec), work()),
  );
  learners.push(me);
}

/** Without a pause, as a paste does. */
async function send(nodes: readonly number[], ...lines: string[]): Promise<void> {
  for (const line of lines)
    for (const i of nodes) await me.session.run(me.node(i).id, line, { isPasted: true });
}

async function press(action: NodeActionName, index: number): Promise<void> {
  await (
    await proposeActionOnNodes(app, action, [{ node: me.node(index), topology: fixture.get(me.id) }])
  ).run(work());
}

const reach = (step: BuiltInExerciseStepId | undefined): Promise<boolean> =>
  fixture.see(me.id, step ?? 'the end', 90_000, (now) => currentBuiltInStep(now) === step);

const inEnglish = (words: Text): string => render(words);

async function reportInNewWindow(): Promise<ExerciseReport> {
  await app.close();
  openWindow();
  for (const { id } of learners) await pollTopology(fixture.monitor, id);
  const own = (await listExerciseAttempts(app)).filter(({ topology }) =>
    learners.some(({ id }) => id === topology.id),
  );
  return createExerciseReport(app, own, work());
}

test('after quick commands and a reload, the report has all evidence, and no key was added', {
  timeout: 360_000,
}, async () => {
  await begin('replication');
  await send([0], 'info replication');
  await send([2, 1], `SLAVEOF ${me.address(0)}`);
  await send([1], 'info replication');
  await send([0], 'set course redis');
  await send([0, 1, 2], 'get course');
  await reach(undefined);

  await begin('sentinel');
  await send([1, 2], `SLAVEOF ${me.address(0)}`);
  await send(
    [3, 4, 5],
    `sentinel monitor mymaster ${me.address(0)} 2`,
    'sentinel set mymaster down-after-milliseconds 5000',
    'sentinel set mymaster failover-timeout 9000',
  );
  await reach('failover');
  await press('stop', 0);
  await reach('rejoin');
  await press('start', 0);
  await reach('writeAgain');
  await send([me.nodes.findIndex((node) => observedRole(node) === 'master')], 'set after failover');
  await reach(undefined);

  await begin('cluster');
  await send([0], ...[1, 2, 3, 4, 5].map((i) => `cluster meet ${me.address(i)}`), 'cluster nodes');
  for (const i of [0, 2, 4]) await send([i + 1], `cluster replicate ${myselfEntryOf(me.node(i))?.id}`);
  for (const [i, slots] of ['0 5460', '5461 10920', '10921 16383'].entries())
    await send([2 * i], `cluster addslotsrange ${slots}`);
  await send([0], 'cluster slots');
  await reach('spread');

  const document = await reportInNewWindow();
  mkdirSync('test-results', { recursive: true });
  writeFileSync('test-results/exercise-report.html', renderReportHtml(document, inChinese, 'zh-cn'));
  writeFileSync('test-results/exercise-report.md', renderMarkdown(document, inChinese));
  for (const say of [inEnglish, inChinese]) {
    expectEvidence(renderMarkdown(document, say));
    expectEvidence(renderReportHtml(document, say, 'en'));
  }
  const report = renderMarkdown(document, inEnglish);
  expect(report).toContain('sentinel failover-timeout mymaster 9000');
  expect(report).not.toContain('No command was recorded');
  expect(learners.map(({ id }) => fixture.get(id).nodes.map(keyCountOf).join(''))).toEqual([
    '111',
    '111000',
    '000000',
  ]);
  expect(currentBuiltInStep(fixture.get(me.id))).toBe('spread');
});

test('the report keeps evidence of earlier states, counts no expected refusal as a mistake, and escapes typed text', async () => {
  await begin('replication');
  for (const action of ['pause', 'unpause', 'kill', 'start'] as const) await press(action, 2);
  await send([1, 2], `replicaof ${me.address(0)}`);
  await send([0], 'set <i> </pre><script>&amp;');
  await send([1], 'set a 1');
  await reach(undefined);
  await send([0], 'del <i>');
  await send([2], 'replicaof no one');
  for (const action of ['kill', 'start'] as const) await press(action, 2);
  const document = await reportInNewWindow();
  const html = renderReportHtml(document, inEnglish, 'en');
  expectEvidence(html, ['replication']);
  expect(html).not.toMatch(/<script>|<i>|&amp;|Attempts that/);
  const report = renderMarkdown(document, inEnglish);
  expect(report).toMatch(/docker pause.*docker unpause.*docker kill.*set a 1\n.*READONLY.*Verified/s);
  // The second kill came after the last step.
  expect(report.match(/docker kill/g)).toHaveLength(1);
});

test('a writable replica gets no key, and its refusal is said to be missing', {
  tags: ['release'],
}, async () => {
  await begin('replication');
  await send([1], 'config set replica-read-only no');
  await send([1, 2], `replicaof ${me.address(0)}`);
  expect(renderMarkdown(await reportInNewWindow(), inEnglish)).toMatch(
    /Not collected.*- Replicas refuse writes/s,
  );
  expect(await fixture.run(me.node(1), 'DBSIZE')).toBe(0);
});

test('the password in a sentinel’s file is not collected', { tags: ['release'] }, async () => {
  await begin('sentinel');
  await send(
    [3, 4, 5],
    `sentinel monitor mymaster ${me.address(0)} 2`,
    'sentinel set mymaster auth-pass hunter22',
    'sentinel set mymaster down-after-milliseconds 5000',
  );
  const all = JSON.stringify([
    await reportInNewWindow(),
    await transcriptOf(app.monitor, me.id).readExerciseEntries(),
  ]);
  expect(all).toContain('sentinel down-after-milliseconds mymaster 5000');
  expect(all).not.toContain('hunter22');
});
