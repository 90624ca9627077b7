// @module-tag docker
// A start script that runs with `set -x` prints a password without any word that announces it.
import { afterAll, expect, test } from 'vitest';
import { ByHand } from '../../../fixtures/by-hand';
import { cli, succeed } from '../../../fixtures/command-line';

const hand = new ByHand();
afterAll(() => hand.dispose(), 60_000);

const SERVE = 'redis-server --requirepass "$REDIS_PASSWORD"';

async function startTraced(name: string, password: string, script: string): Promise<string> {
  await hand.run(name, '-e', `REDIS_PASSWORD=${password}`, 'redis:8.0', 'sh', '-xc', script);
  await hand.until('a ready server', async () =>
    (await hand.docker('logs', hand.name(name))).includes('Ready to accept'),
  );
  return hand.name(name);
}

test('a known password is masked in the log and the diagnosis, but not in a reply that the user asks for', async () => {
  const password = 'correct horse+battery';
  const script = `[ -n "$REDIS_PASSWORD" ] && ${SERVE}`;
  const name = await startTraced('traced', password, script);
  expect(await succeed('logs', name)).toContain('[ -n ••• ]');
  expect(await succeed('cli', name, 'CONFIG', 'GET', 'requirepass')).toContain(password);

  // Nothing logs in to a server that has exited, so its password is known only from its variable.
  const own = 'another horse+battery';
  const failing = `${SERVE} --replicaof ${await hand.ip('traced')} 6379; echo "Fatal error: no login with $REDIS_PASSWORD"; exit 1`;
  await hand.run('failing', '-e', `REDIS_PASSWORD=${own}`, 'redis:8.0', 'sh', '-xc', failing);
  await expect.poll(() => hand.docker('logs', hand.name('failing'))).toContain('Ready to accept');
  // The client may be killed with the container.
  await hand.cli('failing', '-a', own, 'SHUTDOWN', 'NOSAVE').catch(String);
  await hand.docker('wait', hand.name('failing'));
  expect(await succeed('logs', name, hand.name('failing'))).toContain('no login with •••');
  for (const command of [['logs'], ['status'], ['status', '--json'], ['diagnose']]) {
    const { stdout, stderr } = await cli(...command, hand.name('failing'));
    expect(stdout).toContain(command[0] === 'logs' ? '•••' : 'failing');
    expect(stdout + stderr, command.join(' ')).not.toMatch(/horse|battery/);
  }
}, 120_000);

test('a password that is an ordinary word is masked only where it stands as a password', async () => {
  const log = await succeed('logs', await startTraced('word', 'redis', `exec ${SERVE}`));
  expect(log).toContain('exec redis-server --requirepass •••');
}, 60_000);
