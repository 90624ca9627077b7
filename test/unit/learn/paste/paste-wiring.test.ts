// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of shells
// The lines with which tutorials connect their servers.
import { describe, expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { parsePastedText } from '../../../../src/learn/paste/read-paste';
import { idOf, LIST, unmet, withSentinels } from '../console/surroundings';
import { rows } from './pasted';

const OURS = [0, 1, 2, 3, 4, 5].map((i) => `10.0.0.${i + 2}:${7000 + i}`);

const CREATE = `redis-cli --cluster create ${OURS.join(' ')} --cluster-replicas 1`;

const at = (host: string, first: number, count = 6): string[] =>
  Array.from({ length: count }, (_, i) => `${host}:${first + i}`);

const THEIRS = at('192.168.56.20', 6381).join(' ');

describe('redis-cli --cluster', () => {
  test.each([
    `redis-cli --cluster create ${THEIRS} --cluster-replicas 1`,
    `./src/redis-cli -a 123456 --cluster create --cluster-replicas 1 ${THEIRS} --cluster-yes`,
    `echo yes | redis-cli --cluster create ${THEIRS} --cluster-replicas 1`,
    `docker exec -it node-1 redis-cli --cluster create ${THEIRS} --cluster-replicas 1`,
    `docker run -it --rm redis sh -c "echo yes | redis-cli --cluster create ${THEIRS} --cluster-replicas 1"`,
    `ruby redis-trib.rb create --replicas 1 ${THEIRS}`,
    `D:\\Redis>redis-cli.exe --cluster create ^\n${THEIRS} ^\n--cluster-replicas 1`,
    `redis-cli --cluster create\n${THEIRS.replaceAll(' ', '\n')}\n--cluster-replicas 1`,
    'redis-cli --cluster create 127.0.0.1:{6381..6386} --cluster-replicas 1',
    `redis-cli --cluster create ${at('${IP}', 6381).join(' ')} --cluster-replicas 1`,
    `redis-cli --cluster create ${[1, 2, 3, 4, 5, 6].map((i) => `redis-${i}:6379`).join(' ')} --cluster-replicas 1`,
    `redis-cli --cluster create $(docker ps -q | xargs ips) --cluster-replicas 1`,
    `services:\n  init:\n    image: redis\n    command: redis-cli --cluster create ${THEIRS} --cluster-replicas 1\n    restart: "no"`,
  ])('%j runs with our nodes', (line) => {
    expect(rows(line, unmet()).map((row) => row.replace(/^n\d> /, ''))).toEqual([CREATE]);
  });

  test('its order decides which node a server is', () => {
    const text = `redis-cli --cluster create ${THEIRS} --cluster-replicas 1\nredis-cli -c -p 6381 set a 1`;
    expect(rows(text, unmet())).toEqual([`n0> ${CREATE}`, 'n0> set a 1']);
  });

  test('a second create is not ticked, nor a line for a seventh server', () => {
    const create = `redis-cli --cluster create ${THEIRS} --cluster-replicas 1`;
    const add = 'redis-cli --cluster add-node 192.168.56.20:6387 192.168.56.20:6381';
    expect(rows([create, create, add].join('\n'), unmet()).slice(1)).toEqual([
      `n0> ${CREATE} (these nodes are already in a cluster)`,
      expect.stringContaining('(the text has more servers than this topology has nodes)'),
    ]);
  });

  test('a node that is added to three others is a fourth', () => {
    const text = `redis-cli --cluster create ${at('h', 9001, 3).join(' ')}\nredis-cli --cluster add-node h:9010 h:9001`;
    expect(rows(text, unmet())[1]).toBe(`n3> redis-cli --cluster add-node ${OURS[3]} ${OURS[0]}`);
  });

  test('the answers to the questions of reshard become its options, with our ids', () => {
    const id = 'ab'.repeat(20);
    const reshard = `redis-cli --cluster reshard 127.0.0.1 7000\nM: ${id} 127.0.0.1:7002`;
    const answers = `How many slots do you want to move (from 1 to 16384)? 100\nWhat is the receiving node ID? ${id}\nSource node #1: all`;
    expect(rows(`${reshard}\n${answers}`, unmet())).toEqual([
      `n0> redis-cli --cluster reshard ${OURS[0]} --cluster-slots 100 --cluster-to ${idOf(2)} --cluster-from all`,
    ]);
    expect(rows(reshard, unmet())[0]).toContain('it needs --cluster-from');
  });

  test.each([
    'call 127.0.0.1:7000 flushall',
    'call 127.0.0.1:7000 del a',
    `del-node 127.0.0.1:7000 ${idOf(1)}`,
  ])('%s is not ticked', (rest) =>
    expect(rows(`redis-cli --cluster ${rest}`, unmet())[0]).toContain('(can delete data)'),
  );
});

const FOLLOW = ['n1', 'n2'].map((node) =>
  expect.stringMatching(`^${node}> (replica|slave)of 10.0.0.2 6379$`),
);

test.each([
  [
    'options of redis-server',
    'redis-server --port 8000\nredis-server --port 8001 --replicaof 127.0.0.1 8000\n./redis-server r.conf --slaveof localhost 8000 --port 8002 &',
  ],
  [
    'docker run',
    'docker run -d --name a -p 6379:6379 redis\ndocker run -d --name b -p 6380:6379 redis redis-server --slaveof a 6379\ndocker run -d --name c \\\n -p 6381:6379 redis --slaveof a 6379',
  ],
  [
    'Bitnami’s variables',
    ['one', 'two']
      .map(
        (name) =>
          `docker run --name ${name} -e REDIS_REPLICATION_MODE=slave -e REDIS_MASTER_HOST=boss bitnami/redis`,
      )
      .join('\n'),
  ],
  [
    'a Compose file',
    'services:\n  boss:\n    image: redis\n  one:\n    image: redis\n    command: redis-server --slaveof boss 6379\n\n  two:\n    image: redis\n    command:\n      - redis-server\n      - "--replicaof"\n      - boss\n      - "6379"\nnetworks:\n  default:',
  ],
  [
    'files with a port, before or after the line',
    '```\nport 6380\nslaveof 127.0.0.1 6379\n```\n```\nslaveof 127.0.0.1 6379\nport 6381\n```',
  ],
  [
    'files that are named by their port',
    '$ vim redis6380.conf\ninclude redis.conf\nreplicaof 127.0.0.1 6379\n修改 6381/redis.conf：\nreplicaof 127.0.0.1 6379',
  ],
  [
    'echo and a here-document',
    'echo "slaveof 127.0.0.1 6379" >> 6380.conf\nexport M=127.0.0.1\ncat > b.conf <<EOF\nport 6381\nreplicaof $M 6379\nEOF',
  ],
  [
    'the machines of prompts',
    '[root@slave1 ~]# vim /etc/redis.conf\nreplicaof 192.168.1.10 6379\n[root@slave2 ~]# vim /etc/redis.conf\nreplicaof 192.168.1.10 6379',
  ],
  [
    'one file for both replicas',
    '在两个从节点的 redis.conf 中加入：\nreplicaof 127.0.0.1 6379\n$ redis-server 6380.conf\n$ redis-server 6381.conf',
  ],
])('replicas are connected by %s', (_, text) => {
  expect(rows(text)).toEqual(FOLLOW);
});

test('a replica that the text only mentions is offered, but not ticked', () => {
  expect(rows('port 6380\nslaveof 127.0.0.1 6379\n$ redis-server 6381.conf')).toEqual([
    FOLLOW[0],
    'n2> slaveof 10.0.0.2 6379 (the text does not say whether this node gets the line too)',
  ]);
});

test.each([
  'redis-server s.conf --port 26379 --sentinel monitor m 127.0.0.1 6379 2',
  'echo "sentinel monitor m redis-master 6379 2" > s.conf',
  'port 5000\nsentinel monitor m 127.0.0.1 6379 $QUORUM\nENV QUORUM 2',
  'services:\n  s1:\n    image: bitnami/redis-sentinel\n    environment:\n      - REDIS_MASTER_HOST=master\n      - REDIS_MASTER_SET=m',
])('all sentinels monitor the master after %j', (text) => {
  expect(rows(text)).toEqual(['n3', 'n4', 'n5'].map((node) => `${node}> sentinel monitor m 10.0.0.2 6379 2`));
});

test('forms that only explain a command are not ticked', () => {
  expect(
    rows('127.0.0.1:6380> slaveof host port\n# Or\nsentinel down-after-milliseconds m 5000').slice(0, 2),
  ).toEqual([
    'n1> slaveof host port (has a placeholder)',
    'n3> SENTINEL SET m down-after-milliseconds 5000 (n3 does not monitor m yet)',
  ]);
});

test.each([
  ['for p in 7001 7002; do\nredis-cli -p $p cluster meet 127.0.0.1 7000\ndone\nget a', 'redis-cli -p $p'],
  ['./create-cluster start\n./create-cluster create', './create-cluster create'],
  ['然后执行 slaveof 127.0.0.1 6379 命令\nget a', '然后执行'],
])('in %j, a left-out line that connects servers is pointed out', (text, line) => {
  const lines = parsePastedText(text, LIST).skippedLines.filter(({ affectsTopology: matters }) => matters);
  expect(lines.map((one) => one.line)).toEqual([expect.stringContaining(line)]);
});

test('left-out prose about a line that runs is not pointed out', () => {
  const text = '然后执行 slaveof 127.0.0.1 6379 命令\n127.0.0.1:6380> slaveof 127.0.0.1 6379';
  expect(parsePastedText(text, LIST).skippedLines).toMatchObject([{ affectsTopology: false }]);
});

test('a replica’s file is not offered to the master when a command has taken the only other node', () => {
  const text = '# redis.conf of the replica\nreplicaof db 6379\nOr:\nredis-cli -p 6380 replicaof db 6379';
  const all = withSentinels();
  const two = { ...all, nodes: all.nodes.toSpliced(2, 1) };
  expect(rows(text, two, { consoleNode: requireTopologyExists(two.nodes[0]) })).toEqual([
    'n1> replicaof 10.0.0.2 6379 (the text does not say whether this node gets the line too)',
    'n1> replicaof 10.0.0.2 6379',
  ]);
});
