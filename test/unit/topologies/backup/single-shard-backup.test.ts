import { expect, test } from 'vitest';
import type { Backup } from '../../../../src/core/model/backup';
import { isSingleShardBackup } from '../../../../src/topologies/backup/single-shard-backup';

const shard = { node: 'shop-7000', file: 'dump.rdb', keys: 5, bytes: 1 };

const ofNode: Backup = {
  id: 'b1',
  name: 'shop-7000 before 2027-01-09 21:02:01',
  topology: { id: 't1', name: 'shop' },
  shape: 'cluster',
  spec: undefined,
  server: 'redis 8.0.2',
  at: 0,
  shards: [shard],
};

test.each<[string, Partial<Backup>, boolean]>([
  ['a node of a cluster with three shards', { clusterShards: 3 }, true],
  ['the only shard of a cluster', { clusterShards: 1 }, false],
  ['all shards', { clusterShards: 2, shards: [shard, shard] }, false],
  ['a node outside a cluster', { shape: 'sentinel' }, false],
  ['a cluster node, without a count of shards', {}, true],
  ['a whole cluster with one shard, without a count', { name: 'shop before 2027-01-09 21:02:01' }, false],
  [
    'a cluster that is named after its only node, without a count',
    { topology: { id: 't', name: 'shop-7000' } },
    false,
  ],
])('the backup of %s is marked as partial only if it may lack shards', (_, changes, isPart) => {
  expect(isSingleShardBackup({ ...ofNode, ...changes })).toBe(isPart);
});
