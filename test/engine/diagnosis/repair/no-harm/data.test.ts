// @module-tag docker
import { expect, test, vi } from 'vitest';
import { LossNotAcceptedFailure } from '../../../../../src/core/model/refuse-loss';
import { totalBackupKeys } from '../../../../../src/topologies/backup/backup-layout';
import { SERVER, UserProject } from '../../../../fixtures/user-project';

vi.setConfig({ testTimeout: 180_000 });

/** Two servers with different histories that replicate each other. */
async function ring(writes: Record<'a' | 'b', string[]>): Promise<UserProject> {
  const project = await UserProject.create();
  for (const [name, commands] of Object.entries(writes)) {
    await project.service(name, SERVER);
    await project.says(name, 'PING', /PONG/);
    for (const command of commands) await project.cli(name, ...command.split(' '));
    await project.cli(name, 'REPLICAOF', '127.0.0.1', '1');
  }
  await project.cli('a', 'REPLICAOF', await project.ip('b'), '6379');
  await project.cli('b', 'REPLICAOF', await project.ip('a'), '6379');
  return project;
}

test('across histories, the replica that has all keys of the other becomes master, and the other is backed up', async () => {
  const project = await ring({ a: ['HSET h x 1 y 2'], b: ['HSET h y 2 x 1', '-n 3 SET new 1 EX 999'] });
  await project.repair('a');
  expect(await project.cli('b', 'ROLE')).toMatch(/^master/);
  expect(await project.cli('a', '-n', '3', 'GET', 'new')).toBe('1');
  // It may as well have deleted that key.
  expect((await project.backups()).map(totalBackupKeys)).toEqual([1]);
});

test('equal contents need no backup, in whatever order they were written', async () => {
  const same = ['SET k v PXAT 9000000000000'];
  const project = await ring({ a: ['HSET h x 1 y 2', ...same], b: ['HSET h y 2 x 1', ...same] });
  await project.repair('a');
  expect(await project.backups()).toEqual([]);
});

test('a key that expires on only one node is a difference', async () => {
  const project = await ring({ a: ['SET k v'], b: ['SET k v EX 9999'] });
  await expect(project.repair('a')).rejects.toThrow(/would discard data that .* does not have \(keys: 1\)/);
});

test('a replica that has seen a flush is preferred to a stale one with keys', async () => {
  const project = await UserProject.create();
  await project.service('a', `${SERVER} --requirepass pw`);
  await project.service('stale', `${SERVER} --replicaof a 6379 --replica-read-only no`);
  await project.says('stale', 'SET deleted 1', /OK/);
  await project.service('b', `${SERVER} --replicaof a 6379 --masterauth pw`);
  await project.says('a', '-a pw SET deleted 1', /OK/);
  await project.says('b', 'GET deleted', /1/);
  await project.says('a', '-a pw FLUSHALL', /OK/);
  await project.says('b', 'DBSIZE', /0/);
  await project.says('stale', 'INFO server', /uptime_in_seconds:([3-9]|\d\d)/);
  await project.docker('kill', project.name('a'));
  await project.cli('b', 'CONFIG', 'SET', 'masterauth', '');
  expect(await project.failOver('b')).toMatch(/-b is now master.*-stale is in the backup/);
});

test('if each has data of its own, the loss needs consent, and is backed up', async () => {
  const project = await ring({
    a: ['SET k mine', '-n 2 SET only here'],
    b: ['MSET k theirs x 1 y 2'],
  });
  const refused = project.repair('a');
  await expect(refused).rejects.toThrow(LossNotAcceptedFailure);
  await expect(refused).rejects.toThrow(/-a would discard data that .*-b does not have \(keys: 2\)/);
  expect(await project.cli('a', 'GET', 'k')).toBe('mine');

  const remarks = await project.repair('a', { acceptLoss: true });
  const backups = await project.backups();
  expect(backups.map(totalBackupKeys)).toEqual([2]);
  expect(remarks).toContain(backups[0]?.name);
  expect(await project.cli('a', 'GET', 'k')).toBe('theirs');
});

test('a replica with other data is backed up before it is reconnected', async () => {
  const project = await UserProject.create();
  await project.service('a', `${SERVER} --requirepass pw`);
  await project.service('b', SERVER);
  await project.says('a', '-a pw MSET x 1 y 2', /OK/);
  await project.says('b', 'SET own 1', /OK/);
  await project.cli('b', 'REPLICAOF', 'a', '6379');
  expect(await project.repair('a')).toMatch(/previous data of .*-b is in the backup/);
  expect((await project.backups()).map(totalBackupKeys)).toEqual([1]);
  await project.says('b', 'GET x', /1/);
});

test('cluster nodes that have lost their nodes.conf are joined around the fullest copies', async () => {
  const project = await UserProject.create();
  // n1 is a replica that had not received the last write of n4.
  const keys = { n1: ['{b}1'], n2: ['c'], n3: ['a'], n4: ['{b}1', '{b}2'] };
  for (const [name, own] of Object.entries(keys)) {
    await project.service(name, ['sh', '-c', `rm -f nodes.conf; exec ${SERVER} --cluster-enabled yes`]);
    await project.says(name, 'CLUSTER ADDSLOTSRANGE 0 16383', /OK/);
    for (const key of own) await project.says(name, `SET ${key} kept`, /OK/);
    await project.docker('restart', project.name(name));
  }
  await project.repair('n1');
  for (const key of Object.values(keys).flat()) await project.says('n2', `-c GET ${key}`, /kept/);
  expect(await project.cli('n1', 'ROLE')).toContain(await project.ip('n4'));
  expect(await project.cli('n4', 'CONFIG', 'GET', 'cluster-allow-reads-when-down')).toMatch(/no$/);
});

test('a replica that was connected to the end is preferred to a stale one with more keys', async () => {
  const project = await UserProject.create();
  await project.service('a', `${SERVER} --requirepass pw`);
  await project.service('stale', `${SERVER} --replicaof a 6379 --replica-read-only no`);
  await project.says('stale', 'MSET k 1 deleted 1', /OK/);
  await project.service('b', `${SERVER} --replicaof a 6379 --masterauth pw`);
  await project.says('a', '-a pw SET k 2', /OK/);
  await project.says('b', 'GET k', /2/);
  await project.says('stale', 'INFO server', /uptime_in_seconds:([3-9]|\d\d)/);
  await project.docker('kill', project.name('a'));
  await project.cli('b', 'CONFIG', 'SET', 'masterauth', '');
  expect(await project.failOver('b')).toMatch(/-b is now master.*-stale is in the backup/);
});

test('a replica follows its master to a new container, instead of becoming a second one', {
  tags: ['release'],
}, async () => {
  const project = await UserProject.create();
  const [command, folder] = [`${SERVER} --dir /conf --appendonly yes`, await project.config('')];
  await project.service('db-1', command, folder);
  await project.service('db-2', `${SERVER} --replicaof ${await project.ip('db-1')} 6379`);
  await project.says('db-1', 'SET old 1', /OK/);
  await project.says('db-2', 'GET old', /1/);
  await project.docker('stop', project.name('db-1'));
  await project.docker('rm', '-v', project.name('db-1'));
  project.notServers.push(project.name('takes-the-address'));
  await project.service('takes-the-address', 'sleep 999');
  await project.service('db-3', command, folder);
  await project.says('db-3', 'SET new 2', /OK/);
  await project.repair('db-2');
  await project.says('db-2', 'GET new', /2/);
  // Only the server's user can delete these.
  await project.docker('exec', project.name('db-3'), 'rm', '-r', '/conf/appendonlydir');
});
