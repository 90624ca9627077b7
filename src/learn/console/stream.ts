import { Cancelled, errorMessage } from '../../core/model/failure';
import { maskSecrets, SECRET_MASK } from '../../core/model/mask';
import { TOPOLOGY_LAB_CLIENT_NAME } from '../../core/model/parse/client-list';
import { text } from '../../core/model/text';
import { ConnectionLostError } from '../../core/redis/reply';
import type { EnteredCommand } from './command-line';
import type { ConsoleConnection } from './console-connection';
import { type ConsoleEntry, type ConsoleNote, infoNote, warningNote } from './entry';
import { type MaskedCommandLine, maskPasswordsInReply } from './hide-passwords';
import { formatReplyLikeRedisCli } from './print-reply';
import type { ParsedReply } from './reply-reader';
import type { ConsoleTranscript } from './transcript';
import { matchesCommandName } from './typed-command';

/** Messages within this interval reach the dashboard together. */
const UPDATE_INTERVAL_MS = 200;

export interface StreamingCommand extends EnteredCommand {
  readonly command: readonly Uint8Array[];
  readonly maskedLine: MaskedCommandLine;
  readonly passwords: ReadonlySet<string>;
  /** Open, and used for nothing else. */
  readonly connection: ConsoleConnection;
  /** The addresses of the extension's own connections, whose polling would drown everything else in MONITOR. */
  readonly pollerAddresses: readonly string[];
}

/** A running SUBSCRIBE or MONITOR, which keeps its entry up to date until it ends. */
export class ConsoleStream {
  readonly #tail = new StreamTail();
  readonly #pollerAddresses: Set<string>;
  #updateTimer: NodeJS.Timeout | undefined;
  #hasTimedOut = false;

  constructor(
    private readonly source: StreamingCommand,
    private readonly transcript: ConsoleTranscript,
    private entry: ConsoleEntry,
  ) {
    this.#pollerAddresses = new Set(source.pollerAddresses);
  }

  /**
   * Resolves with the entry once the server has accepted the command, or else with its refusal.
   * @param stopController ends the stream, and is aborted when it ends
   * @throws ConnectionLostError, NotRedisError, Cancelled before the first reply
   */
  start(stopController: AbortController): Promise<ConsoleEntry | ParsedReply> {
    const { connection, command } = this.source;
    const timeLimitTimer = setTimeout(() => {
      this.#hasTimedOut = true;
      stopController.abort();
    }, STREAM_LIMITS.minutes * 60_000);
    return new Promise((resolve, reject) => {
      const onReply = (response: ParsedReply): boolean => {
        const isFirst = this.#tail.totalCount === 0;
        if (isFirst && response.reply.kind === 'error') {
          resolve(response);
          return true;
        }
        this.#addMessage(response);
        if (isFirst) resolve(this.#updateEntry({}));
        else this.#updateTimer ??= setTimeout(() => this.#updateEntry({}), UPDATE_INTERVAL_MS);
        return this.#tail.totalCount >= STREAM_LIMITS.messages;
      };
      const onEnd = (error?: unknown): void => {
        clearTimeout(timeLimitTimer);
        stopController.abort();
        if (this.#tail.totalCount === 0) reject(error);
        else this.#finish(error);
      };
      connection.sendAndStreamReplies(command, stopController.signal, onReply).then(() => onEnd(), onEnd);
    });
  }

  #addMessage({ reply, isTruncated }: ParsedReply): void {
    const { args, maskedLine, passwords } = this.source;
    const senderAddress = reply.kind === 'status' ? monitorSenderAddressOf(reply.value) : undefined;
    if (senderAddress && reply.kind === 'status') {
      if (reply.value.endsWith(`"SETNAME" "${TOPOLOGY_LAB_CLIENT_NAME}"`))
        this.#pollerAddresses.add(senderAddress);
      if (this.#pollerAddresses.has(senderAddress)) return;
    }
    const lines = formatReplyLikeRedisCli(maskPasswordsInReply(reply, maskedLine, passwords), args);
    this.#tail.add([
      ...(senderAddress ? lines.map((line) => maskMonitorLine(line, passwords)) : lines),
      ...(isTruncated ? ['…'] : []),
    ]);
  }

  #updateEntry(change: Partial<ConsoleEntry>): ConsoleEntry {
    clearTimeout(this.#updateTimer);
    this.#updateTimer = undefined;
    const { lines, droppedCount: dropped } = this.#tail;
    this.entry = this.transcript.update(this.entry, { reply: lines, stream: { dropped }, ...change });
    return this.entry;
  }

  #finish(error: unknown): void {
    const note = this.#describeEnd(error);
    this.#updateEntry({ state: note.tone === 'warning' ? 'failed' : 'done', note });
  }

  #describeEnd(error: unknown): ConsoleNote {
    if (error === undefined)
      return infoNote(text('Stopped at the limit of {0} messages.', STREAM_LIMITS.messages));
    if (this.#hasTimedOut)
      return infoNote(text('Stopped at the limit of {0} minutes.', STREAM_LIMITS.minutes));
    const { node, maskedLine } = this.source;
    if (error instanceof ConnectionLostError)
      return warningNote(
        text(
          'The connection to {0} was closed, so no more messages can arrive. That happens when a node stops, and when sentinels reconfigure it in a failover.',
          node.name,
        ),
        node,
        maskedLine.line,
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
  matchesCommandName(args, 'SUBSCRIBE', 'PSUBSCRIBE', 'SSUBSCRIBE', 'MONITOR');

/** The latest messages of a stream. */
export class StreamTail {
  readonly #messages: (readonly string[])[] = [];
  #lineCount = 0;
  #characterCount = 0;
  /** The number of all messages, kept or not. */
  totalCount = 0;

  get droppedCount(): number {
    return this.totalCount - this.#messages.length;
  }

  get lines(): string[] {
    return this.#messages.flat();
  }

  add(message: readonly string[]): void {
    this.totalCount++;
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
const monitorSenderAddressOf = (line: string): string | undefined => MONITOR_LINE_PATTERN.exec(line)?.[2];

/** A line of MONITOR without passwords. Older servers show them. */
export function maskMonitorLine(line: string, knownPasswords: ReadonlySet<string>): string {
  const [, prefix = '', , command = line] = MONITOR_LINE_PATTERN.exec(line) ?? [];
  let masked = /^"(?:auth|hello|migrate|config|acl|sentinel)"/i.test(command)
    ? maskSecrets(command)
    : command;
  for (const password of knownPasswords)
    masked = masked.replaceAll(JSON.stringify(password), `"${SECRET_MASK}"`);
  return prefix + masked;
}
