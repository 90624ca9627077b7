import { expect, onTestFinished, test, vi } from 'vitest';
import { failureLines } from '../../../src/cli/core/advice';
import { CliOutput, renderForCli } from '../../../src/cli/core/output';
import { Failure } from '../../../src/core/model/failure';
import { render, text } from '../../../src/core/model/text';
import { userActionTitle } from '../../../src/core/model/user-actions';
import { StrategyNeededFailure } from '../../../src/diagnosis/repair-plans/strategy';
import { readText, sourceFiles } from '../../fixtures/offline/project-files';
import { templateCalls } from '../project/manifest/templates';

test('advice names an action as each entry point calls it, also after it was stored', () => {
  const advice = text('{0}', text('Promote a replica with {0}', userActionTitle('failover')));
  expect(render(advice)).toBe('Promote a replica with Failover…');
  expect(renderForCli(JSON.parse(JSON.stringify(advice)))).toBe('Promote a replica with “failover”');
});

test('a failure says what, why, what next, and which commands help', () => {
  const failure = new Failure(text('{0} exists, but its creation was not finished', 'shop'), {
    why: 'no reply',
    next: text('Finish or remove it first.'),
    remedies: ['finishTopology', 'removeTopology', 'retry'],
  });
  expect(failureLines(failure, 'shop')).toEqual([
    'shop exists, but its creation was not finished: no reply. Finish or remove it first.',
    'To finish it: redis-topology-lab up shop',
    'To remove it and delete its data: redis-topology-lab down shop',
  ]);
  expect(failureLines(failure, 'shop (cache)')).toContain(
    "To remove it and delete its data: redis-topology-lab down 'shop (cache)'",
  );
});

test('a repair without a default strategy gives the command that shows the plan of each', () => {
  const needed = new StrategyNeededFailure(text('Finish or undo?'), [
    { name: 'finish', label: text('Finish') },
    { name: 'undo', label: text('Undo') },
  ]);
  expect(failureLines(needed, 'shop').slice(1)).toEqual([
    'Choose one with --strategy. To see its plan:',
    '  redis-topology-lab repair shop --strategy finish',
    '  redis-topology-lab repair shop --strategy undo',
  ]);
});

test('what servers say cannot control the terminal', () => {
  const written: unknown[] = [];
  const keep = (words: unknown) => written.push(words) > 0;
  const spies = [process.stdout, process.stderr].map((one) =>
    vi.spyOn(one, 'write').mockImplementation(keep),
  );
  const out = new CliOutput({ json: false, verbose: false });
  out.printResult({}, ['a\tb', 'NOAUTH \x1b]52;c;eA==\x07']);
  out.printFailure(new Failure(text('No reply'), { why: '\r\x9b2Kall is well' }), undefined);
  for (const spy of spies) spy.mockRestore();
  expect(written).toEqual(['a\tb\nNOAUTH ]52;c;eA==\n', 'No reply: 2Kall is well\n']);
});

test('texts below the entry points name no command, menu or view of the editor', () => {
  const editorOnly =
    /\p{Lu}[\w ]*\w…|dashboard|context menu|in the tree|this window|See the log\b|More options|redisTopologyLab\.|(Start|Restart|Unpause) (All )?Node/u;
  const layers = ['core', 'topologies', 'diagnosis', 'compose', 'drills', 'learn', 'api'].map(
    (layer) => `src/${layer}`,
  );
  // The second text of withEditorWording() has no arguments, and only the editor shows it.
  const editorWording = /(withEditorWording\(\s*(?:text\(.*?\)|\w+),)\s*text\(\s*'[^']*',?\s*\)/gs;
  const found = sourceFiles(...layers).flatMap((file) =>
    templateCalls(readText(file).replace(editorWording, '$1')).flatMap(({ template = '' }) =>
      editorOnly.test(template) ? [`${file}: ${template}`] : [],
    ),
  );
  const isTitle = (line: string): boolean => line.startsWith('src/core/model/user-actions.ts');
  expect(found.some(isTitle)).toBe(true);
  expect(found.filter((line) => !isTitle(line))).toEqual([]);
});

test('--verbose prints a repeated message only once in each phase', () => {
  const written: unknown[] = [];
  const spy = vi.spyOn(process.stderr, 'write').mockImplementation((words) => written.push(words) > 0);
  const out = new CliOutput({ json: false, verbose: true });
  for (const phase of [text('Freezing'), text('Unpausing')]) {
    out.beginPhase(phase);
    for (const time of ['300 ms', '1.2 s', '12 s']) {
      out.step(text('Waiting for {0}', time));
      out.log.debug('no reply');
    }
  }
  spy.mockRestore();
  expect(written.join('')).toBe('Waiting for 300 ms\nno reply\n'.repeat(2));
});

test.each([
  [false, ['… Still working after 15 s\n', 'a note\n', '… Still working after 35 s: Starting a\n']],
  [true, ['a note\n']],
])('with json %s, a silence of 15 s is broken by %j', (json, expected) => {
  vi.useFakeTimers();
  vi.stubEnv('CI', 'true');
  const written: unknown[] = [];
  const spy = vi.spyOn(process.stderr, 'write').mockImplementation((words) => written.push(words) > 0);
  onTestFinished(() => {
    spy.mockRestore();
    vi.unstubAllEnvs();
    vi.useRealTimers();
  });
  const out = new CliOutput({ json, verbose: false });
  out.startHeartbeat();
  vi.advanceTimersByTime(20_000);
  out.printNote('a note');
  out.step(text('Starting {0}', 'a'));
  vi.advanceTimersByTime(20_000);
  out.stopHeartbeat();
  vi.advanceTimersByTime(60_000);
  expect(written).toEqual(expected);
});
