import type { Command } from 'commander';
import { renderMarkdown } from '../../core/document';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { explainTopology, verifyAndReportTopology } from '../../diagnosis/reports/report';
import { writeTextFile } from '../core/files';
import { createTopologyCommandAction } from '../core/find-topology';
import { type CliInvocation, READ_ONLY_RUN_OPTIONS } from '../core/invocation';
import { addReadOnlyTopologyCommand } from '../core/options';
import { renderForCli } from '../core/output';

interface ReportOptions {
  readonly output?: string;
  readonly write?: boolean;
}

export function addCommands(program: Command): void {
  addReadOnlyTopologyCommand(
    program,
    'explain shop',
    'show how a topology was built: its configuration, and the commands that connect it',
  ).action(createTopologyCommandAction(runExplain, READ_ONLY_RUN_OPTIONS));

  addReadOnlyTopologyCommand(
    program,
    'report shop --output report.md',
    'write up its setup, checks and failovers; the exit code is 1 if a check fails',
  )
    .option('-o, --output <file>', 'a new Markdown file (default: standard output)')
    .option('--write', 'write and delete test keys (default, unless the topology was created elsewhere)')
    .option('--no-write', 'only read')
    .action(createTopologyCommandAction(writeReport));
}

async function runExplain({ app, out, operation }: CliInvocation, { id }: TopologySnapshot): Promise<void> {
  const report = renderMarkdown(await explainTopology(app, id, operation), renderForCli);
  out.printResult({ report }, report.trimEnd());
}

/** @returns whether all checks passed */
async function writeReport(
  { app, out, operation }: CliInvocation,
  topology: TopologySnapshot,
  { output, write = topology.origin === 'created' }: ReportOptions,
): Promise<boolean> {
  const { document, passed } = await verifyAndReportTopology(app, topology, write, operation);
  const report = renderMarkdown(document, renderForCli);
  if (output === undefined) out.printResult({ passed, report }, report.trimEnd());
  else {
    await writeTextFile(output, report, { flag: 'wx' });
    out.printResult(
      { passed, report, file: output },
      `Saved ${output}.${passed ? '' : ' Some checks failed.'}`,
    );
  }
  return passed;
}
