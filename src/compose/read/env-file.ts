/** `.env` files, and those in `env_file`, as Compose parses them. */

import { text } from '../../core/model/text';
import { type TracedChar, type TracedText, traceFileContent } from '../../core/startup/traced';
import { type InterpolationScope, interpolateVariables, type VariableLookup } from './interpolate';
import {
  hasInvisibleChar,
  INVISIBLE_CHARS,
  isInvisibleSpace,
  type StrayInvisibleChar,
  strayCharsIn,
} from './invisible';
import { memoizeByFileContent, UnreadableFileFailure, undefinedOnFailure } from './limits';

interface EnvAssignment {
  readonly name: string;
  /** Undefined for a name alone, which passes a variable on. */
  readonly value: TracedText | undefined;
  readonly isLiteral: boolean;
}

export interface EnvFile {
  readonly path: string;
  readonly content: string;
  /** With `format: raw`, quotes, escapes and `$` mean nothing. */
  readonly isRaw?: boolean;
}

/**
 * Adds the variables of an env file to those of the files before it.
 * @param scope has the variables that the file may refer to, which come before those of any env file
 * @throws UnreadableFileFailure
 */
export function readEnvFile(
  { path, content, isRaw }: EnvFile,
  variables: Map<string, TracedText>,
  scope: InterpolationScope,
): void {
  const { lookUpVariable: outerVariables, readBudget: budget } = scope;
  budget.spend(content.length, { file: path, start: 0, end: 0 });
  const lookUp: VariableLookup = (name) => outerVariables(name) ?? variables.get(name);
  const assignments = isRaw ? rawAssignmentsIn(path, content) : parseEnvFile(path, content).assignments;
  for (const { name, value, isLiteral } of assignments) {
    const resolvedValue =
      value && !isLiteral
        ? interpolateVariables(value, { ...scope, lookUpVariable: lookUp })
        : (value ?? outerVariables(name));
    if (resolvedValue) variables.set(name, resolvedValue);
  }
}

/** An empty value keeps its position, so that it can be edited. */
const orEmptyValuePosition = (chars: TracedText, file: string, offset: number): TracedText =>
  chars.length > 0 ? chars : [{ char: '', spans: [{ file, start: offset, end: offset }] }];

const rawAssignmentsIn = memoizeByFileContent((file, content): EnvAssignment[] => {
  const assignments: EnvAssignment[] = [];
  for (const { 0: rawLine, index } of content.matchAll(/[^\n]+/g)) {
    const line = rawLine.trimStart().replace(/\r$/, '');
    if (line === '' || line.startsWith('#')) continue;
    const [name = ''] = line.split('=', 1);
    const start = index + rawLine.indexOf('=') + 1;
    const value = orEmptyValuePosition(
      traceFileContent(file, line.slice(name.length + 1), start),
      file,
      start,
    );
    assignments.push({ name, value: name === line ? undefined : value, isLiteral: true });
  }
  return assignments;
});

const BLANK_CHARS = String.raw`\t\v\f\r \x85\xa0`;
const BLANKS_PATTERN = new RegExp(`[${BLANK_CHARS}]*`, 'y');
const NAME_PATTERN = new RegExp(
  String.raw`(?:export[\t\f\r ]+)?([\p{L}\p{N}_.[\]${BLANK_CHARS}${INVISIBLE_CHARS}-]*)`,
  'uy',
);
const LEADING_SPACE_PATTERN = new RegExp(String.raw`[\s${INVISIBLE_CHARS}]*`, 'y');

/** The invisible characters in and before the names, for which Compose rejects the file. It is read as it looks. */
export function strayCharsInEnvFile(content: string, file: string): readonly StrayInvisibleChar[] {
  if (!hasInvisibleChar(content)) return [];
  // A file that the project has been read without is raw, or belongs to a service that says why it was not read.
  return undefinedOnFailure(() => parseEnvFile(file, content).strayChars) ?? [];
}

