import { formatCount, formatDuration } from '../../../core/model/format';
import type { DrillOutcome } from '../../../core/model/observed/drill-report';
import type { ClientProgramImpact } from '../../../core/model/observed/program-impact';
import { joinTexts, type Text, text } from '../../../core/model/text';
import {
  compareImpactsWorstFirst,
  formatCountRange,
  MIN_NOTICEABLE_OUTAGE_MS,
  programVerdict,
  wasProgramActive,
} from '../../programs/program-impact';
import { summarizePrograms } from '../../programs/programs-outcome';
import { describeProgramRunProblems, programHeadlineSentences } from './program-run';

/** The programs about which a drill says something, the worst first. */
export const judgedPrograms = ({ programs = [] }: Pick<DrillOutcome, 'programs'>): ClientProgramImpact[] =>
  programs.filter(wasProgramActive).sort(compareImpactsWorstFirst);

export type DrillGrade = 'passed' | 'failed' | 'unknown';

export const DRILL_GRADE_LABELS: Readonly<Record<DrillGrade, Text>> = {
  passed: text('Passed'),
  failed: text('Failed'),
  unknown: text('Not proven'),
};

/** Whether the user's programs got through a drill. They only pass if the topology has recovered too. */
export function programsGrade(drill: DrillOutcome): DrillGrade {
  const verdicts = judgedPrograms(drill).map(programVerdict);
  if (verdicts.includes('failed') || (drill.run && describeProgramRunProblems(drill.run).length > 0))
    return 'failed';
  const isUnproven =
    verdicts.length === 0 || verdicts.includes('unknown') || drill.trouble || drill.run?.canceled;
  return isUnproven ? 'unknown' : 'passed';
}

export const programsHeadline = (drill: Pick<DrillOutcome, 'programs' | 'run'>): Text =>
  joinTexts(programHeadlineSentences(drill.programs ?? [], drill.run), ' ') ?? summarizePrograms([]);

/** The longest interruption of any program, ms. */
export const longestInterruptionMs = (drill: DrillOutcome): number =>
  Math.max(0, ...judgedPrograms(drill).map(({ silentMs }) => silentMs));

/** If a program had not come back, its interruption is only known to be longer than what was seen. */
export function describeProgramInterruption(drill: DrillOutcome): Text {
  const programs = judgedPrograms(drill);
  const longestMs = longestInterruptionMs(drill);
  if (programs.some(({ outcome }) => outcome === 'gone'))
    return text('more than {0}', formatDuration(longestMs));
  if (longestMs > 0) return text('{0}', formatDuration(longestMs));
  return text(
    'less than {0}',
    formatDuration(Math.max(...programs.map(({ pauseMs = MIN_NOTICEABLE_OUTAGE_MS }) => pauseMs))),
  );
}

/** The writes that all programs lost together. */
export function describeProgramLostWrites(drill: DrillOutcome): Text {
  const programs = judgedPrograms(drill);
  const certainCount = programs.reduce((sum, { lostWrites = 0 }) => sum + lostWrites, 0);
  const possibleCount = programs.reduce((sum, { possiblyLostWrites = 0 }) => sum + possiblyLostWrites, 0);
  if (programs.every(({ lostWrites }) => lostWrites !== undefined))
    return text('{0}', formatCountRange(certainCount, possibleCount));
  return certainCount > 0 ? text('{0} or more', formatCount(certainCount)) : text('unknown');
}

export function describeFailedRequests({ run }: DrillOutcome): Text | undefined {
  const summary = run?.requests?.summary;
  return summary && text('{0} of {1}', formatCount(summary.failed), formatCount(summary.sent));
}
