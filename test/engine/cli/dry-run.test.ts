import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { claimedSlotsOf } from '../../../src/core/model/cluster-facts';
import type { NodeSnapshot } from '../../../src/core/model/snapshot';
import { backupsOf, isMaster, withTopology } from '../../fixtures/checked-data';
import { cli, succeed } from '../../fixtures/command-line';
import { Fixture, node } from '../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

const REFUSED = 'This is refused without --accept-loss.';

/** About 10 MB, in slot 3300. */
const fill = (master: NodeSnapshot) =>
  fixture.run(
    master,
    'EVAL',
    "for i = 1, 100 do redis.call('SETRANGE', KEYS[1] .. i, 100000, 'x') end",
    '1',
    '{b}',
  );

const limit = (one: NodeSnapshot) =>
  fixture.run(one, 'CONFIG', 'SET', 'maxmemory', '6mb', 'maxmemory-policy', 'allkeys-lru');

async function remarks(...command: string[]): Promise<string[]> {
  const { plans, ways } = JSON.parse(await succeed(...command, '--dry-run', '--json'));
  return (plans ?? ways)[0].remarks;
}

async function expectLoss({ name }: NodeSnapshot, ...command: string[]): Promise<void> {
  expect((await remarks(...command)).slice(0, 2)).toEqual([expect.stringContaining(name), REFUSED]);
}

test(
  'a dry run names the replica that is too small to be master, and fails if the master could not follow it',
  { tags: ['release'] },
  () =>
    withTopology(fixture, 'replication', { replicas: 1 }, async (topology) => {
      const [master, replica] = [node(topology, isMaster), node(topology, (one) => !isMaster(one))];
      await fill(master);
      expect(await remarks('failover', topology.name)).not.toContain(REFUSED);
      await limit(replica);
      await expectLoss(replica, 'failover', topology.name);
      await expectLoss(replica, 'remove-node', topology.name, master.name);
      const accepted = await remarks('failover', topology.name, '--accept-loss');
      expect(accepted[0]).toContain('maxmemory');
      expect(accepted).not.toContain(REFUSED);
      await fixture.run(replica, 'ACL', 'SETUSER', 'default', '-psync');
      expect(await cli('failover', topology.name, '--dry-run')).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('PSYNC'),
      });
      expect(await fixture.run(master, 'ROLE')).toContain('master');
    }),
);

test('a dry run names the master that has no room for slots, and moves no key', () =>
  withTopology(fixture, 'cluster', { masters: 2, replicasPerMaster: 0 }, async (topology) => {
    const source = node(topology, (one) => claimedSlotsOf(one)[0]?.[0] === 0);
    const target = node(topology, (one) => one !== source);
    const drain = ['reshard', topology.name, '--drain', source.name];
    await fill(source);
    expect(await remarks(...drain)).not.toContain(REFUSED);
    await limit(target);
    await expectLoss(target, ...drain);
    await expectLoss(target, 'remove-node', topology.name, source.name);
    expect([await fixture.run(source, 'DBSIZE'), await fixture.run(target, 'DBSIZE')]).toEqual([100, 0]);
  }));

test(
  'a dry run names the master that has no room for a backup or file, and leaves data and backups as they are',
  { tags: ['release'] },
  () =>
    withTopology(fixture, 'replication', { replicas: 0 }, async (topology) => {
      const folder = mkdtempSync(join(tmpdir(), 'dry-run-'));
      onTestFinished(() => rmSync(folder, { recursive: true }));
      const master = node(topology, isMaster);
      await fill(master);
      const { id } = JSON.parse(await succeed('backup', topology.name, '--json'));
      await succeed('export-backup', id, folder);
      await fixture.run(master, 'FLUSHALL');
      await fixture.run(master, 'SET', 'current', '1');
      expect(await remarks('restore', topology.name, id)).not.toContain(REFUSED);
      await limit(master);
      await expectLoss(master, 'restore', topology.name, id);
      await expectLoss(master, 'import', topology.name, folder);
      expect(await fixture.run(master, 'KEYS', '*')).toEqual(['current']);
      expect(await backupsOf(fixture, topology)).toEqual([id]);
    }),
);
