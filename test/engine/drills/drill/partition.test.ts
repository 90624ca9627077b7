// @module-tag docker
import { expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Spec } from '../../../../src/core/model/spec';
import { observedRole } from '../../../../src/core/model/topology';
import { deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { backupsOf } from '../../../fixtures/checked-data';
import { cli, start } from '../../../fixtures/command-line';
import { quickFailover } from '../../../fixtures/fixture';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { forRelease, testRows } from '../../../fixtures/variants';
import { ledgerOf } from './write-ledger';

const { fixture, create } = topologiesPerTest();

const quick = { ...quickFailover(2000), nodeTimeoutMs: 2000, replicas: 1 };

/** Partitions the first master, and checks the report against a ledger. */
async function splitBrain(t: TopologySnapshot) {
  const old = headOf(t);
  const heir = requireTopologyExists(replicasOf(t)[0]);
  const expectLost = await ledgerOf(old, heir);
  const { stdout, stderr } = await cli('drill', t.name, old.name, '--fault', 'partition', '--json');
  expect(stdout, stderr).toContain('was partitioned from the other nodes');
  const result = JSON.parse(stdout);
  expect(result.recovered).toBe(true);
  expectLost(result.lostWrites);
  const now = await fixture.monitor.queryNodesOrThrow(t.id, { relist: true });
  expect(now.partition).toBeUndefined();
  expect(now.nodes.filter((node) => observedRole(node) === 'master').map(({ id }) => id)).toContain(heir.id);
  return result;
}

testRows<[Spec['shape'], string, Partial<Spec>]>([
  ['sentinel', 'redis:8.0', { clients: 'host' }],
  forRelease(['cluster', 'redis:7.0', {}]),
])(
  'a partitioned master of a %s topology on %s loses the writes of the client that stays with it',
  async (shape, image, more) => {
    const { lostWrites } = await splitBrain(
      await create(shape, image, { ...quick, ...more } as Partial<Spec>),
    );
    expect(lostWrites).toBeGreaterThan(20);
  },
  120_000,
);

test('min-replicas-to-write limits the loss', { tags: ['release'], timeout: 180_000 }, async () => {
  const t = await create('sentinel', 'redis:7.0', { ...quick, clients: 'containers' });
  const unlimited = await splitBrain(t);
  const now = await fixture.monitor.queryNodesOrThrow(t.id);
  await fixture.run(headOf(now), 'CONFIG', 'SET', 'min-replicas-to-write', '1', 'min-replicas-max-lag', '1');
  const limited = await splitBrain(now);
  expect(limited.lostWrites).toBeGreaterThan(0);
  expect(limited.lostWrites).toBeLessThan(unlimited.lostWrites / 2);
});

test('the next command heals the partition of a killed drill, and backs up what the old master discards', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const t = await create('sentinel', 'redis:7.0', { ...quick, clients: 'containers' });
  const { child, lines, ended } = start('drill', t.name, '--fault', 'partition');
  for await (const line of lines)
    if (line.includes('Waiting for a replica to take over')) child.kill('SIGKILL');
  await ended;
  const heir = requireTopologyExists(replicasOf(t)[0]);
  await expect
    .poll(() => fixture.run(heir, 'INFO', 'replication'), { timeout: 30_000 })
    .toContain('role:master');
  expect((await fixture.monitor.queryNodesOrThrow(t.id, { relist: true })).partition?.cutOffNodeIds).toEqual([
    headOf(t).id,
  ]);
  const { stderr } = await cli('status', t.name);
  const backups = await backupsOf(fixture, t);
  for (const id of backups) await deleteBackup(await fixture.engine(), id);
  expect(stderr).toContain('Its fault was undone, and its keys were deleted');
  expect(backups).toHaveLength(1);
  expect((await fixture.monitor.queryNodesOrThrow(t.id, { relist: true })).partition).toBeUndefined();
});
