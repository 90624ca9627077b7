import type { Command, Option } from 'commander';

/**
 * Puts `--` before the program of `run` if it is missing. PowerShell drops it when it calls a script, such as the shim
 * that npm installs, and the program's options would be taken for ours.
 */
export function withProgramSeparator(program: Command, args: readonly string[]): string[] {
  const runCommand = program.commands.find((command) => command.name() === 'run');
  const options = [...program.options, ...(runCommand?.options ?? [])];
  const findOption = (arg: string): Option | undefined =>
    options.find(({ short, long }) => short === arg || long === arg.split('=')[0]);
  const findOperandIndex = (startIndex: number): number => {
    const arg = args[startIndex] ?? '';
    if (!arg.startsWith('-') || arg === '--') return startIndex;
    return findOperandIndex(startIndex + (findOption(arg)?.required && !arg.includes('=') ? 2 : 1));
  };
  const commandIndex = findOperandIndex(0);
  const programIndex = findOperandIndex(commandIndex + 1);
  if (args[commandIndex] !== 'run' || programIndex >= args.length || args[programIndex] === '--')
    return [...args];
  return args.toSpliced(programIndex, 0, '--');
}
