import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import type { Backup } from '../../../../src/core/model/backup';
import { NEVER_ABORTED, type OperationContext } from '../../../../src/core/model/operation-context';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { createHeadlessApplication } from '../../../../src/features';
import { restoreTopology } from '../../../../src/topologies/backup/backup';
import { createBackup } from '../../../../src/topologies/backup/create-backup';
import { findDataMasters } from '../../../../src/topologies/backup/data-masters';
import { compareRestoredKeys } from '../../../../src/topologies/backup/restore/compare-keys';
import { withLoadedBackupServers } from '../../../../src/topologies/backup/restore/loaded-server';
import { readLoadedModules } from '../../../../src/topologies/backup/restore/modules';
import { openRestoreTarget } from '../../../../src/topologies/backup/restore/restore-target';
import { selectBackup } from '../../../../src/topologies/up/propose-restore';
import { deleteBackupsOf } from '../../../fixtures/backups';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';

const IMAGE = 'redis:8.0';
const fixture = new Fixture();
const app = createHeadlessApplication(fixture.monitor, 'test', '0.0.0');
let topology: TopologySnapshot;
let master: NodeSnapshot;

const run = (line: string): Promise<unknown> => fixture.run(master, ...line.split(' '));
const backUp = (operation = work()): Promise<Backup> =>
  createBackup({ monitor: fixture.monitor, operation }, topology.id, topology.name);
const restore = async (backup: Backup, operation: OperationContext = work()): Promise<string> =>
  render((await restoreTopology(app, backup, topology, operation)).summary);
const backups = async (): Promise<Backup[]> =>
  (await listBackups(await fixture.engine())).completed.filter(
    (backup) => backup.topology.id === topology.id,
  );

/** Runs a shell command in the master's container, before the operation goes on with a step. */
const atStep = (start: string, script: string): ReturnType<typeof work> =>
  work(
    (step) =>
      step.startsWith(start) &&
      execFileSync('docker', ['exec', requireContainer(master).id, 'sh', '-c', script]),
  );
const cli = (command: string): string => `redis-cli -p ${master.port} ${command}`;
/** Only a user who is created during the restore is not locked out. */
const asNewUser = (command: string): string =>
  `${cli("ACL SETUSER late on nopass '~*' +@all")} && ${cli(`--user late --pass any ${command}`)}; ${cli('ACL DELUSER late')}`;

beforeAll(async () => {
  topology = await fixture.create(await fixture.spec('replication', IMAGE, { replicas: 1 }));
  master = node(topology, ({ index }) => index === 0);
});
beforeEach(async () => {
  await run('CONFIG SET maxmemory 0');
  await run('FLUSHALL');
  return () => deleteBackupsOf(app, topology);
});
afterAll(async () => {
  await fixture.dispose();
  await app.close();
}, 60_000);

/** Backs up 20 MB of keys that expire, and leaves a single other key. */
async function largeBackup(): Promise<Backup> {
  await fixture.run(
    master,
    'EVAL',
    "for i = 1, 2000 do redis.call('SETEX', i, 9000, string.rep('x', 10000)) end",
    '0',
  );
  const backup = await backUp();
  await run('FLUSHALL');
  await run('SET previous data');
  return backup;
}

testRows([forRelease(['noeviction']), ['volatile-lru']])(
  '%s: data that does not fit is restored only if the loss is accepted',
  async (policy) => {
    const backup = await largeBackup();
    await run(`CONFIG SET maxmemory 12mb maxmemory-policy ${policy}`);
    const refused = work();
    await expect(restore(backup, refused)).rejects.toThrow(
      /not have enough memory for about 2\d.* MB.* maxmemory is 12/,
    );
    expect(refused.steps).not.toContain('Deleting the current data');

    const said = await restore(backup, { ...work(), acceptLoss: true });
    expect(said).toMatch(policy === 'noeviction' ? /keys were rejected/ : /evicted [\d,]+ keys/);
    expect(said).not.toContain('2,000 keys');
    expect(said).toContain(`The previous data is kept as "${(await backups())[0]?.name}"`);
    expect(await run('DBSIZE')).toBeGreaterThan(100);
  },
);

test('evictions that were not foreseen bring the previous data back', async () => {
  const operation = atStep('Deleting', cli('CONFIG SET maxmemory 12mb maxmemory-policy allkeys-lru'));
  await expect(restore(await largeBackup(), operation)).rejects.toThrow(LossNotAcceptedFailure);
  expect(await run('KEYS *')).toEqual(['previous']);
});

