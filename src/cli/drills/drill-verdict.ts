import { renderMarkdown } from '../../core/document';
import type { DrillProgramRun, DrillReport } from '../../core/model/observed/drill-report';
import type { ClientImpactReport } from '../../core/model/observed/program-impact';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { compareWithEarlierDrill } from '../../drills/drill/drill';
import { programImpactDocument } from '../../drills/drill/drill-reports';
import type { DrillTimeOptions } from '../../drills/drill/with-programs/drill-programs';
import { DEFAULT_HOLD_LIMIT_MS, holdLimitMsIncludingWatch } from '../../drills/faults/fault-options';
import { summarizePrograms } from '../../drills/programs/programs-outcome';
import { unwrappedProgramAdviceLines } from '../core/client-report';
import { toPublicDrillResult, toPublicProgramResults } from '../core/drill-json';
import { writeTextFile } from '../core/files';
import type { CliInvocation } from '../core/invocation';
import { renderForCli } from '../core/output';
import { isRandomTopologyName } from '../topologies/arguments/spec-options';
import {
  type DrillExpectation,
  drillExpectationsOf,
  drillJunitReport,
  programExpectations,
} from './drill-expectations';
import { drillReportLines, httpRequestNotes, programReportLines, withVerboseHint } from './drill-lines';
import { junitXml } from './junit';
import type { DrillVerdictOptions, DrillVerdictOptionsWithStart } from './verdict-options';

/** The time that programs get to move. A program must not fail for lack of time that its limit allows. */
export const holdLimitMsOf = ({ hold, maxProgramOutage = 0, slowJobs = 0 }: DrillVerdictOptions): number =>
  holdLimitMsIncludingWatch(hold ?? Math.max(DEFAULT_HOLD_LIMIT_MS, maxProgramOutage), slowJobs);

/** Tells a drill how much time it has, and whether the verdict depends on programs. Its steps are its phases. */
export const drillOperationContext = (
  { operation, out, deadlineAt }: CliInvocation,
  { maxProgramOutage, slowJobs }: DrillVerdictOptions,
): OperationContext & DrillTimeOptions => ({
  ...operation,
  watchAfterFailoverMs: slowJobs,
  reportStep(message) {
    out.beginPhase(message);
    operation.reportStep(message);
  },
  deadline: deadlineAt === undefined ? undefined : { at: deadlineAt, maxProgramOutageMs: maxProgramOutage },
});

/** The report does not know the command's limits, so it would read as a success although one of them was exceeded. */
export function withFailedChecks(markdown: string, expectations: readonly DrillExpectation[]): string {
  const failures = expectations.flatMap(({ title: what, failureMessage: failure, failurePrefix = what }) =>
    failure === undefined ? [] : text('The drill failed. {0}', `${failurePrefix}: ${failure}.`),
  );
  const lines = renderMarkdown({ heading: '', introduction: failures, sections: [] }, renderForCli)
    .split('\n')
    .slice(1);
  const [title, ...rest] = markdown.split('\n');
  return failures.length === 0 ? markdown : [title, lines.join('\n').trimEnd(), ...rest].join('\n');
}

/**
 * Prints a drill's result and writes its reports.
 * @param extraExpectations what else the drill had to prove
 * @returns whether everything was as expected
 */
export async function reportDrillVerdict(
  { app, out, options: globalOptions }: CliInvocation,
  topology: TopologySnapshot,
  report: DrillReport,
  options: DrillVerdictOptionsWithStart,
  extraExpectations: readonly DrillExpectation[] = [],
): Promise<boolean> {
  const expectations = [...drillExpectationsOf(report, options), ...extraExpectations];
  const { report: markdown, ...result } = toPublicDrillResult(topology.name, report);
  const comparisonDocument = options.compare ? compareWithEarlierDrill(app, topology, report) : undefined;
  const comparison = comparisonDocument && renderMarkdown(comparisonDocument, renderForCli);
  if (options.markdown)
    await writeTextFile(
      options.markdown,
      withFailedChecks(comparison ? `${markdown}\n${comparison}` : markdown, expectations),
    );
  if (options.junit)
    await writeTextFile(
      options.junit,
      drillJunitReport(topology.name, report, expectations, options.beganAt),
    );
  out.printResult(
    {
      ...result,
      settings: report.settings,
      expectations: expectations.map(({ title: what, failureMessage: failure }) => ({ what, failure })),
      comparison,
      requests: report.run?.requests?.summary,
      ...(report.script && {
        script: report.script,
        health: report.health && renderForCli(report.health),
        events: report.events.map(({ afterMs, what }) => ({ afterMs, what: renderForCli(what) })),
      }),
    },
    [
      ...(comparison ? [comparison] : []),
      ...drillReportLines(report, expectations, globalOptions.verbose === true),
    ],
  );
  return expectations.every(({ failureMessage: failure }) => failure === undefined);
}

/**
 * Prints how a planned failover affected a program, and writes its reports. There are no test clients.
 * @param extraExpectations what else the failover had to prove
 * @returns whether everything was as expected
 */
export async function reportFailoverVerdict(
  { out, options: globalOptions }: CliInvocation,
  topologyName: string,
  report: ClientImpactReport & { readonly run: DrillProgramRun },
  options: DrillVerdictOptionsWithStart & { readonly maxProgramOutage: number },
  extraExpectations: readonly DrillExpectation[],
): Promise<boolean> {
  const { cause, programs, shape, run } = report;
  const expectations = [...programExpectations(report, options.maxProgramOutage), ...extraExpectations];
  const outcome = `${renderForCli(cause)}. ${renderForCli(summarizePrograms(programs))}`;
  const verbose = globalOptions.verbose === true;
  const notes = httpRequestNotes(run);
  if (options.markdown) {
    const markdown = withFailedChecks(
      renderMarkdown(programImpactDocument(topologyName, report), renderForCli),
      expectations,
    );
    await writeTextFile(options.markdown, [markdown, ...notes.map((note) => `${note}\n`)].join('\n'));
  }
  if (options.junit) {
    const name = `Planned failover of ${isRandomTopologyName(topologyName) ? shape : topologyName}`;
    const output = [outcome, ...unwrappedProgramAdviceLines(programs, shape)];
    await writeTextFile(
      options.junit,
      junitXml({ name, startedAt: options.beganAt, cases: expectations, output }),
    );
  }
  out.printResult(
    {
      outcome,
      programs: toPublicProgramResults(programs, shape),
      expectations: expectations.map(({ title: what, failureMessage: failure }) => ({ what, failure })),
      requests: run.requests?.summary,
    },
    programReportLines(
      report,
      [
        withVerboseHint(
          verbose ? `${renderForCli(cause)}.` : 'A planned failover replaced the master.',
          verbose,
        ),
      ],
      expectations,
      verbose,
    ),
  );
  return expectations.every(({ failureMessage: failure }) => failure === undefined);
}
