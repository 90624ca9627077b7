import { NotRedisError } from '../../core/redis/reply';
import { ProtocolError, parseRespInteger, RespTokenizer } from '../../core/redis/tokenizer';
import type { RespReply } from './typed-command';

const NOT_RESP2_MESSAGE = 'the reply is not in RESP2';

/** How much of a reply is kept. */
const REPLY_LIMITS = { bytes: 32 * 1024, values: 1000 } as const;

export interface ParsedReply {
  readonly reply: RespReply;
  readonly isTruncated: boolean;
  /** Where it ends in its last chunk. In a stream, the next reply begins there. */
  readonly endOffsetInChunk: number;
}

/**
 * Reads one RESP2 reply of any size in constant memory: it keeps the beginning, and skips the rest. Client libraries
 * would buffer the whole reply, and drop its types.
 */
export class TruncatingReplyReader extends RespTokenizer {
  readonly #root: RespReply[] = [];
  /** The arrays that are not complete yet, outermost first. */
  readonly #openArrays = [{ items: this.#root, missing: 1 }];
  /** Receives the beginning of the string that is arriving. */
  #pendingString: Buffer | undefined;
  #bytesLeft: number = REPLY_LIMITS.bytes;
  #valuesLeft: number = REPLY_LIMITS.values;
  #isTruncated = false;

  /** @returns the reply once it is complete @throws NotRedisError */
  read(chunk: Buffer): ParsedReply | undefined {
    try {
      this.push(chunk);
    } catch (error) {
      throw error instanceof ProtocolError ? new NotRedisError(NOT_RESP2_MESSAGE, { cause: error }) : error;
    }
    const [reply] = this.#root;
    return reply && this.#isComplete
      ? { reply, isTruncated: this.#isTruncated, endOffsetInChunk: this.position }
      : undefined;
  }

  get #isComplete(): boolean {
    return !this.#pendingString && this.#openArrays.length === 0;
  }

  protected onBulk(content = ''): void {
    this.#pendingString?.write(content, 'latin1');
    this.#pendingString = undefined;
    if (this.#isComplete) this.stop();
  }

  protected onLine(bytes: Buffer, start: number, end: number): void {
    this.#isTruncated ||= this.#valuesLeft-- <= 0 || this.#bytesLeft === 0;
    const isKept = !this.#isTruncated;
    const value = this.#parseHeader(bytes, start, end);
    const parent = this.#openArrays.at(-1);
    if (parent) parent.missing--;
    if (isKept) parent?.items.push(value);
    if (value.kind === 'array') this.#openArrays.push({ items: value.items, missing: value.length });
    while (this.#openArrays.at(-1)?.missing === 0) this.#openArrays.pop();
    if (this.#isComplete) this.stop();
  }

  #parseHeader(bytes: Buffer, start: number, end: number): RespReply {
    const type = bytes.toString('latin1', start, start + 1);
    const from = start + 1;
    if (type === ':') return { kind: 'integer', value: bytes.toString('latin1', from, end) };
    if (type === '+' || type === '-') {
      const value = bytes.toString('utf8', from, from + this.#reserveBytes(end - from));
      return { kind: type === '+' ? 'status' : 'error', value };
    }
    if (type !== '$' && type !== '*') throw new NotRedisError(NOT_RESP2_MESSAGE);
    const length = parseRespInteger(bytes, from, end);
    if (length < 0) return { kind: 'nil' };
    if (type === '*') return { kind: 'array', length, items: [] };
    this.#pendingString = Buffer.alloc(this.#reserveBytes(length));
    this.expectBulk(length, true, this.#pendingString.length);
    return { kind: 'string', bytes: this.#pendingString };
  }

  /** How many of these bytes may be kept. */
  #reserveBytes(bytes: number): number {
    const kept = this.#isTruncated ? 0 : Math.min(bytes, this.#bytesLeft);
    this.#bytesLeft -= kept;
    this.#isTruncated ||= kept < bytes;
    return kept;
  }
}
