import { type ClientListEntry, parseClientList } from '../../core/model/parse/client-list';
import type { MonitorFeedCommand } from '../../core/model/parse/monitor';
import { CONFIG_ESCAPES } from '../../core/model/quoting';
import { ServerError } from '../../core/redis/reply';

/** An event on a connection that has sent MONITOR, and may also send CLIENT LIST. */
export type MonitorFeedEvent =
  | { readonly kind: 'command'; readonly command: MonitorFeedCommand }
  | { readonly kind: 'clients'; readonly clients: readonly ClientListEntry[] }
  | { readonly kind: 'reply'; readonly refusal?: ServerError }
  /** The line is not passed on: it may contain values. */
  | { readonly kind: 'unknown' };

const LINE_FEED = 0x0a;

const QUOTE = 0x22;

const BACKSLASH = 0x5c;

const decodeEscape = (_: string, hex: string | undefined, char = ''): string =>
  hex === undefined ? (CONFIG_ESCAPES[char] ?? char) : String.fromCharCode(Number.parseInt(hex, 16));

/** Turns the bytes of a connection that has sent MONITOR into events. */
export class MonitorFeedParser {
  /** How much the server has sent, without its lists of clients. */
  commandBytes = 0;
  /** The beginning of a line that continues in the next chunk. */
  #partialLine: Buffer[] = [];
  #lineBytes = 0;
  /** The lines of a reply to CLIENT LIST that is arriving. */
  #clientListLines: string[] | undefined;

  /** @param maxCommandBytes the rest of a command's line is skipped; it then has only the words that end before that */
  constructor(private readonly maxCommandBytes = Number.POSITIVE_INFINITY) {}

  push(chunk: Buffer): MonitorFeedEvent[] {
    const events: MonitorFeedEvent[] = [];
    for (let start = 0; start < chunk.length;) {
      const lineFeed = chunk.indexOf(LINE_FEED, start);
      const end = lineFeed < 0 ? chunk.length : lineFeed;
      const limit = this.#clientListLines ? Number.POSITIVE_INFINITY : this.maxCommandBytes;
      const bytesAllowed = limit - this.#lineBytes;
      if (bytesAllowed > 0)
        this.#partialLine.push(chunk.subarray(start, Math.min(end, start + bytesAllowed)));
      this.#lineBytes += end - start;
      if (!this.#clientListLines) this.commandBytes += end - start;
      if (lineFeed < 0) break;
      const line =
        this.#partialLine.length === 1 ? (this.#partialLine[0] as Buffer) : Buffer.concat(this.#partialLine);
      const event = this.#parseLine(line, this.#lineBytes > limit);
      if (event) events.push(event);
      this.#partialLine = [];
      this.#lineBytes = 0;
      start = lineFeed + 1;
    }
    return events;
  }

  #parseLine(bytes: Buffer, isTruncated: boolean): MonitorFeedEvent | undefined {
    const clientListLines = this.#clientListLines;
    const command = clientListLines ? undefined : parseCommand(bytes, isTruncated);
    if (command) return { kind: 'command', command };
    const line = bytes.toString('latin1');
    if (clientListLines && line !== '\r') clientListLines.push(line);
    else if (clientListLines) {
      this.#clientListLines = undefined;
      return { kind: 'clients', clients: parseClientList(clientListLines.join('\n')) };
    } else if (line.startsWith('$')) this.#clientListLines = [];
    else if (line.startsWith('-')) return { kind: 'reply', refusal: new ServerError(line.slice(1).trim()) };
    else return { kind: line === '+OK\r' ? 'reply' : 'unknown' };
    return undefined;
  }
}

/** Each argument is a copy, so keeping a key does not keep the line's values in memory. */
function parseCommand(line: Buffer, isTruncated: boolean): MonitorFeedCommand | undefined {
  const quoteOffsets: number[] = [];
  for (let i = 0; i < line.length; i++) {
    if (line[i] === BACKSLASH) i++;
    else if (line[i] === QUOTE) quoteOffsets.push(i);
  }
  const [, seconds, database, source] =
    /^\+([\d.]+) \[(\d+) (.*)\] $/.exec(line.toString('latin1', 0, quoteOffsets[0] ?? 0)) ?? [];
  if (isTruncated && quoteOffsets.length % 2 !== 0) quoteOffsets.pop();
  if (source === undefined || quoteOffsets.length % 2 !== 0) return undefined;
  const argAt = (index: number): string => {
    const opening = quoteOffsets[2 * index];
    const quoted =
      opening === undefined ? '' : line.toString('latin1', opening + 1, quoteOffsets[2 * index + 1]);
    return quoted.includes('\\') ? quoted.replace(/\\x([\da-f]{2})|\\(.)/g, decodeEscape) : quoted;
  };
  return {
    at: Number(seconds) * 1000,
    source,
    database: Number(database),
    name: argAt(0).toUpperCase(),
    argCount: quoteOffsets.length / 2,
    argAt,
  };
}
