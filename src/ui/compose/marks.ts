/** The entries of Problems, from the checks of files and of running projects together. */
import { Diagnostic, DiagnosticSeverity, Range, Uri } from 'vscode';
import type { LintProblem } from '../../compose/lint/lint-result';
import { UnreadableFile } from '../../compose/read/limits';
import { withCause } from '../../core/model/failure';
import type { StartProblem } from '../../core/model/observed/next-start';
import { firstOfEach } from '../../core/model/util/collections';
import type { Place } from '../../core/startup/traced';
import { localize, t } from '../core/localize';
import type { CheckedProject, RunningProject } from './checked-project';
import { fileKey } from './documents';
import { leftBehind, notSaved } from './save-together';

export const rangeOf = ({ line, column, endColumn }: Place): Range =>
  new Range(line - 1, column - 1, line - 1, endColumn - 1);

export interface Mark {
  readonly place: Place;
  readonly rule?: string;
  readonly isError: boolean;
  readonly lines: readonly string[];
}

/** Equal for a problem as both checks find it. */
export const spotOf = (rule: string | undefined, { file, line }: Place): string =>
  `${rule} ${line} ${fileKey(file)}`;

/** Where both have found a problem, that of the running project is shown: it also says what the servers suffer now. */
export function marksOf(projects: readonly CheckedProject[], running: readonly RunningProject[]): Mark[] {
  const live = running.flatMap((one) =>
    one.next.problems.flatMap((problem) =>
      problem.places
        .filter(({ file }) => one.isCurrentIn(file))
        .map((place) => liveMark(problem, place, one)),
    ),
  );
  const taken = new Set(live.map(({ rule, place }) => spotOf(rule, place)));
  const ofFiles = projects.flatMap((project) => {
    const own = running.filter((one) => one.isOf(project));
    return [...project.problems.map((problem) => fileMark(problem, own)), ...unreadableMarks(project)];
  });
  // What is certain from the files stays an error while the servers happen to work.
  const errors = new Set(
    ofFiles.filter(({ isError }) => isError).map(({ rule, place }) => spotOf(rule, place)),
  );
  const all = [
    ...live.map((mark) => ({ ...mark, isError: mark.isError || errors.has(spotOf(mark.rule, mark.place)) })),
    ...ofFiles.filter(({ rule, place }) => !taken.has(spotOf(rule, place))),
    ...leftBehind().map(
      (one): Mark => ({
        place: { file: one.fileName, line: 1, column: 1, endColumn: 1 },
        isError: false,
        lines: [notSaved([one])],
      }),
    ),
  ];
  // Several open files, and several topologies, may be of one project.
  return firstOfEach(all, ({ rule, place, lines }) => `${spotOf(rule, place)} ${lines}`);
}

function liveMark(problem: StartProblem, place: Place, { findings }: RunningProject): Mark {
  const finding = findings.find(({ id }) => problem.findingIds.includes(id));
  return {
    place,
    rule: problem.rule,
    isError: problem.losesData || finding?.severity === 'error',
    lines: [
      ...(finding ? [localize(finding.what)] : []),
      t('At the next start: {0}', problem.what),
      ...problem.byHand.map(localize),
    ],
  };
}

function fileMark(problem: LintProblem, running: readonly RunningProject[]): Mark {
  const { place, rule, severity, what, mayBeFixed, cure } = problem;
  const [refusal] = running.flatMap((one) => one.refusalOf(rule) ?? []);
  const advice = mayBeFixed ? (refusal?.byHand ?? []) : cure;
  return { place, rule, isError: severity === 'error', lines: [what, ...advice].map(localize) };
}

/** Without it, an empty Problems would say that all is well. */
function unreadableMarks({ file, failure, matters }: CheckedProject): Mark[] {
  if (!failure || !matters) return [];
  const place =
    failure instanceof UnreadableFile ? failure.place : { file, line: 1, column: 1, endColumn: 1 };
  return [{ place, isError: false, lines: [t('Redis was not checked. {0}', withCause(failure))] }];
}

/** @param manual the web address of the page that has a section for each rule */
export function diagnosticOf({ place, rule, isError, lines }: Mark, manual: string | undefined): Diagnostic {
  const severity = isError ? DiagnosticSeverity.Error : DiagnosticSeverity.Warning;
  const diagnostic = new Diagnostic(rangeOf(place), lines.join('\n'), severity);
  diagnostic.source = 'Topology Lab';
  if (rule) diagnostic.code = manual ? { value: rule, target: Uri.parse(`${manual}#${rule}`) } : rule;
  return diagnostic;
}
