// @module-tag docker
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Failure } from '../../../../src/core/model/failure';
import { nodeHealth } from '../../../../src/core/model/health/node-health';
import { render } from '../../../../src/core/model/text';
import { tryAndSaveLogin } from '../../../../src/diagnosis/discovery/enter-password';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { ByHand, ports } from '../../../fixtures/by-hand';
import { work } from '../../../fixtures/fixture';
import { busyboxImage } from '../../../lab/images';

const IMAGE = 'redis:8.0';
const hand = new ByHand();
const { monitor } = hand;
const [first = 0, second = 0, third = 0, fourth = 0, fifth = 0] = ports(5);

const project = (service: string) => [
  '--label',
  `com.docker.compose.project=${hand.name('shop')}`,
  '--label',
  `com.docker.compose.service=${service}`,
];

/** Gives the container `locked` a password that neither its command nor a file tells. */
async function lock(): Promise<void> {
  await hand.until('it listens', async () => (await hand.cli('locked', 'PING')) === 'PONG');
  await hand.cli('locked', 'CONFIG', 'SET', 'requirepass', 'never told');
}

beforeAll(async () => {
  const network = await hand.network('net');
  const conf = await hand.file('redis.conf', 'port 6390\nrequirepass "a \\"b"\n');
  await Promise.all([
    hand.run('web-cache-1', '--net', network, '--network-alias', 'cache', ...project('cache'), IMAGE),
    hand.run(
      'web-copy-1',
      '--net',
      network,
      ...project('copy'),
      IMAGE,
      'redis-server',
      '--replicaof',
      'cache',
      '6379',
    ),
    // Speaks, but not as a server of ours does; says how often it was spoken to.
    hand.run(
      'no-server',
      '--expose',
      '6379',
      await busyboxImage(),
      'sh',
      '-c',
      'while echo HTTP/1.1 400 no | nc -l -p 6379 >/dev/null; do echo hit >>/tmp/hits; done',
    ),
    hand.run('in-file', '-v', `${conf}:/etc/redis.conf`, IMAGE, 'redis-server', '/etc/redis.conf'),
    hand.run('in-env', '-e', 'PW=secret', IMAGE, 'sh', '-c', 'exec redis-server --requirepass "$PW"'),
    hand.run('locked', IMAGE),
    // Says a password where there is none.
    hand.run('open', '-e', 'REDIS_PASSWORD=not mine', IMAGE),
    // Its attempts to connect must not leave this machine.
    hand.run(
      'orphan',
      '--net',
      await hand.network('closed', '--internal'),
      IMAGE,
      'redis-server',
      '--replicaof',
      '10.255.255.1',
      '6400',
    ),
    hand.run('host-a', '--net=host', IMAGE, 'redis-server', '--port', String(first)),
    hand.run(
      'host-b',
      '--net=host',
      IMAGE,
      'redis-server',
      '--port',
      String(second),
      '--replicaof',
      '127.0.0.1',
      String(first),
    ),
    // Neither command nor file tells this port, and the first process is not the server's user's.
    hand.run(
      ...['host-c', '--net=host', 'valkey/valkey:9.1', 'sh', '-c'],
      `echo port ${third} | exec docker-entrypoint.sh valkey-server -`,
    ),
    hand.run('shy', '-p', '127.0.0.1::6379', IMAGE, 'redis-server', '--protected-mode', 'yes'),
    hand.run('left-alone', IMAGE),
    hand.run(
      'many',
      IMAGE,
      'sh',
      '-c',
      'for p in 7001 7002; do redis-server --port $p --save "" & done; redis-server --port 7000; wait',
    ),
    hand.run(
      'users',
      ...[IMAGE, 'redis-server', '--user', 'default', 'off'],
      ...['--user', 'adm', 'on', '>in sight', '~*', '&*', '+@all'],
    ),
    hand.docker(
      'create',
      ...['--name', hand.name('web-late-1'), '--label', `t-found=${hand.prefix}`, '--net', network],
      ...[...project('late'), IMAGE, 'redis-server', '--replicaof', 'cache', '6379'],
    ),
    hand.docker('create', '--name', hand.name('stranger'), '--label', `t-found=${hand.prefix}`, IMAGE),
  ]);
  hand.ignore.push(hand.name('left-*'));
  hand.notServers.push(hand.name('no-server'));
  await lock();
  await hand.until('it follows', async () =>
    /link_status:up/.test(await hand.cli('web-copy-1', 'INFO', 'replication')),
  );
  await hand.discover();
}, 180_000);

afterAll(() => hand.dispose(), 60_000);

