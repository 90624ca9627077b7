/**
 * A key as scripts pack it: name, size of its DUMP, expiry, content. Name and content are preceded by their lengths. The
 * content is the DUMP, or else its first byte and the name under which it is parked on the server.
 */
export const RECORD = `'>I4c0I4dI4c0'`;

/** Positions after the name, in bytes. */
const EXPIRY = 4;
const CONTENT_LENGTH = 12;
const CONTENT = 16;

/**
 * Keys of one database, left in the buffer in which they arrived. With objects for each key, a large restore made V8
 * grow its heap by 150 MB.
 */
export class KeyBatch {
  private constructor(
    readonly db: number,
    private readonly records: Buffer,
    private readonly starts: readonly number[],
  ) {}

  static of(db: number, records: Buffer): KeyBatch {
    const starts: number[] = [];
    const batch = new KeyBatch(db, records, starts);
    for (let at = 0; at < records.length; at = batch.#end(at)) starts.push(at);
    return batch;
  }

  get count(): number {
    return this.starts.length;
  }

  keys(): Buffer[] {
    return this.starts.map((at) => this.#key(at));
  }

  groupBy<T>(groupOf: (key: Buffer) => T): [T, KeyBatch][] {
    const groups = Map.groupBy(this.starts, (at) => groupOf(this.#key(at)));
    return [...groups].map(([group, starts]) => [group, new KeyBatch(this.db, this.records, starts)]);
  }

  /** The keys from this position on, or up to `end`. */
  slice(start: number, end?: number): KeyBatch {
    return new KeyBatch(this.db, this.records, this.starts.slice(start, end));
  }

  /** The records of its keys, for a script. */
  packed(): Buffer {
    return Buffer.concat(this.starts.map((at) => this.records.subarray(at, this.#end(at))));
  }

  /** A DUMP begins with its format, which is 6 or 7 for the values of modules (rdb.h). */
  hasModuleValues(): boolean {
    return this.starts.some((at) => [6, 7].includes(this.records[this.#afterKey(at) + CONTENT] ?? 0));
  }

  /** An encoded SELECT, and a RESTORE for each key. @param unpark reads a parked DUMP */
  async *restoreCommands(
    unpark: (name: Buffer, bytes: number) => AsyncIterable<Buffer>,
  ): AsyncGenerator<Buffer> {
    const { records } = this;
    const commands = Buffer.alloc(this.#bytes() + (this.count + 1) * FRAMING_BYTES);
    let length = commands.write(`*2\r\n${bulk('SELECT')}${bulk(String(this.db))}`);
    let sent = 0;
    for (const at of this.starts) {
      const afterKey = this.#afterKey(at);
      const content = afterKey + CONTENT;
      const end = this.#end(at);
      const bytes = records.readUInt32BE(afterKey);
      const expiry = bulk(String(records.readDoubleBE(afterKey + EXPIRY)));
      length += commands.write(`${BEFORE_KEY}$${afterKey - at - 4}\r\n`, length);
      length += records.copy(commands, length, at + 4, afterKey);
      length += commands.write(`\r\n${expiry}$${bytes}\r\n`, length);
      if (bytes === end - content) length += records.copy(commands, length, content, end);
      else {
        yield commands.subarray(sent, length);
        sent = length;
        yield* unpark(records.subarray(content + 1, end), bytes);
      }
      length += commands.write(AFTER_VALUE, length);
    }
    yield commands.subarray(sent, length);
  }

  #key(at: number): Buffer {
    return this.records.subarray(at + 4, this.#afterKey(at));
  }

  #afterKey(at: number): number {
    return at + 4 + this.records.readUInt32BE(at);
  }

  #end(at: number): number {
    const afterKey = this.#afterKey(at);
    return afterKey + CONTENT + this.records.readUInt32BE(afterKey + CONTENT_LENGTH);
  }

  #bytes(): number {
    return this.starts.reduce((sum, at) => sum + this.#end(at) - at, 0);
  }
}

const bulk = (word: string): string => `$${word.length}\r\n${word}\r\n`;

const BEFORE_KEY = `*6\r\n${bulk('RESTORE')}`;
const AFTER_VALUE = `\r\n${bulk('REPLACE')}${bulk('ABSTTL')}`;

/** More than a command needs besides its key and value. */
const FRAMING_BYTES = 100;
