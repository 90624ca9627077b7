import { Cancelled, errorMessage } from '../../core/model/failure';
import { MASK, maskSecrets } from '../../core/model/mask';
import { OWN_CLIENT_NAME } from '../../core/model/parse/client-list';
import { text } from '../../core/model/text';
import { ConnectionLost } from '../../core/redis/reply';
import type { TypedCommand } from './command-line';
import type { ConsoleConnection } from './console-connection';
import { type ConsoleEntry, type ConsoleNote, infoNote, warningNote } from './entry';
import { type MaskedLine, maskReply } from './hide-passwords';
import { formatReply } from './print-reply';
import type { ParsedReply } from './reply-reader';
import type { ConsoleTranscript } from './transcript';
import { isCommand } from './typed-command';

/** Messages within this interval reach the dashboard together. */
const UPDATE_INTERVAL_MS = 200;

export interface StreamSource extends TypedCommand {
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
  #updateTimer: NodeJS.Timeout | undefined;
  #hasTimedOut = false;

  constructor(
    private readonly source: StreamSource,
    private readonly transcript: ConsoleTranscript,
    private entry: ConsoleEntry,
  ) {
    this.#pollers = new Set(source.pollers);
  }

  /**
   * Resolves with the entry once the server has accepted the command, or else with its refusal.
   * @param stop ends the stream, and is aborted when it ends
   * @throws ConnectionLost, NotRedis, Cancelled before the first reply
   */
  start(stop: AbortController): Promise<ConsoleEntry | ParsedReply> {
    const { connection, command } = this.source;
    const timeLimitTimer = setTimeout(() => {
      this.#hasTimedOut = true;
      stop.abort();
    }, STREAM_LIMITS.minutes * 60_000);
    return new Promise((resolve, reject) => {
      const onReply = (response: ParsedReply): boolean => {
        const isFirst = this.#tail.count === 0;
        if (isFirst && response.reply.kind === 'error') {
          resolve(response);
          return true;
        }
        this.#addMessage(response);
        if (isFirst) resolve(this.#updateEntry({}));
        else this.#updateTimer ??= setTimeout(() => this.#updateEntry({}), UPDATE_INTERVAL_MS);
        return this.#tail.count >= STREAM_LIMITS.messages;
      };
      const onEnd = (error?: unknown): void => {
        clearTimeout(timeLimitTimer);
        stop.abort();
        if (this.#tail.count === 0) reject(error);
        else this.#finish(error);
      };
      connection.listen(command, stop.signal, onReply).then(() => onEnd(), onEnd);
    });
  }

  #addMessage({ reply, isTruncated }: ParsedReply): void {
    const { args, masked, passwords } = this.source;
    const sender = reply.kind === 'status' ? senderOf(reply.value) : undefined;
    if (sender && reply.kind === 'status') {
      if (reply.value.endsWith(`"SETNAME" "${OWN_CLIENT_NAME}"`)) this.#pollers.add(sender);
      if (this.#pollers.has(sender)) return;
    }
    const lines = formatReply(maskReply(reply, masked, passwords), args);
    this.#tail.add([
      ...(sender ? lines.map((line) => maskMonitorLine(line, passwords)) : lines),
      ...(isTruncated ? ['…'] : []),
    ]);
  }

  #updateEntry(change: Partial<ConsoleEntry>): ConsoleEntry {
    clearTimeout(this.#updateTimer);
    this.#updateTimer = undefined;
    const { lines, dropped } = this.#tail;
    this.entry = this.transcript.update(this.entry, { reply: lines, stream: { dropped }, ...change });
    return this.entry;
  }

  #finish(error: unknown): void {
    const note = this.#whyEnded(error);
    this.#updateEntry({ state: note.tone === 'warning' ? 'failed' : 'done', note });
  }

  #whyEnded(error: unknown): ConsoleNote {
    if (error === undefined)
      return infoNote(text('Stopped at the limit of {0} messages.', STREAM_LIMITS.messages));
    if (this.#hasTimedOut)
      return infoNote(text('Stopped at the limit of {0} minutes.', STREAM_LIMITS.minutes));
    const { node, masked } = this.source;
    if (error instanceof ConnectionLost)
      return warningNote(
        text(
          'The connection to {0} was closed, so no more messages can arrive. That happens when a node stops, and when sentinels reconfigure it in a failover.',
          node.name,
        ),
        node,
        masked.line,
      );
    return error instanceof Cancelled
      ? infoNote(text('Stopped listening.'))
      : warningNote(text('No more messages can arrive from {0}: {1}', node.name, errorMessage(error)));
  }
}

/** A stream ends by itself after this many messages or minutes: MONITOR slows a server down, and is easily forgotten. */
export const STREAM_LIMITS = { messages: 10_000, minutes: 10, atOnce: 6 } as const;

/** How much of a stream is kept. */
const TAIL_LIMITS = { lines: 300, characters: 32 * 1024 } as const;

/** Whether the server keeps replying to a command until the connection ends. */
export const isStreamingCommand = (args: readonly string[]): boolean =>
  isCommand(args, 'SUBSCRIBE', 'PSUBSCRIBE', 'SSUBSCRIBE', 'MONITOR');

/** The latest messages of a stream. */
export class StreamTail {
  readonly #messages: (readonly string[])[] = [];
  #lineCount = 0;
  #characterCount = 0;
  /** The number of all messages, kept or not. */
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
    this.#adjustSize(message, 1);
    while (
      this.#messages.length > 1 &&
      (this.#lineCount > TAIL_LIMITS.lines || this.#characterCount > TAIL_LIMITS.characters)
    )
      this.#adjustSize(this.#messages.shift() ?? [], -1);
  }

  #adjustSize(message: readonly string[], sign: 1 | -1): void {
    this.#lineCount += sign * message.length;
    this.#characterCount += sign * message.join('').length;
  }
}

const MONITOR_LINE_PATTERN = /^(\S+ \[\d+ (\S+)\] )(.*)$/s;

/** The address of the connection that sent a command which MONITOR shows. */
const senderOf = (line: string): string | undefined => MONITOR_LINE_PATTERN.exec(line)?.[2];

/** A line of MONITOR without passwords. Older servers show them. */
export function maskMonitorLine(line: string, knownPasswords: ReadonlySet<string>): string {
  const [, prefix = '', , command = line] = MONITOR_LINE_PATTERN.exec(line) ?? [];
  let masked = /^"(?:auth|hello|migrate|config|acl|sentinel)"/i.test(command)
    ? maskSecrets(command)
    : command;
  for (const password of knownPasswords) masked = masked.replaceAll(JSON.stringify(password), `"${MASK}"`);
  return prefix + masked;
}
