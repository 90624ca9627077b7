import type { Duplex } from 'node:stream';
import type { ForwardedCommand, ForwardedConnectionListener } from './exchange';
import { ReplyMatcher } from './reply-matcher';
import type { AddressTranslation } from './translate-addresses';
import { CommandTranslator, ReplyTranslator } from './translators';

const LARGE_CHUNK_BYTES = 16 * 1024;

/**
 * Returns a callback that frees a large chunk once it has been written. The garbage collector would let some 70 MB of
 * them pile up first.
 */
function releaseCallbackFor({ buffer, length }: Buffer): (() => void) | undefined {
  if (length < LARGE_CHUNK_BYTES || length !== buffer.byteLength) return undefined;
  return () => void (buffer as ArrayBuffer).transfer(0);
}

/**
 * One client's connection to one server. Bytes pass no faster than the other side takes them, and unchanged unless there is
 * a translation.
 */
export class ForwardedConnection {
  readonly #listener: ForwardedConnectionListener;
  readonly #matcher: ReplyMatcher;
  #isUnresponsive = false;
  #hasClientEnded = false;
  #hasServerEnded = false;

  /**
   * @param createListener is given a function that returns the commands that wait for a reply
   * @param hidesServerEnd whether the link should go silent, rather than close, if the server closes it now
   */
  constructor(
    private readonly client: Duplex,
    private readonly server: Duplex,
    createListener: (getUnansweredCommands: () => readonly ForwardedCommand[]) => ForwardedConnectionListener,
    hidesServerEnd: () => boolean = () => false,
    translation?: AddressTranslation,
  ) {
    this.#listener = createListener(() => this.#matcher.unansweredCommands);
    this.#matcher = new ReplyMatcher(this.#listener);
    const replyTranslator = translation && new ReplyTranslator(this.#matcher, translation);
    const commandTranslator = translation && new CommandTranslator(this.#matcher, translation);
    // Without a translation, writing comes first, so that the other side works while the bytes are read here.
    client.on('data', (chunk: Buffer) => {
      const bytes = commandTranslator?.translate(chunk, Date.now()) ?? chunk;
      if (server.writable && !server.write(bytes, releaseCallbackFor(bytes))) {
        client.pause();
        this.#listener.onBackpressure?.(true);
      }
      if (!commandTranslator) this.#matcher.onClientData(chunk, Date.now());
    });
    server.on('data', (chunk: Buffer) => {
      const bytes = replyTranslator?.translate(chunk, Date.now()) ?? chunk;
      if (client.writable && !client.write(bytes, releaseCallbackFor(bytes))) server.pause();
      if (!replyTranslator) this.#matcher.onServerData(chunk, Date.now());
    });
    server.on('drain', () => {
      this.#listener.onBackpressure?.(false);
      client.resume();
    });
    client.on('drain', () => server.resume());
    client.on('end', () => {
      this.#noteClientEnd();
      if (this.#isUnresponsive) client.destroy();
      else server.end();
    });
    client.on('close', () => {
      this.#noteClientEnd();
      // What the client sent last may still be on its way.
      server.end(() => server.destroy());
    });
    const onServerEnd = (): void => {
      if (this.#isUnresponsive || this.#hasServerEnded) return;
      if (hidesServerEnd()) this.makeUnresponsive();
      else {
        this.#noteServerEnd();
        client.end(() => client.destroy());
      }
    };
    server.on('end', onServerEnd).on('close', onServerEnd);
    // An error closes its stream, which is how the other side and the listener learn of it.
    for (const stream of [client, server]) stream.on('error', () => stream.destroy());
  }

  get isUnresponsive(): boolean {
    return this.#isUnresponsive;
  }

  close(): void {
    this.#noteServerEnd();
    this.server.destroy();
    this.client.destroy();
  }

  /** From now on, the client's commands go nowhere, and its connection stays open until it gives up. */
  makeUnresponsive(): void {
    if (this.#hasClientEnded) this.client.destroy();
    this.#isUnresponsive = true;
    this.#noteServerEnd();
    this.server.destroy();
    this.client.resume();
  }

  #noteClientEnd(): void {
    if (this.#hasClientEnded) return;
    this.#hasClientEnded = true;
    this.#listener.onClientEnd(Date.now());
  }

  #noteServerEnd(): void {
    if (!this.#hasServerEnded && !this.#hasClientEnded) this.#listener.onServerEnd(Date.now());
    this.#hasServerEnded = true;
  }
}
