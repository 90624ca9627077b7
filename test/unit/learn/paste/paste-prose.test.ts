import { expect, test } from 'vitest';
import { rows } from './pasted';

test.each([
  '1. Set `limit.sh` executable everywhere',
  'Sort hosts.txt by name and keep it',
  'set x.conf aside for now and edit it later',
  'SET is used to store a value',
])('%j is a sentence', (line) => expect(rows(line)).toEqual([]));

test.each(['Set maxmemory 100mb', 'Get Started', 'set timeout to 30'])('%j is not ticked', (line) => {
  expect(rows(line)).toEqual([`n2> ${line} (may be a sentence)`]);
});

test('words in quotes or behind a prompt are data', () => {
  expect(rows('set a "this is for you and me"\n127.0.0.1:6380> rpush l to be or not to be')).toEqual([
    'n2> set a "this is for you and me"',
    'n1> rpush l to be or not to be',
  ]);
});

test.each(['get started', 'type yes', 'set up redis'])(
  '%j is not ticked, although it is in lower case',
  (line) => {
    expect(rows(line)).toEqual([`n2> ${line} (may be a sentence)`]);
  },
);

test('plain words outside the code blocks of a text are not ticked', () => {
  expect(rows('get coffee\n```\nget name\n```\n`get age`')).toEqual([
    'n2> get coffee (may be a sentence)',
    'n2> get name',
    'n2> get age',
  ]);
});

test('plain words count as commands if the paste begins inside a code block', () => {
  expect(rows('get name\n```\nNext\n```bash\nget age')).toEqual(['n2> get name', 'n2> get age']);
});

test.each(['ping -c 3 10.1.1.1', 'ping 10.1.1.1', 'info   host:port', 'Sentinel nodes 10.1.1.1 10.1.1.2'])(
  '%j is not for Redis',
  (line) => expect(rows(line)).toEqual([]),
);

test.each([
  ['slaveof 127.0.0.1 6379 (or its name)', 'n2> slaveof 10.0.0.2 6379'],
  ['redis-cli -p 6380 info (shows the role, and more)', 'n1> info'],
  ['127.0.0.1:6380> role （查看角色）', 'n1> role'],
  ['127.0.0.1:6380> rpush l a (b)', 'n1> rpush l a (b)'],
])('a remark in parentheses is no argument: %s', (line, row) => expect(rows(line)).toEqual([row]));

test('# is a prompt if nearly all programs of the text stand behind it', () => {
  const text = '# systemctl start redis\n# redis-cli -p 6380 role';
  expect(rows(text)).toEqual(['n1> role']);
  expect(rows(`cd /tmp\n${text}`)).toEqual(['n1> role (may be a comment)']);
});

test.each([
  ['(2) redis-cli -p 6380 role', 'n1> role'],
  ['（2）redis-cli -p 6380 role', 'n1> role'],
  ['> [me@pc ~]$ redis-cli -p 6380 \\#连接\n> role', 'n1> role'],
  ['> 127.0.0.1:6380> role', 'n1> role'],
  ['127.0.0.1:6380> get a# 读取', 'n1> get a'],
])('the marks around a line are not a part of it: %j', (text, row) => expect(rows(text)).toEqual([row]));

test('a prompt settles where a sentence has started redis-cli, unless that is in a container', () => {
  const after = '\n127.0.0.1:6379> set a 1\n127.0.0.1:6380> get a';
  expect(rows(`Now open “redis-cli -p 6379” again${after}`)[0]).toBe('n0> set a 1');
  expect(rows(`Now open “docker exec db redis-cli -p 6379”${after}`)[0]).toMatch(/^\?/);
});

test.each([
  ['$ set a 1', 'may be for a shell'],
  ['redis> replicaof 10.1.1.1:6379', 'has the wrong number of arguments'],
  ['redis> info [section]', 'has a placeholder'],
])('%j is offered, but %s', (line, why) => expect(rows(line)).toEqual([expect.stringContaining(why)]));
