import { afterAll, expect, test } from 'vitest';
import { Cancelled } from '../../../../../src/core/model/failure';
import type { TopologySnapshot } from '../../../../../src/core/model/snapshot';
import { testRollingRestart } from '../../../../../src/topologies/apply/rolling-restart/check-restart';
import { rollingRestart } from '../../../../../src/topologies/apply/rolling-restart/rolling-restart';
import type { RollingRestartChange } from '../../../../../src/topologies/servers/node-change';
import {
  backupsOf,
  containersOf,
  isMaster,
  keepingData,
  withTopology,
} from '../../../../fixtures/checked-data';
import { Fixture, node, pollTopology, work } from '../../../../fixtures/fixture';
import { dataPorts } from '../../../../fixtures/generated-data/round-trip';
import { readData } from '../../../../fixtures/generated-data/servers';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

const LONG = { timeout: 240_000 };
const adding = (...add: string[]): RollingRestartChange => ({
  config: { directivesToRemove: [], linesToAdd: add },
});

async function expectRefusal(
  topology: TopologySnapshot,
  change: RollingRestartChange,
  message: RegExp,
): Promise<void> {
  const state = async (): Promise<unknown[]> => [
    (await pollTopology(fixture.monitor, topology.id))?.nodes.map(
      ({ pollResult }) => 'server' in pollResult && pollResult.server.runId,
    ),
    await containersOf(fixture, topology),
    await backupsOf(fixture, topology),
  ];
  const before = await state();
  await expect(
    rollingRestart({ monitor: fixture.monitor, operation: work() }, topology.id, change),
  ).rejects.toThrow(message);
  expect(await state()).toEqual(before);
}

test('refuses impossible changes without restarting a node', LONG, () =>
  withTopology(fixture, 'replication', { image: 'redis:8.0', replicas: 0 }, async (topology) => {
    await (await fixture.monitor.connectionTo(node(topology, isMaster).id)).runAllSettled([
      ['SELECT', '9'],
      ['SET', 'k', 'v'],
      ['SELECT', '0'],
    ]);
    await expectRefusal(topology, { image: 'valkey/valkey:9' }, /could not be loaded.*RDB format/);
    await expectRefusal(topology, { image: 'redis:7.0' }, /could not be loaded.*RDB format/);
    await expectRefusal(topology, adding('io-threads many'), /would not start.*io-threads many/);
    await expectRefusal(topology, adding('databases 4'), /could not be loaded.*more than 4 databases/);
    await expectRefusal(topology, adding('appenddirname other'), /might not find its data/);
    await expectRefusal(topology, adding('rename-command PSYNC ""'), /needed to manage the nodes: PSYNC/);
    await expectRefusal(topology, adding('maxmemory 100kb'), /more than its maxmemory/);
  }),
);

test('refuses an image that rejects a user of only the last node', { tags: ['release'], ...LONG }, () =>
  withTopology(fixture, 'replication', { image: 'redis:8.0', replicas: 1 }, async (topology) => {
    await fixture.run(
      node(topology, (one) => !isMaster(one)),
      'ACL',
      'SETUSER',
      'u',
      '>secret',
      '+hexpire',
    );
    await expectRefusal(topology, { image: 'valkey/valkey:8.1' }, /would not start.*hexpire/);
  }),
);

test(
  'changes startup settings once, keeps those that were set live, and takes them away again',
  { tags: ['release'], ...LONG },
  () =>
    withTopology(
      fixture,
      'replication',
      { image: 'redis:8.0', replicas: 1, persistence: 'none' },
      async (topology) => {
        const restart = async (change: RollingRestartChange): Promise<number> =>
          (await rollingRestart({ monitor: fixture.monitor, operation: work() }, topology.id, change))
            .restartedNodeNames.length;
        const values = (name: string): Promise<string[]> =>
          Promise.all(
            topology.nodes.map(async (one) => String(await fixture.run(one, 'CONFIG', 'GET', name))),
          );
        for (const one of topology.nodes) await fixture.run(one, 'CONFIG', 'SET', 'hz', '11');
        await keepingData(fixture, topology, async () => {
          const change = adding('databases 32', 'rename-command LOLWUT ""');
          expect([await restart(change), await restart(change)]).toEqual([2, 0]);
          expect(await values('databases')).toEqual(['databases,32', 'databases,32']);
          expect(await restart({ config: { directivesToRemove: ['rename-command'], linesToAdd: [] } })).toBe(
            2,
          );
        });
        for (const one of topology.nodes) expect(await fixture.run(one, 'LOLWUT')).toContain('Redis ver');
        expect(await values('hz')).toEqual(['hz,11', 'hz,11']);
      },
    ),
);

test('restores a node that does not start although the trial passed', { tags: ['core'], ...LONG }, () =>
  withTopology(fixture, 'replication', { replicas: 0, persistence: 'none' }, (topology) =>
    keepingData(fixture, topology, async () => {
      const passed = { canDowngrade: undefined, consequences: [], reportedSettings: new Map() };
      await expect(
        rollingRestart(
          { monitor: fixture.monitor, operation: work() },
          topology.id,
          adding('io-threads many'),
          passed,
        ),
      ).rejects.toThrow(/the old one was restored/);
    }),
  ),
);

test(
  'loads the modules of the new image, and keeps their data through the next change',
  { tags: ['release'], ...LONG },
  () =>
    withTopology(fixture, 'replication', { replicas: 0 }, async (topology) => {
      const master = node(topology, isMaster);
      await rollingRestart({ monitor: fixture.monitor, operation: work() }, topology.id, {
        image: 'redis:8.0',
      });
      await fixture.run(master, 'FT.CREATE', 'index', 'SCHEMA', 'title', 'TEXT');
      await rollingRestart({ monitor: fixture.monitor, operation: work() }, topology.id, {
        image: 'redis:8.6',
      });
      expect(await fixture.run(master, 'FT.INFO', 'index')).toContain('index');
    }),
);

test('a downgrade that the check reports as possible succeeds', { tags: ['release'], ...LONG }, () =>
  withTopology(fixture, 'replication', { image: 'valkey/valkey:9.1', replicas: 0 }, (topology) =>
    keepingData(fixture, topology, async () => {
      for (const image of ['valkey/valkey:9', 'valkey/valkey:9.1']) {
        const checked = await testRollingRestart(
          { monitor: fixture.monitor, operation: work() },
          topology.id,
          {
            image,
          },
        );
        expect(checked.canDowngrade).toBe(true);
        expect(
          (
            await rollingRestart(
              { monitor: fixture.monitor, operation: work() },
              topology.id,
              { image },
              checked,
            )
          ).restartedNodeNames,
        ).toHaveLength(1);
      }
    }),
  ),
);

test('the old master gets the writes that it could not understand before its restart', LONG, () =>
  withTopology(fixture, 'replication', { replicas: 1, persistence: 'rdb' }, async (topology) => {
    const change = { image: 'redis:8' };
    const canceling = work((step, cancel) => step.endsWith(' is master') && cancel());
    await expect(
      rollingRestart({ monitor: fixture.monitor, operation: canceling }, topology.id, change),
    ).rejects.toThrow(Cancelled);
    await fixture.run(node(fixture.get(topology.id), isMaster), 'HSETEX', 'k', 'FIELDS', '1', 'f', 'v');
    await rollingRestart({ monitor: fixture.monitor, operation: work() }, topology.id, change);
    expect([...(await readData(dataPorts(topology))).keys()]).toContain('db0 "k"');
  }),
);
