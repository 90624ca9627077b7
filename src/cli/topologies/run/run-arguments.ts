import type { Command, Option } from 'commander';

/**
 * Puts `--` before the program of `run` if it is missing. PowerShell drops it when it calls a script, such as the shim
 * that npm installs, and the program's options would be taken for ours.
 */
export function withProgramSeparator(program: Command, args: readonly string[]): string[] {
  const run = program.commands.find((command) => command.name() === 'run');
  const options = [...program.options, ...(run?.options ?? [])];
  const optionOf = (word: string): Option | undefined =>
    options.find(({ short, long }) => short === word || long === word.split('=')[0]);
  const firstOperand = (from: number): number => {
    const word = args[from] ?? '';
    if (!word.startsWith('-') || word === '--') return from;
    return firstOperand(from + (optionOf(word)?.required && !word.includes('=') ? 2 : 1));
  };
  const name = firstOperand(0);
  const start = firstOperand(name + 1);
  if (args[name] !== 'run' || start >= args.length || args[start] === '--') return [...args];
  return args.toSpliced(start, 0, '--');
}
