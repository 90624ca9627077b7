import { afterAll, expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { describeShapeCompactly } from '../../../../src/core/model/health/describe';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { observedRole } from '../../../../src/core/model/topology';
import { totalBackupKeys } from '../../../../src/topologies/backup/backup-layout';
import { createBackup, deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { createTopologyFromBackup, restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import type { RemovalStrategy } from '../../../../src/topologies/scaling/plan-removal';
import { removeNode } from '../../../../src/topologies/scaling/remove-node';
import { heldContainers, savedVolumes } from '../../../fixtures/backup-remains';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { contents, everyKind, loadFunctions, mastersOf, send } from './every-kind';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

/** Who may come in differs, for data goes over connections that must be let in. */
testRows<[TopologyShape, string, Partial<Spec>]>([
  forRelease(['replication', 'redis:8.0', { auth: 'password' }]),
  forRelease(['sentinel', 'redis:8.0', {}]),
  ['cluster', 'redis:8.0', { auth: 'password' }],
  forRelease(['replication', 'valkey/valkey:9.1', { auth: 'users' }]),
  forRelease(['sentinel', 'valkey/valkey:9.1', { auth: 'password', persistence: 'rdb' }]),
  forRelease(['cluster', 'valkey/valkey:9.1', { auth: 'users', tls: true }]),
  forRelease(['cluster', 'redis:7.0', {}]),
  forRelease(['replication', 'valkey/valkey:8.1', { persistence: 'none' }]),
])(
  '%s, %s, %j: every key comes back, into the same topology and into a new one',
  async (shape, image, changes) => {
    const secrets = changes.auth === 'password' ? { password: 'pw-of-the-test' } : {};
    const topology = await fixture.create(await fixture.spec(shape, image, changes), secrets);
    await send(fixture, topology, everyKind(500));
    await loadFunctions(fixture, topology);
    const before = await contents(fixture, topology);

    const backup = await createBackup(
      { monitor: fixture.monitor, operation: work() },
      topology.id,
      `${topology.name} full`,
    );
    expect(totalBackupKeys(backup)).toBeGreaterThanOrEqual(before.size - 1);
    expect(await heldContainers(await fixture.engine(), backup.id)).toEqual([]);

    await send(fixture, topology, [
      ['DEL', 'list'],
      ['SET', 'plain:1', 'another'],
      ['SET', 'new', 'key'],
    ]);
    for (const master of mastersOf(topology)) await fixture.run(master, 'FUNCTION', 'FLUSH');
    const restored = await restoreBackup(
      { monitor: fixture.monitor, operation: work() },
      backup,
      topology.id,
    );
    expect(restored).toEqual({ keyCount: totalBackupKeys(backup), expiredCount: 0 });
    expect(await contents(fixture, topology)).toEqual(before);

    const name = `${topology.name}-b`;
    const anew = await createTopologyFromBackup(
      { monitor: fixture.monitor, operation: work() },
      backup,
      name,
    );
    fixture.adopt(anew.id);
    expect(anew.restored.keyCount).toBe(totalBackupKeys(backup));
    await fixture.monitor.refresh();
    expect(await contents(fixture, fixture.get(anew.id))).toEqual(before);

    // Removing a topology keeps what was saved of it.
    await removeTopology({ monitor: fixture.monitor, operation: work() }, topology.id);
    const { completed: kept } = await listBackups(await fixture.engine());
    expect(kept.find(({ id }) => id === backup.id)).toEqual(backup);
    await deleteBackup(await fixture.engine(), backup.id);
    expect(await savedVolumes(await fixture.engine(), topology.name)).toEqual([]);
  },
  120_000,
);

test.each<[TopologyShape, RemovalStrategy, Partial<Spec>, string]>([
  ['cluster', 'failover', { masters: 4 }, 'cluster 4+4'],
  ['replication', 'leave', { replicas: 1 }, 'replication 1+0'],
])(
  '%s: a backup taken after a removal (%s) can be restored into a new one',
  { tags: ['release'] },
  async (shape, way, changes, size) => {
    const { id, name } = await fixture.create(await fixture.spec(shape, 'redis:8.6', changes));
    const role = way === 'failover' ? 'master' : 'replica';
    const gone = node(fixture.get(id), (n) => observedRole(n) === role);
    await removeNode(
      { monitor: fixture.monitor, operation: work() },
      new MigrationRegistry(),
      id,
      gone.id,
      way,
    );
    const backup = await createBackup({ monitor: fixture.monitor, operation: work() }, id, name);
    const anew = await createTopologyFromBackup(
      { monitor: fixture.monitor, operation: work() },
      backup,
      `${name}-b`,
    );
    fixture.adopt(anew.id);
    await fixture.monitor.refresh();
    expect(render(describeShapeCompactly(fixture.get(anew.id)))).toBe(size);
    await deleteBackup(await fixture.engine(), backup.id);
  },
);
