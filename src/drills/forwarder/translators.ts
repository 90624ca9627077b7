import type { Conversation } from './conversation';
import {
  listsNodes,
  type Translation,
  takesAddress,
  translateArguments,
  translateFrame,
} from './translate-addresses';

const ERROR = '-'.charCodeAt(0);

/** Marks the parts of a chunk that are translated, by their positions in it. A part may span several chunks. */
interface Parts {
  begin(start: number): void;
  /** Does nothing unless a part has begun. */
  end(end: number, translate: (part: Buffer) => Buffer): void;
}

/** Holds back what may have addresses until it is complete, and translates it. All else passes as it comes. */
abstract class Translator {
  /** The beginning of the part that is being held back. */
  #held: Buffer[] | undefined;

  constructor(
    protected readonly conversation: Conversation,
    protected readonly translation: Translation,
  ) {}

  /** Passes a chunk to the conversation. @param at ms since 1970 @returns what the other side gets */
  translate(chunk: Buffer, at: number): Buffer {
    const ready: Buffer[] = [];
    let taken = 0;
    const take = (end: number): Buffer => {
      const part = chunk.subarray(taken, end);
      taken = end;
      return part;
    };
    this.scan(chunk, at, {
      begin: (start) => {
        ready.push(take(start));
        this.#held = [];
      },
      end: (end, translate) => {
        const held = this.#held;
        this.#held = undefined;
        if (held) ready.push(translate(Buffer.concat([...held, take(end)])));
      },
    });
    if (this.conversation.isStopped && this.#held) {
      ready.push(...this.#held);
      this.#held = undefined;
    }
    if (ready.length === 0 && !this.#held) return chunk;
    (this.#held ?? ready).push(take(chunk.length));
    return Buffer.concat(ready);
  }

  protected abstract scan(chunk: Buffer, at: number, parts: Parts): void;
}

/** Translates the arguments of each command that may name a node. */
export class CommandTranslator extends Translator {
  protected scan(chunk: Buffer, at: number, parts: Parts): void {
    this.conversation.fromClient(chunk, at, {
      onNameEnd: (end, name) => {
        if (takesAddress(name)) parts.begin(end);
      },
      onCommandEnd: (end) => parts.end(end, (bytes) => translateArguments(bytes, this.translation)),
    });
  }
}

/** Translates each frame of a server that may have addresses. */
export class ReplyTranslator extends Translator {
  #isBetweenFrames = true;

  protected scan(chunk: Buffer, at: number, parts: Parts): void {
    const { conversation, translation } = this;
    const beginFrame = (start: number): void => {
      this.#isBetweenFrames = start === chunk.length;
      if (this.#isBetweenFrames) return;
      if (translation.isSentinel || chunk[start] === ERROR || listsNodes(conversation.oldest))
        parts.begin(start);
    };
    if (this.#isBetweenFrames) beginFrame(0);
    conversation.fromServer(chunk, at, (end, answered) => {
      parts.end(end, (frame) => translateFrame(frame, answered, translation));
      beginFrame(end);
    });
  }
}
