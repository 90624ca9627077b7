import { Duplex } from 'node:stream';

/**
 * A Duplex for use in place of a TCP socket: http.Agent and ioredis call these methods. They do nothing, as there is no
 * TCP connection to configure; callers that need a timeout set their own timer.
 */
export class SocketLike extends Duplex {
  readonly connecting = false;

  constructor() {
    // Like a socket, it closes when the other side ends. Otherwise, writers would wait forever.
    super({ allowHalfOpen: false });
  }

  setKeepAlive(): this {
    return this;
  }

  setNoDelay(): this {
    return this;
  }

  setTimeout(): this {
    return this;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}
