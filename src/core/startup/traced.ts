/**
 * Text that remembers where each of its characters is written. A setting may pass through YAML, a variable and a shell
 * before the server reads it, and can be shown and edited in the user's own file only if its place survives all of them.
 */

import type { FilePosition } from '../model/file-location';

export interface OffsetRange {
  readonly start: number;
  readonly end: number;
}

/** A YAML scalar, with its quotes. */
export interface YamlScalarRange extends OffsetRange {
  readonly style: 'plain' | 'single' | 'double' | 'block';
  /** Inside brackets or braces, a plain scalar ends at any of them, and at a comma. */
  readonly isInFlow: boolean;
}

export interface SourceSpan extends OffsetRange {
  readonly file: string;
  readonly scalar?: YamlScalarRange | undefined;
}

export interface TracedChar {
  /** Empty if it only marks the place of an empty value. */
  readonly char: string;
  /** Where it is written. For a variable's value: the reference, and then each definition that it has come through. */
  readonly spans: readonly SourceSpan[];
  /** The name of that variable. */
  readonly variable?: string | undefined;
  /** The name of a variable that no file defines, so that the user's shell may. */
  readonly unsetVariableName?: string | undefined;
  /** Set if it stands for text that only a running script knows. */
  readonly isUnknown?: boolean;
  /** Set if that text may be more than one value: further arguments, or further lines. */
  readonly mayBeSeveralValues?: boolean;
  /** For a line break that a script prints: the command or argument that can be repeated to print another line. */
  readonly printedBy?: { readonly span: SourceSpan; readonly isCommand: boolean } | undefined;
}

export type TracedText = readonly TracedChar[];

export interface TracedWord {
  readonly value: string;
  readonly chars: TracedText;
  /** With its quotes; undefined if it is written in none of the user's files. */
  readonly spanWithQuotes: SourceSpan | undefined;
  readonly isYamlListItem?: boolean;
}

export const tracedTextToString = (chars: TracedText): string => chars.map(({ char }) => char).join('');

export const toUntracedText = (text: string): TracedText =>
  text.split('').map((char) => ({ char, spans: [] }));

export const traceFileContent = (file: string, content: string, from = 0): TracedText =>
  content.split('').map((char, i) => ({ char, spans: [{ file, start: from + i, end: from + i + 1 }] }));

export const toTracedWord = (chars: TracedText, outer = sourceSpanOf(chars)): TracedWord => ({
  value: tracedTextToString(chars),
  chars,
  spanWithQuotes: outer,
});

export const toUntracedWord = (value: string): TracedWord => toTracedWord(toUntracedText(value));

/** From the first to the last character. @param depth how many variables to follow */
export function sourceSpanOf(chars: TracedText, depth = 0): SourceSpan | undefined {
  const first = chars[0]?.spans[depth];
  const last = chars.at(-1)?.spans[depth];
  return first && last && first.file === last.file && first.start <= last.end
    ? { ...first, end: last.end }
    : undefined;
}

/** Where some text can be changed as a whole: where it is used, and then in the definitions of its variable. */
export function editableSpansOf(chars: TracedText): SourceSpan[] {
  const spans: SourceSpan[] = [];
  for (let depth = 0; ; depth++) {
    const span = sourceSpanOf(chars, depth);
    if (!span) return spans;
    spans.push(span);
    if (chars.some((char) => char.spans[depth]?.start !== span.start)) return spans;
  }
}

/** The value of a variable, in the place of a reference to it. */
export function traceThroughVariable(
  value: TracedText,
  reference: TracedText,
  variable: string,
  unsetVariableName?: string,
): TracedText {
  const referenceSpan = sourceSpanOf(reference);
  const chars: TracedText = value.length > 0 ? value : [{ char: '', spans: [] }];
  return chars.map((tracedChar) => ({
    ...tracedChar,
    variable,
    unsetVariableName: unsetVariableName ?? tracedChar.unsetVariableName,
    spans: referenceSpan ? [referenceSpan, ...tracedChar.spans] : tracedChar.spans,
  }));
}

/** The character for which an escape sequence stands, in the place of the whole sequence. */
export function unescapedChar(char: string, sequence: TracedText): TracedChar {
  const span = sourceSpanOf(sequence);
  return { ...sequence.at(-1), char, spans: span ? [span] : [] };
}

/** Marks the place of an empty value, right after its opening quote. */
export const emptyValuePlaceholderAfter = (quote: TracedChar | undefined): TracedChar => ({
  char: '',
  spans: (quote?.spans ?? []).slice(0, 1).map((span) => ({ ...span, start: span.end })),
});

/** Each line with its line break. */
export function splitTracedLines(chars: TracedText): TracedText[] {
  const lines: TracedChar[][] = [[]];
  for (const tracedChar of chars) {
    lines.at(-1)?.push(tracedChar);
    if (tracedChar.char === '\n') lines.push([]);
  }
  return lines.filter((line) => line.length > 0);
}

/** Drops the placeholders of empty values, so that the indexes of the characters are those in their string. */
export const withoutEmptyValuePlaceholders = (chars: TracedText): TracedText =>
  chars.filter(({ char }) => char !== '');

/** Caches where the lines of the last file begin. A file may have thousands of problems, each with a position. */
let lineStartCache = { written: '', starts: [0] };

export function filePositionOf({ file, start, end }: SourceSpan, fileText: string): FilePosition {
  // Editors and Compose end a line at a lone carriage return too.
  if (lineStartCache.written !== fileText)
    lineStartCache = {
      written: fileText,
      starts: [0, ...Array.from(fileText.matchAll(/\n|\r(?!\n)/g), ({ index }) => index + 1)],
    };
  const { starts } = lineStartCache;
  let line = 1;
  for (let step = 2 ** Math.floor(Math.log2(starts.length)); step >= 1; step /= 2)
    if ((starts[line - 1 + step] ?? Number.POSITIVE_INFINITY) <= start) line += step;
  const [rest = ''] = fileText.slice(start, end).split(/[\r\n]/, 1);
  const column = start - (starts[line - 1] ?? 0) + 1;
  return { file, line, column, endColumn: column + rest.length };
}
