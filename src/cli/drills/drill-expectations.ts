import { after } from '../../core/document';
import { exactDuration, formatCount } from '../../core/model/format';
import type { DrillReport, ProgramRun, RequestSummary } from '../../core/model/observed/drill-report';
import type { ProgramImpact } from '../../core/model/observed/program-impact';
import { joinTexts, text } from '../../core/model/text';
import {
  drillOutcome,
  finalHealth,
  longestWait,
  lostWrites,
  scriptFailure,
} from '../../drills/drill/drill-result';
import {
  identityFacts,
  programSummary,
  programTitle,
  programVerdict,
  wasObserved,
} from '../../drills/programs/program-impact';
import { say } from '../core/output';
import { isRandomName } from '../topologies/arguments/spec-options';
import { adviceLines, programLabel } from './client-report';
import { junitXml } from './junit';

export interface Limits {
  /** The longest that the user's programs may be interrupted, ms. If set, they must also survive. */
  readonly maxProgramOutage?: number;
  /** The longest that the test clients may have to wait, ms. */
  readonly maxOutage?: number;
  /** How many of their acknowledged writes may be lost. */
  readonly maxLost?: number;
}

/** What a drill had to prove. */
export interface Expectation {
  readonly what: string;
  readonly of?: 'test clients' | 'program';
  /** How it was instead; undefined if it was as expected. */
  readonly failure?: string | undefined;
  /** What a terminal puts before the failure, if `what` would read as if it had passed. */
  readonly subject?: string;
  /** What a terminal says if it passed, if not `what`. CI systems follow a test by that name, so it has to stay. */
  readonly passed?: string;
  /** Set if a short report only mentions it when it fails. */
  readonly isDetail?: boolean;
  /** Whether the headline about programs tells of the failure. It knows nothing of limits. */
  readonly isInHeadline?: boolean;
}

/** Judges a drill. A topology that does not recover is never as expected. */
export function expectationsOf(
  report: DrillReport,
  { maxOutage, maxLost, maxProgramOutage }: Limits,
): Expectation[] {
  const outage = longestWait(report.felt);
  const { script } = report;
  const scriptEnd = scriptFailure(report);
  const all: Expectation[] = [];
  if (script)
    all.push({ what: `${script.name} succeeds`, subject: script.name, failure: scriptEnd && say(scriptEnd) });
  all.push({
    what: 'The topology recovers',
    subject: 'The topology did not recover',
    isDetail: true,
    failure: report.trouble && say(report.trouble),
  });
  if (maxOutage !== undefined)
    all.push({
      what: `Clients wait for ${exactDuration(maxOutage)} at most`,
      of: 'test clients',
      failure: outage > maxOutage ? `they waited for ${exactDuration(outage)}` : undefined,
    });
  if (maxLost !== undefined)
    all.push({
      what: `At most ${formatCount(maxLost)} acknowledged writes are lost`,
      of: 'test clients',
      failure: lossFailure(lostWrites(report), maxLost),
    });
  if (maxProgramOutage !== undefined) all.push(...programExpectations(report, maxProgramOutage));
  return all;
}

function lossFailure(lost: number | undefined, limit: number): string | undefined {
  if (lost === undefined) return 'it could not be determined how many were lost';
  return lost > limit ? `${formatCount(lost)} were lost` : undefined;
}

/** What is not known to have gone well is not as expected. A connection that was idle proves nothing either way. */
export function programExpectations(
  { programs = [] }: Pick<DrillReport, 'programs'>,
  limitMs: number,
): Expectation[] {
  const judged = programs.filter(wasObserved);
  if (judged.length === 0)
    return [
      {
        what: 'A program of yours survives',
        of: 'program',
        subject: 'Your programs',
        failure: 'none was working with the topology before the fault',
      },
    ];
  return judged.map((program) => ({
    what: survives(program, programs),
    subject: subjectOf(program, programs),
    passed: `${subjectOf(program, programs)} survives`,
    of: 'program',
    failure: programFailure(program, limitMs),
    isInHeadline: programVerdict(program) !== 'survived',
  }));
}

