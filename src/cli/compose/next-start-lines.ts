import {
  describeNextStartObstacle,
  describeUncheckedInNextStart,
  formatProblemLocations,
  patchedFileNames,
} from '../../compose/describe-start';
import type {
  ComposePatch,
  NextStartPrediction,
  NextStartProblem,
} from '../../core/model/observed/next-start';
import { topologyArgsForSuggestion } from '../core/advice';
import { renderForCli, STATUS_SYMBOLS } from '../core/output';
import { wrapIfTerminal } from '../core/wrap-lines';

function problemLines(problem: NextStartProblem): string[] {
  const sign = `  ${problem.losesData ? STATUS_SYMBOLS.error : STATUS_SYMBOLS.warning} `;
  const locations = formatProblemLocations(problem);
  return [
    ...wrapIfTerminal(
      `${renderForCli(problem.what)}${locations && `: ${locations}`} [${problem.rule}]`,
      sign,
    ),
    ...problem.manualSteps.flatMap((edit) => wrapIfTerminal(renderForCli(edit), '      ')),
  ];
}

/**
 * A paragraph on what the next start would do; nothing unless Compose has started the topology.
 * @param isBrief whether to leave out what would go well, if something would not
 */
export function describeNextComposeStart(
  nextStart: NextStartPrediction | undefined,
  isBrief = false,
): string[] {
  if (!nextStart) return [];
  const noteLines = (indent: string): string[] =>
    [describeUncheckedInNextStart(nextStart), describeNextStartObstacle(nextStart)].flatMap((note) =>
      note ? wrapIfTerminal(renderForCli(note), `${indent}${STATUS_SYMBOLS.off} `) : [],
    );
  if (!nextStart.wereFilesRead) return ['', ...noteLines('')];
  const outlook =
    isBrief && nextStart.problems.length > 0 ? (nextStart.neededUpOptions ?? []) : nextStart.outlook;
  return [
    '',
    'After “docker compose down” and “up”:',
    ...outlook.flatMap((one) => wrapIfTerminal(renderForCli(one), '  ')),
    ...nextStart.problems.flatMap(problemLines),
    ...noteLines('  '),
  ];
}

/** Describes the next start only if there is a problem, if that is unknown, or if a plain `up` is not enough. */
export function nextStartWarningLines(nextStart: NextStartPrediction | undefined, isBrief = false): string[] {
  if (!nextStart) return [];
  const { wereFilesRead: isRead, problems, notChecked, neededUpOptions = [] } = nextStart;
  if (isRead && problems.length + notChecked.length + neededUpOptions.length === 0) return [];
  return describeNextComposeStart(
    isBrief ? { ...nextStart, outlook: nextStart.neededUpOptions ?? [] } : nextStart,
  );
}

export const patchHintLines = (nextStart: NextStartPrediction | undefined, topologyName: string): string[] =>
  nextStart?.patch
    ? [
        `  To see the patch for ${patchedFileNames(nextStart.patch)}: redis-topology-lab repair ${topologyArgsForSuggestion(topologyName)}`,
      ]
    : [];

export const patchLines = ({ diff, folder }: ComposePatch): string[] => [
  '',
  `Patch for the files in ${folder}:`,
  diff,
];
