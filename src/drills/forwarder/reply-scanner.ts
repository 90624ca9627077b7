import { ProtocolError, parseRespInteger, RespTokenizer } from '../../core/redis/tokenizer';
import type { ForwardedReply } from './exchange';

/** The outline of a reply or a push. The scanner reuses it for the next one. */
export interface RespFrame {
  /** Its first byte, such as `+` or `*`. */
  type: string;
  isNull: boolean;
  scalar: ForwardedReply['scalar'];
  /** The error code, of the frame itself or of its first element that is an error. */
  errorCode: string | undefined;
  /** The beginning of a status, or the first element if it may name a kind of push. */
  leadingText: string | undefined;
  /** The channel of a message, or the pattern that it matched. */
  channel?: string | undefined;
  /** The last integer among the elements of a push or of the reply to WAIT: the number of subscriptions or replicas. */
  lastInteger: number;
}

export interface RespFrameHandler {
  /** Whether the first element of an array has to be read, because the array may be a push of RESP2. */
  expectsPushes(): boolean;
  /** Whether the frame will be the reply to WAIT or WAITAOF. */
  expectsWaitReply(): boolean;
  /** Called with the first byte of each frame, which may be followed by something other than RESP. */
  onFrameStart(type: string): void;
  onFrame(frame: Readonly<RespFrame>): void;
}

/** Enough for an error code, and for the time stamp that begins a line of MONITOR. */
const MAX_STATUS_BYTES = 32;

const MAX_NESTING_DEPTH = 1024;

const [ZERO_BYTE, ONE_BYTE, FALSE_BYTE, TRUE_BYTE] = Buffer.from('01ft');

/** Scripts can return any text as an error, so only a word in capitals counts as a code. */
const errorCode = (message: string): string => /^[A-Z]+(?= |$)/.exec(message)?.[0] ?? 'ERR';

/** Finds the frames in what a server sends, in RESP2 or RESP3. */
export class ReplyScanner extends RespTokenizer {
  readonly #frame: RespFrame = {
    type: '',
    isNull: false,
    scalar: undefined,
    errorCode: undefined,
    leadingText: undefined,
    lastInteger: 0,
  };
  /** The aggregates that are open, with the number of elements that each still lacks. */
  readonly #openAggregates: { remaining: number; readonly isAttribute: boolean }[] = [];
  #decodesNextBulk = false;
  #isBulkError = false;

  constructor(private readonly handler: RespFrameHandler) {
    super();
  }

  protected onLine(bytes: Buffer, start: number, end: number): void {
    const depth = this.#openAggregates.length;
    // A master sends empty lines while it prepares a snapshot for a replica.
    if (start === end && depth === 0) return;
    const type = String.fromCharCode(bytes[start] ?? 0);
    const frame = this.#frame;
    const decodesBulk = this.#decodesNextBulk;
    this.#decodesNextBulk = false;
    if (depth === 0) this.#beginFrame(type);
    switch (type) {
      case '+':
        if (depth === 0) frame.leadingText = statusOf(bytes, start, end);
        if (depth === 0 && frame.leadingText === 'OK') frame.scalar = 'one';
        break;
      case '-':
        if (depth <= 1) frame.errorCode ??= errorCode(statusOf(bytes, start, end));
        break;
      case ':':
        if (depth === 0) frame.scalar = scalarOf(bytes, start, end);
        if ((depth === 1 && frame.leadingText?.endsWith('subscribe')) || this.handler.expectsWaitReply())
          frame.lastInteger = parseRespInteger(bytes, start + 1, end);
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
        if (this.#beginStringOrAggregate(type, bytes, start, end, decodesBulk)) return;
    }
    this.#endElement();
  }

  protected onBulk(content: string | undefined): void {
    if (content !== undefined && this.#isBulkError) this.#frame.errorCode ??= errorCode(content);
    else if (content !== undefined && this.#frame.leadingText !== undefined) this.#frame.channel = content;
    else if (content !== undefined) {
      this.#frame.leadingText = content;
      this.#decodesNextBulk = content.endsWith('message') && (this.#openAggregates[0]?.remaining ?? 0) > 1;
    }
    this.#endElement();
  }

  #beginFrame(type: string): void {
    const frame = this.#frame;
    frame.type = type;
    frame.isNull = false;
    frame.scalar = undefined;
    frame.errorCode = undefined;
    frame.leadingText = undefined;
    frame.channel = undefined;
    frame.lastInteger = 0;
    this.handler.onFrameStart(type);
  }

  /** Begins a string or an aggregate. @returns whether more of it follows */
  #beginStringOrAggregate(
    type: string,
    bytes: Buffer,
    start: number,
    end: number,
    decodesBulk: boolean,
  ): boolean {
    if (!'$=!*>~%|'.includes(type)) throw new ProtocolError('the server does not speak RESP');
    const depth = this.#openAggregates.length;
    const length = parseRespInteger(bytes, start + 1, end);
    if (length < 0) {
      this.#frame.isNull = depth === 0;
      return false;
    }
    if ('$=!'.includes(type)) {
      this.#isBulkError = type === '!';
      this.expectBulk(length, this.#isBulkError ? depth <= 1 : decodesBulk);
      return true;
    }
    if (length === 0) return type === '|';
    if (depth === MAX_NESTING_DEPTH) throw new ProtocolError('a reply is nested too deeply');
    this.#openAggregates.push({
      remaining: type === '%' || type === '|' ? length * 2 : length,
      isAttribute: type === '|',
    });
    this.#decodesNextBulk = depth === 0 && (type === '>' || (type === '*' && this.handler.expectsPushes()));
    return true;
  }

  #endElement(): void {
    for (let innermost = this.#openAggregates.at(-1); innermost; innermost = this.#openAggregates.at(-1)) {
      if (--innermost.remaining > 0) return;
      this.#openAggregates.pop();
      // An attribute only annotates the element that follows it.
      if (innermost.isAttribute) return;
    }
    this.handler.onFrame(this.#frame);
  }
}

function scalarOf(bytes: Buffer, start: number, end: number): RespFrame['scalar'] {
  if (end - start !== 2) return 'number';
  const byte = bytes[start + 1];
  if (byte === ZERO_BYTE || byte === FALSE_BYTE) return 'zero';
  return byte === ONE_BYTE || byte === TRUE_BYTE ? 'one' : 'number';
}

function statusOf(bytes: Buffer, start: number, end: number): string {
  // The most frequent reply needs no new string.
  if (end - start === 3 && bytes[start + 1] === 0x4f && bytes[start + 2] === 0x4b) return 'OK';
  return bytes.toString('latin1', start + 1, Math.min(end, start + 1 + MAX_STATUS_BYTES));
}
