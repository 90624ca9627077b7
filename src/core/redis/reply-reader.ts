import type { TypedReply } from '../model/parse/typed-command';
import { NotRedis } from './reply';
import { ProtocolError, parseInteger, Tokenizer } from './tokenizer';

const NOT_RESP2 = 'the reply is not in RESP2';

/** How much of a reply is kept. */
const LIMITS = { bytes: 32 * 1024, values: 1000 } as const;

export interface ReadReply {
  readonly reply: TypedReply;
  readonly isCut: boolean;
  /** Where it ends in its last chunk. In a stream, the next reply begins there. */
  readonly end: number;
}

/**
 * Reads one RESP2 reply of any size in constant memory: it keeps the beginning, and skips the rest. Client libraries
 * would buffer the whole reply, and drop its types.
 */
export class ReplyReader extends Tokenizer {
  readonly #root: TypedReply[] = [];
  /** The arrays that are not complete yet, outermost first. */
  readonly #open = [{ items: this.#root, missing: 1 }];
  /** Receives the beginning of the string that is arriving. */
  #string: Buffer | undefined;
  #bytesLeft: number = LIMITS.bytes;
  #valuesLeft: number = LIMITS.values;
  #isCut = false;

  /** @returns the reply once it is complete @throws NotRedis */
  read(chunk: Buffer): ReadReply | undefined {
    try {
      this.push(chunk);
    } catch (error) {
      throw error instanceof ProtocolError ? new NotRedis(NOT_RESP2, { cause: error }) : error;
    }
    const [reply] = this.#root;
    return reply && this.#isComplete ? { reply, isCut: this.#isCut, end: this.position } : undefined;
  }

  get #isComplete(): boolean {
    return !this.#string && this.#open.length === 0;
  }

  protected onBulk(word = ''): void {
    this.#string?.write(word, 'latin1');
    this.#string = undefined;
    if (this.#isComplete) this.stop();
  }

  protected onLine(bytes: Buffer, start: number, end: number): void {
    this.#isCut ||= this.#valuesLeft-- <= 0 || this.#bytesLeft === 0;
    const isKept = !this.#isCut;
    const value = this.#begin(bytes, start, end);
    const parent = this.#open.at(-1);
    if (parent) parent.missing--;
    if (isKept) parent?.items.push(value);
    if (value.kind === 'array') this.#open.push({ items: value.items, missing: value.length });
    while (this.#open.at(-1)?.missing === 0) this.#open.pop();
    if (this.#isComplete) this.stop();
  }

  #begin(bytes: Buffer, start: number, end: number): TypedReply {
    const type = bytes.toString('latin1', start, start + 1);
    const from = start + 1;
    if (type === ':') return { kind: 'integer', value: bytes.toString('latin1', from, end) };
    if (type === '+' || type === '-') {
      const value = bytes.toString('utf8', from, from + this.#take(end - from));
      return { kind: type === '+' ? 'status' : 'error', value };
    }
    if (type !== '$' && type !== '*') throw new NotRedis(NOT_RESP2);
    const length = parseInteger(bytes, from, end);
    if (length < 0) return { kind: 'nil' };
    if (type === '*') return { kind: 'array', length, items: [] };
    this.#string = Buffer.alloc(this.#take(length));
    this.expectBulk(length, true, this.#string.length);
    return { kind: 'string', bytes: this.#string };
  }

  /** How many of these bytes may be kept. */
  #take(bytes: number): number {
    const kept = this.#isCut ? 0 : Math.min(bytes, this.#bytesLeft);
    this.#bytesLeft -= kept;
    this.#isCut ||= kept < bytes;
    return kept;
  }
}
