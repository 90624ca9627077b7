import type { Duplex } from 'node:stream';
import type { ClientListEntry } from '../../core/model/parse/client-list';
import {
  type CommandWithoutArguments,
  type MonitorFeedCommand,
  withoutArguments,
} from '../../core/model/parse/monitor';
import type { ServerTarget } from '../../core/redis/dial';
import { openRedisClient } from '../../core/redis/open-client';
import { ConnectionLostError, withReplyTimeout } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { MonitorFeedParser } from './monitor-parser';

export interface CommandFeedListener {
  /**
   * @param command the command, with its time by our clock
   * @param rawCommand the start of its line, which must not be kept
   */
  onCommand(command: CommandWithoutArguments, rawCommand: MonitorFeedCommand): void;
  /** The server's clients: before the first command, and after each {@link MonitorCommandFeed.listClients}. */
  onClients(clients: readonly ClientListEntry[]): void;
}

/** Enough for a command's name and first key. */
const MAX_COMMAND_BYTES = 512;

/**
 * The commands that a server executes (MONITOR). Only the start of each line is looked at, so values are never parsed or
 * kept. It more than doubles the server's work for each command: keep it short, or use it on a server that nobody needs.
 */
export class MonitorCommandFeed {
  readonly #parser = new MonitorFeedParser(MAX_COMMAND_BYTES);

  private constructor(private readonly stream: Duplex) {}

  /** @throws NoRouteError, NoReplyError; ServerError if the user may not use MONITOR */
  static async open(target: ServerTarget, listener: CommandFeedListener): Promise<MonitorCommandFeed> {
    const { redis, stream } = await openRedisClient(target, timeLimits.reply);
    try {
      const [seconds, micros] = await withReplyTimeout(timeLimits.reply, redis.time());
      const clockOffsetMs = Number(seconds) * 1000 + Number(micros) / 1000 - Date.now();
      const feed = new MonitorCommandFeed(stream);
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
  get receivedBytes(): number {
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
      this.stream.once('close', () => reject(new ConnectionLostError('connection lost')));
      this.stream.write('CLIENT LIST\r\nMONITOR\r\n');
    });
  }
}
