import type { Duplex } from 'node:stream';
import { type ListedClient, parseClientList } from '../domain/parse/client-list';
import { MONITOR_LINE_START, type MonitoredCommand, parseMonitorLine } from '../domain/parse/monitor';
import type { Target } from './dial';
import { openClient } from './open-client';
import { ConnectionLost, ServerError, within } from './reply';

export interface FeedListener {
  /** @param command with its time by our clock */
  onCommand(command: MonitoredCommand): void;
  /** The server's clients: before the first command, and after each {@link CommandFeed.listClients}. */
  onClients(clients: readonly ListedClient[]): void;
}

const ANSWER_MS = 2000;

const LINE_FEED = 10;

/** More than any line of CLIENT LIST needs. Bytes. */
const CLIENT_LINE = 4096;

/**
 * The commands that a server executes (MONITOR). Only the start of each line is looked at, so values are never parsed or
 * kept. It more than doubles the server's work for each command: keep it short, or use it on a server that nobody needs.
 */
export class CommandFeed {
  readonly #stream: Duplex;
  readonly #listener: FeedListener;
  /** How far the server's clock is ahead of ours, ms. */
  readonly #aheadMs: number;
  #line = '';
  /** The lines of a reply to CLIENT LIST that is arriving. */
  #listing: string[] | undefined;
  #bytes = 0;
  #onStart: ((refusal?: ServerError) => void) | undefined;

  private constructor(stream: Duplex, listener: FeedListener, aheadMs: number) {
    this.#stream = stream;
    this.#listener = listener;
    this.#aheadMs = aheadMs;
  }

  /** @throws NoRoute, NoReply; ServerError if the user may not use MONITOR */
  static async open(target: Target, listener: FeedListener): Promise<CommandFeed> {
    const { redis, stream } = await openClient(target, ANSWER_MS);
    try {
      const [seconds, micros] = await within(ANSWER_MS, redis.time());
      const feed = new CommandFeed(
        stream,
        listener,
        Number(seconds) * 1000 + Number(micros) / 1000 - Date.now(),
      );
      await within(ANSWER_MS, feed.#start());
      return feed;
    } catch (error) {
      stream.destroy();
      throw error;
    }
  }

  get isOpen(): boolean {
    return !this.#stream.destroyed;
  }

  /** How much the server has sent about commands. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The reply arrives in order with the commands, so it shows who was still connected after them. */
  listClients(): void {
    if (this.#stream.writable) this.#stream.write('CLIENT LIST\r\n');
  }

  close(): void {
    this.#stream.destroy();
  }

  #start(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#onStart = (refusal) => (refusal ? reject(refusal) : resolve());
      const clientListeners = this.#stream.listeners('data') as ((chunk: Buffer) => void)[];
      this.#stream.on('data', (chunk: Buffer) => this.#read(chunk));
      for (const listener of clientListeners) this.#stream.off('data', listener);
      this.#stream.once('close', () => reject(new ConnectionLost('connection lost')));
      this.#stream.write('CLIENT LIST\r\nMONITOR\r\n');
    });
  }

  #read(chunk: Buffer): void {
    for (let start = 0; start < chunk.length; ) {
      const end = chunk.indexOf(LINE_FEED, start);
      if (!this.#listing) this.#bytes += (end < 0 ? chunk.length : end) - start;
      const room = (this.#listing ? CLIENT_LINE : MONITOR_LINE_START) - this.#line.length;
      this.#line += chunk.toString('latin1', start, Math.min(end < 0 ? chunk.length : end, start + room));
      if (end < 0) return;
      const line = this.#line;
      this.#line = '';
      this.#take(line);
      start = end + 1;
    }
  }

  #take(line: string): void {
    if (this.#listing && line !== '\r') {
      this.#listing.push(line);
    } else if (this.#listing) {
      const clients = parseClientList(this.#listing.join('\n'));
      this.#listing = undefined;
      this.#listener.onClients(clients);
    } else if (line.startsWith('$')) {
      this.#listing = [];
    } else if (line.startsWith('-')) {
      this.#onStart?.(new ServerError(line.slice(1).trim()));
    } else if (line === '+OK\r') {
      this.#onStart?.();
    } else {
      const command = parseMonitorLine(line);
      if (command) this.#listener.onCommand({ ...command, at: command.at - this.#aheadMs });
    }
  }
}
