import { isIP } from 'node:net';
import { addAbortSignal, type Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type Dockerode from 'dockerode';
import { isError } from '../../model/failure';
import { shortContainerId } from '../../model/format';
import { type Text, text } from '../../model/text';
import { SocketLike } from '../../socket-like';
import { withTimeout } from '../../time-limits';
import { type Engine, type EngineRequestOptions, engineNotRespondingText, requestEngine } from '../engine';
import { engineErrorMessage, ignoreNotFound } from '../engine-errors';
import { isContainerRuntimeError, type OutputSource, StreamDemultiplexer } from './demux';

interface ExecResult {
  /** 126 or 127 if the program could not be run; `stderr` then has the engine's message. */
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

export const execFailedText = (id: string, cmd: readonly string[]): Text =>
  text('"{0}" could not be run in container {1}', cmd[0] ?? '', shortContainerId(id));

/** Starts a program in a container and connects to it, by default to its input too. Call it within a request. */
export async function startExec(
  engine: Engine,
  id: string,
  cmd: readonly string[],
  abortSignal: AbortSignal,
  options: Dockerode.ExecCreateOptions = {},
): Promise<{ exec: Dockerode.Exec; stream: Duplex }> {
  const execOptions = { AttachStdin: true, AttachStdout: true, AttachStderr: true, Tty: false, ...options };
  const exec = await engine.docker
    .getContainer(id)
    .exec({ ...execOptions, Cmd: [...cmd], abortSignal })
    .catch((error: unknown) => {
      // Podman's message names neither the container nor its state.
      if (!/only create exec sessions on running containers/.test(engineErrorMessage(error))) throw error;
      throw new Error(`container ${id} is not running`, { cause: error });
    });
  const stream = await exec.start({
    hijack: true,
    stdin: execOptions.AttachStdin,
    Tty: execOptions.Tty,
    abortSignal,
  });
  if (abortSignal.aborted) stream.destroy();
  return { exec, stream };
}

/**
 * Runs a program in a running container until it exits. A nonzero exit code is a result, not an error. On timeout or
 * cancellation we only stop listening: the engine has no way to end the program.
 * @throws Failure, Cancelled.
 */
export function execInContainer(
  engine: Engine,
  id: string,
  cmd: readonly string[],
  options: EngineRequestOptions & { readonly user?: string } = {},
): Promise<ExecResult> {
  const run = async (abortSignal: AbortSignal): Promise<ExecResult> => {
    const execOptions = { AttachStdin: false, ...(options.user && { User: options.user }) };
    const { exec: createdExec, stream } = await startExec(engine, id, cmd, abortSignal, execOptions);
    abortSignal.addEventListener('abort', () => stream.destroy(), { once: true });
    const chunks: Record<'stdout' | 'stderr', Buffer[]> = { stdout: [], stderr: [] };
    const demultiplexer = new StreamDemultiplexer((source, piece) => {
      chunks[source === 'stdout' ? 'stdout' : 'stderr'].push(piece);
    });
    for await (const chunk of stream) demultiplexer.write(Buffer.from(chunk));
    demultiplexer.end();
    const exitCode = await waitForExitCode(createdExec, abortSignal);
    const stdout = Buffer.concat(chunks.stdout).toString();
    const stderr = Buffer.concat(chunks.stderr).toString();
    const failedToStart = exitCode >= 126 && isContainerRuntimeError(stdout);
    return failedToStart ? { exitCode, stdout: '', stderr: stderr + stdout } : { exitCode, stdout, stderr };
  };
  return requestEngine(engine, execFailedText(id, cmd), run, options);
}

/**
 * The output may end a moment before the engine has recorded the exit code. Polls until it has, or the signal is
 * aborted.
 */
export async function waitForExitCode(exec: Dockerode.Exec, signal: AbortSignal): Promise<number> {
  for (;;) {
    const { Running, ExitCode } = await exec.inspect({ abortSignal: signal });
    if (!Running && ExitCode !== null) return ExitCode;
    await sleep(20, undefined, { signal });
  }
}

/** The program could not be run, or it exited with only an error message. */
class ExecError extends Error {
  override readonly name = 'ExecError';
}

/** How much of a program's standard error to keep, characters. */
const MAX_STDERR_LENGTH = 4000;

/** A program in a container, with its standard input and output combined into one binary-safe stream. */
class ExecStream extends SocketLike {
  private readonly demultiplexer: StreamDemultiplexer;
  /** The end of the program's standard error. */
  stderr = '';
  private engineMessage = '';
  private hasOutput = false;

  constructor(
    private readonly connection: Duplex,
    readonly execId: string,
  ) {
    super();
    this.demultiplexer = new StreamDemultiplexer((source, piece) => this.onPiece(source, piece));
    connection.on('data', (chunk: Buffer) => {
      try {
        this.demultiplexer.write(chunk);
      } catch (error) {
        this.destroy(isError(error) ? error : new Error(String(error)));
      }
    });
    connection.once('end', () => this.finish());
    connection.once('error', (error) => this.destroy(error));
    connection.once('close', () => {
      if (!this.readableEnded && !this.destroyed) this.finish();
    });
  }

  private onPiece(source: OutputSource, piece: Buffer): void {
    if (source === 'stderr') {
      this.stderr = (this.stderr + piece.toString()).slice(-MAX_STDERR_LENGTH);
    } else if (
      source === 'plain' ||
      this.engineMessage ||
      (!this.hasOutput && isContainerRuntimeError(piece))
    ) {
      this.engineMessage = (this.engineMessage + piece.toString()).slice(-MAX_STDERR_LENGTH);
    } else {
      this.hasOutput = true;
      if (!this.push(piece)) this.connection.pause();
    }
  }

  private finish(): void {
    if (this.destroyed) return;
    this.demultiplexer.end();
    const errorOutput = (this.engineMessage || (this.hasOutput ? '' : this.stderr)).trim();
    if (errorOutput) this.destroy(new ExecError(errorOutput));
    else this.push(null);
  }

  override _read(): void {
    this.connection.resume();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    this.connection.write(chunk, done);
  }

  /** Over a named pipe, this ends the output too. To read on after the end of the input, see exec-streams.ts. */
  override _final(done: () => void): void {
    this.connection.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.connection.destroy();
    done(error);
  }
}

/**
 * Runs a program in a container and connects its standard input and output. If the program is missing, the stream fails
 * with an ExecError, since that is where the engine reports it. Destroy the stream to close it.
 * @throws Failure, Cancelled.
 */
export async function openExecStream(
  engine: Engine,
  id: string,
  cmd: readonly string[],
  options: EngineRequestOptions = {},
): Promise<ExecStream> {
  const open = (abortSignal: AbortSignal) => startExec(engine, id, cmd, abortSignal);
  const { stream, exec: createdExec } = await requestEngine(engine, execFailedText(id, cmd), open, options);
  return new ExecStream(stream, createdExec.id);
}

/** Whether a program in a container has not exited yet. The engine forgets it some minutes after it has. @throws Failure */
export async function isExecRunning(engine: Engine, execId: string): Promise<boolean> {
  const send = (abortSignal: AbortSignal) => engine.docker.getExec(execId).inspect({ abortSignal });
  return (
    (await requestEngine(engine, engineNotRespondingText(engine), send).catch(ignoreNotFound))?.Running ===
    true
  );
}

/**
 * Runs a program that reads commands from its standard input, and returns its output. The last command must make it
 * exit.
 * @throws Failure, Cancelled; ExecError if it cannot be run; an AbortError if it does not exit in time
 */
export async function execWithStdinCommands(
  engine: Engine,
  id: string,
  cmd: readonly string[],
  commands: readonly string[],
  timeoutMs: number,
): Promise<string> {
  const stream = await openExecStream(engine, id, cmd, { timeoutMs });
  stream.write(commands.map((line) => `${line}\n`).join(''));
  return String(await withTimeout(timeoutMs, (timeout) => buffer(addAbortSignal(timeout, stream))));
}

/**
 * Connects through the engine to a port of a container, or of a host the container can reach. Needs neither a published
 * port nor a route to the container, and works over any connection to the engine. Uses the container's `nc`, or else
 * its bash. If nothing is listening, the stream fails with that program's message. On Podman 4.3, the program keeps
 * running after the stream is closed, until the container stops.
 * @param host the address to connect to from inside the container; its loopback address by default
 * @throws Failure if the container is not running.
 */
export function openExecTunnel(
  engine: Engine,
  containerId: string,
  port: number,
  host?: string,
): Promise<Duplex> {
  return openExecStream(engine, containerId, ['sh', '-c', tunnelScript(port, host)]);
}

/** How long a probe waits for a connection. */
const PROBE_TIMEOUT_SECONDS = 2;

/**
 * Tries to connect from inside a container to an address, without sending anything.
 * @returns why there was no response; undefined if there was one, even a refusal, or if the image has no program to try with
 * @throws Failure if the container is not running; Cancelled.
 */
export async function probePortFromContainer(
  engine: Engine,
  containerId: string,
  host: string,
  port: number,
  signal: AbortSignal,
): Promise<string | undefined> {
  const script = [
    `command -v bash >/dev/null && exec timeout ${PROBE_TIMEOUT_SECONDS} bash -c ': </dev/tcp/$0/$1' "$0" "$1"`,
    `exec nc -vz -w ${PROBE_TIMEOUT_SECONDS} "$0" "$1"`,
  ].join('; ');
  const { exitCode, stderr } = await execInContainer(
    engine,
    containerId,
    ['sh', '-c', script, host, `${port}`],
    {
      signal,
    },
  );
  // A BusyBox nc without -z prints its usage, and has tried nothing.
  if ([0, 126, 127].includes(exitCode) || /refused|usage:/i.test(stderr)) return undefined;
  return `${host}:${port}: ${stderr.trim().split(': ').at(-1) || 'no response'}`;
}

/** Picks the program and replaces the shell with it, so that a single exec is enough. */
export function tunnelScript(port: number, host = '127.0.0.1'): string {
  if (!Number.isInteger(port) || port < 1 || port > 65_535) throw new RangeError(`not a port: ${port}`);
  // The address goes into a shell command, and it may come from a server.
  if (isIP(host) === 0) throw new RangeError(`not an address: ${host}`);
  // Background jobs read from /dev/null unless given an input. When either direction ends, both are closed.
  const bash = [
    `exec 3<>/dev/tcp/${host}/${port} 4<&0 || exit 1`,
    'cat <&3 & cat <&4 >&3 & wait -n',
    'kill $(jobs -p) 2>/dev/null; wait',
  ].join('; ');
  return `command -v nc >/dev/null 2>&1 && exec nc ${host} ${port}; exec bash -c '${bash}'`;
}

/**
 * Like {@link tunnelScript}, but its connection stays open for some seconds from its start, whatever becomes of us. If its
 * container is paused meanwhile, it stays open for a second after that. BusyBox's `cat` would lock the pipe while it waits
 * for input (sendfile), so `dd` copies.
 */
export const tunnelScriptWithCloseDelay = (port: number, host: string | undefined, seconds: number): string =>
  `{ sleep ${seconds} & dd bs=65536 2>/dev/null; wait; sleep 1; } | { ${tunnelScript(port, host)}; }`;
