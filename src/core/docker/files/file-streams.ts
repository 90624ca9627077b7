import { addAbortSignal, type Readable } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import type { Engine } from '../engine';
import { execInContainer, openExecStream } from '../exec/exec';

/** Allows for files of many gigabytes on a slow connection. */
const TRANSFER_TIMEOUT_MS = 3_600_000;

/** Runs a program with its input and output as a stream, until it is canceled or takes too long. */
async function withExecStream<T>(
  engine: Engine,
  containerId: string,
  command: readonly string[],
  signal: AbortSignal,
  useStream: (stream: Awaited<ReturnType<typeof openExecStream>>) => Promise<T>,
): Promise<T> {
  const stream = await openExecStream(engine, containerId, command, { signal });
  for (const abortSignal of [signal, AbortSignal.timeout(TRANSFER_TIMEOUT_MS)])
    addAbortSignal(abortSignal, stream);
  try {
    return await useStream(stream);
  } finally {
    stream.destroy();
  }
}

/**
 * Streams a file of any size into a running container.
 * @param content exactly `bytes` bytes: not every connection to an engine can signal the end of the input
 * @throws the error of the stream or of the container's shell
 */
export function uploadFile(
  engine: Engine,
  containerId: string,
  { path, bytes, content }: { readonly path: string; readonly bytes: number; readonly content: Readable },
  signal: AbortSignal,
): Promise<void> {
  const command = ['sh', '-c', 'head -c "$0" > "$1" && stat -c %s "$1"', String(bytes), path];
  return withExecStream(engine, containerId, command, signal, async (stream) => {
    content.on('error', (error) => stream.destroy(error)).pipe(stream, { end: false });
    const writtenBytes = Number(await readText(stream));
    if (writtenBytes !== bytes) throw new Error(`only ${writtenBytes} of ${bytes} bytes arrived`);
  }).finally(() => content.destroy());
}

/** Streams a file of any size out of a running container. A broken connection may look like the end of the file. */
export const downloadFile = (
  engine: Engine,
  containerId: string,
  path: string,
  signal: AbortSignal,
  consume: (content: Readable) => Promise<void>,
): Promise<void> => withExecStream(engine, containerId, ['cat', path], signal, consume);

/** The SHA-256 of a file in a running container, in hexadecimal. */
export async function readFileChecksum(
  engine: Engine,
  containerId: string,
  path: string,
  signal: AbortSignal,
): Promise<string> {
  const { exitCode, stdout, stderr } = await execInContainer(engine, containerId, ['sha256sum', path], {
    signal,
    timeoutMs: TRANSFER_TIMEOUT_MS,
  });
  if (exitCode !== 0) throw new Error(stderr.trim());
  return stdout.slice(0, 64);
}
