import { expect, test } from 'vitest';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { restoreAsNewTopology, restoreTopology } from '../../../../src/topologies/backup/backup';
import { backUpNode } from '../../../../src/topologies/backup/create-backup';
import { describeValuePreview } from '../../../../src/topologies/backup/diff/diff';
import { isSingleShardBackup } from '../../../../src/topologies/backup/single-shard-backup';
import { heldContainers } from '../../../fixtures/backup-remains';
import { node, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { contents, everyKind } from './every-kind';
import { KeyRestoreStage, listed } from './key-restore-stage';

const BINARY = Buffer.from([0, 255, 254, 13, 10, 123]);

testRows<[TopologyShape, string, Partial<Spec>]>([
  ['cluster', 'redis:8.8', { auth: 'password' }],
  forRelease(['sentinel', 'redis:7.0', { replicas: 1 }]),
  forRelease(['cluster', 'valkey/valkey:9.1', { auth: 'users', tls: true }]),
  forRelease(['replication', 'redis:6.2', { replicas: 1 }]),
])(
  '%s, %s, %j: every kind of difference is listed, and restoring the keys undoes it',
  async (shape, image, changes) => {
    const stage = await KeyRestoreStage.create(shape, image, changes);
    const hash = Array.from({ length: 20_000 }, (_, i) => [`field ${i}`, 'x'.repeat(20)]).flat();
    await stage.send(...everyKind(2500), ['HSET', 'wide', ...hash], ['SET', '', 'no name']);
    const backup = await stage.backUp();
    expect(await stage.diff(backup)).toEqual({
      counts: { same: 2513, onlyInBackup: 0, different: 0, unchecked: 0, onlyInTopology: 0 },
      keys: [],
    });

    // As many keys as before do not prove that there is no new one.
    await stage.send(['RENAME', 'plain:0', '{plain:0}b']);
    expect(listed(await stage.diff(backup))).toEqual(['onlyInBackup plain:0', 'onlyInTopology {plain:0}b']);

    await stage.send(
      ['RENAME', '{plain:0}b', 'plain:0'],
      ['DEL', BINARY],
      ['DEL', ''],
      ['DEL', 'expires'],
      ['DEL', 'stream'],
      ['SET', 'plain:1', 'another\x1b[31m'],
      ['EXPIRE', 'plain:2', '5000'],
      ['SETRANGE', 'large', '11000000', '!'],
      ['HSET', 'wide', 'field 7', 'changed'],
      ['SET', 'scores', 'another type'],
      ['SET', 'new', 'key'],
    );
    const diff = await stage.diff(backup);
    expect(listed(diff)).toEqual([
      ...['', BINARY.toString('latin1'), 'expires', 'stream'].map((key) => `onlyInBackup ${key}`),
      ...['large', 'plain:1', 'plain:2', 'scores', 'wide'].map((key) => `different ${key}`),
      'onlyInTopology new',
    ]);
    const shown = (name: string): string[] => {
      const { backupValue: inBackup, topologyValue: inTopology } = requireTopologyExists(
        diff.keys.find(({ key }) => key === name),
      );
      return [inBackup, inTopology].map((value) => render(describeValuePreview(value)));
    };
    expect(shown('plain:1')).toEqual(['"value 1"', '"another\\x1b[31m"']);
    expect(shown('scores')).toEqual(['zset (3) two: -2, one: 1.5, three: 3', '"another type"']);
    expect(shown('large')[0]).toMatch(/^"[a-h]{60}…" \(1\d.* MB\)$/);
    expect(shown('plain:2')[1]).toMatch(/^"value 2", expires 20/);
    expect(listed(await stage.diff(backup, 1))).toHaveLength(3);

    expect(await stage.restore(backup, { onlyMissing: true })).toMatchObject({
      addedCount: 4,
      replacedCount: 0,
      safetyBackupName: undefined,
    });
    expect((await stage.diff(backup)).counts).toMatchObject({ onlyInBackup: 0, different: 5 });
    const replaced = await stage.restore(backup, { pattern: '*' });
    expect(replaced).toMatchObject({
      addedCount: 0,
      replacedCount: 5,
      skippedCount: 0,
      changedAfterWriteCount: 0,
      remarks: [],
    });
    expect(listed(await stage.diff(backup))).toEqual(['onlyInTopology new']);

    const engine = await stage.fixture.engine();
    const safety = requireTopologyExists(
      (await listBackups(engine)).completed.find(({ name }) => name === replaced.safetyBackupName),
    );
    expect((await stage.diff(safety)).counts).toMatchObject({ different: 5, onlyInBackup: 0 });
    expect(await heldContainers(engine, backup.id)).toEqual([]);
  },
  180_000,
);

test('the backup of one shard is compared with its slots only, and does not replace the cluster', async () => {
  const stage = await KeyRestoreStage.create('cluster', 'redis:8.8', { replicasPerMaster: 0 });
  const { fixture, app } = stage;
  // The slots of b and f are in the first shard, that of c is in the second, and those of a and d are in the third.
  await stage.send(['SET', 'a', '1'], ['SET', 'b', '1'], ['SET', 'c', '1']);
  const first = node(stage.topology, ({ index }) => index === 0);
  const backup = await backUpNode(
    { monitor: fixture.monitor, topology: stage.topology, operation: work() },
    first,
  );
  expect([backup, await stage.backUp()].map(isSingleShardBackup)).toEqual([true, false]);
  await stage.send(['DEL', 'b'], ['SET', 'f', '1'], ['SET', 'd', '1']);
  expect(listed(await stage.diff(backup))).toEqual(['onlyInBackup b', 'onlyInTopology f']);

  const before = await contents(fixture, stage.topology);
  await expect(restoreTopology(app, backup, stage.topology, { ...work(), acceptLoss: true })).rejects.toThrow(
    'has only one shard of',
  );
  expect(await contents(fixture, stage.topology)).toEqual(before);

  await stage.restore(backup, { onlyMissing: true });
  expect((await contents(fixture, stage.topology)).size).toBe(before.size + 1);

  const anew = await restoreAsNewTopology(app, backup, `${stage.topology.name}-b`, work());
  fixture.adopt(anew.id);
  expect(render(anew.summary)).toMatch(/: 1 key\. .* lacks the keys of the other shards\.$/);
}, 120_000);

test('keys and fields that expire meanwhile are no difference, and each database is compared by itself', async () => {
  const stage = await KeyRestoreStage.create('replication', 'redis:8.8', { replicas: 0 });
  const lua = (script: string) =>
    stage.fixture.run(
      node(stage.topology, () => true),
      'EVAL',
      script,
      '0',
    );
  await lua(`redis.call('SELECT', 3) redis.call('MSET', 'shared', 3, 'gone', 3) redis.call('SELECT', 0)
    redis.call('SET', 'shared', 0)
    for i = 1, 20000 do
      redis.call('SET', 'brief:' .. i, i, 'PX', 1000 + i)
      redis.call('HSET', 'fields:' .. i, 'stays', 1, 'goes', 1)
      redis.call('HPEXPIRE', 'fields:' .. i, 1000 + i, 'FIELDS', 1, 'goes')
    end`);
  const backup = await stage.backUp();
  await lua(
    `redis.call('SELECT', 3) redis.call('DEL', 'gone') redis.call('SELECT', 5) redis.call('SET', 'shared', 5)`,
  );
  expect(listed(await stage.diff(backup))).toEqual(['onlyInBackup db3 gone', 'onlyInTopology db5 shared']);
  await stage.restore(backup, { onlyMissing: true });
  expect(await lua(`redis.call('SELECT', 3) return redis.call('GET', 'gone')`)).toBe('3');
}, 120_000);
