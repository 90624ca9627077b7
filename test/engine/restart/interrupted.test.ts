import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { listBackups } from '../../../src/docker/volumes';
import { Cancelled } from '../../../src/domain/failure';
import type { Shape, Spec } from '../../../src/domain/spec';
import { rollingRestart } from '../../../src/operations/restart/rolling-restart';
import { Bed, work } from '../create/bed';
import { backupsOf, containersOf, keepingData, versions, withTopology } from './checked-data';

const bed = new Bed();
afterAll(() => bed.dispose(), 60_000);

const PROGRAM = fileURLToPath(new URL('./restart-until-killed.ts', import.meta.url));

/** Redis 7.0 does not start with this line, so a restored container needs its old file too. */
const change = { image: 'valkey/valkey:9', config: { remove: [], add: ['availability-zone a'] } };

const POINTS = {
  trial: ['^Trying', '/containers/.*/start'],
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
  shape: Shape,
  changes: Partial<Spec>,
  interrupt: (id: string) => Promise<void>,
): Promise<void> {
  return withTopology(bed, shape, { persistence: 'none', ...changes }, async (topology) => {
    const containers = await containersOf(bed, topology);
    await keepingData(bed, topology, async () => {
      await interrupt(topology.id);
      await rollingRestart(bed.monitor, topology.id, change, work());
    });
    expect(versions(bed.get(topology.id))).toEqual(['valkey 9']);
    expect(await containersOf(bed, topology)).toEqual(containers);
    // No backup is unfinished, or in the new format.
    const { saved } = await listBackups(await bed.engine());
    const servers = (await backupsOf(bed, topology)).map((id) => saved.find((one) => one.id === id)?.server);
    expect([...new Set(servers)]).toEqual([expect.stringContaining('redis 7.0')]);
  });
}

test.each<[Shape, Partial<Spec>, (keyof typeof POINTS)[]]>([
  ['replication', { replicas: 0 }, ['trial', 'backup', 'saved', 'stopped', 'configured', 'started']],
  ['replication', { replicas: 2 }, ['setAside', 'promoted', 'configured']],
  ['sentinel', { replicas: 1 }, ['demoted', 'promoted', 'started', 'configured']],
  ['cluster', { persistence: 'aof' }, ['electing', 'configured']],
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
  () =>
    finishesAfter('replication', { replicas: 1 }, async (id) => {
      const containers = await containersOf(bed, bed.get(id));
      for (const at of [
        /^Trying the data/,
        /^Copying/,
        /^Restarting/,
        /to rejoin$/,
        /has received/,
        / is master$/,
      ]) {
        const canceling = work((step, cancel) => at.test(step) && cancel());
        await expect(rollingRestart(bed.monitor, id, change, canceling), String(at)).rejects.toThrow(
          Cancelled,
        );
        expect(await containersOf(bed, bed.get(id))).toEqual(containers);
      }
    }),
  300_000,
);
