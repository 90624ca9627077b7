import { type ChildProcess, execFile, type SpawnOptions, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { basename } from 'node:path';
import { spawn } from 'cross-spawn';
import { errorMessage, Failure } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import { waitWhile } from '../../core/wait';

/** How long a program may take to end when its time is up. */
export const PROGRAM_EXIT_GRACE_MS = 10_000;

export const isWindows = process.platform === 'win32';

const taskkillTreeArgs = ({ pid }: ChildProcess): string[] => ['/pid', `${pid}`, '/T', '/F'];

/** The exit code of taskkill if a process has ended by itself. */
const NO_SUCH_PROCESS = 128;

/**
 * Windows has no signals, and would end a script's shell without the programs that it runs. If taskkill fails, at least
 * the program itself is ended.
 */
export const killTreeOnWindows = (child: ChildProcess, warn: (what: Text) => void): Promise<void> =>
  new Promise((resolve) =>
    execFile(
      'taskkill',
      taskkillTreeArgs(child),
      { timeout: PROGRAM_EXIT_GRACE_MS, windowsHide: true },
      (error, _, stderr) => {
        if (error && (child.kill() || error.code !== NO_SUCH_PROCESS))
          warn(
            text(
              'Processes that the program started may still be running, because taskkill failed: {0}. End them in Task Manager.',
              (stderr.trim() || errorMessage(error).trim()).replace(/\.$/, ''),
            ),
          );
        resolve();
      },
    ),
  );

export const programNotStartedFailure = (program: string, error: unknown): Failure =>
  new Failure(text('{0} could not be started', program), {
    why: errorMessage(error),
    ...(/[ =]/.test(program) && {
      next: text(
        'No shell is involved. Give the program and its arguments as separate words, and set variables before the whole command.',
      ),
    }),
  });

/** Node itself could not start npm and its like on Windows, which are scripts there. @throws Failure */
export function startProcess(program: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  try {
    return spawn(program, args, options);
  } catch (error) {
    // What cannot be escaped for cmd.exe is refused at once, such as a path with % or an argument with a line break.
    throw programNotStartedFailure(program, error);
  }
}

/** The exit code as a shell would report it. */
export const shellExitCodeOf = (code: number | null, signal: NodeJS.Signals | null): number =>
  code ?? 128 + (signal ? constants.signals[signal] : 0);

const isPlainWord = (word: string): boolean => /^[\w.][\w./-]*$/.test(word);

/** Whether the name of an npm script, such as `start:dev`, needs no quotes in any shell. */
export const isSafeNpmScriptName = (word: string): boolean => /^\w[\w.:-]*$/.test(word);

/** Programs whose first argument is the script, task or subcommand that they run. */
const RUNNER_PATTERN =
  /^(?:node|tsx|ts-node|nodemon|deno|bun|bunx|npm|npx|pnpm|yarn|python[\d.]*|py|uv|poetry|pipenv|ruby|bundle|rake|php|composer|perl|java|mvnw?|gradlew?|go|cargo|dotnet|make|(?:ba|da|z)?sh|pwsh|powershell)$/i;

/** Subcommands that the script follows. After `cargo run` or `dotnet run`, the program's own arguments do. */
const SCRIPT_SUBCOMMAND_PATTERN =
  /^(?:(?:npm|pnpm|yarn|bun|deno|uv|poetry|pipenv|composer|go) run|deno task|(?:npm|pnpm|bundle) exec)$/i;

const SCRIPT_FILE_PATTERN = /\.(?:[cm]?[jt]s|py|rb|php|pl|sh|ps1)$/;

/**
 * The first words of a command that name its program: the executable and its script, such as `npm run start`. Any other
 * argument may be a secret, and nothing about a word shows that it is not.
 */
export function programNameArgsOf([program = '', ...args]: readonly string[]): string[] {
  const [first = '', second = ''] = args;
  const name = basename(program).replace(/\.(?:exe|cmd|bat)$/i, '');
  const isPath = (word: string): boolean => /^(?:[a-z]:)?[\w./\\][\w./\\-]*$/i.test(word);
  if (!isPath(first) || !(RUNNER_PATTERN.test(name) || SCRIPT_FILE_PATTERN.test(first))) return [program];
  const hasScript =
    SCRIPT_SUBCOMMAND_PATTERN.test(`${name} ${first}`) && (isPath(second) || isSafeNpmScriptName(second));
  return hasScript ? [program, first, second] : [program, first];
}

/** The label of a program. Absolute paths are left out, because CI systems follow a test by its name. */
export function programLabelOf(argv: readonly string[]): string {
  const [program = '', ...script] = programNameArgsOf(argv);
  return [basename(program), ...script.filter((word) => isPlainWord(word) || isSafeNpmScriptName(word))].join(
    ' ',
  );
}

/** The label for a line of a shell, without the variables that the line sets first: they may hold secrets too. */
export function programLabelOfShellLine(line: string): string {
  const argv = line
    .trim()
    .replace(/^(?:\w+=(?:"(?:[^"\\]|\\.)*"|'[^']*'|\\.|[^\s"'\\$`])*\s+)+/, '')
    .split(/\s+/);
  return /^[\w./\\:-]+$/.test(argv[0] ?? '') ? programLabelOf(argv) : 'program';
}

/** A program that runs until it is stopped. */
export interface BackgroundProgram {
  /** Aborted when the program has exited, with its exit code as the reason. */
  readonly exitSignal: AbortSignal;
  /** Ends the program, and whatever it has started. */
  stop(): Promise<void>;
}

/**
 * Takes charge of a program that has just been spawned. Except on Windows, it must lead a process group (`detached`).
 * @throws Failure if it could not be started
 */
export async function superviseProgram(
  child: ChildProcess,
  program: string,
  warn: (what: Text) => void,
): Promise<BackgroundProgram> {
  const exitController = new AbortController();
  child.once('exit', (code, signal) => exitController.abort(shellExitCodeOf(code, signal)));
  child.on('error', () => exitController.abort(1));
  await once(child, 'spawn').catch((error: unknown) => {
    throw programNotStartedFailure(program, error);
  });
  /** @returns whether any process of its group was left */
  const signalGroup = (signal: NodeJS.Signals | 0): boolean => {
    try {
      return process.kill(-Number(child.pid), signal);
    } catch {
      return false;
    }
  };
  // The program has a process group of its own, so it would outlive a window that is closed during a drill.
  const kill = (): void => {
    if (!isWindows) signalGroup('SIGKILL');
    // Windows would end a taskkill that is still running together with this process.
    else if (!exitController.signal.aborted)
      spawnSync('taskkill', taskkillTreeArgs(child), { timeout: PROGRAM_EXIT_GRACE_MS, windowsHide: true });
  };
  process.once('exit', kill);
  const stop = async (): Promise<void> => {
    if (isWindows && !exitController.signal.aborted) await killTreeOnWindows(child, warn);
    if (!isWindows) signalGroup('SIGTERM');
    const isStillRunning = (): boolean => (isWindows ? !exitController.signal.aborted : signalGroup(0));
    await waitWhile(isStillRunning, { timeoutMs: PROGRAM_EXIT_GRACE_MS, intervalMs: 50 });
    if (!isWindows) signalGroup('SIGKILL');
    process.off('exit', kill);
  };
  return { exitSignal: exitController.signal, stop };
}
