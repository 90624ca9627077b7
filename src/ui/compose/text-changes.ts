/** The difference between two versions of a file, as an editor needs it. */
import { diffArrays } from 'diff';
import type { PatchedFile } from '../../core/model/observed/next-start';

type Versions = Pick<PatchedFile, 'before' | 'after'>;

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
export const asEdited = (content: string): string => content.replace(/^\uFEFF/, '').replaceAll('\r\n', '\n');

const linesOf = (content: string): string[] => asEdited(content).match(/[^\n]*\n|[^\n]+/g) ?? [];

const piecesOf = (content: string): string[] => content.match(/[\w.-]+|./gsu) ?? [];

function behind({ line, character }: TextPosition, content: string): TextPosition {
  const lines = content.split('\n');
  const { length } = lines.at(-1) ?? '';
  return { line: line + lines.length - 1, character: lines.length > 1 ? length : character + length };
}

/** The words and lines to replace, in their order. Their positions are those before any of them is made. */
export function textChanges({ before, after }: Versions): TextChange[] {
  const start = { line: 0, character: 0 };
  return changesOf(linesOf(before), linesOf(after), start).flatMap((block) =>
    changesOf(piecesOf(block.old), piecesOf(block.text), block.start).map(({ old, ...change }) => change),
  );
}

function changesOf(before: string[], after: string[], from: TextPosition): (TextChange & { old: string })[] {
  const changes: (TextChange & { old: string })[] = [];
  let at = from;
  let isAdjacent = false;
  for (const { added, removed, value } of diffArrays(before, after)) {
    const [old, text] = added ? ['', value.join('')] : [value.join(''), ''];
    const end = behind(at, old);
    if (added || removed) {
      const last = (isAdjacent && changes.pop()) || { start: at, old: '', text: '' };
      changes.push({ start: last.start, end, old: last.old + old, text: last.text + text });
    }
    isAdjacent = added || removed;
    at = end;
  }
  return changes;
}

/** The last line of the new text of the change that is nearest to a line of the old text. Both count from 0. */
export function changedLineNear(file: Versions, line: number): number {
  let shift = 0;
  const places = textChanges(file).map(({ start, end, text }) => {
    const last = start.line + shift + text.replace(/\n$/, '').split('\n').length - 1;
    shift += text.split('\n').length - 1 - (end.line - start.line);
    return { last, distance: Math.abs(start.line - line) };
  });
  return places.sort((a, b) => a.distance - b.distance)[0]?.last ?? 0;
}

/** By word: how many more of it there are afterwards. */
function gainsOf({ before, after }: Versions): Map<string, number> {
  const gains = new Map<string, number>();
  const count = (content: string, step: number): void => {
    for (const [word] of content.matchAll(/[\w.-]+/g)) gains.set(word, (gains.get(word) ?? 0) + step);
  };
  count(after, 1);
  count(before, -1);
  return gains;
}

/**
 * Whether a larger change adds and removes all the words that a smaller one does. They may start from different texts.
 * @param extra words that the smaller one alone may add
 */
export function isPartOf(part: Versions, whole: Versions | undefined, extra: readonly string[]): boolean {
  const theirs = whole && gainsOf(whole);
  return [...gainsOf(part)].every(
    ([word, gain]) =>
      gain === 0 || (gain > 0 && extra.includes(word)) || (theirs?.get(word) ?? 0) / gain >= 1,
  );
}
