import { stripVTControlCharacters } from 'node:util';

const PROMPT_PATTERN = /^(?:not connected|\S+:\d+\S*)> $/;

const LOOPBACK_REDIRECTION_PATTERN = /^-> Redirected to slot \[\d+\] located at 127\.0\.0\.1:(\d+)$/;

const CONNECT_ERROR_PREFIX = 'Could not connect to ';

/** Up twice, past the CONNECT, and Enter. */
const REPEAT_COMMAND_KEYS = '\x1b[A\x1b[A\r';

/** redis-cli asks a terminal of unknown width where the cursor is, and waits for the answer. */
const CURSOR_POSITION_QUERY = '\x1b[6n';

const isCtrlCOrCursorReport = (keys: string): boolean =>
  keys === '\x03' || (keys.startsWith('\x1b[') && keys.endsWith('R'));

const stripControlCharacters = (line: string): string =>
  stripVTControlCharacters(line).replace(/[\r\n]/g, '');

/**
 * Sits between the user and an interactive redis-cli, and types for them. It waits for the prompt each time, because
 * redis-cli discards what is typed earlier.
 */
export class CliPromptDriver {
  /** By port, the addresses of nodes that redirections place at 127.0.0.1, where redis-cli cannot reach them. */
  nodeIpByPort: ReadonlyMap<number, string> = new Map();
  #queuedInput: { readonly keys: string; readonly hidden?: boolean }[] = [];
  /** The keys that the user has typed while a command of ours was under way. */
  #typedAhead = '';
  /** The end of the current line of output, and of the one before. */
  #currentLine = '';
  #previousLine = '';
  #hasTypedOnLine = false;
  #isHidingOutput = false;
  /** A redirection that is about to fail, with the output since. */
  #pendingRedirection: { readonly address: string; output: string } | undefined;

  constructor(
    private readonly writeToCli: (keys: string) => void,
    private readonly showToUser: (output: string) => void,
  ) {}

  /** Runs a command at the next prompt, without showing it or its reply. */
  runHidden(command: string): void {
    this.#queuedInput.push({ keys: `${command}\r`, hidden: true });
  }

  /** Types a line at the next empty prompt, and leaves Enter to the user. */
  prefillLine(line: string): void {
    this.#queuedInput.push({ keys: line.replace(/\p{Cc}/gu, ' ') });
    this.#typeNextQueuedInput();
  }

  onUserInput(keys: string): void {
    const isBusy = this.#isHidingOutput || this.#queuedInput.some((next) => next.keys.endsWith('\r'));
    if (isCtrlCOrCursorReport(keys)) this.writeToCli(keys);
    else if (isBusy) this.#typedAhead += keys;
    else this.#type(keys);
  }

  onCliOutput(output: string): void {
    this.showToUser(
      output
        .split(/(?<=\n)/)
        .map((piece) => this.#processOutput(piece))
        .join(''),
    );
    this.#typeNextQueuedInput();
  }

  /** @param piece at most one line. @returns what to show of it */
  #processOutput(piece: string): string {
    this.#currentLine = (this.#currentLine + piece).slice(-4096);
    const visible = this.#filterOutput(piece);
    if (!piece.endsWith('\n')) return visible;
    const port =
      this.nodeIpByPort.size > 0 &&
      LOOPBACK_REDIRECTION_PATTERN.exec(stripControlCharacters(this.#currentLine))?.[1];
    const ip = port && this.nodeIpByPort.get(Number(port));
    // Some versions keep a MIGRATE with a password out of the history, so another command would be repeated.
    if (ip && !/> \s*migrate /i.test(this.#previousLine))
      this.#pendingRedirection = { address: `${ip} ${port}`, output: '' };
    this.#previousLine = this.#currentLine;
    this.#currentLine = '';
    this.#hasTypedOnLine = false;
    return visible;
  }

  #filterOutput(piece: string): string {
    if (piece.includes(CURSOR_POSITION_QUERY)) return piece;
    if (this.#isHidingOutput) {
      this.#isHidingOutput = !this.#isAtPrompt();
      return '';
    }
    const redirection = this.#pendingRedirection;
    if (!redirection) return piece;
    redirection.output += piece;
    const mayBeConnectError = CONNECT_ERROR_PREFIX.startsWith(
      redirection.output.slice(0, CONNECT_ERROR_PREFIX.length),
    );
    if (mayBeConnectError && !this.#isAtPrompt()) return '';
    this.#pendingRedirection = undefined;
    if (!mayBeConnectError || !this.#isDisconnected()) return redirection.output;
    // No server has executed the command, so it is safe to repeat.
    this.#queuedInput.unshift({ keys: `connect ${redirection.address}\r` }, { keys: REPEAT_COMMAND_KEYS });
    return this.#currentLine;
  }

  #isAtPrompt(): boolean {
    return (
      !this.#hasTypedOnLine &&
      !this.#currentLine.endsWith('\n') &&
      PROMPT_PATTERN.test(stripControlCharacters(this.#currentLine))
    );
  }

  #isDisconnected(): boolean {
    return stripControlCharacters(this.#currentLine).startsWith('not connected');
  }

  #typeNextQueuedInput(): void {
    if (!this.#isAtPrompt()) return;
    const next = this.#queuedInput.shift();
    this.#isHidingOutput = next?.hidden === true;
    if (next) this.#type(next.keys);
    if (next?.keys.endsWith('\r') || this.#typedAhead === '') return;
    this.#type(this.#typedAhead);
    this.#typedAhead = '';
  }

  #type(keys: string): void {
    this.#hasTypedOnLine = true;
    this.writeToCli(keys);
  }
}
