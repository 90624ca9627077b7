import { formatTimeOffset } from '../../core/document';
import { formatCount, formatExactDuration } from '../../core/model/format';
import type {
  DrillProgramRun,
  DrillReport,
  HttpRequestSummary,
} from '../../core/model/observed/drill-report';
import type { ClientProgramImpact } from '../../core/model/observed/program-impact';
import { joinTexts, text } from '../../core/model/text';
import {
  countLostWrites,
  describeDrillOutcome,
  describeFinalHealth,
  describeScriptFailure,
  longestWaitMs,
} from '../../drills/drill/drill-result';
import {
  describeProgramIdentity,
  programSentenceSubject,
  programVerdict,
  summarizeProgramImpact,
  wasProgramActive,
} from '../../drills/programs/program-impact';
import { unwrappedProgramAdviceLines } from '../core/client-report';
import { programLabel } from '../core/drill-json';
import { renderForCli } from '../core/output';
import { isRandomTopologyName } from '../topologies/arguments/spec-options';
import { junitXml } from './junit';

export interface DrillLimits {
  /** The longest that the user's programs may be interrupted, ms. If set, they must also survive. */
  readonly maxProgramOutage?: number;
  /** The longest that the test clients may have to wait, ms. */
  readonly maxOutage?: number;
  /** How many of their acknowledged writes may be lost. */
  readonly maxLost?: number;
}

/** Something that a drill had to prove. */
export interface DrillExpectation {
  readonly title: string;
  readonly subject?: 'test clients' | 'program';
  /** What happened instead; undefined if the expectation was met. */
  readonly failureMessage?: string | undefined;
  /** The text that a terminal puts before the failure, if `what` would read as if it had passed. */
  readonly failurePrefix?: string;
  /**
   * The text that a terminal shows for a pass, if not `what`. CI systems follow a test by `what`, so that has to stay.
   */
  readonly passMessage?: string;
  /** Set if a short report only mentions it when it fails. */
  readonly isDetail?: boolean;
  /** Whether the headline about programs reports the failure. The headline knows nothing of limits. */
  readonly isFailureInHeadline?: boolean;
}

/** Judges a drill. A topology that does not recover is never as expected. */
export function drillExpectationsOf(
  report: DrillReport,
  { maxOutage, maxLost, maxProgramOutage }: DrillLimits,
): DrillExpectation[] {
  const outageMs = longestWaitMs(report.felt);
  const { script } = report;
  const scriptProblem = describeScriptFailure(report);
  const expectations: DrillExpectation[] = [];
  if (script)
    expectations.push({
      title: `${script.name} succeeds`,
      failurePrefix: script.name,
      failureMessage: scriptProblem && renderForCli(scriptProblem),
    });
  expectations.push({
    title: 'The topology recovers',
    failurePrefix: 'The topology did not recover',
    isDetail: true,
    failureMessage: report.trouble && renderForCli(report.trouble),
  });
  if (maxOutage !== undefined)
    expectations.push({
      title: `Clients wait for ${formatExactDuration(maxOutage)} at most`,
      subject: 'test clients',
      failureMessage: outageMs > maxOutage ? `they waited for ${formatExactDuration(outageMs)}` : undefined,
    });
  if (maxLost !== undefined)
    expectations.push({
      title: `At most ${formatCount(maxLost)} acknowledged writes are lost`,
      subject: 'test clients',
      failureMessage: describeLostWritesFailure(countLostWrites(report), maxLost),
    });
  if (maxProgramOutage !== undefined) expectations.push(...programExpectations(report, maxProgramOutage));
  return expectations;
}

function describeLostWritesFailure(lostCount: number | undefined, limit: number): string | undefined {
  if (lostCount === undefined) return 'it could not be determined how many were lost';
  return lostCount > limit ? `${formatCount(lostCount)} were lost` : undefined;
}

/**
 * A program that is not known to have survived fails its expectation. A connection that was idle proves nothing either
 * way.
 */
export function programExpectations(
  { programs = [] }: Pick<DrillReport, 'programs'>,
  limitMs: number,
): DrillExpectation[] {
  const activePrograms = programs.filter(wasProgramActive);
  if (activePrograms.length === 0)
    return [
      {
        title: 'A program of yours survives',
        subject: 'program',
        failurePrefix: 'Your programs',
        failureMessage: 'none was working with the topology before the fault',
      },
    ];
  return activePrograms.map((program) => ({
    title: survivalCaseName(program, programs),
    failurePrefix: programSubjectOf(program, programs),
    passMessage: `${programSubjectOf(program, programs)} survives`,
    subject: 'program',
    failureMessage: describeProgramFailure(program, limitMs),
    isFailureInHeadline: programVerdict(program) !== 'survived',
  }));
}

