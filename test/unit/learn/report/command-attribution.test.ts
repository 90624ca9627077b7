import { expect, test } from 'vitest';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { text } from '../../../../src/core/model/text';
import { BUILT_IN_EXERCISE_STEPS } from '../../../../src/core/stored/built-in-steps';
import { type ConsoleEntry, warningNote } from '../../../../src/learn/console/entry';
import { reportNodeInfosOf } from '../../../../src/learn/goals/layout';
import { groupCommandsByStep, successfulCommandsOf } from '../../../../src/learn/report/exercise-steps';
import { withSentinels } from '../console/surroundings';

/** Each line is the open step, the node and the command. One that ends in ! was followed by a warning. */
function solution(shape: TopologyShape, ...lines: string[]): string[][] {
  const entries = lines.map((one, at): ConsoleEntry => {
    const [, step, node = '', line = '', mark] = /^(\d) (\w+) (.*?)(!?)$/.exec(one) ?? [];
    const note = mark ? warningNote(text('Despite the OK')) : undefined;
    return {
      id: `${at}`,
      revision: 0,
      at,
      by: 'user',
      step: Number(step),
      node,
      line,
      state: 'done',
      reply: [line.endsWith('refused') ? '(error) READONLY' : 'OK'],
      note,
    };
  });
  return groupCommandsByStep(entries, BUILT_IN_EXERCISE_STEPS[shape], reportNodeInfosOf(withSentinels())).map(
    (step) => successfulCommandsOf(step, true).map(({ node, line }) => `${node} ${line}`),
  );
}

const FOLLOW = 'replicaof 10.0.0.2 6379';

test('a link that came up later solves its step, and a write that was discarded solves none', () => {
  expect(
    solution(
      'replication',
      `0 n0 ${FOLLOW}!`,
      `0 n1 ${FOLLOW}!`,
      '0 n0 replicaof no one',
      '1 n2 set mine 1',
      `1 n2 ${FOLLOW}`,
      '2 n0 set a 1',
    ),
  ).toEqual([[`n1 ${FOLLOW}`, 'n0 replicaof no one'], [`n2 ${FOLLOW}`], ['n0 set a 1']]);
});

test('two links that come up at once solve one step each, and an early write solves the last', () => {
  expect(
    solution('replication', `0 n0 ${FOLLOW}!`, `0 n1 ${FOLLOW}!`, `0 n2 ${FOLLOW}!`, '0 n0 replicaof no one'),
  ).toEqual([[`n1 ${FOLLOW}`, 'n0 replicaof no one'], [`n2 ${FOLLOW}`], []]);
  expect(solution('replication', '0 n0 set a 1', `0 n1 ${FOLLOW}`, `0 n2 ${FOLLOW}`)).toEqual([
    [`n1 ${FOLLOW}`],
    [`n2 ${FOLLOW}`],
    ['n0 set a 1'],
  ]);
});

test('slots that are assigned early belong to their own step, unless they are given up before it', () => {
  expect(
    solution(
      'cluster',
      '0 n0 cluster addslotsrange 0 9',
      '0 n0 cluster delslots 9',
      '0 n1 cluster addslots 9',
      '0 n1 cluster flushslots',
      '0 n0 cluster meet a 1',
    ),
  ).toEqual([['n0 cluster meet a 1'], [], ['n0 cluster addslotsrange 0 9', 'n0 cluster delslots 9'], []]);
});

test('a command with a warning is part of the solution if that was built on it', () => {
  expect(
    solution(
      'cluster',
      '2 n0 cluster addslots 0 5460!',
      '2 n1 cluster addslots 7!',
      '2 n1 cluster delslots 7',
    )[2],
  ).toEqual(['n0 cluster addslots 0 5460']);
  const monitor = 'sentinel monitor mymaster 10.0.0.2 6379 4';
  expect(
    solution('sentinel', `1 n3 ${monitor}!`, `1 n4 ${monitor}!`, '1 n4 sentinel remove mymaster')[1],
  ).toEqual([`n3 ${monitor}`]);
});

const MONITOR = 'sentinel monitor mymaster 10.0.0.2 6379 2';
const SHORTEN = 'sentinel set mymaster down-after-milliseconds 5000';

test('what was undone before it counted is no part of the solution, nor is its undoing', () => {
  expect(
    solution(
      'sentinel',
      '0 n3 sentinel monitor mymaster 10.0.0.3 6380 2',
      '0 n3 sentinel remove mymaster',
      `0 n3 ${MONITOR}`,
      '1 n3 sentinel monitor master 10.0.0.2 6379 2!',
      '1 n3 sentinel remove master',
      '2 n3 sentinel set mymaster down-after-milliseconds 5',
      `2 n3 ${SHORTEN}`,
    ).slice(0, 3),
  ).toEqual([[], [`n3 ${MONITOR}`], [`n3 ${SHORTEN}`]]);
});

test('what repairs an earlier step stays behind the undoing that made it necessary', () => {
  const meet = 'n0 cluster meet 10.0.0.3 6380';
  const pair = 'n1 cluster replicate a';
  expect(
    solution('cluster', `0 ${meet}`, `1 ${pair}`, '2 n1 cluster reset', `2 ${meet}`, `2 ${pair}`),
  ).toEqual([[meet], [pair], ['n1 cluster reset', meet, pair], []]);
});

test('a write counts for the last step from the failover on, unless the old master took it', () => {
  expect(solution('sentinel', '3 n0 shutdown', '4 n1 set a 1', '4 n0 set b 1').slice(3)).toEqual([
    ['n0 shutdown'],
    [],
    ['n1 set a 1'],
  ]);
});

test('a loop, a write that it refused, and its undoing are all attempts', () => {
  expect(
    solution(
      'replication',
      `0 n1 ${FOLLOW}`,
      '1 n0 replicaof 10.0.0.3 6380!',
      '1 n0 set x refused!',
      '1 n0 replicaof no one',
      `1 n2 ${FOLLOW}`,
      '2 n0 set a 1',
      '3 n1 set a refused!',
    ),
  ).toEqual([[`n1 ${FOLLOW}`], [`n2 ${FOLLOW}`], ['n0 set a 1', 'n1 set a refused']]);
});
