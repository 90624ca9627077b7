import { resolve } from 'node:path';
import type { Command } from 'commander';
import { stringify } from 'csv-stringify/sync';
import { MISUSED } from '../core/exit-codes';
import { writeText } from '../core/files';
import type { CommonOptions } from '../core/invocation';
import { sampleCommand } from '../core/options';
import { Output, say } from '../core/output';
import { type GradedExercise, type GradedReport, gradeFolder } from './grade-folder';

export function addGradeCommand(exercise: Command): void {
  sampleCommand(
    exercise,
    'exercise grade reports --output grades.csv',
    'print a CSV row for each HTML report and exercise; needs no engine',
  )
    .argument('<folder>', 'what the students handed in; subfolders are read too')
    .option('--output <file>', 'write the CSV to this file; in Windows PowerShell, > would garble it')
    .action(async (folder: string, _, command: Command) => {
      const { json, output } = command.optsWithGlobals<CommonOptions & { output?: string }>();
      const out = new Output({ json: json === true, verbose: false });
      try {
        const reports = gradeFolder(resolve(folder), output && resolve(output));
        if (output) await writeText(output, gradesCsv(reports));
        if (json)
          out.result(
            { reports: reports.map((one) => ({ ...one, problem: one.problem && say(one.problem) })) },
            '',
          );
        else if (output) out.note(`Saved ${output}`);
        // Not through `out`, which would drop the carriage returns.
        else process.stdout.write(gradesCsv(reports));
      } catch (error) {
        out.failure(error, undefined);
        process.exitCode = MISUSED;
      }
    });
}

/** Counts have columns of their own, because Excel takes 3/4 for a date. */
const COLUMNS = [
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

type Row = Partial<Record<(typeof COLUMNS)[number], string | number>>;

/** For Excel, which needs the byte order mark to read UTF-8. */
export function gradesCsv(reports: readonly GradedReport[]): string {
  const rows = reports.flatMap(({ file, name = '', exercises, problem }): Row[] =>
    problem ? [{ file, problem: say(problem) }] : exercises.map((one) => ({ file, name, ...cellsOf(one) })),
  );
  return stringify(rows, {
    columns: COLUMNS,
    header: true,
    bom: true,
    record_delimiter: 'windows',
    escape_formulas: true,
    cast: { string: asText },
  });
}

const HELP: Readonly<Record<string, string>> = { solution: 'commands', doItForMe: 'do it for me' };

function cellsOf(one: GradedExercise): Row {
  const { answers, sameOrigin } = one;
  const verdict = (isRight?: boolean): string =>
    isRight ? 'right' : isRight === false ? 'wrong' : 'not judged';
  const more = one.sameOriginCount - sameOrigin.length;
  return {
    exercise: one.exercise,
    'steps done': one.done,
    steps: one.steps,
    'right answers': answers.filter(({ isRight }) => isRight).length,
    questions: answers.filter(({ isRight }) => isRight !== undefined).length,
    choices: answers
      .map(({ step, choice, isRight }) => `step ${step}: ${choice} (${verdict(isRight)})`)
      .join(', '),
    'help used': one.help
      .map(({ step, help }) => `step ${step}: ${Object.hasOwn(HELP, help) ? HELP[help] : help}`)
      .join(', '),
    attempts: one.attempts,
    'same origin as': sameOrigin.join(', ') + (more > 0 ? ` and ${more} more` : ''),
  };
}

/** The words that Excel accepts in a number, a date or a time. */
const IN_VALUES =
  /jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?|sep(t|tember)?|oct(ober)?|(nov|dec)(ember)?|[ap]m?|[et年月日时分秒上下午]/gi;

/** The library guards only the start of a cell, and only against formulas. */
function asText(cell: string): string {
  const plain = cell
    .replace(/[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu, ' ')
    .trim()
    // Where lists are separated by semicolons, Excel begins a cell after each.
    .replace(/;(?=[\s"]*[=+\-@])/g, ";'");
  const isValue = /\p{Nd}/u.test(plain) && !/\p{L}/u.test(plain.replace(IN_VALUES, ''));
  return isValue || /^(true|false|#.*)$/i.test(plain) ? `'${plain}` : plain;
}
