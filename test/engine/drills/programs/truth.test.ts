// Holds the report of a drill against what real programs have logged, and against the data.
import { expect, test } from 'vitest';
import { quickFailover } from '../../../fixtures/fixture';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { requireContainerAddresses } from '../../../lab/container-addresses';
import { type Compared, drillWith, printComparison } from './drill-with-programs';
import type { Recipe } from './own-log';

const { create } = topologiesPerTest();

const PROGRAMS: readonly Recipe[] = [
  { name: 'ioredis', library: 'ioredis' },
  { name: 'node-redis', library: 'node-redis' },
  { name: 'bullmq', library: 'ioredis', work: 'queue' },
  { name: 'subscriber', library: 'ioredis', work: 'subscribe' },
  { name: 'script', library: 'ioredis', work: 'script' },
  { name: 'redis-py', library: 'redis-py' },
];

const CAREFUL: Recipe = { name: 'careful', library: 'ioredis', fix: ['slotsRefreshInterval: 500'] };

const WAIT_TOLERANCE_MS = 1500;

function expectTruth(all: readonly Compared[]): void {
  printComparison(all);
  for (const { recipe, truth, rows } of all) {
    const { name, work } = recipe;
    expect.soft(rows.length, `rows of ${name}`).toBe(work === 'queue' ? 2 : 1);
    const verdicts = rows.map(({ verdict }) => verdict);
    if (truth.fine) expect.soft([...new Set(verdicts)], name).toEqual(['survived']);
    else expect.soft(verdicts, name).toContain('failed');
    expect
      .soft(
        rows.some(({ outcome }) => outcome === 'gone'),
        `${name} is gone`,
      )
      .toBe(truth.dead);
    const lost = rows.reduce((sum, { lostWrites = Number.NaN }) => sum + lostWrites, 0);
    const atMost = rows.reduce((sum, { possiblyLostWrites }) => sum + possiblyLostWrites, lost);
    // Of a write that was in flight when the master failed, the report can only say that it may be lost.
    const unseen = Math.min(truth.lost, 1);
    expect.soft(atMost, `lost by ${name} at most`).toBeGreaterThanOrEqual(Math.max(truth.lost - 1, unseen));
    if (truth.lost === 0) expect.soft(lost, `lost by ${name}`).toBe(0);
    // A job takes several writes.
    if (work !== 'queue')
      expect.soft(lost, `lost by ${name} at least`).toBeLessThanOrEqual(truth.lost + unseen);
    const waitMs = Math.max(...rows.map(({ silentMs }) => silentMs));
    // A worker may complete jobs again before its blocking connection is back.
    const longestMs = Math.max(truth.waitMs, truth.blockedMs);
    expect.soft(waitMs, `wait of ${name}`).toBeGreaterThanOrEqual(truth.waitMs - WAIT_TOLERANCE_MS);
    expect.soft(waitMs, `wait of ${name}`).toBeLessThanOrEqual(longestMs + WAIT_TOLERANCE_MS);
  }
  // A program that switches just as the old master answers gets a range, but the report must not hedge for all of them.
  const losers = all.filter(({ truth }) => truth.lost > 1).flatMap(({ rows }) => rows);
  if (losers.length > 0)
    expect
      .soft(Math.max(...losers.map(({ lostWrites = 0 }) => lostWrites)), 'certain losses')
      .toBeGreaterThan(0);
}

test('when a cluster master freezes, the drill names the programs that hang, lose writes or lack their script', async () => {
  const t = await create('cluster', 'redis:8.6', { nodeTimeoutMs: 1000, clients: 'host' });
  const some = PROGRAMS.filter(({ name }) => name === 'ioredis' || name === 'script');
  const all = await drillWith(t.name, 'freeze', 3, [...some, CAREFUL]);
  expectTruth(all);
  expect(all.map(({ truth }) => [truth.lost > 0, truth.dead, truth.fine])).toEqual([
    [true, false, false],
    [expect.any(Boolean), true, false],
    [false, false, true],
  ]);
});

test('a write in the middle of which the master is frozen is not overlooked', {
  tags: ['release'],
}, async () => {
  const t = await create('cluster', 'redis:8.6', { nodeTimeoutMs: 1000, clients: 'host' });
  // Its scripts keep the master busy nearly all the time, so in most runs exactly one write is lost.
  const all = await drillWith(t.name, 'freeze', 3, [
    { name: 'slow', library: 'ioredis', work: 'slow-script' },
  ]);
  printComparison(all);
  for (const { truth, rows } of all) {
    expect(rows).toHaveLength(1);
    const { lostWrites = Number.NaN, possiblyLostWrites = 0 } = rows[0] ?? {};
    expect(lostWrites).toBeLessThanOrEqual(truth.lost);
    expect(lostWrites + possiblyLostWrites).toBeGreaterThanOrEqual(truth.lost);
  }
});

test('a frozen master continues only when a program that left it no longer reads its replies', {
  tags: ['release'],
}, async () => {
  const t = await create('cluster', 'redis:8.6', { nodeTimeoutMs: 1000, clients: 'host' });
  const all = await drillWith(t.name, 'freeze', 20, [CAREFUL]);
  expectTruth(all);
  expect(all.map(({ truth }) => truth.lost)).toEqual([0]);
});

for (const [shape, fault, image] of [
  ['sentinel', 'kill', 'redis:8.6'],
  ['sentinel', 'freeze', 'redis:7.0'],
  ['sentinel', 'disconnect', 'valkey/valkey:9.1'],
  ['cluster', 'kill', 'redis:8.0'],
  ['cluster', 'freeze', 'valkey/valkey:8.1'],
  ['cluster', 'disconnect', 'redis:8.6'],
] as const)
  test(`${shape}, ${fault}, ${image}: the report agrees with the logs of six programs`, {
    tags: fault === 'disconnect' ? ['docker', 'release'] : ['release'],
  }, async () => {
    const quick = shape === 'sentinel' ? quickFailover(2000) : { nodeTimeoutMs: 2000 };
    const t = await create(shape, image, { ...quick, clients: 'containers' });
    await requireContainerAddresses(t.nodes);
    expectTruth(await drillWith(t.name, fault, 10, PROGRAMS));
  });
