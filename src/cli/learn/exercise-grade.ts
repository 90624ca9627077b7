import { resolve } from 'node:path';
import type { Command } from 'commander';
import { stringify } from 'csv-stringify/sync';
import { EXIT_USAGE_ERROR } from '../core/exit-codes';
import { writeTextFile } from '../core/files';
import type { GlobalCliOptions } from '../core/invocation';
import { addCommandWithExample } from '../core/options';
import { CliOutput, renderForCli } from '../core/output';
import { type GradedExercise, type GradedReport, gradeReportsInFolder } from './grade-folder';

export function addExerciseGradeCommand(exerciseCommand: Command): void {
  addCommandWithExample(
    exerciseCommand,
    'exercise grade reports --output grades.csv',
    'print a CSV row for each HTML report and exercise; needs no engine',
  )
    .argument('<folder>', 'what the students handed in; subfolders are read too')
    .option('--output <file>', 'write the CSV to this file; in Windows PowerShell, > would garble it')
    .action(async (folder: string, _, command: Command) => {
      const { json, output } = command.optsWithGlobals<GlobalCliOptions & { output?: string }>();
      const out = new CliOutput({ json: json === true, verbose: false });
      try {
        const reports = gradeReportsInFolder(resolve(folder), output && resolve(output));
        if (output) await writeTextFile(output, gradesCsv(reports));
        if (json)
          out.printResult(
            {
              reports: reports.map((one) => ({ ...one, problem: one.problem && renderForCli(one.problem) })),
            },
            '',
          );
        else if (output) out.printNote(`Saved ${output}`);
        // Not through `out`, which would drop the carriage returns.
        else process.stdout.write(gradesCsv(reports));
      } catch (error) {
        out.printFailure(error, undefined);
        process.exitCode = EXIT_USAGE_ERROR;
      }
    });
}

/** Counts have columns of their own, because Excel takes 3/4 for a date. */
const CSV_COLUMNS = [
  'file',
  'name',
  'exercise',
  'steps done',
  'steps',
  'right answers',
  'questions',
  'choices',
  'help used',
  'attempts',
  'same origin as',
  'problem',
] as const;

type CsvRow = Partial<Record<(typeof CSV_COLUMNS)[number], string | number>>;

/** For Excel, which needs the byte order mark to read UTF-8. */
export function gradesCsv(reports: readonly GradedReport[]): string {
  const rows = reports.flatMap(({ file, name = '', exercises, problem }): CsvRow[] =>
    problem
      ? [{ file, problem: renderForCli(problem) }]
      : exercises.map((one) => ({ file, name, ...cellsOf(one) })),
  );
  return stringify(rows, {
    columns: CSV_COLUMNS,
    header: true,
    bom: true,
    record_delimiter: 'windows',
    escape_formulas: true,
    cast: { string: forceExcelText },
  });
}

const HELP_LABELS: Readonly<Record<string, string>> = { solution: 'commands', doItForMe: 'do it for me' };

function cellsOf(exercise: GradedExercise): CsvRow {
  const { answers, sameOrigin } = exercise;
  const describeAnswer = (isRight?: boolean): string =>
    isRight ? 'right' : isRight === false ? 'wrong' : 'not judged';
  const unlistedCount = exercise.sameOriginCount - sameOrigin.length;
  return {
    exercise: exercise.exercise,
    'steps done': exercise.done,
    steps: exercise.steps,
    'right answers': answers.filter(({ isRight }) => isRight).length,
    questions: answers.filter(({ isRight }) => isRight !== undefined).length,
    choices: answers
      .map(({ step, choice, isRight }) => `step ${step}: ${choice} (${describeAnswer(isRight)})`)
      .join(', '),
    'help used': exercise.help
      .map(({ step, help }) => `step ${step}: ${Object.hasOwn(HELP_LABELS, help) ? HELP_LABELS[help] : help}`)
      .join(', '),
    attempts: exercise.attempts,
    'same origin as': sameOrigin.join(', ') + (unlistedCount > 0 ? ` and ${unlistedCount} more` : ''),
  };
}

/** The words that Excel accepts in a number, a date or a time. */
const EXCEL_VALUE_WORDS =
  /jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?|sep(t|tember)?|oct(ober)?|(nov|dec)(ember)?|[ap]m?|[et年月日时分秒上下午]/gi;

/** The library guards only the start of a cell, and only against formulas. */
function forceExcelText(cell: string): string {
  const cleaned = cell
    .replace(/[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu, ' ')
    .trim()
    // Where lists are separated by semicolons, Excel begins a cell after each.
    .replace(/;(?=[\s"]*[=+\-@])/g, ";'");
  const isParsedAsNumberOrDate =
    /\p{Nd}/u.test(cleaned) && !/\p{L}/u.test(cleaned.replace(EXCEL_VALUE_WORDS, ''));
  return isParsedAsNumberOrDate || /^(true|false|#.*)$/i.test(cleaned) ? `'${cleaned}` : cleaned;
}
