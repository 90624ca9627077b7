// @module-tag release
// @module-tag docker
import { afterAll, expect, test } from 'vitest';
import { ByHand } from '../../fixtures/by-hand';
import { cli, startWithInput } from '../../fixtures/command-line';

const hand = new ByHand();
afterAll(() => hand.dispose());

test('a password opens the named servers that were created elsewhere, and reaches no others', async () => {
  const network = await hand.network('net');
  const servers = ['master', 'replica', 'other'];
  for (const server of servers) {
    await hand.run(server, '--network', network, 'redis:8.0', '--repl-diskless-sync-delay', '0');
    await hand.until('it responds', async () => (await hand.cli(server, 'PING')) === 'PONG');
  }
  await hand.cli('replica', 'REPLICAOF', await hand.ip('master'), '6379');
  await hand.until('it is linked', async () => (await hand.cli('replica', 'ROLE')).includes('connected'));
  // Set at run time, so that no file or argument gives it away.
  for (const server of servers)
    await hand.cli(server, 'CONFIG', 'SET', 'requirepass', server === 'other' ? 'its-own' : 'a secret');
  const name = hand.name('master');
  const given = (password: string, ...args: string[]) =>
    startWithInput(password, ['--password-file', '-', ...args]).ended;

  expect(await cli('status', name)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('--password-env'),
  });
  expect(await given('wrong', 'status', name)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('rejected this password'),
  });
  const { nodes } = JSON.parse((await given('a secret', 'status', name, '--json')).stdout);
  expect(nodes).toMatchObject([{ role: 'master' }, { role: 'replica' }]);
  expect(await given('a secret', 'cli', name, 'INCR', 'n')).toEqual({ code: 0, stdout: '1\n', stderr: '' });
  expect(await hand.cli('other', '-a', 'its-own', 'INFO', 'stats')).toContain('acl_access_denied_auth:0');
});
