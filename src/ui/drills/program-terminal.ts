import { delimiter, dirname, join } from 'node:path';
import { EventEmitter, extensions, type Pseudoterminal, type Terminal, Uri, window, workspace } from 'vscode';
import { terminalText } from '../../core/model/quoting';
import { printedUrlReader } from '../../drills/drill/with-programs/printed-url';
import {
  type BackgroundProgram,
  isWindows,
  startProcess,
  superviseProgram,
} from '../../drills/programs/child-program';
import { localize, t } from '../core/localize';
import type { ChosenProgram } from './choose-program';

/** The part of the API of the extension `ms-python.python` that is used here. */
interface PythonApi {
  readonly environments?: {
    getActiveEnvironmentPath(resource: Uri): unknown;
    resolveEnvironment(path: unknown): Promise<PythonEnvironment | undefined>;
  };
}

interface PythonEnvironment {
  readonly executable: { readonly uri: Uri | undefined };
  /** Undefined for an interpreter of the system. */
  readonly environment: { readonly type: string; readonly folderUri: Uri } | undefined;
}

/**
 * Adds the Python environment that VS Code would activate in a terminal for this folder. No extension can read what another
 * one adds to terminals, so this asks the Python extension for its choice. Activation scripts are not run.
 */
export async function withPythonEnvironment(
  variables: NodeJS.ProcessEnv,
  folder: string,
): Promise<NodeJS.ProcessEnv> {
  const resource = Uri.file(folder);
  const python = extensions.getExtension<PythonApi | undefined>('ms-python.python');
  const api = python?.isActive ? python.exports?.environments : undefined;
  if (!api || workspace.getConfiguration('python', resource).get('terminal.activateEnvironment') === false)
    return variables;
  const { executable, environment } =
    (await api.resolveEnvironment(api.getActiveEnvironmentPath(resource))) ?? {};
  if (!executable?.uri || !environment) return variables;
  const root = environment.folderUri.fsPath;
  const isConda = environment.type === 'Conda';
  const isWindows = process.platform === 'win32';
  const more = isConda && isWindows ? [join(root, 'Library', 'bin'), join(root, 'Scripts')] : [];
  // Windows usually spells it Path.
  const path = (isWindows && Object.keys(variables).find((name) => /^path$/i.test(name))) || 'PATH';
  return {
    ...variables,
    [isConda ? 'CONDA_PREFIX' : 'VIRTUAL_ENV']: root,
    [path]: [dirname(executable.uri.fsPath), ...more, variables[path]].filter(Boolean).join(delimiter),
  };
}

const CTRL_C = '\x03';

/** The names with `sun.` are for Java 18 and older. `file.encoding` would also change how the program reads its files. */
const JAVA_OUTPUT =
  '-Dstdout.encoding=UTF-8 -Dstderr.encoding=UTF-8 -Dsun.stdout.encoding=UTF-8 -Dsun.stderr.encoding=UTF-8';

/**
 * Runs a program for a drill, and shows its output. We start it ourselves instead of typing into a shell: that way its
 * exit is seen, all that it started can be stopped, and VS Code stores no password with the terminal's environment.
 */
export class ProgramTerminal implements Pseudoterminal {
  /** The terminal of the previous drill keeps its output until the next one begins. */
  static #finished: Terminal | undefined;
  readonly #write = new EventEmitter<string>();
  readonly onDidWrite = this.#write.event;
  readonly #closed = new AbortController();
  /** Aborted when the user closes the terminal or presses Ctrl+C in it. */
  readonly closed: AbortSignal = this.#closed.signal;
  readonly #url = Promise.withResolvers<URL>();
  /** The first local URL that the program prints. It stays pending if there is none. */
  readonly printedUrl = this.#url.promise;
  #terminal: Terminal | undefined;
  /** VS Code drops what is written before it has opened the terminal. */
  #early: string[] | undefined = [];

  constructor(private readonly label: string) {}

  /** With `words`, no shell is involved, and `line` is only shown. @throws Failure */
  async start(
    { line, folder, words }: ChosenProgram & { readonly words?: readonly [string, ...string[]] },
    variables: Readonly<Record<string, string>>,
  ): Promise<BackgroundProgram> {
    ProgramTerminal.#finished?.dispose();
    const terminal = window.createTerminal({
      name: t('Drill: {0}', this.label),
      pty: this,
      isTransient: true,
    });
    this.#terminal = terminal;
    terminal.show(true);
    this.#print(`> ${terminalText(line)}\n\n`);
    // The first makes an Electron program, such as this editor, behave like Node.js. Python holds back output to a pipe,
    // and on Windows, it and Java write in the system's code page.
    const { ELECTRON_RUN_AS_NODE: _, ...inherited } = await withPythonEnvironment(process.env, folder);
    const JAVA_TOOL_OPTIONS = `${inherited.JAVA_TOOL_OPTIONS ?? ''} ${JAVA_OUTPUT}`.trim();
    const [program, ...args] = words ?? [line];
    const child = startProcess(program, args, {
      shell: !words,
      cwd: folder,
      env: {
        PYTHONUNBUFFERED: '1',
        ...inherited,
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
        .on('data', (words: string) => this.#print(words))
        .on('data', printedUrlReader(this.#url.resolve));
    const { exited, stop } = await superviseProgram(
      child,
      this.label,
      (what) => void window.showWarningMessage(localize(what)),
    );
    return {
      exited,
      stop: async () => {
        const ending = exited.aborted
          ? t('{0} exited with code {1}.', this.label, String(exited.reason))
          : t('The drill has stopped {0}.', this.label);
        await stop();
        this.#print(`\n${ending}\n`);
        ProgramTerminal.#finished = terminal;
      },
    };
  }

  /** Makes room for the report. The output can still be read in the terminal's tab. */
  hide(): void {
    if (!this.closed.aborted) this.#terminal?.hide();
  }

  open(): void {
    const early = this.#early ?? [];
    this.#early = undefined;
    this.#print(early.join(''));
  }

  close(): void {
    this.#closed.abort();
    this.#write.dispose();
  }

  handleInput(data: string): void {
    if (data === CTRL_C) this.#closed.abort();
  }

  #print(words: string): void {
    if (this.#early) this.#early.push(words);
    else this.#write.fire(words.replace(/\r?\n/g, '\r\n'));
  }
}
