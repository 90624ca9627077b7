import { afterAll, expect, test } from 'vitest';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import type { Backup } from '../../../../src/core/model/backup';
import { Cancelled } from '../../../../src/core/model/failure';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Spec } from '../../../../src/core/model/spec';
import { requireContainer } from '../../../../src/core/model/topology';
import { createBackup, deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { findDataMasters } from '../../../../src/topologies/backup/data-masters';
import { withLoadedBackupServers } from '../../../../src/topologies/backup/restore/loaded-server';
import { emptyMasterForRestore } from '../../../../src/topologies/backup/restore/module-data';
import { readLoadedModules } from '../../../../src/topologies/backup/restore/modules';
import { openRestoreTarget } from '../../../../src/topologies/backup/restore/restore-target';
import { restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { Unavailable } from '../../../lab/unavailable';
import { loadFunctions } from '../backup/every-kind';
import { IMAGE } from './image';

const fixture = new Fixture();
const created: string[] = [];
afterAll(async () => {
  const engine = await fixture.engine();
  for (const { id, topology } of (await listBackups(engine)).completed)
    if (created.includes(topology.id)) await deleteBackup(engine, id);
  await fixture.dispose();
}, 60_000);

const run = (at: NodeSnapshot, line: string): Promise<unknown> => fixture.run(at, ...line.split(' '));
const backUp = (t: TopologySnapshot): Promise<Backup> =>
  createBackup({ monitor: fixture.monitor, operation: work() }, t.id, t.name);

async function create(
  command: string,
  changes: Partial<Spec> = {},
): Promise<[TopologySnapshot, NodeSnapshot]> {
  const t = await fixture.create(
    await fixture.spec('replication', IMAGE, { image: IMAGE, replicas: 1, ...changes }),
  );
  created.push(t.id);
  const master = node(t, ({ index }) => index === 0);
  if (String(await run(master, `COMMAND INFO ${command}`)) === '')
    throw new Unavailable(`an image with ${command}`);
  return [t, master];
}

const createCluster = async (): Promise<TopologySnapshot> => {
  const t = await fixture.create(
    await fixture.spec('cluster', IMAGE, { image: IMAGE, replicasPerMaster: 0 }),
  );
  created.push(t.id);
  return t;
};

const INDEX = [
  'FT.CREATE people PREFIX 1 p: SCHEMA name TEXT PHONETIC dm:en job TEXT',
  'FT.ALIASADD staff people',
  'FT.SYNUPDATE people jobs cook chef',
  'FT.DICTADD words redis',
  'HSET p:1 name john job cook',
];

/** Needs the alias, the phonetic matcher and the synonyms, none of which FT.INFO reports. */
const search = (at: NodeSnapshot): Promise<unknown> =>
  fixture.run(at, 'FT.SEARCH', 'staff', '@name:jon @job:chef', 'NOCONTENT');

test('search indexes come back whole, on replicas too, after a canceled restore, and in a cluster', async () => {
  const [t, master] = await create('FT._LIST');
  for (const line of INDEX) await run(master, line);
  const backup = await backUp(t);
  await run(master, 'FLUSHALL');
  await run(master, 'FT.CREATE later SCHEMA word TEXT');

  const canceled = work((step, cancel) => step.startsWith('Restoring keys') && cancel());
  await expect(
    restoreBackup({ monitor: fixture.monitor, operation: canceled }, backup, t.id),
  ).rejects.toThrow(Cancelled);
  expect(await run(master, 'FT._LIST')).toEqual(['later']);

  expect(await restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, t.id)).toEqual({
    keyCount: 1,
    expiredCount: 0,
  });
  for (const at of t.nodes) {
    expect(await search(at)).toEqual([1, 'p:1']);
    expect(await run(at, 'FT._LIST')).toEqual(['people']);
    expect(await run(at, 'FT.DICTDUMP words')).toEqual(['redis']);
  }

  const cluster = await createCluster();
  await restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, cluster.id);
  for (const at of cluster.nodes) expect(await run(at, 'FT._LIST')).toEqual(['people']);
});

test('without DEBUG, an index that is there stays, and one that is not is named before anything is deleted', async () => {
  const [t, master] = await create('FT._LIST', { extraConfig: ['enable-debug-command no'] });
  for (const line of INDEX) await run(master, line);
  const backup = await backUp(t);
  await run(master, 'RENAME p:1 p:2');
  await restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, t.id);
  expect(await search(master)).toEqual([1, 'p:1']);

  await run(master, 'FT.DROPINDEX people');
  const operation = work();
  await expect(restoreBackup({ monitor: fixture.monitor, operation }, backup, t.id)).rejects.toThrow(
    'indexes people cannot be restored',
  );
  expect(operation.steps).not.toContain('Deleting the current data');
});

test('a time-series rule goes on with its current bucket, and is named if a cluster cannot have it', async () => {
  const [t, master] = await create('TS.CREATERULE');
  for (const line of ['CREATE raw', 'CREATE sums', 'CREATERULE raw sums AGGREGATION sum 10', 'ADD raw 1 5'])
    await run(master, `TS.${line}`);
  const backup = await backUp(t);
  await run(master, 'FLUSHALL');
  expect(await restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, t.id)).toEqual({
    keyCount: 2,
    expiredCount: 0,
  });
  await run(master, 'TS.MADD raw 2 7 raw 11 1');
  for (const at of t.nodes) await expect.poll(() => run(at, 'TS.RANGE sums - +')).toEqual([[0, '12']]);

  const { id } = await createCluster();
  await expect(restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, id)).rejects.toThrow(
    'raw → sums cannot be restored',
  );
  const accepted = await restoreBackup(
    { monitor: fixture.monitor, operation: { ...work(), acceptLoss: true } },
    backup,
    id,
  );
  expect([accepted.keyCount, accepted.remarks?.length]).toEqual([2, 1]);
});

/** Functions are outside of keys too, and every image has them. */
test('a snapshot without keys reaches the master, its replica and its AOF', async () => {
  const [t, master] = await create('FUNCTION', { auth: 'users', tls: true });
  await loadFunctions(fixture, t);
  await run(master, 'SET key value');
  const backup = await backUp(t);
  await run(master, 'FUNCTION FLUSH');
  const engine = await fixture.engine();
  const to = openRestoreTarget(fixture.monitor, await findDataMasters(fixture.monitor, t.id));
  await withLoadedBackupServers(
    engine,
    { image: IMAGE, modules: await readLoadedModules(to.masters[0]) },
    backup,
    NEVER_ABORTED,
    async (from) => {
      for (const server of from)
        await emptyMasterForRestore({ monitor: fixture.monitor, operation: work() }, to.masters[0], {
          kind: 'load',
          keylessRdb: await server.createRdbWithoutKeys(),
          indexes: [],
        });
    },
  ).finally(to.close);
  for (const at of t.nodes) {
    await expect.poll(() => run(at, 'FUNCTION LIST'), { timeout: 20_000 }).toHaveLength(1);
    expect(await run(at, 'DBSIZE')).toBe(0);
  }
  expect(
    (
      await execInContainer(engine, requireContainer(master).id, [
        'sh',
        '-c',
        'cat /data/appendonlydir/*.base.rdb',
      ])
    ).stdout,
  ).toContain('twice');
});
