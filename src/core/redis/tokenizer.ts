const CR = 13;
const LF = 10;
const MINUS = 45;
const ZERO = 48;

/** The longest inline command that servers accept. The rest of a longer line is skipped. */
const MAX_LINE_BYTES = 64 * 1024;

/** The rest of a longer bulk string is skipped, unless more is asked for. */
const MAX_BULK_BYTES = 256;

/** The bytes are not the protocol, or a part of it that cannot be followed. The message never quotes them. */
export class ProtocolError extends Error {
  override readonly name = 'ProtocolError';
}

/** Splits a RESP stream into lines and bulk strings, in constant memory. */
export abstract class RespTokenizer {
  /** The beginning of a line that continues in the next chunk. */
  #partialLine: Buffer | undefined;
  /** The bytes of the current bulk string that are still to come, including its line break. */
  #bulkBytesLeft = 0;
  #bytesToKeep = 0;
  #bulk: string | undefined;
  #isStopped = false;
  #position = 0;

  /** Where the latest line or bulk string ends in the current chunk. */
  get position(): number {
    return this.#position;
  }

  /** @param end where the line break begins */
  protected abstract onLine(bytes: Buffer, start: number, end: number): void;

  /** @param content the beginning of the bulk string, if `expectBulk` asked for it */
  protected abstract onBulk(content: string | undefined): void;

  protected expectBulk(length: number, shouldKeepContent: boolean, maxBytes = MAX_BULK_BYTES): void {
    this.#bulkBytesLeft = length + 2;
    this.#bytesToKeep = shouldKeepContent ? Math.min(length, maxBytes) : 0;
    this.#bulk = shouldKeepContent ? '' : undefined;
  }

  /** Ignores all further bytes, also those of the current chunk. */
  stop(): void {
    this.#isStopped = true;
    this.#partialLine = undefined;
  }

  /** @throws ProtocolError */
  push(chunk: Buffer): void {
    for (let offset = 0; offset < chunk.length && !this.#isStopped;)
      offset = this.#bulkBytesLeft > 0 ? this.#readBulk(chunk, offset) : this.#readLine(chunk, offset);
  }

  #readBulk(chunk: Buffer, start: number): number {
    const length = Math.min(this.#bulkBytesLeft, chunk.length - start);
    if (this.#bytesToKeep > 0) {
      const keptBytes = Math.min(this.#bytesToKeep, length);
      this.#bulk += decodeCached(chunk, start, start + keptBytes);
      this.#bytesToKeep -= keptBytes;
    }
    this.#bulkBytesLeft -= length;
    if (this.#bulkBytesLeft === 0) {
      if (chunk[start + length - 1] !== LF) throw new ProtocolError('a string is longer than announced');
      this.#position = start + length;
      this.onBulk(this.#bulk);
    }
    return start + length;
  }

  #readLine(chunk: Buffer, start: number): number {
    // Most lines have a few bytes, for which a loop is faster than a call of indexOf.
    let end = start;
    while (end < chunk.length && chunk[end] !== LF) end++;
    this.#position = end + 1;
    const partial = this.#partialLine;
    const keptEnd = Math.min(end, start + MAX_LINE_BYTES - (partial?.length ?? 0));
    if (end < chunk.length && !partial) this.#emitLine(chunk, start, keptEnd);
    else {
      const line = Buffer.concat([...(partial ? [partial] : []), chunk.subarray(start, keptEnd)]);
      this.#partialLine = end < chunk.length ? undefined : line;
      if (end < chunk.length) this.#emitLine(line, 0, line.length);
    }
    return end + 1;
  }

  #emitLine(bytes: Buffer, start: number, end: number): void {
    this.onLine(bytes, start, end > start && bytes[end - 1] === CR ? end - 1 : end);
  }
}

/** Enough for the names and options of common commands. */
const MAX_CACHED_BYTES = 12;

const stringCache: string[] = new Array(1024).fill('');

/**
 * Decodes bytes, and caches short strings, most of which recur. A new string costs more than comparing bytes, and so
 * does each lookup with it.
 */
function decodeCached(bytes: Buffer, start: number, end: number): string {
  if (end - start > MAX_CACHED_BYTES) return bytes.toString('latin1', start, end);
  let hash = 0;
  for (let offset = start; offset < end; offset++)
    hash = (hash * 31 + (bytes[offset] ?? 0)) & (stringCache.length - 1);
  const cached = stringCache[hash] ?? '';
  let isSame = cached.length === end - start;
  for (let offset = start; isSame && offset < end; offset++)
    isSame = cached.charCodeAt(offset - start) === bytes[offset];
  if (isSame) return cached;
  const decoded = bytes.toString('latin1', start, end);
  stringCache[hash] = decoded;
  return decoded;
}

/** @throws ProtocolError */
export function parseRespInteger(bytes: Buffer, start: number, end: number): number {
  const digitsStart = bytes[start] === MINUS ? start + 1 : start;
  let value = digitsStart < end ? 0 : Number.NaN;
  for (let offset = digitsStart; offset < end; offset++) {
    const digit = (bytes[offset] ?? 0) - ZERO;
    value = digit >= 0 && digit <= 9 ? value * 10 + digit : Number.NaN;
  }
  if (!Number.isSafeInteger(value)) throw new ProtocolError('a length is not a number');
  return digitsStart === start ? value : -value;
}
