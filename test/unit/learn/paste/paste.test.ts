import { describe, expect, test } from 'vitest';
import { hasPromptOrShellProgram } from '../../../../src/learn/paste/line-patterns';
import { nodeNamesToRemember } from '../../../../src/learn/paste/match-servers';
import { pasteLinesToSend } from '../../../../src/learn/paste/paste-steps';
import { observed } from '../../../fixtures/offline/observed';
import { HANDOUT } from '../../../lab/handout';
import { idOf, LIST, unmet, withSentinels } from '../console/surroundings';
import { plan, reasons, rows } from './pasted';

describe.each([0, 1, 500])('the handout, with our ports higher by %i', (shift) => {
  const [topology, cluster] = [withSentinels(6379 + shift), unmet(7000 + shift)];
  const master = `10.0.0.2 ${6379 + shift}`;

  test('container ids lead to nodes, also in the next paste', () => {
    expect(rows(HANDOUT.replicas, topology)).toEqual([
      'n0> info replication',
      `n2> SLAVEOF ${master}`,
      `n1> SLAVEOF ${master}`,
    ]);
    const remembered = nodeNamesToRemember(plan(HANDOUT.replicas, topology).servers);
    expect(rows(HANDOUT.write, topology, { rememberedNodeNames: remembered })).toEqual([
      'n0> set syw gogo',
      'n2> get syw',
      'n1> get syw',
    ]);
  });

  test('sentinel.conf goes to every sentinel, with the right name of the master', () => {
    expect(rows(HANDOUT.sentinelConf, topology)).toEqual(
      [
        `sentinel monitor mymaster ${master} 2`,
        'SENTINEL SET mymaster down-after-milliseconds 5000',
        'SENTINEL SET mymaster failover-timeout 180000',
        'SENTINEL SET mymaster parallel-syncs 1',
      ].flatMap((line) => ['n3', 'n4', 'n5'].map((node) => `${node}> ${line}`)),
    );
    expect(reasons(HANDOUT.sentinelConf)).toEqual(['comment', 'config', 'comment']);
  });

  test('addresses, ids and braces become ours', () => {
    expect(rows([HANDOUT.meet, HANDOUT.pair, HANDOUT.slots].join('\n'), cluster)).toEqual([
      ...[1, 2, 3, 4, 5].map((i) => `n0> cluster meet 10.0.0.${i + 2} ${7000 + shift + i}`),
      ...[0, 2, 4].map((i) => `n${i + 1}> cluster replicate ${idOf(i)}`),
      'n0> CLUSTER ADDSLOTSRANGE 0 5460',
      'n2> CLUSTER ADDSLOTSRANGE 5461 10920',
      'n4> CLUSTER ADDSLOTSRANGE 10921 16383',
      `n0> redis-cli --cluster fix 10.0.0.2:${7000 + shift} (can delete data)`,
      'n0> CLUSTER FLUSHSLOTS (would take away the slots that were assigned above)',
    ]);
    expect(reasons(HANDOUT.slots)).toEqual(['variable']);
  });
});

