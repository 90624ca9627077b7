import type { Duplex } from 'node:stream';
import { type ListedClient, parseClientList } from '../model/parse/client-list';
import { type MonitoredCommand, type SentCommand, withoutArguments } from '../model/parse/monitor';
import { CONFIG_ESCAPES } from '../model/quoting';
import { timeLimits } from '../time-limits';
import type { ServerTarget } from './dial';
import { openClient } from './open-client';
import { ConnectionLost, ServerError, withReplyTimeout } from './reply';

/** An event on a connection that has sent MONITOR, and may also send CLIENT LIST. */
export type MonitorEvent =
  | { readonly kind: 'command'; readonly command: SentCommand }
  | { readonly kind: 'clients'; readonly clients: readonly ListedClient[] }
  | { readonly kind: 'reply'; readonly refusal?: ServerError }
  /** The line is not passed on: it may contain values. */
  | { readonly kind: 'unknown' };

const LINE_FEED = 0x0a;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

const decodeEscape = (_: string, hex: string | undefined, char = ''): string =>
  hex === undefined ? (CONFIG_ESCAPES[char] ?? char) : String.fromCharCode(Number.parseInt(hex, 16));

/** Turns the bytes of such a connection into events. */
export class MonitorParser {
  /** How much the server has sent, without its lists of clients. */
  commandBytes = 0;
  /** The beginning of a line that continues in the next chunk. */
  #partialLine: Buffer[] = [];
  #lineBytes = 0;
  /** The lines of a reply to CLIENT LIST that is arriving. */
  #clientListLines: string[] | undefined;

  /** @param maxCommandBytes the rest of a command's line is skipped; it then has only the words that end before that */
  constructor(private readonly maxCommandBytes = Number.POSITIVE_INFINITY) {}

  push(chunk: Buffer): MonitorEvent[] {
    const events: MonitorEvent[] = [];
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

  #parseLine(bytes: Buffer, isClipped: boolean): MonitorEvent | undefined {
    const clientListLines = this.#clientListLines;
    const command = clientListLines ? undefined : parseCommand(bytes, isClipped);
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
    return quoted.includes('\\') ? quoted.replace(/\\x([\da-f]{2})|\\(.)/g, decodeEscape) : quoted;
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

export interface CommandFeedListener {
  /**
   * @param command the command, with its time by our clock
   * @param rawCommand the start of its line, which must not be kept
   */
  onCommand(command: MonitoredCommand, rawCommand: SentCommand): void;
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
  static async open(target: ServerTarget, listener: CommandFeedListener): Promise<CommandFeed> {
    const { redis, stream } = await openClient(target, timeLimits.reply);
    try {
      const [seconds, micros] = await withReplyTimeout(timeLimits.reply, redis.time());
      const clockOffsetMs = Number(seconds) * 1000 + Number(micros) / 1000 - Date.now();
      const feed = new CommandFeed(stream);
      await withReplyTimeout(timeLimits.reply, feed.#start(listener, clockOffsetMs));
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

  /** @param clockOffsetMs how far the server's clock is ahead of ours */
  #start(listener: CommandFeedListener, clockOffsetMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const clientListeners = this.stream.listeners('data') as ((chunk: Buffer) => void)[];
      this.stream.on('data', (chunk: Buffer) => {
        for (const event of this.#parser.push(chunk)) {
          if (event.kind === 'command') {
            const rawCommand = event.command;
            listener.onCommand(
              { ...withoutArguments(rawCommand), at: rawCommand.at - clockOffsetMs },
              rawCommand,
            );
          } else if (event.kind === 'clients') listener.onClients(event.clients);
          else if (event.kind === 'reply' && event.refusal) reject(event.refusal);
          else if (event.kind === 'reply') resolve();
        }
      });
      for (const clientListener of clientListeners) this.stream.off('data', clientListener);
      this.stream.once('close', () => reject(new ConnectionLost('connection lost')));
      this.stream.write('CLIENT LIST\r\nMONITOR\r\n');
    });
  }
}
