// A master that comes back from a pause, while a client that never asks the sentinels keeps its connection.

import { expect, onTestFinished, test } from 'vitest';
import { flatReplyToMap } from '../../../../src/core/model/parse/sentinel';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import type { Spec } from '../../../../src/core/model/spec';
import { observedRole, requireContainer, sentinelNodes } from '../../../../src/core/model/topology';
import { waitUntilTopologyVerified } from '../../../../src/topologies/start-stop/bring-up';
import { succeed } from '../../../fixtures/command-line';
import { Counter } from '../../../fixtures/counter';
import { docker } from '../../../fixtures/docker-command';
import { quickFailover, work } from '../../../fixtures/fixture';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { forRelease, testRows } from '../../../fixtures/variants';

const IMAGE = 'redis:8.0';
const { fixture, create } = topologiesPerTest();
const { monitor } = fixture;

const SENTINEL = { replicas: 1, ...quickFailover(1000) };
const CLUSTER = { nodeTimeoutMs: 1000 };

/** The key of a Counter is in the first third of the slots. */
async function counting(shape: 'sentinel' | 'cluster', changes: Partial<Spec>) {
  const t = await create(shape, IMAGE, changes);
  const master = headOf(t);
  const [replica = master] = replicasOf(t);
  const counter = new Counter(() => requireContainer(master).publishedPort ?? Number.NaN);
  onTestFinished(async () => void (await counter.stop()));
  await expect.poll(() => counter.acknowledged).toBeGreaterThan(20);
  const isReplaced = () =>
    fixture.see(t.id, 'the failover', 30_000, ({ nodes }) =>
      nodes.some((one) => one.id === replica.id && observedRole(one) === 'master'),
    );
  return { t, master, replica, counter, isReplaced };
}

testRows<['sentinel' | 'cluster', 'we' | 'Docker', string, Partial<Spec>]>([
  ['sentinel', 'we', 'unpause', SENTINEL],
  ['cluster', 'we', 'unpause', CLUSTER],
  ['sentinel', 'Docker', 'unpause', SENTINEL],
  forRelease(['cluster', 'Docker', 'unpause', CLUSTER]),
  forRelease(['sentinel', 'we', 'repair --yes', SENTINEL]),
  forRelease(['sentinel', 'we', 'unpause', { ...SENTINEL, persistence: 'none', clients: 'host' }]),
  forRelease(['sentinel', 'we', 'unpause', { ...SENTINEL, persistence: 'rdb', image: 'redis:7.0' }]),
])(
  'a replaced %s master that %s paused acknowledges no write after %s',
  async (shape, who, command, changes) => {
    const { t, master, replica, counter, isReplaced } = await counting(shape, changes);
    if (who === 'we') await succeed('pause', t.name, master.name);
    else await docker('pause', requireContainer(master).id);
    await isReplaced();
    const before = counter.acknowledged;
    await succeed(...command.split(' '), t.name);
    await waitUntilTopologyVerified({ monitor, operation: work() }, t.id, 60_000);
    expect(await counter.stop()).toBe(before);
    expect(await fixture.run(master, 'INFO', 'replication')).toContain('role:slave');
    // Docker's pause is a crash to the others, so the write that was under way may be missing.
    expect(Number(await fixture.run(replica, 'GET', 'n'))).toBeGreaterThanOrEqual(
      who === 'we' ? before : before - 1,
    );
  },
);

testRows<['sentinel' | 'cluster']>([['sentinel'], forRelease(['cluster'])])(
  'a %s master that was not replaced takes writes again, whoever unpauses it',
  async (shape) => {
    const { t, master, counter } = await counting(shape, {});
    for (const wake of [
      () => docker('unpause', requireContainer(master).id),
      () => succeed('unpause', t.name),
    ]) {
      await succeed('pause', t.name, master.name);
      const before = counter.acknowledged;
      await wake();
      await expect.poll(() => counter.acknowledged, { timeout: 10_000 }).toBeGreaterThan(before + 20);
    }
    const acknowledged = await counter.stop();
    await monitor.relistTopologies();
    expect(Number(await fixture.run(master, 'GET', 'n'))).toBe(acknowledged);
  },
);

test('a replica that slept through writes is not elected while their master is stopped', async () => {
  const t = await create('sentinel', IMAGE, SENTINEL);
  const master = headOf(t);
  const [replica = master] = replicasOf(t);
  await succeed('pause', t.name, replica.name);
  await fixture.run(master, 'CLIENT', 'KILL', 'TYPE', 'replica');
  await fixture.run(master, 'SET', 'k', 'kept');
  await succeed('stop', t.name, master.name);
  // A replica that was heard within five seconds may be chosen, and is then refused: see stalled-promotion.test.ts.
  const silenceMs = async (sentinel: NodeSnapshot) => {
    const [fields] = (await fixture.run(sentinel, 'SENTINEL', 'REPLICAS', t.name)) as unknown[];
    return Number(flatReplyToMap(fields)?.get('last-ok-ping-reply'));
  };
  for (const sentinel of sentinelNodes(t))
    await expect.poll(() => silenceMs(sentinel), { timeout: 15_000 }).toBeGreaterThan(5000);
  await succeed('unpause', t.name, replica.name);
  await monitor.relistTopologies();
  expect(await fixture.run(replica, 'CONFIG', 'GET', 'replica-priority')).toEqual(['replica-priority', '0']);
  await succeed('start', t.name, '--wait');
  await expect.poll(() => fixture.run(replica, 'GET', 'k')).toBe('kept');
});

test('a replica that slept through a failover follows the new master', async () => {
  const t = await create('replication', IMAGE);
  const [next = headOf(t), sleeper = headOf(t)] = replicasOf(t);
  await succeed('pause', t.name, sleeper.name);
  await succeed('failover', t.name, next.name);
  await succeed('unpause', t.name);
  await monitor.relistTopologies();
  expect(await fixture.run(sleeper, 'INFO', 'replication')).toContain(`master_port:${next.port}\r`);
});
