import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import { SocketLike } from '../../core/socket-like';
import { timeLimits } from '../../core/time-limits';
import type { ApiProxy } from './proxy';

/** The first byte of a message that carries data (k8s.io/kubelet, cri/streaming/portforward/websocket.go). */
const DATA = 0;
/** The first byte of a message that carries an error. */
const ERROR = 1;

/** The runtime's words about a failed connection include ids and namespace paths. */
export const forwardError = (said: string): Error =>
  new Error(/connection refused/i.test(said) ? 'connection refused' : said.trim());

/** A connection to a port of a pod, over a WebSocket of its own. */
class PodSocket extends SocketLike {
  /** Each channel begins with a message that only repeats the port. */
  readonly #begun = new Set<number | undefined>();

  constructor(private readonly socket: WebSocket) {
    super();
    // A refusal may arrive together with the handshake, before our caller can listen for errors.
    const fail = (error: Error): unknown => setImmediate(() => this.destroy(error));
    socket.on('message', (message: Buffer) => {
      const [channel] = message;
      if (!this.#begun.has(channel)) this.#begun.add(channel);
      else if (channel === ERROR) fail(forwardError(message.subarray(1).toString()));
      else if (!this.push(message.subarray(1))) socket.pause();
    });
    socket.on('close', () => setImmediate(() => this.push(null)));
    socket.on('error', fail);
  }

  override _read(): void {
    this.socket.resume();
  }

  override _write(piece: Buffer, _: unknown, done: (error?: Error) => void): void {
    // A write fails only if the tunnel is closing. Its 'close' event then ends this stream, after the
    // reason that it has sent, which an error such as EPIPE would hide.
    this.socket.send(Buffer.concat([Buffer.of(DATA), piece]), () => done());
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.socket.terminate();
    done(error);
  }
}

/** Succeeds even if nothing listens there: the stream then fails. @throws Failure, Error */
export async function openPodSocket(proxy: ApiProxy, path: string): Promise<Duplex> {
  const { WebSocket } = await import('ws');
  return new Promise((resolve, reject) => {
    const socket = new WebSocket(`ws+unix://${proxy.socket}:${path}`, 'v4.channel.k8s.io', {
      handshakeTimeout: timeLimits.kubernetes,
      perMessageDeflate: false,
      headers: { host: 'localhost' },
    });
    socket.on('error', reject);
    socket.once('open', () => resolve(new PodSocket(socket)));
    socket.once('unexpected-response', (request, reply) => {
      proxy
        .refusal(reply)
        .then(reject, reject)
        .finally(() => request.destroy());
    });
  });
}
