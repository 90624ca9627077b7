import type { SentCommand } from '../domain/cluster-check/key-positions';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

const unescaped = (_: string, hex: string | undefined, char = ''): string =>
  hex === undefined ? (ESCAPES[char] ?? char) : String.fromCharCode(Number.parseInt(hex, 16));

/** Parses a whole line of MONITOR. Each word is a copy, so keeping a key does not keep the values beside it. */
export function parseSentCommand(line: Buffer): SentCommand | undefined {
  const quotes: number[] = [];
  for (let i = 0; i < line.length; i++) {
    if (line[i] === BACKSLASH) i++;
    else if (line[i] === QUOTE) quotes.push(i);
  }
  const [, database, source] =
    /^\+[\d.]+ \[(\d+) (.*)\] $/.exec(line.toString('latin1', 0, quotes[0] ?? 0)) ?? [];
  if (source === undefined || quotes.length % 2 !== 0) return undefined;
  const word = (index: number): string => {
    const opening = quotes[2 * index];
    const quoted = opening === undefined ? '' : line.toString('latin1', opening + 1, quotes[2 * index + 1]);
    return quoted.includes('\\') ? quoted.replace(/\\x([\da-f]{2})|\\(.)/g, unescaped) : quoted;
  };
  return { source, database: Number(database), name: word(0).toUpperCase(), length: quotes.length / 2, word };
}
