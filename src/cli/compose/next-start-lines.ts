import {
  describeStartGaps,
  describeStartObstacle,
  formatProblemLocations,
  patchedFileNames,
} from '../../compose/describe-start';
import type { ComposePatch, NextStart, StartProblem } from '../../core/model/observed/next-start';
import { topologyArgs } from '../core/advice';
import { renderForCli, STATUS_SYMBOLS } from '../core/output';
import { sentenceLines } from '../core/wrap-lines';

function problemLines(problem: StartProblem): string[] {
  const sign = `  ${problem.losesData ? STATUS_SYMBOLS.error : STATUS_SYMBOLS.warning} `;
  const locations = formatProblemLocations(problem);
  return [
    ...sentenceLines(`${renderForCli(problem.what)}${locations && `: ${locations}`} [${problem.rule}]`, sign),
    ...problem.byHand.flatMap((edit) => sentenceLines(renderForCli(edit), '      ')),
  ];
}

/**
 * A paragraph on what the next start would do; nothing unless Compose has started the topology.
 * @param isBrief whether to leave out what would go well, if something would not
 */
export function describeNextStart(nextStart: NextStart | undefined, isBrief = false): string[] {
  if (!nextStart) return [];
  const noteLines = (indent: string): string[] =>
    [describeStartGaps(nextStart), describeStartObstacle(nextStart)].flatMap((note) =>
      note ? sentenceLines(renderForCli(note), `${indent}${STATUS_SYMBOLS.off} `) : [],
    );
  if (!nextStart.isRead) return ['', ...noteLines('')];
  const outlook =
    isBrief && nextStart.problems.length > 0 ? (nextStart.neededOptions ?? []) : nextStart.outlook;
  return [
    '',
    'After “docker compose down” and “up”:',
    ...outlook.flatMap((one) => sentenceLines(renderForCli(one), '  ')),
    ...nextStart.problems.flatMap(problemLines),
    ...noteLines('  '),
  ];
}

/** Describes the next start only if there is a problem, if that is unknown, or if a plain `up` is not enough. */
export function startWarningLines(nextStart: NextStart | undefined, isBrief = false): string[] {
  if (!nextStart) return [];
  const { isRead, problems, notChecked, neededOptions = [] } = nextStart;
  if (isRead && problems.length + notChecked.length + neededOptions.length === 0) return [];
  return describeNextStart(isBrief ? { ...nextStart, outlook: nextStart.neededOptions ?? [] } : nextStart);
}

export const patchHint = (nextStart: NextStart | undefined, topology: string): string[] =>
  nextStart?.patch
    ? [
        `  To see the patch for ${patchedFileNames(nextStart.patch)}: redis-topology-lab repair ${topologyArgs(topology)}`,
      ]
    : [];

export const patchLines = ({ diff, folder }: ComposePatch): string[] => [
  '',
  `Patch for the files in ${folder}:`,
  diff,
];
