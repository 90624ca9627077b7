import { execFileSync } from 'node:child_process';
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { text } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { createHeadlessApplication } from '../../../../src/features';
import { CommandInspector } from '../../../../src/learn/console/command-inspector';
import { findServerCommandInfo } from '../../../../src/learn/console/command-list';
import { ByHand } from '../../../fixtures/by-hand';
import { Fixture, work } from '../../../fixtures/fixture';
import { describeRows, forRelease } from '../../../fixtures/variants';
import { PATIENCE, Typist } from './typist';

const PASSWORD = 'first-s3cret';

const SERVERS: (readonly [image: string, tls: boolean])[] = [
  forRelease(['redis:7.0', false]),
  ['valkey/valkey:9.1', true],
];

describeRows(SERVERS)('the console on %s, TLS: %s', (image, tls) => {
  const fixture = new Fixture();
  const app = createHeadlessApplication(fixture.monitor, 'test', '0');
  let me: Typist;
  let shared: string;
  const onMaster = (line: string): Promise<unknown> => fixture.run(me.node(0), ...line.split(' '));
  const seen = async (line: string): Promise<unknown> =>
    (await me.type(0, line)).path?.stops.map((stop) => stop.seen);

  async function create(): Promise<string> {
    const spec = await fixture.spec('replication', image, {
      replicas: 1,
      auth: 'password',
      ...(tls && { tls }),
    });
    return (await fixture.create(spec, { password: PASSWORD })).id;
  }

  beforeAll(async () => {
    shared = await create();
  });
  beforeEach(async () => {
    me = new Typist(app, shared);
    await onMaster('FLUSHALL');
  });
  afterEach(() => me.session.close());
  afterAll(async () => {
    await fixture.dispose();
    await app.close();
  });

  test('reads lines and prints replies as redis-cli does', async () => {
    const lines = [
      String.raw`SET "k\xff" "你好\xff\n\x00\"\\"`,
      String.raw`GET "k\xff"`,
      String.raw`ECHO a'b\'c\d'`,
      'ECHO OK',
      'ECHO ""',
      'GET nothing',
      'KEYS nothing',
      'SET n 9223372036854775806',
      'INCR n',
      'LPOP n',
      `EVAL "return {1,{2,{'x',{}},false},{ok='FINE'},{err='BAD one'},5,6,7,8,9,{10,11}}" 0`,
      'MULTI',
      'PING',
      'EXEC',
      'INFO cluster',
    ];
    const ours: string[] = [];
    for (const line of lines) ours.push(...(await me.type(0, line)).reply);
    const cli = [
      'redis-cli',
      '--no-raw',
      '-p',
      `${me.node(0).port}`,
      ...(tls ? ['--tls', '--insecure'] : []),
    ];
    const input = [`AUTH ${PASSWORD}`, ...lines, ''].join('\n');
    const theirs = execFileSync('docker', ['exec', '-i', requireContainer(me.node(0)).name, ...cli], {
      input,
    });
    expect(['OK', ...ours]).toEqual(String(theirs).trimEnd().split(/\r?\n/));
  });

  test('has the server’s commands, and explains errors with what works instead', async () => {
    const list = await me.session.listCommands(me.node(0).id);
    expect(findServerCommandInfo(list, ['mset'])?.syntax).toBe('key value [key value ...]');
    await me.followAdvice(1, 'SET a 1', 'only its master accepts writes');
    await me.followAdvice(0, 'hgetal h', 'The most similar command is HGETALL');
    await me.followAdvice(0, 'GET\u3000a', 'full-width');
    await me.followAdvice(0, 'get a # why', 'does not recognize comments');
    await me.followAdvice(0, 'db size', 'Write DBSIZE as one word');
    await me.followAdvice(0, 'expire a 100;', 'semicolon');
    await me.followAdvice(0, 'set x “hello world”', 'curly quotes');
    await me.followAdvice(0, 'appendfsync no', 'redis.conf');
    expect((await me.type(0, 'help get')).says).toBe('Usage: GET key');
    expect((await me.type(0, 'config set masterauth •••')).says).toMatch(/^Not sent/);
  });

  test('cuts a large reply, and stays in step with the server', async () => {
    await onMaster('SETRANGE large 5000000 x');
    expect(await me.type(0, 'GET large')).toMatchObject({ isCut: true });
    expect(await me.type(0, 'DEL large')).toMatchObject({ reply: ['(integer) 1'], isCut: false });
  });

  test('a replica with an older value does not count as having the key', async () => {
    expect(await seen('SET k old')).toEqual(['stored', 'copied']);
    await fixture.run(me.node(1), 'CONFIG', 'SET', 'masterauth', 'wrong');
    await onMaster('CLIENT KILL TYPE replica');
    expect(await seen('SET k new')).toEqual(['stored', 'behind']);
    await fixture.run(me.node(1), 'CONFIG', 'SET', 'masterauth', PASSWORD);
    await expect.poll(() => seen('DEL k'), PATIENCE).toEqual(['absent', 'absent']);
  });

  test('a replica that has left its master since the command is not said to be behind', async () => {
    const before = await fixture.monitor.queryNodesOrThrow(await create());
    const [master, replica] = before.nodes;
    if (!master || !replica) throw new Error('no two nodes');
    await fixture.run(replica, 'REPLICAOF', 'NO', 'ONE');
    await fixture.run(master, 'SET', 'k', 'v');
    await fixture.monitor.queryNodesOrThrow(before.id);
    const inspector = new CommandInspector(fixture.monitor);
    onTestFinished(() => inspector.close());
    expect(await inspector.traceKeyToReplicas(before, master, 0, Buffer.from('k'))).toEqual([
      { node: master.name, seen: 'stored' },
    ]);
  });

  test('canceling unblocks the server and keeps the database; a lost transaction stops the next command', async () => {
    await me.type(0, 'SELECT 2');
    const blocked = me.type(0, 'BLPOP queue 0');
    await expect.poll(() => onMaster('INFO clients'), PATIENCE).toContain('blocked_clients:1');
    me.session.cancel(me.node(0).id);
    expect((await blocked).says).toContain('Canceled');
    await expect.poll(() => onMaster('INFO clients'), PATIENCE).toContain('blocked_clients:0');
    expect(await seen('SET second 1')).toEqual(['stored', 'copied']);
    expect(await onMaster('GET second')).toBeNull();

    const id = (await me.type(0, 'CLIENT ID')).reply[0]?.split(' ')[1];
    await me.type(0, 'MULTI');
    await onMaster(`CLIENT KILL ID ${id}`);
    await expect
      .poll(async () => (await me.type(0, 'DEL second')).says)
      .toContain('your MULTI, WATCH or AUTH is no longer in effect');
    expect(await me.type(0, 'GET second')).toMatchObject({ mode: '[2]', reply: ['"1"'] });
  });

  test('a blocked node holds up no other', async () => {
    const blocked = me.type(0, 'BLPOP queue 0');
    await expect.poll(() => onMaster('INFO clients'), PATIENCE).toContain('blocked_clients:1');
    expect((await me.type(1, 'PING')).reply).toEqual(['PONG']);
    me.session.cancel(me.node(1).id);
    await onMaster('RPUSH queue 你好');
    expect((await blocked).reply).toEqual(['1) "queue"', '2) "你好"']);
  });

  test('commands that lock the topology wait for each other', async () => {
    const entries = await Promise.all([0, 1].map((node) => me.type(node, 'CLIENT UNPAUSE')));
    expect(entries.map(({ reply, says }) => [reply, says])).toEqual([
      [['OK'], ''],
      [['OK'], ''],
    ]);
  });

  test('a subscription that the server ends says why that happens, and offers to repeat it', async () => {
    const { id } = await me.type(0, 'SUBSCRIBE news');
    await onMaster('CLIENT KILL TYPE pubsub');
    await expect.poll(() => me.entry(id).says, PATIENCE).toContain('when sentinels reconfigure it');
    expect(me.entry(id).note?.instead?.line).toBe('SUBSCRIBE news');
  });

  test('a subscription shows messages beside other commands, until it is stopped or the console closes', async () => {
    const { id } = await me.type(0, 'SUBSCRIBE news');
    await me.type(0, 'PSUBSCRIBE n*');
    expect((await me.type(0, 'PUBLISH news hi')).reply).toEqual(['(integer) 2']);
    await expect
      .poll(() => me.entry(id).reply, PATIENCE)
      .toEqual(['1) "subscribe"', '2) "news"', '3) (integer) 1', '1) "message"', '2) "news"', '3) "hi"']);
    me.session.stopStream(id);
    await expect.poll(() => onMaster('PUBLISH news x'), PATIENCE).toBe(1);
    expect(me.entry(id)).toMatchObject({ state: 'done', says: 'Stopped listening.' });
    expect(await me.type(0, 'SUBSCRIBE')).toMatchObject({
      state: 'failed',
      says: expect.stringMatching(/^Usage/),
    });
    me.session.close();
    await expect.poll(() => onMaster('PUBLISH news x'), PATIENCE).toBe(0);
  });

  test('MONITOR shows commands without our polling or the password, and ends at its limit', async () => {
    await me.type(0, 'PING');
    const { id } = await me.type(0, 'MONITOR');
    await fixture.monitor.queryNodes(me.id);
    await me.type(0, `SET a ${PASSWORD}`);
    await expect.poll(() => me.entry(id).reply.join('\n'), PATIENCE).toContain('"SET" "a" "•••"');
    expect(me.entry(id).reply.join('\n')).not.toMatch(/"info"/i);
    await me.type(0, `EVAL "for i=1,11000 do redis.call('ping') end" 0`);
    await expect.poll(() => me.entry(id).says, PATIENCE).toBe('Stopped at the limit of 10000 messages.');
    expect(me.entry(id)).toMatchObject({ reply: { length: 300 }, stream: { dropped: 9700 } });
    await expect.poll(() => onMaster('CLIENT LIST'), PATIENCE).not.toContain('flags=O');
  });

  test('no password and no hash of one reaches the transcript', async () => {
    for (const line of [
      `AUTH ${PASSWORD}`,
      'auht typo-s3cret',
      'AUTH "open s3cret',
      'CONFIG SET requirpass other-s3cret',
      'CONFIG GET *',
      'ACL SETUSER u on >user-s3cret',
      'ACL SETUSER u <absent-s3cret',
      'ACL GETUSER u',
      'ACL LIST',
      'HELLO 2 AUTH u wrong-s3cret',
      'redis-cli -a shell-s3cret ping',
    ])
      await me.type(0, line);
    me.session.saveUnsentInput(`GET a\nn1> auth kept-s3cret\nredis-cli -a ${PASSWORD} ping`);
    expect(await me.session.resendEntriesAndGetInput()).toBe('GET a\nn1> auth •••\nredis-cli -a ••• ping');
    expect(JSON.stringify(me.seen).match(/.{0,40}(s3cret|[\da-f]{64})/g)).toBeNull();
    expect(await onMaster('ACL USERS')).toContain('u');
  });

  test('a page that loads gets the earlier input, not what was typed while it waited', async () => {
    me.session.saveUnsentInput('GET earlier');
    const loading = me.session.resendEntriesAndGetInput();
    me.session.saveUnsentInput('INCR meanwhile');
    expect(await loading).toBe('GET earlier');
  });

  const DESTRUCTIVE = [
    'flushall',
    '"FLUSH\\x44B" async',
    `EVAL "redis.call('flushall')" 0`,
    'FUNCTION FLUSH',
    'DEBUG RELOAD',
  ];
  const whileRestoring = (act: () => Promise<void>): Promise<void> =>
    app.locks.whileLocked(fixture.monitor, fixture.get(me.id), text('Restoring'), work(), act);

  test('sends a destructive command only after confirmation', async () => {
    await me.type(0, 'SET kept 1');
    const lines = [...DESTRUCTIVE, 'SHUTDOWN NOSAVE'];
    for (const line of lines) expect((await me.type(0, line)).says).toBe('Canceled, and not sent.');
    expect(me.questions).toHaveLength(lines.length);
    expect(await onMaster('GET kept')).toBe('1');
    me.agrees = true;
    await me.type(0, 'FLUSHALL');
    expect(await onMaster('DBSIZE')).toBe(0);
  });

  test('refuses destructive commands during another operation', async () => {
    await me.type(0, 'SET kept 1');
    me.agrees = true;
    await whileRestoring(async () => {
      for (const line of DESTRUCTIVE)
        expect((await me.type(0, line)).says, line).toContain('is busy: Restoring');
    });
    expect(await onMaster('GET kept')).toBe('1');
  });

  test('a transaction with a flush cannot be executed during another operation, but after it', async () => {
    me.agrees = true;
    for (const line of ['SET kept 1', 'MULTI', 'FLUSHALL']) await me.type(0, line);
    await whileRestoring(async () => {
      expect((await me.type(0, 'FLUSHDB')).reply).toEqual(['QUEUED']);
      expect((await me.type(0, 'EXEC')).says).toContain('is busy: Restoring');
    });
    expect(await onMaster('GET kept')).toBe('1');
    expect((await me.type(0, 'EXEC')).reply).toEqual(['1) OK', '2) OK']);
    expect(await onMaster('DBSIZE')).toBe(0);
  });

  test('a master that follows its own replica is told how to end the loop', async () => {
    me.session.close();
    me = new Typist(app, await create());
    me.agrees = true;
    await me.followAdvice(0, `replicaof ${me.address(1)}`, 'in a loop');
  });
});

