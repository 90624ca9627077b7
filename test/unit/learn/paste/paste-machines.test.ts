// Tutorials whose servers all have the same prompt, several files for sentinels, or more servers than there are nodes.
import { describe, expect, test } from 'vitest';
import { pasteLinesToSend } from '../../../../src/learn/paste/paste-steps';
import { idOf, unmet, withSentinels } from '../console/surroundings';
import { plan, rows } from './pasted';

const AT = '127.0.0.1:6379>';

const JOIN = 'replicaof 192.168.1.10 6379';

const nodesOf = (lines: readonly string[]): string =>
  rows(lines.join('\n'))
    .map((row) => row.split('>')[0])
    .join(' ');

test.each([
  [
    'an address as a heading',
    ['在192.168.1.11上', `${AT} ${JOIN}`, 'On 192.168.1.10:', `${AT} get a`],
    'n1 n0',
  ],
  ['a numbered heading', ['### 从02：', `${AT} role`, '### 从01：', `${AT} role`], 'n2 n1'],
  ['what it is told', ['redis-cli', `${AT} ${JOIN}`, 'redis-cli', `${AT} ${JOIN}`], 'n1 n2'],
  [
    'its reply',
    [
      `${AT} ${JOIN}`,
      'redis-cli',
      `${AT} set a 1`,
      'OK',
      'redis-cli',
      `${AT} set a 2`,
      '(error) READONLY no',
    ],
    'n1 n0 n1',
  ],
  ['a prompt with a time', ['[10:01:02 root@db2 ~]#redis-cli', `${AT} get a`], 'n1'],
  ['a prompt without its sign', ['[root@db3 ~]', `${AT} ${JOIN}`, '[root@db1 ~]', `${AT} get a`], 'n2 n0'],
  ['ssh', ['ssh me@192.168.1.11', `redis-cli ${JOIN}`, 'ssh me@192.168.1.10', 'redis-cli get a'], 'n1 n0'],

  [
    'the host’s prompt after a container',
    ['me@pc:~$ docker exec -it redis-slave-2 sh', 'redis-cli role', 'me@pc:~$ redis-cli -p 6379 role'],
    'n2 n0',
  ],
])('the server at the default address is known by %s', (_, lines, nodes) => {
  expect(nodesOf(lines)).toBe(nodes);
});

test('one REPLICAOF after a sentence is offered to the other replica too', () => {
  expect(rows(`在两台从服务器上执行\n${AT} ${JOIN}`)).toEqual([
    'n2> replicaof 10.0.0.2 6379',
    'n1> replicaof 10.0.0.2 6379 (the text does not say whether this node gets the line too)',
  ]);
});

test('a sample file does not take the node of a server that has a file', () => {
  const files = [7401, 7402].map((port) => `port ${port}\nreplicaof 127.0.0.1 7400`);
  const lines = [
    'In redis.conf:',
    'replicaof 127.0.0.1 6379',
    'Ours:',
    'port 7400',
    ...files,
    '127.0.0.1:7400> set a 1',
  ];
  expect(rows(lines.join('\n'))).toEqual([
    expect.stringContaining('may only show the syntax'),
    'n1> replicaof 10.0.0.2 6379',
    'n2> replicaof 10.0.0.2 6379',
    'n0> set a 1',
  ]);
});

test('docker inspect of several containers gives each its own address', () => {
  const text = [
    "docker inspect -f '{{.Name}} {{.NetworkSettings.IPAddress}}' r-1 r-2 r-3",
    '/r-1 10.9.9.3\n/r-2 10.9.9.2\n/r-3 10.9.9.4',
    'redis-cli --cluster create 10.9.9.2:6379 10.9.9.3:6379 10.9.9.4:6379',
    ...[1, 2, 3].map((i) => `docker exec r-${i} redis-cli role`),
  ];
  expect(rows(text.join('\n'), unmet()).slice(1)).toEqual(['n1> role', 'n0> role', 'n2> role']);
});

test('before any node has listed its commands, no line is ticked', () => {
  expect(rows('CONTAINER ID IMAGE\nn0> get a', unmet(), { commandList: [] })).toEqual([
    expect.stringContaining('may not be a command'),
    'n0> get a (may not be a command: no node has listed its commands)',
  ]);
});

test('“the replica” is the one that the text has connected', () => {
  expect(nodesOf([`docker exec redis-slave-2 redis-cli ${JOIN}`, 'On the replica:', 'get a'])).toBe('n2 n2');
});

test.each([
  ['nothing says where it is', ['redis-cli', `${AT} get a`]],
  ['its reply contradicts the heading', ['On the master:', `${AT} get a`, `${AT} info`, 'role:slave']],
])('a command at the default address is asked about if %s', (_, lines) => {
  const text = [`${AT} ${JOIN}`, ...lines].join('\n');
  expect(rows(text)[1]).toBe('?> get a (the text does not say where this runs: choose the node for #2)');
  const [alias = ''] = plan(text, withSentinels()).commands[1]?.unmatchedAliases ?? [];
  expect(rows(text, withSentinels(), { chosenNodeNames: { [alias]: 'n1' } })[1]).toBe('n1> get a');
});

