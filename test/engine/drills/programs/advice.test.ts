// Programs fail a drill, run the lines that its report advises, and pass the next one. Their own logs are the judge.
import { expect, test } from 'vitest';
import type { Spec } from '../../../../src/core/model/spec';
import { quickFailover } from '../../../fixtures/fixture';
import { isIndirect } from '../../../fixtures/offline/indirect-advice';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { currentRedisPy } from './current-redis-py';
import { drillWith, printComparison } from './drill-with-programs';
import type { Recipe } from './own-log';

const { create } = topologiesPerTest();

const LIBRARIES = ['ioredis', 'node-redis', 'redis-py'] as const;

const ofEach = (kind: string, recipe: Partial<Recipe>): Recipe[] =>
  LIBRARIES.map((library) => ({ name: `${library}-${kind}`, library, ...recipe }));

const ON_IOREDIS: readonly Recipe[] = [
  { name: 'bullmq', library: 'ioredis', work: 'queue' },
  { name: 'subscriber', library: 'ioredis', work: 'subscribe' },
];

async function expectCured(
  shape: Spec['shape'],
  changes: Partial<Spec>,
  fault: string,
  recipes: readonly Recipe[],
) {
  // Debian's does not introduce itself, so it gets only general advice.
  const python = recipes.some(({ library }) => library === 'redis-py') ? await currentRedisPy() : undefined;
  const fresh = async () => (await create(shape, 'redis:8.6', changes)).name;
  const before = await drillWith(
    await fresh(),
    fault,
    3,
    recipes.map((recipe) => ({ ...recipe, python })),
  );
  printComparison(before);
  expect(before.filter(({ truth }) => truth.fine).map(({ recipe }) => recipe.name)).toEqual([]);
  const cured = before.map(({ recipe, rows }) => {
    const code = rows.flatMap(({ advice }) => advice.flatMap((one) => one.code));
    return {
      ...recipe,
      fix: code
        .filter(({ library, line }) => library === recipe.library && !isIndirect(line))
        .map(({ line }) => line),
    };
  });
  const after = await drillWith(await fresh(), fault, 20, cured);
  printComparison(after);
  for (const { recipe, truth, rows } of after) {
    const what = `${recipe.name} with ${recipe.fix?.join(' and ')}`;
    expect.soft(truth, what).toMatchObject({ fine: true });
    expect.soft([...new Set(rows.map(({ verdict }) => verdict))], what).toEqual(['survived']);
  }
}

const LONG = { timeout: 300_000 };

test(
  'the advice fixes programs that fail when a master under sentinels freezes',
  { ...LONG, tags: ['release'] },
  () =>
    expectCured('sentinel', { ...quickFailover(2000), clients: 'host' }, 'freeze', [
      // node-redis follows the sentinels by default.
      ...ofEach('plain', {}).filter(({ library }) => library !== 'node-redis'),
      ...ON_IOREDIS,
      ...ofEach('script', { work: 'script' }),
      ...ofEach('fixed', { fixed: true }),
    ]),
);

test(
  'the advice fixes programs that fail when a cluster master freezes',
  { ...LONG, tags: ['release'] },
  () =>
    expectCured('cluster', { nodeTimeoutMs: 2000, clients: 'host' }, 'freeze', [
      ...ofEach('plain', {}),
      { name: 'node-redis-subscriber', library: 'node-redis', work: 'subscribe' },
      ...ON_IOREDIS,
      ...ofEach('script', { work: 'script' }),
      ...ofEach('fixed', { fixed: true }),
    ]),
);

test('the advice fixes a program that crashes on a broken connection', { ...LONG, tags: ['release'] }, () =>
  expectCured('replication', { replicas: 0, persistence: 'aof' }, 'kill', [
    { name: 'unhandled', library: 'node-redis', fixed: true, unhandled: true },
  ]),
);
