import { afterAll, expect, test } from 'vitest';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { createBackup, deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { Fixture, node, work } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

const headOf = (t: TopologySnapshot) => node(t, (n) => n.index === 0);
const keys = (at: NodeSnapshot) => fixture.run(at, 'KEYS', 'k:*');
const restored = async (t: TopologySnapshot): Promise<void> => {
  const backup = await createBackup({ monitor: fixture.monitor, operation: work() }, t.id, `${t.name} s`);
  await fixture.run(headOf(t), 'DEL', 'k:1');
  await restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, t.id);
  await deleteBackup(await fixture.engine(), backup.id);
};

test('Redis 6.2, which does not know PEXPIRETIME, has its data after a restore', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:6.2'));
  const master = headOf(t);
  for (let i = 0; i < 20; i++) await fixture.run(master, 'SET', `k:${i}`, 'v');
  await fixture.run(master, 'SET', 'short', 'v', 'PX', '600000');
  await fixture.run(master, 'SADD', 'set', ...Array.from({ length: 200 }, (_, i) => `member ${i}`));
  await fixture.run(master, 'EXPIRE', 'set', '600');
  await restored(t);
  expect(await fixture.run(master, 'SCARD', 'set')).toBe(200);
  expect(await keys(master)).toHaveLength(20);
  const left = Number(await fixture.run(master, 'PTTL', 'short'));
  expect(left).toBeGreaterThan(500_000);
  expect(left).toBeLessThanOrEqual(600_000);
});

test('a search index finds its documents after a restore', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:8.0'));
  const master = headOf(t);
  await fixture.run(master, 'FT.CREATE', 'index', 'SCHEMA', 'word', 'TEXT');
  for (let i = 0; i < 20; i++)
    await fixture.run(master, 'FT.ADD', 'index', `k:${i}`, '1', 'FIELDS', 'word', 'hello');
  await restored(t);
  expect(
    await fixture.run(master, 'FT.SEARCH', 'index', 'hello', 'NOCONTENT', 'LIMIT', '0', '99'),
  ).toHaveLength(21);
  expect(await keys(master)).toHaveLength(20);
});
