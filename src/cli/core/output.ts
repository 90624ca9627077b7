import { alignColumns } from '../../core/document';
import { errorMessage, Failure } from '../../core/model/failure';
import { type Log, withSecretsMasked } from '../../core/model/log';
import { stripControlChars } from '../../core/model/quoting';
import type { HealthLevel } from '../../core/model/snapshot';
import { render, type Text } from '../../core/model/text';
import { failureLines, translateForCli } from './advice';
import { maskArgumentSecrets } from './without-secrets';
import { wrapStderrIfTerminal } from './wrap-lines';

interface OutputOptions {
  /** Whether results are printed as JSON. */
  readonly json: boolean;
  /** Whether the log is printed, too. */
  readonly verbose: boolean;
}

/** Keeps the process going when its output can no longer be written. Call it before anything is printed, help included. */
export function handleClosedOutputStreams(): void {
  // The terminal may have been closed. The command still has to clean up.
  process.stderr.on('error', () => {});
  process.stdout.on('error', ({ code }: NodeJS.ErrnoException) => {
    // Whoever reads may have read enough, as `head` does. Otherwise, a result is lost, for example on a full disk.
    if (code !== 'EPIPE')
      process.once('exit', () => {
        process.exitCode ||= 1;
      });
  });
}

/** How often a log without a terminal gets a line of progress, at most. */
const PROGRESS_LINE_INTERVAL_MS = 3000;

/** A command that prints nothing for longer seems to hang. */
const MAX_SILENCE_DURATION_MS = 15_000;

/** Prints results on standard output, and everything else on standard error. */
export class CliOutput {
  /** In a terminal, progress is shown on one line that is written over. */
  readonly #isInteractive = process.stderr.isTTY === true && !process.env.CI;
  #hasProgressLine = false;
  /** The templates of the phases so far. */
  readonly #startedPhaseKeys = new Set<string>();
  /** What `--verbose` has printed in the current phase, if the command has phases. */
  #printedInPhase: Set<string> | undefined;
  #latestStep: Text | undefined;
  #lastPrintedAt = 0;
  #heartbeatTimer: NodeJS.Timeout | undefined;
  readonly #closeController = new AbortController();
  /** Aborted when nobody reads the results any more. */
  readonly stdoutClosedSignal: AbortSignal = this.#closeController.signal;

  constructor(private readonly options: OutputOptions) {
    process.stdout.on('error', () => this.#closeController.abort());
  }

  /** Prints a command's result: as JSON if asked for, otherwise as text. */
  printResult(data: unknown, lines: string | readonly string[]): void {
    this.#print(this.options.json ? JSON.stringify(data, null, 2) : [lines].flat().join('\n'));
  }

  /** Prints one of many results. As JSON, it takes one line. */
  printPartialResult(data: unknown, lines: readonly string[]): void {
    this.#print(this.options.json ? JSON.stringify(data) : lines.join('\n'));
  }

  #print(content: string): void {
    this.clearProgress();
    this.#lastPrintedAt = performance.now();
    if (content !== '') process.stdout.write(`${stripControlChars(content)}\n`);
  }

