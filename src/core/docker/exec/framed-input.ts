import { Writable } from 'node:stream';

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
