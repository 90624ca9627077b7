import { expect, test } from 'vitest';
import { renderMarkdown } from '../../../../src/core/document';
import { commandKeysOf, parseKeyPositions } from '../../../../src/core/model/slots/key-positions';
import { render } from '../../../../src/core/model/text';
import { describeClusterFixes } from '../../../../src/drills/cluster-check/advice';
import {
  clusterCheckReport,
  clusterCheckSummary,
} from '../../../../src/drills/cluster-check/cluster-check-report';
import {
  type ClusterFinding,
  clusterFindingId,
  clusterFindingLabel,
  type RecordedClusterCheck,
} from '../../../../src/drills/cluster-check/finding';
import { ClusterFindingTally } from '../../../../src/drills/cluster-check/finding-tally';
import { ForwardedTraffic } from '../../../../src/drills/cluster-check/forwarded-traffic';
import { ServerTrafficAnalyzer } from '../../../../src/drills/cluster-check/server-traffic';
import { ReplyMatcher } from '../../../../src/drills/forwarder/reply-matcher';

/** As COMMAND lists them. The modules declare only their first key. */
const POSITIONS = parseKeyPositions([
  ...'get set incr sadd rpush json.mget cms.merge ts.createrule'
    .split(' ')
    .map((name) => [name, 0, [], 1, 1, 1]),
  ...'multi exec publish'.split(' ').map((name) => [name, 0, [], 0, 0, 0]),
  ['lmove', 0, [], 1, 2, 1],
  ['mget', 0, [], 1, -1, 1],
  ['mset', 0, [], 1, -1, 2],
]);

/** @param commands of one connection, separated by commas, or as lists of words */
function executed(
  commands: string | readonly string[][],
  library = 'ioredis',
  accepted: readonly string[] = [],
) {
  const tally = new ClusterFindingTally(accepted);
  const traffic = new ServerTrafficAnalyzer((incident) => tally.add(incident), true);
  const all = typeof commands === 'string' ? commands.split(', ').map((one) => one.split(' ')) : commands;
  let database = 0;
  for (const words of [['CLIENT', 'SETINFO', 'LIB-NAME', library], ...all]) {
    const [name = ''] = words;
    if (name === 'SELECT') database = Number(words[1]);
    const command = {
      at: 0,
      source: 'h:1',
      database,
      name,
      argCount: words.length,
      argAt: (i: number) => words[i] ?? '',
    };
    traffic.add(command, commandKeysOf(command, POSITIONS) ?? []);
  }
  traffic.onClientList([]);
  return { findings: tally.findings, traffic };
}

const briefly = (findings: readonly ClusterFinding[]): string[] =>
  findings.map((one) => `${one.outcome} ${one.rule} ${clusterFindingId(one)}`);

const adviceOf = (findings: readonly ClusterFinding[]): string =>
  findings
    .flatMap(describeClusterFixes)
    .map((fix) => render(fix))
    .join(' ');

const checkOf = (findings: readonly ClusterFinding[]): RecordedClusterCheck => ({
  ...{
    commandCount: 9,
    findings,
    unusedAcceptedEntries: [],
    unrecordedNodes: [],
    nodesRunUnrecorded: [],
    refusedCommands: [],
  },
  forwardedShare: 'all',
});

test.for([
  ['JSON.MGET doc:1 doc:2 $', 'different cross-slot JSON.MGET doc:*'],
  ['CMS.MERGE {a}sum 2 {a}x y WEIGHTS 1 2', 'refused cross-slot CMS.MERGE y {a}sum {a}x'],
  ['TS.CREATERULE raw hourly AGGREGATION avg 5', 'refused cross-slot TS.CREATERULE hourly raw'],
  ['PSUBSCRIBE __subkeyspace@0__:*', 'different notifications PSUBSCRIBE __subkeyspace@0__:*'],
  ['GET a, SELECT 1, PING', 'refused database SELECT 1'],
  ['SELECT 1, SELECT 0, GET a', 'refused database SELECT 1'],
])('%s is found', ([commands = '', finding]) => {
  expect(briefly(executed(commands).findings)).toEqual([finding]);
});

test('the paths and weights of module commands are no keys', () => {
  expect(executed('JSON.MGET {a}1 {a}2 $, CMS.MERGE {a}sum 1 {a}x WEIGHTS 1').findings).toEqual([]);
});

test('code with the flag no-cluster is refused, and code that only mentions it is not', () => {
  const flagged = '#!lua flags=no-writes,no-cluster\nreturn 1';
  const { findings } = executed([
    ['EVAL', flagged, '1', 'a'],
    ['EVAL', '#!lua flags=no-writes\n-- flags=no-cluster', '1', 'b'],
    ['SCRIPT', 'LOAD', flagged],
    ['FUNCTION', 'LOAD', 'REPLACE', "redis.register_function{function_name='f', flags={ 'no-cluster' }}"],
  ]);
  expect(briefly(findings.filter(({ outcome }) => outcome === 'refused'))).toEqual(
    ['EVAL a', 'FUNCTION LOAD', 'SCRIPT LOAD'].map((id) => `refused no-cluster ${id}`),
  );
});

test('commands that ask all masters are refused in a transaction or script, and only there', () => {
  expect(
    executed('FT.SEARCH idx a, MULTI, FT.EXPLAIN idx a, FT.CURSOR DEL idx 1, EXEC, TS.MGET FILTER a=b')
      .findings,
  ).toEqual([]);
  const { findings } = executed(
    'MULTI, FT.SEARCH idx a, FT.CURSOR read idx 1, TS.MRANGE - + FILTER a=b, EXEC',
  );
  expect(briefly(findings)).toEqual(
    ['FT.CURSOR', 'FT.SEARCH', 'TS.MRANGE'].map((id) => `refused all-shards ${id}`),
  );
  expect(adviceOf(findings)).toContain('outside MULTI and scripts');

  const tally = new ClusterFindingTally([]);
  const scripted = new ServerTrafficAnalyzer((incident) => tally.add(incident), true);
  const command = { at: 0, database: 0, argCount: 1, argAt: () => '' };
  scripted.add({ ...command, source: 'h:1', name: 'FCALL' }, ['idx']);
  scripted.add({ ...command, source: 'lua', name: 'FT.AGGREGATE' }, []);
  expect(briefly(tally.findings)).toEqual(['refused all-shards FT.AGGREGATE']);
});