const alone = (name: string, state = 'master') =>
  expect(hand.inShort(hand.of(name))).toEqual([`${name} ${state}`]);

test('a Compose project’s topology has the project’s name, and service names are matched to its nodes', {
  tags: ['prefer-docker'],
}, () => {
  const topology = hand.of('web-copy-1');
  expect(topology.name).toBe(hand.name('shop'));
  expect(hand.inShort(topology)).toEqual(['web-cache-1 master', 'web-copy-1 replica', 'web-late-1 created']);
  expect(hand.node('web-copy-1').pollResult).toMatchObject({ replication: { masterHost: 'cache' } });
  expect(hand.node('web-cache-1').otherAddresses).toContain('cache:6379');
});

test('a container that is not a Redis server is not shown, and is probed only once', {
  tags: ['prefer-docker'],
}, async () => {
  const isThere = () => hand.topologies().some((t) => t.nodes.some((n) => n.name === hand.name('no-server')));
  expect(isThere()).toBe(false);
  for (let i = 0; i < 3; i++) await monitor.refresh();
  expect(isThere()).toBe(false);
  // Other labs may be at work on this engine: what counts is how often this one tried.
  expect(hand.log.filter((line) => line.startsWith(hand.name('no-server')))).toEqual([
    `${hand.name('no-server')}, port 6379: not a Redis or Valkey server`,
  ]);
  expect(await hand.docker('exec', hand.name('no-server'), 'cat', '/tmp/hits')).toMatch(/^hit/);
});

