/** The stream that a chunk belongs to. `plain` means the engine's own message, sent where a frame was expected. */
export type OutputSource = 'stdout' | 'stderr' | 'plain';

const HEADER_BYTES = 8;

/**
 * How the messages of runtimes (runc, crun) begin if a program could not be run. They arrive on the program's output.
 */
const RUNTIME_ERROR_PREFIX = /^(OCI runtime exec failed|OCI runtime error|crun: |runc: )/;

/** Whether output that should be the program's is really a message that it could not be run. */
export function isContainerRuntimeError(output: Buffer | string): boolean {
  return RUNTIME_ERROR_PREFIX.test(output.slice(0, 40).toString());
}

/**
 * Splits the engine's multiplexed stream into its sources. Each frame has one byte for the source, three zeros, four
 * bytes for the length, and the content. Chunks are passed on as they arrive, without waiting for the end of a frame,
 * and are never joined. If the first bytes are not a frame, the whole stream is plain text: the engine reports this way
 * that a program could not be run.
 */
export class StreamDemultiplexer {
  private header = Buffer.alloc(0);
  private source: OutputSource | undefined;
  /** Bytes of the current frame still to come. */
  private remainingBytes = 0;
  private isFramed = false;

  constructor(private readonly onPiece: (source: OutputSource, piece: Buffer) => void) {}

  /** Processes the next bytes of the stream. @throws Error if it was framed and no longer is. */
  write(chunk: Buffer): void {
    let rest = chunk;
    while (rest.length > 0) {
      if (this.source === 'plain') {
        this.onPiece('plain', rest);
        return;
      }
      if (this.source === undefined) {
        rest = this.readHeader(rest);
        continue;
      }
      const piece = rest.subarray(0, this.remainingBytes);
      rest = rest.subarray(piece.length);
      this.remainingBytes -= piece.length;
      const source = this.source;
      if (this.remainingBytes === 0) this.source = undefined;
      this.onPiece(source, piece);
    }
  }

  /** The stream has ended. Anything too short for a frame is plain text. */
  end(): void {
    if (this.header.length > 0 && !this.isFramed) this.onPiece('plain', this.header);
    this.header = Buffer.alloc(0);
  }

  private readHeader(chunk: Buffer): Buffer {
    const missingBytes = HEADER_BYTES - this.header.length;
    this.header = Buffer.concat([this.header, chunk.subarray(0, missingBytes)]);
    const rest = chunk.subarray(missingBytes);
    if (!looksFramed(this.header)) {
      if (this.isFramed) throw new Error('the engine sent a malformed stream');
      this.source = 'plain';
      const header = this.header;
      this.header = Buffer.alloc(0);
      this.onPiece('plain', header);
      return rest;
    }
    if (this.header.length < HEADER_BYTES) return rest;
    this.isFramed = true;
    this.remainingBytes = this.header.readUInt32BE(4);
    this.source = this.remainingBytes === 0 ? undefined : this.header[0] === 2 ? 'stderr' : 'stdout';
    this.header = Buffer.alloc(0);
    return rest;
  }
}

/** The text of a whole stream, with its sources combined. It is decoded at once: the engine splits even characters. */
export function demultiplexToText(stream: Buffer): string {
  const pieces: Buffer[] = [];
  new StreamDemultiplexer((_, piece) => pieces.push(piece)).write(stream);
  return Buffer.concat(pieces).toString('utf8');
}

/** Checks the part of a header that has arrived so far. */
function looksFramed(header: Buffer): boolean {
  const [kind = 0, ...zeros] = header.subarray(0, 4);
  return kind <= 2 && zeros.every((byte) => byte === 0);
}
