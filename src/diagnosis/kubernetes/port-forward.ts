import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { SocketLike } from '../../core/socket-like';
import { kubernetesFailure, RunningKubectl } from './kubectl';
import { forwardError } from './pod-socket';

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