test('the whole handout builds each shape as its own part does', () => {
  const whole = Object.values(HANDOUT).join('\n');
  const wiring = (all: string[]) => all.filter((row) => /> (slaveof|cluster meet)[^(]*$/i.test(row));
  expect(wiring(rows(whole))).toEqual(wiring(rows(HANDOUT.replicas)));
  expect(wiring(rows(whole, unmet()))).toEqual(rows(HANDOUT.meet, unmet()));
});

test.each([
  ['Windows line ends', (text: string) => `\ufeff${text.replaceAll('\n', '\r\n')}`],
  ['no-break spaces', (text: string) => text.replaceAll(' ', '\u00a0')],
  ['wide spaces', (text: string) => text.replaceAll(' ', '\u3000')],
  ['indentation and empty lines', (text: string) => text.replace(/^/gm, '\n\t ')],
  ['a fence', (text: string) => `\`\`\`bash\n${text}\n\`\`\``],
  ['dashes from a word processor', (text: string) => text.replace(/ -(p|it) /g, ' –$1 ')],
  ['full-width dots', (text: string) => text.replace(/172\.(\d+)\.0\./g, '172。$1。0。')],
])('the handout means the same with %s', (_, vary) => {
  const cluster = [HANDOUT.meet, HANDOUT.pair, HANDOUT.slots].join('\n');
  expect(rows(vary(cluster), unmet())).toEqual(rows(cluster, unmet()));
  for (const text of [HANDOUT.replicas, HANDOUT.sentinelConf]) expect(rows(vary(text))).toEqual(rows(text));
});

describe('the forms of public tutorials', () => {
  test('a manual page: calls of redis-cli are run, and comments and other shell lines are left out', () => {
    const text = '# Start\nredis-sentinel s.conf\n# Ask\n$ redis-cli -p 26380 sentinel masters\ncopy';
    expect(rows(text)).toEqual(['n4> sentinel masters']);
    expect(reasons(text)).toEqual(['comment', 'shell', 'comment', 'text']);
  });

  test('a command reference: a prompt without an address works, and ids from a reply become ours', () => {
    const id = 'ab'.repeat(20);
    const text = `redis> CLUSTER NODES\n${id} 127.0.0.1:7004@17004 master - 0 0 1 connected\nredis> CLUSTER REPLICATE ${id}`;
    expect(rows(text, unmet())).toEqual(['n2> CLUSTER NODES', `n2> CLUSTER REPLICATE ${idOf(4)}`]);
  });

  test('a course: a continued line is joined, and a setting with placeholders is not ticked', () => {
    const text =
      'redis-cli --cluster create \\\n  127.0.0.1:7000 \\\n  --cluster-replicas 1\nsentinel monitor <name> <ip> <port> 2';
    expect(rows(text).slice(0, 2)).toEqual([
      'n0> redis-cli --cluster create 10.0.0.2:6379 --cluster-replicas 1 (this topology is not a cluster)',
      'n3> sentinel monitor <name> <ip> <port> 2 (has a placeholder)',
    ]);
  });

  test('a Chinese blog: other ports, a space in the prompt and a bare prompt all lead to the right nodes', () => {
    const text =
      '$ redis-cli -h 127.0.0.1 -p 9001\n127.0.0.1:9001 > slaveof 127.0.0.1 9000\n在127.0.0.1:9000上:\n127.0.0.1:9000 > set k 你好，世界\n在从节点上:\n> slaveof no one';
    expect(rows(text)).toEqual(['n1> slaveof 10.0.0.2 6379', 'n0> set k 你好，世界', 'n1> slaveof no one']);
  });

  test('a Chinese blog: of a configuration file with remarks, only slaveof becomes a command', () => {
    const text =
      '# 临时关闭\nsystemctl stop firewalld\nport 6380\nsave 900 1\nslaveof 192.168.1.10 6379   //主节点\nslave-read-only yes # 只读';
    expect(rows(text)).toEqual(['n1> slaveof 10.0.0.2 6379']);
    expect(reasons(text)).toEqual(['comment', 'shell', 'config', 'config', 'config']);
  });
});

test.each([
  [
    '[root@localhost ~]# redis-cli -p 6380\n127.0.0.1:6380> role\n127.0.0.1:6379> role',
    ['n1> role', 'n0> role'],
  ],
  ['127.0.0.1:6379> role', ['n2> role']],
  ['127.0.0.1：6380＞ get a；', ['n1> get a']],
  ['[root@slave1 ~]# redis-cli\n127.0.0.1:6379> role', ['n1> role']],
  ['docker exec -it redis-master bash\nroot@box:/data# redis-cli\n127.0.0.1:6379> role', ['n0> role']],
  ['sudo docker compose exec -T redis-replica-2 valkey-cli -a "$PW" info | grep role', ['n2> info']],
  [
    'kubectl exec -n db redis-0 -- redis-cli role && kubectl exec redis-1 -- redis-cli role',
    ['n0> role', 'n1> role'],
  ],
  ['docker exec sentinel2 redis-cli -p 26379 sentinel masters', ['n4> sentinel masters']],
  [String.raw`D:\redis>redis-cli.exe -u redis://u:p@localhost:6380 ping`, ['n1> ping']],
  ['n1> get a\nn0> get b', ['n1> get a', 'n0> get b']],
  ['127.0.0.1:6380> type k\nset\n127.0.0.1:6380> exit', ['n1> type k']],
  [
    'set a “b c”\nset color #fff\nset tag #你好\nsort l get # get x',
    ['set a "b c"', 'set color #fff', 'set tag #你好', 'sort l get # get x'].map((line) => `n2> ${line}`),
  ],
  [`redis-cli rpush l 'a; $b' x{1..2} "{1..2}" # why`, ['n2> rpush l "a; $b" x1 x2 {1..2}']],
  ['Set the key once more.\nGet started\nCluster mode is off\n\nget a', ['n2> get a']],
  ['SET 操作每秒 11 万次\nSentinel Leader 如何选出\n\nset a 你好 // 写入。', ['n2> set a 你好']],
  ['# redis-cli flushdb', ['n2> flushdb (may be a comment)']],
  ['127.0.0.1:6379> auth 123456', ['n2> auth 123456 (the console logs in by itself)']],
  [
    'redis-cli -p 6379 slaveof 127.0.0.1 6379',
    ['n0> slaveof 10.0.0.2 6379 (n0 would replicate itself: choose another node)'],
  ],
  [
    'redis-cli -h 10.1.1.1 ping\nredis-cli -h 10.1.1.10 ping\nredis-cli -h 10.1.1.9 ping',
    ['n0> ping', 'n2> ping', 'n1> ping'],
  ],
])('%j', (text, expected) => expect(rows(text)).toEqual(expected));

test.each([
  'redis-cli set a $(date)',
  'redis-cli del `cat keys`',
  'redis-cli -p $PORT flushdb',
  'echo flushdb | redis-cli',
  'redis-cli < commands.txt',
  'redis-cli --scan | xargs redis-cli del',
  'for i in {1..3}; do redis-cli incr n; done',
  'redis-cli -r 5 incr n',
  'docker stop redis-master; rm -rf data',
  '127.0.0.1:6379> set a "b',
])('%s is left out, and says so', (line) => {
  expect([rows(line), reasons(line).length]).toEqual([[], 1]);
});

test('a server that could be any node waits for the user’s choice', () => {
  const text = 'docker exec 8af7e096e16c redis-cli replicaof 10.9.9.9 6380\nredis-cli -h 10.9.9.8 ping';
  expect(rows(text)).toEqual([
    '?> replicaof 10.0.0.3 6380 (choose the node for 8af7e096e16c)',
    '?> ping (choose the node for 10.9.9.8:6379)',
  ]);
  expect(rows(text, withSentinels(), { chosenNodeNames: { '8af7e096e16c': 'n2' } })[0]).toBe(
    'n2> replicaof 10.0.0.3 6380',
  );
  expect(rows(`cluster replicate ${'ab'.repeat(20)}`, unmet())[0]).toContain('choose the node for abababab…');
});

test('what could only fail here is not ticked', () => {
  const monitor = 'redis-cli -p 26379 sentinel monitor m 127.0.0.1 6379 2';
  const text = [monitor, monitor, 'redis-cli -p 26379 sentinel remove m', monitor, 'cluster nodes'].join(
    '\n',
  );
  expect(rows(text).map((row) => /\((.*)\)/.exec(row)?.[1])).toEqual([
    undefined,
    'n3 already monitors m',
    undefined,
    undefined,
    'this topology is not a cluster',
  ]);
  expect(rows('sentinel masters', unmet())).toEqual([
    'n2> sentinel masters (this topology has no sentinels)',
  ]);
});

test('a server without ADDSLOTSRANGE gets the slots one by one', () => {
  const list = LIST.filter(({ name }) => name !== 'CLUSTER ADDSLOTSRANGE');
  expect(rows('redis-cli cluster addslots $(seq 0 3)', unmet(), { commandList: list })).toEqual([
    'n2> cluster addslots 0 1 2 3',
  ]);
});

test('each command runs in the tutorial’s database', () => {
  const text = 'redis-cli -n 2 flushdb\nredis-cli get a\n127.0.0.1:6379> select 1\n127.0.0.1:6379[1]> get a';
  const steps = pasteLinesToSend(plan(text, withSentinels()).commands, { n2: '[5]' });
  expect(steps.map(({ line }) => line)).toEqual([
    'SELECT 2',
    'flushdb',
    'SELECT 0',
    'get a',
    'select 1',
    'get a',
  ]);
});

test.each(['set a > b', 'ACL SETUSER u >pass', 'cluster addslots {0..5}', 'get docker', 'set a $ b'])(
  'typing %s needs no review',
  (line) => expect(hasPromptOrShellProgram(line)).toBe(false),
);

test('nothing in a shell loop runs, and what follows the loop does', () => {
  const loop = 'for i in `seq 1 9`\ndo\n  set -e\n  get $i\n\n  redis-cli -p 6380 get a\ndone';
  expect(rows(`${loop}\nget b`)).toEqual(['n2> get b']);
  expect(rows('for i in 1 2; do redis-cli ping; done\nget b')).toEqual(['n2> get b']);
  expect(rows('$ for i in 1 2; do\n> ping\n127.0.0.1:6380> get b')).toEqual(['n1> get b']);
});

test.each([
  ['exited', 'is not running: start it'],
  ['paused', 'is paused: unpause it'],
] as const)('a command for a node that is %s cannot run', (state, words) => {
  const running = withSentinels();
  const stopped = observed(1, { kind: 'notRunning', since: 1 }, { port: 6380, container: { state } });
  expect(
    rows('127.0.0.1:6380> get a\n127.0.0.1:6381> get a', {
      ...running,
      nodes: running.nodes.with(1, stopped),
    }),
  ).toEqual([`n1> get a (n1 ${words}, or choose another node)`, 'n2> get a']);
});

test('a password from the pasted text is pointed out, and is not set unless the user selects that', () => {
  const text = [
    'redis> config set requirepass 123456',
    'redis> sentinel auth-pass mymaster 123456',
    'redis> migrate 127.0.0.1 6380 k 0 5000 auth 123456',
    'redis> config set maxmemory 0',
  ].join('\n');
  const note = 'uses the password from the pasted text';
  const { commands } = plan(text, withSentinels());
  expect(commands.map(({ reasonToSkip: caution, remark }) => [caution?.key, remark?.key])).toEqual([
    [note, undefined],
    [note, undefined],
    [undefined, note],
    [undefined, undefined],
  ]);
});

test('in an exercise, the master gets the name that the exercise asks for', () => {
  const text = 'sentinel monitor other 127.0.0.1 6379 2\nsentinel down-after-milliseconds other 5000';
  const exercise = { ...withSentinels(), exercise: { shape: 'sentinel', done: 1 } } as const;
  expect(rows(text, exercise).filter((row) => row.startsWith('n3'))).toEqual([
    'n3> sentinel monitor mymaster 10.0.0.2 6379 2',
    'n3> SENTINEL SET mymaster down-after-milliseconds 5000',
  ]);
  expect(rows(text)[0]).toBe('n3> sentinel monitor other 10.0.0.2 6379 2');
});
