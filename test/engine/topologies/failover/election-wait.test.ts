import { afterAll, expect, onTestFinished, test } from 'vitest';
import { killContainer } from '../../../../src/core/docker/containers/containers';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { observedRole, requireContainer, topologyStructure } from '../../../../src/core/model/topology';
import { cancelableDelay } from '../../../../src/core/wait';
import { runPromotion } from '../../../../src/topologies/failover/promote';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { Fixture, work } from '../../../fixtures/fixture';
import { onServers } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

/** A replica is not elected twice in 12 s, and a master is not replaced twice in 6 s. */
const NODE_TIMEOUT_MS = 3000;

/** A cluster, and the nodes of its first shard. Elections that are not ours come from `elect`. */
async function shardOn(image: string, extraConfig: string[] = []) {
  const changes = { replicasPerMaster: 2, nodeTimeoutMs: NODE_TIMEOUT_MS, extraConfig };
  const t = await fixture.create(await fixture.spec('cluster', image, changes));
  onTestFinished(() => removeTopology({ monitor: fixture.monitor, operation: work() }, t.id));
  const { master, replicas: [a, b] = [] } = topologyStructure(t).shards[0] ?? {};
  if (!master || !a || !b) throw new Error('the shard is incomplete');
  async function elect(node: NodeSnapshot): Promise<void> {
    const id = String(await fixture.run(node, 'CLUSTER', 'MYID'));
    const known = async (by: NodeSnapshot) => String(await fixture.run(by, 'CLUSTER', 'NODES'));
    for (const by of t.nodes)
      await expect.poll(() => known(by), { timeout: 10_000 }).toMatch(new RegExp(`${id} \\S+ \\S*slave`));
    await fixture.run(node, 'CLUSTER', 'FAILOVER');
    const followers = async () =>
      String(await fixture.run(node, 'INFO', 'replication')).match(/state=online/g);
    await expect.poll(followers, { timeout: 10_000 }).toHaveLength(2);
  }
  /** Fails over while a client writes. @returns the seconds that it said it would wait */
  async function failOver(from: NodeSnapshot, to: NodeSnapshot): Promise<number> {
    let seconds = 0;
    let writing = Promise.resolve(0);
    const step: ReturnType<typeof work>['reportStep'] = (what) => {
      const [, announced] = /waiting (\d+) s/.exec(render(what)) ?? [];
      if (announced === undefined) return;
      seconds = Number(announced);
      writing = longestWriteMs(from, (seconds - 1.5) * 1000);
    };
    await runFailover({ monitor: fixture.monitor, operation: { ...work(), reportStep: step } }, t.id, to.id);
    expect(await writing).toBeLessThan(2000);
    expect(await fixture.run(to, 'ROLE')).toContain('master');
    return seconds;
  }
  return { id: t.id, master, a, b, elect, failOver };
}

async function longestWriteMs(master: NodeSnapshot, forMs: number): Promise<number> {
  let longest = 0;
  for (
    const end = performance.now() + forMs;
    performance.now() < end;
    await cancelableDelay(50, work().signal)
  ) {
    const began = performance.now();
    await fixture.run(master, 'INCR', '{b}count');
    longest = Math.max(longest, performance.now() - began);
  }
  return longest;
}

onServers('redis:8.0', (image) => {
  test('a failover waits for the timers of elections that others have caused, and only for those', async () => {
    const { master, a, b, elect, failOver } = await shardOn(image);
    const hasTimers =
      String(await fixture.run(master, 'INFO', 'server')).includes('valkey_version') === false;
    await elect(a);
    expect(await failOver(a, master)).toBe(0);
    // The other masters have just voted on replacing this master.
    expect(await failOver(master, b)).toBeLessThanOrEqual(hasTimers ? 7 : 0);
    // This one stood for the first election, of which at least 6 s have passed.
    expect(await failOver(b, a)).toBeLessThanOrEqual(hasTimers ? 7 : 0);
  });
});

test('a failover waits although the servers do not log their elections', { tags: ['release'] }, async () => {
  const { master, a, elect, failOver } = await shardOn('redis:8.0', ['loglevel warning']);
  await elect(a);
  await elect(master);
  expect(await failOver(master, a)).toBeGreaterThan(0);
});

test('a forced failover waits for the voters too', { tags: ['release'] }, async () => {
  const { id, master, a, b, elect } = await shardOn('redis:8.0', ['cluster-replica-no-failover yes']);
  await elect(a);
  await elect(master);
  await killContainer(await fixture.engine(), requireContainer(master).id, 'SIGKILL');
  await fixture.monitor.relistTopologies();
  await runPromotion(
    { monitor: fixture.monitor, operation: { ...work(), acceptLoss: true } },
    id,
    b.id,
    'force',
  );
  const { nodes } = await fixture.monitor.queryNodesOrThrow(id);
  expect(nodes.filter((node) => node.id === b.id).map(observedRole)).toEqual(['master']);
});
