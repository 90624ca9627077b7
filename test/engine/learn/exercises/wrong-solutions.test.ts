import { expect, onTestFinished, test } from 'vitest';
import type { ClosableApplication } from '../../../../src/core/application';
import { renderMarkdown } from '../../../../src/core/document';
import { myselfEntryOf } from '../../../../src/core/model/cluster-facts';
import { seriousFindings } from '../../../../src/core/model/health/topology-health';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { masterChosenBySentinels, slotOwningMasters } from '../../../../src/core/model/topology';
import type { BuiltInExerciseStepId } from '../../../../src/core/stored/built-in-steps';
import { diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { createHeadlessApplication } from '../../../../src/features';
import { specForExercise, startExercise } from '../../../../src/learn/exercises/exercise';
import { writeExerciseProgress } from '../../../../src/learn/exercises/exercise-records';
import { SETUP_EXERCISE_BY_SHAPE } from '../../../../src/learn/exercises/plan-of';
import { solveStepForLearner } from '../../../../src/learn/exercises/runner/runner';
import { currentBuiltInStep } from '../../../../src/learn/goals/exercise-steps';
import { findStepShortcomings, isLastStepAwaitingDiagnosis } from '../../../../src/learn/goals/progress';
import { createExerciseReport, listExerciseAttempts } from '../../../../src/learn/report/report-exercises';
import { withFreePortRanges } from '../../../../src/topologies/create/choose-ports';
import { runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { Fixture, node, pollTopology, work } from '../../../fixtures/fixture';
import { nextPorts } from '../../../lab/port-blocks';
import { uniqueName } from '../../../lab/run-record';

const PATIENCE = { timeout: 40_000, interval: 250 };

/** Someone who gets every step wrong at first. Nodes are given by their position. */
class Learner {
  private readonly fixture = new Fixture();
  private readonly app: ClosableApplication = createHeadlessApplication(
    this.fixture.monitor,
    'a window',
    '0',
  );
  private id = '';

  static async begin(shape: TopologyShape): Promise<Learner> {
    const me = new Learner();
    const spec = {
      ...specForExercise(SETUP_EXERCISE_BY_SHAPE[shape], uniqueName('t-learn'), 'redis:8.0'),
      ...nextPorts(),
    };
    const engine = await me.fixture.engine();
    me.id = await startExercise(me.app, await withFreePortRanges(engine, spec), work());
    onTestFinished(async () => {
      await me.app.close();
      await removeTopologyResources(engine, me.id);
    });
    await pollTopology(me.fixture.monitor, me.id);
    return me;
  }

  get topology(): TopologySnapshot {
    return this.fixture.get(this.id);
  }

  at = (index: number): NodeSnapshot => node(this.topology, (one) => one.index === index);
  address = (index: number): string => `${this.at(index).container?.ip} ${this.at(index).port}`;
  type = (index: number, line: string): Promise<unknown> =>
    this.fixture.run(this.at(index), ...line.split(' '));

  async stop(...indexes: number[]): Promise<void> {
    const { topology } = this;
    await runNodeAction(
      this.app,
      'stop',
      indexes.map((index) => ({ node: this.at(index), topology })),
      work(),
    );
  }

  /** Ticks steps whatever the servers' state. */
  async storeProgress(done: number): Promise<void> {
    await writeExerciseProgress(await this.fixture.engine(), this.topology, {
      shape: this.topology.shape,
      done,
    });
    await this.fixture.monitor.relistTopologies();
  }

  async report(): Promise<string> {
    const own = (await listExerciseAttempts(this.app)).filter(({ topology }) => topology.id === this.id);
    return renderMarkdown(await createExerciseReport(this.app, own, work()), (words) => render(words));
  }

  async replicate(replica: number, master: number): Promise<void> {
    await this.type(replica, `CLUSTER REPLICATE ${myselfEntryOf(this.at(master))?.id}`);
  }

  /** Waits until the step says this about what is wrong. `#1` stands for the name of node 1. */
  async isTold(step: BuiltInExerciseStepId, advice: string): Promise<void> {
    const said = async (): Promise<string> => {
      await pollTopology(this.fixture.monitor, this.id);
      return findStepShortcomings(step, this.topology)
        .map(({ message: what }) => render(what))
        .join(' ');
    };
    await expect.poll(said, PATIENCE).toContain(advice.replace(/#(\d)/g, (_, i) => this.at(Number(i)).name));
    expect(currentBuiltInStep(this.topology)).toBe(step);
  }

  /** Sends the commands that Show Commands lists, until the step is ticked. */
  followHints = (acceptLoss = false): Promise<void> =>
    solveStepForLearner(this.app, this.topology, { ...work(), acceptLoss });

  async problems(): Promise<string[]> {
    await pollTopology(this.fixture.monitor, this.id);
    return seriousFindings((await diagnoseTopology(this.app, this.id)).findings).map(({ rule }) => rule);
  }

  async hasFinished(): Promise<void> {
    expect(currentBuiltInStep(this.topology)).toBeUndefined();
    expect(await this.problems()).toEqual([]);
  }
}

test('replication: the learner is told of wrong addresses, a loop, a chain, a key on a replica and an open finding', async () => {
  const me = await Learner.begin('replication');
  await me.isTold('firstReplica', 'No node is a replica yet');
  for (const wrong of [`127.0.0.1 ${me.at(0).port}`, me.address(1), `${me.at(0).container?.ip} 1`]) {
    await me.type(1, `REPLICAOF ${wrong}`);
    await me.isTold(
      'firstReplica',
      wrong === me.address(1)
        ? '#1 is set to replicate itself'
        : `#1 is set to replicate ${wrong.replace(' ', ':')}, but there is no master`,
    );
  }
  await me.type(0, `REPLICAOF ${me.address(1)}`);
  await me.type(1, `REPLICAOF ${me.address(0)}`);
  await me.isTold('firstReplica', 'These nodes replicate each other: #0, #1');
  await me.type(0, 'REPLICAOF NO ONE');
  await me.followHints();

  await me.type(2, `REPLICAOF ${me.address(1)}`);
  await me.isTold('secondReplica', '#2 replicates #1, which is itself a replica');
  await me.followHints();

  await me.type(1, 'CONFIG SET replica-read-only no');
  await me.type(1, 'SET a 1');
  await me.isTold('write', 'There is no key on the master, #0');
  await me.type(0, 'SET a 1');
  await expect
    .poll(async () => (await me.problems()).length > 0 && isLastStepAwaitingDiagnosis(me.topology), PATIENCE)
    .toBe(true);
  expect(await me.problems()).toEqual(['writable-replica']);
  expect(currentBuiltInStep(me.topology)).toBe('write');
  expect(await me.report()).toMatch(/Steps done: 2 of 3.*Open findings: 1.*### Open findings/s);
  await me.type(1, 'CONFIG SET replica-read-only yes');
  await me.followHints();
  await me.hasFinished();

  expect(await me.report()).toContain('No finding is open.');
  const { name, port } = me.at(2);
  await me.stop(0, 1, 2);
  const stopped = await me.report();
  expect(stopped).toContain('state at the last check');
  expect(stopped).toContain(`└── ${name}  replica`);
  expect(stopped).toContain(`\`${port}\` | replica of ${me.at(0).name} |`);
}, 120_000);

test('Sentinel: a chain, wrong settings, a wrong stop, a forced failover and an old key each get feedback', {
  tags: ['release'],
  timeout: 240_000,
}, async () => {
  const me = await Learner.begin('sentinel');
  await me.type(0, 'SET old 1');
  await me.type(1, `REPLICAOF ${me.address(0)}`);
  await me.type(2, `REPLICAOF ${me.address(1)}`);
  await me.isTold('replicas', '#2 replicates #1, which is itself a replica');
  await me.followHints();

  await me.type(3, `SENTINEL MONITOR master ${me.address(0)} 2`);
  await me.isTold('monitor', '#3 uses the name “master”');
  await me.type(4, `SENTINEL MONITOR mymaster ${me.address(1)} 2`);
  await me.isTold('monitor', '#4 monitors #1, but the master is #0');
  await me.type(5, `SENTINEL MONITOR mymaster ${me.address(0)} 1`);
  await me.isTold('monitor', '#5 has a quorum of 1');
  await me.followHints();

  await me.type(3, 'SENTINEL SET mymaster down-after-milliseconds 5000 failover-timeout 10000');
  await me.isTold('timeouts', 'above 10 seconds on #4, #5');
  await me.type(4, 'SENTINEL SET mymaster down-after-milliseconds 5');
  await me.isTold('timeouts', 'The timeout on #4 is so short that a healthy master may count as down');
  await me.followHints();

  await expect.poll(() => me.type(3, 'SENTINEL FAILOVER mymaster'), PATIENCE).toBe('OK');
  await expect
    .poll(async () => [await me.problems(), masterChosenBySentinels(me.topology)?.index === 0], PATIENCE)
    .toEqual([[], false]);
  const master = masterChosenBySentinels(me.topology)?.index ?? 0;
  await me.isTold('failover', `The master, #${master}, is still running`);
  await me.stop(3 - master);
  await me.isTold('failover', `Stopped: #${3 - master}`);
  await me.followHints();

  await me.isTold('rejoin', `Stopped: #${master}`);
  await me.followHints();

  await me.isTold('writeAgain', 'has no new key');
  await me.followHints();
  await me.hasFinished();
});

test('cluster: the learner is told of two groups, two masters, all slots on one master and all keys in one slot', {
  tags: ['release'],
  timeout: 180_000,
}, async () => {
  const me = await Learner.begin('cluster');
  for (const [from, to] of [
    [0, 1],
    [0, 2],
    [0, 3],
    [4, 5],
  ] as const)
    await me.type(from, `CLUSTER MEET ${me.address(to)}`);
  await me.isTold('meet', '#0 has not met #4, #5.');
  await me.followHints();

  for (const [replica, master] of [
    [1, 0],
    [3, 0],
    [5, 4],
  ] as const)
    await me.replicate(replica, master);
  await me.isTold('pair', '#0 has 2 replicas and #2 has none. Make #3 a replica of #2.');
  await me.replicate(2, 4);
  await me.isTold('pair', 'An election needs three masters, but this cluster has only 2.');
  await me.followHints();

  await me.type(0, 'CLUSTER ADDSLOTSRANGE 0 16383');
  await expect.poll(() => me.type(0, 'SET mine 1'), PATIENCE).toBe('OK');
  await me.isTold('slots', '#0 has 16384 slots');
  await expect(me.followHints()).rejects.toThrow(LossNotAcceptedFailure);
  await me.followHints(true);
  expect(slotOwningMasters(me.topology)).toHaveLength(3);

  for (const key of ['{b}1', '{b}2', '{b}3']) await me.type(0, `SET ${key} 1`);
  await me.isTold('spread', 'Write more keys with different names');
  await me.followHints();
  await me.hasFinished();
});

test('cluster: the learner is told of slots on four masters and of unassigned slots, and the hints fix both', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const me = await Learner.begin('cluster');
  await me.followHints();
  for (const i of [0, 1, 2, 3]) await me.type(i, `CLUSTER ADDSLOTSRANGE ${i * 4096} ${i * 4096 + 4094}`);
  await me.isTold('pair', '4 masters have slots');
  await me.followHints();
  await me.isTold('slots', 'have no owner');
  await me.followHints();
  await me.followHints();
  await me.hasFinished();
});

test('a cluster of two masters, whose steps 1.3.0 has ticked, keeps its progress and can be put right', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const me = await Learner.begin('cluster');
  await me.followHints();
  for (const replica of [1, 2, 3, 5]) await me.replicate(replica, replica < 3 ? 0 : 4);
  await me.type(0, 'CLUSTER ADDSLOTSRANGE 0 8191');
  await me.type(4, 'CLUSTER ADDSLOTSRANGE 8192 16383');
  await me.storeProgress(3);
  await expect.poll(() => me.type(0, 'SET b 1'), PATIENCE).toBe('OK');
  await expect.poll(() => me.type(4, 'SET a 1'), PATIENCE).toBe('OK');
  await me.isTold('spread', 'An election needs three masters');
  await me.followHints(true);
  await me.hasFinished();
});
