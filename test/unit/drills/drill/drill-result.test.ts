import { describe, expect, test } from 'vitest';
import { drillEventsSince } from '../../../../src/core/activity/activity-log';
import { renderMarkdown } from '../../../../src/core/document';
import type { DrillClientImpact, DrillReport, Fault } from '../../../../src/core/model/observed/drill-report';
import { render, text } from '../../../../src/core/model/text';
import { isDrillReport } from '../../../../src/core/stored/activity';
import { drillReportDocument } from '../../../../src/drills/drill/drill-reports';
import {
  countPerInterval,
  describeDrillOutcome,
  drillLessons,
  drillVerdict,
} from '../../../../src/drills/drill/drill-result';

const felt = (master: string, changes: Partial<DrillClientImpact> = {}): DrillClientImpact => ({
  master,
  waits: [],
  acknowledged: 1234,
  lost: 0,
  refusals: [],
  writes: { acknowledged: [18, 0], failed: [0, 2] },
  ...changes,
});
const result = (...all: DrillClientImpact[]): DrillReport => ({
  shape: 'cluster',
  fault: 'kill',
  victim: { id: 't/a', name: 'a', ip: '10.0.0.2', port: 6379 },
  rescue: { kind: 'failover', expect: text('x'), silenceMs: 5000 },
  at: Date.UTC(2026, 0, 2, 3, 4, 5),
  lastedMs: 9000,
  felt: all,
  masterAfter: 'r',
  trouble: undefined,
  events: [],
});
const waited = { waits: [{ fromMs: 12, forMs: 6400 }] };

describe('the outcome in a sentence, and the verdict', () => {
  test.each([
    [
      result(felt('a')),
      'a was killed: clients were not affected, and no acknowledged write was lost.',
      'Clients were not affected, and nothing was lost',
    ],
    [
      result(felt('a', { ...waited, lost: 1 }), felt('b')),
      'a was killed: clients could not write for 6.4 s, and 1 acknowledged write was lost.',
      'Clients could not write to a for 6.4 s, and 1 acknowledged write was lost',
    ],
    [
      result(felt('a', { ...waited, lost: undefined })),
      'a was killed: clients could not write for 6.4 s, and it is unknown whether data was lost.',
      'Clients could not write for 6.4 s, and it is unknown whether data was lost',
    ],
  ])('%#', (outcome, sentence, verdict) => {
    expect(render(describeDrillOutcome(outcome))).toBe(sentence);
    expect(render(drillVerdict(outcome.felt))).toBe(verdict);
  });
});

test('writes are counted per 100 ms, from a second before the fault to the last 100 ms that were complete', () => {
  const fault = 5000;
  const writes = [3999, 4000, 4099, 4100, 5000, 5249, 5250, 9000];
  expect(countPerInterval(writes, fault, 5250)).toEqual([2, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0]);
  expect(countPerInterval(writes, fault, 3000)).toEqual([]);
  expect(countPerInterval([], fault, fault + 3_600_000)).toHaveLength(1800);
});

test('a stored report is accepted when it is read back, and a malformed one is not', () => {
  const report = result(felt('a', { ...waited, lost: undefined, refusals: [{ words: 'x', times: 1 }] }));
  const stored = () => JSON.parse(JSON.stringify({ ...report, events: [{ afterMs: 1, what: text('x') }] }));
  expect(isDrillReport(stored())).toBe(true);
  for (const change of [
    { fault: 'flood' },
    { victim: undefined },
    { rescue: { kind: 'failover' } },
    { at: 'now' },
    { felt: [{}] },
    { felt: [{ ...stored().felt[0], writes: { acknowledged: [1], failed: [-1] } }] },
    { trouble: 'x' },
    { events: [{ afterMs: 1 }] },
  ])
    expect(isDrillReport({ ...stored(), ...change }), JSON.stringify(change)).toBe(false);
});

describe('what is learnt', () => {
  const told = (outcome: DrillReport) => drillLessons(outcome).map((lesson) => render(lesson));

  test('a drill that no client noticed gets no explanation', () => {
    expect(told(result(felt('a')))).toEqual([]);
  });

  test('a failover that was expected and did not happen is pointed out', () => {
    const stayed = { ...result(felt('a', waited)), masterAfter: 'a' };
    expect(told(stayed)).toEqual([expect.stringContaining('No replica took over within 9.0 s')]);
  });

  test('the wait, the errors on other shards and the lost writes are each explained', () => {
    const others = felt('b', { refusals: [{ words: 'CLUSTERDOWN The cluster is down', times: 3 }] });
    expect(told(result(felt('a', { ...waited, lost: 2 }), others))).toEqual([
      expect.stringContaining('considered down after 5.0 s without a reply (cluster-node-timeout)'),
      expect.stringContaining('cluster-require-full-coverage'),
      expect.stringMatching(/^r became master, but some writes were missing, .* WAIT 1/),
    ]);
  });

  test('sentinels are only recommended where they would have helped', () => {
    const alone = (fault: Fault): DrillReport => {
      const rescue = { kind: 'none', expect: text('x') } as const;
      return { ...result(felt('a', waited)), shape: 'replication', fault, rescue, masterAfter: 'a' };
    };
    expect(told(alone('freeze'))).toEqual([expect.stringContaining('Convert to Sentinel')]);
    expect(told(alone('machine'))).toEqual(told(alone('freeze')));
    expect(told(alone('slow'))).toEqual([]);
  });

  test('a master that came back without its last writes is not explained by its replicas', () => {
    const emptied = { ...result(felt('a', { lost: 2 })), masterAfter: 'a' };
    const [, reason, ...more] = told(emptied);
    expect(reason).toMatch(/^a came back as master, but some acknowledged writes were missing/);
    expect(more).toEqual([]);
  });
});

test('the course of events lists entries and their steps in order of time, from the fault on', () => {
  const entry = (at: number, what: string) =>
    ({ id: what, at, kind: 'engine', severity: 'info', what: text(what), nodes: [] }) as const;
  const step = { id: 's', kind: 'role', severity: 'info', nodes: [] } as const;
  const steps = [
    { ...step, offsetMs: 0, what: text('killed') },
    { ...step, offsetMs: 500, what: text('promoted') },
  ];
  const course = drillEventsSince(
    [entry(90, 'before'), { ...entry(100, 'failover'), steps }, entry(300, 'paused')],
    100,
  );
  expect(course.map((e) => `${e.afterMs} ${render(e.what)}`)).toEqual([
    '0 killed',
    '200 paused',
    '500 promoted',
  ]);
});

test('the report has a row for each wait, and the errors that writes got', () => {
  const waits = [...waited.waits, { fromMs: 12_000, forMs: 300 }];
  const refusals = [{ words: 'connect ECONNREFUSED', times: 34 }];
  const events = [{ afterMs: 5100, what: text('r is master') }];
  const report = drillReportDocument('orders', { ...result(felt('a', { waits, refusals })), events });
  const written = renderMarkdown(report, (words) => render(words));
  expect(written).toContain(
    '    a                  6.4 s   +0.01 s   1,234                0\n                       300 ms  +12.00 s\n',
  );
  expect(written).toContain('    a                  34     connect ECONNREFUSED\n');
  expect(written).toContain('    +5.10 s  r is master\n');
});
