import { ProtocolError, parseInteger, Tokenizer } from '../../core/redis/tokenizer';
import type { ForwardedReply } from '../programs/exchange';
import { CommandSummary } from './command-summary';

/** The outline of a reply or a push. The scanner reuses it for the next one. */
export interface Frame {
  /** Its first byte, such as `+` or `*`. */
  type: string;
  isNull: boolean;
  scalar: ForwardedReply['scalar'];
  /** The error code, of the frame itself or of its first element that is an error. */
  code: string | undefined;
  /** The beginning of a status, or the first element if it may name a kind of push. */
  word: string | undefined;
  /** The channel of a message, or the pattern that it matched. */
  channel?: string | undefined;
  /** The last integer among the elements of a push or of the reply to WAIT: the number of subscriptions or replicas. */
  count: number;
}

export interface FrameHandler {
  /** Whether the first element of an array has to be read, because the array may be a push of RESP2. */
  expectsPushes(): boolean;
  /** Whether the frame will be the reply to WAIT or WAITAOF. */
  expectsCount(): boolean;
  /** Called with the first byte of each frame, which may be followed by something other than RESP. */
  onFrameStart(type: string): void;
  onFrame(frame: Readonly<Frame>): void;
}

/** Enough for an error code, and for the time stamp that begins a line of MONITOR. */
const MAX_STATUS_BYTES = 32;

const MAX_DEPTH = 1024;

const [ZERO, ONE, FALSE, TRUE] = Buffer.from('01ft');

/** Scripts can return any text as an error, so only a word in capitals counts as a code. */
const errorCode = (message: string): string => /^[A-Z]+(?= |$)/.exec(message)?.[0] ?? 'ERR';

/** Finds the frames in what a server sends, in RESP2 or RESP3. */
export class ReplyScanner extends Tokenizer {
  readonly #frame: Frame = {
    type: '',
    isNull: false,
    scalar: undefined,
    code: undefined,
    word: undefined,
    count: 0,
  };
  /** The aggregates that are open, with the number of elements that each still lacks. */
  readonly #open: { left: number; readonly isAttribute: boolean }[] = [];
  #wantsWord = false;
  #isBulkError = false;

  constructor(private readonly handler: FrameHandler) {
    super();
  }

  protected onLine(bytes: Buffer, start: number, end: number): void {
    const depth = this.#open.length;
    // A master sends empty lines while it prepares a snapshot for a replica.
    if (start === end && depth === 0) return;
    const type = String.fromCharCode(bytes[start] ?? 0);
    const frame = this.#frame;
    const wantsWord = this.#wantsWord;
    this.#wantsWord = false;
    if (depth === 0) this.#begin(type);
    switch (type) {
      case '+':
        if (depth === 0) frame.word = statusOf(bytes, start, end);
        if (depth === 0 && frame.word === 'OK') frame.scalar = 'one';
        break;
      case '-':
        if (depth <= 1) frame.code ??= errorCode(statusOf(bytes, start, end));
        break;
      case ':':
        if (depth === 0) frame.scalar = scalarOf(bytes, start, end);
        if ((depth === 1 && frame.word?.endsWith('subscribe')) || this.handler.expectsCount())
          frame.count = parseInteger(bytes, start + 1, end);
        break;
      case '_':
        frame.isNull = depth === 0;
        break;
      case '#':
        if (depth === 0) frame.scalar = scalarOf(bytes, start, end);
        break;
      case ',':
      case '(':
        break;
      default:
        if (this.#openSized(type, bytes, start, end, wantsWord)) return;
    }
    this.#endElement();
  }

  protected onBulk(word: string | undefined): void {
    if (word !== undefined && this.#isBulkError) this.#frame.code ??= errorCode(word);
    else if (word !== undefined && this.#frame.word !== undefined) this.#frame.channel = word;
    else if (word !== undefined) {
      this.#frame.word = word;
      this.#wantsWord = word.endsWith('message') && (this.#open[0]?.left ?? 0) > 1;
    }
    this.#endElement();
  }

  #begin(type: string): void {
    const frame = this.#frame;
    frame.type = type;
    frame.isNull = false;
    frame.scalar = undefined;
    frame.code = undefined;
    frame.word = undefined;
    frame.channel = undefined;
    frame.count = 0;
    this.handler.onFrameStart(type);
  }

  /** Begins a string or an aggregate. @returns whether more of it follows */
  #openSized(type: string, bytes: Buffer, start: number, end: number, wantsWord: boolean): boolean {
    if (!'$=!*>~%|'.includes(type)) throw new ProtocolError('the server does not speak RESP');
    const depth = this.#open.length;
    const length = parseInteger(bytes, start + 1, end);
    if (length < 0) {
      this.#frame.isNull = depth === 0;
      return false;
    }
    if ('$=!'.includes(type)) {
      this.#isBulkError = type === '!';
      this.expectBulk(length, this.#isBulkError ? depth <= 1 : wantsWord);
      return true;
    }
    if (length === 0) return type === '|';
    if (depth === MAX_DEPTH) throw new ProtocolError('a reply is nested too deeply');
    this.#open.push({ left: type === '%' || type === '|' ? length * 2 : length, isAttribute: type === '|' });
    this.#wantsWord = depth === 0 && (type === '>' || (type === '*' && this.handler.expectsPushes()));
    return true;
  }

  #endElement(): void {
    for (let inner = this.#open.at(-1); inner; inner = this.#open.at(-1)) {
      if (--inner.left > 0) return;
      this.#open.pop();
      // An attribute only annotates the element that follows it.
      if (inner.isAttribute) return;
    }
    this.handler.onFrame(this.#frame);
  }
}

function scalarOf(bytes: Buffer, start: number, end: number): Frame['scalar'] {
  if (end - start !== 2) return 'number';
  const byte = bytes[start + 1];
  if (byte === ZERO || byte === FALSE) return 'zero';
  return byte === ONE || byte === TRUE ? 'one' : 'number';
}

function statusOf(bytes: Buffer, start: number, end: number): string {
  // The most frequent reply needs no new string.
  if (end - start === 3 && bytes[start + 1] === 0x4f && bytes[start + 2] === 0x4b) return 'OK';
  return bytes.toString('latin1', start + 1, Math.min(end, start + 1 + MAX_STATUS_BYTES));
}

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
