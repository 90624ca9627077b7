/** The entries of Problems, from the checks of files and of running projects together. */
import { Diagnostic, DiagnosticSeverity, Range } from 'vscode';
import type { LintProblem } from '../../compose/lint/lint-result';
import { UnreadableFileFailure } from '../../compose/read/limits';
import { describeWithCause } from '../../core/model/failure';
import type { FilePosition } from '../../core/model/file-location';
import type { NextStartProblem } from '../../core/model/observed/next-start';
import { firstOfEach } from '../../core/model/util/collections';
import { fileUriKey } from '../core/compose-documents';
import { localize, t } from '../core/localize';
import { citedManualSection, manualLink } from '../core/manual-links';
import type { CheckedComposeProject } from './checked-project';
import type { RunningComposeProject } from './running-project';
import { unsavedFixedDocuments, unsavedFixMessage } from './save-together';

export const filePositionToRange = ({ line, column, endColumn }: FilePosition): Range =>
  new Range(line - 1, column - 1, line - 1, endColumn - 1);

export interface ProblemMarker {
  readonly place: FilePosition;
  readonly rule?: string;
  readonly isError: boolean;
  readonly lines: readonly string[];
}

/** A key that is the same for a problem, whichever of the two checks has found it. */
export const problemMarkerKey = (rule: string | undefined, { file, line }: FilePosition): string =>
  `${rule} ${line} ${fileUriKey(file)}`;

/**
 * Where both checks have found a problem, the marker of the running project is shown: it also says how the servers are
 * affected.
 */
export function collectProblemMarkers(
  projects: readonly CheckedComposeProject[],
  runningProjects: readonly RunningComposeProject[],
): ProblemMarker[] {
  const runningMarkers = runningProjects.flatMap((runningProject) =>
    runningProject.nextStart.problems.flatMap((problem) =>
      problem.filePositions
        .filter(({ file }) => runningProject.isUpToDateFor(file))
        .map((position) => runningProjectMarker(problem, position, runningProject)),
    ),
  );
  const runningKeys = new Set(runningMarkers.map(({ rule, place }) => problemMarkerKey(rule, place)));
  const lintMarkers = projects.flatMap((project) => {
    const sameProjects = runningProjects.filter((one) => one.isSameProjectAs(project));
    return [
      ...project.problems.map((problem) => lintMarker(problem, sameProjects)),
      ...unreadableProjectMarkers(project),
    ];
  });
  // An error that is certain from the files stays an error, even while the servers happen to work.
  const errorKeys = new Set(
    lintMarkers.filter(({ isError }) => isError).map(({ rule, place }) => problemMarkerKey(rule, place)),
  );
  const markers = [
    ...runningMarkers.map((marker) => ({
      ...marker,
      isError: marker.isError || errorKeys.has(problemMarkerKey(marker.rule, marker.place)),
    })),
    ...lintMarkers.filter(({ rule, place }) => !runningKeys.has(problemMarkerKey(rule, place))),
    ...unsavedFixedDocuments().map(
      (document): ProblemMarker => ({
        place: { file: document.fileName, line: 1, column: 1, endColumn: 1 },
        isError: false,
        lines: [unsavedFixMessage([document])],
      }),
    ),
  ];
  // Several open files, and several topologies, may be of one project.
  return firstOfEach(markers, ({ rule, place, lines }) => `${problemMarkerKey(rule, place)} ${lines}`);
}

function runningProjectMarker(
  problem: NextStartProblem,
  location: FilePosition,
  { findings }: RunningComposeProject,
): ProblemMarker {
  const finding = findings.find(({ id }) => problem.findingIds.includes(id));
  return {
    place: location,
    rule: problem.rule,
    isError: problem.losesData || finding?.severity === 'error',
    lines: [
      ...(finding ? [localize(finding.what)] : []),
      t('At the next start: {0}', problem.what),
      ...problem.manualSteps.map(localize),
    ],
  };
}

function lintMarker(problem: LintProblem, runningProjects: readonly RunningComposeProject[]): ProblemMarker {
  const { position: place, rule, severity, message: what, mayBeFixed, fixInstructions: cure } = problem;
  const [unpatchedProblem] = runningProjects.flatMap((one) => one.findProblemLeftToUser(rule) ?? []);
  const advice = mayBeFixed ? (unpatchedProblem?.manualSteps ?? []) : cure;
  return { place, rule, isError: severity === 'error', lines: [what, ...advice].map(localize) };
}

/** Without this marker, an empty Problems view would suggest that all is well. */
function unreadableProjectMarkers({
  file,
  readFailure: failure,
  hasTopology,
}: CheckedComposeProject): ProblemMarker[] {
  if (!failure || !hasTopology) return [];
  const location =
    failure instanceof UnreadableFileFailure ? failure.position : { file, line: 1, column: 1, endColumn: 1 };
  return [
    { place: location, isError: false, lines: [t('Redis was not checked. {0}', describeWithCause(failure))] },
  ];
}

export function markerToDiagnostic({ place, rule, isError, lines }: ProblemMarker): Diagnostic {
  const severity = isError ? DiagnosticSeverity.Error : DiagnosticSeverity.Warning;
  const diagnostic = new Diagnostic(filePositionToRange(place), lines.join('\n'), severity);
  diagnostic.source = 'Topology Lab';
  if (rule) {
    const section = citedManualSection(diagnostic.message) ?? `lint.md#${rule}`;
    diagnostic.code = { value: rule, target: manualLink(section) };
  }
  return diagnostic;
}
