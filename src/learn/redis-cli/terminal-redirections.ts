import { stripVTControlCharacters } from 'node:util';

const PROMPT = /^(?:not connected|\S+:\d+\S*)> $/;

const REDIRECTED = /^-> Redirected to slot \[\d+\] located at 127\.0\.0\.1:(\d+)$/;

const NO_CONNECTION = 'Could not connect to ';

/** Up twice, past the CONNECT, and Enter. */
const REPEAT = '\x1b[A\x1b[A\r';

/** redis-cli asks a terminal of unknown width where the cursor is, and waits for the answer. */
const ASK_CURSOR = '\x1b[6n';

const isUrgent = (keys: string): boolean =>
  keys === '\x03' || (keys.startsWith('\x1b[') && keys.endsWith('R'));

const plain = (line: string): string => stripVTControlCharacters(line).replace(/[\r\n]/g, '');

/**
 * Sits between the user and an interactive redis-cli, and types for them. It waits for the prompt each time, because
 * redis-cli discards what is typed earlier.
 */
export class TerminalRedirections {
  /** By port, the addresses of nodes that redirections place at 127.0.0.1, where redis-cli cannot reach them. */
  detours: ReadonlyMap<number, string> = new Map();
  #waiting: { readonly keys: string; readonly hidden?: boolean }[] = [];
  /** What the user has typed while a command of ours was under way. */
  #typedAhead = '';
  /** The end of the current line of output, and of the one before. */
  #line = '';
  #previous = '';
  #isLineUsed = false;
  #isHiding = false;
  /** A redirection that is about to fail, with the output since. */
  #redirection: { readonly address: string; output: string } | undefined;

  constructor(
    private readonly write: (keys: string) => void,
    private readonly show: (output: string) => void,
  ) {}

  /** Runs a command at the next prompt, without showing it or its reply. */
  runHidden(command: string): void {
    this.#waiting.push({ keys: `${command}\r`, hidden: true });
  }

  /** Types a line at the next empty prompt, and leaves Enter to the user. */
  suggest(line: string): void {
    this.#waiting.push({ keys: line.replace(/\p{Cc}/gu, ' ') });
    this.#typeNext();
  }

  fromUser(keys: string): void {
    const isBusy = this.#isHiding || this.#waiting.some((next) => next.keys.endsWith('\r'));
    if (isUrgent(keys)) this.write(keys);
    else if (isBusy) this.#typedAhead += keys;
    else this.#type(keys);
  }

  fromProgram(output: string): void {
    this.show(
      output
        .split(/(?<=\n)/)
        .map((piece) => this.#read(piece))
        .join(''),
    );
    this.#typeNext();
  }

  /** @param piece at most one line. @returns what to show of it */
  #read(piece: string): string {
    this.#line = (this.#line + piece).slice(-4096);
    const shown = this.#filter(piece);
    if (!piece.endsWith('\n')) return shown;
    const port = this.detours.size > 0 && REDIRECTED.exec(plain(this.#line))?.[1];
    const ip = port && this.detours.get(Number(port));
    // Some versions keep a MIGRATE with a password out of the history, so another command would be repeated.
    if (ip && !/> \s*migrate /i.test(this.#previous))
      this.#redirection = { address: `${ip} ${port}`, output: '' };
    this.#previous = this.#line;
    this.#line = '';
    this.#isLineUsed = false;
    return shown;
  }

  #filter(piece: string): string {
    if (piece.includes(ASK_CURSOR)) return piece;
    if (this.#isHiding) {
      this.#isHiding = !this.#isAtPrompt();
      return '';
    }
    const redirection = this.#redirection;
    if (!redirection) return piece;
    redirection.output += piece;
    const mayFail = NO_CONNECTION.startsWith(redirection.output.slice(0, NO_CONNECTION.length));
    if (mayFail && !this.#isAtPrompt()) return '';
    this.#redirection = undefined;
    if (!mayFail || !this.#isDisconnected()) return redirection.output;
    // No server has executed the command, so it is safe to repeat.
    this.#waiting.unshift({ keys: `connect ${redirection.address}\r` }, { keys: REPEAT });
    return this.#line;
  }

  #isAtPrompt(): boolean {
    return !this.#isLineUsed && !this.#line.endsWith('\n') && PROMPT.test(plain(this.#line));
  }

  #isDisconnected(): boolean {
    return plain(this.#line).startsWith('not connected');
  }

  #typeNext(): void {
    if (!this.#isAtPrompt()) return;
    const next = this.#waiting.shift();
    this.#isHiding = next?.hidden === true;
    if (next) this.#type(next.keys);
    if (next?.keys.endsWith('\r') || this.#typedAhead === '') return;
    this.#type(this.#typedAhead);
    this.#typedAhead = '';
  }

  #type(keys: string): void {
    this.#isLineUsed = true;
    this.write(keys);
  }
}
