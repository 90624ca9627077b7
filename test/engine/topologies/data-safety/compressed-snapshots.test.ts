// @module-tag linux
// No server here writes or loads these files: they are snapshots of Valkey 9.1, compressed as 9.2 does it.
import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { readContainerFile, writeContainerFiles } from '../../../../src/core/docker/files/files';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { requireContainer } from '../../../../src/core/model/topology';
import type { NodeVolume } from '../../../../src/core/stored/node-volumes';
import { decodeRdbHeader } from '../../../../src/topologies/data-files/decode-snapshot';
import { discardLeftoverSyncRdbs } from '../../../../src/topologies/data-files/discard-sync-snapshots';
import { EMPTY_RDB } from '../../../../src/topologies/data-files/sync-snapshot';
import { readOrphanedNode } from '../../../../src/topologies/rebuild/orphaned-nodes';
import { killNodes, startNodes, stopNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { planShardStarts } from '../../../../src/topologies/start-stop/prepare-starts';
import { docker } from '../../../fixtures/docker-command';
import { work } from '../../../fixtures/fixture';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { compress } from '../backup/compress';

const { fixture, create, replicated } = topologiesPerTest();

const IMAGE = 'valkey/valkey:9.1';

/** A codec that does not exist. */
const UNKNOWN = Buffer.from(`VCS\x01\x7f\x00\x01${'x'.repeat(99)}`, 'latin1');

async function snapshotOf(node: NodeSnapshot): Promise<Buffer> {
  const snapshot = await readContainerFile(
    await fixture.engine(),
    requireContainer(node).id,
    '/data/dump.rdb',
  );
  if (!snapshot) throw new Error(`${node.name} has no snapshot`);
  return snapshot;
}

const putSnapshot = async (node: NodeSnapshot, content: Buffer): Promise<void> =>
  writeContainerFiles(await fixture.engine(), requireContainer(node).id, '/data', [
    { path: 'dump.rdb', content, mode: 0o600, uid: 999, gid: 999 },
  ]);

async function pair(persistence: 'rdb' | 'none') {
  const t = await create('replication', IMAGE, { persistence, replicas: 1 });
  const [master, replica] = [headOf(t), replicasOf(t)[0]];
  if (!replica) throw new Error('a replica');
  // Makes the first compressed block as large as it can be.
  await fixture.run(master, 'SET', 'text', randomBytes(300_000).toString('base64'));
  return { t, master, replica, all: t.nodes.map(({ id }) => id) };
}

async function stepsFor({ id }: TopologySnapshot, nodes: string[]) {
  const plans = await planShardStarts(
    { monitor: fixture.monitor, topology: await fixture.monitor.queryNodesOrThrow(id), operation: work() },
    nodes,
  );
  return plans.flatMap(({ steps, losses }) =>
    [...steps, ...losses].map(({ kind, node }) => `${kind} ${node}`),
  );
}

const down = ({ id }: TopologySnapshot) =>
  fixture.see(id, 'all nodes have exited', 20_000, ({ nodes }) =>
    nodes.every(({ container }) => container?.state === 'exited'),
  );

test('the beginning of a compressed snapshot is decoded, or said to be unknown', async () => {
  const { master } = await pair('rdb');
  await fixture.run(master, 'SAVE');
  const large = await snapshotOf(master);
  await fixture.run(master, 'FLUSHALL');
  await fixture.run(master, 'SETRANGE', 'zeros', '900', 'x');
  await fixture.run(master, 'CONFIG', 'SET', 'rdbcompression', 'no');
  await fixture.run(master, 'SAVE');
  for (const snapshot of [large, await snapshotOf(master)])
    for (const line of [
      'lz4',
      'lz4 -9 -B4 -BD -BX',
      'lz4 -B100 -BD',
      'zstd',
      `zstd -19 --stream-size=${snapshot.length}`,
    ]) {
      const file = await compress(snapshot, line);
      const { bytes } = await decodeRdbHeader(Buffer.concat([file, Buffer.from('*1\r\n$5\r\nMULTI\r\n')]));
      expect(bytes, line).toEqual(snapshot.subarray(0, 2048));
      expect((await decodeRdbHeader(file.subarray(0, 60))).whyUnreadable, line).toContain(
        'truncated or damaged',
      );
    }
  expect((await decodeRdbHeader(await compress(Buffer.from('other'), 'zstd'))).whyUnreadable).toContain(
    'no snapshot',
  );
});

test('a replica that is ahead is found in compressed snapshots, and never assumed not to be', async () => {
  const { t, master, replica, all } = await pair('rdb');
  await fixture.run(master, 'SAVE');
  await fixture.run(master, 'SET', 'new', 'v');
  await replicated(t);
  await fixture.run(replica, 'SAVE');
  await killNodes({ monitor: fixture.monitor, operation: work() }, all);
  await down(t);
  const [older, newer] = [await snapshotOf(master), await snapshotOf(replica)];
  for (const line of ['lz4 -B4 -BD -BX', 'zstd']) {
    await putSnapshot(master, await compress(older, line));
    await putSnapshot(replica, await compress(newer, line));
    expect(await stepsFor(t, all), line).toContain(`promote ${replica.id}`);
    await putSnapshot(master, await compress(newer, line));
    expect(await stepsFor(t, all), line).toEqual([]);
  }
  await putSnapshot(master, UNKNOWN);
  await putSnapshot(replica, newer);
  expect(await stepsFor(t, all)).toEqual([`backUp ${replica.id}`]);
  await putSnapshot(master, newer);
  await putSnapshot(replica, UNKNOWN);
  await expect(startNodes({ monitor: fixture.monitor, operation: work() }, all)).rejects.toThrow(
    new RegExp(`${replica.name} may have writes that ${master.name} lacks.*could not be backed up`),
  );
  expect(await stepsFor(t, [replica.id])).toEqual([]);
});

test('a master that saved when it was stopped starts beside a snapshot that cannot be decoded', async () => {
  const { t, master, replica, all } = await pair('rdb');
  // After a stop of ours, the note would show that the file is not the one that the server saved.
  for (const node of [master, replica]) await docker('stop', requireContainer(node).name);
  await down(t);
  await putSnapshot(replica, UNKNOWN);
  expect(await stepsFor(t, all)).toEqual([]);
});

test('a compressed snapshot that a synchronization left is recognized by a start and by a rebuild', async () => {
  const { t, master, all } = await pair('none');
  await replicated(t);
  await stopNodes({ monitor: fixture.monitor, operation: work() }, all, { lossAcceptedNodeIds: all });
  await down(t);
  const left = await snapshotOf(master);
  const volume = { isSentinel: false } as NodeVolume;
  const read = async () =>
    readOrphanedNode(await fixture.engine(), volume, requireContainer(master).id, NEVER_ABORTED);

  await putSnapshot(master, await compress(left, 'zstd'));
  expect(await read()).toMatchObject({
    hasSyncRdb: true,
    dataWriterVersion: { product: 'valkey', minor: 1 },
  });
  await discardLeftoverSyncRdbs(fixture.monitor, [master.id]);
  expect((await snapshotOf(master)).toString('latin1')).toBe(EMPTY_RDB);

  await putSnapshot(master, UNKNOWN);
  expect(await read()).toMatchObject({
    hasSyncRdb: true,
    dataWriterVersion: { product: 'valkey', minor: 2 },
  });
  await discardLeftoverSyncRdbs(fixture.monitor, [master.id]);
  expect(await snapshotOf(master)).toEqual(UNKNOWN);
});
