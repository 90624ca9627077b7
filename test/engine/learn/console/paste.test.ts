import { afterEach, expect, test } from 'vitest';
import type { ClosableApplication } from '../../../../src/core/application';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { text } from '../../../../src/core/model/text';
import { observedRole } from '../../../../src/core/model/topology';
import type { BuiltInExerciseStepId } from '../../../../src/core/stored/built-in-steps';
import { createHeadlessApplication } from '../../../../src/features';
import { specForExercise, startExercise } from '../../../../src/learn/exercises/exercise';
import { SETUP_EXERCISE_BY_SHAPE } from '../../../../src/learn/exercises/plan-of';
import { solveStepForLearner } from '../../../../src/learn/exercises/runner/runner';
import { currentBuiltInStep } from '../../../../src/learn/goals/exercise-steps';
import { withFreePortRanges } from '../../../../src/topologies/create/choose-ports';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { Fixture, pollTopology, work } from '../../../fixtures/fixture';
import { CLUSTER_TUTORIAL, HANDOUT } from '../../../lab/handout';
import { nextPorts } from '../../../lab/port-blocks';
import { uniqueName } from '../../../lab/run-record';
import { Typist } from './typist';

let fixture: Fixture;
let app: ClosableApplication;
let me: Typist;

/** None of the ports is the handout's. */
async function begin(shape: TopologyShape): Promise<void> {
  fixture = new Fixture();
  app = createHeadlessApplication(fixture.monitor, 'a window', '0');
  const spec = {
    ...specForExercise(SETUP_EXERCISE_BY_SHAPE[shape], uniqueName('t-paste'), 'redis:8.0'),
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
  await app.close();
});

const reach = (step: BuiltInExerciseStepId | undefined): Promise<boolean> =>
  fixture.see(me.id, step ?? 'the end', 60_000, (now) => currentBuiltInStep(now) === step);

test('the handout does the replication exercise, and a pasted flush asks first and respects the lock', async () => {
  await begin('replication');
  expect((await me.paste(HANDOUT.replicas)).map(({ on }) => on)).toEqual([0, 2, 1]);
  expect(await me.paste(HANDOUT.write)).toMatchObject([
    { on: 0, reply: ['OK'] },
    { on: 2, reply: ['"gogo"'] },
    { on: 1, reply: ['"gogo"'] },
  ]);
  await reach(undefined);

  const flush = 'docker exec redis-master redis-cli flushall';
  expect(await me.paste(flush)).toEqual([]);
  await expect(me.paste(flush, { ticksAll: true })).rejects.toThrow('Canceled, and not sent');
  me.agrees = true;
  await app.locks.whileLocked(fixture.monitor, fixture.get(me.id), text('Restoring'), work(), () =>
    expect(me.paste(flush, { ticksAll: true })).rejects.toThrow('is busy: Restoring'),
  );
  expect(await fixture.run(me.node(0), 'GET', 'syw')).toBe('gogo');
  await me.followAdvice(0, `replicaof ${me.address(0)}`, 'cannot replicate itself');
  await me.followAdvice(1, `slave of ${me.address(0)}`, 'Write SLAVEOF as one word');

  // After the exercise, a chain is no mistake, and does not stop the paste.
  const chain = `${me.node(2).name}> slaveof ${me.address(1)}\n${me.node(2).name}> get syw`;
  expect((await me.paste(chain)).map(({ reply }) => reply)).toEqual([['OK'], ['"gogo"']]);
  const migrate = `migrate ${me.address(1)} syw 0 5000 copy replace`;
  expect((await me.type(0, `${migrate} auth theirs`)).says).toContain('Repeat MIGRATE without AUTH');
  expect((await me.type(0, `${migrate} auth2 nobody theirs`)).says).toContain('needs its own password');
});

// Our servers allow DEBUG on local connections, which all are on the built-in engine.
test('a refused DEBUG SLEEP points to Pause Node', { tags: ['docker'] }, async () => {
  await begin('replication');
  expect((await me.type(0, 'debug sleep 1')).says).toContain('Pause Node');
});