test('redirections are followed after AUTH as that user, and past a blocked node, or say why not', async () => {
  const fixture = new Fixture();
  const app = createHeadlessApplication(fixture.monitor, 'test', '0');
  try {
    const spec = await fixture.spec('cluster', 'redis:8.0', { replicasPerMaster: 0, auth: 'password' });
    const me = new Typist(app, (await fixture.create(spec, { password: PASSWORD })).id);
    await me.type(0, `AUTH ${PASSWORD}`);
    const blocked = me.type(2, 'BLPOP a 0');
    await expect
      .poll(() => fixture.run(me.node(2), 'INFO', 'clients'), PATIENCE)
      .toContain('blocked_clients:1');
    expect((await me.type(0, 'RPUSH a 1')).reply.at(-1)).toBe('(integer) 1');
    await blocked;
    expect((await me.type(2, 'SET b 1')).reply.at(-1)).toBe('OK');

    await me.type(0, 'ACL SETUSER reader on >pw ~* +@all');
    await me.type(0, 'AUTH reader pw');
    expect((await me.type(0, 'SET a 1')).says).toContain(`${me.node(2).name} does not accept the login`);
    await me.type(2, 'ACL SETUSER reader on >pw ~* +@read');
    expect((await me.type(0, 'SET a 1')).reply.at(-1)).toContain('NOPERM');
    me.session.close();
  } finally {
    await fixture.dispose();
    await app.close();
  }
});

test('a server that was created elsewhere: the first write asks, and NOAUTH is explained', {
  tags: ['core'],
}, async () => {
  const hand = new ByHand();
  const app = createHeadlessApplication(hand.monitor, 'test', '0');
  try {
    await hand.run('one', 'redis:8.8');
    await hand.discover();
    const me = new Typist(app, hand.of('one').id);
    for (const line of ['GET a', 'INFO', 'CONFIG GET port']) await me.type(0, line);
    expect(me.questions).toEqual([]);
    await me.type(0, 'INCR a');
    me.agrees = true;
    await me.type(0, 'INCR a');
    expect((await me.type(0, 'INCR a')).reply).toEqual(['(integer) 2']);
    expect(me.questions).toHaveLength(2);
    await me.type(0, 'CONFIG SET requirepass s3cret');
    await me.type(0, 'QUIT');
    expect((await me.type(0, 'GET a')).says).toContain('requires a password');
    await me.type(0, 'AUTH s3cret');
    expect((await me.type(0, 'GET a')).reply).toEqual(['"2"']);
    me.session.close();
  } finally {
    await app.close();
    await hand.dispose();
  }
});
