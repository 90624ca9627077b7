// The two ways to a port of a pod: a WebSocket through the proxy, or else `kubectl port-forward`.
import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { WebSocket } from 'ws';
import { SocketLike } from '../../core/socket-like';
import { timeLimits } from '../../core/time-limits';
import { kubernetesFailure, RunningKubectl } from './kubectl';
import type { KubectlProxy } from './proxy';

/** The first byte of a message that carries data (k8s.io/kubelet, cri/streaming/portforward/websocket.go). */
const DATA_CHANNEL = 0;
/** The first byte of a message that carries an error. */
const ERROR_CHANNEL = 1;

/** Shortens the runtime's message about a failed connection, which includes ids and namespace paths. */
const forwardError = (message: string): Error =>
  new Error(/connection refused/i.test(message) ? 'connection refused' : message.trim());

/** A connection to a port of a pod, over a WebSocket of its own. */
class PodSocket extends SocketLike {
  /** Each channel begins with a message that only repeats the port. */
  readonly #startedChannels = new Set<number | undefined>();

  constructor(private readonly socket: WebSocket) {
    super();
    // A refusal may arrive together with the handshake, before our caller can listen for errors.
    const fail = (error: Error): unknown => setImmediate(() => this.destroy(error));
    socket.on('message', (message: Buffer) => {
      const [channel] = message;
      if (!this.#startedChannels.has(channel)) this.#startedChannels.add(channel);
      else if (channel === ERROR_CHANNEL) fail(forwardError(message.subarray(1).toString()));
      else if (!this.push(message.subarray(1))) socket.pause();
    });
    socket.on('close', () => setImmediate(() => this.push(null)));
    socket.on('error', fail);
  }

  override _read(): void {
    this.socket.resume();
  }

  override _write(chunk: Buffer, _: unknown, done: (error?: Error) => void): void {
    // A write fails only if the tunnel is closing. Its 'close' event then ends this stream, after the
    // reason that it has sent, which an error such as EPIPE would hide.
    this.socket.send(Buffer.concat([Buffer.of(DATA_CHANNEL), chunk]), () => done());
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.socket.terminate();
    done(error);
  }
}

/** Succeeds even if nothing listens there: the stream then fails. @throws Failure, Error */
export async function openPodSocket(proxy: KubectlProxy, path: string): Promise<Duplex> {
  const { WebSocket } = await import('ws');
  return new Promise((resolve, reject) => {
    const socket = new WebSocket(`ws+unix://${proxy.socketPath}:${path}`, 'v4.channel.k8s.io', {
      handshakeTimeout: timeLimits.kubernetes,
      perMessageDeflate: false,
      headers: { host: 'localhost' },
    });
    socket.on('error', reject);
    socket.once('open', () => resolve(new PodSocket(socket)));
    socket.once('unexpected-response', (request, reply) => {
      proxy
        .readFailure(reply)
        .then(reject, reject)
        .finally(() => request.destroy());
    });
  });
}

/** kubectl closes a connection that has failed a moment before it reports why. */
const ERROR_OUTPUT_GRACE_MS = 300;

/** After this, kubectl is about to exit. A login plugin may write warnings to the same output. */
const FORWARD_FAILED_PATTERN = /error occurred forwarding|lost connection to pod/i;

class ForwardedSocket extends SocketLike {
  constructor(
    private readonly socket: Socket,
    kubectl: RunningKubectl,
  ) {
    super();
    socket.on('data', (chunk) => this.push(chunk) || socket.pause());
    let socketError: Error | undefined;
    socket.on('error', (error) => {
      socketError = error;
    });
    socket.on('close', async () => {
      if (this.destroyed) return;
      if (socket.bytesRead === 0) await Promise.race([kubectl.exited, sleep(ERROR_OUTPUT_GRACE_MS)]);
      if (socket.bytesRead === 0 && /refused/.test(kubectl.errorOutput))
        this.destroy(forwardError(kubectl.errorOutput));
      else if (socketError)
        this.destroy(
          new Error(`the port forward has ended (${(socketError as NodeJS.ErrnoException).code})`),
        );
      else this.push(null);
    });
  }

  override _read(): void {
    this.socket.resume();
  }

  override _write(chunk: Buffer, _: unknown, done: () => void): void {
    // A failure is reported when the socket closes, with its reason.
    this.socket.write(chunk, () => done());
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
  #process: { readonly kubectl: RunningKubectl; readonly port: Promise<number> } | undefined;

  /** @param startTimeoutMs how long kubectl may take to start */
  constructor(
    private readonly args: readonly string[],
    private readonly startTimeoutMs: number,
  ) {}

  /** @throws Failure */
  async open(): Promise<Duplex> {
    if (
      !this.#process ||
      this.#process.kubectl.hasExited ||
      FORWARD_FAILED_PATTERN.test(this.#process.kubectl.errorOutput)
    ) {
      this.stop();
      const kubectl = new RunningKubectl([...this.args, '--address=127.0.0.1']);
      this.#process = { kubectl, port: kubectl.waitForFirstLine(this.startTimeoutMs).then(parseLocalPort) };
    }
    const { kubectl, port } = this.#process;
    return new ForwardedSocket(connect({ host: '127.0.0.1', port: await port, noDelay: true }), kubectl);
  }

  stop(): void {
    this.#process?.kubectl.stop();
  }
}

function parseLocalPort(line: string): number {
  const port = /127\.0\.0\.1:(\d+)/.exec(line)?.[1];
  if (!port) throw kubernetesFailure(line);
  return Number(port);
}
