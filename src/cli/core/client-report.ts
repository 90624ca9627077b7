import { type Command, Option } from 'commander';
import type { ClientProgramImpact } from '../../core/model/observed/program-impact';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { TopologyShape } from '../../core/model/spec';
import type { Text } from '../../core/model/text';
import {
  adviceCodeLines,
  adviceForPrograms,
  type ProgramAdvice,
} from '../../drills/programs/advice/program-advice';
import { programImpactTable } from '../../drills/programs/program-impact';
import { summarizePrograms } from '../../drills/programs/programs-outcome';
import { toPublicProgramResults } from './drill-json';
import type { CliInvocation } from './invocation';
import { renderForCli } from './output';
import { wrapCode, wrapText } from './wrap-lines';

export interface ClientReportOptions {
  /** Whether to wait for the user's programs and report on them. Not by default: one may be waiting for this command. */
  readonly watchClients?: true;
}

export const withClientReportOptions = (command: Command): Command =>
  command
    .option('--watch-clients', 'wait for connected programs to come back, and report what each went through')
    .addOption(new Option('--programs', 'the same as --watch-clients').implies({ watchClients: true }));

/**
 * Returns the context to run an operation with, and a function that prints its result, with a report on programs if
 * that is wanted.
 */
export function createClientReporter(
  { out, operation }: CliInvocation,
  { shape }: TopologySnapshot,
  options: ClientReportOptions,
) {
  let programs: readonly ClientProgramImpact[] | undefined;
  const onPrograms = (impacts: readonly ClientProgramImpact[]) => {
    programs = impacts;
  };
  return {
    operation: options.watchClients ? { ...operation, onProgramImpacts: onPrograms } : operation,
    print: (data: object, lines: readonly Text[]) =>
      out.printResult({ ...data, programs: programs && toPublicProgramResults(programs, shape) }, [
        ...lines.map(renderForCli),
        ...(programs ? programImpactLines(programs, shape) : []),
      ]),
  };
}

export function programImpactLines(programs: readonly ClientProgramImpact[], shape: TopologyShape): string[] {
  const verdict = programVerdictLines(summarizePrograms(programs), programs, shape);
  return programs.length === 0 ? verdict : ['', ...programEvidenceLines(programs), ...verdict];
}

/** A paragraph for each program: a table of sentences would not fit. */
export function programEvidenceLines(programs: readonly ClientProgramImpact[]): string[] {
  const { head, rows } = programImpactTable(programs);
  const labels = head.slice(1).map(renderForCli);
  const labelWidth = Math.max(0, ...labels.map((label) => label.length));
  return rows.flatMap((row) => {
    const [name = '', ...cells] = row.map((cell) => (typeof cell === 'string' ? cell : renderForCli(cell)));
    const cellLines = cells.flatMap((cell, i) =>
      cell === '' ? [] : wrapText(cell, `  ${labels[i]?.padEnd(labelWidth)}  `),
    );
    return [...wrapText(name), ...cellLines, ''];
  });
}

/** The end of a report, which is all that a terminal may still show: what happened, and the lines to add. */
export const programVerdictLines = (
  headline: Text,
  programs: readonly ClientProgramImpact[],
  shape: TopologyShape,
): string[] => [...wrapText(renderForCli(headline)), ...programAdviceParagraphs(programs, shape)];

/** A paragraph for each piece of advice. */
export const programAdviceParagraphs = (
  programs: readonly ClientProgramImpact[],
  shape: TopologyShape,
): string[] =>
  adviceForPrograms(programs, shape).flatMap((advice) => ['', ...adviceWithCode(advice.message, advice)]);

/** The causes and fixes alone, as one paragraph. */
export function briefProgramAdviceLines(
  programs: readonly ClientProgramImpact[],
  shape: TopologyShape,
): string[] {
  const lines = adviceForPrograms(programs, shape).flatMap((advice) =>
    advice.shortMessage ? adviceWithCode(advice.shortMessage, advice) : [],
  );
  return lines.length > 0 ? ['', ...lines] : [];
}

const adviceWithCode = (message: Text, advice: ProgramAdvice): string[] => [
  ...wrapText(renderForCli(message)),
  ...adviceCodeLines(advice).flatMap(wrapCode),
];

export const unwrappedProgramAdviceLines = (
  programs: readonly ClientProgramImpact[],
  shape: TopologyShape,
): string[] =>
  adviceForPrograms(programs, shape).flatMap((advice) => [
    renderForCli(advice.message),
    ...adviceCodeLines(advice).map((line) => `    ${line}`),
  ]);
