/** An edit of one position in a file, which leaves the rest of the file as it is. */

import { distinctBy } from '../../core/model/util/collections';
import type { SourceSpan, Word } from '../../core/startup/traced';

export interface TextEdit extends Pick<SourceSpan, 'file' | 'start' | 'end'> {
  readonly text: string;
}

export type ReadFile = (file: string) => string;

/** Applies edits to one file's content. Edits at the same position keep their order. */
export function applyTextEdits(content: string, edits: readonly TextEdit[]): string {
  const distinct = distinctBy(edits, (edit) => `${edit.start} ${edit.end} ${edit.text}`);
  let result = '';
  let copiedUpTo = 0;
  for (const { start, end, text } of distinct.sort((a, b) => a.start - b.start || a.end - b.end)) {
    result += content.slice(copiedUpTo, Math.max(start, copiedUpTo)) + text;
    copiedUpTo = Math.max(end, copiedUpTo);
  }
  return result + content.slice(copiedUpTo);
}

export const lineBreakOf = (content: string): string => (content.includes('\r\n') ? '\r\n' : '\n');

export const lineStart = (content: string, offset: number): number =>
  offset === 0 ? 0 : content.lastIndexOf('\n', offset - 1) + 1;

/** The end of the line at a position, before its line break. */
export const lineEnd = (content: string, offset: number): number =>
  offset + content.slice(offset).search(/\r?\n|$/);

export const indentAt = (content: string, offset: number): string =>
  /^[ \t]*/.exec(content.slice(lineStart(content, offset)))?.[0] ?? '';

export const emptySpanAfter = (span: SourceSpan): SourceSpan => ({ ...span, start: span.end });

/** From the first word to the last, with their quotes. */
export function spanOfWords(words: readonly Word[]): SourceSpan | undefined {
  const first = words[0]?.outerSpan;
  const last = words.at(-1)?.outerSpan;
  return first && last && { ...first, end: last.end };
}

/**
 * Matches text that YAML would read as something else, or at which it would end a value, unless the value has quotes.
 */
const YAML_SPECIAL_PATTERN = /: | #|:$|^[-?!&*|>'"%@`#{[]|^(?:|y|n|yes|no|on|off|true|false|null|~)$/i;

/** Replaces text, and escapes or quotes the new text as the YAML value around it needs. */
export function replaceText(span: SourceSpan, text: string, read: ReadFile): TextEdit[] {
  const { file, start, end, scalar } = span;
  const edit = (replacement: string): TextEdit[] => [{ file, start, end, text: replacement }];
  if (!scalar || scalar.style === 'block') return edit(text);
  if (scalar.style === 'double') return edit(text.replace(/["\\]/g, '\\$&'));
  if (scalar.style === 'single') return edit(text.replaceAll("'", "''"));
  const content = read(file);
  const newScalar = content.slice(scalar.start, start) + text + content.slice(end, scalar.end);
  const needsQuotes =
    YAML_SPECIAL_PATTERN.test(newScalar.replace(/^-+(?=\w)/, '')) ||
    (scalar.isInFlow && /[,[\]{}]/.test(text));
  return needsQuotes ? [{ file, ...scalar, text: `'${newScalar.replaceAll("'", "''")}'` }] : edit(text);
}

/** Whether a span has its lines to itself. */
export function standsAlone({ file, start, end }: SourceSpan, read: ReadFile): boolean {
  const content = read(file);
  return (
    `${content.slice(lineStart(content, start), start)}${content.slice(end, lineEnd(content, end))}`.trim() ===
    ''
  );
}

export function removeLines({ file, start, end }: SourceSpan, read: ReadFile): TextEdit {
  const content = read(file);
  const lineBreakIndex = content.indexOf('\n', end);
  return {
    file,
    start: lineStart(content, start),
    end: lineBreakIndex < 0 ? content.length : lineBreakIndex + 1,
    text: '',
  };
}

export function addLines({ file, end }: SourceSpan, lines: readonly string[], read: ReadFile): TextEdit {
  const content = read(file);
  const offset = lineEnd(content, end);
  return {
    file,
    start: offset,
    end: offset,
    text: lines.map((line) => lineBreakOf(content) + line).join(''),
  };
}