function describeProgramFailure(program: ClientProgramImpact, limitMs: number): string | undefined {
  const { silentMs, pauseMs = 0 } = program;
  if (programVerdict(program) !== 'survived') return renderForCli(summarizeProgramImpact(program));
  const describeLimit = (): string => `the limit is ${formatExactDuration(limitMs)}`;
  if (silentMs > limitMs)
    return `it was interrupted for ${formatExactDuration(silentMs)}; ${describeLimit()}`;
  return pauseMs > limitMs
    ? `it sends so seldom that it may have been interrupted for ${formatExactDuration(pauseMs)}; ${describeLimit()}`
    : undefined;
}

/**
 * The expectations of a program that was started for a drill, beside those about its commands.
 * @param file as the user gave it
 */
export function programRunExpectations(
  file: string,
  { command, exitCode, requests }: DrillProgramRun,
  limitMs: number,
): DrillExpectation[] {
  const failure = exitCode === undefined ? undefined : `it exited with ${exitCode}`;
  return [
    {
      title: `${file} keeps running`,
      failurePrefix: command,
      failureMessage: failure,
      isFailureInHeadline: true,
      isDetail: true,
    },
    ...(requests
      ? [
          {
            title: `${requests.url} answers`,
            failurePrefix: requests.url,
            isDetail: true,
            failureMessage: describeRequestFailure(requests.summary, limitMs),
            isFailureInHeadline: !requests.summary.recovered || requests.summary.hung === true,
          },
        ]
      : []),
  ];
}

function describeRequestFailure(
  { recovered, lastError, longestOutageMs, hung }: HttpRequestSummary,
  limitMs: number,
): string | undefined {
  if (!recovered) return `requests still fail or are slow in the end${lastError ? ` (${lastError})` : ''}`;
  if (hung) return 'it answered again only after the fault was undone';
  if (longestOutageMs <= limitMs) return undefined;
  return `it was interrupted for ${formatExactDuration(longestOutageMs)}; the limit is ${formatExactDuration(limitMs)}`;
}

const survivalCaseName = (program: ClientProgramImpact, programs: readonly ClientProgramImpact[]): string =>
  `${distinctLabel(program, programs)} survives`;

const programSubjectOf = (program: ClientProgramImpact, programs: readonly ClientProgramImpact[]): string =>
  program.command && programs.length === 1
    ? renderForCli(text('{0}', programSentenceSubject(program, programs)))
    : distinctLabel(program, programs);

/** CI systems merge test cases of the same name. */
function distinctLabel(program: ClientProgramImpact, programs: readonly ClientProgramImpact[]): string {
  const label = programLabel(program);
  const isAmbiguous = programs.some((other) => other !== program && programLabel(other) === label);
  const identity = joinTexts(describeProgramIdentity(program), ', ');
  return isAmbiguous && identity ? `${label} (${renderForCli(identity)})` : label;
}

/** Lists what the servers did in a drill with a script, and their health at its end. */
export function scriptEffectLines(report: DrillReport): string[] {
  if (!report.script) return [];
  const health = describeFinalHealth(report);
  return [
    ...report.events.map(
      ({ afterMs, what }) => `${renderForCli(formatTimeOffset(afterMs)).padStart(8)}  ${renderForCli(what)}`,
    ),
    ...(health ? [renderForCli(health)] : []),
  ];
}

/**
 * The drill as a test suite, for the test reports of CI systems. Every program has a case. A program that was not
 * expected to survive must neither fail the suite nor look as if it had survived, so its case is skipped if it did not.
 * @param beganAt when the drill began, before its fault; ms since 1970
 */
export function drillJunitReport(
  topologyName: string,
  report: DrillReport,
  expectations: readonly DrillExpectation[],
  beganAt: number = report.at,
): string {
  const { programs = [] } = report;
  const otherCases = programs
    .map((program) => ({
      title: survivalCaseName(program, programs),
      skipReason:
        programVerdict(program) === 'survived' ? undefined : renderForCli(summarizeProgramImpact(program)),
    }))
    .filter(({ title: what }) => !expectations.some((one) => one.title === what));
  return junitXml({
    // CI systems follow tests by their names.
    name: `Failure drill on ${isRandomTopologyName(topologyName) ? `${report.shape} (${report.fault})` : topologyName}`,
    startedAt: beganAt,
    cases: [...expectations, ...otherCases],
    output: [
      renderForCli(describeDrillOutcome(report)),
      ...scriptEffectLines(report),
      ...unwrappedProgramAdviceLines(programs, report.shape),
    ],
  });
}
