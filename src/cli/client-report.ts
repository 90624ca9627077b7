import { type Command, Option } from 'commander';
import { codeLines, programAdvice } from '../domain/programs/program-advice';
import {
  PROGRAM_COLUMNS,
  type ProgramImpact,
  programRow,
  programsOutcome,
} from '../domain/programs/program-impact';
import type { TopologySnapshot } from '../domain/snapshot';
import type { Shape } from '../domain/spec';
import type { Text } from '../domain/text';
import type { Invocation } from './invocation';
import { say, table } from './output';
import { plainPrograms } from './plain-programs';

export interface ReportOptions {
  /** Whether to wait for the user's programs and report on them. Not by default: one may be waiting for this command. */
  readonly watchClients?: true;
}

export const withClientReport = (command: Command): Command =>
  command
    .option('--watch-clients', 'wait for connected programs to come back, and report what each went through')
    .addOption(new Option('--programs', 'the same as --watch-clients').implies({ watchClients: true }));

/** What an operation runs with, and how its result is printed: with a report on programs if that is wanted. */
export function reporting(
  { out, operation }: Invocation,
  { shape }: TopologySnapshot,
  wanted: ReportOptions,
) {
  let programs: readonly ProgramImpact[] | undefined;
  const onPrograms = (found: readonly ProgramImpact[]) => {
    programs = found;
  };
  return {
    operation: wanted.watchClients ? { ...operation, onPrograms } : operation,
    print: (data: object, lines: readonly Text[]) =>
      out.result({ ...data, programs: programs && plainPrograms(programs, shape) }, [
        ...lines.map(say),
        ...(programs ? programLines(programs, shape) : []),
      ]),
  };
}

export function programLines(programs: readonly ProgramImpact[], shape: Shape): string[] {
  const outcome = say(programsOutcome(programs));
  if (programs.length === 0) return [outcome];
  return ['', ...programTable(programs), '', outcome, ...adviceLines(programs, shape)];
}

export const programTable = (programs: readonly ProgramImpact[]): string[] =>
  table(
    PROGRAM_COLUMNS.map(say),
    programs.map((one) => programRow(one).map((cell) => (typeof cell === 'string' ? cell : say(cell)))),
  );

export const adviceLines = (programs: readonly ProgramImpact[], shape: Shape): string[] =>
  programAdvice(programs, shape).flatMap((advice) => [
    say(advice.what),
    ...codeLines(advice).map((line) => `    ${line}`),
  ]);
