import { expect, test } from 'vitest';
import { parseDurationMs } from '../../../src/cli/core/options';
import { drillExpectationsOf, drillJunitReport } from '../../../src/cli/drills/drill-expectations';
import { holdLimitMsOf } from '../../../src/cli/drills/drill-verdict';
import type { DrillClientImpact, DrillReport } from '../../../src/core/model/observed/drill-report';
import type { ClientProgramImpact } from '../../../src/core/model/observed/program-impact';
import { text } from '../../../src/core/model/text';
import { validateHoldLimitMs } from '../../../src/drills/faults/fault-options';

const impact = (forMs: number, lost: number | undefined): DrillClientImpact => ({
  master: 'shop-1',
  waits: [{ fromMs: 0, forMs }],
  acknowledged: 10,
  lost,
  refusals: [],
  writes: { acknowledged: [], failed: [] },
});

const drill = (felt: DrillClientImpact[], trouble?: string): DrillReport => ({
  shape: 'cluster',
  fault: 'kill',
  victim: { id: 'shop/shop-1', name: 'shop-1', ip: '127.0.0.1', port: 1 },
  rescue: { kind: 'none', expect: text('') },
  at: 0,
  lastedMs: 4000,
  felt,
  masterAfter: undefined,
  trouble: trouble === undefined ? undefined : text('{0}', trouble),
  events: [],
});

const failures = (report: DrillReport, limits: Parameters<typeof drillExpectationsOf>[1]) =>
  drillExpectationsOf(report, limits).map(({ failureMessage: failure }) => failure);

test('a drill’s limits apply to the longest wait and the losses of any client', () => {
  const report = drill([impact(900, 0), impact(4000, 2)]);
  expect(failures(report, { maxOutage: 4000, maxLost: 2 })).toEqual([undefined, undefined, undefined]);
  expect(failures(report, { maxOutage: 3999, maxLost: 1 })).toEqual([
    undefined,
    'they waited for 4.0 s',
    '2 were lost',
  ]);
  expect(failures(report, {})).toEqual([undefined]);
});

test('unknown losses and an incomplete recovery are not as expected', () => {
  const report = drill([impact(0, undefined)], 'No master is responding');
  expect(failures(report, { maxLost: 5 })).toEqual([
    'No master is responding',
    'it could not be determined how many were lost',
  ]);
});

test('the JUnit report is well-formed whatever servers say', () => {
  const report = drill([impact(0, 0)], 'a <b> & "c"\u0001');
  const xml = drillJunitReport('shop', report, drillExpectationsOf(report, {}));
  expect(xml).toContain('<testsuites tests="1" failures="1">');
  const timed = drillJunitReport(
    'shop',
    report,
    drillExpectationsOf(report, { maxLost: 0 }),
    Date.now() - 900_000,
  );
  expect(timed.match(/(?<= time=")\d/g)).toEqual(['9', '9', '0']);
  expect(xml).toContain('<failure message="a &#60;b&#62; &#38; &#34;c&#34; "/>');
});

test.each([
  ['0', '0 ms'],
  ['1250ms', '1.25 s'],
  ['5s', '5.0 s'],
  ['10.5s', '10.5 s'],
  ['90s', '90 s'],
  ['2m', '2 min'],
  ['100m', '6000 s'],
  ['1000h', '1000 h'],
])('the limit %s is stated exactly', (given, stated) => {
  const [, outage] = drillExpectationsOf(drill([impact(0, 0)]), { maxOutage: parseDurationMs(given) });
  expect(outage?.title).toBe(`Clients wait for ${stated} at most`);
});

test('a wait that exceeds the limit is not rounded down to it', () => {
  expect(failures(drill([impact(15_200, 0)]), { maxOutage: 15_000 })[1]).toBe('they waited for 15.2 s');
});

test.each(['1e99', '-1', '', '9'.repeat(400)])('"%s" is refused as a duration', (given) => {
  expect(() => parseDurationMs(given)).toThrow(/^[^\n]+$/);
});

const program = (name: string, changes: Partial<ClientProgramImpact> = {}): ClientProgramImpact => ({
  ...{ name, library: '', user: 'default', host: 'h', connections: 1, perSecond: 10, node: 'shop-2' },
  ...{ outcome: 'back', silentMs: 3000, fromMs: 0, ending: undefined, refusals: [], lostWrites: 0 },
  ...changes,
});

const withPrograms: DrillReport = {
  ...drill([impact(900, 0)]),
  programs: [
    program('good'),
    program('slow', { silentMs: 5001 }),
    program('lossy', { lostWrites: 7 }),
    program('unsure', { possiblyLostWrites: 2 }),
    program('idle', { outcome: 'idle' }),
  ],
};

test('programs fail a drill only if they were expected to survive, and then also if that is uncertain', () => {
  expect(failures(withPrograms, { maxOutage: 1000, maxLost: 0 })).toEqual([undefined, undefined, undefined]);
  expect(failures(withPrograms, { maxProgramOutage: 5000 }).slice(1)).toEqual([
    undefined,
    'it was interrupted for 5.001 s; the limit is 5.0 s',
    'back on shop-2; interrupted for 3.0 s; lost 7 acknowledged writes',
    'back on shop-2; interrupted for 3.0 s; may have lost up to 2 writes',
  ]);
  expect(failures(drill([impact(0, 0)]), { maxProgramOutage: 5000 })[1]).toMatch(/^none was working/);
});

test('JUnit has one case for each program, which only passes if the program survived', () => {
  const counts = (limits: Parameters<typeof drillExpectationsOf>[1]) =>
    /<testsuite .* (tests.*) time=/.exec(
      drillJunitReport('shop', withPrograms, drillExpectationsOf(withPrograms, limits)),
    )?.[1];
  expect(counts({})).toBe('tests="6" failures="0" errors="0" skipped="3"');
  expect(counts({ maxProgramOutage: 5000 })).toBe('tests="6" failures="3" errors="0" skipped="1"');
});

test('a fault is held for as long as programs may take, within its limit', () => {
  const limits = [0, 60_000, 1e99].map((maxProgramOutage) => holdLimitMsOf({ maxProgramOutage }));
  expect(limits.map(validateHoldLimitMs)).toEqual([20_000, 60_000, 600_000]);
  expect(validateHoldLimitMs(holdLimitMsOf({ hold: 0, maxProgramOutage: 60_000 }))).toBe(0);
  for (const wrong of [-1, 2 ** 31, Number.NaN, '5s', null])
    expect(() => validateHoldLimitMs(wrong)).toThrow('between 0 and 10 min');
});
