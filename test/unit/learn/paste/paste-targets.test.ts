// No pasted command may reach a node or a database that its text did not mean.
import { describe, expect, test } from 'vitest';
import { nodeNamesToRemember } from '../../../../src/learn/paste/match-servers';
import { pasteLinesToSend } from '../../../../src/learn/paste/paste-steps';
import { LIST, unmet, withSentinels } from '../console/surroundings';
import { plan, rows } from './pasted';

describe('a prompt that is opened', () => {
  test.each([
    'redis-cli -p 6380',
    String.raw`PS C:\Redis> .\redis-cli.exe -p 6380`,
    String.raw`.\redis-cli -p 6380`,
    String.raw`D:\Redis\redis-cli.exe -p 6380`,
    String.raw`C:\Users\me>D:\tools\redis-cli.exe -h 127.0.0.1 -p 6380`,
    String.raw`& "C:\Program Files\Redis\redis-cli.exe" -p 6380`,
    String.raw`PS C:\> & 'C:\Program Files\Redis\redis-cli.exe' -p 6380`,
    String.raw`"C:\Program Files\Redis\redis-cli.exe" -p 6380`,
    'PS C:\\> redis-cli `\n>> -p 6380',
    'C:\\>redis-cli ^\nMore? -p 6380',
    'redis-cli\\\n  -p 6380',
    'docker run -it --rm --net host redis redis-cli -p 6380',
    'telnet 127.0.0.1 6380',
    'redis-cli\nconnect 127.0.0.1 6380',
  ])('by %j gets the commands below it', (line) => {
    expect(rows(`${line}\nget a`)).toEqual(['n1> get a']);
  });

  test.each([
    'redis-cli -p $PORT',
    String.raw`C:\>redis-cli -p %PORT%`,
    String.raw`PS C:\> redis-cli -p $env:PORT`,
    'redis-cli -p 6381 -a "not closed',
    'Now run redis-cli -p 6381 in another window:',
  ])('by %j, which cannot be read, leaves their node to the user', (line) => {
    const text = `redis-cli -p 6380\n${line}\nset a 1`;
    const { commands, mentionedServers } = plan(text, withSentinels());
    expect(commands).toMatchObject([{ node: undefined, whyCannotRun: { key: 'choose the node for {0}' } }]);
    const chosen = { [mentionedServers[0]?.aliases[0] ?? '']: 'n0' };
    expect(rows(text, withSentinels(), { chosenNodeNames: chosen })).toEqual(['n0> set a 1']);
  });

  test('in a database that only a shell knows does not get them unasked', () => {
    const [command] = plan('redis-cli -p 6380 -n $DB\nset a 1', withSentinels()).commands;
    expect([command?.reasonToSkip?.key, command?.database]).toEqual(['its database is not known', undefined]);
  });
});

test.each([
  'redis-cli -p 6380 -n 5 <<EOF\nSET orders 1\nEOF\nget b',
  "cat <<'END' | redis-cli -p 6380 -n 5\nSET orders 1\nEND\nget b",
  '$ redis-cli -p 6380 -n 5 << EOF\n> SET orders 1\n> SET other $HOME\n> EOF\nget b',
])('the lines of the here-document %j run on its node and in its database', (text) => {
  const steps = pasteLinesToSend(plan(text, withSentinels()).commands, {});
  expect(steps.map(({ node, line }) => `${node.name}> ${line}`)).toEqual([
    'n1> SELECT 5',
    'n1> SET orders 1',
    'n2> get b',
  ]);
});

