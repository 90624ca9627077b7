import { type Command, Option } from 'commander';
import { programAdvice } from '../domain/programs/program-advice';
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
      out.result({ ...data, programs }, [
        ...lines.map(say),
        ...(programs ? programLines(programs, shape) : []),
      ]),
  };
}

export function programLines(programs: readonly ProgramImpact[], shape: Shape): string[] {
  const outcome = say(programsOutcome(programs));
  if (programs.length === 0) return [outcome];
  const rows = programs.map((one) =>
    programRow(one).map((cell) => (typeof cell === 'string' ? cell : say(cell))),
  );
  return [
    '',
    ...table(PROGRAM_COLUMNS.map(say), rows),
    '',
    outcome,
    ...programAdvice(programs, shape).map(say),
  ];
}
