import type { Readable } from 'node:stream';
import { parseJson } from '../model/util/json';

const invalidJsonError = (line: string): Error =>
  new Error(`the engine sent invalid JSON: ${line.slice(0, 200)}`);

/** No engine sends longer JSON messages. Without a limit, a line that never ends would fill the memory. */
const MAX_LINE_LENGTH = 16 * 1024 * 1024;

/**
 * Yields the JSON values of a stream, one per line. Empty lines are skipped, and the last line needs no newline.
 * Leaving the loop destroys the stream.
 * @throws Error for invalid JSON, or whatever ends the stream early (a destroyed stream is not a finished one).
 */
export async function* readNdjson(stream: Readable): AsyncGenerator<unknown, void, undefined> {
  const decoder = new TextDecoder();
  let buffered = '';
  for await (const chunk of stream) {
    buffered += typeof chunk === 'string' ? chunk : decoder.decode(chunk as Buffer, { stream: true });
    const lines = buffered.split('\n');
    buffered = lines.pop() ?? '';
    for (const line of lines) if (line.trim()) yield parse(line.trim());
    if (buffered.length > MAX_LINE_LENGTH) throw invalidJsonError(buffered);
  }
  const lastLine = (buffered + decoder.decode()).trim();
  if (lastLine) yield parse(lastLine);
}

function parse(line: string): unknown {
  const value = parseJson(line);
  // The line itself is more helpful than the position reported by JSON.parse.
  if (value === undefined) throw invalidJsonError(line);
  return value;
}
