/** The command as the user typed it, from which errors build a line that works. */
import type { Command, Option } from 'commander';
import { commandPathOf } from '../options';

/** An option with its value, or an operand, which has only a value. */
export interface CommandLinePart {
  readonly flag?: string;
  /** Undefined if the command has no such option. */
  readonly option?: Option | undefined;
  readonly value?: string | undefined;
}

export const isOperand = ({ flag }: CommandLinePart): boolean => flag === undefined;

/** The arguments after a command's name, without the options that every command has. */
export const enteredArgsOf = (command: Command): string[] => command.parent?.args.slice(1) ?? [];

export const optionsWithInherited = (command: Command): Option[] => [
  ...command.options,
  ...(command.parent ? optionsWithInherited(command.parent) : []),
];

export function parseCommandLineParts(
  command: Command,
  args: readonly string[] = enteredArgsOf(command),
): CommandLinePart[] {
  const [arg, ...rest] = args;
  if (arg === undefined) return [];
  if (arg === '--') return [{ flag: arg }, ...rest.map((value) => ({ value }))];
  if (!/^-./.test(arg)) return [{ value: arg }, ...parseCommandLineParts(command, rest)];
  const [, flag = arg, attachedValue] = /^(--[^=]+)=(.*)$/s.exec(arg) ?? /^(-\w)(.+)$/s.exec(arg) ?? [];
  const option = optionsWithInherited(command).find(({ short, long }) => short === flag || long === flag);
  if (!option?.required)
    return [
      { flag: arg, option: attachedValue ? undefined : option },
      ...parseCommandLineParts(command, rest),
    ];
  return [{ flag, option, value: attachedValue ?? rest.shift() }, ...parseCommandLineParts(command, rest)];
}

/** These flags are left out of examples, because the user's consent was for another command. */
const CONSENT_FLAGS: readonly (string | undefined)[] = ['--yes', '--accept-loss'];

/** The arguments of an example. */
export const exampleArgsOf = (command: Command, parts: readonly CommandLinePart[]): string[] => [
  ...commandPathOf(command),
  ...parts
    .filter(({ option }) => !CONSENT_FLAGS.includes(option?.long))
    .flatMap(({ flag, value }) => [flag ?? [], value ?? []].flat()),
];
