/** The stream that a chunk belongs to. `plain` means the engine's own message, sent where a frame was expected. */
export type Source = 'stdout' | 'stderr' | 'plain';

const HEADER = 8;

/**
 * How the messages of runtimes (runc, crun) begin if a program could not be run. They arrive on the program's output.
 */
const NOT_RUN = /^(OCI runtime exec failed|OCI runtime error|crun: |runc: )/;

/** Whether output that should be the program's is really a message that it could not be run. */
export function saysNotRun(output: Buffer | string): boolean {
  return NOT_RUN.test(output.slice(0, 40).toString());
}

/**
 * Splits the engine's multiplexed stream into its sources. Each frame has one byte for the source, three zeros, four
 * bytes for the length, and the content. Chunks are passed on as they arrive, without waiting for the end of a frame,
 * and are never joined. If the first bytes are not a frame, the whole stream is plain text: the engine reports this way
 * that a program could not be run.
 */
export class Demultiplexer {
  private head = Buffer.alloc(0);
  private source: Source | undefined;
  /** Bytes of the current frame still to come. */
  private remaining = 0;
  private framed = false;

  constructor(private readonly onPiece: (source: Source, piece: Buffer) => void) {}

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
      const piece = rest.subarray(0, this.remaining);
      rest = rest.subarray(piece.length);
      this.remaining -= piece.length;
      const source = this.source;
      if (this.remaining === 0) this.source = undefined;
      this.onPiece(source, piece);
    }
  }

  /** The stream has ended. Anything too short for a frame is plain text. */
  end(): void {
    if (this.head.length > 0 && !this.framed) this.onPiece('plain', this.head);
    this.head = Buffer.alloc(0);
  }

  private readHeader(chunk: Buffer): Buffer {
    const missing = HEADER - this.head.length;
    this.head = Buffer.concat([this.head, chunk.subarray(0, missing)]);
    const rest = chunk.subarray(missing);
    if (!looksFramed(this.head)) {
      if (this.framed) throw new Error('the engine sent a malformed stream');
      this.source = 'plain';
      const head = this.head;
      this.head = Buffer.alloc(0);
      this.onPiece('plain', head);
      return rest;
    }
    if (this.head.length < HEADER) return rest;
    this.framed = true;
    this.remaining = this.head.readUInt32BE(4);
    this.source = this.remaining === 0 ? undefined : this.head[0] === 2 ? 'stderr' : 'stdout';
    this.head = Buffer.alloc(0);
    return rest;
  }
}

/** The text of a whole stream, with its sources combined. It is decoded at once: the engine splits even characters. */
export function combinedOutput(stream: Buffer): string {
  const pieces: Buffer[] = [];
  new Demultiplexer((_, piece) => pieces.push(piece)).write(stream);
  return Buffer.concat(pieces).toString('utf8');
}

/** Checks the part of a header that has arrived so far. */
function looksFramed(head: Buffer): boolean {
  const [kind = 0, ...zeros] = head.subarray(0, 4);
  return kind <= 2 && zeros.every((byte) => byte === 0);
}
