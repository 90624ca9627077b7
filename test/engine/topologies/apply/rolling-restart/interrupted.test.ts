import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { listBackups } from '../../../../../src/core/docker/volumes/volumes';
import { Cancelled } from '../../../../../src/core/model/failure';
import type { Spec, TopologyShape } from '../../../../../src/core/model/spec';
import { rollingRestart } from '../../../../../src/topologies/apply/rolling-restart/rolling-restart';
import {
  backupsOf,
  containersOf,
  keepingData,
  versions,
  withTopology,
} from '../../../../fixtures/checked-data';
import { Fixture, work } from '../../../../fixtures/fixture';
import { forRelease, testRows } from '../../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

const PROGRAM = fileURLToPath(new URL('./restart-until-killed.ts', import.meta.url));

/** Redis 7.0 does not start with this line, so a restored container needs its old file too. */
const change = {
  image: 'valkey/valkey:9',
  config: { directivesToRemove: [], linesToAdd: ['availability-zone a'] },
};

const POINTS = {
  trial: ['^Testing', '/containers/.*/start'],
  backup: ['^Copying the data'],
  saved: ['^Restarting', '/stop'],
  stopped: ['^Restarting', '/rename'],
  setAside: ['^Restarting', '/rename', '/create'],
  configured: ['^Restarting', '/rename', '/containers/.*/start'],
  started: ['^Restarting', '/rename', 'DELETE /containers'],
  demoted: ['^Failing over', 'REPLICAOF NO ONE'],
  promoted: ['^Failing over', ' is master$'],
  electing: ['CLUSTER FAILOVER', 'ROLE'],
};

function finishesAfter(
  shape: TopologyShape,
  changes: Partial<Spec>,
  interrupt: (id: string) => Promise<void>,
): Promise<void> {
  return withTopology(fixture, shape, { persistence: 'none', ...changes }, async (topology) => {
    const containers = await containersOf(fixture, topology);
    await keepingData(fixture, topology, async () => {
      await interrupt(topology.id);
      await rollingRestart({ monitor: fixture.monitor, operation: work() }, topology.id, change);
    });
    expect(versions(fixture.get(topology.id))).toEqual(['valkey 9']);
    expect(await containersOf(fixture, topology)).toEqual(containers);
    // No backup is unfinished, or in the new format.
    const { completed: saved } = await listBackups(await fixture.engine());
    const servers = (await backupsOf(fixture, topology)).map(
      (id) => saved.find((one) => one.id === id)?.server,
    );
    expect([...new Set(servers)]).toEqual([expect.stringContaining('redis 7.0')]);
  });
}

testRows<[TopologyShape, Partial<Spec>, (keyof typeof POINTS)[]]>([
  ['replication', { replicas: 0 }, ['stopped']],
  ['replication', { replicas: 1 }, ['promoted']],
  forRelease([
    'replication',
    { replicas: 0 },
    ['trial', 'backup', 'saved', 'stopped', 'configured', 'started'],
  ]),
  forRelease(['replication', { replicas: 2 }, ['setAside', 'promoted', 'configured']]),
  forRelease(['sentinel', { replicas: 1 }, ['demoted', 'promoted', 'started', 'configured']]),
  forRelease(['cluster', { persistence: 'aof' }, ['electing', 'configured']]),
])(
  'finishes %s with %j after being killed at each of %j',
  (shape, changes, points) =>
    finishesAfter(shape, changes, async (id) => {
      for (const point of points) {
        const args = ['--import', 'tsx', PROGRAM, id, JSON.stringify(change), ...POINTS[point]];
        expect(await once(spawn(process.execPath, args, { stdio: 'inherit' }), 'exit'), point).toEqual([
          null,
          'SIGKILL',
        ]);
      }
    }),
  500_000,
);

test(
  'leaves every node running when it is canceled, and finishes later',
  { tags: ['release'], timeout: 300_000 },
  () =>
    finishesAfter('replication', { replicas: 1 }, async (id) => {
      const containers = await containersOf(fixture, fixture.get(id));
      for (const at of [
        /^Testing whether the image .* can load the data/,
        /^Copying/,
        /^Restarting/,
        /to rejoin$/,
        /has received/,
        / is master$/,
      ]) {
        const canceling = work((step, cancel) => at.test(step) && cancel());
        await expect(
          rollingRestart({ monitor: fixture.monitor, operation: canceling }, id, change),
          String(at),
        ).rejects.toThrow(Cancelled);
        expect(await containersOf(fixture, fixture.get(id))).toEqual(containers);
      }
    }),
);
