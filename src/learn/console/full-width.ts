/** Replaces what a Chinese input method or a word processor types with the ASCII characters that it looks like. */
export const fullWidthToAscii = (input: string): string =>
  input.normalize('NFKC').replace(/[“”]/g, '"').replace(/[‘’]/g, "'").replaceAll('。', '.');

const QUOTED_STRING_SOURCE = /(?<!\\)(?:"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')/.source;

const LINE_PART_PATTERN = new RegExp(
  `${QUOTED_STRING_SOURCE}|(?<!\\S)(?:[“”][^“”"]*[“”]|‘[^‘’']*’)(?![^\\s;；])|\\s+|[^\\s"']+`,
  'g',
);

/** An address, a number, a range or an option. */
const SYNTAX_TOKEN_PATTERN = /^(?:[.:{}[\]-]*\d[\d.:{}[\]-]*|--?[a-z][\w-]*|[#*]);?$/i;

/** Corrects the spaces, quotes, name, addresses and numbers of a command. Text in its values keeps its punctuation. */
export function normalizeFullWidthSyntax(line: string): string {
  return line.replace(LINE_PART_PATTERN, (part: string, offset: number) => {
    if (/^\s/.test(part)) return ' ';
    if (/^["']/.test(part)) return part;
    if (/^[“”].*[“”]$/.test(part)) return `"${part.slice(1, -1)}"`;
    if (/^‘.*’$/.test(part)) return `'${part.slice(1, -1)}'`;
    const ascii = fullWidthToAscii(part).replace(
      /^[–—]/,
      part.length > 3 && /^.[a-z]/i.test(part) ? '--' : '-',
    );
    return offset === 0 || SYNTAX_TOKEN_PATTERN.test(ascii) ? ascii : part;
  });
}
