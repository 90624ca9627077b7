import { mkdirSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { gradesCsv } from '../../../src/cli/learn/exercise-grade';
import { gradeReportsInFolder } from '../../../src/cli/learn/grade-folder';
import { createCliProgram } from '../../../src/cli/program';
import { render } from '../../../src/core/model/text';
import type { ExercisePlan } from '../../../src/core/stored/exercise-plan';
import { renderReportHtml } from '../../../src/learn/report/exercise-html';
import { buildExerciseReport } from '../../../src/learn/report/exercise-report';
import { workAt } from '../../fixtures/offline/exercise-work';

const step = { title: 't', text: 't', question: { text: 'q', choices: ['a', 'b'], answer: 2 } };
const PLAN: ExercisePlan = {
  title: 'Quorum',
  topology: { shape: 'sentinel' },
  steps: [step, step, step, step],
};

function page(name: string, origin = name): string {
  const answers = [2, 1, 2].map((choice, step) => ({ kind: 'answer', at: 2, step, choice }) as const);
  const help = { kind: 'help', at: 3, step: 1, help: 'doItForMe' } as const;
  const work = workAt(PLAN, 2, [...answers, help], { origin, attempts: [origin, 'earlier'] });
  return renderReportHtml(buildExerciseReport([work], 1, name), (words) => render(words), 'en');
}

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'grade-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** @returns the rows of the whole folder */
function handIn(files: Record<string, string | Buffer>): string[] {
  for (const [file, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), content);
  }
  return gradesCsv(gradeReportsInFolder(folder)).split('\r\n').slice(1, -1);
}

test('--output has a row for each report, names the copies, and is itself no submission', async () => {
  handIn({
    '张三_1/r.html': page('张三', 'x'),
    '张三_1/r.md': '#',
    'b.HTM': page('Li', 'x'),
    'c.html': page('Wu'),
    '.DS_Store': '',
  });
  const output = join(folder, 'grades.csv');
  writeFileSync(output, 'of the last run');
  const args = ['exercise', 'grade', folder, '--output', output];
  await (await createCliProgram(args)).parseAsync(args, { from: 'user' });
  const rest =
    'Quorum,2,4,1,2,"step 1: 2 (right), step 2: 1 (wrong), step 3: 2 (not judged)",step 2: do it for me,2';
  expect(readFileSync(output, 'utf8').split('\r\n')).toEqual([
    '\uFEFFfile,name,exercise,steps done,steps,right answers,questions,choices,help used,attempts,same origin as,problem',
    `b.HTM,Li,${rest},张三_1/r.html,`,
    `c.html,Wu,${rest},,`,
    `张三_1/r.html,张三,${rest},b.HTM,`,
    '',
  ]);
});

test('of many copies, ten are named', () => {
  const [first] = handIn(
    Object.fromEntries([...'abcdefghijklm'].map((name) => [`${name}.html`, page('', 'x')])),
  );
  expect(first).toMatch(/"b\.html, .*k\.html and 2 more",$/);
});

test.each([
  ['=1+1', "'=1+1"],
  [' \t@SUM(A1)', "'@SUM(A1)"],
  ['-x', "'-x"],
  ['a;=b', "a;'=b"],
  ['3/4', "'3/4"],
  ['March 5', "'March 5"],
  ['3月4日', "'3月4日"],
  ['2023000123456789', "'2023000123456789"],
  ['1e5', "'1e5"],
  ['True', "'True"],
  ['May', 'May'],
  ['张三 2023', '张三 2023'],
  ['a\x1b[2J\x9b\r\nb\u202e', 'a [2J   b'],
  ['Li, "Lee"', '"Li, ""Lee"""'],
])('the name %j stays text', (name, cell) => {
  expect(handIn({ 'r.html': page(name) })[0]?.split(',Quorum')[0]).toBe(`r.html,${cell}`);
});

test.each<[string, (html: string) => string | Buffer]>([
  ['CRLF', (html) => html.replaceAll('\n', '\r\n')],
  ['wrapped lines', (html) => html.replace(/(?<=json".*)(?=\\u4e09)/, '\r\n  ')],
  ['UTF-16', (html) => Buffer.from(`\uFEFF${html}`, 'utf16le')],
  ['another encoding', (html) => Buffer.from(html, 'latin1')],
  ['other attributes', (html) => html.replace(/<script (\S+) id="(\S+)">/, '<SCRIPT id=$2\n$1>')],
])('a report survives %s', (_, change) => {
  const html = page('张三 Li');
  expect(change(html)).not.toBe(html);
  expect(handIn({ 'r.html': change(html) })).toEqual(handIn({ 'r.html': html }));
});

test.each([
  ['r.pdf', '%PDF-1.7', 'no HTML report'],
  ['r.md', '# Redis exercise report', 'Ask for the HTML file'],
  ['r.zip', 'PK', 'Unpack it'],
  ['old.html', page('a').replace(/<script.*/, ''), 'has no result'],
  ['empty.html', '', 'has no result'],
  ['cut.html', page('a').split('"answers"')[0] ?? '', 'damaged'],
  ['edited.html', page('a').replace('"done":2', '"done":"=1"'), 'damaged'],
  ['later.html', page('a').replace('"format":1', '"format":2'), 'later version'],
  ['two.html', page('a') + page('b'), 'several reports'],
])('%s gets a row that says what is wrong', (file, content, problem) => {
  expect(handIn({ [file]: content })).toEqual([expect.stringMatching(`^${file},{11}.*${problem}`)]);
});

test('a huge file is not read', () => {
  handIn({ 'r.html': page('a') });
  truncateSync(join(folder, 'r.html'), 33 * 1024 * 1024);
  expect(handIn({})[0]).toContain('too large');
});

test('an empty or missing folder is an error', () => {
  expect(() => gradeReportsInFolder(folder)).toThrow('has no files');
  expect(() => gradeReportsInFolder(join(folder, 'missing'))).toThrow('cannot be read as a folder');
});
