/** Splits pasted text into the lines that its author entered. */

import { type ComposeService, composeServices } from './compose-services';

/** The ends of lines that bash, PowerShell and cmd continue, with the prompts that they show then. */
const CONTINUED =
  /(?:[ \t\u00a0\u3000][\\`^]|\\(?<=^[^\\\n]*\w\\))[ \t\u00a0\u3000]*\n+[ \t]*(?:>>? |More\? )?/gm;

/** Web pages wrap the long list of addresses of `--cluster create` without any sign. */
function unwrapped(lines: readonly string[]): string[] {
  const joined: string[][] = [];
  let isCreating = false;
  for (const line of lines) {
    if (isCreating && continuesAddresses(line)) joined.at(-1)?.push(line);
    else {
      joined.push([line]);
      isCreating = line.includes('--cluster create');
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
export function linesOf(text: string): (string | ComposeService)[] {
  const lines = text
    .replace(/\r\n?|[\u2028\u2029]/g, '\n')
    .replace(/^[\u200b\ufeff]+|(?<![\u200b\ufeff])[\u200b\ufeff]+$/gm, '')
    .replace(CONTINUED, ' ')
    .split('\n');
  return composeServices(unwrapped(lines)).map((line) => (typeof line === 'string' ? line.trim() : line));
}

/** The text is read at once, in the page that shows it. */
export const PASTE_LIMITS = {
  characters: 1_000_000,
  lines: 20_000,
  /** For which ranges such as `{1..9}` stand. */
  words: 500_000,
  /** Names, addresses and rows about servers. Each is compared with all the others. */
  servers: 1000,
} as const;

export const isTooLarge = (text: string): boolean =>
  text.length > PASTE_LIMITS.characters ||
  text.split(/\r\n|[\n\r\u2028\u2029]/, PASTE_LIMITS.lines + 1).length > PASTE_LIMITS.lines;
