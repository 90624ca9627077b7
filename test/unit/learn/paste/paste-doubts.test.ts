// Where a text does not settle the server, the console asks.
import { expect, test } from 'vitest';
import { unmet, withSentinels } from '../console/surroundings';
import { plan, rows } from './pasted';

const AT = '127.0.0.1:6379>';

const JOIN = 'replicaof 192.168.1.10 6379';

const FILE = ['In redis.conf:', JOIN];

const WATCHED = [...FILE, 'sentinel monitor m 192.168.1.10 6379 2'];

const lastNode = (lines: readonly string[], topology = withSentinels()): string | undefined =>
  rows(lines.join('\n'), topology).at(-1)?.split('>')[0];

test.each([
  [
    'the sentence was about another step',
    [...FILE, '# Restart on replicas', 'systemctl restart redis', '# Check', 'redis-cli info'],
  ],
  [
    'the sentence was about a file',
    ['Edit this on the replica', 'bind 0.0.0.0', JOIN, 'Now try it', 'redis-cli set a 1'],
  ],
  [
    'a later sentence has the other role',
    [...FILE, 'Do the same on the replica.', 'Then ask the master.', 'redis-cli info'],
  ],
  [
    'a later sentence has both roles',
    [...FILE, 'Do the same on the replica.', 'See whether master and replica agree.', 'redis-cli info'],
  ],
  [
    'it is a file after a failover',
    [...WATCHED, '$ kill 4711', '$ cat redis.conf', 'replicaof 192.168.1.11 6379'],
  ],
  [
    'the sentence is far above',
    [...FILE, 'On the replica, mind this.', 'One.', 'Two.', 'Three.', 'Four.', 'info'],
  ],
  ['a new section has begun', ['## Replica', JOIN, '## Try it', 'set a 1']],
  ['no server is named for it', [...FILE, 'Check the result', 'info replication']],
  [
    'a sentence has another role than the open prompt',
    ['redis-cli -p 6380', 'slaveof 127.0.0.1 6379', 'What does the master say?', 'role'],
  ],

  [
    'a sentence may lead away from the published port',
    [
      'docker run --name a -p 6379:6379 redis',
      `docker exec b redis-cli ${JOIN}`,
      '看看从库有没有',
      `${AT} get a`,
    ],
  ],
  ['only a heading has its role after a failover', [...WATCHED, '$ kill 4711', 'Master:', `${AT} get a`]],
  ['only a sentence has its role', [...FILE, 'Log in to the Redis master:', `${AT} get a`]],
  ['only a Chinese sentence has its role', [...FILE, '从节点获取数据', `${AT} get a`]],
  ['only the heading of a larger section names it', ['## Replica 1', JOIN, '### Try it', 'get a']],
  [
    'only its role is known after a promotion',
    [...FILE, 'On the replica:', `${AT} replicaof no one`, 'redis-cli', `${AT} role`, 'role:master'],
  ],
])('a command is asked about if %s', (_, lines) => expect(lastNode(lines)).toBe('?'));

test.each([
  ['an address with markup', [...FILE, '在 `192.168.1.10` 上', `${AT} get a`], 'n0'],

  ['a bold line', [...FILE, '**Master**', `${AT} get a`], 'n0'],

  ['a reply in a comment', [...FILE, 'redis-cli info', '#  role:master'], 'n0'],

  [
    'the address in a heading',
    ['## Replica 2 (192.168.1.12)', JOIN, 'redis-cli -h 192.168.1.12 get a'],
    'n2',
  ],
  ['an address beside the master’s', ['On the replica:', JOIN, 'redis-cli -h 192.168.1.11 get a'], 'n1'],
])('the server is known by %s', (_, lines, node) => expect(lastNode(lines)).toBe(node));

test('an address in another network may be the master’s too', () => {
  expect(lastNode([...FILE, 'redis-cli -h 172.16.0.5 get a'])).toBe('?');
});

test('the master is the first node, even if a replica has a lower port', () => {
  const text = [6300, 6301].map((port) => `redis-cli -p ${port} slaveof 127.0.0.1 6379`).join('\n');
  expect(rows(text)).toEqual(['n1> slaveof 10.0.0.2 6379', 'n2> slaveof 10.0.0.2 6379']);
});

const CREATE = `redis-cli --cluster create ${[7001, 7002].flatMap((port) => [1, 2, 3].map((i) => `10.9.9.${i}:${port}`)).join(' ')}`;

test.each([
  [['redis-cli -p 7002 cluster info'], 'n3'],
  [['redis-cli -h <any-host> -p 7002 cluster info'], 'n3'],
  [['redis-cli -h [10.9.9.2|10.9.9.3] -p 7002 cluster info'], 'n4'],
  [['redis-cli --cluster check <10.9.9.2|10.9.9.3>:7002'], 'n4'],
  [['On 10.9.9.3:', 'redis-cli -p 7002', 'cluster nodes'], 'n5'],
  [['On node 2:', 'redis-cli -p 7002 dbsize'], '?'],
  [['redis-cli -p 7002 cluster failover'], '?'],
])('with a port that each machine of a cluster has, %j goes to %s', (lines, node) => {
  expect(rows([CREATE, ...lines].join('\n'), unmet())[1]?.split('>')[0]).toBe(node);
});

const LINKED = 'redis-cli -p 6380 slaveof 127.0.0.1 6379';

test.each([
  ['127.0.0.1:6380> set a 1\nOK', 'n1 is still a replica here'],

  ['redis-cli -p 6379 slaveof 127.0.0.1 6380', 'n1 is still a replica here'],
  ['redis-cli -p 6379 slaveof no one', 'n0 is already a master'],
  ['redis-cli -p 6380\nslaveof HOST PORT\nslaveof no one', 'may only show the syntax'],
])('after a replica was connected, the end of %j is not ticked', (text, why) => {
  expect(rows(`${LINKED}\n${text}`).at(-1)).toContain(`(${why})`);
});

test('a write to a promoted replica is ticked', () => {
  const text = `${LINKED}\n127.0.0.1:6380> slaveof no one\n127.0.0.1:6380> set a 1\nOK`;
  expect(rows(text).at(-1)).toBe('n1> set a 1');
});

test('a write that is aimed at a replica does not stop the run', () => {
  const { commands } = plan(`${LINKED}\nredis-cli -p 6380 set a 1`, withSentinels());
  expect(commands[1]).toMatchObject({ reasonToSkip: undefined, expectsError: true });
});

test('a node is not told to meet itself', () => {
  expect(rows('redis-cli -p 7000 cluster meet 127.0.0.1 7000', unmet())[0]).toContain('own address');
});
