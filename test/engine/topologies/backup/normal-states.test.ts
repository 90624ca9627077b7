import { expect, onTestFinished, test } from 'vitest';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import type { Backup } from '../../../../src/core/model/backup';
import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { requireContainer } from '../../../../src/core/model/topology';
import { totalBackupKeys } from '../../../../src/topologies/backup/backup-layout';
import { createBackup, deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { AppFixture } from '../../../fixtures/app-fixture';
import { savedVolumes } from '../../../fixtures/backup-remains';
import { node, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';

const fixture = new AppFixture();

async function backUp({ id, name }: TopologySnapshot): Promise<Backup> {
  const backup = await createBackup({ monitor: fixture.monitor, operation: work() }, id, name);
  onTestFinished(async () => deleteBackup(await fixture.engine(), backup.id));
  return backup;
}

testRows([['allkeys-lru'], forRelease(['volatile-lru'])])(
  'a full cache (%s) is restored, but not into less memory',
  async (policy) => {
    const settings = { replicas: 1, maxmemoryMb: 16, extraConfig: [`maxmemory-policy ${policy}`] };
    const t = await fixture.create(await fixture.spec('replication', 'redis:8.0', settings));
    const master = fixture.master(t.id);
    const connection = await fixture.monitor.connectionTo(master.id);
    for (let i = 0; i < 30_000; i += 20)
      await connection.runAllSettled(
        Array.from({ length: 20 }, (_, n) => ['SET', `k${i + n}`, 'x'.repeat(1000), 'EX', '9000']),
      );
    const backup = await backUp(t);
    expect(totalBackupKeys(backup)).toBeLessThan(20_000);

    const restored = await restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, t.id);

    expect(restored.expiredCount).toBe(0);
    expect(restored.keyCount).toBeGreaterThan(0.9 * totalBackupKeys(backup));
    if (restored.keyCount < totalBackupKeys(backup))
      expect(JSON.stringify(restored.remarks)).toContain('evicted');
    expect(await savedVolumes(await fixture.engine(), t.name)).toHaveLength(2);

    await fixture.run(master, 'CONFIG', 'SET', 'maxmemory', '15mb');
    await expect(
      restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, t.id),
    ).rejects.toThrow(LossNotAcceptedFailure);
  },
);

test('a cluster is backed up while a master still holds the keys of slots that it has given away', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.6', { replicasPerMaster: 0 }));
  const [source, target] = [node(t, (n) => n.index === 0), node(t, (n) => n.index === 1)];
  // The keys with this tag are in slot 3300.
  await fixture.run(source, 'EVAL', "for i = 1, 500 do redis.call('SET', KEYS[1] .. i, i) end", '1', '{b}');
  const keepKeys = ['redis-cli', '-p', String(source.port), 'DEBUG', 'ASM-TRIM-METHOD', 'active', '-1'];
  expect(
    (await execInContainer(await fixture.engine(), requireContainer(source).id, keepKeys)).stdout,
  ).toContain('OK');
  await fixture.run(target, 'CLUSTER', 'MIGRATION', 'IMPORT', '3300', '3300');
  await fixture.see(
    t.id,
    'the slot has moved',
    30_000,
    ({ nodes }) => nodes.filter((n) => claimedSlotsOf(n).length === 2).length === 2,
  );
  expect(await fixture.run(source, 'INFO', 'keyspace')).toContain('keys=500');

  expect(totalBackupKeys(await backUp(t))).toBe(500);
});
