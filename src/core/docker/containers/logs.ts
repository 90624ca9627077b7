import { maskedEntries } from '../../known-passwords';
import { lastRun } from '../../logs/parse-log';
import { shortContainerId } from '../../model/format';
import { text } from '../../model/text';
import { type Engine, isBuiltIn, request, requestStream } from '../engine';
import { combinedOutput, Demultiplexer } from '../exec/demux';
import { inspectContainer } from './containers';

interface LogOptions {
  /** How many existing lines to start with. */
  readonly tail: number;
  /** Stops following. */
  readonly signal?: AbortSignal;
  /** Receives whole lines, so that secrets in them can be recognized; only the last one may lack its end. */
  onData(lines: string): void;
  /** The container has exited, or the signal was aborted. Called once, and not after an error. */
  onEnd(): void;
}

/**
 * Follows a container's log, with both output streams combined. Resolves when the container exits or the signal is
 * aborted.
 * @throws Failure if the log cannot be opened or the connection breaks.
 */
export async function followLogs(engine: Engine, id: string, options: LogOptions): Promise<void> {
  const { tail, signal } = options;
  const what = text('The log of container {0} could not be read', shortContainerId(id));
  const asked = { follow: true as const, stdout: true, stderr: true, tail };
  const open = (abortSignal: AbortSignal): Promise<NodeJS.ReadableStream> =>
    engine.docker.getContainer(id).logs({ ...asked, abortSignal });
  const stream = await requestStream(engine, what, open, { signal });
  // A character may be split between two chunks, independently in each stream.
  const decoders = { stdout: new TextDecoder(), stderr: new TextDecoder(), plain: new TextDecoder() };
  const begun = { stdout: '', stderr: '', plain: '' };
  const demultiplexer = new Demultiplexer((source, piece) => {
    // Only the new piece is searched: a long line comes in hundreds of them.
    const said = decoders[source].decode(piece, { stream: true });
    const end = said.lastIndexOf('\n') + 1;
    if (end > 0) options.onData(begun[source] + said.slice(0, end));
    begun[source] = end > 0 ? said.slice(end) : begun[source] + said;
  });
  try {
    for await (const chunk of stream) demultiplexer.write(Buffer.from(chunk));
    demultiplexer.end();
    for (const rest of Object.values(begun)) if (rest !== '') options.onData(rest);
  } catch (error) {
    if (!signal?.aborted) throw await engine.failure(what, error);
  }
  options.onEnd();
}

/** The last lines of a container's log, with both output streams combined. @throws Failure, Cancelled */
export async function readLogTail(
  engine: Engine,
  id: string,
  lines: number,
  signal?: AbortSignal,
  { timestamps = false } = {},
): Promise<string> {
  const what = text('The log of container {0} could not be read', shortContainerId(id));
  const asked = {
    stdout: true,
    stderr: true,
    follow: false as const,
    tail: lines,
    ...(timestamps && !(await isBuiltIn(engine)) && { timestamps }),
  };
  const ask = (abortSignal: AbortSignal): Promise<Buffer> =>
    engine.docker.getContainer(id).logs({ ...asked, abortSignal });
  return combinedOutput(Buffer.from(await request(engine, what, ask, { signal })));
}

const LAST_LINES = 6;

/** The report about a server that was killed from outside. Its log and its options are not the cause. */
export const WAS_KILLED = 'it was killed (exit code 137)';

/**
 * Why a container's server exited, with the last lines of its log. Undefined while it is running.
 * @throws Failure, Cancelled
 */
export async function exitReport(
  engine: Engine,
  id: string,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const { State } = await inspectContainer(engine, id, signal);
  if ((State.Running && !State.Restarting) || State.Status === 'created') return undefined;
  if (State.ExitCode === 137 && !State.OOMKilled) return WAS_KILLED;
  const said = await readLogTail(engine, id, 20, signal);
  const oom = State.OOMKilled ? ', out of memory' : '';
  return `ended with code ${State.ExitCode}${oom}: ${lastWords(said)}`;
}

/** The end of a server's log without timestamps. Only the warnings (marked #) if there are any. */
function lastWords(log: string): string {
  const all = maskedEntries(log);
  const run = lastRun(all);
  const entries = run.length > 0 ? run : all.slice(-1);
  const warnings = entries.filter(({ level }) => level === 'warning');
  return (warnings.length > 0 ? warnings : entries)
    .slice(-LAST_LINES)
    .map(({ message }) => message)
    .join(' / ');
}
