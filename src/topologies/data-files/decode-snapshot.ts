/** Reads the fields at the beginning of a node's snapshot, whether or not the file is compressed as a whole. */

import { constants, createZstdDecompress } from 'node:zlib';
import type { Engine } from '../../core/docker/engine';
import { readFileBeginning } from '../../core/docker/files/files';
import { errorMessage } from '../../core/model/failure';
import {
  COMPRESSION_ENVELOPE_BYTES,
  type CompressionFrame,
  hasCompressionEnvelope,
  LZ4_UNCOMPRESSED_BIT,
  parseCompressionFrame,
} from './compressed-snapshot';

/** The first bytes of a snapshot, uncompressed, or why they are unknown. */
export type RdbHeader =
  | { readonly bytes: Buffer; readonly whyUnreadable?: undefined }
  | { readonly bytes?: undefined; readonly whyUnreadable: string };

/** How many bytes of a snapshot are decoded. The fields take a few hundred. */
const HEADER_BYTES = 2048;

/** A block of zstd can only be decoded as a whole, and has up to 128 KB. Headers come before it. */
const COMPRESSED_BYTES = 136 * 1024;

/** @returns undefined if there is no such file. @throws Failure, Cancelled */
export async function readRdbHeader(
  engine: Engine,
  containerId: string,
  path: string,
  signal?: AbortSignal,
): Promise<RdbHeader | undefined> {
  const fileStart = await readFileBeginning(engine, containerId, path, signal, COMPRESSED_BYTES);
  return fileStart && decodeRdbHeader(fileStart);
}

/** Checksums are not verified: that is up to the server that loads the file. */
export async function decodeRdbHeader(file: Buffer): Promise<RdbHeader> {
  if (!hasCompressionEnvelope(file)) return { bytes: file.subarray(0, HEADER_BYTES) };
  const frame = parseCompressionFrame(file);
  if (!frame)
    return {
      whyUnreadable: `its compression is unknown (${file.toString('hex', 0, COMPRESSION_ENVELOPE_BYTES)})`,
    };
  const decode = frame.codec === 'lz4' ? decodeLz4 : decodeZstd;
  try {
    const bytes = await decode(file, frame);
    if (/^(REDIS|VALKEY)\d/.test(bytes.toString('latin1', 0, 7))) return { bytes };
    return { whyUnreadable: `its ${frame.codec} frame contains no snapshot` };
  } catch (error) {
    return { whyUnreadable: `its ${frame.codec} frame is truncated or damaged: ${errorMessage(error)}` };
  }
}

/** Takes only the decoder's first chunk: a few blocks may stand for gigabytes. @throws if the file ends before that, or is damaged */
async function decodeZstd(file: Buffer, frame: CompressionFrame): Promise<Buffer> {
  // Commands may follow the frame.
  let end = frame.firstBlockOffset;
  let isComplete = false;
  while (!isComplete && end + frame.blockHeaderBytes <= file.length) {
    const { bytes, isLast } = frame.parseBlockHeader(file.readUIntLE(end, frame.blockHeaderBytes));
    end += frame.blockHeaderBytes + bytes;
    isComplete = isLast && end <= file.length;
  }
  const decoder = createZstdDecompress({ chunkSize: HEADER_BYTES, finishFlush: constants.ZSTD_e_flush });
  decoder.end(file.subarray(COMPRESSION_ENVELOPE_BYTES, isComplete && frame.hasChecksum ? end - 4 : end));
  const [decoded = Buffer.alloc(0)]: Buffer[] = await decoder.take(1).toArray();
  if (decoded.length < HEADER_BYTES && !isComplete) throw new Error('a block is incomplete');
  return decoded.subarray(0, HEADER_BYTES);
}

/**
 * Stops as soon as it has enough, which no library does: a block may have 4 MB (lz4_Block_format.md).
 * @throws if the file ends before that, or is damaged
 */
function decodeLz4(file: Buffer, frame: CompressionFrame): Buffer {
  const decoded: number[] = [];
  let offset = frame.firstBlockOffset;
  const nextByte = (): number => file.readUInt8(offset++);
  const append = (count: number, byte: () => number): void => {
    for (let i = 0; i < count && decoded.length < HEADER_BYTES; i++) decoded.push(byte());
  };
  const readLength = (nibble: number): number => {
    let total = nibble;
    for (let more = nibble === 15 ? 255 : 0; more === 255; total += more) more = nextByte();
    return total;
  };
  while (decoded.length < HEADER_BYTES) {
    const header = file.readUInt32LE(offset);
    const { bytes, isLast } = frame.parseBlockHeader(header);
    if (isLast) break;
    const start = offset + frame.blockHeaderBytes;
    const end = start + (header % LZ4_UNCOMPRESSED_BIT);
    offset = start;
    if (header >= LZ4_UNCOMPRESSED_BIT) append(end - start, nextByte);
    while (offset < end && decoded.length < HEADER_BYTES) {
      const token = nextByte();
      append(readLength(token >> 4), nextByte);
      if (offset >= end || decoded.length >= HEADER_BYTES) break;
      const distance = nextByte() + 256 * nextByte();
      if (distance === 0 || distance > decoded.length) throw new Error('a match refers to nothing');
      append(readLength(token & 15) + 4, () => decoded[decoded.length - distance] ?? 0);
    }
    offset = start + bytes;
  }
  return Buffer.from(decoded);
}
