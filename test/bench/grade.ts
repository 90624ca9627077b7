import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { renderMarkdown } from '../../src/core/document';
import { render, type Text } from '../../src/core/model/text';
import type { ExerciseNote } from '../../src/core/stored/exercise-progress';
import { BUNDLED_EXERCISES } from '../../src/learn/exercises/course';
import { renderReportHtml } from '../../src/learn/report/exercise-html';
import { buildExerciseReport } from '../../src/learn/report/exercise-report';
import { typed, workAt } from '../fixtures/offline/exercise-work';
import type { BenchResult } from '../lab/bench-row';
import { median } from '../lab/median';
import { projectDir } from '../lab/paths';
import { run as runProgram } from '../lab/run';
import type { Say } from '../lab/say';

const REPORTS = 400;
const RUNS = 5;

/** The whole course, with a dozen commands and some evidence in each step. */
function wholeCourse() {
  const reply = Array.from({ length: 6 }, (_, i) => `field_${i}:172.28.0.${i},port=6379,state=online`);
  const works = Object.values(BUNDLED_EXERCISES).map((plan, i) => {
    const notes = plan.steps.flatMap(({ question }, step): ExerciseNote[] => [
      ...(question ? [{ kind: 'answer', at: 2, step, choice: 1 } as const] : []),
      { kind: 'help', at: 3, step, help: 'hint' },
      { kind: 'done', at: 4, step, seen: [{ node: 'n0', line: 'INFO', reply }] },
    ]);
    const entries = plan.steps.flatMap((_, step) =>
      Array.from({ length: 12 }, (_, n) => typed(step, `get key:${n}`, ...reply)),
    );
    return workAt(plan, plan.steps.length, notes, { origin: `STUDENT-${i}`, entries });
  });
  return buildExerciseReport(works, Date.now(), '学生STUDENT');
}

/** `exercise grade` of a large class, with a folder for each student. Needs no engine. */
export async function run(say: Say): Promise<BenchResult> {
  await runProgram(process.execPath, ['scripts/build-npm.mjs'], { cwd: projectDir, timeoutMs: 300_000 });
  const report = wholeCourse();
  const inEnglish = (words: Text): string => render(words);
  const html = renderReportHtml(report, inEnglish, 'en');
  const markdown = renderMarkdown(report, inEnglish);
  say(`${REPORTS} reports of ${Math.round(Buffer.byteLength(html) / 1024)} KB`);
  const top = mkdtempSync(join(tmpdir(), 'bench-grade-'));
  try {
    for (let i = 0; i < REPORTS; i++) {
      const folder = join(top, `学生${i}_assignsubmission_file`);
      mkdirSync(folder);
      writeFileSync(join(folder, 'report.html'), html.replaceAll('STUDENT', `${i}`));
      writeFileSync(join(folder, 'report.md'), markdown);
    }
    const times = Array.from({ length: RUNS }, () => {
      const began = performance.now();
      const args = [join(projectDir, 'dist-npm', 'main.js'), 'exercise', 'grade', top];
      const csv = execFileSync(process.execPath, args, { encoding: 'utf8', maxBuffer: 2 ** 26 });
      const rows = csv.split('\r\n').filter((row) => row.endsWith(',1,,')).length;
      if (rows !== REPORTS * report.data.exercises.length) throw new Error(`only ${rows} rows were graded`);
      return performance.now() - began;
    });
    const ours = median(times);
    const what = `${REPORTS} reports of the whole course`;
    return {
      section: 'grade',
      rows: [{ what, ours, unit: 'ms', goal: '< 5000', met: ours < 5000, runs: RUNS }],
    };
  } finally {
    rmSync(top, { recursive: true });
  }
}
