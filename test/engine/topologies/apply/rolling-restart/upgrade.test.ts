import { afterAll, expect, test } from 'vitest';
import { topologyHealth } from '../../../../../src/core/model/health/topology-health';
import type { Spec, TopologyShape } from '../../../../../src/core/model/spec';
import { testRollingRestart } from '../../../../../src/topologies/apply/rolling-restart/check-restart';
import { rollingRestart } from '../../../../../src/topologies/apply/rolling-restart/rolling-restart';
import { restartNodes } from '../../../../../src/topologies/start-stop/lifecycle';
import {
  containersOf,
  isMaster,
  keepingData,
  versions,
  withTopology,
} from '../../../../fixtures/checked-data';
import { Fixture, node, work } from '../../../../fixtures/fixture';
import { forRelease, testRows } from '../../../../fixtures/variants';
import { refused } from '../../create/users/as-user';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

const IMAGES = { 'redis 8': 'redis:8', 'valkey 9': 'valkey/valkey:9' };
const SECURED = { tls: true, auth: 'users' } as const;
const timeout = 400_000;

function upgrade(
  shape: TopologyShape,
  server: keyof typeof IMAGES,
  changes: Partial<Spec>,
  failovers: number,
): Promise<void> {
  return withTopology(fixture, shape, changes, async (topology) => {
    const { id, nodes } = topology;
    const change = { image: IMAGES[server] };
    const containers = await containersOf(fixture, topology);
    const outcome = await keepingData(fixture, topology, async () => {
      const checking = work();
      const checked = await testRollingRestart({ monitor: fixture.monitor, operation: checking }, id, change);
      expect(checking.steps.filter((step) => step.startsWith('Testing a downgrade'))).toHaveLength(1);
      expect(checked.canDowngrade).toBe(false);
      const done = await rollingRestart({ monitor: fixture.monitor, operation: work() }, id, change, checked);
      expect(done.notes).toEqual(checked.consequences);
      return done;
    });
    expect(outcome).toMatchObject({
      failoverCount: failovers,
      backup: { server: expect.stringContaining('redis 7.0') },
    });
    expect(outcome.restartedNodeNames.toSorted()).toEqual(nodes.map(({ name }) => name).sort());
    expect(versions(fixture.get(id))).toEqual([server]);
    expect(await containersOf(fixture, topology)).toEqual(containers);
    await fixture.see(id, 'healthy', 30_000, (now) => topologyHealth(now).level === 'ok');
    const app = await fixture.monitor.credentials.loginOf(id, 'app');
    for (const one of nodes)
      expect(await refused(fixture.monitor, one, app, ['CLIENT SETINFO lib-name x'])).toEqual([]);
    expect(await rollingRestart({ monitor: fixture.monitor, operation: work() }, id, change)).toEqual({
      restartedNodeNames: [],
      failoverCount: 0,
      notes: [],
    });
    // The files that a server has written among older peers must still let it start.
    if (failovers > 0)
      await restartNodes({ monitor: fixture.monitor, operation: work() }, [node(topology, isMaster).id]);
  });
}

test(
  'upgrades Sentinel with clients on the host from Redis 7.0 to 8',
  { tags: ['prefer-docker'], timeout },
  () => upgrade('sentinel', 'redis 8', { clients: 'host', replicas: 1 }, 1),
);

testRows<Parameters<typeof upgrade>>([
  forRelease(['replication', 'redis 8', { persistence: 'none' }, 1]),
  forRelease(['replication', 'valkey 9', { persistence: 'rdb' }, 1]),
  forRelease(['sentinel', 'valkey 9', SECURED, 1]),
  forRelease(['cluster', 'redis 8', {}, 3]),
  forRelease(['cluster', 'valkey 9', SECURED, 3]),
  forRelease(['cluster', 'valkey 9', { replicasPerMaster: 0, persistence: 'none' }, 0]),
])('upgrades %s from Redis 7.0 to %s with %j', upgrade, timeout);
