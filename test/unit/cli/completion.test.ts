import { expect, test } from 'vitest';
import { completionCandidates } from '../../../src/cli/core/completion/candidates';
import { createCliProgram } from '../../../src/cli/program';

const topology = (name: string, ...nodes: string[]) => ({ name, nodes: nodes.map((one) => ({ name: one })) });

const TOPOLOGIES = [
  topology('shop', 'shop-7000', 'shop-7001'),
  topology('old cache', 'master', 'replica'),
  topology('new', 'master'),
];

test.each<[string, string[]]>([
  [
    're',
    [
      'remove-node',
      'reshard',
      'rebalance',
      'restart',
      'repair',
      'report',
      'restore',
      'remove-backup',
      'remove-engine',
    ],
  ],
  ['--engine far sta', ['start', 'status']],
  ['--engine far status ', ['remote']],
  ['status ', ['shop', 'old cache', 'new']],
  ['status "old c', ['old cache']],
  ['stop sh', ['shop']],
  ['stop shop-', ['shop-7000', 'shop-7001']],
  ['stop mas', []],
  ['down shop-', []],
  ['stop --wait old\\ cache ', ['master', 'replica']],
  ['reshard shop --to ', ['shop-7000', 'shop-7001']],
  ['reshard shop --s', ['--slots']],
  ['up --shape=c', ['--shape=cluster']],
  ['drill shop --fault c', []],
  ['add shop s', ['shard', 'sentinels']],
  ['run -- npm --', []],
  ['lint ', []],
  ['exer', ['exercise']],
  ['exercise t', ['test']],
  ['exercise test a --i', ['--image']],
  ['exercise test ', []],
])('after “%s” can come %j', async (line, words) => {
  const listNames = async (engine?: string) => (engine === 'far' ? [topology('remote')] : TOPOLOGIES);
  expect(
    await completionCandidates(await createCliProgram(), `redis-topology-lab ${line}`, listNames),
  ).toEqual(words);
});

test.each([
  ['failover t ', ['m', 'r', 'silent']],
  ['reshard t --to ', ['m', 'silent']],
  ['stop t ', ['m', 'r', 's', 'silent']],
])('after “%s” come only nodes whose role may fit', async (line, words) => {
  const nodes = [
    { name: 'm', role: 'master' },
    { name: 'r', role: 'replica' },
    { name: 's', role: 'sentinel' },
    { name: 'silent' },
  ] as const;
  const listNames = async () => [{ name: 't', nodes }];
  expect(
    await completionCandidates(await createCliProgram(), `redis-topology-lab ${line}`, listNames),
  ).toEqual(words);
});
