/** Tells without a server whether a snapshot or an append-only file is empty. What is not understood counts as data. */

import { NEVER_ABORTED } from '../../../core/model/operation-context';
import { decodeRdbHeader } from '../../data-files/decode-snapshot';
import { type LocalDataFile, measureDataFile, readFileStart } from '../data-file';

/** Files without keys are tiny, unless commands deleted them. Longer ones are not searched. */
const MAX_SCANNED_BYTES = 16 * 1024 * 1024;

/**
 * Whether a server that loads these parts is certain to end up without keys.
 * @throws the errors of the file system, and of a damaged compression
 */
export async function areDataFilesEmpty(parts: readonly LocalDataFile[]): Promise<boolean> {
  const keys = new PossibleKeyTracker();
  for (const part of parts) {
    const content = await readFileStart(part, MAX_SCANNED_BYTES);
    if (part.hasValkeyCompression) {
      if (!(await isEmptyWhenDecoded(part, content))) keys.addUnknown();
      continue;
    }
    const start = part.contentKind === 'snapshot' ? endOfEmptySnapshot(content) : 0;
    if (
      start === undefined ||
      content.length >= MAX_SCANNED_BYTES ||
      !replayAppendOnlyCommands(content, start, keys)
    )
      keys.addUnknown();
  }
  return keys.isEmpty;
}

/** For a snapshot that Valkey has compressed as a whole. Commands after it count as data. */
async function isEmptyWhenDecoded(part: LocalDataFile, content: string): Promise<boolean> {
  const { bytes } = await decodeRdbHeader(Buffer.from(content, 'latin1'));
  if (!bytes || endOfEmptySnapshot(bytes.toString('latin1')) === undefined) return false;
  return (await measureDataFile(part, NEVER_ABORTED)).isSnapshot;
}

/** Commands that create no key but the one in their first argument. */
const SINGLE_KEY_WRITES =
  /^(p?setex|set|setnx|append|(incr|decr)(by)?|p?expireat|persist|h(m?set|incrby)|[lr]push|[szx]add)$/;

/** The keys that may exist after some commands. */
class PossibleKeyTracker {
  readonly #byDatabase = new Map<string, Set<string>>();
  #database = '0';
  #hasUnknown = false;

  get isEmpty(): boolean {
    return !this.#hasUnknown && [...this.#byDatabase.values()].every(({ size }) => size === 0);
  }

  addUnknown(): void {
    this.#hasUnknown = true;
  }

  apply([command = '', ...args]: readonly string[]): void {
    const name = command.toLowerCase();
    const [first = ''] = args;
    const keys = this.#byDatabase.get(this.#database) ?? new Set();
    if (name === 'select') this.#database = first;
    else if (name === 'flushall') {
      this.#byDatabase.clear();
      this.#hasUnknown = false;
    } else if (name === 'flushdb') keys.clear();
    else if (name === 'del' || name === 'unlink') for (const key of args) keys.delete(key);
    else if (SINGLE_KEY_WRITES.test(name)) this.#byDatabase.set(this.#database, keys.add(first));
    else if (!['multi', 'exec', 'function', 'script'].includes(name)) this.addUnknown();
  }
}

/** Applies the commands of an append-only file. @returns whether all of it could be read */
function replayAppendOnlyCommands(content: string, start: number, keys: PossibleKeyTracker): boolean {
  let offset = start;
  const read = (pattern: RegExp): string | undefined => {
    pattern.lastIndex = offset;
    const match = pattern.exec(content);
    offset += match?.[0].length ?? 0;
    return match?.[1];
  };
  while (offset < content.length) {
    if (read(/(#TS):\d+\r\n/y)) continue;
    const count = read(/\*(\d+)\r\n/y);
    if (count === undefined) return false;
    const args: string[] = [];
    while (args.length < Number(count)) {
      const length = read(/\$(\d+)\r\n/y);
      if (length === undefined) return false;
      args.push(content.slice(offset, offset + Number(length)));
      offset += Number(length) + 2;
    }
    keys.apply(args);
  }
  return offset === content.length;
}

/** From rdb.h: the records that precede the first database, and the end of a snapshot. */
const OPCODE = { function: 0xf5, moduleAux: 0xf7, aux: 0xfa, end: 0xff };
const MODULE_OPCODE = { end: 0, float: 3, double: 4, string: 5 };

/** `REDIS0012` or `VALKEY080`. */
const HEADER_BYTES = 9;
const CHECKSUM_BYTES = 8;

/** @returns where a snapshot ends, if it has no database */
function endOfEmptySnapshot(content: string): number | undefined {
  let offset = HEADER_BYTES;
  // Past the end, bytes are NaN, which ends every loop.
  const readByte = (): number => content.charCodeAt(offset++);
  const skip = (bytes: number): void => {
    offset += bytes;
  };
  const readLength = (first = readByte()): number => {
    if (first < 0x40) return first;
    if (first < 0x80) return (first - 0x40) * 256 + readByte();
    return Array.from({ length: first === 0x80 ? 4 : 8 }, readByte).reduce((high, low) => high * 256 + low);
  };
  const skipString = (): void => {
    const first = readByte();
    if (first === 0xc3) {
      const compressedLength = readLength();
      readLength();
      skip(compressedLength);
    } else skip(first >= 0xc0 ? 2 ** (first - 0xc0) : readLength(first));
  };
  const skipModuleAux = (): void => {
    // The module's id, then typed values.
    readLength();
    for (let type = readLength(); type > MODULE_OPCODE.end; type = readLength()) {
      if (type === MODULE_OPCODE.string) skipString();
      else if (type === MODULE_OPCODE.float) skip(4);
      else if (type === MODULE_OPCODE.double) skip(8);
      else readLength();
    }
  };
  for (;;) {
    const opcode = readByte();
    if (opcode === OPCODE.end) return offset + CHECKSUM_BYTES;
    if (opcode === OPCODE.moduleAux) skipModuleAux();
    else if (opcode === OPCODE.function) skipString();
    else if (opcode === OPCODE.aux) {
      skipString();
      skipString();
    } else return undefined;
  }
}
