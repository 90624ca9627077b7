import type { Conversation } from './conversation';
import { type Translation, takesAddress, translateArguments } from './translate-addresses';

/** Holds back the arguments of a command that may name a node until they are complete, and translates them. */
export class CommandTranslator {
  readonly #conversation: Conversation;
  readonly #translation: Translation;
  #held: Buffer[] | undefined;

  constructor(conversation: Conversation, translation: Translation) {
    this.#conversation = conversation;
    this.#translation = translation;
  }

  /** Passes a chunk from the client to the conversation. @param at ms since 1970 @returns what the server gets */
  translate(chunk: Buffer, at: number): Buffer {
    const ready: Buffer[] = [];
    let taken = 0;
    const take = (end: number): Buffer => {
      const part = chunk.subarray(taken, end);
      taken = end;
      return part;
    };
    this.#conversation.fromClient(chunk, at, {
      onNameEnd: (end, name) => {
        if (!takesAddress(name)) return;
        ready.push(take(end));
        this.#held = [];
      },
      onCommandEnd: (end) => {
        if (this.#held)
          ready.push(translateArguments(Buffer.concat([...this.#held, take(end)]), this.#translation));
        this.#held = undefined;
      },
    });
    if (this.#conversation.isStopped && this.#held) {
      ready.push(...this.#held);
      this.#held = undefined;
    }
    if (ready.length === 0 && !this.#held) return chunk;
    (this.#held ?? ready).push(take(chunk.length));
    return Buffer.concat(ready);
  }
}
