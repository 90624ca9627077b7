import type { ReplyMatcher } from './reply-matcher';
import {
  type AddressTranslation,
  commandTakesAddress,
  replyMayListNodes,
  translateArgumentAddresses,
  translateFrameAddresses,
} from './translate-addresses';

const ERROR_BYTE = '-'.charCodeAt(0);

/** Marks the parts of a chunk that are translated, by their positions in it. A part may span several chunks. */
interface ChunkPartMarker {
  begin(start: number): void;
  /** Does nothing unless a part has begun. */
  end(end: number, translate: (part: Buffer) => Buffer): void;
}

/** Holds back what may have addresses until it is complete, and translates it. All else passes as it comes. */
abstract class AddressTranslator {
  /** The beginning of the part that is being held back. */
  #bufferedChunks: Buffer[] | undefined;

  constructor(
    protected readonly matcher: ReplyMatcher,
    protected readonly translation: AddressTranslation,
  ) {}

  /** Passes a chunk to the matcher. @param at ms since 1970 @returns the bytes that the other side gets */
  translate(chunk: Buffer, at: number): Buffer {
    const output: Buffer[] = [];
    let consumedUpTo = 0;
    const consumeUpTo = (end: number): Buffer => {
      const part = chunk.subarray(consumedUpTo, end);
      consumedUpTo = end;
      return part;
    };
    this.scan(chunk, at, {
      begin: (start) => {
        output.push(consumeUpTo(start));
        this.#bufferedChunks = [];
      },
      end: (end, translate) => {
        const bufferedChunks = this.#bufferedChunks;
        this.#bufferedChunks = undefined;
        if (bufferedChunks) output.push(translate(Buffer.concat([...bufferedChunks, consumeUpTo(end)])));
      },
    });
    if (this.matcher.isStopped && this.#bufferedChunks) {
      output.push(...this.#bufferedChunks);
      this.#bufferedChunks = undefined;
    }
    if (output.length === 0 && !this.#bufferedChunks) return chunk;
    (this.#bufferedChunks ?? output).push(consumeUpTo(chunk.length));
    return Buffer.concat(output);
  }

  protected abstract scan(chunk: Buffer, at: number, marker: ChunkPartMarker): void;
}

/** Translates the arguments of each command that may name a node. */
export class CommandTranslator extends AddressTranslator {
  protected scan(chunk: Buffer, at: number, marker: ChunkPartMarker): void {
    this.matcher.onClientData(chunk, at, {
      onNameEnd: (end, name) => {
        if (commandTakesAddress(name)) marker.begin(end);
      },
      onCommandEnd: (end) => marker.end(end, (bytes) => translateArgumentAddresses(bytes, this.translation)),
    });
  }
}

/** Translates each frame of a server that may have addresses. */
export class ReplyTranslator extends AddressTranslator {
  #isBetweenFrames = true;

  protected scan(chunk: Buffer, at: number, marker: ChunkPartMarker): void {
    const { matcher, translation } = this;
    const beginFrame = (start: number): void => {
      this.#isBetweenFrames = start === chunk.length;
      if (this.#isBetweenFrames) return;
      if (translation.isSentinel || chunk[start] === ERROR_BYTE || replyMayListNodes(matcher.oldestCommand))
        marker.begin(start);
    };
    if (this.#isBetweenFrames) beginFrame(0);
    matcher.onServerData(chunk, at, (end, answeredCommand) => {
      marker.end(end, (frame) => translateFrameAddresses(frame, answeredCommand, translation));
      beginFrame(end);
    });
  }
}
