import { expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { structureToDisplay } from '../../../../src/core/model/health/replica-chains';
import type { PollResult, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { shardNodesOf } from '../../../../src/core/model/topology';
import { effectCheckFor } from '../../../../src/learn/console/effect-checks';
import { withExerciseManualMode } from '../../../../src/learn/exercises/manual-mode';
import { findStepShortcomings } from '../../../../src/learn/goals/progress';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';

const exercise = (...answers: PollResult[]): TopologySnapshot =>
  withExerciseManualMode({
    ...topology(
      'replication',
      answers.map((answer, i) => observed(i, answer)),
    ),
    exercise: { shape: 'replication', done: 0 },
  });

const ITSELF = exercise(replica(0, 'down'), replica(0, 'down'), master());
const LOOP = exercise(replica(1, 'down'), replica(0, 'down'), master());

const drawn = (snapshot: TopologySnapshot): string[] =>
  structureToDisplay(snapshot).shards.map((shard) =>
    shardNodesOf(shard)
      .map(({ name }) => name)
      .join(' '),
  );

test('nodes that lead to no master are not drawn under an unrelated one', () => {
  for (const snapshot of [
    ITSELF,
    withExerciseManualMode({ ...ITSELF, exercise: undefined }),
    LOOP,
    exercise(replica(9, 'down'), replica(0, 'down'), master()),
  ])
    expect(drawn(snapshot)).toEqual(['n2', 'n0 n1']);
});

test('outside an exercise, a loop stays in place, because the middle of a failover can look like one', () => {
  expect(drawn(withExerciseManualMode({ ...LOOP, exercise: undefined }))).toEqual(['n2 n0 n1']);
});

test('one mistake gets one explanation, which covers the findings about all nodes that it affects', () => {
  expect(
    findStepShortcomings('firstReplica', ITSELF).map(({ message: what, nodeIds: nodes }) => [
      render(what),
      nodes,
    ]),
  ).toEqual([[expect.stringContaining('n0 is set to replicate itself'), ['t/n0', 't/n1']]]);
  expect(findStepShortcomings('firstReplica', LOOP)).toHaveLength(1);
});

test('the console names the node that replicates itself as the cause', () => {
  const typed = {
    args: ['replicaof', '10.0.0.2', '6379'],
    node: requireTopologyExists(ITSELF.nodes[1]),
    topology: ITSELF,
  };
  const { what, instead } = requireTopologyExists(effectCheckFor(typed))(typed, typed.node).note;
  expect(render(what)).toContain('n0 is configured to replicate itself');
  expect(instead).toEqual({ node: 'n0', line: 'REPLICAOF NO ONE' });
});
