import { expect, test } from 'vitest';
import type { Backup } from '../../../../src/core/model/backup';
import { backupExportFolderName } from '../../../../src/topologies/backup/backup-layout';
import { buildTopLevelRows } from '../../../../src/ui/core/tree/top-rows';
import { sessionsWith } from '../../../fixtures/offline/unreachable-sessions';

const backup: Backup = {
  id: 'b1',
  name: 'paid',
  topology: { id: 't1', name: 'shop' },
  shape: 'replication',
  spec: undefined,
  server: 'redis 8.0.2',
  at: 0,
  shards: [],
};

test('backups stay in the tree without topologies, unless the welcome text has to explain the engine', () => {
  const sessions = sessionsWith();
  const { store } = sessions.main.monitor;
  const labels = (): string[] => buildTopLevelRows(sessions).map(({ appearance: view }) => view.label);
  store.setEngineStatus({ kind: 'ready', name: 'default', version: '28' });
  expect(labels()).toEqual([]);
  store.setBackups([backup]);
  expect(labels()).toEqual(['Create Topology…', 'Start Exercise…', 'Backups']);
  store.setEngineStatus({ kind: 'connecting', name: 'default' });
  expect(labels()).toEqual([]);
  sessions.dispose();
});

test('the row of a backup of one shard says so, and a click compares it', () => {
  const sessions = sessionsWith();
  const { store } = sessions.main.monitor;
  store.setEngineStatus({ kind: 'ready', name: 'default', version: '28' });
  const shards = [{ node: 'shop-7000', file: 'dump.rdb', keys: 5, bytes: 1 }];
  store.setBackups([{ ...backup, shape: 'cluster', shards, clusterShards: 3 }]);
  expect(buildTopLevelRows(sessions).at(-1)?.children[0]?.appearance).toMatchObject({
    description: 'of one shard of shop · 5 keys',
    click: { command: 'redisTopologyLab.compareBackup' },
  });
  sessions.dispose();
});

test("a backup's name cannot lead its export out of the chosen folder", () => {
  expect(backupExportFolderName({ name: 'a/../..\\订单 12:30' })).toBe('a-订单-12-30-backup');
});

test('a backup that is named after its topology does not repeat the name', () => {
  const sessions = sessionsWith();
  const { store } = sessions.main.monitor;
  store.setEngineStatus({ kind: 'ready', name: 'default', version: '28' });
  store.setBackups([backup, { ...backup, id: 'b2', name: 'shop' }]);
  expect(
    buildTopLevelRows(sessions)
      .at(-1)
      ?.children?.map(({ appearance: view }) => view.description),
  ).toEqual(['of shop · 0 keys', '0 keys']);
  sessions.dispose();
});
