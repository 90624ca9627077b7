import { createReadStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { causeOptionsOf, Failure, throwIfCancelled } from '../../core/model/failure';
import { text } from '../../core/model/text';
import {
  type CompressionFrame,
  hasCompressionEnvelope,
  parseCompressionFrame,
} from '../data-files/compressed-snapshot';

/**
 * The kind of data that a file begins with, once it is uncompressed. An append-only file may begin with a `snapshot`
 * too, so only its end tells them apart.
 */
export type DataFileKind = 'snapshot' | 'commands' | 'manifest' | 'archive' | 'empty' | 'other';

/** A file on this machine. */
export interface LocalDataFile {
  readonly path: string;
  /** Its size on disk. */
  readonly bytes: number;
  /** Whether it is compressed with gzip, which we undo. */
  readonly isGzipped: boolean;
  /** It begins with a snapshot that Valkey has compressed as a whole. That stays so, and the server verifies it. */
  readonly hasValkeyCompression: boolean;
  readonly contentKind: DataFileKind;
}

/** The version is the first field of a snapshot. */
export const RDB_VERSION_HEADER_BYTES = 64;
/** Enough for the header of a tar archive. */
const HEADER_BYTES = 512;

const KIND_BY_HEADER: readonly (readonly [RegExp, DataFileKind])[] = [
  [/^$/, 'empty'],
  [/^(REDIS|VALKEY)\d/, 'snapshot'],
  [/^(#TS:\d+\r\n)?\*\d+\r\n\$/, 'commands'],
  [/^(#.*\n)*file .+ seq \d+ type [bhi]\b/, 'manifest'],
  [/^PK\p{Cc}{2}|^.{257}ustar/su, 'archive'],
];

/** @throws the errors of the file system, and of a damaged compression */
export async function inspectDataFile(path: string): Promise<LocalDataFile> {
  const stats = await stat(path);
  const uncompressedFile: LocalDataFile = {
    path,
    bytes: stats.size,
    isGzipped: false,
    hasValkeyCompression: false,
    contentKind: 'other',
  };
  if (!stats.isFile()) return uncompressedFile;
  const rawHeader = await readFileStart(uncompressedFile, HEADER_BYTES);
  const file = { ...uncompressedFile, isGzipped: rawHeader.startsWith('\x1f\x8b') };
  const header = file.isGzipped ? await readFileStart(file, HEADER_BYTES) : rawHeader;
  if (hasCompressionEnvelope(Buffer.from(header, 'latin1')))
    return { ...file, hasValkeyCompression: true, contentKind: 'snapshot' };
  return { ...file, contentKind: KIND_BY_HEADER.find(([pattern]) => pattern.test(header))?.[1] ?? 'other' };
}

/** A file's uncompressed content. What is appended after it was inspected is left out. */
export async function* readDataChunks({ path, bytes, isGzipped }: LocalDataFile): AsyncGenerator<Buffer> {
  if (bytes === 0) return;
  const file = createReadStream(path, { end: bytes - 1 });
  // An error ends both streams, and is thrown by the last.
  yield* isGzipped ? pipeline(file, createGunzip(), () => {}) : file;
  if (file.bytesRead < bytes) throw new Error('the file changed while it was being read');
}

/** The beginning of a file, with one character for each byte. */
export async function readFileStart(file: LocalDataFile, maxBytes: number): Promise<string> {
  let content = '';
  for await (const chunk of readDataChunks(file)) {
    content += chunk.toString('latin1', 0, maxBytes - content.length);
    if (content.length >= maxBytes) break;
  }
  return content;
}

/** A snapshot's end mark and checksum, and the mark that follows them in the output of `redis-cli --rdb -`. */
const SNAPSHOT_END = /\xff(.{8})([0-9a-f]{40})?$/s;

const END_BYTES = 49;

/**
 * A file's uncompressed size, whether it is a snapshot with nothing after it, and whether that has a checksum.
 * @throws Failure if its compression is damaged; Cancelled
 */
export async function measureDataFile(
  file: LocalDataFile,
  signal: AbortSignal,
): Promise<{ bytes: number; isSnapshot: boolean; hasChecksum: boolean }> {
  const { bytes, end } = await (file.isGzipped ? readCompressedEnd(file, signal) : readFileEnd(file));
  if (file.hasValkeyCompression) {
    const frame = parseCompressionFrame(Buffer.from(await readFileStart(file, HEADER_BYTES), 'latin1'));
    // Loaded as a snapshot, a file would silently lose the commands after its frame. In doubt, it is an append-only file.
    const trailingBytes = frame && bytes - (await findFrameEnd(file, frame, signal));
    const isSnapshot =
      trailingBytes === 0 || (trailingBytes === 40 && /[0-9a-f]{40}$/.test(end.toString('latin1')));
    return { bytes, isSnapshot, hasChecksum: frame?.hasChecksum ?? false };
  }
  const tail = end.toString('latin1');
  // A snapshot's checksum may happen to end in \r\n, as a command does.
  // The file is then taken for an append-only file, which does no harm: a snapshot is valid as one.
  return {
    bytes,
    isSnapshot: file.contentKind === 'snapshot' && SNAPSHOT_END.test(tail) && !tail.endsWith('\r\n'),
    hasChecksum: /[^\0]/.test(SNAPSHOT_END.exec(tail)?.[1] ?? ''),
  };
}

/** The position after a frame, found by the headers of its blocks. Infinite if the file ends before its last block. */
async function findFrameEnd(
  file: LocalDataFile,
  frame: CompressionFrame,
  signal: AbortSignal,
): Promise<number> {
  let nextBlockAt = frame.firstBlockOffset;
  let bytesRead = 0;
  let buffered: Buffer = Buffer.alloc(0);
  for await (const chunk of readDataChunks(file)) {
    throwIfCancelled(signal);
    bytesRead += chunk.length;
    // A header may begin in one chunk and end in the next.
    buffered = Buffer.concat([buffered.subarray(-frame.blockHeaderBytes), chunk]);
    while (nextBlockAt + frame.blockHeaderBytes <= bytesRead) {
      const header = buffered.readUIntLE(buffered.length - (bytesRead - nextBlockAt), frame.blockHeaderBytes);
      const { bytes, isLast } = frame.parseBlockHeader(header);
      nextBlockAt += frame.blockHeaderBytes + bytes;
      if (isLast) return nextBlockAt;
    }
  }
  return Number.POSITIVE_INFINITY;
}

async function readFileEnd({ path, bytes }: LocalDataFile): Promise<{ bytes: number; end: Buffer }> {
  const end = Buffer.alloc(Math.min(bytes, END_BYTES));
  const handle = await open(path);
  await handle.read(end, 0, end.length, bytes - end.length).finally(() => handle.close());
  return { bytes, end };
}

async function readCompressedEnd(
  file: LocalDataFile,
  signal: AbortSignal,
): Promise<{ bytes: number; end: Buffer }> {
  let bytes = 0;
  let end = Buffer.alloc(0);
  try {
    for await (const chunk of readDataChunks(file)) {
      throwIfCancelled(signal);
      bytes += chunk.length;
      end = Buffer.concat([end, chunk.subarray(-END_BYTES)]).subarray(-END_BYTES);
    }
  } catch (error) {
    throwIfCancelled(signal);
    throw new Failure(text('{0} could not be read', file.path), {
      ...causeOptionsOf(error),
      next: text('The file is truncated or damaged.'),
    });
  }
  return { bytes, end };
}
