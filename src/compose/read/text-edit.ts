/** An edit of one position in a file, which leaves the rest of the file as it is. */

import { distinctBy } from '../../core/model/util/collections';
import type { SourceSpan, TracedWord } from '../../core/startup/traced';

export interface TextEdit extends Pick<SourceSpan, 'file' | 'start' | 'end'> {
  readonly newText: string;
}

export type ReadFile = (file: string) => string;

/** Applies edits to one file's content. Edits at the same position keep their order. */
export function applyTextEdits(content: string, edits: readonly TextEdit[]): string {
  const distinctEdits = distinctBy(edits, (edit) => `${edit.start} ${edit.end} ${edit.newText}`);
  let result = '';
  let copiedUpTo = 0;
  for (const { start, end, newText: text } of distinctEdits.sort(
    (a, b) => a.start - b.start || a.end - b.end,
  )) {
    result += content.slice(copiedUpTo, Math.max(start, copiedUpTo)) + text;
    copiedUpTo = Math.max(end, copiedUpTo);
  }
  return result + content.slice(copiedUpTo);
}

export const lineBreakOf = (content: string): string => (content.includes('\r\n') ? '\r\n' : '\n');

export const lineStartOffset = (content: string, offset: number): number =>
  offset === 0 ? 0 : content.lastIndexOf('\n', offset - 1) + 1;

/** The end of the line at a position, before its line break. */
export const lineEndOffset = (content: string, offset: number): number =>
  offset + content.slice(offset).search(/\r?\n|$/);

export const indentAt = (content: string, offset: number): string =>
  /^[ \t]*/.exec(content.slice(lineStartOffset(content, offset)))?.[0] ?? '';

export const emptySpanAfter = (span: SourceSpan): SourceSpan => ({ ...span, start: span.end });

/** From the first word to the last, with their quotes. */
export function spanOfWords(words: readonly TracedWord[]): SourceSpan | undefined {
  const first = words[0]?.spanWithQuotes;
  const last = words.at(-1)?.spanWithQuotes;
  return first && last && { ...first, end: last.end };
}

/**
 * Matches text that YAML would read as something else, or at which it would end a value, unless the value has quotes.
 */
const YAML_SPECIAL_PATTERN = /: | #|:$|^[-?!&*|>'"%@`#{[]|^(?:|y|n|yes|no|on|off|true|false|null|~)$/i;

/** Replaces text, and escapes or quotes the new text as the YAML value around it needs. */
export function editsToReplaceText(span: SourceSpan, text: string, readFile: ReadFile): TextEdit[] {
  const { file, start, end, scalar } = span;
  const edit = (replacement: string): TextEdit[] => [{ file, start, end, newText: replacement }];
  if (!scalar || scalar.style === 'block') return edit(text);
  if (scalar.style === 'double') return edit(text.replace(/["\\]/g, '\\$&'));
  if (scalar.style === 'single') return edit(text.replaceAll("'", "''"));
  const content = readFile(file);
  const newScalar = content.slice(scalar.start, start) + text + content.slice(end, scalar.end);
  const needsQuotes =
    YAML_SPECIAL_PATTERN.test(newScalar.replace(/^-+(?=\w)/, '')) ||
    (scalar.isInFlow && /[,[\]{}]/.test(text));
  return needsQuotes ? [{ file, ...scalar, newText: `'${newScalar.replaceAll("'", "''")}'` }] : edit(text);
}

/** Whether a span has its lines to itself. */
export function isSpanAloneOnLines({ file, start, end }: SourceSpan, readFile: ReadFile): boolean {
  const content = readFile(file);
  return (
    `${content.slice(lineStartOffset(content, start), start)}${content.slice(end, lineEndOffset(content, end))}`.trim() ===
    ''
  );
}

export function editToRemoveLines({ file, start, end }: SourceSpan, readFile: ReadFile): TextEdit {
  const content = readFile(file);
  const lineBreakIndex = content.indexOf('\n', end);
  return {
    file,
    start: lineStartOffset(content, start),
    end: lineBreakIndex < 0 ? content.length : lineBreakIndex + 1,
    newText: '',
  };
}

export function editToAddLinesAfter(
  { file, end }: SourceSpan,
  lines: readonly string[],
  readFile: ReadFile,
): TextEdit {
  const content = readFile(file);
  const offset = lineEndOffset(content, end);
  return {
    file,
    start: offset,
    end: offset,
    newText: lines.map((line) => lineBreakOf(content) + line).join(''),
  };
}