test('passwords are found in the file, the command and the environment', { tags: ['prefer-docker'] }, () => {
  alone('in-file');
  expect(hand.node('in-file').port).toBe(6390);
  alone('in-env');
  alone('open');
  expect(JSON.stringify(monitor.store.topologies)).not.toMatch(/secret|a \\\\?"b/);
});

test('a password that cannot be found has to be entered once, and is stored for other windows', {
  tags: ['prefer-docker'],
}, async () => {
  alone('locked', 'auth');
  const id = hand.node('locked').id;
  await expect(
    tryAndSaveLogin({ monitor, operation: work() }, [id], { password: 'wrong' }),
  ).rejects.toMatchObject({
    why: expect.stringContaining('WRONGPASS'),
    remedies: ['enterPassword'],
  });
  alone('locked', 'auth');
  expect(hand.kept.size).toBe(0);
  await tryAndSaveLogin({ monitor, operation: work() }, [id], { password: 'never told' });
  alone('locked');
  expect([...hand.kept.values()]).toContain('never told');
  const other = hand.newLab();
  await hand.discover(other);
  expect(hand.inShort(hand.of('locked', other))).toEqual(['locked master']);
});

test('a password that was entered for one container is not told to the next one of its name', async () => {
  await hand.docker('rm', '-f', '-v', hand.name('locked'));
  await hand.run('locked', IMAGE);
  await lock();
  for (const one of [monitor, hand.newLab()]) {
    await hand.discover(one);
    expect(hand.inShort(hand.of('locked', one))).toEqual(['locked auth']);
  }
});

test('an admin user is found in the server’s start configuration, and another user can be entered by name', async () => {
  alone('users');
  const { id } = hand.node('users');
  const adm = ['--user', 'adm', '--pass', 'in sight', '--no-auth-warning'];
  await hand.cli('users', ...adm, 'ACL', 'SETUSER', 'boss', 'on', '>told', '~*', '&*', '+@all');
  await hand.cli('users', ...adm, 'ACL', 'DELUSER', 'adm');
  await hand.until('it is shut out', async () => {
    await monitor.refresh();
    return hand.inShort(hand.of('users'))[0] === 'users auth';
  });
  await tryAndSaveLogin({ monitor, operation: work() }, [id], { user: 'boss', password: 'told' });
  alone('users');
});

test('several servers in one container are nodes of their own', async () => {
  const all = () =>
    hand
      .topologies()
      .flatMap((t) => t.nodes)
      .filter((n) => n.container?.name === hand.name('many'));
  expect(
    all()
      .map((n) => n.name)
      .sort(),
  ).toEqual(['7000', '7001', '7002'].map((p) => `${hand.name('many')}:${p}`));
  expect(all().map((n) => n.pollResult.kind)).toEqual(['data', 'data', 'data']);
  const ids = new Map(all().map((n) => [n.name, n.id]));
  await hand.cli('many', '-p', '7001', 'REPLICAOF', '127.0.0.1', '7000');
  monitor.setViewing('test', 'all');
  await hand.until('two are one topology', async () =>
    hand
      .topologies()
      .some((t) => t.nodes.length === 2 && t.nodes.every((n) => n.container?.name === hand.name('many'))),
  );
  monitor.setViewing('test', undefined);
  const other = hand.newLab();
  await hand.discover(other);
  // A refresh waits only briefly for containers to be examined.
  other.setViewing('test', 'all');
  const third = ids.get(`${hand.name('many')}:7002`) ?? '';
  await expect.poll(() => other.store.findNode(third)?.node.port, { timeout: 30_000 }).toBe(7002);
  other.setViewing('test', undefined);
});

test('a second server in a container is found once it replicates the first', async () => {
  const before = hand.node('open').id;
  monitor.setViewing('test', 'all');
  const second = ['redis-server', '--port', '6380', '--replicaof', '127.0.0.1', '6379'];
  await hand.docker('exec', '-d', hand.name('open'), ...second);
  await hand.until('both are one topology', async () => {
    const found = hand.inShort(hand.of('open'));
    return found.join() === 'open:6379 master,open:6380 replica';
  });
  monitor.setViewing('test', undefined);
  expect(hand.of('open').nodes[0]?.id).toBe(before);
});

test('a container that is not running is shown only if its configuration names a known master', async () => {
  expect(hand.node('web-late-1').pollResult.kind).toBe('notRunning');
  expect(() => hand.of('stranger')).toThrow();
  await hand.docker('start', hand.name('web-late-1'));
  monitor.setViewing('test', 'all');
  await hand.until('it responds', async () => hand.node('web-late-1').pollResult.kind === 'data');
  monitor.setViewing('test', undefined);
  expect(hand.of('web-late-1').id).toBe(hand.of('web-cache-1').id);
});

test('a master that is not on this engine is shown as absent', () => {
  const topology = hand.of('orphan');
  expect(hand.inShort(topology)).toEqual(['orphan replica', '10.255.255.1:6400 absent']);
  const ghost = topology.nodes[1];
  expect(ghost && render(nodeHealth(ghost, topology).sentence)).toBe(
    'the other nodes cannot reach it (not on this engine)',
  );
});

test('servers in the host’s network are told apart by their ports', () => {
  expect(hand.inShort(hand.of('host-b'))).toEqual(['host-a master', 'host-b replica']);
  expect(hand.node('host-a').port).toBe(first);
  alone('host-c');
  expect(hand.node('host-c').port).toBe(third);
});

test('another server of the host is not taken for part of a container in the host’s network', async () => {
  const server = ['--net=host', IMAGE, 'redis-server', '--port'];
  await hand.run('left-master', ...server, String(fourth));
  await hand.run('host-d', ...server, String(fifth), '--replicaof', '127.0.0.1', String(fourth));
  await hand.until('it is found', async () => {
    await monitor.refresh();
    return monitor.store.topologies.some(({ nodes }) => nodes.some(({ port }) => port === fifth));
  });
  // The port of its master is examined in the next round.
  await hand.discover();
  expect(hand.inShort(hand.of('host-d'))).toEqual(['host-d replica', `127.0.0.1:${fourth} absent`]);
});

test('a server in protected mode is reached all the same', { tags: ['prefer-docker'] }, () => {
  alone('shy');
});

test('an ignored container is not shown', async () => {
  expect(() => hand.of('left-alone')).toThrow();
  hand.ignore.push(hand.name('shy'));
  await monitor.refresh();
  expect(() => hand.of('shy')).toThrow();
});

test('a new container appears without a refresh, and a removed one disappears', {
  tags: ['prefer-docker'],
}, async () => {
  monitor.setViewing('test', 'all');
  await hand.run('late', 'valkey/valkey:9.1');
  await hand.until('it is seen', async () => hand.inShort(hand.of('late'))[0] === 'late master', 5000);
  await hand.cli('late', 'REPLICAOF', await hand.ip('web-cache-1').catch(() => ''), '6379');
  await hand.docker('rm', '-f', '-v', hand.name('late'));
  await hand.until(
    'it is gone',
    async () => hand.topologies().every((t) => !t.nodes.some((n) => n.name === hand.name('late'))),
    5000,
  );
  monitor.setViewing('test', undefined);
});

test('removing a discovered topology is refused, and its container keeps running', async () => {
  await expect(removeTopology({ monitor, operation: work() }, hand.of('orphan').id)).rejects.toBeInstanceOf(
    Failure,
  );
  await sleep(100);
  expect(await hand.docker('inspect', '-f', '{{.State.Running}}', hand.name('orphan'))).toBe('true');
});
