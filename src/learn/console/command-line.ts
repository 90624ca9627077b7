import { configString, splitWords } from '../../core/model/quoting';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';

/** A command, and where it was typed. */
export interface Typed {
  readonly words: readonly string[];
  readonly node: NodeSnapshot;
  readonly topology: TopologySnapshot;
}

/** Splits a line as redis-cli does, keeping bytes that are not text; undefined if its quotes do not match. */
export function splitLine(line: string): Uint8Array[] | undefined {
  const words: Uint8Array[] = [];
  for (const { pieces, isMalformed } of splitWords(line.trim())) {
    if (isMalformed) return undefined;
    const bytes = pieces.flatMap(({ value }) => [
      ...(typeof value === 'string' ? new TextEncoder().encode(value) : value),
    ]);
    words.push(Uint8Array.from(bytes));
  }
  return words;
}

/** A line that redis-cli splits into these words. */
export const joinWords = (words: readonly string[]): string =>
  words.map((word) => (/^[^\s"'\p{Cc}]+$/u.test(word) ? word : configString(word))).join(' ');

/** The full names of some subcommands, which are separated by spaces. */
export const subcommands = (command: string, names: string): string[] =>
  names.split(' ').map((name) => `${command} ${name}`);

/** Replaces what a Chinese input method or a word processor types with the ASCII characters that it looks like. */
export const toAscii = (typed: string): string =>
  typed.normalize('NFKC').replace(/[“”]/g, '"').replace(/[‘’]/g, "'").replaceAll('。', '.');

const QUOTED = /(?<!\\)(?:"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')/.source;

const PARTS = new RegExp(`${QUOTED}|(?<!\\S)(?:[“”][^“”"]*[“”]|‘[^‘’']*’)(?![^\\s;；])|\\s+|[^\\s"']+`, 'g');

/** An address, a number, a range or an option. */
const SYNTAX = /^(?:[.:{}[\]-]*\d[\d.:{}[\]-]*|--?[a-z][\w-]*|[#*]);?$/i;

/** Corrects the spaces, quotes, name, addresses and numbers of a command. Text in its values keeps its punctuation. */
export function withAsciiSyntax(line: string): string {
  return line.replace(PARTS, (part: string, at: number) => {
    if (/^\s/.test(part)) return ' ';
    if (/^["']/.test(part)) return part;
    if (/^[“”].*[“”]$/.test(part)) return `"${part.slice(1, -1)}"`;
    if (/^‘.*’$/.test(part)) return `'${part.slice(1, -1)}'`;
    const plain = toAscii(part).replace(/^[–—]/, part.length > 3 && /^.[a-z]/i.test(part) ? '--' : '-');
    return at === 0 || SYNTAX.test(plain) ? plain : part;
  });
}
