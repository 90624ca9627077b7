import { expect, test } from 'vitest';
import { type DrillLimits, drillExpectationsOf } from '../../../../src/cli/drills/drill-expectations';
import { drillReportLines } from '../../../../src/cli/drills/drill-lines';
import type { DrillReport } from '../../../../src/core/model/observed/drill-report';
import { text } from '../../../../src/core/model/text';
import { curedProgram, hungProgram, sentinelDrill } from '../../../page/snapshots/drill';

const LIMIT = { maxProgramOutage: 1000 };

test.each<[string, Partial<DrillReport>, DrillLimits, RegExp]>([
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
  const last = drillReportLines(drill, drillExpectationsOf(drill, limits), false).at(-1);
  expect(last?.split('The drill failed. ')).toEqual(['', expect.stringMatching(reason)]);
});

const linesOf = (changes: Partial<DrillReport>, isVerbose = false): string[] => {
  const drill = { ...sentinelDrill, ...changes };
  return drillReportLines(drill, drillExpectationsOf(drill, { maxProgramOutage: 60_000 }), isVerbose);
};

test('a pass ends with the whole verdict, after a line on how to judge slow jobs', () => {
  const unjudgedWork = ['INCR reports', 'SET settings:*', 'ZADD schedule'];
  const lines = linesOf({ programs: [{ ...curedProgram, unjudgedWork }] });
  expect(lines.at(-1)).toMatch(
    /^shop came back after .* not judged: INCR reports, SET settings:\*, ZADD schedule\.$/,
  );
  expect(lines.at(-3)).toContain('--slow-jobs');
});

test('the evidence and the test clients are only shown with --verbose', () => {
  const details = /test clients of the drill|Commands before|The topology recovers/g;
  const found = (isVerbose: boolean) =>
    linesOf({ programs: [hungProgram] }, isVerbose)
      .join('\n')
      .match(details);
  expect([found(false), found(true)?.length]).toEqual([null, 3]);
});

test('a program that a shell started is called by its framework', () => {
  const program = { ...hungProgram, name: '', command: 'sh', builtWith: 'RQ' };
  const report = linesOf({ programs: [program] }).join('\n');
  expect(report).toContain('The drill failed. Your RQ program hung');
  expect(report).not.toMatch(/\bsh\b/);
});

test('without a limit, the report still names the error that a program gets', () => {
  const refusals = [{ node: 'b', code: 'NOSCRIPT', times: 9 }];
  const program = { ...curedProgram, outcome: 'gone', ending: 'refused', node: 'b', refusals } as const;
  const drill = { ...sentinelDrill, programs: [program] };
  expect(drillReportLines(drill, drillExpectationsOf(drill, {}), false).join('\n')).toContain('(NOSCRIPT)');
});
