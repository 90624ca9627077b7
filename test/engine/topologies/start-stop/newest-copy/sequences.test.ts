// @module-tag linux
import { expect, test } from 'vitest';
import { ensureImages } from '../../../../lab/images';
import { planSequence } from '../../../../search/sequences/plan-sequence';
import { Programs } from '../../../../search/sequences/programs';
import { faultsOf } from '../../../../search/sequences/result';
import { runSequence } from '../../../../search/sequences/run-sequence';
import { describeSetup, describeStep, type Sequence } from '../../../../search/sequences/sequence';

/** Seeds of `npm run search -- --sequences` that fail on 1.6.0, with what they stand for. */
const SEEDS = [
  {
    title: 'a stop releases the replica of a master that Docker has brought back',
    seed: 229,
    setup: 'sentinel of redis:8.0, ours, aof+aof',
    steps:
      '[count]; stop 1; [count rewrite count]; docker stop 0; start 1; docker start 0; stop 0; election; [delete rewrite-all]; start --wait',
  },
  {
    title: 'a start releases the replica of a master that Docker has brought back',
    seed: 185,
    setup: 'sentinel of redis:8.8, ours, aof+aof, loglevel warning',
    steps:
      '[keys job]; docker stop 1; [keys rewrite job]; stop 0; start 1; election; docker start 0; docker restart 0; start --wait',
  },
  {
    title: 'append-only files that end with the same commands do not pass for the same data',
    seed: 832,
    setup: 'sentinel of redis:8.8, ours, aof+aof',
    steps: '[keys@3 keys job]; stop 1; [count rewrite job]; stop 0; start 1; election; start --wait',
  },
  {
    title: 'a replica with an older counter is not elected, although the logs say nothing',
    seed: 263,
    setup: 'sentinel of redis:7.0, ours, aof+aof, loglevel warning',
    steps:
      '[count]; stop 1; [rewrite count]; stop 0; start 1; election; [expire rewrite count]; stop 1; start --wait',
  },
  {
    title: 'a replica that was stopped during a failover and a restart is not backed up',
    seed: 130,
    setup: 'cluster of valkey/valkey:8.1, ours, aof+aof+aof',
    steps: '[count]; stop 1; failover 2; restart 0; restart 0; [keys count]; start --wait',
  },
  {
    title: 'an emptied database is not filled again by an old master that has more keys',
    seed: 32,
    setup: 'sentinel of redis:7.0, ours, aof+aof',
    steps:
      '[keys@3 keys count]; docker kill 1; docker kill 0; start 1; election; [flush rewrite-all]; stop 1; start 0; election; start --wait',
  },
];

for (const { title, seed, setup, steps } of SEEDS)
  test(title, async () => {
    const sequence = planSequence(seed);
    const planned = [describeSetup(sequence.setup), sequence.steps.map(describeStep).join('; ')];
    expect(planned, 'the generator has changed: choose a seed with such steps').toEqual([setup, steps]);
    await ensureImages([sequence.setup.image], () => {});
    const { findings, course } = await runSequence(sequence, new Programs());
    expect(
      findings.map(({ kind }) => kind),
      course.join('\n'),
    ).toEqual([]);
  });

test('a promoted master whose container was created again stays master, although its command makes it a replica', async () => {
  const sequence: Sequence = {
    seed: 0,
    setup: {
      ...{ shape: 'sentinel', origin: 'hand-made', image: 'valkey/valkey:9.1' },
      ...{ persistence: ['aof', 'aof'], workload: 'everything' },
    },
    steps: [
      { by: 'time', ms: 500 },
      { by: 'docker', command: 'pause', nodes: [0] },
      { by: 'election' },
      { by: 'docker', command: 'unpause', nodes: [0] },
      { by: 'us', command: 'kill', nodes: [0] },
      { by: 'time', ms: 3000 },
      { by: 'docker', command: 'rm', nodes: [1] },
      { by: 'us', command: 'start', nodes: [0] },
      { by: 'election' },
      { by: 'us', command: 'start', nodes: [], waits: true },
    ],
  };
  await ensureImages([sequence.setup.image], () => {});
  const { findings, course } = await runSequence(sequence, new Programs());
  expect(faultsOf(findings, sequence), course.join('\n')).toEqual([]);
});
