// @module-tag docker
import { afterAll, expect, test } from 'vitest';
import { describeNode } from '../../../../src/core/model/health/describe';
import { failoversInProgress } from '../../../../src/core/model/health/failover-progress';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { mastersOf, requireContainer, sentinelViewsOf } from '../../../../src/core/model/topology';
import { cli, succeed } from '../../../fixtures/command-line';
import { Watch } from '../../../fixtures/findings-watch';
import { Fixture, node, quickFailover } from '../../../fixtures/fixture';
import { cut } from './wires';

const fixture = new Fixture();
const watch = new Watch(fixture);

afterAll(async () => {
  watch.dispose();
  await fixture.dispose();
});

const masterOf = (topology: TopologySnapshot): NodeSnapshot =>
  node(topology, (n) => n.intendedRole === 'master');

test('a partitioned cluster master is one finding, and its view of the others as failed is not shown as a failover', async () => {
  const topology = await fixture.create(await fixture.spec('cluster', 'redis:7.0', { nodeTimeoutMs: 3000 }));
  const { id, name } = topology;
  const old = masterOf(topology);
  await succeed('partition', name, old.name);
  const replaced = new Set<string>();
  await fixture.see(id, 'a fourth master, and the end of the failover', 40_000, (now) => {
    const courses = failoversInProgress(now);
    for (const { masterName } of courses) replaced.add(masterName);
    return mastersOf(now).length === 4 && courses.length === 0;
  });
  expect(replaced.difference(new Set([old.name]))).toEqual(new Set());
  await watch.expect(id, ['partitioned']);

  const { code, stdout } = await cli('status', name);
  expect(code).toBe(1);
  const said = stdout.replace(/\s+/g, ' ');
  expect(said).toContain(`Split brain: ${old.name} and`);
  expect(said).toContain(`CLUSTERDOWN on ${old.name}`);
  expect(said).toContain('Would an automatic failover work? Unknown: the network is partitioned');
  expect(said).toContain(`heal ${name}`);
});

test('a partition that somebody else made promises no failover and no demotion', {
  tags: ['linux', 'release'],
}, async () => {
  const topology = await fixture.create(await fixture.spec('sentinel', 'redis:8.0', quickFailover(3000)));
  const { id, name, nodes } = topology;
  const isolate = (one: NodeSnapshot): Promise<void> =>
    cut(
      requireContainer(one).name,
      ...nodes.filter((n) => n !== one).map((n) => requireContainer(n).ip ?? ''),
    );
  const sentinel = node(topology, (n) => n.intendedRole === 'sentinel');
  await fixture.run(sentinel, 'SENTINEL', 'SET', name, 'quorum', '1');
  await isolate(sentinel);
  const voting = await fixture.see(id, 'an election', 20_000, (now) =>
    now.nodes.flatMap(sentinelViewsOf).some(({ failoverState }) => failoverState) ? now : undefined,
  );
  expect(failoversInProgress(voting)).toEqual([]);

  const old = masterOf(topology);
  await isolate(old);
  const split = await fixture.see(id, 'two sentinels that have given up the old master', 60_000, (now) => {
    const listed = now.nodes.flatMap(sentinelViewsOf).flatMap(({ replicas }) => replicas);
    const givenUp = listed.filter(({ port, flags }) => port === old.port && flags.includes('s_down'));
    return givenUp.length === 2 && now;
  });
  expect(mastersOf(split)).toHaveLength(2);
  expect(render(describeNode(masterOf(split), split))).toBe('master');
});