describe('the files of sentinels', () => {
  const monitor = 'sentinel monitor m 192.168.1.10 6379 2';
  const timeout = (ms: number): string => `sentinel down-after-milliseconds m ${ms}`;

  test.each([
    ['ports', '# a.conf\nport 26379', '# b.conf\nport 26380'],
    ['ports alone', 'port 5000', 'port 5001'],
    ['names', '$ vim sentinel1.conf\nport 26379', '$ vim sentinel2.conf\nport 26379'],
    ['machines', '[root@db1 ~]# vi sentinel.conf', '[root@db2 ~]# vi sentinel.conf'],
    ['headings', '## Sentinel 1', '## 哨兵2'],
  ])('each go to their own sentinel if their %s differ', (_, first, second) => {
    const text = [first, monitor, timeout(3000), second, monitor, timeout(9000)].join('\n');
    expect(rows(text)).toEqual([
      'n3> sentinel monitor m 10.0.0.2 6379 2',
      'n3> SENTINEL SET m down-after-milliseconds 3000',
      'n4> sentinel monitor m 10.0.0.2 6379 2',
      'n4> SENTINEL SET m down-after-milliseconds 9000',
    ]);
  });

  test('go to their own sentinels without a monitor line too', () => {
    expect(nodesOf(['port 26379', timeout(3000), 'port 26380', timeout(9000)])).toBe('n3 n4');
  });

  test.each([1, 3])('have one row for each directive if one is printed %i times', (times) => {
    const { commands } = plan(`port 26379\n${monitor}\n${timeout(3000)}\n`.repeat(times), withSentinels());
    expect(commands).toHaveLength(2);
    expect(pasteLinesToSend(commands, {}).map(({ node }) => node.name)).toEqual([
      'n3',
      'n4',
      'n5',
      'n3',
      'n4',
      'n5',
    ]);
  });

  test('do not turn the data server of their machine into a sentinel', () => {
    const lines = [
      `[root@db2 ~]# redis-cli ${JOIN}`,
      '[root@db1 ~]# vi sentinel.conf',
      monitor,
      '[root@db2 ~]# vi sentinel.conf',
      monitor,
    ];
    expect(nodesOf(lines)).toBe('n1 n3 n4');
  });
});

describe('what depends on a missing server is not ticked:', () => {
  const create = (count: number): string =>
    `redis-cli --cluster create ${Array.from({ length: count }, (_, i) => `127.0.0.1:${8001 + i}`).join(' ')}`;

  test('slots for a node that is added', () => {
    const add = 'redis-cli --cluster add-node 127.0.0.1:8007 127.0.0.1:8001';
    const move = `redis-cli --cluster reshard 127.0.0.1:8001 --cluster-from all --cluster-to ${'ab'.repeat(20)} --cluster-slots 9`;
    const { commands } = plan([create(6), add, move].join('\n'), unmet());
    expect(commands.map(({ reasonToSkip: caution }) => caution?.key)).toEqual([
      undefined,
      'the text has more servers than this topology has nodes',
      '{0} may be a server for which this topology has no node',
    ]);
  });

  test('a write to a cluster that cannot be created', () => {
    expect(rows(`${create(8)}\nset a 1`, unmet())[1]).toContain('needs the cluster above');
  });
});

test('one file connects as many replicas as the master’s reply counts', () => {
  const text = `In redis.conf:\n${JOIN}\nconnected_slaves:2`;
  expect(rows(text)).toEqual(['n1> replicaof 10.0.0.2 6379', 'n2> replicaof 10.0.0.2 6379']);
});

test.each([
  [
    'a machine’s prompt outweighs a sentence',
    ['配置从节点', '[root@db2 ~]', JOIN, '[root@db3 ~]', JOIN],
    'n1 n2',
  ],
  [
    'a sentence about two nodes ends the one before',
    ['on node 1', 'mkdir data', 'on node 2 & 3', 'vim redis.conf', JOIN],
    'n1 n2',
  ],
  ['a prompt needs no space', ['$docker exec redis-slave-2 redis-cli role'], 'n2'],
  [
    'a table says whose address is whose',
    ['| db3 | 10.9.9.1 |', 'docker exec db3 redis-cli role', '10.9.9.1:6379> role'],
    'n2 n2',
  ],
  [
    'a list of containers does not say which is meant',
    ['docker exec -it db1 sh', 'docker exec -it db2 sh', 'redis-cli role'],
    '?',
  ],
])('%s', (_, lines, nodes) => expect(nodesOf(lines)).toBe(nodes));

test('a text that builds its cluster in two ways builds it once, with the ids of the first', () => {
  const addresses = [1, 2, 3, 4, 5, 6].map((i) => `10.9.9.${i}:6379`);
  const text = [
    'redis-cli -h 10.9.9.1 cluster addslots 1',
    `${'ab'.repeat(20)} ${addresses[0]} master`,
    `redis-cli -h 10.9.9.2 cluster replicate ${'ab'.repeat(20)}`,
    `redis-cli --cluster create ${addresses.join(' ')}`,
    `M: ${'cd'.repeat(20)} ${addresses[0]}`,
  ].join('\n');
  expect(rows(text, unmet()).slice(1)).toEqual([
    `n1> cluster replicate ${idOf(0)}`,
    expect.stringContaining('already in a cluster'),
  ]);
});

test('a lone REPLICAOF runs on the selected node, unless that is the master', () => {
  const topology = withSentinels();
  const chosen = topology.nodes
    .slice(0, 3)
    .map((current) => rows(`${AT} ${JOIN}`, topology, { consoleNode: current }));
  expect(chosen.flat().map((row) => row.slice(0, 2))).toEqual(['n1', 'n1', 'n2']);
});

test('a replica that is promoted does not turn into the first master', () => {
  const lines = ['In redis.conf:', JOIN, 'On the replica:', `${AT} replicaof no one`, `${AT} set a 1`, 'OK'];
  expect(nodesOf(lines)).toMatch(/ n1 n1$/);
});

test('a master’s reply shows that the author has left a replica’s container', () => {
  const lines = ['docker exec -it db2 redis-cli', `${AT} ${JOIN}`, '再看看主库', `${AT} info`, 'role:master'];
  expect(nodesOf(lines)).toBe('n1 n0');
});
