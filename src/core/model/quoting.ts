/**
 * Quotes values for the languages of generated code and files. Names come from containers, servers and labels, which
 * anyone can write, so no value may ever be interpreted as code.
 */

/** Characters that end a line in some language, or change how the code around them is displayed. */
const INVISIBLE_CHARS = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Java treats `\u000a` as an actual line break, even within a string. */
const LINE_BREAK_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r' };

const escapeInvisible = (char: string): string =>
  // Characters beyond 16 bits include no line breaks, and these languages share no escape for them.
  LINE_BREAK_ESCAPES[char] ??
  (char.length > 1 ? char : `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);

/** A string literal for Java, Go, C# and YAML. */
export const doubleQuoted = (value: string): string =>
  `"${value.replace(/[\\"]/g, '\\$&').replace(INVISIBLE_CHARS, escapeInvisible)}"`;

/** A string literal for JavaScript and Python. */
export const singleQuoted = (value: string): string =>
  `'${value.replace(/[\\']/g, '\\$&').replace(INVISIBLE_CHARS, escapeInvisible)}'`;

export const quoteShellArg = (value: string): string =>
  /^[\w.:@/-]+$/.test(value) ? value : `'${value.replaceAll("'", "'\\''")}'`;

/** A string literal for PowerShell, which takes typographic single quotes for plain ones. */
export const quotePowerShellString = (value: string): string => `'${value.replace(/['‘’‚‛]/g, '$&$&')}'`;

/** Text for a terminal, without the control characters that would let a server write to the clipboard or hide lines. */
export const stripControlChars = (value: string): string => value.replace(/[^\P{Cc}\n\t]/gu, '');

/** A string for a Compose file, which would otherwise substitute variables after a dollar sign. */
export const quoteComposeString = (value: string): string => doubleQuoted(value).replaceAll('$', '$$$$');

/** An argument for a server's configuration file, quoted if necessary; see {@link splitConfigLine}. */
export const quoteConfigArg = (value: string): string =>
  /^[\w.:@/-]+$/.test(value) ? value : quoteConfigString(value);

/** {@link quoteConfigArg}, always quoted. */
export const quoteConfigString = (value: string): string =>
  `"${value.replace(/[\\"]/g, '\\$&').replace(/\p{Cc}/gu, hexEscape)}"`;

/** Control characters beyond ASCII take several bytes and have no meaning to a server, so they are left as they are. */
const hexEscape = (char: string): string =>
  char > '\x7f' ? char : `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`;

/** A part of a word, with its position in the line. */
interface WordPiece {
  readonly start: number;
  readonly end: number;
  /** Bytes if it consists of hex escapes, as CONFIG REWRITE writes all that is beyond ASCII. */
  readonly value: string | Uint8Array;
}

export interface ConfigLineWord {
  readonly start: number;
  readonly end: number;
  readonly pieces: readonly WordPiece[];
  /** A quote is not closed at its end, so a server would refuse the line. The word is then taken as it is written. */
  readonly isMalformed: boolean;
}

/** A quote may open in the middle of a word, but must close at its end. The last group is a word that breaks this rule. */
const WORD =
  /(?=[^ \t-\r])(?:([^ \t\r\n"']*)(?:("(?:[^"\\]|\\.)*"|'(?:\\'|\\(?!')|[^'\\])*')(?![^ \t-\r])|(?![^ \t\r\n]))|([^ \t\r\n]+))/gs;

/** The groups are hex escapes, which single quotes lack, and an escaped character. */
const IN_DOUBLE_QUOTES = /((?:\\x[\da-fA-F]{2})+)|\\(.)|[^\\]+/gsu;
const IN_SINGLE_QUOTES = /(?!)()|\\(')|\\|[^\\]+/g;

export const CONFIG_ESCAPES: Readonly<Record<string, string>> = {
  n: '\n',
  r: '\r',
  t: '\t',
  b: '\b',
  a: '\x07',
};

/** Splits a line as a server and redis-cli do (`sdssplitargs` in their sds.c). */
export function* splitConfigWords(line: string): Generator<ConfigLineWord> {
  for (const { 0: raw, 1: unquotedPrefix = raw, 2: quoted, 3: malformed, index: start } of line.matchAll(
    WORD,
  )) {
    const first = { start, end: start + unquotedPrefix.length, value: unquotedPrefix };
    const pieces = quoted ? [first, ...quotedPieces(quoted, first.end)] : [first];
    yield { start, end: start + raw.length, pieces, isMalformed: malformed !== undefined };
  }
}

/** @param offset the position of the opening quote */
function quotedPieces(quoted: string, offset: number): WordPiece[] {
  const matches = quoted.slice(1, -1).matchAll(quoted.startsWith('"') ? IN_DOUBLE_QUOTES : IN_SINGLE_QUOTES);
  return Array.from(matches, ({ 0: raw, 1: hex, 2: char, index }) => {
    const bytes = hex && Uint8Array.from(hex.split('\\x').slice(1), (digits) => Number.parseInt(digits, 16));
    const start = offset + 1 + index;
    return { start, end: start + raw.length, value: bytes || (char ? (CONFIG_ESCAPES[char] ?? char) : raw) };
  });
}

export const wordPieceText = ({ value }: WordPiece): string =>
  typeof value === 'string' ? value : new TextDecoder().decode(value);

/** The words of a line of a server's configuration file, even if a server would refuse it. */
export const splitConfigLine = (line: string): string[] =>
  Array.from(splitConfigWords(line.trimStart()), ({ pieces }) => pieces.map(wordPieceText).join(''));

export const shellCommandLine = (...args: readonly string[]): string => args.map(quoteShellArg).join(' ');