  /** Begins a phase of a long command. Where steps are not shown, as in a CI log, each phase gets one line. */
  beginPhase(message: Text): void {
    if (this.#startedPhaseKeys.has(message.key)) return;
    this.#startedPhaseKeys.add(message.key);
    this.#printedInPhase = new Set();
    if (this.#needsProgressLines) this.printNote(`${STATUS_SYMBOLS.pending} ${renderForCli(message)}`);
  }

  /**
   * Where steps are not shown, as in a CI log, prints the latest one every few seconds, if it is new. Quick work stays
   * silent.
   */
  async showSlowSteps<T>(callback: () => Promise<T>): Promise<T> {
    if (!this.#needsProgressLines) return callback();
    let lastLine = '';
    const timer = setInterval(() => {
      const line = this.#latestStep
        ? `${STATUS_SYMBOLS.pending} ${renderForCli(this.#latestStep)}`
        : lastLine;
      if (line !== lastLine) this.printNote(line);
      lastLine = line;
    }, PROGRESS_LINE_INTERVAL_MS);
    try {
      return await callback();
    } finally {
      clearInterval(timer);
    }
  }

  /**
   * Starts to say what the command is doing whenever it has been silent for a while. A timer does that, because any
   * request can take long, for example while a server hangs in a DNS lookup.
   */
  startHeartbeat(): void {
    if (this.options.json && !this.options.verbose && !this.#isInteractive) return;
    const startedAt = performance.now();
    this.#lastPrintedAt = startedAt;
    this.#heartbeatTimer = setInterval(() => {
      const now = performance.now();
      if (now - this.#lastPrintedAt < MAX_SILENCE_DURATION_MS) return;
      const heartbeat = `Still working after ${Math.round((now - startedAt) / 1000)} s`;
      const line = this.#latestStep ? `${heartbeat}: ${renderForCli(this.#latestStep)}` : heartbeat;
      if (this.#isInteractive && !this.options.verbose) this.#showProgress(line);
      else this.printNote(`${STATUS_SYMBOLS.pending} ${line}`);
    }, 1000).unref();
  }

  /** Ends {@link startHeartbeat}: the command is done, hands the terminal over, or runs until the user ends it. */
  stopHeartbeat(): void {
    clearInterval(this.#heartbeatTimer);
  }

  /** Whether progress gets lines of its own. Not with JSON, which scripts may read from both outputs together. */
  get #needsProgressLines(): boolean {
    return !this.options.json && !this.options.verbose && !this.#isInteractive;
  }

  step(message: Text): void {
    this.#latestStep = message;
    this.#printVerbose(renderForCli(message));
    if (!this.options.verbose && this.#isInteractive) this.#showProgress(renderForCli(message));
  }

  #showProgress(content: string): void {
    this.#lastPrintedAt = performance.now();
    const line = stripControlChars(maskArgumentSecrets(content)).slice(0, (process.stderr.columns || 80) - 1);
    process.stderr.write(`\r\x1b[K${line}`);
    this.#hasProgressLine = true;
  }

  clearProgress(): void {
    if (this.#hasProgressLine) process.stderr.write('\r\x1b[K');
    this.#hasProgressLine = false;
  }

  printNote(line: string): void {
    // Masked first: a secret that is broken over two lines would not be found.
    this.#printNote(wrapStderrIfTerminal(maskArgumentSecrets(line)));
  }

  #printNote(content: string): void {
    this.clearProgress();
    this.#lastPrintedAt = performance.now();
    process.stderr.write(`${stripControlChars(content)}\n`);
  }

  warn(message: Text): void {
    this.printNote(`${STATUS_SYMBOLS.warning} ${renderForCli(message)}`);
  }

  /** @param topologyName the topology that the command is about, for the commands that help */
  printFailure(error: unknown, topologyName: string | undefined): void {
    if (this.options.json) this.printResult({ error: failureToJson(error) }, '');
    else this.printNote(failureLines(error, topologyName).join('\n'));
  }

  readonly log: Log = withSecretsMasked({
    trace() {},
    debug: (message) => this.#printVerbose(message),
    info: (message) => this.#printVerbose(message),
    warn: (message) => this.#printVerbose(message),
    error: (message) => this.#printVerbose(message),
  });

  #printVerbose(message: string): void {
    if (!this.options.verbose) return;
    // A wait reports itself several times a second, with nothing new but its duration.
    const withoutDurations = message.replace(/\b[\d.]+ (?:ms|s|min)\b/g, '');
    if (this.#printedInPhase?.has(withoutDurations)) return;
    this.#printedInPhase?.add(withoutDurations);
    this.#printNote(maskArgumentSecrets(message));
  }
}

export const STATUS_SYMBOLS: Readonly<Record<HealthLevel, string>> = {
  ok: '✔',
  warning: '▲',
  error: '✖',
  off: '○',
  pending: '…',
};

/** Lines with aligned columns. */
export const formatTable = (head: readonly string[], rows: readonly (readonly string[])[]): string[] =>
  alignColumns([head.map((name) => name.toUpperCase()), ...rows]);

export const renderForCli = (message: Text): string => render(message, translateForCli);

function failureToJson(error: unknown) {
  if (!(error instanceof Failure)) return { what: maskArgumentSecrets(errorMessage(error)) };
  return {
    what: maskArgumentSecrets(renderForCli(error.what)),
    why: error.why && maskArgumentSecrets(error.why),
    next: error.next && maskArgumentSecrets(renderForCli(error.next)),
    remedies: error.remedies,
  };
}
