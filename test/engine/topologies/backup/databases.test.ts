import { afterAll, expect, test } from 'vitest';
import { createBackup, deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { Fixture, node, work } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

test('every key is restored into its own database', { tags: ['core'] }, async () => {
  const topology = await fixture.create(await fixture.spec('replication', 'redis:8.8', { replicas: 1 }));
  const master = node(topology, (n) => n.index === 0);
  const inDatabase = (db: string, ...command: string[]) =>
    fixture.run(
      master,
      'EVAL',
      `redis.call('SELECT', ${db}) return redis.call(unpack(ARGV))`,
      '0',
      ...command,
    );
  const databases = ['0', '1', '15'];
  for (const db of databases) await inDatabase(db, 'MSET', 'shared', db, `only:${db}`, db);
  const backup = await createBackup(
    { monitor: fixture.monitor, operation: work() },
    topology.id,
    topology.name,
  );
  for (const db of databases) await inDatabase(db, 'MSET', 'shared', 'changed', 'added', 'later');

  await restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, topology.id);

  for (const db of databases) {
    expect(await inDatabase(db, 'MGET', 'shared', `only:${db}`)).toEqual([db, db]);
    expect(await inDatabase(db, 'DBSIZE')).toBe(2);
  }
  await deleteBackup(await fixture.engine(), backup.id);
});
