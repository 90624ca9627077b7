/** Edits of single places in a file, which leave the rest of it as it is. */

import { distinctBy } from '../../core/model/util/collections';
import type { Span, Word } from '../../core/startup/traced';

export interface TextEdit extends Pick<Span, 'file' | 'start' | 'end'> {
  readonly text: string;
}

export type ReadFile = (file: string) => string;

/** Applies edits to one file's content. Edits at the same position keep their order. */
export function withEdits(content: string, edits: readonly TextEdit[]): string {
  const distinct = distinctBy(edits, (edit) => `${edit.start} ${edit.end} ${edit.text}`);
  let result = '';
  let done = 0;
  for (const { start, end, text } of distinct.sort((a, b) => a.start - b.start || a.end - b.end)) {
    result += content.slice(done, Math.max(start, done)) + text;
    done = Math.max(end, done);
  }
  return result + content.slice(done);
}

export const lineBreakOf = (content: string): string => (content.includes('\r\n') ? '\r\n' : '\n');

export const lineStart = (content: string, at: number): number =>
  at === 0 ? 0 : content.lastIndexOf('\n', at - 1) + 1;

/** The end of the line at a position, before its line break. */
export const lineEnd = (content: string, at: number): number => at + content.slice(at).search(/\r?\n|$/);

export const indentAt = (content: string, at: number): string =>
  /^[ \t]*/.exec(content.slice(lineStart(content, at)))?.[0] ?? '';

export const atEnd = (span: Span): Span => ({ ...span, start: span.end });

/** From the first word to the last, with their quotes. */
export function spanOfWords(words: readonly Word[]): Span | undefined {
  const first = words[0]?.outer;
  const last = words.at(-1)?.outer;
  return first && last && { ...first, end: last.end };
}

/** What YAML would read as something else, or where it would end a value, unless that has quotes. */
const SPECIAL = /: | #|:$|^[-?!&*|>'"%@`#{[]|^(?:|y|n|yes|no|on|off|true|false|null|~)$/i;

/** Replaces text, and escapes or quotes the new text as the YAML value around it needs. */
export function replaceText(span: Span, text: string, read: ReadFile): TextEdit[] {
  const { file, start, end, scalar } = span;
  const edit = (written: string): TextEdit[] => [{ file, start, end, text: written }];
  if (!scalar || scalar.style === 'block') return edit(text);
  if (scalar.style === 'double') return edit(text.replace(/["\\]/g, '\\$&'));
  if (scalar.style === 'single') return edit(text.replaceAll("'", "''"));
  const content = read(file);
  const whole = content.slice(scalar.start, start) + text + content.slice(end, scalar.end);
  const needsQuotes =
    SPECIAL.test(whole.replace(/^-+(?=\w)/, '')) || (scalar.isInFlow && /[,[\]{}]/.test(text));
  return needsQuotes ? [{ file, ...scalar, text: `'${whole.replaceAll("'", "''")}'` }] : edit(text);
}

/** Whether a span has its lines to itself. */
export function standsAlone({ file, start, end }: Span, read: ReadFile): boolean {
  const content = read(file);
  return (
    `${content.slice(lineStart(content, start), start)}${content.slice(end, lineEnd(content, end))}`.trim() ===
    ''
  );
}

export function removeLines({ file, start, end }: Span, read: ReadFile): TextEdit {
  const content = read(file);
  const next = content.indexOf('\n', end);
  return { file, start: lineStart(content, start), end: next < 0 ? content.length : next + 1, text: '' };
}

export function addLines({ file, end }: Span, lines: readonly string[], read: ReadFile): TextEdit {
  const content = read(file);
  const at = lineEnd(content, end);
  return { file, start: at, end: at, text: lines.map((line) => lineBreakOf(content) + line).join('') };
}
