import { addAbortSignal, type Readable, type Writable } from 'node:stream';
import { throwIfCancelled } from '../../model/failure';
import { type Engine, requestEngine } from '../engine';
import { StreamDemultiplexer } from './demux';
import { execFailedText, startExec, waitForExitCode } from './exec';
import { FramedInput, withFramedInput } from './framed-input';

export interface ExecStreams {
  /** If omitted, the program's input stays open, and nothing is read. */
  readonly stdin?: Readable | undefined;
  readonly stdout: Writable;
  readonly stderr: Writable;
  /** Hangs up. The program exits when it next reads or writes. */
  readonly signal: AbortSignal;
}

/**
 * Runs a program in a container for as long as it takes, as `docker exec -i` does.
 * @param firstInput is sent before `stdin`
 * @returns its exit code
 * @throws Failure, Cancelled
 */
export async function execWithStreams(
  engine: Engine,
  id: string,
  command: readonly string[],
  { stdin, stdout, stderr, signal }: ExecStreams,
  firstInput?: string,
): Promise<number> {
  const what = execFailedText(id, command);
  const fullCommand = stdin ? withFramedInput(command) : command;
  const open = (abortSignal: AbortSignal) => startExec(engine, id, fullCommand, abortSignal);
  const { exec, stream } = await requestEngine(engine, what, open, { signal });
  addAbortSignal(signal, stream);
  const input = stdin ? new FramedInput(stream) : stream;
  if (firstInput !== undefined) input.write(firstInput);
  stdin?.pipe(input);
  let lastWrite: Promise<unknown> | undefined;
  const demultiplexer = new StreamDemultiplexer((source, piece) => {
    lastWrite = new Promise((resolve) => (source === 'stdout' ? stdout : stderr).write(piece, resolve));
  });
  try {
    for await (const chunk of stream) {
      demultiplexer.write(Buffer.from(chunk));
      // A slow reader must not fill our memory.
      await lastWrite;
    }
    demultiplexer.end();
  } catch (error) {
    throwIfCancelled(signal);
    throw await engine.toFailure(what, error);
  }
  return requestEngine(engine, what, (abortSignal) => waitForExitCode(exec, abortSignal), { signal });
}
