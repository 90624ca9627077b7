import { markdownText } from '../../core/document';
import type { DrillReport, ProgramRun } from '../../core/model/observed/drill-report';
import type { ProgramsReport } from '../../core/model/observed/program-impact';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { compareWithEarlier } from '../../drills/drill/drill';
import { programsDocument } from '../../drills/drill/drill-reports';
import type { DrillTimes } from '../../drills/drill/with-programs/drill-programs';
import { faultMsAfterWatching, USUAL_FAULT_MS } from '../../drills/faults/fault-options';
import { programsOutcome } from '../../drills/programs/programs-outcome';
import { writeText } from '../core/files';
import type { Invocation } from '../core/invocation';
import { say } from '../core/output';
import { isRandomName } from '../topologies/arguments/spec-options';
import { adviceLines, plainDrill, plainPrograms } from './client-report';
import { type Expectation, expectationsOf, junitReport, programExpectations } from './drill-expectations';
import { drillLines, programReportLines, requestNotes, withVerboseHint } from './drill-lines';
import { junitXml } from './junit';
import type { TimedOptions, VerdictOptions } from './verdict-options';

/** A program must not fail for lack of time that its limit allows. ms */
export const faultMsOf = ({ hold, maxProgramOutage = 0, slowJobs = 0 }: VerdictOptions): number =>
  faultMsAfterWatching(hold ?? Math.max(USUAL_FAULT_MS, maxProgramOutage), slowJobs);

/** Tells a drill how much time it has, and whether the verdict depends on programs. Its steps are its phases. */
export const drillOperation = (
  { operation, out, deadlineAt }: Invocation,
  { maxProgramOutage, slowJobs }: VerdictOptions,
): OperationContext & DrillTimes => ({
  ...operation,
  watchMs: slowJobs,
  step(what) {
    out.phase(what);
    operation.step(what);
  },
  deadline: deadlineAt === undefined ? undefined : { at: deadlineAt, maxProgramOutageMs: maxProgramOutage },
});

/** The report does not know the command's limits, so it would read as a success although one of them was exceeded. */
export function withFailedChecks(markdown: string, expectations: readonly Expectation[]): string {
  const failures = expectations.flatMap(({ what, failure, subject = what }) =>
    failure === undefined ? [] : text('The drill failed. {0}', `${subject}: ${failure}.`),
  );
  const lines = markdownText({ heading: '', lead: failures, sections: [] }, say).split('\n').slice(1);
  const [title, ...rest] = markdown.split('\n');
  return failures.length === 0 ? markdown : [title, lines.join('\n').trimEnd(), ...rest].join('\n');
}

/**
 * Prints a drill's result and writes its reports.
 * @param more what else it had to prove
 * @returns whether everything was as expected
 */
export async function giveVerdict(
  { app, out, options: common }: Invocation,
  topology: TopologySnapshot,
  report: DrillReport,
  options: TimedOptions,
  more: readonly Expectation[] = [],
): Promise<boolean> {
  const expectations = [...expectationsOf(report, options), ...more];
  const { report: markdown, ...result } = plainDrill(topology.name, report);
  const compared = options.compare ? compareWithEarlier(app, topology, report) : undefined;
  const comparison = compared && markdownText(compared, say);
  if (options.markdown)
    await writeText(
      options.markdown,
      withFailedChecks(comparison ? `${markdown}\n${comparison}` : markdown, expectations),
    );
  if (options.junit)
    await writeText(options.junit, junitReport(topology.name, report, expectations, options.beganAt));
  out.result(
    {
      ...result,
      settings: report.settings,
      expectations: expectations.map(({ what, failure }) => ({ what, failure })),
      comparison,
      requests: report.run?.requests?.summary,
      ...(report.script && {
        script: report.script,
        health: report.health && say(report.health),
        events: report.events.map(({ afterMs, what }) => ({ afterMs, what: say(what) })),
      }),
    },
    [...(comparison ? [comparison] : []), ...drillLines(report, expectations, common.verbose === true)],
  );
  return expectations.every(({ failure }) => failure === undefined);
}

/**
 * Prints what a planned failover meant for a program, and writes its reports. There are no test clients.
 * @param more what else it had to prove
 * @returns whether everything was as expected
 */
export async function giveFailoverVerdict(
  { out, options: common }: Invocation,
  topology: string,
  report: ProgramsReport & { readonly run: ProgramRun },
  options: TimedOptions & { readonly maxProgramOutage: number },
  more: readonly Expectation[],
): Promise<boolean> {
  const { cause, programs, shape, run } = report;
  const expectations = [...programExpectations(report, options.maxProgramOutage), ...more];
  const outcome = `${say(cause)}. ${say(programsOutcome(programs))}`;
  const verbose = common.verbose === true;
  const notes = requestNotes(run);
  if (options.markdown) {
    const markdown = withFailedChecks(markdownText(programsDocument(topology, report), say), expectations);
    await writeText(options.markdown, [markdown, ...notes.map((note) => `${note}\n`)].join('\n'));
  }
  if (options.junit) {
    const name = `Planned failover of ${isRandomName(topology) ? shape : topology}`;
    const output = [outcome, ...adviceLines(programs, shape)];
    await writeText(options.junit, junitXml({ name, at: options.beganAt, cases: expectations, output }));
  }
  out.result(
    {
      outcome,
      programs: plainPrograms(programs, shape),
      expectations: expectations.map(({ what, failure }) => ({ what, failure })),
      requests: run.requests?.summary,
    },
    programReportLines(
      report,
      [withVerboseHint(verbose ? `${say(cause)}.` : 'A planned failover replaced the master.', verbose)],
      expectations,
      verbose,
    ),
  );
  return expectations.every(({ failure }) => failure === undefined);
}
