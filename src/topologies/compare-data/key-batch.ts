/**
 * A key as scripts pack it: name, size of its DUMP, expiry, content. Name and content are preceded by their lengths.
 * The content is the DUMP, or else its first byte and the name of the scratch key that holds it on the server.
 */
export const KEY_RECORD_FORMAT = `'>I4c0I4dI4c0'`;

/** Positions after the name, in bytes. */
const EXPIRY_OFFSET = 4;
const CONTENT_LENGTH_OFFSET = 12;
const CONTENT_OFFSET = 16;

/**
 * Keys of one database, left in the buffer in which they arrived. With objects for each key, a large restore made V8
 * grow its heap by 150 MB.
 */
export class DumpedKeyBatch {
  private constructor(
    readonly db: number,
    private readonly records: Buffer,
    private readonly recordOffsets: readonly number[],
  ) {}

  static of(db: number, records: Buffer): DumpedKeyBatch {
    const starts: number[] = [];
    const batch = new DumpedKeyBatch(db, records, starts);
    for (let offset = 0; offset < records.length; offset = batch.#recordEnd(offset)) starts.push(offset);
    return batch;
  }

  get count(): number {
    return this.recordOffsets.length;
  }

  keys(): Buffer[] {
    return this.recordOffsets.map((offset) => this.#keyAt(offset));
  }

  groupBy<T>(groupOf: (key: Buffer) => T): [T, DumpedKeyBatch][] {
    const groups = Map.groupBy(this.recordOffsets, (offset) => groupOf(this.#keyAt(offset)));
    return [...groups].map(([group, starts]) => [group, new DumpedKeyBatch(this.db, this.records, starts)]);
  }

  /** The keys from this position on, or up to `end`. */
  slice(start: number, end?: number): DumpedKeyBatch {
    return new DumpedKeyBatch(this.db, this.records, this.recordOffsets.slice(start, end));
  }

  /** The records of its keys, for a script. */
  packRecords(): Buffer {
    return Buffer.concat(
      this.recordOffsets.map((offset) => this.records.subarray(offset, this.#recordEnd(offset))),
    );
  }

  /** A DUMP begins with its format, which is 6 or 7 for the values of modules (rdb.h). */
  hasModuleValues(): boolean {
    return this.recordOffsets.some((offset) =>
      [6, 7].includes(this.records[this.#keyEnd(offset) + CONTENT_OFFSET] ?? 0),
    );
  }

  /**
   * An encoded SELECT, and a RESTORE for each key.
   * @param readDumpFromScratchKey reads a DUMP that was too large for the batch
   */
  async *restoreCommands(
    readDumpFromScratchKey: (name: Buffer, bytes: number) => AsyncIterable<Buffer>,
  ): AsyncGenerator<Buffer> {
    const { records } = this;
    const commands = Buffer.alloc(this.#totalBytes() + (this.count + 1) * FRAMING_BYTES);
    let length = commands.write(`*2\r\n${bulkString('SELECT')}${bulkString(String(this.db))}`);
    let yieldedUntil = 0;
    for (const offset of this.recordOffsets) {
      const keyEnd = this.#keyEnd(offset);
      const contentStart = keyEnd + CONTENT_OFFSET;
      const end = this.#recordEnd(offset);
      const bytes = records.readUInt32BE(keyEnd);
      const expiry = bulkString(String(records.readDoubleBE(keyEnd + EXPIRY_OFFSET)));
      length += commands.write(`${RESTORE_PREFIX}$${keyEnd - offset - 4}\r\n`, length);
      length += records.copy(commands, length, offset + 4, keyEnd);
      length += commands.write(`\r\n${expiry}$${bytes}\r\n`, length);
      if (bytes === end - contentStart) length += records.copy(commands, length, contentStart, end);
      else {
        yield commands.subarray(yieldedUntil, length);
        yieldedUntil = length;
        yield* readDumpFromScratchKey(records.subarray(contentStart + 1, end), bytes);
      }
      length += commands.write(RESTORE_SUFFIX, length);
    }
    yield commands.subarray(yieldedUntil, length);
  }

  #keyAt(offset: number): Buffer {
    return this.records.subarray(offset + 4, this.#keyEnd(offset));
  }

  #keyEnd(offset: number): number {
    return offset + 4 + this.records.readUInt32BE(offset);
  }

  #recordEnd(offset: number): number {
    const keyEnd = this.#keyEnd(offset);
    return keyEnd + CONTENT_OFFSET + this.records.readUInt32BE(keyEnd + CONTENT_LENGTH_OFFSET);
  }

  #totalBytes(): number {
    return this.recordOffsets.reduce((sum, offset) => sum + this.#recordEnd(offset) - offset, 0);
  }
}

const bulkString = (word: string): string => `$${word.length}\r\n${word}\r\n`;

const RESTORE_PREFIX = `*6\r\n${bulkString('RESTORE')}`;
const RESTORE_SUFFIX = `\r\n${bulkString('REPLACE')}${bulkString('ABSTTL')}`;

/** More than a command needs besides its key and value. */
const FRAMING_BYTES = 100;
