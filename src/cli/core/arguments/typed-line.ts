/** The command as the user typed it, from which errors build a line that works. */
import type { Command, Option } from 'commander';
import { wordsOfCommand } from '../options';

/** An option with its value, or an operand, which has only a value. */
export interface Part {
  readonly flag?: string;
  /** Undefined if the command has no such option. */
  readonly option?: Option | undefined;
  readonly value?: string | undefined;
}

export const isOperand = ({ flag }: Part): boolean => flag === undefined;

/** The words after a command's name, without the options that every command has. */
export const typedWords = (command: Command): string[] => command.parent?.args.slice(1) ?? [];

export const optionsOf = (command: Command): Option[] => [
  ...command.options,
  ...(command.parent ? optionsOf(command.parent) : []),
];

export function partsOf(command: Command, words: readonly string[] = typedWords(command)): Part[] {
  const [word, ...rest] = words;
  if (word === undefined) return [];
  if (word === '--') return [{ flag: word }, ...rest.map((value) => ({ value }))];
  if (!/^-./.test(word)) return [{ value: word }, ...partsOf(command, rest)];
  const [, flag = word, attached] = /^(--[^=]+)=(.*)$/s.exec(word) ?? /^(-\w)(.+)$/s.exec(word) ?? [];
  const option = optionsOf(command).find(({ short, long }) => short === flag || long === flag);
  if (!option?.required)
    return [{ flag: word, option: attached ? undefined : option }, ...partsOf(command, rest)];
  return [{ flag, option, value: attached ?? rest.shift() }, ...partsOf(command, rest)];
}

/** What the user agreed to was another command. */
const CONSENT: readonly (string | undefined)[] = ['--yes', '--accept-loss'];

/** The arguments of an example. */
export const lineOf = (command: Command, parts: readonly Part[]): string[] => [
  ...wordsOfCommand(command),
  ...parts
    .filter(({ option }) => !CONSENT.includes(option?.long))
    .flatMap(({ flag, value }) => [flag ?? [], value ?? []].flat()),
];
