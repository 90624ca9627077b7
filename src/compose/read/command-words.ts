/** How Compose splits a `command` or an `entrypoint` that is written as one string. No shell takes part in that. */
import { type Char, spanOf, type Traced, type Word, wordOf } from '../../core/startup/traced';

const SPACES = ' \t\r\n';

/** Compose silently drops everything from the first of these that is not quoted. */
const OPERATORS = ';&|<>';

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t' };

/** The words of a command. Compose rejects one with an unclosed quote or a bare parenthesis; this reads on. */
export const splitCommand = (command: Traced): Word[] => split(command).words;

/** What Compose drops from a command; empty if it keeps all. */
export function droppedFrom(command: Traced): Traced {
  const { operator } = split(command);
  return operator ? command.slice(command.indexOf(operator)) : [];
}

function split(command: Traced): { words: Word[]; operator?: Char } {
  const words: Word[] = [];
  /** The characters of the current word, without and with its quotes. */
  let chars: Char[] = [];
  let written: Char[] = [];
  /** What ends the quotation or the substitution that is open. */
  let closer = '';
  let backslash: Char | undefined;
  /** The place of the word's value, in case that is empty. */
  let mark: Char | undefined;
  const endWord = (): void => {
    if (written.length > 0) words.push(wordOf(chars.length > 0 || !mark ? chars : [mark], spanOf(written)));
    chars = [];
    written = [];
    mark = undefined;
  };
  for (const one of command) {
    const { char } = one;
    const isQuoted = closer === '"' || closer === "'";
    if (char === '') {
      if (isQuoted) mark = one;
      continue;
    }
    if (closer === '' && !backslash && OPERATORS.includes(char)) {
      const isDescriptor = char === '>' && chars.every((digit) => /\d/.test(digit.char));
      if (!isDescriptor || chars.length === 0) endWord();
      return { words, operator: one };
    }
    if (closer === '' && !backslash && SPACES.includes(char)) {
      endWord();
      continue;
    }
    written.push(one);
    if (backslash) {
      chars.push(...(isQuoted || closer === '' ? [escaped(backslash, one)] : [backslash, one]));
      backslash = undefined;
    } else if (char === '\\' && closer !== "'") backslash = one;
    else if (char === closer) {
      if (!isQuoted) chars.push(one);
      closer = '';
    } else if (closer === '' && (char === '"' || char === "'")) {
      closer = char;
      mark ??= { char: '', spans: one.spans.slice(0, 1).map((span) => ({ ...span, start: span.end })) };
    } else {
      if (closer === '' && char === '`') closer = '`';
      if (closer === '' && char === '(' && chars.at(-1)?.char === '$') closer = ')';
      chars.push(one);
    }
  }
  endWord();
  return { words };
}

function escaped(backslash: Char, next: Char): Char {
  const span = spanOf([backslash, next]);
  return { ...next, char: ESCAPES[next.char] ?? next.char, spans: span ? [span] : [] };
}
