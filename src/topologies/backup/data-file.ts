import { createReadStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { causedBy, Failure, throwIfCancelled } from '../../core/model/failure';
import { type Frame, frameOf, hasEnvelope } from '../../core/model/rdb/compressed-snapshot';
import { text } from '../../core/model/text';

/**
 * What a file begins with, once it is uncompressed. An append-only file may begin with a `snapshot` too, so only its end
 * tells them apart.
 */
export type Content = 'snapshot' | 'commands' | 'manifest' | 'archive' | 'empty' | 'other';

/** A file on this machine. */
export interface DataFile {
  readonly path: string;
  /** Its size on disk. */
  readonly bytes: number;
  /** With gzip, which we undo. */
  readonly isCompressed: boolean;
  /** It begins with a snapshot that Valkey has compressed as a whole. That stays so, and the server verifies it. */
  readonly hasEnvelope: boolean;
  readonly content: Content;
}

/** The version is the first field of a snapshot. */
export const VERSION_WITHIN_BYTES = 64;
/** Enough for the header of a tar archive. */
const BEGINNING_BYTES = 512;

const CONTENTS: readonly (readonly [RegExp, Content])[] = [
  [/^$/, 'empty'],
  [/^(REDIS|VALKEY)\d/, 'snapshot'],
  [/^(#TS:\d+\r\n)?\*\d+\r\n\$/, 'commands'],
  [/^(#.*\n)*file .+ seq \d+ type [bhi]\b/, 'manifest'],
  [/^PK\p{Cc}{2}|^.{257}ustar/su, 'archive'],
];

/** @throws the errors of the file system, and of a damaged compression */
export async function inspectFile(path: string): Promise<DataFile> {
  const stats = await stat(path);
  const plain: DataFile = {
    path,
    bytes: stats.size,
    isCompressed: false,
    hasEnvelope: false,
    content: 'other',
  };
  if (!stats.isFile()) return plain;
  const raw = await readText(plain, BEGINNING_BYTES);
  const file = { ...plain, isCompressed: raw.startsWith('\x1f\x8b') };
  const beginning = file.isCompressed ? await readText(file, BEGINNING_BYTES) : raw;
  if (hasEnvelope(Buffer.from(beginning, 'latin1')))
    return { ...file, hasEnvelope: true, content: 'snapshot' };
  return { ...file, content: CONTENTS.find(([pattern]) => pattern.test(beginning))?.[1] ?? 'other' };
}

/** A file's uncompressed content. What is appended after it was inspected is left out. */
export async function* chunksOf({ path, bytes, isCompressed }: DataFile): AsyncGenerator<Buffer> {
  if (bytes === 0) return;
  const file = createReadStream(path, { end: bytes - 1 });
  // An error ends both streams, and is thrown by the last.
  yield* isCompressed ? pipeline(file, createGunzip(), () => {}) : file;
  if (file.bytesRead < bytes) throw new Error('the file changed while it was being read');
}

/** The beginning of a file, with one character for each byte. */
export async function readText(file: DataFile, most: number): Promise<string> {
  let read = '';
  for await (const chunk of chunksOf(file)) {
    read += chunk.toString('latin1', 0, most - read.length);
    if (read.length >= most) break;
  }
  return read;
}

/** A snapshot's end mark and checksum, and the mark that follows them in the output of `redis-cli --rdb -`. */
const SNAPSHOT_END = /\xff(.{8})([0-9a-f]{40})?$/s;

const END_BYTES = 49;

/**
 * A file's uncompressed size, whether it is a snapshot with nothing after it, and whether that has a checksum.
 * @throws Failure if its compression is damaged; Cancelled
 */
export async function measure(
  file: DataFile,
  signal: AbortSignal,
): Promise<{ bytes: number; isSnapshot: boolean; hasChecksum: boolean }> {
  const { bytes, end } = await (file.isCompressed ? unpack(file, signal) : readEnd(file));
  if (file.hasEnvelope) {
    const frame = frameOf(Buffer.from(await readText(file, BEGINNING_BYTES), 'latin1'));
    // Loaded as a snapshot, a file would silently lose the commands after its frame. In doubt, it is an append-only file.
    const after = frame && bytes - (await frameEnd(file, frame, signal));
    const isSnapshot = after === 0 || (after === 40 && /[0-9a-f]{40}$/.test(end.toString('latin1')));
    return { bytes, isSnapshot, hasChecksum: frame?.hasChecksum ?? false };
  }
  const last = end.toString('latin1');
  // A snapshot's checksum may happen to end in \r\n, as a command does.
  // The file is then taken for an append-only file, which does no harm: a snapshot is valid as one.
  return {
    bytes,
    isSnapshot: file.content === 'snapshot' && SNAPSHOT_END.test(last) && !last.endsWith('\r\n'),
    hasChecksum: /[^\0]/.test(SNAPSHOT_END.exec(last)?.[1] ?? ''),
  };
}

/** The position after a frame, found by the headers of its blocks. Infinite if the file ends before its last block. */
async function frameEnd(file: DataFile, frame: Frame, signal: AbortSignal): Promise<number> {
  let next = frame.blocksAt;
  let read = 0;
  let unread: Buffer = Buffer.alloc(0);
  for await (const chunk of chunksOf(file)) {
    throwIfCancelled(signal);
    read += chunk.length;
    // A header may begin in one chunk and end in the next.
    unread = Buffer.concat([unread.subarray(-frame.blockHeaderBytes), chunk]);
    while (next + frame.blockHeaderBytes <= read) {
      const header = unread.readUIntLE(unread.length - (read - next), frame.blockHeaderBytes);
      const { bytes, isLast } = frame.block(header);
      next += frame.blockHeaderBytes + bytes;
      if (isLast) return next;
    }
  }
  return Number.POSITIVE_INFINITY;
}

async function readEnd({ path, bytes }: DataFile): Promise<{ bytes: number; end: Buffer }> {
  const end = Buffer.alloc(Math.min(bytes, END_BYTES));
  const handle = await open(path);
  await handle.read(end, 0, end.length, bytes - end.length).finally(() => handle.close());
  return { bytes, end };
}

async function unpack(file: DataFile, signal: AbortSignal): Promise<{ bytes: number; end: Buffer }> {
  let bytes = 0;
  let end = Buffer.alloc(0);
  try {
    for await (const chunk of chunksOf(file)) {
      throwIfCancelled(signal);
      bytes += chunk.length;
      end = Buffer.concat([end, chunk.subarray(-END_BYTES)]).subarray(-END_BYTES);
    }
  } catch (error) {
    throwIfCancelled(signal);
    throw new Failure(text('{0} could not be read', file.path), {
      ...causedBy(error),
      next: text('The file is truncated or damaged.'),
    });
  }
  return { bytes, end };
}
