/** Reads the options of shells and programs. One that is not listed makes the command unknown. */
import type { Word } from '../traced';
import { isKnown } from '../unknown-text';
import type { State } from './state';
import type { Dialect } from './syntax';

export interface ShellOptions {
  readonly state: State;
  readonly rest: readonly Word[];
  /** Whether `--` has ended them. */
  readonly hasEnd: boolean;
  /** `-c`. */
  readonly hasCommand: boolean;
}

const LONG: Readonly<Record<string, string>> = { errexit: 'e', nounset: 'u', xtrace: 'x', pipefail: 'P' };

/**
 * The options of `set`, or of a shell that is started: `-e`, `-u`, `-x`, and bash's `-o pipefail`.
 * @returns undefined if there is another one
 */
export function withOptions(
  words: readonly Word[],
  start: State,
  dialect: Dialect,
  mayHaveCommand = false,
): ShellOptions | undefined {
  let state = start;
  let hasCommand = false;
  let at = 0;
  for (; /^[-+]/.test(words[at]?.value ?? ''); at++) {
    const option = words[at]?.value ?? '';
    if (option === '--') return { state, rest: words.slice(at + 1), hasEnd: true, hasCommand };
    if (!/^[-+](?:[ceux]+o?|o)$/.test(option)) return undefined;
    const name = option.endsWith('o') ? (words[++at]?.value ?? '') : undefined;
    if (name !== undefined && !Object.hasOwn(LONG, name)) return undefined;
    const letters = option + (LONG[name ?? ''] ?? '');
    const isOn = option.startsWith('-');
    // dash exits at `pipefail`, depending on its version.
    if ((letters.includes('c') && !(mayHaveCommand && isOn)) || (letters.includes('P') && dialect !== 'bash'))
      return undefined;
    hasCommand ||= letters.includes('c');
    if (letters.includes('e')) state = { ...state, exitsOnError: isOn };
    if (letters.includes('u')) state = { ...state, needsVariables: isOn };
    if (letters.includes('P')) state = { ...state, failsInPipes: isOn };
  }
  return { state, rest: words.slice(at), hasEnd: false, hasCommand };
}

export interface Options {
  /** The letters that were given. */
  readonly flags: string;
  /** The values of the options that take one, in order. */
  readonly values: readonly Word[];
  readonly operands: readonly Word[];
}

/**
 * The short options of a program. They must precede its operands, since only some programs look for them later.
 * @param plain the letters of those without a value
 * @returns undefined if there is another one
 */
export function optionsOf(words: readonly Word[], plain: string, valued = ''): Options | undefined {
  const values: Word[] = [];
  let flags = '';
  let at = 0;
  for (let word = words[at]; word?.value.startsWith('-'); word = words[++at]) {
    const letters = word.value.slice(1).split('');
    const end = letters.findIndex((letter) => !plain.includes(letter));
    const last = letters[end] ?? '';
    if (letters.length === 0 || !isKnown(word) || (end >= 0 && !valued.includes(last))) return undefined;
    flags += letters.slice(0, end < 0 ? undefined : end + 1).join('');
    if (end < 0) continue;
    const chars = word.chars.filter(({ char }) => char !== '').slice(end + 2);
    const value = chars.length > 0 ? { ...word, chars, value: word.value.slice(end + 2) } : words[++at];
    if (!value) return undefined;
    values.push(value);
  }
  const operands = words.slice(at);
  return operands.some(({ value }) => value.startsWith('-')) ? undefined : { flags, values, operands };
}
