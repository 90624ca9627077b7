import { quoteConfigString, splitConfigWords } from '../../core/model/quoting';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';

/** A command, and where it was typed. */
export interface EnteredCommand {
  readonly args: readonly string[];
  readonly node: NodeSnapshot;
  readonly topology: TopologySnapshot;
}

/** Splits a line as redis-cli does, keeping bytes that are not text; undefined if its quotes do not match. */
export function splitCommandLine(line: string): Uint8Array[] | undefined {
  const args: Uint8Array[] = [];
  for (const { pieces, isMalformed } of splitConfigWords(line.trim())) {
    if (isMalformed) return undefined;
    const bytes = pieces.flatMap(({ value }) => [
      ...(typeof value === 'string' ? new TextEncoder().encode(value) : value),
    ]);
    args.push(Uint8Array.from(bytes));
  }
  return args;
}

/** A line that redis-cli splits into these arguments. */
export const joinCommandLine = (args: readonly string[]): string =>
  args.map((word) => (/^[^\s"'\p{Cc}]+$/u.test(word) ? word : quoteConfigString(word))).join(' ');

/** The full names of some subcommands, which are separated by spaces. */
export const fullSubcommandNames = (command: string, names: string): string[] =>
  names.split(' ').map((name) => `${command} ${name}`);
