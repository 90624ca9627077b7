import { EventEmitter, type Pseudoterminal, type Terminal, window } from 'vscode';
import { stripControlChars } from '../../core/model/quoting';
import { createPrintedUrlReader } from '../../drills/drill/with-programs/printed-url';
import {
  type BackgroundProgram,
  isWindows,
  startProcess,
  superviseProgram,
} from '../../drills/programs/child-program';
import { localize, t } from '../core/localize';
import type { ChosenProgram } from './choose-program';
import { withPythonEnvironment } from './python-environment';

const CTRL_C = '\x03';

/** The names with `sun.` are for Java 18 and older. `file.encoding` would also change how the program reads its files. */
const JAVA_UTF8_OPTIONS =
  '-Dstdout.encoding=UTF-8 -Dstderr.encoding=UTF-8 -Dsun.stdout.encoding=UTF-8 -Dsun.stderr.encoding=UTF-8';

/**
 * Runs a program for a drill, and shows its output. We start it ourselves instead of typing into a shell: that way its
 * exit is seen, all that it started can be stopped, and VS Code stores no password with the terminal's environment.
 */
export class ProgramTerminal implements Pseudoterminal {
  /** The terminal of the previous drill keeps its output until the next one begins. */
  static #previousTerminal: Terminal | undefined;
  readonly #writeEmitter = new EventEmitter<string>();
  readonly onDidWrite = this.#writeEmitter.event;
  readonly #closeController = new AbortController();
  /** Aborted when the user closes the terminal or presses Ctrl+C in it. */
  readonly closedSignal: AbortSignal = this.#closeController.signal;
  readonly #printedUrl = Promise.withResolvers<URL>();
  /** The first local URL that the program prints. It stays pending if there is none. */
  readonly printedUrl = this.#printedUrl.promise;
  #terminal: Terminal | undefined;
  /** VS Code drops what is written before it has opened the terminal. */
  #pendingOutput: string[] | undefined = [];

  constructor(private readonly label: string) {}

  /** With `commandArgs`, no shell is involved, and `line` is only shown. @throws Failure */
  async start(
    { line, folder, commandArgs }: ChosenProgram & { readonly commandArgs?: readonly [string, ...string[]] },
    variables: Readonly<Record<string, string>>,
  ): Promise<BackgroundProgram> {
    ProgramTerminal.#previousTerminal?.dispose();
    const terminal = window.createTerminal({
      name: t('Drill: {0}', this.label),
      pty: this,
      isTransient: true,
    });
    this.#terminal = terminal;
    terminal.show(true);
    this.#print(`> ${stripControlChars(line)}\n\n`);
    // ELECTRON_RUN_AS_NODE makes an Electron program, such as this editor, behave like Node.js. Python holds back
    // output to a pipe, and on Windows, Python and Java write in the system's code page.
    const { ELECTRON_RUN_AS_NODE: _, ...inheritedEnv } = await withPythonEnvironment(process.env, folder);
    const JAVA_TOOL_OPTIONS = `${inheritedEnv.JAVA_TOOL_OPTIONS ?? ''} ${JAVA_UTF8_OPTIONS}`.trim();
    const [program, ...args] = commandArgs ?? [line];
    const child = startProcess(program, args, {
      shell: !commandArgs,
      cwd: folder,
      env: {
        PYTHONUNBUFFERED: '1',
        ...inheritedEnv,
        PYTHONIOENCODING: 'utf-8',
        JAVA_TOOL_OPTIONS,
        ...variables,
      },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: !isWindows,
      windowsHide: true,
    });
    for (const output of [child.stdout, child.stderr])
      output
        ?.setEncoding('utf8')
        .on('data', (chunk: string) => this.#print(chunk))
        .on('data', createPrintedUrlReader(this.#printedUrl.resolve));
    const { exitSignal: exited, stop } = await superviseProgram(
      child,
      this.label,
      (message) => void window.showWarningMessage(localize(message)),
    );
    return {
      exitSignal: exited,
      stop: async () => {
        const exitMessage = exited.aborted
          ? t('{0} exited with code {1}.', this.label, String(exited.reason))
          : t('The drill has stopped {0}.', this.label);
        await stop();
        this.#print(`\n${exitMessage}\n`);
        ProgramTerminal.#previousTerminal = terminal;
      },
    };
  }

  /** Makes room for the report. The output can still be read in the terminal's tab. */
  hide(): void {
    if (!this.closedSignal.aborted) this.#terminal?.hide();
  }

  open(): void {
    const pendingOutput = this.#pendingOutput ?? [];
    this.#pendingOutput = undefined;
    this.#print(pendingOutput.join(''));
  }

  close(): void {
    this.#closeController.abort();
    this.#writeEmitter.dispose();
  }

  handleInput(data: string): void {
    if (data === CTRL_C) this.#closeController.abort();
  }

  #print(output: string): void {
    if (this.#pendingOutput) this.#pendingOutput.push(output);
    else this.#writeEmitter.fire(output.replace(/\r?\n/g, '\r\n'));
  }
}
