/** `.env` files, and those in `env_file`, as Compose parses them. */

import { text } from '../../core/model/text';
import { type Char, type Traced, traceFile } from '../../core/startup/traced';
import { type Interpolation, interpolate, type Lookup } from './interpolate';
import { hasInvisible, INVISIBLE, isInvisibleSpace, type Slip, slipsIn } from './invisible';
import { cachedByContent, readable, UnreadableFile } from './limits';

interface Assignment {
  readonly name: string;
  /** Undefined for a name alone, which passes a variable on. */
  readonly value: Traced | undefined;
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
 * @param scope has the variables that it may refer to, which come before those of any env file
 * @throws UnreadableFile
 */
export function readEnvFile(
  { path, content, isRaw }: EnvFile,
  variables: Map<string, Traced>,
  scope: Interpolation,
): void {
  const { variables: outer, budget } = scope;
  budget.spend(content.length, { file: path, start: 0, end: 0 });
  const lookUp: Lookup = (name) => outer(name) ?? variables.get(name);
  const assignments = isRaw ? rawAssignmentsIn(path, content) : parsed(path, content).assignments;
  for (const { name, value, isLiteral } of assignments) {
    const resolved =
      value && !isLiteral ? interpolate(value, { ...scope, variables: lookUp }) : (value ?? outer(name));
    if (resolved) variables.set(name, resolved);
  }
}

/** An empty value keeps its place, so that it can be edited. */
const orMark = (chars: Traced, file: string, at: number): Traced =>
  chars.length > 0 ? chars : [{ char: '', spans: [{ file, start: at, end: at }] }];

const rawAssignmentsIn = cachedByContent((file, content): Assignment[] => {
  const assignments: Assignment[] = [];
  for (const { 0: whole, index } of content.matchAll(/[^\n]+/g)) {
    const line = whole.trimStart().replace(/\r$/, '');
    if (line === '' || line.startsWith('#')) continue;
    const [name = ''] = line.split('=', 1);
    const start = index + whole.indexOf('=') + 1;
    const value = orMark(traceFile(file, line.slice(name.length + 1), start), file, start);
    assignments.push({ name, value: name === line ? undefined : value, isLiteral: true });
  }
  return assignments;
});

const BLANK = String.raw`\t\v\f\r \x85\xa0`;
const BLANKS = new RegExp(`[${BLANK}]*`, 'y');
const NAME = new RegExp(String.raw`(?:export[\t\f\r ]+)?([\p{L}\p{N}_.[\]${BLANK}${INVISIBLE}-]*)`, 'uy');
const LEAD = new RegExp(String.raw`[\s${INVISIBLE}]*`, 'y');

/** The invisible characters in and before the names, for which Compose rejects the file. It is read as it looks. */
export function envSlips(content: string, file: string): readonly Slip[] {
  if (!hasInvisible(content)) return [];
  // A file that the project has been read without is raw, or belongs to a service that says why it was not read.
  return readable(() => parsed(file, content).slips) ?? [];
}

const parsed = cachedByContent((file, content): { assignments: Assignment[]; slips: Slip[] } => {
  const assignments: Assignment[] = [];
  const slips: Slip[] = [];
  let at = 0;
  const take = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at;
    const match = pattern.exec(content);
    at += match?.[0].length ?? 0;
    return match;
  };
  const invalid = (start: number, reason: string) =>
    new UnreadableFile(
      text('{0} is not a valid env file', file),
      { file, start, end: start },
      content,
      reason,
    );
  /** Takes some text, and notes the invisible characters that Compose does not allow in it. */
  const takeSeen = (pattern: RegExp, isAllowed: (char: string) => boolean): RegExpExecArray | null => {
    const match = take(pattern);
    for (const slip of slipsIn(match?.[0] ?? '', match?.index ?? 0))
      if ((slip.start > 0 || content[0] !== '\ufeff') && !isAllowed(content.charAt(slip.start)))
        slips.push({ ...slip, text: '' });
    return match;
  };
  for (takeSeen(LEAD, isInvisibleSpace); at < content.length; takeSeen(LEAD, isInvisibleSpace)) {
    if (take(/#[^\n]*/y)) continue;
    const start = at;
    const written = takeSeen(NAME, (char) => char === '\u00a0')?.[1] ?? '';
    const name = [...written]
      .filter((char) => char === '\u00a0' || !hasInvisible(char))
      .join('')
      .trimEnd();
    const separator = content[at];
    // Compose ignores a last line such as `FOO` that has neither `=` nor a line break.
    if (separator === undefined) break;
    if (!'=:\n'.includes(separator)) throw invalid(at, 'a name cannot contain this character');
    if (name.includes(' ')) throw invalid(start, 'a name cannot contain a space');
    at++;
    if (separator === '\n') {
      assignments.push({ name, value: undefined, isLiteral: true });
      continue;
    }
    take(BLANKS);
    const quote = take(/["']/y)?.[0];
    const from = at;
    let value: Traced;
    if (quote) {
      while (at < content.length && content[at] !== quote) at += content[at] === '\\' ? 2 : 1;
      if (at >= content.length) throw invalid(from - 1, 'the quote is not closed');
      value = unescaped(file, content.slice(from, at++), from, quote);
    } else {
      const [beforeComment = ''] = (take(/[^\n]*/y)?.[0] ?? '').split(' #', 1);
      // Unlike JavaScript, Compose does not take a byte order mark for white space.
      const { length } = beforeComment.replaceAll('\ufeff', '.').trimEnd();
      value = traceFile(file, beforeComment.slice(0, length), from);
    }
    assignments.push({ name, value: orMark(value, file, from), isLiteral: quote === "'" });
  }
  return { assignments, slips };
});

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

function unescaped(file: string, written: string, from: number, quote: string): Traced {
  const chars: Char[] = [];
  const pieces = quote === '"' ? /\\0\d{0,3}|\\[abfnrtv$"\\]|[\s\S]/g : /\\['\\]|[\s\S]/g;
  for (const { 0: piece, index } of written.matchAll(pieces)) {
    const meaning = quote === '"' ? inDoubleQuotes(piece) : piece.replace("\\'", "'");
    const start = from + index;
    if (meaning.length === piece.length) chars.push(...traceFile(file, meaning, start));
    else
      for (const char of meaning) chars.push({ char, spans: [{ file, start, end: start + piece.length }] });
  }
  return chars;
}

/** An octal number follows `\0`. If it is invalid, Compose drops that zero and keeps the rest. */
function inDoubleQuotes(piece: string): string {
  if (!piece.startsWith('\\0')) return ESCAPES[piece] ?? piece;
  const digits = piece.slice(2);
  return /^[0-3][0-7]{2}$/.test(digits) ? String.fromCharCode(Number.parseInt(digits, 8)) : `\\${digits}`;
}
