import type { Duplex } from 'node:stream';
import type { ListedClient } from '../model/parse/client-list';
import { type MonitoredCommand, type SentCommand, withoutArguments } from '../model/parse/monitor';
import { timeLimits } from '../time-limits';
import type { Target } from './dial';
import { MonitorParser } from './monitor-parser';
import { openClient } from './open-client';
import { ConnectionLost, type ServerError, within } from './reply';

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
  readonly #stream: Duplex;
  readonly #listener: FeedListener;
  /** How far the server's clock is ahead of ours, ms. */
  readonly #aheadMs: number;
  readonly #parser = new MonitorParser(MAX_COMMAND_BYTES);
  #onStart: ((refusal?: ServerError) => void) | undefined;

  private constructor(stream: Duplex, listener: FeedListener, aheadMs: number) {
    this.#stream = stream;
    this.#listener = listener;
    this.#aheadMs = aheadMs;
  }

  /** @throws NoRoute, NoReply; ServerError if the user may not use MONITOR */
  static async open(target: Target, listener: FeedListener): Promise<CommandFeed> {
    const { redis, stream } = await openClient(target, timeLimits.reply);
    try {
      const [seconds, micros] = await within(timeLimits.reply, redis.time());
      const feed = new CommandFeed(
        stream,
        listener,
        Number(seconds) * 1000 + Number(micros) / 1000 - Date.now(),
      );
      await within(timeLimits.reply, feed.#start());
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
    return this.#parser.commandBytes;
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
    for (const event of this.#parser.push(chunk)) {
      if (event.kind === 'clients') this.#listener.onClients(event.clients);
      else if (event.kind === 'reply') this.#onStart?.(event.refusal);
      else if (event.kind === 'command')
        this.#listener.onCommand(
          {
            ...withoutArguments(event.command),
            at: event.command.at - this.#aheadMs,
          },
          event.command,
        );
    }
  }
}