test('the handout does the Sentinel exercise, whichever replica is promoted', {
  tags: ['release'],
  timeout: 180_000,
}, async () => {
  await begin('sentinel');
  await me.paste(HANDOUT.replicas);
  await me.followAdvice(3, `sentinel monitor other ${me.address(0)} 2`, 'under the name mymaster');
  await me.type(3, 'sentinel remove mymaster');
  expect((await me.paste(HANDOUT.sentinelConf)).map(({ on }) => on)).toEqual([
    3, 4, 5, 3, 4, 5, 3, 4, 5, 3, 4, 5,
  ]);
  await me.followAdvice(
    3,
    'sentinel get-master-addr-by-name other',
    'monitors its master under the name “mymaster”',
  );
  // With the handout's timeout, a tied vote would be repeated after six minutes.
  await me.paste('sentinel failover-timeout mymaster 5000');
  await reach('failover');
  await me.paste('docker exec redis-master redis-cli shutdown');
  await reach('rejoin');
  await solveStepForLearner(app, fixture.get(me.id), work());
  await reach('writeAgain');
  expect(await me.paste(HANDOUT.writeAgain)).toMatchObject([
    { on: me.nodes.findIndex((node) => observedRole(node) === 'master'), reply: ['OK'] },
    { on: 0, reply: ['1) "test2"'] },
    { on: me.nodes.findLastIndex((node) => observedRole(node) === 'replica'), reply: ['1) "test2"'] },
  ]);
  await reach(undefined);
});

test('the handout builds the cluster in one paste, without a pause for gossip', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  await begin('cluster');
  const keys =
    'redis-cli -c -p 7000\n127.0.0.1:7000> set a 1\n127.0.0.1:7004> set b 1\n127.0.0.1:7000> set c 1';
  const ran = await me.paste([HANDOUT.meet, HANDOUT.pair, HANDOUT.slots, keys].join('\n'));
  expect(ran.map(({ on }) => on)).toEqual([0, 0, 0, 0, 0, 1, 3, 5, 0, 2, 4, 0, 4, 0]);
  await reach(undefined);
  for (const line of ['keys *', 'scan 0', 'dbsize'])
    expect((await me.type(1, line)).says).toBe(
      `This covers only ${me.node(1).name}; 2 other masters have 2 more keys.`,
    );
});

test('redis-cli --cluster builds the cluster, and has the guards of typed commands', {
  tags: ['release'],
}, async () => {
  await begin('cluster');
  const [create] = await me.paste(CLUSTER_TUTORIAL);
  expect(create?.reply.join()).toContain('All 16384 slots covered');
  await reach(undefined);
  const at = me.address(0).replace(' ', ':');
  const tool = async (rest: string): Promise<string> =>
    (await me.type(0, `redis-cli --cluster ${rest}`)).says;
  const keys = async (): Promise<unknown[]> =>
    Promise.all([0, 1, 2].map((i) => fixture.run(me.node(i), 'DBSIZE')));

  expect(await tool(`call ${at} flushall`)).toBe('Canceled, and not sent.');
  expect(me.questions.join()).toContain('can delete their data');
  expect(await tool('check 127.0.0.1:1')).toContain('no node of this topology has the address 127.0.0.1:1');
  expect(await tool(`reshard ${at}`)).toContain('it needs --cluster-from');
  expect(await tool(`check ${at} --rdb x`)).toContain('does not run --rdb');
  await app.locks.whileLocked(fixture.monitor, fixture.get(me.id), text('Restoring'), work(), async () => {
    expect(await tool(`rebalance ${at}`)).toContain('is busy: Restoring');
    expect(await tool(`check ${at}`)).toBe('');
  });
  expect(await tool(`create ${[0, 1, 2].map((i) => me.address(i).replace(' ', ':')).join(' ')}`)).toContain(
    'exited with code 1',
  );
  expect(await keys()).toEqual([1, 1, 1]);

  const [from, to] = await Promise.all([0, 1].map((i) => fixture.run(me.node(i), 'CLUSTER', 'MYID')));
  const moved = await me.type(
    0,
    `redis-cli --cluster reshard ${at} --cluster-from ${from} --cluster-to ${to} --cluster-slots 3301`,
  );
  expect([moved.state, moved.isCut, moved.reply.length]).toEqual(['done', true, 100]);
  expect(await keys()).toEqual([0, 2, 1]);
});
