import { ProtocolError, parseInteger, Tokenizer } from '../../core/redis/tokenizer';
import { CommandSummary } from './command-summary';

const [ARRAY, BULK] = Buffer.from('*$');

const INLINE_WORD = /"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|\S+/g;

/** Hears where the parts of a command end in the current chunk. An inline command has no such parts. */
export interface CommandBounds {
  onNameEnd(end: number, name: string): void;
  onCommandEnd(end: number): void;
}

/** Finds the commands in what a client sends: arrays of bulk strings, or inline commands. */
export class CommandScanner extends Tokenizer {
  bounds: CommandBounds | undefined;
  /** The number of words of the current command; 0 between commands. */
  #length = 0;
  #position = 0;
  #command: CommandSummary | undefined;

  constructor(private readonly onCommand: (command: CommandSummary) => void) {
    super();
  }

  get isBetweenCommands(): boolean {
    return this.#length === 0;
  }

  protected onLine(bytes: Buffer, start: number, end: number): void {
    if (this.#length > 0) {
      const length = bytes[start] === BULK ? parseInteger(bytes, start + 1, end) : -1;
      if (length < 0) throw new ProtocolError('an argument is not a bulk string');
      this.expectBulk(length, this.#command?.wants(this.#position) ?? true);
    } else if (bytes[start] === ARRAY) this.#length = Math.max(0, parseInteger(bytes, start + 1, end));
    else this.#readInline(bytes.toString('latin1', start, end));
  }

  protected onBulk(word: string | undefined): void {
    if (!this.#command) {
      this.#command = new CommandSummary(word ?? '', this.#length - 1);
      this.bounds?.onNameEnd(this.position, this.#command.name);
    } else if (word !== undefined) this.#command.take(word);
    if (++this.#position < this.#length) return;
    const command = this.#command;
    this.#command = undefined;
    this.#length = 0;
    this.#position = 0;
    this.bounds?.onCommandEnd(this.position);
    this.onCommand(command);
  }

  #readInline(line: string): void {
    const words = [...line.matchAll(INLINE_WORD)].map(([word, double, single]) => double ?? single ?? word);
    const [name] = words;
    // Servers ignore empty lines.
    if (name === undefined) return;
    if (!/^[!-~]+$/.test(name)) throw new ProtocolError('the client does not speak RESP');
    const command = new CommandSummary(name, words.length - 1);
    for (const [position, word] of words.entries())
      if (position > 0 && command.wants(position)) command.take(word);
    this.onCommand(command);
  }
}
