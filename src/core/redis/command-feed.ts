import type { Duplex } from 'node:stream';
import { type ListedClient, parseClientList } from '../model/parse/client-list';
import { type MonitoredCommand, type SentCommand, withoutArguments } from '../model/parse/monitor';
import { ESCAPES } from '../model/quoting';
import { timeLimits } from '../time-limits';
import type { Target } from './dial';
import { openClient } from './open-client';
import { ConnectionLost, ServerError, within } from './reply';

/** What arrives on a connection that has sent MONITOR, and may also send CLIENT LIST. */
export type MonitorEvent =
  | { readonly kind: 'command'; readonly command: SentCommand }
  | { readonly kind: 'clients'; readonly clients: readonly ListedClient[] }
  | { readonly kind: 'reply'; readonly refusal?: ServerError }
  /** The line is not passed on: it may contain values. */
  | { readonly kind: 'unknown' };

const LINE_FEED = 0x0a;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

const unescaped = (_: string, hex: string | undefined, char = ''): string =>
  hex === undefined ? (ESCAPES[char] ?? char) : String.fromCharCode(Number.parseInt(hex, 16));

/** Turns the bytes of such a connection into events. */
export class MonitorParser {
  /** How much the server has sent, without its lists of clients. */
  commandBytes = 0;
  /** The beginning of a line that continues in the next chunk. */
  #begun: Buffer[] = [];
  #lineBytes = 0;
  /** The lines of a reply to CLIENT LIST that is arriving. */
  #listing: string[] | undefined;

  /** @param maxCommandBytes the rest of a command's line is skipped; it then has only the words that end before that */
  constructor(private readonly maxCommandBytes = Number.POSITIVE_INFINITY) {}

  push(chunk: Buffer): MonitorEvent[] {
    const events: MonitorEvent[] = [];
    for (let start = 0; start < chunk.length;) {
      const lineFeed = chunk.indexOf(LINE_FEED, start);
      const end = lineFeed < 0 ? chunk.length : lineFeed;
      const limit = this.#listing ? Number.POSITIVE_INFINITY : this.maxCommandBytes;
      const room = limit - this.#lineBytes;
      if (room > 0) this.#begun.push(chunk.subarray(start, Math.min(end, start + room)));
      this.#lineBytes += end - start;
      if (!this.#listing) this.commandBytes += end - start;
      if (lineFeed < 0) break;
      const line = this.#begun.length === 1 ? (this.#begun[0] as Buffer) : Buffer.concat(this.#begun);
      const event = this.#parseLine(line, this.#lineBytes > limit);
      if (event) events.push(event);
      this.#begun = [];
      this.#lineBytes = 0;
      start = lineFeed + 1;
    }
    return events;
  }

  #parseLine(bytes: Buffer, isClipped: boolean): MonitorEvent | undefined {
    const listing = this.#listing;
    const command = listing ? undefined : parseCommand(bytes, isClipped);
    if (command) return { kind: 'command', command };
    const line = bytes.toString('latin1');
    if (listing && line !== '\r') listing.push(line);
    else if (listing) {
      this.#listing = undefined;
      return { kind: 'clients', clients: parseClientList(listing.join('\n')) };
    } else if (line.startsWith('$')) this.#listing = [];
    else if (line.startsWith('-')) return { kind: 'reply', refusal: new ServerError(line.slice(1).trim()) };
    else return { kind: line === '+OK\r' ? 'reply' : 'unknown' };
    return undefined;
  }
}

/** Each word is a copy, so keeping a key does not keep the values beside it. */
function parseCommand(line: Buffer, isClipped: boolean): SentCommand | undefined {
  const quotes: number[] = [];
  for (let i = 0; i < line.length; i++) {
    if (line[i] === BACKSLASH) i++;
    else if (line[i] === QUOTE) quotes.push(i);
  }
  const [, seconds, database, source] =
    /^\+([\d.]+) \[(\d+) (.*)\] $/.exec(line.toString('latin1', 0, quotes[0] ?? 0)) ?? [];
  if (isClipped && quotes.length % 2 !== 0) quotes.pop();
  if (source === undefined || quotes.length % 2 !== 0) return undefined;
  const word = (index: number): string => {
    const opening = quotes[2 * index];
    const quoted = opening === undefined ? '' : line.toString('latin1', opening + 1, quotes[2 * index + 1]);
    return quoted.includes('\\') ? quoted.replace(/\\x([\da-f]{2})|\\(.)/g, unescaped) : quoted;
  };
  return {
    at: Number(seconds) * 1000,
    source,
    database: Number(database),
    name: word(0).toUpperCase(),
    length: quotes.length / 2,
    word,
  };
}

export interface FeedListener {
  /** @param command with its time by our clock @param sent the start of its line, which must not be kept */
  onCommand(command: MonitoredCommand, sent: SentCommand): void;
  /** The server's clients: before the first command, and after each {@link CommandFeed.listClients}. */
  onClients(clients: readonly ListedClient[]): void;
}

/** Enough for a command's name and first key. */
const MAX_COMMAND_BYTES = 512;

/**
 * The commands that a server executes (MONITOR). Only the start of each line is looked at, so values are never parsed or
 * kept. It more than doubles the server's work for each command: keep it short, or use it on a server that nobody needs.
 */
export class CommandFeed {
  readonly #parser = new MonitorParser(MAX_COMMAND_BYTES);

  private constructor(private readonly stream: Duplex) {}

  /** @throws NoRoute, NoReply; ServerError if the user may not use MONITOR */
  static async open(target: Target, listener: FeedListener): Promise<CommandFeed> {
    const { redis, stream } = await openClient(target, timeLimits.reply);
    try {
      const [seconds, micros] = await within(timeLimits.reply, redis.time());
      const aheadMs = Number(seconds) * 1000 + Number(micros) / 1000 - Date.now();
      const feed = new CommandFeed(stream);
      await within(timeLimits.reply, feed.#start(listener, aheadMs));
      return feed;
    } catch (error) {
      stream.destroy();
      throw error;
    }
  }

  get isOpen(): boolean {
    return !this.stream.destroyed;
  }

  /** How much the server has sent about commands. */
  get bytes(): number {
    return this.#parser.commandBytes;
  }

  /** The reply arrives in order with the commands, so it shows who was still connected after them. */
  listClients(): void {
    if (this.stream.writable) this.stream.write('CLIENT LIST\r\n');
  }

  close(): void {
    this.stream.destroy();
  }

  /** @param aheadMs how far the server's clock is ahead of ours */
  #start(listener: FeedListener, aheadMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const clientListeners = this.stream.listeners('data') as ((chunk: Buffer) => void)[];
      this.stream.on('data', (chunk: Buffer) => {
        for (const event of this.#parser.push(chunk)) {
          if (event.kind === 'command') {
            const sent = event.command;
            listener.onCommand({ ...withoutArguments(sent), at: sent.at - aheadMs }, sent);
          } else if (event.kind === 'clients') listener.onClients(event.clients);
          else if (event.kind === 'reply' && event.refusal) reject(event.refusal);
          else if (event.kind === 'reply') resolve();
        }
      });
      for (const ofClient of clientListeners) this.stream.off('data', ofClient);
      this.stream.once('close', () => reject(new ConnectionLost('connection lost')));
      this.stream.write('CLIENT LIST\r\nMONITOR\r\n');
    });
  }
}
