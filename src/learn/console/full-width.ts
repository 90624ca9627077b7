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
