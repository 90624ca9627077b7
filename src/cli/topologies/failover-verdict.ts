import { markdownText } from '../../core/document';
import type { ProgramRun } from '../../core/model/observed/drill-report';
import type { ProgramsReport } from '../../core/model/observed/program-impact';
import { programsDocument } from '../../drills/drill/drill-reports';
import { programsOutcome } from '../../drills/programs/programs-outcome';
import { writeText } from '../core/files';
import type { Invocation } from '../core/invocation';
import { say } from '../core/output';
import { adviceLines } from '../drills/client-report';
import { type Expectation, programExpectations } from '../drills/drill-expectations';
import { programReportLines, requestNotes, withVerboseHint } from '../drills/drill-lines';
import { withFailedChecks } from '../drills/drill-verdict';
import { junitXml } from '../drills/junit';
import { plainPrograms } from '../drills/plain-programs';
import type { TimedOptions } from '../drills/verdict-options';
import { isRandomName } from './arguments/topology-fields';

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
