// @module-tag docker
// A client writes to a node during the whole repair that discards its data. The backup must have every acknowledged write.

import { expect, test, vi } from 'vitest';
import { repairTopology } from '../../../../../src/diagnosis/repair/repair';
import { totalBackupKeys } from '../../../../../src/topologies/backup/backup-layout';
import { openDedicatedConnection } from '../../../../../src/topologies/nodes/node-handle';
import { work } from '../../../../fixtures/fixture';
import { SERVER, UserProject } from '../../../../fixtures/user-project';

vi.setConfig({ testTimeout: 180_000 });

/** Sets one new key after another on a node. @returns how many it acknowledged while `act` ran */
async function writingTo(
  project: UserProject,
  name: string,
  prefix: string,
  act: () => Promise<unknown>,
): Promise<number> {
  const { nodes } = await project.look(name);
  const node = nodes.find(({ container }) => container?.name === project.name(name));
  if (!node) throw new Error(`${name} was not found`);
  using connection = openDedicatedConnection(project.monitor, node);
  let acknowledged = 0;
  let isWriting = true;
  const writer = (async () => {
    for (let i = 0; isWriting; i++) {
      // A demotion disconnects the clients.
      const [reply] = await connection.runAllSettled([['SET', prefix + i, 'v']], 60_000).catch(() => []);
      if (reply === 'OK') acknowledged++;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  })();
  await act().finally(() => {
    isWriting = false;
  });
  await writer;
  expect(acknowledged).toBeGreaterThan(0);
  return acknowledged;
}

const keysInBackups = async (project: UserProject): Promise<number[]> =>
  (await project.backups()).map(totalBackupKeys);

test('the backup of a master that the sentinels have replaced has every write that it accepted during the repair', async () => {
  const project = await UserProject.create();
  await project.pair();
  await project.look('b');
  await project.cli('b', 'REPLICAOF', 'NO', 'ONE');
  const config = await project.config(`sentinel monitor main ${await project.ip('a')} 6379 1\n`);
  await project.service('s', 'redis-server /conf/server.conf --sentinel', config);
  await project.says('a', 'SET new 1', /OK/);
  await project.says('b', 'SET old 1', /OK/);
  const [finding = ''] = /two-masters-\w+/.exec(await project.repair('b')) ?? [];
  const written = await writingTo(project, 'b', 'k', () =>
    repairTopology(
      project.app,
      project.of('b').id,
      { findingNameOrId: finding },
      { ...work(), acceptLoss: true },
    ),
  );
  expect(await project.cli('b', 'KEYS', '*')).toBe('new');
  expect(await keysInBackups(project)).toEqual([written + 1]);
});

test('a writable replica that is reconnected loses none of the writes that it accepts during the repair', async () => {
  const project = await UserProject.create();
  await project.service('a', `${SERVER} --requirepass pw`);
  await project.service('b', `${SERVER} --replicaof a 6379 --replica-read-only no`);
  await project.says('a', '-a pw SET x 1', /OK/);
  const written = await writingTo(project, 'b', 'k', () => project.repair('a'));
  // What it accepts after its synchronization stays on it.
  const [saved = 0] = await keysInBackups(project);
  expect(saved + Number(await project.cli('b', 'DBSIZE')) - 1).toBe(written);
});

test('the backup of a cluster master that is emptied for duplicate slots has every write made during the repair', async () => {
  const project = await UserProject.create();
  for (const [name, key] of Object.entries({ n1: '{b}', n2: 'c', n3: 'a', n4: '{b}' })) {
    const options = '--cluster-enabled yes --cluster-require-full-coverage no';
    await project.service(name, ['sh', '-c', `rm -f nodes.conf; exec ${SERVER} ${options}`]);
    await project.says(name, 'CLUSTER ADDSLOTSRANGE 0 16383', /OK/);
    await project.says(name, `SET ${key} kept`, /OK/);
    if (name === 'n4')
      await project.cli(
        name,
        'EVAL',
        "for i = 1, 20000 do redis.call('set', '{b}x' .. i, i) end",
        '1',
        '{b}',
      );
    await project.docker('restart', project.name(name));
  }
  await project.says('n1', 'SET {b} kept', /OK/);
  const written = await writingTo(project, 'n1', '{b}', () => project.repair('n1', { acceptLoss: true }));
  expect(await project.cli('n1', 'ROLE')).toContain(await project.ip('n4'));
  expect(await keysInBackups(project)).toEqual([written + 1]);
  expect(await project.cli('n1', 'CONFIG', 'GET', 'min-replicas-to-write')).toMatch(/\n0$/);
});
