/**
 * Text that remembers where each of its characters is written. A setting may pass through YAML, a variable and a shell
 * before the server reads it, and can be shown and edited in the user's own file only if its place survives all of them.
 */

export interface Range {
  readonly start: number;
  readonly end: number;
}

/** A YAML scalar, with its quotes. */
export interface ScalarRange extends Range {
  readonly style: 'plain' | 'single' | 'double' | 'block';
  /** Inside brackets or braces, a plain scalar ends at any of them, and at a comma. */
  readonly isInFlow: boolean;
}

export interface Span extends Range {
  readonly file: string;
  readonly scalar?: ScalarRange | undefined;
}

export interface Char {
  /** Empty if it only marks the place of an empty value. */
  readonly char: string;
  /** Where it is written. For a variable's value: the reference, and then each definition that it has come through. */
  readonly spans: readonly Span[];
  /** The name of that variable. */
  readonly variable?: string | undefined;
  /** The name of a variable that no file defines, so that the user's shell may. */
  readonly unset?: string | undefined;
  /** Set if it stands for text that only a running script knows. */
  readonly isUnknown?: boolean;
  /** Set if that text may be more than one value: further arguments, or further lines. */
  readonly isOpenEnded?: boolean;
  /** For a line break that a script prints: the command or argument that can be repeated to print another line. */
  readonly printedBy?: { readonly span: Span; readonly isCommand: boolean } | undefined;
}

export type Traced = readonly Char[];

export interface Word {
  readonly value: string;
  readonly chars: Traced;
  /** With its quotes; undefined if it is written in none of the user's files. */
  readonly outer: Span | undefined;
  /** Set if it is an item of a YAML list. */
  readonly isItem?: boolean;
}

export const textOf = (chars: Traced): string => chars.map(({ char }) => char).join('');

export const untraced = (text: string): Traced => text.split('').map((char) => ({ char, spans: [] }));

export const traceFile = (file: string, content: string, from = 0): Traced =>
  content.split('').map((char, i) => ({ char, spans: [{ file, start: from + i, end: from + i + 1 }] }));

export const wordOf = (chars: Traced, outer = spanOf(chars)): Word => ({
  value: textOf(chars),
  chars,
  outer,
});

export const plainWord = (value: string): Word => wordOf(untraced(value));

/** From the first to the last character. @param depth how many variables to follow */
export function spanOf(chars: Traced, depth = 0): Span | undefined {
  const first = chars[0]?.spans[depth];
  const last = chars.at(-1)?.spans[depth];
  return first && last && first.file === last.file && first.start <= last.end
    ? { ...first, end: last.end }
    : undefined;
}

/** Where some text can be changed as a whole: where it is used, and then in the definitions of its variable. */
export function spansOf(chars: Traced): Span[] {
  const spans: Span[] = [];
  for (let depth = 0; ; depth++) {
    const span = spanOf(chars, depth);
    if (!span) return spans;
    spans.push(span);
    if (chars.some((one) => one.spans[depth]?.start !== span.start)) return spans;
  }
}

/** The value of a variable, in the place of a reference to it. */
export function substituted(value: Traced, reference: Traced, variable: string, unset?: string): Traced {
  const at = spanOf(reference);
  const chars: Traced = value.length > 0 ? value : [{ char: '', spans: [] }];
  return chars.map((one) => ({
    ...one,
    variable,
    unset: unset ?? one.unset,
    spans: at ? [at, ...one.spans] : one.spans,
  }));
}

/** The character for which an escape sequence stands, in the place of the whole sequence. */
export function standingFor(char: string, sequence: Traced): Char {
  const span = spanOf(sequence);
  return { ...sequence.at(-1), char, spans: span ? [span] : [] };
}

/** Marks the place of an empty value, right after its opening quote. */
export const emptyAfter = (quote: Char | undefined): Char => ({
  char: '',
  spans: (quote?.spans ?? []).slice(0, 1).map((span) => ({ ...span, start: span.end })),
});

/** Each line with its line break. */
export function linesOf(chars: Traced): Traced[] {
  const lines: Char[][] = [[]];
  for (const one of chars) {
    lines.at(-1)?.push(one);
    if (one.char === '\n') lines.push([]);
  }
  return lines.filter((line) => line.length > 0);
}

/** Without the marks of empty values, so that positions in it are those in its text. */
export const withoutEmptyMarks = (chars: Traced): Traced => chars.filter(({ char }) => char !== '');

/** Where the lines of the last file begin. A file may have thousands of problems, each with a place. */
let lastLines = { written: '', starts: [0] };

/** A place as people name it. Lines and columns count from 1. */
export interface Place {
  readonly file: string;
  readonly line: number;
  readonly column: number;
  readonly endColumn: number;
}

export function placeOf({ file, start, end }: Span, written: string): Place {
  // Editors and Compose end a line at a lone carriage return too.
  if (lastLines.written !== written)
    lastLines = {
      written,
      starts: [0, ...Array.from(written.matchAll(/\n|\r(?!\n)/g), ({ index }) => index + 1)],
    };
  const { starts } = lastLines;
  let line = 1;
  for (let step = 2 ** Math.floor(Math.log2(starts.length)); step >= 1; step /= 2)
    if ((starts[line - 1 + step] ?? Number.POSITIVE_INFINITY) <= start) line += step;
  const [rest = ''] = written.slice(start, end).split(/[\r\n]/, 1);
  const column = start - (starts[line - 1] ?? 0) + 1;
  return { file, line, column, endColumn: column + rest.length };
}
