// A wrong tick costs trust, and a missing one a click.
import { describe, expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { formatServerAlias } from '../../../../src/learn/paste/aliases';
import { PastedText, serversToAskAbout } from '../../../../webview-ui/console/pasted-text';
import { LIST, withSentinels } from '../console/surroundings';
import { plan, rows } from './pasted';

const ticked = (text: string, topology = withSentinels(), list = LIST): string[] =>
  plan(text, topology, { commandList: list }).commands.flatMap(({ isChecked, line }) =>
    isChecked ? line : [],
  );

function questions(text: PastedText): string[] {
  const topology = withSentinels();
  const review = text.buildReview({
    topology,
    consoleNode: requireTopologyExists(topology.nodes[0]),
    list: LIST,
    rememberedNodeNames: {},
  });
  return serversToAskAbout(requireTopologyExists(review)).flatMap(({ aliases }) =>
    aliases.map(formatServerAlias),
  );
}

describe('a word that the server does not list', () => {
  test.each([
    '127.0.0.1:6379> PONG',
    'redis> json.get doc',
    '$ redis-cli lolwat',
    'redis-cli is a program',
    '127.0.0.1:7000> cluster mode',
    '127.0.0.1:26379> sentinel auto-discovery works',
  ])('is not ticked in %j', (line) => {
    expect(rows(line)).toEqual([expect.stringContaining('(the server does not list this command)')]);
  });

  test('is ticked where a module has added it', () => {
    const list = [...LIST, { name: 'JSON.GET', arity: -2, isReadOnly: true, hasKeys: true }];
    expect(ticked('redis> json.get doc\n\n# Again\njson.get doc .', withSentinels(), list)).toHaveLength(2);
  });

  test('includes every word if no server has listed its commands', () => {
    const text =
      '127.0.0.1:6379> get a\n$ redis-cli get b\nredis-server --port 6380 --replicaof 127.0.0.1 6379';
    expect(rows(text, withSentinels(), { commandList: [] })).toEqual(
      Array(3).fill(expect.stringContaining('no node has listed its commands')),
    );
  });
});

describe('a line without a prompt', () => {
  test.each([
    'Later the keys are spread over a larger\nset of machines.',
    'Later the keys are spread over a larger\nset of machines\nthat fail separately.',
    'read-only replicas are in a\nset of machines',
    '> The keys are spread over a\n> set of machines',
    'These are allowed:\n\n- PING\n- `ROLE`',
    'You can watch it with\nredis-cli info\nat any time.',
    'set of machines.',
    'set of machines. Others follow',
    'get modified,',
    'keys command:',
    '(See above.)\n\nget it?',
    'redis-cli info prints more.',
    'redis-cli info shows the role of a node',
    'In sentinel.conf:\nport 26379\nsentinel monitor m 127.0.0.1 6379 2。',
    '最后在主节点上用\ninfo replication\n查看结果。',
    '先写入一个键，再执行\nget name。',
    'set name value，',
  ])('is not ticked in the sentence %j', (text) => expect(ticked(text)).toEqual([]));

  test.each([
    ['Write a key:\nset a 1', 'set a 1'],
    ['That was all. **Now write.**\nset a 1', 'set a 1'],
    ['写入一个键：\nset a 1', 'set a 1'],
    ['Write a key\n\nset a 1', 'set a 1'],
    ['Write a key\n```\nset a 1\n```', 'set a 1'],
    ['# Write a key\nset a 1', 'set a 1'],
    ['Write a key\n> set a 1', 'set a 1'],
    ['Write a key\nredis-cli -p 6379 set a 1', 'set a 1'],
    ['Write keys\nset a 1\nset b 2', 'set b 2'],
    ['set a "Hello, you."', 'set a "Hello, you."'],
    ['set a 1 # One key.', 'set a 1'],
    ['keys user:*', 'keys user:*'],
    ['$ redis-cli set a done.', 'set a done.'],
  ])('is ticked in %j', (text, line) => expect(ticked(text)).toEqual([line]));

  test('makes no pause if it may be a sentence', () => {
    expect(plan('That is how a\nsentinel failover ends\n\nget a', withSentinels()).nextPause).toBeUndefined();
  });
});

test.each([
  ['127.0.0.1:6379> help\nredis-cli 7.2.4\n127.0.0.1:6379> PONG', []],
  ['127.0.0.1:6379> help get\n\n  GET key\n  summary: Returns a value.\n\n  INCR key', []],
  ['$ redis-cli --raw rpush l\n\nrole\nget a', []],
  ['$ redis-cli --raw get job\nsave', ['get job']],
  ['127.0.0.1:6379> get job\nset a 1\n127.0.0.1:6379> ping', ['get job', 'ping']],
  ['127.0.0.1:6379> get a\n"1"\nNow change it:\nset a 2', ['get a', 'set a 2']],
])('no reply is ticked in %j', (text, lines) => expect(ticked(text)).toEqual(lines));

describe('the node of a line that may be no command', () => {
  const UNDER_HEADING = '## Add a replica\nThe keys are spread over a\nset of machines.';

  test.each([
    UNDER_HEADING,
    `127.0.0.1:6379> get a\n${UNDER_HEADING}`,
    '## Add a replica\n127.0.0.1:6379> PONG',
  ])('is not asked for in %j', (text) => expect(questions(new PastedText(text))).toEqual([]));

  test('is asked for once the user ticks it', () => {
    const text = new PastedText(UNDER_HEADING);
    expect(rows(UNDER_HEADING)).toEqual(['?> set of machines. (may be a sentence)']);
    text.setTicked('0.0', true);
    expect(questions(text)).toEqual(['#1 Add a replica']);
  });
});
