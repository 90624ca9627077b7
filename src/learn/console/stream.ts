import { Cancelled, errorMessage } from '../../core/model/failure';
import { MASK, maskSecrets } from '../../core/model/mask';
import { OWN_CLIENT_NAME } from '../../core/model/parse/client-list';
import { isCommand } from '../../core/model/parse/typed-command';
import { text } from '../../core/model/text';
import type { ConsoleConnection } from '../../core/redis/console-connection';
import { ConnectionLost } from '../../core/redis/reply';
import type { ReadReply } from '../../core/redis/reply-reader';
import type { Transcript } from '../exercises/transcript';
import type { Typed } from './command-line';
import { type ConsoleEntry, info, type Note, warning } from './entry';
import { type MaskedLine, maskReply } from './hide-passwords';
import { printReply } from './print-reply';

/** Messages within this interval reach the dashboard together, ms. */
const GATHER_MS = 200;

export interface StreamSource extends Typed {
  readonly command: readonly Uint8Array[];
  readonly masked: MaskedLine;
  readonly passwords: ReadonlySet<string>;
  /** Open, and used for nothing else. */
  readonly connection: ConsoleConnection;
  /** The addresses of the extension's own connections, whose polling would drown everything else in MONITOR. */
  readonly pollers: readonly string[];
}

/** A running SUBSCRIBE or MONITOR, which keeps its entry up to date until it ends. */
export class ConsoleStream {
  readonly #tail = new StreamTail();
  readonly #pollers: Set<string>;
  #gathering: NodeJS.Timeout | undefined;
  #isOverdue = false;

  constructor(
    private readonly source: StreamSource,
    private readonly transcript: Transcript,
    private entry: ConsoleEntry,
  ) {
    this.#pollers = new Set(source.pollers);
  }

  /**
   * Resolves with the entry once the server has accepted the command, or else with its refusal.
   * @param stop ends the stream, and is aborted when it ends
   * @throws ConnectionLost, NotRedis, Cancelled before the first reply
   */
  start(stop: AbortController): Promise<ConsoleEntry | ReadReply> {
    const { connection, command } = this.source;
    const limit = setTimeout(() => {
      this.#isOverdue = true;
      stop.abort();
    }, STREAM_LIMITS.minutes * 60_000);
    return new Promise((resolve, reject) => {
      const take = (read: ReadReply): boolean => {
        const isFirst = this.#tail.count === 0;
        if (isFirst && read.reply.kind === 'error') {
          resolve(read);
          return true;
        }
        this.#add(read);
        if (isFirst) resolve(this.#tell({}));
        else this.#gathering ??= setTimeout(() => this.#tell({}), GATHER_MS);
        return this.#tail.count >= STREAM_LIMITS.messages;
      };
      const end = (error?: unknown): void => {
        clearTimeout(limit);
        stop.abort();
        if (this.#tail.count === 0) reject(error);
        else this.#finish(error);
      };
      connection.listen(command, stop.signal, take).then(() => end(), end);
    });
  }

  #add({ reply, isCut }: ReadReply): void {
    const { words, masked, passwords } = this.source;
    const sender = reply.kind === 'status' ? senderOf(reply.value) : undefined;
    if (sender && reply.kind === 'status') {
      if (reply.value.endsWith(`"SETNAME" "${OWN_CLIENT_NAME}"`)) this.#pollers.add(sender);
      if (this.#pollers.has(sender)) return;
    }
    const lines = printReply(maskReply(reply, masked, passwords), words);
    this.#tail.add([
      ...(sender ? lines.map((line) => maskMonitored(line, passwords)) : lines),
      ...(isCut ? ['…'] : []),
    ]);
  }

  #tell(change: Partial<ConsoleEntry>): ConsoleEntry {
    clearTimeout(this.#gathering);
    this.#gathering = undefined;
    const { lines, dropped } = this.#tail;
    this.entry = this.transcript.update(this.entry, { reply: lines, stream: { dropped }, ...change });
    return this.entry;
  }

  #finish(error: unknown): void {
    const note = this.#whyEnded(error);
    this.#tell({ state: note.tone === 'warning' ? 'failed' : 'done', note });
  }

  #whyEnded(error: unknown): Note {
    if (error === undefined)
      return info(text('Stopped at the limit of {0} messages.', STREAM_LIMITS.messages));
    if (this.#isOverdue) return info(text('Stopped at the limit of {0} minutes.', STREAM_LIMITS.minutes));
    const { node, masked } = this.source;
    if (error instanceof ConnectionLost)
      return warning(
        text(
          'The connection to {0} was closed, so no more messages can arrive. That happens when a node stops, and when sentinels reconfigure it in a failover.',
          node.name,
        ),
        node,
        masked.line,
      );
    return error instanceof Cancelled
      ? info(text('Stopped listening.'))
      : warning(text('No more messages can arrive from {0}: {1}', node.name, errorMessage(error)));
  }
}

/** A stream ends by itself after this many messages or minutes: MONITOR slows a server down, and is easily forgotten. */
export const STREAM_LIMITS = { messages: 10_000, minutes: 10, atOnce: 6 } as const;

/** How much of a stream is kept. */
const KEPT = { lines: 300, characters: 32 * 1024 } as const;

/** Whether the server keeps replying to a command until the connection ends. */
export const isStream = (words: readonly string[]): boolean =>
  isCommand(words, 'SUBSCRIBE', 'PSUBSCRIBE', 'SSUBSCRIBE', 'MONITOR');

/** The latest messages of a stream. */
export class StreamTail {
  readonly #messages: (readonly string[])[] = [];
  #lines = 0;
  #characters = 0;
  /** Of all messages, kept or not. */
  count = 0;

  get dropped(): number {
    return this.count - this.#messages.length;
  }

  get lines(): string[] {
    return this.#messages.flat();
  }

  add(message: readonly string[]): void {
    this.count++;
    this.#messages.push(message);
    this.#measure(message, 1);
    while (this.#messages.length > 1 && (this.#lines > KEPT.lines || this.#characters > KEPT.characters))
      this.#measure(this.#messages.shift() ?? [], -1);
  }

  #measure(message: readonly string[], sign: 1 | -1): void {
    this.#lines += sign * message.length;
    this.#characters += sign * message.join('').length;
  }
}

const MONITORED = /^(\S+ \[\d+ (\S+)\] )(.*)$/s;

/** The address of the connection that sent a command which MONITOR shows. */
const senderOf = (line: string): string | undefined => MONITORED.exec(line)?.[2];

/** A line of MONITOR without passwords. Older servers show them. */
export function maskMonitored(line: string, known: ReadonlySet<string>): string {
  const [, start = '', , command = line] = MONITORED.exec(line) ?? [];
  let masked = /^"(?:auth|hello|migrate|config|acl|sentinel)"/i.test(command)
    ? maskSecrets(command)
    : command;
  for (const password of known) masked = masked.replaceAll(JSON.stringify(password), `"${MASK}"`);
  return start + masked;
}
