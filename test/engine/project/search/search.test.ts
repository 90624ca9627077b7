// @module-tag release
import { expect, test } from 'vitest';
import { planRound } from '../../../search/plan-round';
import { runRound } from '../../../search/run-round';

const SEEDS = Array.from({ length: 20 }, (_, i) => i + 1);

/** `npm run search -- --seed 7 --rounds 1 --verbose` shows one of them. */
test.each(SEEDS)(
  'round %i of the search loses no write that a replica had, and leaves a whole topology and nothing else',
  async (seed) => {
    const { problems, course } = await runRound(planRound(seed), () => {});
    expect(problems, course.join('\n')).toEqual([]);
  },
  600_000,
);
