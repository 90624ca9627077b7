/**
 * The content of a file, line by line. The sample redis.conf, which many people copy, has 100 KB of comments, so the
 * characters of a line are traced only once somebody needs them.
 */
import { splitTracedLines, type TracedText, tracedTextToString, traceFileContent } from './traced';
import { hasUnknownChars } from './unknown-text';

export class TracedLine {
  #chars: TracedText | (() => TracedText);

  /** @param text with its line break, unless it is the last */
  private constructor(
    readonly text: string,
    readonly isFullyKnown: boolean,
    chars: TracedText | (() => TracedText),
  ) {
    this.#chars = chars;
  }

  static of(chars: TracedText): TracedLine {
    return new TracedLine(tracedTextToString(chars), !hasUnknownChars(chars), chars);
  }

  static inFile(file: string, text: string, start: number): TracedLine {
    return new TracedLine(text, true, () => traceFileContent(file, text, start));
  }

  get chars(): TracedText {
    if (typeof this.#chars === 'function') this.#chars = this.#chars();
    return this.#chars;
  }
}

export type TracedFileContent = readonly TracedLine[];

export const toTracedFileContent = (chars: TracedText): TracedFileContent =>
  splitTracedLines(chars).map(TracedLine.of);

export const contentChars = (content: TracedFileContent): TracedText => content.flatMap(({ chars }) => chars);

export const contentLength = (content: TracedFileContent): number =>
  content.reduce((sum, { text }) => sum + text.length, 0);

/** Appends content. The appended part continues a last line that has no line break. */
export function appendContent(before: TracedFileContent, after: TracedFileContent): TracedFileContent {
  const last = before.at(-1);
  const first = after[0];
  if (!last || !first || last.text.endsWith('\n')) return before.concat(after);
  return before.slice(0, -1).concat(TracedLine.of(last.chars.concat(first.chars)), after.slice(1));
}

/** In characters. A project is read again for each edit that is tried, and most of its files have not changed. */
const MAX_CACHED_CHARS = 2_000_000;

const MAX_CACHED_FILES = 64;

/** The most recently used file is first. */
let cache: { readonly file: string; readonly text: string; readonly content: TracedFileContent }[] = [];

export function cachedFileContent(file: string, text: string): TracedFileContent {
  const cachedEntry = cache.find((one) => one.file === file && one.text === text);
  const entry = cachedEntry ?? { file, text, content: linesInFile(file, text) };
  let size = 0;
  cache = [entry, ...cache.filter((cached) => cached !== cachedEntry)]
    .slice(0, MAX_CACHED_FILES)
    .filter((cached) => {
      size += cached.text.length;
      return size <= MAX_CACHED_CHARS;
    });
  return entry.content;
}

const linesInFile = (file: string, text: string): TracedFileContent =>
  Array.from(text.matchAll(/[^\n]+\n?|\n/g), ({ 0: line, index }) => TracedLine.inFile(file, line, index));
