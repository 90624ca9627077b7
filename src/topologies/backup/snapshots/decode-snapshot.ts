/** Reads the fields at the beginning of a node's snapshot, whether or not the file is compressed as a whole. */

import { constants, createZstdDecompress } from 'node:zlib';
import type { Engine } from '../../../core/docker/engine';
import { readBeginning } from '../../../core/docker/files/files';
import { errorMessage } from '../../../core/model/failure';
import {
  ENVELOPE_BYTES,
  type Frame,
  frameOf,
  hasEnvelope,
  LZ4_STORED,
} from '../../../core/model/rdb/compressed-snapshot';

/** The first bytes of a snapshot, uncompressed, or why they are unknown. */
export type SnapshotBeginning =
  | { readonly bytes: Buffer; readonly unknown?: undefined }
  | { readonly bytes?: undefined; readonly unknown: string };

/** The fields take a few hundred. */
const WANTED_BYTES = 2048;

/** A block of zstd can only be decoded as a whole, and has up to 128 KB. Headers come before it. */
const COMPRESSED_BYTES = 136 * 1024;

/** @returns undefined if there is no such file. @throws Failure, Cancelled */
export async function readSnapshotBeginning(
  engine: Engine,
  containerId: string,
  path: string,
  signal?: AbortSignal,
): Promise<SnapshotBeginning | undefined> {
  const read = await readBeginning(engine, containerId, path, signal, COMPRESSED_BYTES);
  return read && decodeBeginning(read);
}

/** Checksums are not verified: that is up to the server that loads the file. */
export async function decodeBeginning(file: Buffer): Promise<SnapshotBeginning> {
  if (!hasEnvelope(file)) return { bytes: file.subarray(0, WANTED_BYTES) };
  const frame = frameOf(file);
  if (!frame) return { unknown: `its compression is unknown (${file.toString('hex', 0, ENVELOPE_BYTES)})` };
  const decode = frame.codec === 'lz4' ? decodeLz4 : decodeZstd;
  try {
    const bytes = await decode(file, frame);
    if (/^(REDIS|VALKEY)\d/.test(bytes.toString('latin1', 0, 7))) return { bytes };
    return { unknown: `its ${frame.codec} frame contains no snapshot` };
  } catch (error) {
    return { unknown: `its ${frame.codec} frame is truncated or damaged: ${errorMessage(error)}` };
  }
}

/** Takes only the decoder's first chunk: a few blocks may stand for gigabytes. @throws if the file ends before that, or is damaged */
async function decodeZstd(file: Buffer, frame: Frame): Promise<Buffer> {
  // Commands may follow the frame.
  let end = frame.blocksAt;
  let isWhole = false;
  while (!isWhole && end + frame.blockHeaderBytes <= file.length) {
    const { bytes, isLast } = frame.block(file.readUIntLE(end, frame.blockHeaderBytes));
    end += frame.blockHeaderBytes + bytes;
    isWhole = isLast && end <= file.length;
  }
  const decoder = createZstdDecompress({ chunkSize: WANTED_BYTES, finishFlush: constants.ZSTD_e_flush });
  decoder.end(file.subarray(ENVELOPE_BYTES, isWhole && frame.hasChecksum ? end - 4 : end));
  const [decoded = Buffer.alloc(0)]: Buffer[] = await decoder.take(1).toArray();
  if (decoded.length < WANTED_BYTES && !isWhole) throw new Error('a block is incomplete');
  return decoded.subarray(0, WANTED_BYTES);
}

/**
 * Stops as soon as it has enough, which no library does: a block may have 4 MB (lz4_Block_format.md).
 * @throws if the file ends before that, or is damaged
 */
function decodeLz4(file: Buffer, frame: Frame): Buffer {
  const decoded: number[] = [];
  let at = frame.blocksAt;
  const next = (): number => file.readUInt8(at++);
  const append = (count: number, byte: () => number): void => {
    for (let i = 0; i < count && decoded.length < WANTED_BYTES; i++) decoded.push(byte());
  };
  const length = (short: number): number => {
    let total = short;
    for (let more = short === 15 ? 255 : 0; more === 255; total += more) more = next();
    return total;
  };
  while (decoded.length < WANTED_BYTES) {
    const header = file.readUInt32LE(at);
    const { bytes, isLast } = frame.block(header);
    if (isLast) break;
    const start = at + frame.blockHeaderBytes;
    const end = start + (header % LZ4_STORED);
    at = start;
    if (header >= LZ4_STORED) append(end - start, next);
    while (at < end && decoded.length < WANTED_BYTES) {
      const token = next();
      append(length(token >> 4), next);
      if (at >= end || decoded.length >= WANTED_BYTES) break;
      const distance = next() + 256 * next();
      if (distance === 0 || distance > decoded.length) throw new Error('a match refers to nothing');
      append(length(token & 15) + 4, () => decoded[decoded.length - distance] ?? 0);
    }
    at = start + bytes;
  }
  return Buffer.from(decoded);
}
