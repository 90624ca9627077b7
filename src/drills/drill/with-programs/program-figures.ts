import { formatCount, formatDuration } from '../../../core/model/format';
import type { DrillResult } from '../../../core/model/observed/drill-report';
import type { ProgramImpact } from '../../../core/model/observed/program-impact';
import { joinTexts, type Text, text } from '../../../core/model/text';
import {
  countRange,
  NOTICED_MS,
  programVerdict,
  wasObserved,
  worstFirst,
} from '../../programs/program-impact';
import { programsOutcome } from '../../programs/programs-outcome';
import { headlineSentences, runProblems } from './program-run';

/** The programs about which a drill says something, the worst first. */
export const judgedPrograms = ({ programs = [] }: Pick<DrillResult, 'programs'>): ProgramImpact[] =>
  programs.filter(wasObserved).sort(worstFirst);

export type Grade = 'passed' | 'failed' | 'unknown';

export const GRADE_WORDS: Readonly<Record<Grade, Text>> = {
  passed: text('Passed'),
  failed: text('Failed'),
  unknown: text('Not proven'),
};

/** Whether the user's programs got through a drill. They only pass if the topology has recovered too. */
export function programsGrade(drill: DrillResult): Grade {
  const verdicts = judgedPrograms(drill).map(programVerdict);
  if (verdicts.includes('failed') || (drill.run && runProblems(drill.run).length > 0)) return 'failed';
  const isOpen =
    verdicts.length === 0 || verdicts.includes('unknown') || drill.trouble || drill.run?.canceled;
  return isOpen ? 'unknown' : 'passed';
}

export const programsHeadline = (drill: Pick<DrillResult, 'programs' | 'run'>): Text =>
  joinTexts(headlineSentences(drill.programs ?? [], drill.run), ' ') ?? programsOutcome([]);

/** The longest interruption of any program, ms. */
export const longestInterruption = (drill: DrillResult): number =>
  Math.max(0, ...judgedPrograms(drill).map(({ silentMs }) => silentMs));

/** If a program had not come back, its interruption is only known to be longer than what was seen. */
export function interruptionFigure(drill: DrillResult): Text {
  const programs = judgedPrograms(drill);
  const longest = longestInterruption(drill);
  if (programs.some(({ outcome }) => outcome === 'gone'))
    return text('more than {0}', formatDuration(longest));
  if (longest > 0) return text('{0}', formatDuration(longest));
  return text(
    'less than {0}',
    formatDuration(Math.max(...programs.map(({ pauseMs = NOTICED_MS }) => pauseMs))),
  );
}

/** The writes that all programs lost together. */
export function lossFigure(drill: DrillResult): Text {
  const programs = judgedPrograms(drill);
  const certain = programs.reduce((sum, { lostWrites = 0 }) => sum + lostWrites, 0);
  const possible = programs.reduce((sum, { possiblyLostWrites = 0 }) => sum + possiblyLostWrites, 0);
  if (programs.every(({ lostWrites }) => lostWrites !== undefined))
    return text('{0}', countRange(certain, possible));
  return certain > 0 ? text('{0} or more', formatCount(certain)) : text('unknown');
}

export function failedRequestsFigure({ run }: DrillResult): Text | undefined {
  const summary = run?.requests?.summary;
  return summary && text('{0} of {1}', formatCount(summary.failed), formatCount(summary.sent));
}
