import { expect, onTestFinished, test, vi } from 'vitest';
import { createBackup, deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { work } from '../../../fixtures/fixture';
import { headOf } from '../../../fixtures/shards';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';

/** The ports that temporary servers try first. */
const ports = vi.hoisted((): number[] => []);
// Files share their modules, and those that an earlier file has loaded would not get the mock.
vi.hoisted(() => vi.resetModules());
vi.mock('node:crypto', async (original) => {
  const crypto = await original<typeof import('node:crypto')>();
  const randomInt = (...range: [number, number]) =>
    (range[0] === 10_000 && ports.pop()) || crypto.randomInt(...range);
  return { ...crypto, randomInt };
});

const { fixture, create, keepsAll, put } = topologiesPerTest();

/** On the built-in engine, all containers share this machine's ports. */
test('another server on the port of the temporary one is not mistaken for the backup', {
  tags: ['release'],
}, async () => {
  const t = await create('replication', 'redis:8.0');
  const stranger = headOf(await create('replication', 'redis:8.0', { replicas: 1 }));
  await put(headOf(t), 100);
  const backup = await createBackup({ monitor: fixture.monitor, operation: work() }, t.id, t.name);
  // The temporary server exits within milliseconds, so one attempt would seldom reach the stranger.
  const attempts = 30;
  ports.push(...Array(attempts).fill(stranger.port));
  onTestFinished(() => void ports.splice(0));
  await fixture.run(stranger, 'CONFIG', 'RESETSTAT');

  expect(await restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, t.id)).toEqual({
    keyCount: 100,
    expiredCount: 0,
  });
  expect(ports.length).toBeLessThan(attempts);
  expect(await fixture.run(stranger, 'INFO', 'commandstats')).not.toContain('cmdstat_auth');
  await keepsAll(t);
  await deleteBackup(await fixture.engine(), backup.id);
});
