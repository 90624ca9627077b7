import { expect, test } from 'vitest';
import { MigrationProgressTracker } from '../../../../src/topologies/slots/migrate';

/** The time left in each report of a migration of 100,000 keys, given the keys that move in each quarter of a second. */
function estimatesOf(steps: readonly (number | 'paused')[]): (number | undefined)[] {
  let now = 0;
  const tracker = new MigrationProgressTracker('atomic', 4096, 100_000, () => now);
  const { signal } = new AbortController();
  return [0, ...steps].map((step) => {
    if (step !== 'paused') tracker.keysDone += step;
    const { remainingMs } = tracker.progress({ isPaused: step === 'paused', signal });
    now += 250;
    return remainingMs;
  });
}

const repeat = <T>(step: T, count: number): T[] => Array.from({ length: count }, () => step);

test('the small first batches of a move of three seconds predict nothing', () => {
  const estimates = estimatesOf([0, 100, 0, 400, 1500, 6000, ...repeat(15_000, 6)]);
  expect(estimates.slice(0, 7)).toEqual(repeat(undefined, 7));
  expect(Math.max(...estimates.filter((ms) => ms !== undefined))).toBeLessThan(10_000);
  expect(estimates.at(-2)).toBeGreaterThan(0);
});

test('a move that really is slow gets its estimate after a few seconds', () => {
  expect(estimatesOf(repeat(100, 24)).at(-1)).toBe(244_000);
});

test('a pause does not count as slowness', () => {
  const estimates = estimatesOf([...repeat(2000, 24), ...repeat('paused' as const, 20), 10, 10]);
  expect(estimates.slice(-3)).toEqual(repeat(undefined, 3));
});
