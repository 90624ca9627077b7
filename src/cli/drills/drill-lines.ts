import type { DrillReport, ProgramRun } from '../../core/model/observed/drill-report';
import type { ProgramImpact } from '../../core/model/observed/program-impact';
import {
  drillOutcome,
  earlyDemotionRemark,
  faultDone,
  isAboutPrograms,
  lessons,
  testClientsOutcome,
} from '../../drills/drill/drill-result';
import { describeRequests, programsHeadline } from '../../drills/drill/with-programs/program-figures';
import { faultWords } from '../../drills/faults/faults';
import { hasTrouble, programSummary } from '../../drills/programs/program-impact';
import { SIGNS, say } from '../core/output';
import { wrapText } from '../core/wrap-lines';
import { briefFixLines, evidenceLines, fixLines, programLabel, verdictLines } from './client-report';
import { type Expectation, scriptEffects } from './drill-expectations';

const expectationLines = ({ what, failure, subject = what, passed = what }: Expectation): string[] =>
  failure === undefined
    ? wrapText(passed, `${SIGNS.ok} `)
    : wrapText(`${subject}: ${failure}`, `${SIGNS.error} `);

/** What happened to the requests of `--request`, if there were any. */
export const requestNotes = (run: ProgramRun | undefined): string[] =>
  run?.requests ? [say(describeRequests(run.requests))] : [];

/** The last line of a drill that has failed, with all reasons. It is not wrapped: logs are often cut to their last line. */
function reasonLines(
  report: Pick<DrillReport, 'programs' | 'run'>,
  expectations: readonly Expectation[],
): string[] {
  const reasons = expectations.flatMap(({ what, failure, subject, isInHeadline }) => {
    if (failure === undefined) return [];
    if (isInHeadline) return say(programsHeadline(report));
    return `${subject ?? `The limit “${what}” was not met`}: ${failure.replace(/\.$/, '')}.`;
  });
  return reasons.length === 0 ? [] : ['', ['The drill failed.', ...new Set(reasons)].join(' ')];
}

/** For programs that do not affect the exit code, and so have no check that says what happened to them. */
const troubleLines = (programs: readonly ProgramImpact[]): string[] =>
  programs
    .filter((one) => hasTrouble([one]))
    .flatMap((one) => wrapText(`${programLabel(one)}: ${say(programSummary(one))}`, `${SIGNS.warning} `));

const SLOW_JOBS = 'To judge a job that runs seldom, give its interval, as in --slow-jobs 1m.';

/**
 * What happened to the user's programs: the checks, the cause and the cure, and last the verdict, on one line.
 * @param notes what was done, and what limits the result
 * @param isVerbose whether to add the evidence, and the checks and advice that are details
 */
export function programReportLines(
  report: Pick<DrillReport, 'programs' | 'run' | 'shape'>,
  notes: readonly string[],
  expectations: readonly Expectation[],
  isVerbose: boolean,
): string[] {
  const { programs = [], shape, run } = report;
  const reasons = reasonLines(report, expectations);
  // Requests that only got the status 429 do not show that the URL works.
  const isDoubtful = ({ subject, failure }: Expectation): boolean =>
    !failure && subject === run?.requests?.url && Boolean(run?.requests?.summary.limited);
  const checks = expectations.filter(
    (one) => (isVerbose || one.failure || !one.isDetail) && !isDoubtful(one),
  );
  const skipsJobs =
    !run?.requests?.endedLimited &&
    !hasTrouble(programs) &&
    programs.some(({ unjudgedWork }) => unjudgedWork);
  return [
    ...[...notes, ...requestNotes(run)].flatMap((note) => wrapText(note)),
    ...(isVerbose ? ['', ...evidenceLines(programs)] : []),
    ...checks.flatMap(expectationLines),
    ...(isVerbose || expectations.some(({ of }) => of === 'program') ? [] : troubleLines(programs)),
    ...(isVerbose ? fixLines : briefFixLines)(programs, shape),
    ...(skipsJobs ? [SLOW_JOBS] : []),
    // That programs came back must not be the last word if a check has failed.
    ...(reasons.length > 0 ? reasons : ['', say(programsHeadline(report))]),
  ];
}

/** The first line of a short report. */
export const withVerboseHint = (event: string, isVerbose: boolean): string =>
  isVerbose ? event : `${event} --verbose shows the evidence.`;

export function drillLines(
  report: DrillReport,
  expectations: readonly Expectation[],
  isVerbose: boolean,
): string[] {
  const { programs = [], remarks = [], felt, shape } = report;
  const checks = expectations.map((one) =>
    one.of === 'test clients' && programs.length > 0
      ? { ...one, what: `${one.what} (test clients only)` }
      : one,
  );
  const effects = scriptEffects(report);
  // Clients notice nothing of these losses, so they need an explanation.
  const advice = report.fault === 'none' || report.fault === 'partition' ? lessons(report).map(say) : [];
  if (!isAboutPrograms(report))
    return [
      ...effects,
      ...evidenceLines(programs),
      ...remarks.flatMap((note) => wrapText(say(note))),
      ...checks.flatMap(expectationLines),
      ...verdictLines(drillOutcome(report), programs, shape),
      ...advice.flatMap((note) => wrapText(note)),
      ...reasonLines(report, checks),
    ];
  const isUnjudged = !expectations.some(({ of }) => of === 'program');
  // The nodes of a topology that was created for the drill have random names.
  const isAnyMaster =
    report.run && report.rescue.kind === 'failover' && report.fault !== 'machine' && !isVerbose;
  const done = isAnyMaster ? faultWords(report).done('The master') : faultDone(report);
  const timers = earlyDemotionRemark('').key;
  const notes = [
    withVerboseHint(`${say(done)}.`, isVerbose),
    ...(isVerbose || report.script ? [say(testClientsOutcome(felt))] : []),
    ...advice,
    ...remarks.filter(({ key }) => isVerbose || key !== timers).map(say),
    ...(isUnjudged ? ['Your programs only affect the exit code with --max-program-outage.'] : []),
  ];
  return [...effects, ...programReportLines(report, notes, checks, isVerbose)];
}
