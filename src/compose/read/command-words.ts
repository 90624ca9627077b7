/** How Compose splits a `command` or an `entrypoint` that is written as one string. No shell takes part in that. */
import {
  sourceSpanOf,
  type TracedChar,
  type TracedText,
  type TracedWord,
  toTracedWord,
} from '../../core/startup/traced';

const SPACES = ' \t\r\n';

/** Compose silently drops everything from the first of these that is not quoted. */
const OPERATORS = ';&|<>';

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t' };

/** The words of a command. Compose rejects one with an unclosed quote or a bare parenthesis; this reads on. */
export const splitComposeCommand = (command: TracedText): TracedWord[] => splitWords(command).words;

/** The part of a command that Compose drops; empty if it keeps all. */
export function droppedCommandPartOf(command: TracedText): TracedText {
  const { operator } = splitWords(command);
  return operator ? command.slice(command.indexOf(operator)) : [];
}

function splitWords(command: TracedText): { words: TracedWord[]; operator?: TracedChar } {
  const words: TracedWord[] = [];
  /** The characters of the current word, without and with its quotes. */
  let chars: TracedChar[] = [];
  let rawChars: TracedChar[] = [];
  /** The character that ends the open quotation or substitution. */
  let closingChar = '';
  let backslash: TracedChar | undefined;
  /** Marks the position of the word's value, in case that is empty. */
  let emptyValuePosition: TracedChar | undefined;
  const endWord = (): void => {
    if (rawChars.length > 0)
      words.push(
        toTracedWord(
          chars.length > 0 || !emptyValuePosition ? chars : [emptyValuePosition],
          sourceSpanOf(rawChars),
        ),
      );
    chars = [];
    rawChars = [];
    emptyValuePosition = undefined;
  };
  for (const tracedChar of command) {
    const { char } = tracedChar;
    const isQuoted = closingChar === '"' || closingChar === "'";
    if (char === '') {
      if (isQuoted) emptyValuePosition = tracedChar;
      continue;
    }
    if (closingChar === '' && !backslash && OPERATORS.includes(char)) {
      const followsFileDescriptor = char === '>' && chars.every((digit) => /\d/.test(digit.char));
      if (!followsFileDescriptor || chars.length === 0) endWord();
      return { words, operator: tracedChar };
    }
    if (closingChar === '' && !backslash && SPACES.includes(char)) {
      endWord();
      continue;
    }
    rawChars.push(tracedChar);
    if (backslash) {
      chars.push(
        ...(isQuoted || closingChar === '' ? [unescapeChar(backslash, tracedChar)] : [backslash, tracedChar]),
      );
      backslash = undefined;
    } else if (char === '\\' && closingChar !== "'") backslash = tracedChar;
    else if (char === closingChar) {
      if (!isQuoted) chars.push(tracedChar);
      closingChar = '';
    } else if (closingChar === '' && (char === '"' || char === "'")) {
      closingChar = char;
      emptyValuePosition ??= {
        char: '',
        spans: tracedChar.spans.slice(0, 1).map((span) => ({ ...span, start: span.end })),
      };
    } else {
      if (closingChar === '' && char === '`') closingChar = '`';
      if (closingChar === '' && char === '(' && chars.at(-1)?.char === '$') closingChar = ')';
      chars.push(tracedChar);
    }
  }
  endWord();
  return { words };
}

function unescapeChar(backslash: TracedChar, next: TracedChar): TracedChar {
  const span = sourceSpanOf([backslash, next]);
  return { ...next, char: ESCAPES[next.char] ?? next.char, spans: span ? [span] : [] };
}
