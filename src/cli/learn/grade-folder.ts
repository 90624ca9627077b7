import { readdirSync, readFileSync, statSync } from 'node:fs';
import { extname, join } from 'node:path';
import { errorMessage, Failure } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import { decodeText } from '../../core/model/util/decode-text';
import {
  type ExerciseGradingData,
  parseGradingDataFromHtml,
  type ReportGradingData,
} from '../../learn/report/report-data';

/** A report of the whole course is far smaller. */
const MAX_REPORT_MB = 32;

/** A whole class may have handed in one file. */
const MAX_SAME_ORIGIN_FILES = 10;

/** The files that file managers and archivers leave behind. */
const JUNK_FILE_PATTERN = /^(\.git|\.DS_Store|\._.*|__MACOSX|Thumbs\.db|desktop\.ini)$/i;

export interface GradedExercise extends ExerciseGradingData {
  /** The first few of the other reports that have an exercise with this origin, and how many there are. */
  readonly sameOrigin: readonly string[];
  readonly sameOriginCount: number;
}

export interface GradedReport {
  /** Relative to the folder, with slashes. */
  readonly file: string;
  readonly name?: string;
  readonly exercises: readonly GradedExercise[];
  /** Why the report has no exercises. */
  readonly problem?: Text;
}

const PARSE_PROBLEM_MESSAGES = {
  none: text('This page has no result. It is no exercise report, or was saved by an older version.'),
  several: text('This file holds several reports.'),
  later: text('This report was saved by a later version. Update Topology Lab to grade it.'),
  damaged: text('The result in this report is damaged.'),
};

/**
 * Reads what was handed in, subfolders included.
 * @param excludedFile the absolute path of a file that is no submission
 * @throws Failure if the folder cannot be read, or is empty
 */
export function gradeReportsInFolder(folder: string, excludedFile?: string): GradedReport[] {
  const files = listFilesRecursively(folder, '').filter(({ file }) => join(folder, file) !== excludedFile);
  if (files.length === 0) throw new Failure(text('{0} has no files', folder));
  const stem = (file: string): string => file.replace(/\.\w+$/, '').toLowerCase();
  const htmlStems = new Set(files.flatMap(({ file }) => (/\.html?$/i.test(file) ? stem(file) : [])));
  const reports = files
    .filter(({ file }) => !(/\.md$/i.test(file) && htmlStems.has(stem(file))))
    .map(({ file, problem }) => ({ file, result: problem ?? readReport(join(folder, file)) }));
  const byOrigin = Map.groupBy(
    reports.flatMap(({ file, result }) =>
      'format' in result
        ? [...new Set(result.exercises.map((one) => one.origin))].map((origin) => ({ file, origin }))
        : [],
    ),
    ({ origin }) => origin,
  );
  return reports.map(({ file, result }) => {
    if (!('format' in result)) return { file, exercises: [], problem: result };
    const exercises = result.exercises.map((exercise) => {
      const otherReports = (byOrigin.get(exercise.origin) ?? []).filter((other) => other.file !== file);
      const sameOrigin = otherReports.slice(0, MAX_SAME_ORIGIN_FILES).map((other) => other.file);
      return { ...exercise, sameOrigin, sameOriginCount: otherReports.length };
    });
    return { file, name: result.name, exercises };
  });
}

const unreadableMessage = (error: unknown): Text => text('It cannot be read: {0}', errorMessage(error));

/** Links to folders are not followed. */
function listFilesRecursively(
  root: string,
  folder: string,
): { readonly file: string; readonly problem?: Text }[] {
  try {
    return readdirSync(join(root, folder), { withFileTypes: true })
      .filter(({ name }) => !JUNK_FILE_PATTERN.test(name))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .flatMap((one) =>
        one.isDirectory() ? listFilesRecursively(root, `${folder}${one.name}/`) : { file: folder + one.name },
      );
  } catch (error) {
    if (folder) return [{ file: folder, problem: unreadableMessage(error) }];
    throw new Failure(text('{0} cannot be read as a folder', root), {
      why: errorMessage(error),
      next: text('Name the folder that has the reports. Unpack an archive first.'),
    });
  }
}

/** @returns why it has no result, if so */
function readReport(path: string): ReportGradingData | Text {
  const extension = extname(path).toLowerCase();
  if (extension === '.md')
    return text('Markdown has no result. Ask for the HTML file that was saved beside it.');
  if (['.zip', '.rar', '.7z'].includes(extension)) return text('This is an archive. Unpack it first.');
  try {
    const stats = statSync(path);
    if (!stats.isFile()) return text('This is not a regular file.');
    if (stats.size > MAX_REPORT_MB * 1024 * 1024)
      return text('With over {0} MB, this is too large for a report.', MAX_REPORT_MB);
    const data = parseGradingDataFromHtml(decodeText(readFileSync(path)));
    if (data === 'none' && !/^\.html?$/.test(extension))
      return text('This is no HTML report. Ask for the HTML file that Topology Lab saved.');
    return typeof data === 'string' ? PARSE_PROBLEM_MESSAGES[data] : data;
  } catch (error) {
    return unreadableMessage(error);
  }
}
