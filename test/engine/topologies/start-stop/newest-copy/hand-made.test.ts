// @module-tag docker
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { readStopPositionRecords } from '../../../../../src/core/docker/records/stop-records';
import { ByHand } from '../../../../fixtures/by-hand';
import { cli, succeed } from '../../../../fixtures/command-line';
import { forRelease, testRows } from '../../../../fixtures/variants';

const IMAGE = 'redis:8.0';
let hand: ByHand;
beforeEach(() => {
  hand = new ByHand();
});
afterEach(() => hand.dispose());

testRows<[string, string[], string]>([
  ['a shell', [IMAGE], 'echo starting && redis-server; true'],
  ['an init process and a shell', ['--init', IMAGE], 'echo starting && redis-server; true'],
  forRelease(['a shell that Docker restarts', ['--restart', 'always', IMAGE], 'redis-server; true']),
  forRelease(['a script that never ends', [IMAGE], 'redis-server & tail -f /dev/null']),
])('a server behind %s saves and restarts', async (_, options, script) => {
  await hand.run('a', ...options, 'sh', '-c', script);
  await expect.poll(() => hand.cli('a', 'SET', 'k', 'kept')).toBe('OK');
  const before = /run_id:\w+/.exec(await hand.cli('a', 'INFO'))?.[0];
  await succeed('--timeout', '60s', 'restart', hand.name('a'));
  expect(await hand.cli('a', 'GET', 'k')).toBe('kept');
  expect(await hand.cli('a', 'INFO')).not.toContain(before);
});

testRows<['id' | 'name', string, string[]]>([
  ['id', 'a password', ['--requirepass', 'secret']],
  forRelease(['name', 'no logs', ['--requirepass', 'secret', '--logfile', 'redis.log']]),
])(
  'a pair in which only the replica saves is stopped and started by its %s, with %s',
  async (field, _, options) => {
    const server = [
      '--net',
      await hand.network('net'),
      IMAGE,
      'redis-server',
      '--repl-diskless-sync-delay',
      '0',
      ...options,
    ];
    await hand.run('a', ...server, '--save', '');
    await hand.run(
      'b',
      ...server,
      '--appendonly',
      'yes',
      '--replicaof',
      hand.name('a'),
      '6379',
      '--masterauth',
      'secret',
    );
    const send = (node: string, ...words: string[]) => hand.cli(node, '-a', 'secret', '-n', '3', ...words);
    await expect.poll(() => send('b', 'INFO')).toContain('master_link_status:up');
    await send('a', 'SET', 'k', 'kept', 'EX', '1000');
    await hand.discover();
    const topology = hand.monitor.store.findNode(hand.node('a').id)?.topology[field] ?? '';
    const containers = await Promise.all(
      ['a', 'b'].map((node) => hand.docker('inspect', '-f', '{{.Id}}', hand.name(node))),
    );
    const noted = async () =>
      (await readStopPositionRecords(await hand.monitor.connect())).filter(({ container }) =>
        containers.join().includes(container),
      );
    await succeed('stop', topology);
    expect(await noted()).toHaveLength(2);
    await succeed('start', topology);
    expect(await noted()).toEqual([]);
    expect([await send('a', 'GET', 'k'), await send('b', 'GET', 'k')]).toEqual(['kept', 'kept']);
    expect(await send('a', 'ROLE')).toMatch(/^master/);
  },
);

test('a server that saves to a tmpfs is not stopped without consent', { tags: ['release'] }, async () => {
  await hand.run('a', '--tmpfs', '/data', IMAGE, '--appendonly', 'yes');
  await expect.poll(() => hand.cli('a', 'SET', 'k', 'kept')).toBe('OK');
  expect(await cli('stop', hand.name('a'))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('only in memory'),
  });
});

test('a master whose files are not where its settings say is not taken for empty', {
  tags: ['release'],
}, async () => {
  const place = ['--net', await hand.network('net'), IMAGE];
  await hand.run('a', ...place, 'sh', '-c', 'cd /tmp && exec redis-server --repl-diskless-sync-delay 0');
  await hand.run('b', ...place, '--replicaof', hand.name('a'), '6379');
  await hand.cli('a', 'SET', 'k', 'old');
  await expect.poll(() => hand.cli('b', 'GET', 'k')).toBe('old');
  await hand.docker('stop', hand.name('b'));
  await hand.cli('a', 'SET', 'k', 'new');
  await hand.docker('stop', hand.name('a'));
  await succeed('start', `${hand.name('a')},${hand.name('b')}`);
  expect(await hand.cli('a', 'GET', 'k')).toBe('new');
});

test('up says that it has not started the Compose project of the same name', {
  tags: ['release'],
}, async () => {
  await hand.run('a', '--label', `com.docker.compose.project=${hand.prefix}`, IMAGE);
  onTestFinished(async () => void (await cli('down', hand.prefix)));
  const { stderr } = await cli('up', hand.prefix, '--replicas', '0', '--image', IMAGE);
  expect(stderr).toContain('created elsewhere also go by the name');
});

test('a sentinel that could not start without the old master is told of its successor', {
  tags: ['release'],
}, async () => {
  const place = ['--net', await hand.network('net'), IMAGE];
  const server = (name: string) => [
    ...place,
    '--repl-diskless-sync-delay',
    '0',
    '--replica-announce-ip',
    hand.name(name),
  ];
  await hand.run('a', ...server('a'), '--save', '');
  await hand.run('b', ...server('b'), '--replicaof', hand.name('a'), '6379');
  await hand.cli('a', 'SET', 'k', 'kept');
  await expect.poll(() => hand.cli('b', 'GET', 'k')).toBe('kept');
  const conf = `sentinel resolve-hostnames yes\\nsentinel announce-hostnames yes\\nsentinel monitor m ${hand.name('a')} 6379 1\\n`;
  const script = `redis-cli -h ${hand.name('a')} PING && printf '${conf}' > s.conf && exec redis-server s.conf --sentinel`;
  await hand.run('s', ...place, 'sh', '-c', script);
  const named = () => hand.cli('s', '-p', '26379', 'INFO', 'sentinel');
  await expect.poll(named).toContain('slaves=1');
  await succeed('stop', hand.prefix);
  await succeed('start', hand.prefix);
  expect(await named()).toContain(`address=${hand.name('b')}:`);
  for (const node of ['a', 'b']) await expect.poll(() => hand.cli(node, 'GET', 'k')).toBe('kept');
});
