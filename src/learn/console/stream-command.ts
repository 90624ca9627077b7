import { MASK, maskSecrets } from '../../core/model/mask';
import { isCommand } from '../../core/model/parse/typed-command';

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
  #count = 0;

  /** Of all messages, kept or not. */
  get count(): number {
    return this.#count;
  }

  get dropped(): number {
    return this.#count - this.#messages.length;
  }

  get lines(): string[] {
    return this.#messages.flat();
  }

  add(message: readonly string[]): void {
    this.#count++;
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
export const senderOf = (line: string): string | undefined => MONITORED.exec(line)?.[2];

/** A line of MONITOR without passwords. Older servers show them. */
export function maskMonitored(line: string, known: ReadonlySet<string>): string {
  const [, start = '', , command = line] = MONITORED.exec(line) ?? [];
  let masked = /^"(?:auth|hello|migrate|config|acl|sentinel)"/i.test(command)
    ? maskSecrets(command)
    : command;
  for (const password of known) masked = masked.replaceAll(JSON.stringify(password), `"${MASK}"`);
  return start + masked;
}
