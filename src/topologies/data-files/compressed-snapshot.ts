/**
 * With `rdbcompression lz4` or `zstd`, Valkey 9.2 writes an envelope, then one frame of that codec with the whole snapshot
 * (compression_stream.h). The base of an append-only file has the same form. Only a file's first bytes tell: the setting
 * may have changed since it was written.
 */

export type RdbCompressionCodec = 'lz4' | 'zstd';

export const COMPRESSION_ENVELOPE_BYTES = 7;

/** The envelope's magic, version, codec, reserved byte and kind of stream, then the magic of the codec's frame. */
const SIGNATURES: Readonly<Record<RdbCompressionCodec, string>> = {
  lz4: 'VCS\x01\x01\x00\x01\x04\x22\x4d\x18',
  zstd: 'VCS\x01\x02\x00\x01\x28\xb5\x2f\xfd',
};

/** The envelope, and a frame's header up to its flags. */
export const COMPRESSION_SIGNATURE_BYTES = 12;

const FLAGS_OFFSET = 11;

/**
 * Whether a file begins with an envelope, also one of a later version. The version byte is a control character, which
 * rules out texts that begin with the same letters.
 */
export const hasCompressionEnvelope = (beginning: Uint8Array): boolean =>
  String.fromCharCode(...beginning.subarray(0, 3)) === 'VCS' && (beginning[3] ?? 0xff) < 0x09;

/** The facts needed to find the blocks of a frame, and its end. Sizes are in bytes. */
export interface CompressionFrame {
  readonly codec: RdbCompressionCodec;
  readonly hasChecksum: boolean;
  /** The position of the first block in the file. */
  readonly firstBlockOffset: number;
  readonly blockHeaderBytes: number;
  /** @returns `bytes`: what follows the header, up to the next block or the end of the frame */
  parseBlockHeader(header: number): { readonly bytes: number; readonly isLast: boolean };
}

/** @returns undefined unless the file begins with an envelope and a codec that we know */
export function parseCompressionFrame(beginning: Uint8Array): CompressionFrame | undefined {
  const signature = String.fromCharCode(...beginning.subarray(0, FLAGS_OFFSET));
  const flags = beginning[FLAGS_OFFSET];
  if (flags === undefined) return undefined;
  if (signature === SIGNATURES.lz4) return lz4Frame(flags);
  return signature === SIGNATURES.zstd ? zstdFrame(flags) : undefined;
}

/** In the header of an LZ4 block, the highest bit says that its content is not compressed. */
export const LZ4_UNCOMPRESSED_BIT = 2 ** 31;

/** See lz4_Frame_format.md. */
function lz4Frame(flags: number): CompressionFrame {
  const bytesIf = (flag: number, bytes: number): number => (flags & flag ? bytes : 0);
  const blockChecksum = bytesIf(0x10, 4);
  const contentChecksum = bytesIf(0x04, 4);
  const contentSize = bytesIf(0x08, 8);
  const dictionaryId = bytesIf(0x01, 4);
  return {
    codec: 'lz4',
    hasChecksum: blockChecksum + contentChecksum > 0,
    // The size of blocks and the checksum of the header take a byte each.
    firstBlockOffset: COMPRESSION_SIGNATURE_BYTES + 2 + contentSize + dictionaryId,
    blockHeaderBytes: 4,
    parseBlockHeader: (header) =>
      header === 0
        ? { bytes: contentChecksum, isLast: true }
        : { bytes: (header % LZ4_UNCOMPRESSED_BIT) + blockChecksum, isLast: false },
  };
}

/** See RFC 8878, 3.1.1. */
function zstdFrame(flags: number): CompressionFrame {
  const isSingleSegment = (flags & 0x20) !== 0;
  const checksum = flags & 0x04 ? 4 : 0;
  const windowSize = isSingleSegment ? 0 : 1;
  const dictionaryId = [0, 1, 2, 4][flags & 3] ?? 0;
  const contentSize = [isSingleSegment ? 1 : 0, 2, 4, 8][flags >> 6] ?? 0;
  return {
    codec: 'zstd',
    hasChecksum: checksum > 0,
    firstBlockOffset: COMPRESSION_SIGNATURE_BYTES + windowSize + dictionaryId + contentSize,
    blockHeaderBytes: 3,
    parseBlockHeader(header) {
      const isLast = (header & 1) === 1;
      const repeatsOneByte = ((header >> 1) & 3) === 1;
      return { bytes: (repeatsOneByte ? 1 : header >> 3) + (isLast ? checksum : 0), isLast };
    },
  };
}
