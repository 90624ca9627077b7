/** The difference between two versions of a file, as an editor needs it. */
import { diffArrays } from 'diff';
import type { PatchedFile } from '../../core/model/observed/next-start';

type FileVersions = Pick<PatchedFile, 'before' | 'after'>;

/** Counted from 0. */
export interface TextPosition {
  readonly line: number;
  readonly character: number;
}

export interface TextChange {
  readonly start: TextPosition;
  readonly end: TextPosition;
  readonly text: string;
}

/** A document has no byte order mark, and one kind of line break, which the editor also gives to inserted text. */
export const stripBomAndCrlf = (content: string): string =>
  content.replace(/^\uFEFF/, '').replaceAll('\r\n', '\n');

const linesOf = (content: string): string[] => stripBomAndCrlf(content).match(/[^\n]*\n|[^\n]+/g) ?? [];

const tokensOf = (content: string): string[] => content.match(/[\w.-]+|./gsu) ?? [];

function positionAfter({ line, character }: TextPosition, content: string): TextPosition {
  const lines = content.split('\n');
  const { length } = lines.at(-1) ?? '';
  return { line: line + lines.length - 1, character: lines.length > 1 ? length : character + length };
}

/** The words and lines to replace, in their order. Their positions are those before any of them is made. */
export function computeTextChanges({ before, after }: FileVersions): TextChange[] {
  const start = { line: 0, character: 0 };
  return diffToChanges(linesOf(before), linesOf(after), start).flatMap((block) =>
    diffToChanges(tokensOf(block.old), tokensOf(block.text), block.start).map(({ old, ...change }) => change),
  );
}

function diffToChanges(
  before: string[],
  after: string[],
  startPosition: TextPosition,
): (TextChange & { old: string })[] {
  const changes: (TextChange & { old: string })[] = [];
  let position = startPosition;
  let isAdjacent = false;
  for (const { added, removed, value } of diffArrays(before, after)) {
    const [old, text] = added ? ['', value.join('')] : [value.join(''), ''];
    const end = positionAfter(position, old);
    if (added || removed) {
      const previous = (isAdjacent && changes.pop()) || { start: position, old: '', text: '' };
      changes.push({ start: previous.start, end, old: previous.old + old, text: previous.text + text });
    }
    isAdjacent = added || removed;
    position = end;
  }
  return changes;
}

/** The last line of the new text of the change that is nearest to a line of the old text. Both count from 0. */
export function changedLineNear(file: FileVersions, line: number): number {
  let lineShift = 0;
  const candidates = computeTextChanges(file).map(({ start, end, text }) => {
    const lastLine = start.line + lineShift + text.replace(/\n$/, '').split('\n').length - 1;
    lineShift += text.split('\n').length - 1 - (end.line - start.line);
    return { last: lastLine, distance: Math.abs(start.line - line) };
  });
  return candidates.sort((a, b) => a.distance - b.distance)[0]?.last ?? 0;
}

/** The change in each word's count. */
function wordCountChanges({ before, after }: FileVersions): Map<string, number> {
  const countChanges = new Map<string, number>();
  const addWords = (content: string, increment: number): void => {
    for (const [word] of content.matchAll(/[\w.-]+/g))
      countChanges.set(word, (countChanges.get(word) ?? 0) + increment);
  };
  addWords(after, 1);
  addWords(before, -1);
  return countChanges;
}

/**
 * Whether a larger change adds and removes all the words that a smaller one does. They may start from different texts.
 * @param allowedExtraWords words that the smaller change alone may add
 */
export function isChangeContainedIn(
  smallerChange: FileVersions,
  largerChange: FileVersions | undefined,
  allowedExtraWords: readonly string[],
): boolean {
  const largerCountChanges = largerChange && wordCountChanges(largerChange);
  return [...wordCountChanges(smallerChange)].every(
    ([word, countChange]) =>
      countChange === 0 ||
      (countChange > 0 && allowedExtraWords.includes(word)) ||
      (largerCountChanges?.get(word) ?? 0) / countChange >= 1,
  );
}