test.each([
  ['redis-cli -p 6379\nset a 1\n然后在6381上查看：\nget a', ['n0> set a 1', '?> get a']],
  ['redis-cli -p 6379\nset a 1\n# Now read it on the replica\nget a', ['n0> set a 1', '?> get a']],
  ['redis-cli -p 6381\n在从节点查看数据：\nget a\n在主节点写入：\nset a 1', ['n2> get a', '?> set a 1']],
  ['redis-cli -p 6381\n也可以写在 redis.conf 里：\nslaveof 127.0.0.1 6379', ['n2> slaveof 10.0.0.2 6379']],
  ['在从节点上不能写入\n127.0.0.1:6379> set a 1\n127.0.0.1:6380> get a', ['n0> set a 1', 'n1> get a']],
])(
  'a sentence about another server makes the console ask about the bare commands of %j',
  (text, expected) => {
    expect(rows(text).map((row) => row.replace(/ \(the text does not say where.*/, ''))).toEqual(expected);
  },
);

test('the lines of a script that is written to a file do not run', () => {
  expect(rows('cat > a.txt <<EOF\nset a 1\nEOF')).toEqual([]);
});

test.each([
  [String.raw`C:\>redis-cli set a "C:\temp\new"`, String.raw`set a C:\temp\new`],
  [String.raw`C:\>redis-cli set a 'b'`, `set a "'b'"`],
  [String.raw`C:\>redis-cli set a "say \"hi\"" & echo done`, String.raw`set a "say \"hi\""`],
  [String.raw`C:\>redis-cli set a b^&c;d`, 'set a b&c;d'],
  [String.raw`PS C:\> redis-cli set a 'it''s $5'`, `set a "it's $5"`],
  ['PS C:\\> redis-cli set a "`$5 ""b"""', String.raw`set a "$5 \"b\""`],
  [`redis-cli.exe set a 'b c'`, 'set a "b c" (PowerShell and cmd read this line differently)'],
])('the quotes of %s are read as its shell reads them', (line, expected) => {
  expect(rows(line)).toEqual([`n2> ${expected}`]);
});

describe('two servers never become one node', () => {
  const nodesOf = (text: string, remembered = {}) =>
    plan(text, unmet(), { rememberedNodeNames: remembered }).servers.map(({ node }) => node?.name);
  const rememberedAfter = (text: string) => nodeNamesToRemember(plan(text, unmet()).servers);
  const meet = (from: number, ...ports: number[]) =>
    ports.map((port) => `redis-cli -p ${from} cluster meet 127.0.0.1 ${port}`).join('\n');

  test('when a tutorial with ports 7001 to 7006 is pasted in two parts', () => {
    const remembered = rememberedAfter('redis-cli -p 7001 cluster nodes');
    expect(nodesOf(meet(7001, 7002, 7003, 7004, 7005, 7006), remembered)).toEqual([
      'n1',
      'n0',
      'n2',
      'n3',
      'n4',
      'n5',
    ]);
  });

  test('when a later paste has a port of ours that stands for another server', () => {
    const remembered = rememberedAfter(meet(7001, 7002, 7003, 7004, 7005, 7006));
    expect(nodesOf('redis-cli -p 7000 ping', remembered)).toEqual([undefined]);
  });

  test('but a whole other tutorial starts anew', () => {
    const remembered = rememberedAfter(meet(6381, 6382, 6383, 6384, 6385, 6386));
    expect(nodesOf(meet(7000, 7001, 7002, 7003, 7004, 7005), remembered)).toEqual([
      'n0',
      'n1',
      'n2',
      'n3',
      'n4',
      'n5',
    ]);
  });

  test('when their names lead to the same position', () => {
    const text = ['redis-slave', 'redis-slave1']
      .map((name) => `docker exec ${name} redis-cli slaveof redis-master 6379`)
      .join('\n');
    expect(rows(text)).toEqual(['n1> slaveof 10.0.0.2 6379', 'n2> slaveof 10.0.0.2 6379']);
  });

  test('when the user gives one of them the node of another', () => {
    const text = 'redis-cli -p 6380 ping\nredis-cli -p 6381 ping';
    expect(rows(text, withSentinels(), { chosenNodeNames: { ':6380': 'n2' } })).toEqual([
      'n2> ping',
      '?> ping (choose the node for 6381)',
    ]);
  });
});

test.each([
  'flushall',
  'flushdb async',
  'del a',
  'unlink a',
  'hdel h f',
  'zremrangebyscore z 0 1',
  `eval "redis.call('flushall')" 0`,
  'function flush',
])('%s is not ticked in advance', (line) => {
  expect(
    rows(`redis-cli -p 6380 set a 1\n127.0.0.1:6380> ${line}`, withSentinels(), { commandList: LIST }),
  ).toEqual(['n1> set a 1', `n1> ${line} (can delete data)`]);
});

test('a shutdown among other commands waits for the user, but not one by itself', () => {
  expect(rows('redis-cli -p 6380 shutdown')).toEqual(['n1> shutdown']);
  expect(plan('redis-cli -p 6380 shutdown\nredis-cli -p 6379 ping', withSentinels())).toMatchObject({
    nextPause: { action: 'stop', node: { name: 'n1' } },
    commands: [{ line: 'ping' }],
  });
});

test('a file that only shows another way to connect the one replica connects no second one', () => {
  const text = 'In redis.conf:\nreplicaof 127.0.0.1 6379\n127.0.0.1:6380> slaveof 127.0.0.1 6379';
  const ticked = plan(text, withSentinels()).commands.filter(({ reasonToSkip: caution }) => !caution);
  expect(ticked.map(({ node }) => node?.name)).toEqual(['n1']);
});

test('a prompt with another port is not the one that a sentence has opened', () => {
  expect(rows('Then run redis-cli -p 6380 there\n127.0.0.1:6379> set a 1\n127.0.0.1:6380> get a')).toEqual([
    'n0> set a 1',
    'n1> get a',
  ]);
});

test('a replica whose file is not shown is connected if the master’s reply lists it', () => {
  const text = [
    'port 6001',
    'slaveof 127.0.0.1 6000',
    'start cmd /k redis-server.exe redis6002.conf',
    'slave1:ip=127.0.0.1,port=6002,state=online,offset=1,lag=1',
  ].join('\n');
  const ticked = plan(text, withSentinels()).commands.filter(({ reasonToSkip: caution }) => !caution);
  expect(ticked.map(({ node }) => node?.name)).toEqual(['n1', 'n2']);
});

test('a node that has just got slots is not told to replicate', () => {
  const text = 'redis-cli -p 7000\ncluster addslots 1\ncluster replicate XXXX';
  expect(rows(text, unmet()).at(-1)).toContain('cannot become a replica');
});