test('a key that goes missing fails the restore, even if another takes its place', async () => {
  await run('SETEX cart 9000 saved');
  const backup = await backUp();
  await run('SET cart previous');
  await expect(restore(backup, atStep('Checking', asNewUser('RENAME cart other')))).rejects.toThrow(
    '1 of 1 keys are missing: db0 "cart"',
  );
  expect(await run('MGET cart other')).toEqual(['previous', null]);
  expect(await backups()).toEqual([backup]);
});

test('the previous data stays in a backup that the result names, and can be restored', async () => {
  await run('SET cart saved');
  const backup = await backUp();
  await run('SET cart previous');
  const { summary: what, safetyBackupName: safetyBackup } = await restoreTopology(
    app,
    backup,
    topology,
    work(),
  );
  expect(render(what)).toBe(
    `Restored "${backup.name}": 1 key. The previous data is kept as "${safetyBackup}".`,
  );
  await restore(selectBackup(await backups(), safetyBackup ?? ''));
  expect(await run('GET cart')).toBe('previous');
});

test('a key that a client overwrites is reported, and the safety backup stays', async () => {
  await run('SET cart saved');
  expect(await restore(await backUp(), atStep('Checking', asNewUser('SET cart newer')))).toContain(
    '1 key differs',
  );
  expect(await backups()).toHaveLength(2);
});

test('keys and fields that expire during the restore are not missed', async () => {
  const script = `for i = 1, 3000 do
    redis.call('PSETEX', i, 10 * i, 'v')
    redis.call('HSET', 'h' .. i, 'a', 1, 'b', 2)
    redis.call('HPEXPIRE', 'h' .. i, 10 * i, 'FIELDS', 2, 'a', i % 2 == 0 and 'b' or 'c') end`;
  await fixture.run(master, 'EVAL', script, '0');
  expect(await restore(await backUp())).toMatch(/more had expired in the meantime\. The previous/);
});

test('a server without scripts and with other encodings passes the check', {
  tags: ['release'],
}, async () => {
  for (const line of ['HSET hash a 1 b 2', 'ZADD scores 0.1 a', `XADD stream * a ${'x'.repeat(99)}`])
    await run(line);
  const backup = await backUp();
  await run('ACL SETUSER default -eval');
  await run('CONFIG SET rdbcompression no hash-max-listpack-entries 0 zset-max-listpack-entries 0');
  try {
    expect(await restore(backup)).toMatch(/: 3 keys\. The previous/);
  } finally {
    await run('ACL SETUSER default +@all');
  }
});

// Among many small keys, strings are compared in another way.
testRows([[0], forRelease([5000])])(
  'among %i other keys, the check notices a change to any type, expiry or database',
  async (others) => {
    await fixture.run(
      master,
      'EVAL',
      `for i = 1, ${others} do redis.call('SET', i, string.rep('x', i % 3)) end`,
      '0',
    );
    const changes = [
      ['SET string a', 'SET string b'],
      ['SET expiring a EX 9000', 'EXPIRE expiring 9001'],
      ['RPUSH list a b', 'LMOVE list list LEFT RIGHT'],
      ['SADD set a', 'SADD set b'],
      ['ZADD scores 1 a', 'ZADD scores 2 a'],
      ['HSET hash a 1', 'HSET hash a 2'],
      ['HSET fields a 1', 'HEXPIRE fields 9000 FIELDS 1 a'],
      ['XADD stream 1 a 1', 'XGROUP CREATE stream readers 0'],
      ['MSET moved a kept a', 'MOVE moved 2'],
    ] as const;
    for (const [create] of changes) await run(create);
    const backup = await backUp();
    for (const [, change] of changes) await run(change);
    const to = openRestoreTarget(fixture.monitor, await findDataMasters(fixture.monitor, topology.id));
    const software = { image: IMAGE, modules: await readLoadedModules(to.masters[0]) };
    const found = await withLoadedBackupServers(
      await fixture.engine(),
      software,
      backup,
      NEVER_ABORTED,
      (from) => compareRestoredKeys(from, to, () => {}, NEVER_ABORTED),
    ).finally(to.close);
    expect(found).toMatchObject({ different: 8, missing: 1, extra: 1, unchecked: 0 });
  },
);

test('a snapshot that is damaged, or lacks keys, is not called a backup', async () => {
  await run('SET cart saved');
  await expect(
    backUp(atStep('Copying', 'cp /data/dump.rdb /data/old; sed -i s/saved/SAVED/ /data/dump.rdb')),
  ).rejects.toThrow(/checksum|CRC/);
  await run('SET second key');
  await expect(backUp(atStep('Copying', 'mv /data/old /data/dump.rdb'))).rejects.toThrow(
    'only 1 of its 2 keys',
  );
  expect(await backups()).toEqual([]);
});
