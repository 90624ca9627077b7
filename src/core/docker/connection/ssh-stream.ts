import { type ChildProcess, spawn } from 'node:child_process';
import { SocketLike } from '../../socket-like';

/** ssh could not connect to the engine. */
export class SshError extends Error {
  override readonly name = 'SshError';
  readonly code = 'ESSH';

  /** @param exitStatus the exit status: 255 if ssh itself failed, otherwise that of the remote program */
  constructor(
    message: string,
    readonly exitStatus?: number | null,
  ) {
    super(message);
  }
}

/**
 * How long ssh may take to connect, seconds. Our own limit for an engine is longer, so that ssh can report the cause.
 */
const CONNECT_TIMEOUT_S = 8;

/** How often ssh probes a silent server, seconds. It gives up after three probes without a reply. */
const ALIVE_INTERVAL_S = 15;

/** The number of characters of ssh's error output to keep. */
const MAX_STDERR_LENGTH = 4000;

/**
 * The arguments for running a command over ssh on the machine of `ssh://user@host:port`.
 * @param options additional options for ssh itself
 */
export function sshArguments(
  host: string,
  command: readonly string[],
  options: readonly string[] = [],
): string[] {
  const url = new URL(host);
  const settings = {
    // No one can answer a prompt for a password or host key, so fail with a message instead.
    BatchMode: 'yes',
    ConnectTimeout: CONNECT_TIMEOUT_S,
    ServerAliveInterval: ALIVE_INTERVAL_S,
  };
  return [
    '-T',
    ...Object.entries(settings).flatMap(([name, value]) => ['-o', `${name}=${value}`]),
    ...options,
    ...(url.username ? ['-l', decodeURIComponent(url.username)] : []),
    ...(url.port ? ['-p', url.port] : []),
    '--',
    url.hostname.replace(/^\[|\]$/g, ''),
    ...command,
  ];
}

/**
 * The standard input and output of a remote program run by ssh, with the user's own ssh configuration, keys, and agent.
 * Destroying the stream ends the ssh process.
 */
export class SshStream extends SocketLike {
  private readonly child: ChildProcess;
  private stderrTail = '';

  constructor(args: readonly string[]) {
    super();
    this.child = spawn('ssh', args, { stdio: ['pipe', 'pipe', 'pipe'] });
    const { stdin, stdout, stderr } = this.child;
    this.child.once('error', (error) => this.destroy(new SshError(`ssh: ${error.message}`)));
    this.child.once('close', (code, signal) => {
      // The reason may follow warnings or a whole page about a host key.
      const reason =
        this.stderrTail.trim().split('\n').at(-1) || `ssh ended with ${signal ?? `status ${code}`}`;
      if (code === 0) this.push(null);
      else this.destroy(new SshError(reason, code));
    });
    stdin?.on('error', (error) => {
      // A broken pipe only means that ssh has exited. The 'close' event brings the reason in ssh's own words.
      if (!('code' in error && error.code === 'EPIPE')) this.destroy(error);
    });
    stdout?.on('data', (chunk: Buffer) => {
      if (!this.push(chunk)) stdout.pause();
    });
    stderr?.on('data', (chunk: Buffer) => {
      this.stderrTail = (this.stderrTail + chunk.toString()).slice(-MAX_STDERR_LENGTH);
    });
  }

  override _read(): void {
    this.child.stdout?.resume();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    // The listeners above handle errors. `done` must always be called, or the stream hangs.
    if (this.child.stdin?.writable) this.child.stdin.write(chunk, () => done());
    else done();
  }

  override _final(done: () => void): void {
    this.child.stdin?.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.child.kill();
    done(error);
  }
}
