/** Splits pasted text into the lines that its author entered. */

/** The ends of lines that bash, PowerShell and cmd continue, with the prompts that they show then. */
const LINE_CONTINUATION_PATTERN =
  /(?:[ \t\u00a0\u3000][\\`^]|\\(?<=^[^\\\n]*\w\\))[ \t\u00a0\u3000]*\n+[ \t]*(?:>>? |More\? )?/gm;

/** Web pages wrap the long list of addresses of `--cluster create` without any sign. */
function joinWrappedAddresses(lines: readonly string[]): string[] {
  const joined: string[][] = [];
  let isInClusterCreate = false;
  for (const line of lines) {
    if (isInClusterCreate && continuesAddresses(line)) joined.at(-1)?.push(line);
    else {
      joined.push([line]);
      isInClusterCreate = line.includes('--cluster create');
    }
  }
  return joined.map((parts) => (parts.length > 1 ? parts.map((part) => part.trimEnd()) : parts).join(' '));
}

function continuesAddresses(line: string): boolean {
  const words = line.trim().split(/[ \t]+/);
  const isOption = (word = ''): boolean => /^--cluster-[a-z]+$/.test(word);
  return words.every(
    (word, i) =>
      /^[\w.-]+:\d+$/.test(word) || isOption(word) || (/^\d+$/.test(word) && isOption(words[i - 1])),
  );
}

/** The services of a Compose file come whole, because their lines say nothing by themselves. */
export function splitPastedLines(text: string): (string | PastedComposeService)[] {
  const lines = text
    .replace(/\r\n?|[\u2028\u2029]/g, '\n')
    .replace(/^[\u200b\ufeff]+|(?<![\u200b\ufeff])[\u200b\ufeff]+$/gm, '')
    .replace(LINE_CONTINUATION_PATTERN, ' ')
    .split('\n');
  return groupComposeServices(joinWrappedAddresses(lines)).map((line) =>
    typeof line === 'string' ? line.trim() : line,
  );
}

/** The text is read at once, in the page that shows it. */
export const PASTE_LIMITS = {
  characters: 1_000_000,
  lines: 20_000,
  /** The most words that ranges such as `{1..9}` may expand to. */
  words: 500_000,
  /** Names, addresses and rows about servers. Each is compared with all the others. */
  servers: 1000,
} as const;

export const isPasteTooLarge = (text: string): boolean =>
  text.length > PASTE_LIMITS.characters ||
  text.split(/\r\n|[\n\r\u2028\u2029]/, PASTE_LIMITS.lines + 1).length > PASTE_LIMITS.lines;

/** A service of a pasted Compose file. */
export interface PastedComposeService {
  readonly name: string;
  readonly lines: readonly string[];
}

const indentOf = (line: string): number => line.search(/\S/);

/** Groups the lines of each service. A YAML parser would not do: tutorials show parts of files, between prose. */
function groupComposeServices(lines: readonly string[]): (string | PastedComposeService)[] {
  const items: (string | PastedComposeService)[] = [];
  for (let index = 0; index < lines.length; index++) {
    const line = lines[index] ?? '';
    const name = /^\s*([\w.-]+):\s*(?:[&#].*)?$/.exec(line)?.[1];
    let end = index + 1;
    const isInside = (next: string): boolean => /^\s*(?:#|$)/.test(next) || indentOf(next) > indentOf(line);
    while (name && end < lines.length && isInside(lines[end] ?? '')) end++;
    const body = lines.slice(index + 1, end).filter((one) => !/^\s*(?:#|$)/.test(one));
    const isService = body.some(
      (one) => indentOf(one) === indentOf(body[0] ?? '') && /^\s*(?:image|build|extends|<<):/.test(one),
    );
    if (name && isService) {
      items.push({ name, lines: body.map((one) => one.trim().replace(/\s#.*/, '')) });
      index = lines.lastIndexOf(body.at(-1) ?? '', end - 1);
    } else items.push(line);
  }
  return items;
}