test('every transaction of Jedis and Lettuce is refused, and a hash tag is not the whole fix', () => {
  const oneKey = 'MULTI, INCR a, EXEC';
  expect(executed(oneKey).findings).toEqual([]);
  expect(briefly(executed(oneKey, 'jedis').findings)).toEqual(['refused unsupported-transaction MULTI a']);
  expect(adviceOf(executed('MULTI, INCR a, INCR b, EXEC', 'Lettuce(spring)').findings)).toMatch(
    /same hash tag.*With Lettuce, use a Lua script/,
  );
});

test.for([
  ['RQ', 'LMOVE rq:queue:default rq:queue:default:intermediate LEFT RIGHT', 'refused'],
  ['RQ', 'MULTI, SADD rq:queues a, RPUSH rq:queue:default b, EXEC', 'depends'],
  [
    'node-resque',
    'MULTI, SADD resque-test-1:queues a, SET resque-test-1:delayed_queue_schedule 1, EXEC',
    'depends',
  ],
  ['Sidekiq', 'MULTI, SADD queues a, RPUSH queue:default b, EXEC', 'depends'],
])('the keys of %s are not for the user to rename: %s', ([library = '', commands = '', outcome]) => {
  const { findings } = executed(commands, 'redis-py');
  expect(findings).toMatchObject([{ outcome, hashTag: undefined }]);
  expect(findings[0]?.keyPatterns).not.toContain('*:*');
  expect(adviceOf(findings)).toContain(library);
});

test.for([
  ['FLUSHDB, SET a 1', true],
  ['SET a 1, FLUSHALL, QUIT', true],
  ['SET a 1, FLUSHDB, SET a 1, FLUSHDB, SET a 1, FLUSHDB, GET a', true],
  ['SET a 1, FLUSHDB, GET a', false],
] as const)('%s looks like clean-up: %s', ([commands, expected]) => {
  expect(executed(commands).traffic.flushesLookLikeCleanup).toBe(expected);
});

test('a report gives a fix once, invents no command, and counts only what was found', () => {
  const commands = 'MGET u:1:a u:1:b, MSET u:2:a 1 u:2:b 2, MULTI, INCR orders, INCR stock:1, EXEC';
  const check = checkOf(executed(commands).findings);
  const report = renderMarkdown(clusterCheckReport('', check, ''), render);
  expect(render(clusterCheckSummary(check))).toBe(
    'Not ready for a cluster: 3 refused. 9 commands were checked.',
  );
  expect(report.match(/Fix:/g)).toHaveLength(2);
  expect(report).toContain('MULTI ... EXEC: orders stock:*');
  for (const nameOf of [clusterFindingId, clusterFindingLabel])
    expect(executed(commands, 'ioredis', check.findings.map(nameOf)).findings).toMatchObject(
      Array(3).fill({ isAccepted: true }),
    );
});

const resp = (commands: string): string =>
  commands
    .split(', ')
    .map((command) => command.split(' '))
    .map((words) => `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`)
    .join('');

/** @param chunks from the client if they are strings; a number stands for that many replies */
function forwarded(chunks: readonly (string | number)[], library = 'ioredis'): string[] {
  const tally = new ClusterFindingTally([]);
  const listener = new ForwardedTraffic(POSITIONS, (incident) => tally.add(incident)).createListener();
  const conversation = new ReplyMatcher(listener);
  for (const chunk of [resp(`client setinfo lib-name ${library}`), 1, ...chunks]) {
    if (typeof chunk === 'string') conversation.onClientData(Buffer.from(chunk), 0);
    else conversation.onServerData(Buffer.from('+OK\r\n'.repeat(chunk)), 0);
  }
  listener.onClientEnd(0);
  return briefly(tally.findings);
}

const TWO = resp('get k:1, get k:2');

test.for([
  ['a batch', [TWO, 2], true],
  ['a batch whose replies nobody waits for', [TWO], true],
  ['a batch after a command that was answered', [resp('get k:0'), 1, TWO, 2], true],
  ['a batch beside another kind of command', [resp('set k:0 v'), TWO, 3], true],
  ['a batch that arrives in pieces', [TWO.slice(0, -4), 1, TWO.slice(-4), 1], true],
  ['two transactions', [resp('multi, get k:1, exec, multi, get k:2, exec'), 6], true],
  ['a long batch with one stray key', [resp(`${'get k:1, '.repeat(1500)}get k:2`)], true],
  ['commands of which one arrived alone', [resp('get k:0'), TWO, 3], false],
  ['commands that arrive one by one', [resp('get k:1'), resp('set k:2 v'), 2], false],
  ['a batch in one slot', [resp('get {k}:1, get {k}:2, publish news x'), 3], false],
  ['one transaction', [resp('multi, get k:1, get k:2, exec'), 4], false],
] as const)('a pipeline is reported only if it may span nodes: %s', ([, chunks, expected]) => {
  expect(forwarded(chunks)).toEqual(expected ? ['depends pipeline PIPELINE k:*'] : []);
});

test('the batches of clients that split them by node are no finding', () => {
  expect(forwarded([TWO, 2], 'redis-py')).toEqual([]);
});
