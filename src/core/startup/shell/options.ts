/** Reads the options of shells and programs. One that is not listed makes the command unknown. */
import type { TracedWord } from '../traced';
import { isFullyKnownWord } from '../unknown-text';
import type { ShellState } from './state';
import type { ScriptDialect } from './syntax';

export interface ParsedShellOptions {
  readonly state: ShellState;
  readonly operands: readonly TracedWord[];
  /** Whether `--` has ended the options. */
  readonly hasDoubleDash: boolean;
  /** `-c`. */
  readonly hasCommandFlag: boolean;
}

const LETTER_BY_LONG_OPTION: Readonly<Record<string, string>> = {
  errexit: 'e',
  nounset: 'u',
  xtrace: 'x',
  pipefail: 'P',
};

/**
 * The options of `set`, or of a shell that is started: `-e`, `-u`, `-x`, and bash's `-o pipefail`.
 * @returns undefined if there is another one
 */
export function parseShellOptions(
  words: readonly TracedWord[],
  startState: ShellState,
  dialect: ScriptDialect,
  allowsCommandFlag = false,
): ParsedShellOptions | undefined {
  let state = startState;
  let hasCommand = false;
  let index = 0;
  for (; /^[-+]/.test(words[index]?.value ?? ''); index++) {
    const option = words[index]?.value ?? '';
    if (option === '--')
      return { state, operands: words.slice(index + 1), hasDoubleDash: true, hasCommandFlag: hasCommand };
    if (!/^[-+](?:[ceux]+o?|o)$/.test(option)) return undefined;
    const name = option.endsWith('o') ? (words[++index]?.value ?? '') : undefined;
    if (name !== undefined && !Object.hasOwn(LETTER_BY_LONG_OPTION, name)) return undefined;
    const letters = option + (LETTER_BY_LONG_OPTION[name ?? ''] ?? '');
    const isOn = option.startsWith('-');
    // dash exits at `pipefail`, depending on its version.
    if (
      (letters.includes('c') && !(allowsCommandFlag && isOn)) ||
      (letters.includes('P') && dialect !== 'bash')
    )
      return undefined;
    hasCommand ||= letters.includes('c');
    if (letters.includes('e')) state = { ...state, exitsOnError: isOn };
    if (letters.includes('u')) state = { ...state, mayHaveNounset: isOn };
    if (letters.includes('P')) state = { ...state, mayHavePipefail: isOn };
  }
  return { state, operands: words.slice(index), hasDoubleDash: false, hasCommandFlag: hasCommand };
}

export interface ParsedProgramOptions {
  /** The letters that were given. */
  readonly flags: string;
  /** The values of the options that take one, in order. */
  readonly values: readonly TracedWord[];
  readonly operands: readonly TracedWord[];
}

/**
 * The short options of a program. They must precede its operands, since only some programs look for them later.
 * @param flagLetters the letters of the options without a value
 * @returns undefined if there is another option
 */
export function parseProgramOptions(
  words: readonly TracedWord[],
  flagLetters: string,
  valueLetters = '',
): ParsedProgramOptions | undefined {
  const values: TracedWord[] = [];
  let flags = '';
  let index = 0;
  for (let word = words[index]; word?.value.startsWith('-'); word = words[++index]) {
    const letters = word.value.slice(1).split('');
    const end = letters.findIndex((letter) => !flagLetters.includes(letter));
    const last = letters[end] ?? '';
    if (letters.length === 0 || !isFullyKnownWord(word) || (end >= 0 && !valueLetters.includes(last)))
      return undefined;
    flags += letters.slice(0, end < 0 ? undefined : end + 1).join('');
    if (end < 0) continue;
    const chars = word.chars.filter(({ char }) => char !== '').slice(end + 2);
    const value = chars.length > 0 ? { ...word, chars, value: word.value.slice(end + 2) } : words[++index];
    if (!value) return undefined;
    values.push(value);
  }
  const operands = words.slice(index);
  return operands.some(({ value }) => value.startsWith('-')) ? undefined : { flags, values, operands };
}
