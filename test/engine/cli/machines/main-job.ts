import { expect, onTestFinished, test } from 'vitest';
import { quickFailover } from '../../../fixtures/fixture';
import { nextPorts } from '../../../lab/port-blocks';
import { IMAGE, type User } from './user';

const LONG = { timeout: 600_000 };

/** Declares the tests of what most users do. Each command must succeed, and leave the data where a client finds it. */
export function testMainJob(user: User): void {
  const ask = (name: string, port: number, ...command: string[]): Promise<string> =>
    user.lab('cli', name, '--node', `${name}-${port}`, ...command);

  test(
    'replication: create, partition, fail over, stop and start, apply, back up and restore',
    LONG,
    async () => {
      const { name, firstPort } = await user.up('replication', '--replicas', '1');
      await user.ping(firstPort, 2);
      await user.lab('partition', name, `${name}-${firstPort + 1}`);
      await user.keys(name, 'write', 'first');
      expect(Number(await ask(name, firstPort + 1, 'DBSIZE'))).toBe(0);
      await user.lab('heal', name);
      await user.lab('start', name, '--wait');

      await user.lab('failover', name);
      expect(await ask(name, firstPort + 1, 'ROLE')).toMatch(/^master/);
      await user.keys(name, 'read', 'first');

      await user.lab('stop', name);
      await user.lab('start', name, '--wait');
      await user.ping(firstPort, 2);
      await user.keys(name, 'read', 'first');

      await user.lab('backup', name, name);
      onTestFinished(async () => void (await user.lab('remove-backup', name)));
      await user.keys(name, 'write', 'second');
      await user.lab('apply', name, '--replicas', '2', '--set', 'maxmemoryMb=64');
      await user.ping(firstPort, 3);
      expect(await ask(name, firstPort + 2, 'CONFIG', 'GET', 'maxmemory')).toContain(`${64 * 2 ** 20}`);
      await user.keys(name, 'read', 'second');

      await user.lab('down', name);
      await user.lab('restore', name, name, '--create');
      await user.ping(firstPort, 2);
      await user.keys(name, 'read', 'first');
    },
  );

  test('Sentinel: create, fail over, and a drill', LONG, async () => {
    const quick = Object.entries(quickFailover(5000)).flatMap(([field, ms]) => ['--set', `${field}=${ms}`]);
    const { name, firstPort, firstSentinelPort } = await user.up('sentinel', '--replicas', '1', ...quick);
    await Promise.all([user.ping(firstPort, 2), user.ping(firstSentinelPort, 3)]);
    await user.keys(name, 'write', 'first');

    await user.lab('failover', name);
    expect(await ask(name, firstPort + 1, 'ROLE')).toMatch(/^master/);
    await user.keys(name, 'read', 'first');

    await user.lab('drill', name, '--fault', 'kill');
    await user.ping(firstPort, 2);
    expect(await ask(name, firstPort, 'ROLE')).toMatch(/^master/);
    await user.keys(name, 'read', 'first');
  });

  test(
    'cluster: create, add a shard, reshard, fail over, stop and start, back up and restore',
    LONG,
    async () => {
      const { name, firstPort } = await user.up('cluster', '--replicas', '0');
      await user.ping(firstPort, 3);
      await user.keys(name, 'write', 'first');

      await user.lab('add', name, 'shard', '--replicas', '1');
      await user.ping(firstPort, 5);
      const added = firstPort + 3;
      await user.lab('reshard', name, '--slots', '1000', '--to', `${name}-${added}`);
      expect(Number(await ask(name, added, 'DBSIZE'))).toBeGreaterThan(0);
      await user.lab('failover', name, `${name}-${added}`);
      expect(await ask(name, added + 1, 'ROLE')).toMatch(/^master/);
      await user.keys(name, 'read', 'first');

      await user.lab('backup', name, name);
      onTestFinished(async () => void (await user.lab('remove-backup', name)));
      await user.keys(name, 'write', 'second');
      await user.lab('stop', name);
      await user.lab('start', name, '--wait');
      await user.ping(firstPort, 5);
      await user.keys(name, 'read', 'second');

      await user.lab('restore', name, name, '--yes');
      await user.keys(name, 'read', 'first');
    },
  );

  testRun(user);

  test('the library, with TLS and a password: every node answers, also after a restart', LONG, async () => {
    const options = {
      image: IMAGE,
      replicas: 1,
      tls: true,
      auth: 'password',
      firstPort: nextPorts().firstPort,
    };
    expect(await user.run('node', 'program.cjs', 'library', JSON.stringify(options))).toBe('library: done\n');
  });
}

export function testRun(user: User): void {
  test('run: every node of a cluster answers when the program starts', LONG, async () => {
    // With clients on the host, the ports would all belong to one container, which starts well before the nodes.
    const shape = ['--shape', 'cluster', '--replicas', '0', '--clients', 'containers'];
    const where = ['--image', IMAGE, '--port', `${nextPorts().firstPort}`];
    expect(await user.lab('run', ...shape, ...where, '--', 'node', 'program.cjs', 'write', 'run')).toBe(
      'write: done\n',
    );
  });
}
