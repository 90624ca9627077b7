import { expect, test } from 'vitest';
import { type Evidence, judgeWrites, type Write } from '../../../search/partitions/account';
import { describeStep, planPartitionSequence } from '../../../search/partitions/plan-partition';

const WRITES: Write[] = [1000, 9000].map((at) => ({ key: `k${at}`, node: 'old', at }));

const NOTHING: Evidence = {
  persistence: 'aof',
  crashes: [],
  beforeHeal: new Set(),
  onMaster: new Set(),
  inNamedBackups: new Set(),
  losses: [],
};

const crashOf = (node: string) => [{ node, began: 10_000, ended: 10_100 }];

test.each<[string, Partial<Evidence>, string[]]>([
  ['nothing accounts for them', {}, ['k1000', 'k9000']],
  [
    'the master and a backup have one each',
    { onMaster: new Set(['k1000']), inNamedBackups: new Set(['k9000']) },
    [],
  ],
  ['their node has crashed with an append-only file', { crashes: crashOf('old') }, ['k1000']],
  ['another node has crashed with one', { crashes: crashOf('new') }, ['k1000', 'k9000']],
  ['a node has crashed without one', { crashes: crashOf('new'), persistence: 'none' }, []],
  [
    'one has outlived that crash',
    { crashes: crashOf('new'), persistence: 'none', beforeHeal: new Set(['k1000']) },
    ['k1000'],
  ],
  ['a loss is named without a count', { losses: [{ node: 'old', at: '' }] }, []],
  [
    'a loss is named with too small a count',
    { losses: [{ node: 'old', at: '', count: 1 }] },
    ['k1000', 'k9000'],
  ],
  ['a loss of another node is named', { losses: [{ node: 'new', at: '' }] }, ['k1000', 'k9000']],
])('a missing write counts as silently lost unless the evidence accounts for it: %s', (_, evidence, keys) => {
  const lost = judgeWrites(WRITES, { ...NOTHING, ...evidence }).get('lost silently') ?? [];
  expect(lost.map(({ key }) => key)).toEqual(keys);
});

test('200 seeds have each shape, both kinds of cut, and each thing that can happen meanwhile', () => {
  const sequences = Array.from({ length: 200 }, (_, i) => planPartitionSequence(i + 1, ['redis:8.8']));
  const setups = new Set(sequences.map(({ setup }) => `${setup.shape} ${setup.cut}`));
  expect([...setups].sort()).toEqual([
    'cluster routes',
    'replication routes',
    'sentinel bind',
    'sentinel routes',
  ]);
  const courses = sequences.map(({ steps }) => steps.map(describeStep).join(', '));
  for (const course of [
    /^partition master, election, (docker )?kill replica$/,
    /^partition master, election, docker restart master$/,
    /^partition [^,]*SIGKILL/,
    /killed heal.*prune/,
    /kill sentinel/,
    /restart voter/,
  ])
    expect(courses).toContainEqual(expect.stringMatching(course));
});
