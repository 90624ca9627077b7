import { expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { PollResult, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { effectCheckFor } from '../../../../src/learn/console/effect-checks';
import { explainCommandError } from '../../../../src/learn/console/explain-error';
import { withExerciseManualMode } from '../../../../src/learn/exercises/manual-mode';
import { master, replica, sentinel } from '../../../fixtures/offline/observed';
import { idOf, LIST, unmet, withSentinels } from './surroundings';

function answering(answers: Readonly<Record<number, PollResult>>): TopologySnapshot {
  const whole = withSentinels();
  return {
    ...whole,
    nodes: whole.nodes.map((node, i) => ({ ...node, pollResult: answers[i] ?? node.pollResult })),
  };
}

function suggested(topology: TopologySnapshot, on: number, line: string, error?: string): string | undefined {
  const typed = { args: line.split(' '), node: requireTopologyExists(topology.nodes[on]), topology };
  const list = typed.node.intendedRole === 'sentinel' ? [] : LIST;
  const { instead } = requireTopologyExists(
    error
      ? explainCommandError({ ...typed, line, error, keys: [], commandList: list, dataNodeCommandList: LIST })
      : effectCheckFor(typed)?.(typed, typed.node).note,
  );
  return instead && `${instead.node}> ${instead.line}`;
}

const UNKNOWN = 'ERR unknown command';
const FOLLOW = 'replicaof 10.0.0.2 6379';
const ONE = { 0: master(1, [[1, 1]]), 1: replica(0) };

test('REPLICAOF on a sentinel is suggested for a node that has yet to follow that master', () => {
  expect(suggested(answering({}), 3, FOLLOW, UNKNOWN)).toBe(`n1> ${FOLLOW}`);
  expect(suggested(answering(ONE), 3, FOLLOW, UNKNOWN)).toBe(`n2> ${FOLLOW}`);
  expect(suggested(answering({ ...ONE, 2: replica(0) }), 3, FOLLOW, UNKNOWN)).toBeUndefined();
});

test.each([
  ['the node’s own address', answering({}), 0, 'replicaof 10.0.0.2:6379', 'ERR wrong number of arguments'],
  ['a loop', answering(ONE), 0, 'replicof 10.0.0.3 6380', UNKNOWN],
  ['a sentinel as master', answering({}), 0, 'replicof 10.0.0.5 26379', UNKNOWN],
  ['a monitored replica', answering(ONE), 0, 'sentinel monitor m 10.0.0.3 6380 2', UNKNOWN],
  ['a master that is not monitored', answering(ONE), 0, 'sentinel set m quorum 2', UNKNOWN],
  ['a command that no node has', answering(ONE), 3, 'frobnicate', UNKNOWN],
  ['a cluster command without a cluster', answering(ONE), 3, 'cluster nodes', UNKNOWN],
  ['the node’s own id', unmet(), 0, 'cluster replicate n0', 'ERR Unknown node n0'],
  ['meeting itself', unmet(), 0, 'cluster meet 10.0.0.2:7000', 'ERR wrong number of arguments'],
  [
    'a slot that does not exist',
    unmet(),
    0,
    'cluster addslots {0..16384}',
    'ERR Invalid or out of range slot',
  ],
])('a correction that leads to %s is not suggested', (_, topology, on, line, error) => {
  expect(suggested(topology, on, line, error)).toBeUndefined();
});

test('a correction that works is suggested', () => {
  expect(suggested(answering({}), 1, 'replicof 10.0.0.2 6379', UNKNOWN)).toBe('n1> REPLICAOF 10.0.0.2 6379');
  expect(suggested(unmet(), 0, `cluster replicate ${idOf(1)}`, 'ERR Unknown node')).toBe(
    'n0> CLUSTER MEET 10.0.0.3 7001',
  );
});

test('no promotion is suggested that the sentinels would undo', () => {
  const watched = answering({ 1: replica(1, 'down'), 3: sentinel(), 4: sentinel() });
  expect(suggested(watched, 1, 'replicaof 10.0.0.3 6380')).toBe('n1> REPLICAOF 10.0.0.2 6379');
});

test('a corrected address does not keep a quorum that cannot be reached', () => {
  const wrong = sentinel({ masterIp: '10.0.0.3', masterPort: 6380, masterRunId: 'r', quorum: 4 });
  expect(suggested(answering({ ...ONE, 3: wrong }), 3, 'sentinel monitor t 10.0.0.3 6380 4')).toBe(
    'n3> SENTINEL REMOVE t\nSENTINEL MONITOR t 10.0.0.2 6379 2',
  );
});

const inExercise = (topology: TopologySnapshot): TopologySnapshot =>
  withExerciseManualMode({
    ...topology,
    exercise: { shape: topology.shape, done: 0 },
  });

const RIGHT = sentinel({ masterName: 'mymaster', masterRunId: 'r', quorum: 2 });

test.each([
  [
    'removes a right monitor',
    answering({ ...ONE, 3: RIGHT }),
    3,
    'sentinel monitor mymaster a 1 2',
    'ERR Duplicate master name',
  ],
  ['makes a chain', answering(ONE), 0, 'replicof 10.0.0.4 6381', UNKNOWN],
  ['leaves too few slots for the others', unmet(), 0, 'cluster addslots 0 16383', undefined],
])('a correction that %s is suggested only outside an exercise', (_, topology, on, line, error) => {
  expect(suggested(topology, on, line, error)).toBeDefined();
  expect(suggested(inExercise(topology), on, line, error)).toBeUndefined();
});
