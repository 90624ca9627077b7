import { markdownText } from '../app/reports/document';
import { programsDocument } from '../app/reports/operation-reports';
import { programsOutcome } from '../domain/clients/programs/programs-outcome';
import type { ProgramRun } from '../domain/model/observed/drill-report';
import type { ProgramsReport } from '../domain/model/observed/program-impact';
import { isRandomName } from './arguments/topology-fields';
import { adviceLines } from './drill/client-report';
import { type Expectation, programExpectations } from './drill/drill-expectations';
import { programReportLines, requestNotes, withVerboseHint } from './drill/drill-lines';
import { withFailedChecks } from './drill/drill-verdict';
import type { TimedOptions } from './drill/verdict-options';
import { writeText } from './files';
import { junitXml } from './formats/junit';
import { plainPrograms } from './formats/plain-programs';
import type { Invocation } from './invocation';
import { say } from './output';

/**
 * Prints what a planned failover meant for a program, and writes its reports. There are no test clients.
 * @param more what else it had to prove
 * @returns whether everything was as expected
 */
export async function giveFailoverVerdict(
  { out, options: common }: Invocation,
  topology: string,
  report: ProgramsReport,
  options: TimedOptions & { readonly maxProgramOutage: number },
  more: readonly Expectation[],
  run: ProgramRun,
): Promise<boolean> {
  const { cause, programs, shape } = report;
  const expectations = [...programExpectations(report, options.maxProgramOutage), ...more];
  const outcome = `${say(cause)}. ${say(programsOutcome(programs))}`;
  const verbose = common.verbose === true;
  const notes = requestNotes(run);
  const advice = adviceLines(programs, shape);
  if (options.markdown) {
    const markdown = withFailedChecks(markdownText(programsDocument(topology, report), say), expectations);
    await writeText(options.markdown, [markdown, ...notes.map((note) => `${note}\n`)].join('\n'));
  }
  if (options.junit) {
    const at = options.beganAt;
    const suite = {
      name: `Planned failover of ${isRandomName(topology) ? shape : topology}`,
      at,
      lastedMs: Date.now() - at,
    };
    await writeText(options.junit, junitXml({ ...suite, cases: expectations, output: [outcome, ...advice] }));
  }
  out.result(
    {
      outcome,
      programs: plainPrograms(programs, shape),
      expectations: expectations.map(({ what, failure }) => ({ what, failure })),
      requests: run.requests?.summary,
    },
    programReportLines(
      { ...report, run },
      [withVerboseHint(verbose ? `${say(cause)}.` : 'A planned failover replaced the master.', verbose)],
      expectations,
      verbose,
    ),
  );
  return expectations.every(({ failure }) => failure === undefined);
}
