import type { Command } from 'commander';
import { markdownText } from '../../core/document';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { explainTopology, reportTopology } from '../../diagnosis/reports/report';
import { writeText } from '../core/files';
import { onTopology } from '../core/find-topology';
import { type Invocation, READS } from '../core/invocation';
import { readingCommand } from '../core/options';
import { say } from '../core/output';

interface ReportOptions {
  readonly output?: string;
  readonly write?: boolean;
}

export function addCommands(program: Command): void {
  readingCommand(
    program,
    'explain shop',
    'show how a topology was built: its configuration, and the commands that connect it',
  ).action(onTopology(explain, READS));

  readingCommand(
    program,
    'report shop --output report.md',
    'write up its setup, checks and failovers; the exit code is 1 if a check fails',
  )
    .option('-o, --output <file>', 'a new Markdown file (default: standard output)')
    .option('--write', 'write and delete test keys (default, unless the topology was created elsewhere)')
    .option('--no-write', 'only read')
    .action(onTopology(writeReport));
}

async function explain({ app, out, operation }: Invocation, { id }: TopologySnapshot): Promise<void> {
  const report = markdownText(await explainTopology(app, id, operation), say);
  out.result({ report }, report.trimEnd());
}

/** @returns whether all checks passed */
async function writeReport(
  { app, out, operation }: Invocation,
  topology: TopologySnapshot,
  { output, write = topology.origin === 'created' }: ReportOptions,
): Promise<boolean> {
  const { document, passed } = await reportTopology(app, topology, write, operation);
  const report = markdownText(document, say);
  if (output === undefined) out.result({ passed, report }, report.trimEnd());
  else {
    await writeText(output, report, { flag: 'wx' });
    out.result({ passed, report, file: output }, `Saved ${output}.${passed ? '' : ' Some checks failed.'}`);
  }
  return passed;
}
