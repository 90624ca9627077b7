import { afterAll, beforeAll, expect, test } from 'vitest';
import { tryAndSaveLogin } from '../../../../src/diagnosis/discovery/enter-password';
import { ByHand, ports } from '../../../fixtures/by-hand';
import { work } from '../../../fixtures/fixture';

const IMAGE = 'redis:7.0';
const hand = new ByHand();
const { monitor } = hand;
const [port = 0, bare = 0] = ports(2);

/** A server whose password stands nowhere that we look. */
const startLocked = async (password: string) => {
  const script = `echo requirepass ${password} | exec redis-server - --port ${port}`;
  await hand.run('locked', IMAGE, 'sh', '-c', script);
  await hand.until('it is found', async () => {
    await monitor.refresh();
    return hand.topologies().length > 0;
  });
  return hand.node('locked');
};

beforeAll(() => monitor.refresh(), 60_000);
afterAll(() => hand.dispose(), 60_000);

test('a password belongs to the container for which it was typed, not to the next one of that name', {
  tags: ['core'],
  timeout: 60_000,
}, async () => {
  const first = await startLocked('one');
  await tryAndSaveLogin({ monitor, operation: work() }, [first.id], { password: 'one' });
  expect([...hand.kept.values()]).toContain('one');
  await hand.docker('rm', '-f', hand.name('locked'));
  await monitor.refresh();
  expect(hand.kept.size, 'of a container that is gone nothing is kept').toBe(0);
  // It refuses who is not told the password, and complains differently to who tells it a wrong one.
  const second = await startLocked('two');
  expect(second.pollResult).toMatchObject({ reason: 'auth', cause: expect.stringContaining('NOAUTH') });
});

test('a server in an image without a shell is reached where its own client says that a route leads to it', async () => {
  const command = ['redis-server', '--port', String(bare), '--requirepass', 'a "b'];
  await hand.run('bare', '-p', `127.0.0.1:${bare}:${bare}`, IMAGE, ...command);
  const asks = () => hand.cli('bare', '-p', String(bare), 'PING');
  await hand.until('it listens', async () => (await asks()).includes('NOAUTH'));
  const shells = ['/bin/sh', '/bin/bash', '/usr/bin/sh', '/usr/bin/bash'];
  await hand.docker('exec', '-u', '0', hand.name('bare'), 'rm', '-f', ...shells);
  await expect(hand.docker('exec', hand.name('bare'), 'sh', '-c', 'true')).rejects.toThrow();
  await hand.until('it is found', async () => {
    await monitor.refresh();
    return hand.node('bare').pollResult.kind === 'data';
  });
}, 60_000);
