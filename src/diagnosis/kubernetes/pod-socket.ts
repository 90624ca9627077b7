// The two ways to a port of a pod: a WebSocket through the proxy, or else `kubectl port-forward`.
import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { WebSocket } from 'ws';
import { SocketLike } from '../../core/socket-like';
import { timeLimits } from '../../core/time-limits';
import { kubernetesFailure, RunningKubectl } from './kubectl';
import type { ApiProxy } from './proxy';

/** The first byte of a message that carries data (k8s.io/kubelet, cri/streaming/portforward/websocket.go). */
const DATA = 0;
/** The first byte of a message that carries an error. */
const ERROR = 1;

/** The runtime's words about a failed connection include ids and namespace paths. */
const forwardError = (said: string): Error =>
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

/** kubectl closes a connection that has failed a moment before it says why. ms */
const REASON_MS = 300;

/** After this, kubectl is about to exit. A login plugin may write warnings to the same output. */
const HAS_FAILED = /error occurred forwarding|lost connection to pod/i;

class ForwardedSocket extends SocketLike {
  constructor(
    private readonly socket: Socket,
    kubectl: RunningKubectl,
  ) {
    super();
    socket.on('data', (piece) => this.push(piece) || socket.pause());
    let broke: Error | undefined;
    socket.on('error', (error) => {
      broke = error;
    });
    socket.on('close', async () => {
      if (this.destroyed) return;
      if (socket.bytesRead === 0) await Promise.race([kubectl.ended, sleep(REASON_MS)]);
      if (socket.bytesRead === 0 && /refused/.test(kubectl.errors))
        this.destroy(forwardError(kubectl.errors));
      else if (broke)
        this.destroy(new Error(`the port forward has ended (${(broke as NodeJS.ErrnoException).code})`));
      else this.push(null);
    });
  }

  override _read(): void {
    this.socket.resume();
  }

  override _write(piece: Buffer, _: unknown, done: () => void): void {
    // A failure is reported when the socket closes, with its reason.
    this.socket.write(piece, () => done());
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.socket.destroy();
    done(error);
  }
}

/**
 * `kubectl port-forward` to one port of a pod, for where the proxy cannot be used. It exits whenever the server resets
 * a connection, and is then started again.
 */
export class PortForward {
  #running: { readonly kubectl: RunningKubectl; readonly port: Promise<number> } | undefined;

  /** @param limitMs how long kubectl may take to start */
  constructor(
    private readonly args: readonly string[],
    private readonly limitMs: number,
  ) {}

  /** @throws Failure */
  async open(): Promise<Duplex> {
    if (!this.#running || this.#running.kubectl.hasEnded || HAS_FAILED.test(this.#running.kubectl.errors)) {
      this.stop();
      const kubectl = new RunningKubectl([...this.args, '--address=127.0.0.1']);
      this.#running = { kubectl, port: kubectl.firstLine(this.limitMs).then(portIn) };
    }
    const { kubectl, port } = this.#running;
    return new ForwardedSocket(connect({ host: '127.0.0.1', port: await port, noDelay: true }), kubectl);
  }

  stop(): void {
    this.#running?.kubectl.stop();
  }
}

function portIn(line: string): number {
  const port = /127\.0\.0\.1:(\d+)/.exec(line)?.[1];
  if (!port) throw kubernetesFailure(line);
  return Number(port);
}
