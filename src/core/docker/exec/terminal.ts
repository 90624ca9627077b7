import { randomUUID } from 'node:crypto';
import { errorMessage } from '../../model/failure';
import { text } from '../../model/text';
import { type Engine, requestEngine } from '../engine';
import { execFailedText, execInContainer as run, startExec, waitForExitCode } from './exec';

/** A program in a container, attached to a terminal. */
export interface ContainerTerminal {
  write(data: string): void;
  /** @throws Failure, also if the program has exited. */
  resize(columns: number, rows: number): Promise<void>;
  /** Ends the program, which the engine would keep running after a mere hangup. @throws Failure */
  close(): Promise<void>;
}

interface TerminalOptions {
  readonly signal?: AbortSignal;
  onData(text: string): void;
  /**
   * The program has exited. The exit code is undefined if the engine could not report it, and `error` then says why.
   * Called once, and not after close().
   */
  onEnd(exitCode: number | undefined, error?: unknown): void;
}

/** The output also ends if the connection breaks. The program then keeps running, so no exit code will come. */
const EXIT_CODE_TIMEOUT_MS = 3000;

/** Ends the processes that have a variable in their environment. The engine has no request for ending an exec. */
const KILL_MARKED_SCRIPT = 'for p in $(grep -ls "$0" /proc/[0-9]*/environ | cut -d/ -f3); do kill "$p"; done';

/**
 * Runs a program in a running container with a terminal, as `docker exec -it` does.
 * @throws Failure, Cancelled.
 */
export async function openContainerTerminal(
  engine: Engine,
  id: string,
  command: readonly string[],
  options: TerminalOptions,
): Promise<ContainerTerminal> {
  const what = execFailedText(id, command);
  const markerVariable = `TOPOLOGY_LAB_TERMINAL=${randomUUID()}`;
  const Env = ['TERM=xterm-256color', 'LANG=C.UTF-8', markerVariable];
  const open = (abortSignal: AbortSignal) => startExec(engine, id, command, abortSignal, { Tty: true, Env });
  const { exec, stream } = await requestEngine(engine, what, open, { signal: options.signal });
  let hasEnded = false;
  const onStreamEnd = async () => {
    if (hasEnded) return;
    hasEnded = true;
    const abortSignal = AbortSignal.timeout(EXIT_CODE_TIMEOUT_MS);
    await waitForExitCode(exec, abortSignal).then(
      (code) => options.onEnd(code),
      (error: unknown) =>
        options.onEnd(undefined, abortSignal.aborted ? new Error('the engine has not seen it exit') : error),
    );
  };
  // A character may be split between two chunks.
  const decoder = new TextDecoder();
  stream.on('data', (piece: Buffer) => {
    if (!hasEnded) options.onData(decoder.decode(piece, { stream: true }));
  });
  stream.once('error', (error) => {
    if (!hasEnded) options.onData(`\r\n${errorMessage(error)}\r\n`);
  });
  stream.once('close', onStreamEnd);
  stream.once('end', onStreamEnd);
  return {
    write: (data) => {
      if (!hasEnded) stream.write(data);
    },
    resize: (columns, rows) =>
      requestEngine(engine, text('The terminal could not be resized'), async (abortSignal) => {
        await exec.resize({ h: rows, w: columns, abortSignal });
      }),
    close: async () => {
      if (hasEnded) return void stream.destroy();
      hasEnded = true;
      // Ctrl+C also arrives if our process is about to exit, or the container is paused.
      stream.write('\x03');
      await run(engine, id, ['sh', '-c', KILL_MARKED_SCRIPT, markerVariable]).finally(() => stream.destroy());
    },
  };
}