function programFailure(program: ProgramImpact, limitMs: number): string | undefined {
  const { silentMs, pauseMs = 0 } = program;
  if (programVerdict(program) !== 'survived') return say(programSummary(program));
  const limit = (): string => `the limit is ${exactDuration(limitMs)}`;
  if (silentMs > limitMs) return `it was interrupted for ${exactDuration(silentMs)}; ${limit()}`;
  return pauseMs > limitMs
    ? `it sends so seldom that it may have been interrupted for ${exactDuration(pauseMs)}; ${limit()}`
    : undefined;
}

/** What a program that was started for a drill had to prove beside its commands. @param file as it was given */
export function runExpectations(
  file: string,
  { command, exitCode, requests }: ProgramRun,
  limitMs: number,
): Expectation[] {
  const failure = exitCode === undefined ? undefined : `it exited with ${exitCode}`;
  return [
    { what: `${file} keeps running`, subject: command, failure, isInHeadline: true, isDetail: true },
    ...(requests
      ? [
          {
            what: `${requests.url} answers`,
            subject: requests.url,
            isDetail: true,
            failure: requestFailure(requests.summary, limitMs),
            isInHeadline: !requests.summary.recovered || requests.summary.hung === true,
          },
        ]
      : []),
  ];
}

function requestFailure(
  { recovered, lastError, longestOutageMs, hung }: RequestSummary,
  limitMs: number,
): string | undefined {
  if (!recovered) return `requests still fail or are slow in the end${lastError ? ` (${lastError})` : ''}`;
  if (hung) return 'it answered again only after the fault was undone';
  if (longestOutageMs <= limitMs) return undefined;
  return `it was interrupted for ${exactDuration(longestOutageMs)}; the limit is ${exactDuration(limitMs)}`;
}

const survives = (program: ProgramImpact, all: readonly ProgramImpact[]): string =>
  `${distinctLabel(program, all)} survives`;

const subjectOf = (program: ProgramImpact, all: readonly ProgramImpact[]): string =>
  program.command && all.length === 1
    ? say(text('{0}', programTitle(program, all)))
    : distinctLabel(program, all);

/** CI systems merge test cases of the same name. */
function distinctLabel(program: ProgramImpact, all: readonly ProgramImpact[]): string {
  const label = programLabel(program);
  const isAmbiguous = all.some((other) => other !== program && programLabel(other) === label);
  const facts = joinTexts(identityFacts(program), ', ');
  return isAmbiguous && facts ? `${label} (${say(facts)})` : label;
}

/** What the servers did in a drill with a script, and how they are at its end. */
export function scriptEffects(report: DrillReport): string[] {
  if (!report.script) return [];
  const health = finalHealth(report);
  return [
    ...report.events.map(({ afterMs, what }) => `${say(after(afterMs)).padStart(8)}  ${say(what)}`),
    ...(health ? [say(health)] : []),
  ];
}

/**
 * The drill as a test suite, for the test reports of CI systems. Every program has a case. One that was not expected to
 * survive must neither fail the suite nor look as if it had, so it is skipped if it did not.
 * @param at when the drill began, before its fault; ms since 1970
 */
export function junitReport(
  topology: string,
  report: DrillReport,
  expectations: readonly Expectation[],
  at: number = report.at,
): string {
  const { programs = [] } = report;
  const others = programs
    .map((program) => ({
      what: survives(program, programs),
      skipped: programVerdict(program) === 'survived' ? undefined : say(programSummary(program)),
    }))
    .filter(({ what }) => !expectations.some((one) => one.what === what));
  return junitXml({
    // CI systems follow tests by their names.
    name: `Failure drill on ${isRandomName(topology) ? `${report.shape} (${report.fault})` : topology}`,
    at,
    cases: [...expectations, ...others],
    output: [say(drillOutcome(report)), ...scriptEffects(report), ...adviceLines(programs, report.shape)],
  });
}
