import { quoteConfigString } from '../model/quoting';
import type { TracedWord } from './traced';
import { isFullyKnownWord } from './unknown-text';

/** A server's program, and its arguments. */
export type ServerCommand = readonly TracedWord[];

export const isSentinelCommand = (command: ServerCommand): boolean =>
  command[0]?.value.endsWith('sentinel') === true || command.some(({ value }) => value === '--sentinel');

/** The configuration file argument of a server's command, as it is written. */
export const configFileArgOf = ([, first]: ServerCommand): TracedWord | undefined =>
  first?.value.startsWith('-') ? undefined : first;

/** Turns `--name value value` into the line `name value value`. A value that is unknown is left empty. */
export function optionsToConfigLines(args: readonly TracedWord[]): string {
  const lines: string[] = [];
  for (const word of args) {
    if (word.value.startsWith('--')) lines.push(word.value.slice(2));
    else if (lines.length > 0)
      lines.push(`${lines.pop()} ${quoteConfigString(isFullyKnownWord(word) ? word.value : '')}`);
  }
  return lines.join('\n');
}
