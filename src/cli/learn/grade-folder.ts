import { readdirSync, readFileSync, statSync } from 'node:fs';
import { extname, join } from 'node:path';
import { errorMessage, Failure } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import { decodeText } from '../../core/model/util/decode-text';
import { dataIn, type ExerciseData, type ReportData } from '../../learn/report/report-data';

/** A report of the whole course is far smaller. */
const MAX_MB = 32;

/** A whole class may have handed in one file. */
const MAX_NAMED = 10;

/** What file managers and archivers leave behind. */
const LITTER = /^(\.git|\.DS_Store|\._.*|__MACOSX|Thumbs\.db|desktop\.ini)$/i;

export interface GradedExercise extends ExerciseData {
  /** The first few of the other reports that have an exercise with this origin, and how many there are. */
  readonly sameOrigin: readonly string[];
  readonly sameOriginCount: number;
}

export interface GradedReport {
  /** Relative to the folder, with slashes. */
  readonly file: string;
  readonly name?: string;
  readonly exercises: readonly GradedExercise[];
  /** Why it has no exercises. */
  readonly problem?: Text;
}

const PROBLEMS = {
  none: text('This page has no result. It is no exercise report, or was saved by an older version.'),
  several: text('This file holds several reports.'),
  later: text('This report was saved by a later version. Update Topology Lab to grade it.'),
  damaged: text('The result in this report is damaged.'),
};

/**
 * Reads what was handed in, subfolders included.
 * @param except the absolute path of a file that is no submission
 * @throws Failure if the folder cannot be read, or is empty
 */
export function gradeFolder(folder: string, except?: string): GradedReport[] {
  const read = filesIn(folder, '').filter(({ file }) => join(folder, file) !== except);
  if (read.length === 0) throw new Failure(text('{0} has no files', folder));
  const stem = (file: string): string => file.replace(/\.\w+$/, '').toLowerCase();
  const pages = new Set(read.flatMap(({ file }) => (/\.html?$/i.test(file) ? stem(file) : [])));
  const reports = read
    .filter(({ file }) => !(/\.md$/i.test(file) && pages.has(stem(file))))
    .map(({ file, problem }) => ({ file, found: problem ?? readReport(join(folder, file)) }));
  const byOrigin = Map.groupBy(
    reports.flatMap(({ file, found }) =>
      'format' in found
        ? [...new Set(found.exercises.map((one) => one.origin))].map((origin) => ({ file, origin }))
        : [],
    ),
    ({ origin }) => origin,
  );
  return reports.map(({ file, found }) => {
    if (!('format' in found)) return { file, exercises: [], problem: found };
    const exercises = found.exercises.map((one) => {
      const others = (byOrigin.get(one.origin) ?? []).filter((other) => other.file !== file);
      const sameOrigin = others.slice(0, MAX_NAMED).map((other) => other.file);
      return { ...one, sameOrigin, sameOriginCount: others.length };
    });
    return { file, name: found.name, exercises };
  });
}

const unreadable = (error: unknown): Text => text('It cannot be read: {0}', errorMessage(error));

/** Links to folders are not followed. */
function filesIn(top: string, folder: string): { readonly file: string; readonly problem?: Text }[] {
  try {
    return readdirSync(join(top, folder), { withFileTypes: true })
      .filter(({ name }) => !LITTER.test(name))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .flatMap((one) =>
        one.isDirectory() ? filesIn(top, `${folder}${one.name}/`) : { file: folder + one.name },
      );
  } catch (error) {
    if (folder) return [{ file: folder, problem: unreadable(error) }];
    throw new Failure(text('{0} cannot be read as a folder', top), {
      why: errorMessage(error),
      next: text('Name the folder that has the reports. Unpack an archive first.'),
    });
  }
}

/** @returns why it has no result, if so */
function readReport(path: string): ReportData | Text {
  const type = extname(path).toLowerCase();
  if (type === '.md') return text('Markdown has no result. Ask for the HTML file that was saved beside it.');
  if (['.zip', '.rar', '.7z'].includes(type)) return text('This is an archive. Unpack it first.');
  try {
    const stats = statSync(path);
    if (!stats.isFile()) return text('This is not a regular file.');
    if (stats.size > MAX_MB * 1024 * 1024)
      return text('With over {0} MB, this is too large for a report.', MAX_MB);
    const data = dataIn(decodeText(readFileSync(path)));
    if (data === 'none' && !/^\.html?$/.test(type))
      return text('This is no HTML report. Ask for the HTML file that Topology Lab saved.');
    return typeof data === 'string' ? PROBLEMS[data] : data;
  } catch (error) {
    return unreadable(error);
  }
}
