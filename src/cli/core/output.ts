import { aligned } from '../../core/document';
import { errorMessage, Failure } from '../../core/model/failure';
import { type Log, maskedLog } from '../../core/model/log';
import { maskRepeatedArguments } from '../../core/model/mask';
import { terminalText } from '../../core/model/quoting';
import type { Level } from '../../core/model/snapshot';
import { render, type Text } from '../../core/model/text';
import { failureLines, inCommands } from './advice';
import { wrapNote } from './wrap-lines';

interface OutputOptions {
  /** Whether results are printed as JSON. */
  readonly json: boolean;
  /** Whether the log is printed, too. */
  readonly verbose: boolean;
}

/** Keeps the process going when its output can no longer be written. Call it before anything is printed, help included. */
export function surviveClosedOutput(): void {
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

/** How often a log without a terminal gets a line of progress, at most. In ms. */
const SLOW_MS = 3000;

/** A command that prints nothing for longer seems to hang. In ms. */
const SILENT_MS = 15_000;

/** Prints results on standard output, and everything else on standard error. */
export class Output {
  /** Progress is for people who wait, and one line that is written over. */
  readonly #isWatched = process.stderr.isTTY === true && !process.env.CI;
  #hasProgress = false;
  /** The templates of the phases so far. */
  readonly #phases = new Set<string>();
  /** What `--verbose` has printed in the current phase, if the command has phases. */
  #told: Set<string> | undefined;
  #latest: Text | undefined;
  #printedAt = 0;
  #silenceTimer: NodeJS.Timeout | undefined;
  readonly #closing = new AbortController();
  /** Aborted when nobody reads the results any more. */
  readonly closed: AbortSignal = this.#closing.signal;

  constructor(private readonly options: OutputOptions) {
    process.stdout.on('error', () => this.#closing.abort());
  }

  /** Prints a command's result: as JSON if asked for, otherwise as text. */
  result(data: unknown, lines: string | readonly string[]): void {
    this.#print(this.options.json ? JSON.stringify(data, null, 2) : [lines].flat().join('\n'));
  }

  /** Prints one of many results. As JSON, it takes one line. */
  partialResult(data: unknown, lines: readonly string[]): void {
    this.#print(this.options.json ? JSON.stringify(data) : lines.join('\n'));
  }

  #print(words: string): void {
    this.clear();
    this.#printedAt = performance.now();
    if (words !== '') process.stdout.write(`${terminalText(words)}\n`);
  }

  /** Begins a phase of a long command. Where steps are not shown, as in a CI log, each phase gets one line. */
  phase(what: Text): void {
    if (this.#phases.has(what.key)) return;
    this.#phases.add(what.key);
    this.#told = new Set();
    if (this.#needsLines) this.note(`${SIGNS.pending} ${say(what)}`);
  }

  /**
   * Where steps are not shown, as in a CI log, prints the latest one every few seconds, if it is new. Quick work stays
   * silent.
   */
  async showSlowSteps<T>(work: () => Promise<T>): Promise<T> {
    if (!this.#needsLines) return work();
    let shown = '';
    const timer = setInterval(() => {
      const line = this.#latest ? `${SIGNS.pending} ${say(this.#latest)}` : shown;
      if (line !== shown) this.note(line);
      shown = line;
    }, SLOW_MS);
    try {
      return await work();
    } finally {
      clearInterval(timer);
    }
  }

  /**
   * From now on, says what the command is doing whenever it has been silent for a while. A timer does that, because any
   * request can take long, for example while a server hangs in a DNS lookup.
   */
  breakSilence(): void {
    if (this.options.json && !this.options.verbose && !this.#isWatched) return;
    const begin = performance.now();
    this.#printedAt = begin;
    this.#silenceTimer = setInterval(() => {
      const now = performance.now();
      if (now - this.#printedAt < SILENT_MS) return;
      const still = `Still working after ${Math.round((now - begin) / 1000)} s`;
      const line = this.#latest ? `${still}: ${say(this.#latest)}` : still;
      if (this.#isWatched && !this.options.verbose) this.#showProgress(line);
      else this.note(`${SIGNS.pending} ${line}`);
    }, 1000).unref();
  }

  /** Ends {@link breakSilence}: the command is done, hands the terminal over, or runs until the user ends it. */
  allowSilence(): void {
    clearInterval(this.#silenceTimer);
  }

  /** Whether progress gets lines of its own. Not with JSON, which scripts may read from both outputs together. */
  get #needsLines(): boolean {
    return !this.options.json && !this.options.verbose && !this.#isWatched;
  }

  step(what: Text): void {
    this.#latest = what;
    this.#tell(say(what));
    if (!this.options.verbose && this.#isWatched) this.#showProgress(say(what));
  }

  #showProgress(words: string): void {
    this.#printedAt = performance.now();
    const line = terminalText(withoutSecrets(words)).slice(0, (process.stderr.columns || 80) - 1);
    process.stderr.write(`\r\x1b[K${line}`);
    this.#hasProgress = true;
  }

  /** Removes the line of progress. */
  clear(): void {
    if (this.#hasProgress) process.stderr.write('\r\x1b[K');
    this.#hasProgress = false;
  }

  note(line: string): void {
    // Masked first: a secret that is broken over two lines would not be found.
    this.#printNote(wrapNote(withoutSecrets(line)));
  }

  #printNote(words: string): void {
    this.clear();
    this.#printedAt = performance.now();
    process.stderr.write(`${terminalText(words)}\n`);
  }

  warn(what: Text): void {
    this.note(`${SIGNS.warning} ${say(what)}`);
  }

  /** @param topology what the command is about, for the commands that help */
  failure(error: unknown, topology: string | undefined): void {
    if (this.options.json) this.result({ error: plainFailure(error) }, '');
    else this.note(failureLines(error, topology).join('\n'));
  }

  readonly log: Log = maskedLog({
    trace() {},
    debug: (message) => this.#tell(message),
    info: (message) => this.#tell(message),
    warn: (message) => this.#tell(message),
    error: (message) => this.#tell(message),
  });

  #tell(message: string): void {
    if (!this.options.verbose) return;
    // A wait reports itself several times a second, with nothing new but its duration.
    const gist = message.replace(/\b[\d.]+ (?:ms|s|min)\b/g, '');
    if (this.#told?.has(gist)) return;
    this.#told?.add(gist);
    this.#printNote(withoutSecrets(message));
  }
}

export const SIGNS: Readonly<Record<Level, string>> = {
  ok: '✔',
  warning: '▲',
  error: '✖',
  off: '○',
  pending: '…',
};

/** Lines with aligned columns. */
export const table = (head: readonly string[], rows: readonly (readonly string[])[]): string[] =>
  aligned([head.map((name) => name.toUpperCase()), ...rows]);

export const say = (what: Text): string => render(what, inCommands);

/** Errors repeat arguments, and end up in the logs of CI jobs. */
export const withoutSecrets = (message: string): string =>
  maskRepeatedArguments(message, process.argv.slice(2));

function plainFailure(error: unknown) {
  if (!(error instanceof Failure)) return { what: withoutSecrets(errorMessage(error)) };
  return {
    what: withoutSecrets(say(error.what)),
    why: error.why && withoutSecrets(error.why),
    next: error.next && withoutSecrets(say(error.next)),
    remedies: error.remedies,
  };
}
