// @module-tag docker
// @module-tag linux
// The short form of desktop.test.ts, and ports that never come.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startDesktopMachine } from '../../../lab/machines/desktop';
import { testRun } from './main-job';
import { User } from './user';

let neverForward = '';
const user = new User(async (parts) => {
  const machine = await startDesktopMachine(parts);
  ({ neverForward } = machine);
  return machine;
});

test('every port answers after up, restart --wait and add, and a client follows a failover', async () => {
  const { name, firstPort } = await user.up('replication', '--replicas', '1');
  await user.ping(firstPort, 2);
  await user.keys(name, 'write', 'first');
  await user.lab('restart', name, 'replica', '--wait');
  await user.ping(firstPort, 2);
  await user.lab('failover', name);
  await user.lab('add', name, 'replica');
  await user.ping(firstPort, 3);
  await user.keys(name, 'read', 'first');
});

testRun(user);

test('a topology is not ready while one port accepts but never answers', { tags: ['release'] }, async () => {
  const { name, firstPort } = await user.up('replication', '--replicas', '1');
  writeFileSync(join(neverForward, `${firstPort + 1}`), '');
  await expect(user.lab('up', name)).rejects.toThrow(`from this machine: 127.0.0.1:${firstPort + 1}`);
  // The others remain usable.
  await user.keys(name, 'write', 'first');
});

test('with the engine’s socket but none of its ports, nodes can be restarted and added', {
  tags: ['release'],
}, async () => {
  const { name, firstPort } = await user.up('replication', '--replicas', '0');
  for (const port of [firstPort, firstPort + 1]) writeFileSync(join(neverForward, `${port}`), '');
  await user.lab('restart', name, '--wait');
  expect(await user.lab('add', name, 'replica')).toContain(`${name}-${firstPort + 1}`);
  expect(await user.lab('up', name)).toContain('It could not be verified');
});
