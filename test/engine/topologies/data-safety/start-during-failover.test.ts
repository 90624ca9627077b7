import { expect, test } from 'vitest';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { pauseNodes, startNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { docker } from '../../../fixtures/docker-command';
import { quickFailover, work } from '../../../fixtures/fixture';
import { headOf } from '../../../fixtures/shards';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';

const { fixture, create } = topologiesPerTest();

// A sentinel that ends its failover later may take the new master for down, and promote the node that has just started.
test('with a frozen replica, the sentinels end their failover before the old master starts', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const topology = await create('sentinel', 'redis:8.0', { replicas: 2, ...quickFailover(500) });
  const old = headOf(topology);
  const [heir, frozen] = topology.nodes.filter((node) => observedRole(node) === 'replica');
  if (!heir || !frozen) throw new Error('two replicas');
  await fixture.run(old, 'CONFIG', 'SET', 'shutdown-timeout', '0');
  await pauseNodes({ monitor: fixture.monitor, operation: work() }, [frozen.id]);
  await docker('stop', requireContainer(old).name);
  const role = async () => ((await fixture.run(heir, 'ROLE')) as string[])[0];
  await expect.poll(role, { timeout: 30_000, interval: 10 }).toBe('master');

  await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);

  const startedAt = Date.parse(
    await docker('inspect', '-f', '{{.State.StartedAt}}', requireContainer(old).name),
  );
  for (const sentinel of topology.nodes.filter(({ intendedRole: intended }) => intended === 'sentinel')) {
    const log = await docker('logs', requireContainer(sentinel).name);
    const [, time] = /(\d+ \w+ \d{4} [\d:.]+) # \+switch-master/.exec(log) ?? [];
    expect(Date.parse(`${time} UTC`), log).toBeLessThan(startedAt);
  }
  expect(await role()).toBe('master');
});
