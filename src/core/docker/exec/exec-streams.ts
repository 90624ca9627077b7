import { addAbortSignal, type Readable, Writable } from 'node:stream';
import { throwIfCancelled } from '../../model/failure';
import { type Engine, requestEngine } from '../engine';
import { Demultiplexer } from './demux';
import { execFailedText, startExec, waitForExitCode } from './exec';

/**
 * Copies frames from its input: each is a line with its length, and that many bytes. The length 0 ends the input. Unlike
 * `head` in BusyBox, `dd` never reads ahead. Without `fullblock`, only blocks of one byte are sure to be read whole.
 */
const UNFRAME_SCRIPT = `
trap exit TERM
echo $$
dd iflag=fullblock count=0 </dev/null && whole=yes || whole=
while read -r size && [ "$size" != 0 ]; do
  if [ "$whole" ]; then dd iflag=fullblock bs="$size" count=1; else dd bs=1 count="$size"; fi || exit
done`;

/** The program may exit before its input ends. The shell would then wait for the copying, so that is ended too. */
const RUN_SCRIPT = `
command -v dd >/dev/null || { echo "This image lacks dd, which is needed to pass on the input." >&2; exit 127; }
sh -c "$0" 2>/dev/null | { read -r copying; "$@"; code=$?; kill "$copying" 2>/dev/null; exit $code; }`;

/** The command for a container that runs a program with what is written to a {@link FramedInput}. */
export const withFramedInput = (command: readonly string[]): string[] => [
  'sh',
  '-c',
  RUN_SCRIPT,
  UNFRAME_SCRIPT,
  ...command,
];

/** Each frame costs a process in the container, so small writes are collected up to this size. */
const FRAME_BYTES = 1 << 20;

/**
 * Signals the end of a program's input within the stream. Half-closing the connection would lose the program's output on
 * Windows: Node closes a named pipe 50 ms after `end()`.
 */
export class FramedInput extends Writable {
  /** @param connection whose owner reports its errors */
  constructor(private readonly connection: Writable) {
    super({ highWaterMark: FRAME_BYTES });
    connection.once('close', () => this.destroy());
  }

  override _writev(writes: { chunk: Buffer }[], done: () => void): void {
    const chunks = writes.map(({ chunk }) => chunk);
    const size = chunks.reduce((sum, { length }) => sum + length, 0);
    if (size === 0) done();
    else this.#send(Buffer.concat([Buffer.from(`${size}\n`), ...chunks]), done);
  }

  override _final(done: () => void): void {
    this.#send(Buffer.from('0\n'), done);
  }

  #send(frame: Buffer, done: () => void): void {
    // The engine ends the connection when the program has exited.
    if (this.connection.writable) this.connection.write(frame, () => setImmediate(done));
    else this.destroy();
  }
}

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
  const demultiplexer = new Demultiplexer((source, piece) => {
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
