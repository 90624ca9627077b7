import type { Duplex } from 'node:stream';
import type { ListedClient } from '../model/parse/client-list';
import { type MonitoredCommand, type SentCommand, withoutArguments } from '../model/parse/monitor';
import { timeLimits } from '../time-limits';
import type { Target } from './dial';
import { MonitorParser } from './monitor-parser';
import { openClient } from './open-client';
import { ConnectionLost, within } from './reply';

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
