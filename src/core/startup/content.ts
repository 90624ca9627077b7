/**
 * The content of a file, line by line. The sample redis.conf, which many people copy, has 100 KB of comments, so the
 * characters of a line are traced only once somebody needs them.
 */
import { linesOf, type Traced, textOf, traceFile } from './traced';
import { hasUnknown } from './unknown-text';

export class Line {
  #chars: Traced | (() => Traced);

  /** @param text with its line break, unless it is the last */
  private constructor(
    readonly text: string,
    readonly isKnown: boolean,
    chars: Traced | (() => Traced),
  ) {
    this.#chars = chars;
  }

  static of(chars: Traced): Line {
    return new Line(textOf(chars), !hasUnknown(chars), chars);
  }

  static inFile(file: string, text: string, start: number): Line {
    return new Line(text, true, () => traceFile(file, text, start));
  }

  get chars(): Traced {
    if (typeof this.#chars === 'function') this.#chars = this.#chars();
    return this.#chars;
  }
}

export type Content = readonly Line[];

export const contentOf = (chars: Traced): Content => linesOf(chars).map(Line.of);

export const charsOf = (content: Content): Traced => content.flatMap(({ chars }) => chars);

export const lengthOf = (content: Content): number => content.reduce((sum, { text }) => sum + text.length, 0);

/** What is appended continues a last line that has no line break. */
export function joined(before: Content, after: Content): Content {
  const last = before.at(-1);
  const first = after[0];
  if (!last || !first || last.text.endsWith('\n')) return before.concat(after);
  return before.slice(0, -1).concat(Line.of(last.chars.concat(first.chars)), after.slice(1));
}

/** In characters. A project is read again for each edit that is tried, and most of its files have not changed. */
const CACHE_SIZE = 2_000_000;

const CACHE_FILES = 64;

/** The one that was used last is first. */
let cache: { readonly file: string; readonly text: string; readonly content: Content }[] = [];

export function fileContent(file: string, text: string): Content {
  const found = cache.find((one) => one.file === file && one.text === text);
  const entry = found ?? { file, text, content: linesInFile(file, text) };
  let size = 0;
  cache = [entry, ...cache.filter((one) => one !== found)].slice(0, CACHE_FILES).filter((one) => {
    size += one.text.length;
    return size <= CACHE_SIZE;
  });
  return entry.content;
}

const linesInFile = (file: string, text: string): Content =>
  Array.from(text.matchAll(/[^\n]+\n?|\n/g), ({ 0: line, index }) => Line.inFile(file, line, index));
