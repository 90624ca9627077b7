import { parseMaskedLog } from '../../known-passwords';
import { shortContainerId } from '../../model/format';
import { logEntriesSinceLastStart } from '../../model/parse/last-run';
import { text } from '../../model/text';
import { type Engine, isBuiltInEngine, requestEngine, requestEngineStream } from '../engine';
import { demultiplexToText, StreamDemultiplexer } from '../exec/demux';
import { inspectContainer } from './containers';

interface FollowLogsOptions {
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
export async function followLogs(engine: Engine, id: string, options: FollowLogsOptions): Promise<void> {
  const { tail, signal } = options;
  const what = text('The log of container {0} could not be read', shortContainerId(id));
  const logOptions = { follow: true as const, stdout: true, stderr: true, tail };
  const open = (abortSignal: AbortSignal): Promise<NodeJS.ReadableStream> =>
    engine.docker.getContainer(id).logs({ ...logOptions, abortSignal });
  const stream = await requestEngineStream(engine, what, open, { signal });
  // A character may be split between two chunks, independently in each stream.
  const decoders = { stdout: new TextDecoder(), stderr: new TextDecoder(), plain: new TextDecoder() };
  const partialLines = { stdout: '', stderr: '', plain: '' };
  const demultiplexer = new StreamDemultiplexer((source, piece) => {
    // Only the new piece is searched: a long line comes in hundreds of them.
    const decoded = decoders[source].decode(piece, { stream: true });
    const end = decoded.lastIndexOf('\n') + 1;
    if (end > 0) options.onData(partialLines[source] + decoded.slice(0, end));
    partialLines[source] = end > 0 ? decoded.slice(end) : partialLines[source] + decoded;
  });
  try {
    for await (const chunk of stream) demultiplexer.write(Buffer.from(chunk));
    demultiplexer.end();
    for (const partialLine of Object.values(partialLines))
      if (partialLine !== '') options.onData(partialLine);
  } catch (error) {
    if (!signal?.aborted) throw await engine.toFailure(what, error);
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
  const logOptions = {
    stdout: true,
    stderr: true,
    follow: false as const,
    tail: lines,
    ...(timestamps && !(await isBuiltInEngine(engine)) && { timestamps }),
  };
  const send = (abortSignal: AbortSignal): Promise<Buffer> =>
    engine.docker.getContainer(id).logs({ ...logOptions, abortSignal });
  return demultiplexToText(Buffer.from(await requestEngine(engine, what, send, { signal })));
}

const MAX_REPORTED_LINES = 6;

/** The report about a server that was killed from outside. Its log and its options are not the cause. */
export const KILLED_EXIT_REPORT = 'it was killed (exit code 137)';

/**
 * Why a container's server exited, with the last lines of its log. Undefined while it is running.
 * @throws Failure, Cancelled
 */
export async function readExitReport(
  engine: Engine,
  id: string,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const { State } = await inspectContainer(engine, id, signal);
  if ((State.Running && !State.Restarting) || State.Status === 'created') return undefined;
  if (State.ExitCode === 137 && !State.OOMKilled) return KILLED_EXIT_REPORT;
  const logTail = await readLogTail(engine, id, 20, signal);
  const oom = State.OOMKilled ? ', out of memory' : '';
  return `ended with code ${State.ExitCode}${oom}: ${summarizeLogTail(logTail)}`;
}

/** The end of a server's log without timestamps. Only the warnings (marked #) if there are any. */
function summarizeLogTail(log: string): string {
  const allEntries = parseMaskedLog(log);
  const entriesOfLastRun = logEntriesSinceLastStart(allEntries);
  const entries = entriesOfLastRun.length > 0 ? entriesOfLastRun : allEntries.slice(-1);
  const warnings = entries.filter(({ level }) => level === 'warning');
  return (warnings.length > 0 ? warnings : entries)
    .slice(-MAX_REPORTED_LINES)
    .map(({ message }) => message)
    .join(' / ');
}
