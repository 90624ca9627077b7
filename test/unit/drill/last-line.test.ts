import { expect, test } from 'vitest';
import { expectationsOf, type Limits } from '../../../src/cli/drill-expectations';
import { drillLines } from '../../../src/cli/drill-verdict';
import type { DrillReport } from '../../../src/domain/drill/drill-result';
import { text } from '../../../src/domain/text';
import { curedProgram, hungProgram, sentinelDrill } from '../../page/snapshots/drill';

const LIMIT = { maxProgramOutage: 1000 };

test.each<[string, Partial<DrillReport>, Limits, RegExp]>([
  [
    'a hang',
    { programs: [hungProgram] },
    LIMIT,
    /^shop hung, was interrupted for 37 s, and lost 371 writes\.$/,
  ],
  [
    'a limit',
    { programs: [curedProgram] },
    LIMIT,
    /^shop.*: it was interrupted for .*; the limit is 1\.0 s\.$/,
  ],
  ['both', { programs: [hungProgram, { ...curedProgram, name: 'jobs' }] }, LIMIT, /^shop hung.* jobs.*limit/],
  ['no program', { programs: [] }, LIMIT, /^Your programs: none was working/],
  ['the test clients', { programs: [] }, { maxOutage: 100 }, /^The limit .*100 ms.* they waited for/],
  [
    'the topology',
    { programs: [curedProgram], trouble: text('a is down') },
    {},
    /^The topology did not recover: a is down\.$/,
  ],
])('the last line of a failed drill gives the reason: %s', (_, changes, limits, reason) => {
  const drill = { ...sentinelDrill, ...changes };
  const last = drillLines(drill, expectationsOf(drill, limits)).at(-1);
  expect(last?.split('The drill failed. ')).toEqual(['', expect.stringMatching(reason)]);
});
