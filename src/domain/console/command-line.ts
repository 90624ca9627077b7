import { configString } from '../model/quoting';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';

/** A command, and where it was typed. */
export interface Typed {
  readonly words: readonly string[];
  readonly node: NodeSnapshot;
  readonly topology: TopologySnapshot;
}

/** A quote may open in the middle of a word, but must close at its end. */
const WORD = /([^ \t"']*)(?:"((?:[^"\\]|\\.)*)"|'((?:\\'|\\(?!')|[^'\\])*)')?(?:[ \t]+|$)/sy;

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

const bytesOf = (words: string): number[] => [...new TextEncoder().encode(words)];

/**
 * Splits a line as redis-cli does; undefined if its quotes do not match. Unlike `configWords`, this keeps bytes that
 * are not text, and does not guess what a malformed line means.
 */
export function splitLine(line: string): Uint8Array[] | undefined {
  const words: Uint8Array[] = [];
  const trimmed = line.trim();
  for (WORD.lastIndex = 0; WORD.lastIndex < trimmed.length; ) {
    const match = WORD.exec(trimmed);
    if (!match) return undefined;
    const [, bare = '', double = '', single = ''] = match;
    const quoted = [...double.matchAll(/\\x([\da-fA-F]{2})|\\(.)|[^\\]+/gsu)].flatMap(([plain, hex, char]) =>
      hex ? [Number.parseInt(hex, 16)] : bytesOf(char ? (ESCAPES[char] ?? char) : plain),
    );
    words.push(Uint8Array.from([...bytesOf(bare + single.replaceAll("\\'", "'")), ...quoted]));
  }
  return words;
}

/** A line that redis-cli splits into these words. */
export const joinWords = (words: readonly string[]): string =>
  words.map((word) => (/^[^\s"'\p{Cc}]+$/u.test(word) ? word : configString(word))).join(' ');

/** The full names of some subcommands, which are separated by spaces. */
export const subcommands = (command: string, names: string): string[] =>
  names.split(' ').map((name) => `${command} ${name}`);
