import { describe, expect, test } from 'vitest';
import { programImpactLines } from '../../../../src/cli/core/client-report';
import { toPublicDrillResult } from '../../../../src/cli/core/drill-json';
import {
  drillExpectationsOf,
  drillJunitReport,
  programRunExpectations,
} from '../../../../src/cli/drills/drill-expectations';
import { drillReportLines } from '../../../../src/cli/drills/drill-lines';
import { withFailedChecks } from '../../../../src/cli/drills/drill-verdict';
import type { DrillReport } from '../../../../src/core/model/observed/drill-report';
import type { ClientProgramImpact } from '../../../../src/core/model/observed/program-impact';
import { isText, render, text } from '../../../../src/core/model/text';
import { isDrillReport } from '../../../../src/core/stored/activity';
import { compareDrills, findBaselineDrill } from '../../../../src/drills/drill/compare-drills';
import { programPhases } from '../../../../src/drills/drill/drill-phases';
import { describeDrillOutcome } from '../../../../src/drills/drill/drill-result';
import {
  describeProgramInterruption,
  describeProgramLostWrites,
  programsGrade,
  programsHeadline,
} from '../../../../src/drills/drill/with-programs/program-figures';
import { IOREDIS_RECONNECT_CODE } from '../../../../src/topologies/connection-code/libraries/client-libraries';
import {
  NODE_REDIS_CLUSTER_WATCHDOG_CODE,
  nodeRedisPingWatchdogCode,
} from '../../../../src/topologies/connection-code/libraries/node-redis-watchdogs';
import { curedProgram, hungProgram, programs, sentinelDrill } from '../../../page/snapshots/drill';

const drillOf = (all: readonly ClientProgramImpact[], changes: Partial<DrillReport> = {}): DrillReport => ({
  ...sentinelDrill,
  programs: all,
  ...changes,
});

const unnamed = { ...hungProgram, name: '' };

test.each<[string, ClientProgramImpact[]]>([
  ['shop hung, was interrupted for 37 s, and lost 371 writes.', [hungProgram]],
  ['Your ioredis program hung, was interrupted for 37 s, and lost 371 writes.', [unnamed]],
  [
    'unnamed ioredis program at 172.30.4.1 hung, was interrupted for 37 s, and lost 371 writes.',
    [unnamed, { ...curedProgram, name: '', host: 'other' }],
  ],
  [
    'shop hung, was interrupted for 37 s, and may have lost up to 3 writes.',
    [{ ...hungProgram, lostWrites: 0, possiblyLostWrites: 3 }],
  ],
  ['shop was interrupted for 6.4 s and lost 1 write.', [{ ...curedProgram, lostWrites: 1 }]],
  ['shop came back after 6.4 s and lost no writes.', [curedProgram]],
  [
    'It is not certain that shop came back without losing anything.',
    [{ ...curedProgram, lostWrites: undefined }],
  ],
  [
    'a hung, was interrupted for 37 s, and lost 371 writes. 2 more programs failed: b, c.',
    ['a', 'b', 'c'].map((name) => ({ ...hungProgram, name })),
  ],
])('the headline is: %s', (headline, all) => {
  expect(render(programsHeadline(drillOf(all)))).toBe(headline);
});

test('the longest headline can be stored', () => {
  const many = Array.from({ length: 9 }, (_, i) => ({ ...unnamed, host: `h${i}` }));
  const drill = drillOf([...many, { ...curedProgram, lostWrites: undefined }], {
    run: { command: 'node', exitCode: 1 },
  });
  expect([isText(describeDrillOutcome(drill)), isDrillReport(JSON.parse(JSON.stringify(drill)))]).toEqual([
    true,
    true,
  ]);
});

test('a program only passes if it kept running, answered its requests, and the topology recovered', () => {
  const summary = { sent: 9, failed: 9, slow: 0, longestOutageMs: 1, recovered: false, lastError: undefined };
  const drills = [
    drillOf([curedProgram]),
    drillOf([curedProgram], { run: { command: 'npm start', exitCode: 0 } }),
    drillOf([curedProgram], {
      run: { command: 'npm start', requests: { url: 'http://localhost/', summary } },
    }),
    drillOf([curedProgram], { trouble: text('No master is responding') }),
    drillOf([], { run: { command: 'npm start' } }),
    drillOf([curedProgram], { run: { command: 'npm start', canceled: true } }),
  ];
  expect(drills.map(programsGrade)).toEqual(['passed', 'failed', 'failed', 'unknown', 'unknown', 'unknown']);
  expect(drills.slice(1, 3).map((drill) => render(programsHeadline(drill)))).toEqual([
    expect.stringMatching(/^npm start exited with code 0\./),
    expect.stringMatching(/^Requests to http:\/\/localhost\/ were still failing/),
  ]);
});

test('figures do not call an open end or an unknown loss exact', () => {
  const drill = drillOf([...programs, { ...curedProgram, lostWrites: undefined }]);
  expect(
    [describeProgramInterruption(drill), describeProgramLostWrites(drill)].map((one) => render(one)),
  ).toEqual(['more than 21 s', 'unknown']);
});

test('the time that a program stays behind after the promotion is a phase of its own', () => {
  const phases = programPhases(drillOf([hungProgram]), hungProgram);
  expect(phases.slice(2).map(({ fromMs, toMs, label: what }) => [fromMs, toMs, render(what)])).toEqual([
    [5284, 5589, 'sessions-6380 is promoted'],
    [5589, 37_080, 'shop does not move to the new master'],
    [8300, 8300, 'The fault is undone'],
  ]);
});