const parseEnvFile = memoizeByFileContent(
  (file, content): { assignments: EnvAssignment[]; strayChars: StrayInvisibleChar[] } => {
    const assignments: EnvAssignment[] = [];
    const strayChars: StrayInvisibleChar[] = [];
    let offset = 0;
    const consume = (pattern: RegExp): RegExpExecArray | null => {
      pattern.lastIndex = offset;
      const match = pattern.exec(content);
      offset += match?.[0].length ?? 0;
      return match;
    };
    const invalidFileError = (start: number, reason: string) =>
      new UnreadableFileFailure(
        text('{0} is not a valid env file', file),
        { file, start, end: start },
        content,
        reason,
      );
    /** Consumes some text, and notes the invisible characters that Compose does not allow in it. */
    const consumeNotingStrayChars = (
      pattern: RegExp,
      isAllowed: (char: string) => boolean,
    ): RegExpExecArray | null => {
      const match = consume(pattern);
      for (const strayChar of strayCharsIn(match?.[0] ?? '', match?.index ?? 0))
        if ((strayChar.start > 0 || content[0] !== '\ufeff') && !isAllowed(content.charAt(strayChar.start)))
          strayChars.push({ ...strayChar, newText: '' });
      return match;
    };
    for (
      consumeNotingStrayChars(LEADING_SPACE_PATTERN, isInvisibleSpace);
      offset < content.length;
      consumeNotingStrayChars(LEADING_SPACE_PATTERN, isInvisibleSpace)
    ) {
      if (consume(/#[^\n]*/y)) continue;
      const start = offset;
      const rawName = consumeNotingStrayChars(NAME_PATTERN, (char) => char === '\u00a0')?.[1] ?? '';
      const name = [...rawName]
        .filter((char) => char === '\u00a0' || !hasInvisibleChar(char))
        .join('')
        .trimEnd();
      const separator = content[offset];
      // Compose ignores a last line such as `FOO` that has neither `=` nor a line break.
      if (separator === undefined) break;
      if (!'=:\n'.includes(separator)) throw invalidFileError(offset, 'a name cannot contain this character');
      if (name.includes(' ')) throw invalidFileError(start, 'a name cannot contain a space');
      offset++;
      if (separator === '\n') {
        assignments.push({ name, value: undefined, isLiteral: true });
        continue;
      }
      consume(BLANKS_PATTERN);
      const quote = consume(/["']/y)?.[0];
      const valueStart = offset;
      let value: TracedText;
      if (quote) {
        while (offset < content.length && content[offset] !== quote)
          offset += content[offset] === '\\' ? 2 : 1;
        if (offset >= content.length) throw invalidFileError(valueStart - 1, 'the quote is not closed');
        value = unescapeValue(file, content.slice(valueStart, offset++), valueStart, quote);
      } else {
        const [beforeComment = ''] = (consume(/[^\n]*/y)?.[0] ?? '').split(' #', 1);
        // Unlike JavaScript, Compose does not take a byte order mark for white space.
        const { length } = beforeComment.replaceAll('\ufeff', '.').trimEnd();
        value = traceFileContent(file, beforeComment.slice(0, length), valueStart);
      }
      assignments.push({
        name,
        value: orEmptyValuePosition(value, file, valueStart),
        isLiteral: quote === "'",
      });
    }
    return { assignments, strayChars };
  },
);

/** `\$` becomes `$$`, which interpolation then turns into a dollar sign. */
const ESCAPES: Readonly<Record<string, string>> = {
  '\\a': '\x07',
  '\\b': '\b',
  '\\f': '\f',
  '\\n': '\n',
  '\\r': '\r',
  '\\t': '\t',
  '\\v': '\v',
  '\\$': '$$',
  '\\"': '"',
  '\\\\': '\\',
};

function unescapeValue(file: string, rawValue: string, valueStart: number, quote: string): TracedText {
  const chars: TracedChar[] = [];
  const tokenPattern = quote === '"' ? /\\0\d{0,3}|\\[abfnrtv$"\\]|[\s\S]/g : /\\['\\]|[\s\S]/g;
  for (const { 0: token, index } of rawValue.matchAll(tokenPattern)) {
    const replacement = quote === '"' ? unescapeInDoubleQuotes(token) : token.replace("\\'", "'");
    const start = valueStart + index;
    if (replacement.length === token.length) chars.push(...traceFileContent(file, replacement, start));
    else
      for (const char of replacement)
        chars.push({ char, spans: [{ file, start, end: start + token.length }] });
  }
  return chars;
}

/** An octal number follows `\0`. If it is invalid, Compose drops that zero and keeps the rest. */
function unescapeInDoubleQuotes(token: string): string {
  if (!token.startsWith('\\0')) return ESCAPES[token] ?? token;
  const digits = token.slice(2);
  return /^[0-3][0-7]{2}$/.test(digits) ? String.fromCharCode(Number.parseInt(digits, 8)) : `\\${digits}`;
}
