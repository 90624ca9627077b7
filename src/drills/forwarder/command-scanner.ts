import { ProtocolError, parseRespInteger, RespTokenizer } from '../../core/redis/tokenizer';
import { CommandSummary } from './command-summary';

const [ARRAY_BYTE, BULK_BYTE] = Buffer.from('*$');

const INLINE_ARGUMENT_PATTERN = /"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|\S+/g;

/** Is told where the parts of a command end in the current chunk. An inline command has no such parts. */
export interface CommandBoundsListener {
  onNameEnd(end: number, name: string): void;
  onCommandEnd(end: number): void;
}

/** Finds the commands in what a client sends: arrays of bulk strings, or inline commands. */
export class CommandScanner extends RespTokenizer {
  boundsListener: CommandBoundsListener | undefined;
  /** The number of words of the current command; 0 between commands. */
  #argumentCount = 0;
  #argumentIndex = 0;
  #command: CommandSummary | undefined;

  constructor(private readonly onCommand: (command: CommandSummary) => void) {
    super();
  }

  get isBetweenCommands(): boolean {
    return this.#argumentCount === 0;
  }

  protected onLine(bytes: Buffer, start: number, end: number): void {
    if (this.#argumentCount > 0) {
      const length = bytes[start] === BULK_BYTE ? parseRespInteger(bytes, start + 1, end) : -1;
      if (length < 0) throw new ProtocolError('an argument is not a bulk string');
      this.expectBulk(length, this.#command?.needsArgument(this.#argumentIndex) ?? true);
    } else if (bytes[start] === ARRAY_BYTE)
      this.#argumentCount = Math.max(0, parseRespInteger(bytes, start + 1, end));
    else this.#readInline(bytes.toString('latin1', start, end));
  }

  protected onBulk(arg: string | undefined): void {
    if (!this.#command) {
      this.#command = new CommandSummary(arg ?? '', this.#argumentCount - 1);
      this.boundsListener?.onNameEnd(this.position, this.#command.name);
    } else if (arg !== undefined) this.#command.takeArgument(arg);
    if (++this.#argumentIndex < this.#argumentCount) return;
    const command = this.#command;
    this.#command = undefined;
    this.#argumentCount = 0;
    this.#argumentIndex = 0;
    this.boundsListener?.onCommandEnd(this.position);
    this.onCommand(command);
  }

  #readInline(line: string): void {
    const args = [...line.matchAll(INLINE_ARGUMENT_PATTERN)].map(
      ([word, doubleQuoted, singleQuoted]) => doubleQuoted ?? singleQuoted ?? word,
    );
    const [name] = args;
    // Servers ignore empty lines.
    if (name === undefined) return;
    if (!/^[!-~]+$/.test(name)) throw new ProtocolError('the client does not speak RESP');
    const command = new CommandSummary(name, args.length - 1);
    for (const [position, arg] of args.entries())
      if (position > 0 && command.needsArgument(position)) command.takeArgument(arg);
    this.onCommand(command);
  }
}
