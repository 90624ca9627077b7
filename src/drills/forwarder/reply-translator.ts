import type { CommandSummary } from './command-summary';
import type { Conversation } from './conversation';
import { listsNodes, type Translation, translateFrame } from './translate-addresses';

const ERROR = '-'.charCodeAt(0);

/** Holds back each frame that may have addresses until it is complete, and translates it. All others pass as they come. */
export class ReplyTranslator {
  readonly #conversation: Conversation;
  readonly #translation: Translation;
  #isBetweenFrames = true;
  /** The beginning of the frame that is being held back. */
  #held: Buffer[] | undefined;

  constructor(conversation: Conversation, translation: Translation) {
    this.#conversation = conversation;
    this.#translation = translation;
  }

  /** Passes a chunk from the server to the conversation. @param at ms since 1970 @returns what the client gets */
  translate(chunk: Buffer, at: number): Buffer {
    const conversation = this.#conversation;
    const ready: Buffer[] = [];
    let taken = 0;
    const take = (end: number): Buffer => {
      const part = chunk.subarray(taken, end);
      taken = end;
      return part;
    };
    const beginFrame = (start: number): void => {
      this.#isBetweenFrames = start === chunk.length;
      if (this.#isBetweenFrames) return;
      if (!this.#translation.isSentinel && chunk[start] !== ERROR && !listsNodes(conversation.oldest)) return;
      ready.push(take(start));
      this.#held = [];
    };
    const endFrame = (end: number, answered: CommandSummary | undefined): void => {
      const held = this.#held;
      this.#held = undefined;
      if (held) ready.push(translateFrame(Buffer.concat([...held, take(end)]), answered, this.#translation));
      beginFrame(end);
    };
    if (this.#isBetweenFrames) beginFrame(0);
    conversation.fromServer(chunk, at, endFrame);
    if (conversation.isStopped && this.#held) {
      ready.push(...this.#held);
      this.#held = undefined;
    }
    if (ready.length === 0 && !this.#held) return chunk;
    (this.#held ?? ready).push(take(chunk.length));
    return Buffer.concat(ready);
  }
}