describe('a comparison', () => {
  test('is about the programs, and keeps the test clients apart', () => {
    const {
      verdict,
      resultRows: results,
      testClientRows: testClients,
    } = compareDrills(drillOf([hungProgram]), drillOf([curedProgram]));
    expect(render(verdict)).toBe(
      'Later drill: shop was interrupted for 6.4 s instead of 37 s. Lost writes: 0 instead of 371.',
    );
    expect(results.slice(1, -1).map((row) => row.map((cell) => render(cell)))).toEqual([
      ['Result', 'Failed', 'Passed'],
      ['Your programs', 'shop', 'shop'],
      ['Interrupted for', '37 s', '6.4 s'],
      ['Lost writes', '371', '0'],
    ]);
    expect(testClients.map(([name]) => render(name))).toContain('Longest wait');
  });

  test('does not set a program against test clients', () => {
    expect(render(compareDrills(sentinelDrill, drillOf([hungProgram])).verdict)).toContain(
      'cannot be compared',
    );
  });

  test('prefers the previous drill of the same command', () => {
    const all = ['a', 'b', 'a'].map((command, at) => drillOf([hungProgram], { at, run: { command } }));
    expect(findBaselineDrill(all[2] as DrillReport, all)?.at).toBe(0);
  });
});

describe('in a terminal', () => {
  const run = { command: 'node app.js', exitCode: 1 };
  const checksOf = (drill: DrillReport) => [
    ...drillExpectationsOf(drill, { maxProgramOutage: 5000 }),
    ...programRunExpectations('node', run, 5000),
  ];

  test.each(['ioredis 6.0.0', 'node-redis 6.3.1'])(
    'the fix for %s and then the verdict come last, and only the verdict may exceed 100 columns',
    (library) => {
      const drill = drillOf([{ ...hungProgram, library }, ...programs], { shape: 'cluster' });
      const lines = drillReportLines(drill, checksOf(drill), false);
      expect(lines.slice(0, -1).filter((line) => line.length > 100)).toEqual([]);
      expect(lines.slice(-3).join('\n')).toMatch(/^ {4}.*\n\nThe drill failed\. .*$/);
    },
  );

  test.each([[[hungProgram]], [[]]])('no failed check reads as if it had passed', (all) => {
    const drill = drillOf(all, { run });
    expect(drillReportLines(drill, checksOf(drill), false).join('\n')).not.toMatch(
      /survives|keeps running|Refused commands/,
    );
    expect(drillJunitReport('shop', drill, checksOf(drill))).toMatch(
      / survives".*name="node keeps running"/s,
    );
  });
});

test('a Markdown file begins with the limits that were exceeded', () => {
  const report = '# shop\n\napp came back.\n';
  const check = { title: 'app survives', failurePrefix: 'app' };
  expect([
    withFailedChecks(report, [{ ...check, failureMessage: undefined }]),
    withFailedChecks(report, [{ ...check, failureMessage: 'interrupted for 7 s' }]),
  ]).toEqual([report, '# shop\n\nThe drill failed. app: interrupted for 7 s.\n\napp came back.\n']);
});

test('in Markdown, the headline is followed by the line to add, and then by the evidence', () => {
  expect(toPublicDrillResult('sessions', drillOf([hungProgram])).report).toMatch(
    /^# sessions\n\nshop hung, was interrupted for 37 s.*failoverDetector: true.*## Your programs.*## Test clients/s,
  );
});

test.each<[string, Partial<ClientProgramImpact>, DrillReport['shape'], string]>([
  ['ioredis', {}, 'sentinel', IOREDIS_RECONNECT_CODE],
  ['node-redis', {}, 'cluster', NODE_REDIS_CLUSTER_WATCHDOG_CODE],
  ['node-redis', { via: 'endpoint' }, 'sentinel', nodeRedisPingWatchdogCode(0)],
])('the code for %s with %j in a %s topology is a block of its own', (library, seen, shape, code) => {
  const all = [{ ...hungProgram, library, ...seen }];
  const block = code.replace(/^/gm, '    ');
  const lines = programImpactLines(all, shape);
  expect(lines.join('\n')).toContain(`.\n${block}`);
  expect(lines.filter((line) => line.length > 100)).toEqual([]);
  expect(toPublicDrillResult('sessions', drillOf(all, { shape })).report).toContain(`.\n\n${block}\n`);
});

test('writes that may not have been lost do not read as a loss', () => {
  const doubtful = { command: 'SET a', certain: 0, possible: 49 };
  const drill = drillOf([
    { ...hungProgram, lostWrites: 0, possiblyLostWrites: 49, lostCommands: [doubtful] },
  ]);
  const { report } = toPublicDrillResult('sessions', drill);
  expect(render(describeProgramLostWrites(drill))).toBe('possibly up to 49');
  expect(report).toContain('the old master may have acknowledged and then dropped up to 49 × SET a.');
  expect(report).not.toMatch(/\b0 to \d|master acknowledged and then/);

  const lostCommands = [{ command: 'INCR b', certain: 2, possible: 1 }, doubtful];
  expect(toPublicDrillResult('sessions', drillOf([{ ...hungProgram, lostCommands }])).report).toMatch(
    /master acknowledged and then dropped 2 to 3 × INCR b\.\s+shop: the old master may have .* up to 49 × SET a\./,
  );
});
