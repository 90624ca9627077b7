import { describe, expect, test } from 'vitest';
import { renderMarkdown } from '../../../../src/core/document';
import { render } from '../../../../src/core/model/text';
import { BUILT_IN_EXERCISE_STEPS } from '../../../../src/core/stored/built-in-steps';
import type { ConsoleEntry } from '../../../../src/learn/console/entry';
import { isReportNodeInfoList, reportNodeInfosOf } from '../../../../src/learn/goals/layout';
import { buildExerciseReport } from '../../../../src/learn/report/exercise-report';
import { groupCommandsByStep } from '../../../../src/learn/report/exercise-steps';
import { master, observed, topology } from '../../../fixtures/offline/observed';

function entry(line: string, change: Partial<ConsoleEntry> = {}): ConsoleEntry {
  return {
    id: line,
    revision: 0,
    at: 1,
    by: 'user',
    step: 2,
    node: 'n0',
    line,
    state: 'done',
    reply: ['OK'],
    ...change,
  };
}

const linesOf = (...entries: ConsoleEntry[]): string[] =>
  groupCommandsByStep(entries, BUILT_IN_EXERCISE_STEPS.replication, []).flatMap(({ commands }) =>
    commands.map(({ line }) => line),
  );

const RUNNING = topology('replication', [observed(0, master())]);
const STOPPED = topology('replication', [observed(0, { kind: 'notRunning', since: 1 })]);

function report(...entries: ConsoleEntry[]): string {
  const progress = { shape: 'replication', done: 3 } as const;
  const work = {
    origin: 't',
    name: 'learn',
    at: 1,
    attempts: ['t'],
    layout: reportNodeInfosOf(STOPPED),
    progress,
    entries,
    engine: '29',
    subnet: '',
    dockerRun: [],
    findings: undefined,
  };
  return renderMarkdown(buildExerciseReport([work], 1), (words) => render(words));
}

describe('a finished exercise', () => {
  test('keeps the reads that follow its last tick, and nothing from the first other action on', () => {
    const stop = entry('docker stop n0', { by: 'action', step: 3, node: '', reply: [] });
    const [read, later] = [entry('get a', { step: 3 }), entry('dbsize', { step: 3 })];
    const typo = entry('gte a', { step: 3, state: 'failed', reply: ['(error) ERR unknown command'] });
    expect(linesOf(entry('set a 1'), typo, read, stop, later)).toEqual(['set a 1', 'get a']);
    expect(linesOf(entry('set a 1'), entry('flushall', { step: 3 }), later)).toEqual(['set a 1']);
  });

  test('has the version of its servers once they are stopped', () => {
    expect(report(entry('INFO', { by: 'check', layout: reportNodeInfosOf(RUNNING) }))).toContain('`8.0.2`');
  });

  test('has its layout if that was stored without versions', () => {
    expect(isReportNodeInfoList(reportNodeInfosOf(RUNNING).map(({ version, ...rest }) => rest))).toBe(true);
    expect(isReportNodeInfoList(reportNodeInfosOf(RUNNING).map((node) => ({ ...node, version: {} })))).toBe(
      false,
    );
  });
});

describe('commands that are sent again', () => {
  const meets = [entry('cluster meet a 1'), entry('cluster meet b 2')];
  const nodes = (flags: string, pong: number) =>
    entry('cluster nodes', { reply: [`id a:1@2 ${flags} - 0 ${pong} 3 connected`] });

  test('are reported once if they follow at once, with the same replies', () => {
    expect(linesOf(...meets, ...meets, nodes('master', 1), nodes('master', 2))).toEqual([
      'cluster meet a 1',
      'cluster meet b 2',
      'cluster nodes',
    ]);
  });

  const pop = entry('lpop q', { reply: ['"a"'] });
  test.each([
    ['another command is between them', [entry('set a 1'), entry('set a 2'), entry('set a 1')]],
    ['they are for two nodes', [entry('set a 1'), entry('set a 1', { node: 'n1' })]],
    ['they are for two databases', [entry('set a 1'), entry('set a 1', { mode: '[1]' })]],
    ['their keys differ in case', [entry('set a 1'), entry('set A 1')]],
    ['the reply has changed', [nodes('slave', 1), nodes('master', 2)]],
    ['each has an effect', [pop, pop]],
  ])('are all reported if %s', (_, entries) => {
    expect(linesOf(...entries)).toHaveLength(entries.length);
  });
});

describe('the appendix', () => {
  const reply = Array.from({ length: 20 }, (_, i) => `line ${i}`);

  test('does not repeat the verification', () => {
    const check = entry('CLUSTER SLOTS', { by: 'check', evidence: { id: 'linked', batch: 'a' }, reply });
    const written = report(entry('cluster slots', { reply }), check);
    expect(written).not.toContain('Appendix');
    expect(written).toContain('The verification below repeats this command');
    expect(written.match(/line 19/g)).toHaveLength(1);
  });

  test('has each reply once', () => {
    const keys = entry('keys *', { reply });
    const written = report(keys, entry('set a 1'), keys, entry('keys *', { reply: [...reply, 'more'] }));
    expect(written.match(/(?<=under )A\d/g)).toEqual(['A1', 'A1', 'A2']);
    expect(written.match(/line 19/g)).toHaveLength(2);
  });
});
