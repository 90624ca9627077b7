// @module-tag docker
import { afterAll, expect, test } from 'vitest';
import { announcedClientLocation } from '../../../../src/core/model/connection-info';
import { Cancelled } from '../../../../src/core/model/failure';
import { totalBackupKeys } from '../../../../src/topologies/backup/backup-layout';
import { createBackup, deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { createTopologyFromBackup, restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { setAnnouncedEndpoints } from '../../../../src/topologies/nodes/announce-endpoints';
import { ByHand, ports } from '../../../fixtures/by-hand';
import { work } from '../../../fixtures/fixture';

const hand = new ByHand();
afterAll(() => hand.dispose(), 60_000);

test('a cluster from docker run can redirect clients to this machine and back, and be backed up and restored', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const network = await hand.network('net');
  const numbers = ports(3);
  for (const port of numbers) {
    const server = ['redis-server', '--port', String(port), '--cluster-enabled', 'yes'];
    await hand.run(
      `n${port}`,
      '--network',
      network,
      '-p',
      `127.0.0.1:${port}:${port}`,
      'redis:7.0',
      ...server,
    );
  }
  const addresses = await Promise.all(numbers.map(async (port) => `${await hand.ip(`n${port}`)}:${port}`));
  const [first = 0] = numbers;
  const cli = (...args: string[]) => hand.cli(`n${first}`, '-p', String(first), ...args);
  await hand.until('the servers answer', async () => (await cli('PING')) === 'PONG');
  await cli('--cluster', 'create', ...addresses, '--cluster-yes');
  // A node may still refuse for a moment: "CLUSTERDOWN".
  for (let i = 0; i < 30; i++)
    await hand.until(
      `key ${i} is written`,
      async () => (await cli('-c', 'SET', `key:${i}`, `${i}`)) === 'OK',
    );
  const { monitor } = hand;
  await hand.until('it is seen', async () => {
    await monitor.refresh();
    return hand.of(`n${first}`).nodes.length === 3;
  });
  const { id } = hand.of(`n${first}`);

  // Nothing can be written where there is no file: said, not refused.
  const forgetful = await setAnnouncedEndpoints({ monitor, operation: work() }, id, 'host');
  expect(forgetful).toHaveLength(3);
  expect(announcedClientLocation(hand.of(`n${first}`))).toBe('host');
  await setAnnouncedEndpoints({ monitor, operation: work() }, id, 'containers');
  expect(announcedClientLocation(hand.of(`n${first}`))).toBe('containers');

  const backup = await createBackup({ monitor, operation: work() }, id, `${hand.prefix} by hand`);
  expect([totalBackupKeys(backup), backup.spec]).toEqual([30, undefined]);
  await expect(createTopologyFromBackup({ monitor, operation: work() }, backup, 'another')).rejects.toThrow(
    'cannot be recreated',
  );
  await cli('-c', 'SET', 'key:7', 'changed');
  expect(await restoreBackup({ monitor, operation: work() }, backup, id)).toEqual({
    keyCount: 30,
    expiredCount: 0,
  });
  expect(await cli('-c', 'GET', 'key:7')).toBe('7');
  await deleteBackup(await monitor.connect(), backup.id);
});

test('a backup does not delete the snapshot that the user has taken of a server without save points', async () => {
  const { monitor } = hand;
  await hand.run('saved', 'redis:7.0', 'redis-server', '--save', '');
  await hand.until('it answers', async () => (await hand.cli('saved', 'SET', 'k', 'v')) === 'OK');
  await hand.until('it is seen', async () => {
    await monitor.refresh();
    return hand.of('saved').nodes.length === 1;
  });
  const { id } = hand.of('saved');
  const files = () => hand.docker('exec', hand.name('saved'), 'ls', '/data');
  // In microseconds: the backup has to wait for this save, and is cancelled meanwhile.
  await hand.cli('saved', 'CONFIG', 'SET', 'rdb-key-save-delay', '3000000');
  await hand.cli('saved', 'BGSAVE');
  const cancelled = work((step, cancel) => step.startsWith('Taking') && cancel());
  await expect(createBackup({ monitor, operation: cancelled }, id, hand.prefix)).rejects.toThrow(Cancelled);
  await hand.cli('saved', 'CONFIG', 'SET', 'rdb-key-save-delay', '0');
  await expect.poll(files, { timeout: 30_000 }).toMatch(/^dump.rdb/m);
  await deleteBackup(
    await monitor.connect(),
    (await createBackup({ monitor, operation: work() }, id, hand.prefix)).id,
  );
  expect(await files()).toMatch(/^dump.rdb/m);
});
