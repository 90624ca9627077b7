import { expect, test } from 'vitest';
import { withSentinels } from '../console/surroundings';
import { reasons, rows } from './pasted';

test('a server with slaveof in its file is a data node, whatever its port', () => {
  const text = 'port 26379\nslaveof 127.0.0.1 16379\nport 36379\nslaveof 127.0.0.1 16379';
  expect(rows(text)).toEqual(['n1> slaveof 10.0.0.2 6379', 'n2> slaveof 10.0.0.2 6379']);
});

test('a server that answers a data command is a data node, but not one that rejects it', () => {
  expect(rows('127.0.0.1:26379> get a\n"1"')[0]).not.toMatch(/^n[345]/);
  expect(rows('127.0.0.1:26379> get a\n(error) ERR unknown command')).toEqual(['n3> get a']);
});

test('a stray data command does not take the commands of a sentinel away from it', () => {
  expect(rows('redis-cli -p 26380\ninfo sentinel\nget a')[0]).toBe('n4> info sentinel');
});

test('what a sentinel writes into its file is no command', () => {
  const lines = [
    'myid abc',
    'config-epoch m 0',
    'leader-epoch m 0',
    'known-replica m h 1',
    'known-sentinel m h 2 abc',
    'current-epoch 0',
    'myid',
  ];
  expect(rows(lines.map((line) => `sentinel ${line}`).join('\n'))).toEqual(['n3> sentinel myid']);
});

test('a sentinel’s own setting goes to all sentinels, but not an address of the author’s', () => {
  const text = 'sentinel resolve-hostnames yes\nsentinel announce-ip 192.168.1.10';
  expect(rows(text)).toEqual(
    [
      'SENTINEL CONFIG SET resolve-hostnames yes',
      'SENTINEL CONFIG SET announce-ip 192.168.1.10 (is for the author’s network)',
    ].flatMap((line) => ['n3', 'n4', 'n5'].map((node) => `${node}> ${line}`)),
  );
});

test.each([
  'notification-script m /a.sh',
  'deny-scripts-reconfig yes',
  'can-failover m yes',
  'auth-user m me',
])('sentinel %s stays in its file', (rest) => expect(reasons(`sentinel ${rest}`)).toEqual(['config']));

test('in an exercise, a second master keeps its name and its settings', () => {
  const text = ['one 127.0.0.1 6379', 'two 127.0.0.1 6380']
    .map((master) => `sentinel monitor ${master} 2\nsentinel parallel-syncs ${master.slice(0, 3)} 1`)
    .join('\n');
  const exercise = { ...withSentinels(), exercise: { shape: 'sentinel', done: 1 } } as const;
  expect(rows(text, exercise).filter((row) => row.startsWith('n3'))).toEqual([
    'n3> sentinel monitor mymaster 10.0.0.2 6379 2',
    'n3> SENTINEL SET mymaster parallel-syncs 1',
    'n3> sentinel monitor two 10.0.0.3 6380 2',
    'n3> SENTINEL SET two parallel-syncs 1',
  ]);
});

const MONITOR = 'sentinel monitor m 127.0.0.1 6379 2';

const nodesOf = (text: string): string =>
  rows(text)
    .map((row) => row.slice(0, 2))
    .join(' ');

test('a file in a quotation goes to all sentinels', () => {
  expect(nodesOf(`> port 26379\n> ${MONITOR}`)).toBe('n3 n4 n5');
});

test('a remark about another file does not split that of the sentinels', () => {
  const text = `# sentinel.conf\n${MONITOR}\n# see redis.conf too\nsentinel parallel-syncs m 1`;
  expect(nodesOf(text)).toBe('n3 n4 n5 n3 n4 n5');
});

test('INFO SENTINEL is for a sentinel', () => expect(rows('info sentinel')).toEqual(['n3> info sentinel']));

test.each(['sentinel slaves <master name>', 'sentinel failover <name>'])(
  '%s only shows the syntax',
  (line) => {
    expect(rows(`${MONITOR}\n${line}`).at(-1)).toContain('(has a placeholder)');
  },
);

test.each(['sentinel ckquorum', 'sentinel set m notification-script /a.sh'])(
  '%s could only fail, and has no row',
  (line) => expect(rows(line)).toEqual([]),
);
