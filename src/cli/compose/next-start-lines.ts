import { fileNames, placesOf, startGaps, startObstacle } from '../../compose/describe-start';
import type { NextStart, Patch, StartProblem } from '../../core/model/observed/next-start';
import { topologyWords } from '../core/advice';
import { SIGNS, say } from '../core/output';
import { sentenceLines } from '../core/wrap-lines';

function problemLines(problem: StartProblem): string[] {
  const sign = `  ${problem.losesData ? SIGNS.error : SIGNS.warning} `;
  const places = placesOf(problem);
  return [
    ...sentenceLines(`${say(problem.what)}${places && `: ${places}`} [${problem.rule}]`, sign),
    ...problem.byHand.flatMap((edit) => sentenceLines(say(edit), '      ')),
  ];
}

/**
 * A paragraph on what the next start would do; nothing unless Compose has started the topology.
 * @param isBrief whether to leave out what would go well, if something would not
 */
export function nextStartLines(next: NextStart | undefined, isBrief = false): string[] {
  if (!next) return [];
  const notes = (indent: string): string[] =>
    [startGaps(next), startObstacle(next)].flatMap((note) =>
      note ? sentenceLines(say(note), `${indent}${SIGNS.off} `) : [],
    );
  if (!next.isRead) return ['', ...notes('')];
  const outlook = isBrief && next.problems.length > 0 ? (next.neededOptions ?? []) : next.outlook;
  return [
    '',
    'After “docker compose down” and “up”:',
    ...outlook.flatMap((one) => sentenceLines(say(one), '  ')),
    ...next.problems.flatMap(problemLines),
    ...notes('  '),
  ];
}

/** Only if there is a problem, if that is unknown, or if a plain `up` is not enough. */
export function startWarningLines(next: NextStart | undefined, isBrief = false): string[] {
  if (!next) return [];
  const { isRead, problems, notChecked, neededOptions = [] } = next;
  if (isRead && problems.length + notChecked.length + neededOptions.length === 0) return [];
  return nextStartLines(isBrief ? { ...next, outlook: next.neededOptions ?? [] } : next);
}

export const patchHint = (next: NextStart | undefined, topology: string): string[] =>
  next?.patch
    ? [
        `  To see the patch for ${fileNames(next.patch)}: redis-topology-lab repair ${topologyWords(topology)}`,
      ]
    : [];

export const patchLines = ({ diff, folder }: Patch): string[] => [
  '',
  `Patch for the files in ${folder}:`,
  diff,
];
