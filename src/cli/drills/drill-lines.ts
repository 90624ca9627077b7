import type { DrillProgramRun, DrillReport } from '../../core/model/observed/drill-report';
import type { ClientProgramImpact } from '../../core/model/observed/program-impact';
import {
  describeDrillOutcome,
  describeFault,
  describeTestClientsOutcome,
  drillLessons,
  earlyDemotionRemark,
  isDrillAboutPrograms,
} from '../../drills/drill/drill-result';
import { programsHeadline } from '../../drills/drill/with-programs/program-figures';
import { describeRequests } from '../../drills/drill/with-programs/program-run';
import { faultTextsOf } from '../../drills/faults/faults';
import { hasFailedOrUncertainProgram, summarizeProgramImpact } from '../../drills/programs/program-impact';
import {
  briefProgramAdviceLines,
  programAdviceParagraphs,
  programEvidenceLines,
  programVerdictLines,
} from '../core/client-report';
import { programLabel } from '../core/drill-json';
import { renderForCli, STATUS_SYMBOLS } from '../core/output';
import { wrapText } from '../core/wrap-lines';
import { type DrillExpectation, scriptEffectLines } from './drill-expectations';

const expectationLines = ({
  title: what,
  failureMessage: failure,
  failurePrefix = what,
  passMessage: passed = what,
}: DrillExpectation): string[] =>
  failure === undefined
    ? wrapText(passed, `${STATUS_SYMBOLS.ok} `)
    : wrapText(`${failurePrefix}: ${failure}`, `${STATUS_SYMBOLS.error} `);

/** What happened to the requests of `--request`, if there were any. */
export const httpRequestNotes = (run: DrillProgramRun | undefined): string[] =>
  run?.requests ? [renderForCli(describeRequests(run.requests))] : [];

/** The last line of a drill that has failed, with all reasons. It is not wrapped: logs are often cut to their last line. */
function failureReasonLines(
  report: Pick<DrillReport, 'programs' | 'run'>,
  expectations: readonly DrillExpectation[],
): string[] {
  const reasons = expectations.flatMap(
    ({ title: what, failureMessage: failure, failurePrefix, isFailureInHeadline }) => {
      if (failure === undefined) return [];
      if (isFailureInHeadline) return renderForCli(programsHeadline(report));
      return `${failurePrefix ?? `The limit “${what}” was not met`}: ${failure.replace(/\.$/, '')}.`;
    },
  );
  return reasons.length === 0 ? [] : ['', ['The drill failed.', ...new Set(reasons)].join(' ')];
}

/** For programs that do not affect the exit code, and so have no check that says what happened to them. */
const affectedProgramLines = (programs: readonly ClientProgramImpact[]): string[] =>
  programs
    .filter((one) => hasFailedOrUncertainProgram([one]))
    .flatMap((one) =>
      wrapText(
        `${programLabel(one)}: ${renderForCli(summarizeProgramImpact(one))}`,
        `${STATUS_SYMBOLS.warning} `,
      ),
    );

const SLOW_JOBS_HINT = 'To judge a job that runs seldom, give its interval, as in --slow-jobs 1m.';

/**
 * Reports on the user's programs: the checks, the cause and the fix, and last the verdict, on one line.
 * @param notes what was done, and what limits the result
 * @param isVerbose whether to add the evidence, and the checks and advice that are details
 */
export function programReportLines(
  report: Pick<DrillReport, 'programs' | 'run' | 'shape'>,
  notes: readonly string[],
  expectations: readonly DrillExpectation[],
  isVerbose: boolean,
): string[] {
  const { programs = [], shape, run } = report;
  const reasons = failureReasonLines(report, expectations);
  // Requests that only got the status 429 do not show that the URL works.
  const isRateLimitedPass = ({ failurePrefix, failureMessage: failure }: DrillExpectation): boolean =>
    !failure && failurePrefix === run?.requests?.url && Boolean(run?.requests?.summary.limited);
  const checks = expectations.filter(
    (one) => (isVerbose || one.failureMessage || !one.isDetail) && !isRateLimitedPass(one),
  );
  const hasUnjudgedJobs =
    !run?.requests?.endedLimited &&
    !hasFailedOrUncertainProgram(programs) &&
    programs.some(({ unjudgedWork: unjudgedCommands }) => unjudgedCommands);
  return [
    ...[...notes, ...httpRequestNotes(run)].flatMap((note) => wrapText(note)),
    ...(isVerbose ? ['', ...programEvidenceLines(programs)] : []),
    ...checks.flatMap(expectationLines),
    ...(isVerbose || expectations.some(({ subject: of }) => of === 'program')
      ? []
      : affectedProgramLines(programs)),
    ...(isVerbose ? programAdviceParagraphs : briefProgramAdviceLines)(programs, shape),
    ...(hasUnjudgedJobs ? [SLOW_JOBS_HINT] : []),
    // That programs came back must not be the last word if a check has failed.
    ...(reasons.length > 0 ? reasons : ['', renderForCli(programsHeadline(report))]),
  ];
}

/** The first line of a short report. */
export const withVerboseHint = (eventSentence: string, isVerbose: boolean): string =>
  isVerbose ? eventSentence : `${eventSentence} --verbose shows the evidence.`;

export function drillReportLines(
  report: DrillReport,
  expectations: readonly DrillExpectation[],
  isVerbose: boolean,
): string[] {
  const { programs = [], remarks = [], felt, shape } = report;
  const checks = expectations.map((one) =>
    one.subject === 'test clients' && programs.length > 0
      ? { ...one, title: `${one.title} (test clients only)` }
      : one,
  );
  const scriptEffects = scriptEffectLines(report);
  // Clients notice nothing of these losses, so they need an explanation.
  const advice =
    report.fault === 'none' || report.fault === 'partition' ? drillLessons(report).map(renderForCli) : [];
  if (!isDrillAboutPrograms(report))
    return [
      ...scriptEffects,
      ...programEvidenceLines(programs),
      ...remarks.flatMap((note) => wrapText(renderForCli(note))),
      ...checks.flatMap(expectationLines),
      ...programVerdictLines(describeDrillOutcome(report), programs, shape),
      ...advice.flatMap((note) => wrapText(note)),
      ...failureReasonLines(report, checks),
    ];
  const ignoresProgramsInExitCode = !expectations.some(({ subject: of }) => of === 'program');
  // The nodes of a topology that was created for the drill have random names.
  const omitsMasterName =
    report.run && report.rescue.kind === 'failover' && report.fault !== 'machine' && !isVerbose;
  const faultSentence = omitsMasterName
    ? faultTextsOf(report).describeInPastTense('The master')
    : describeFault(report);
  const earlyDemotionKey = earlyDemotionRemark('').key;
  const notes = [
    withVerboseHint(`${renderForCli(faultSentence)}.`, isVerbose),
    ...(isVerbose || report.script ? [renderForCli(describeTestClientsOutcome(felt))] : []),
    ...advice,
    ...remarks.filter(({ key }) => isVerbose || key !== earlyDemotionKey).map(renderForCli),
    ...(ignoresProgramsInExitCode
      ? ['Your programs only affect the exit code with --max-program-outage.']
      : []),
  ];
  return [...scriptEffects, ...programReportLines(report, notes, checks, isVerbose)];
}
