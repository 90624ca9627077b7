import { constants } from 'node:fs';
import { access, readFile, stat } from 'node:fs/promises';
import { basename, delimiter, extname, isAbsolute, join, resolve } from 'node:path';
import { errorMessage, Failure } from '../../core/model/failure';
import type { DrillScriptRun } from '../../core/model/observed/drill-report';
import type { OperationContext } from '../../core/model/operation-context';
import { type Text, text } from '../../core/model/text';
import { type BackgroundProgram, isWindows } from '../programs/child-program';

/** How long a script may run unless the user gives another limit. */
export const DEFAULT_SCRIPT_TIMEOUT_MS = 300_000;

/** The user's own procedure, which a drill runs in place of a fault or during one. */
export interface Runbook {
  /** The name of its file. */
  readonly name: string;
  /** The script is stopped after this time. */
  readonly timeoutMs: number;
  /** Starts the script with the variables of the topology. @throws Failure */
  start(): Promise<BackgroundProgram>;
}

/**
 * Runs a script until it exits, its time is up or the operation is canceled, and ends all processes that it has left.
 * The topology is unlocked meanwhile, because a runbook may call our own command line.
 * @param since when the drill's measurement began (performance.now())
 * @param sustainFault waits for a moment, and keeps the drill's fault going
 * @throws Failure; what `sustainFault` throws
 */
export function runRunbook(
  { name, timeoutMs, start }: Runbook,
  since: number,
  { signal, reportStep: step, withLockReleased = (act) => act() }: OperationContext,
  sustainFault: () => Promise<void>,
): Promise<DrillScriptRun> {
  step(text('Running {0}', name));
  return withLockReleased(async (): Promise<DrillScriptRun> => {
    const startedAt = performance.now();
    const { exitSignal: exited, stop } = await start();
    const elapsedMs = (): number => Math.round(performance.now() - startedAt);
    try {
      while (!exited.aborted && !signal.aborted && elapsedMs() < timeoutMs) await sustainFault();
      const run = { name, fromMs: Math.round(startedAt - since), tookMs: elapsedMs() };
      if (exited.aborted) return { ...run, ending: 'exited', exitCode: Number(exited.reason) };
      return { ...run, ending: signal.aborted ? 'canceled' : 'timedOut' };
    } finally {
      await stop();
    }
  });
}

/** The programs that can run a script, the preferred one first, and the options before the script's path. */
interface Interpreter {
  readonly names: readonly string[];
  readonly options?: readonly string[];
}

const SHELL_INTERPRETER: Interpreter = { names: ['bash', 'sh'] };
const NODE_INTERPRETER: Interpreter = { names: ['node'] };

/** For scripts without a #! line. */
const INTERPRETERS_BY_EXTENSION: Readonly<Record<string, Interpreter>> = {
  '': SHELL_INTERPRETER,
  '.sh': SHELL_INTERPRETER,
  '.bash': SHELL_INTERPRETER,
  '.js': NODE_INTERPRETER,
  '.mjs': NODE_INTERPRETER,
  '.cjs': NODE_INTERPRETER,
  '.py': { names: isWindows ? ['py', 'python'] : ['python3', 'python'] },
  // By default, Windows lets PowerShell run no file at all.
  '.ps1': { names: ['pwsh', 'powershell'], options: ['-NoProfile', '-ExecutionPolicy', 'Bypass', '-File'] },
};

const isShell = (program: string): boolean => /^(?:ba|da|a|k|z)?sh$/.test(basename(program));

const cannotRunFailure = (file: string, why: Text, next?: Text): Failure =>
  new Failure(text('The script {0} cannot be run: {1}', file, why), { next });

/**
 * The program and arguments that run a script. It need not be executable. One that cannot run is refused here, before a
 * drill has broken anything.
 * @throws Failure that names the cause
 */
export async function resolveScriptCommand(file: string): Promise<[string, ...string[]]> {
  const path = resolve(file);
  const bytes = await readScript(file);
  const extension = extname(file).toLowerCase();
  if (['.cmd', '.bat', '.exe'].includes(extension)) {
    if (isWindows) return [path];
    throw cannotRunFailure(file, text('only Windows runs {0} files', extension));
  }
  const source = new TextDecoder().decode(bytes);
  if (source.trim() === '') throw cannotRunFailure(file, text('it is empty'));
  const isUtf16 = /^(?:fffe|feff)/.test(bytes.toString('hex', 0, 2));
  const saveAsUtf8Advice = text('Save it as UTF-8 without a byte order mark (BOM).');
  if (isUtf16 && extension !== '.ps1')
    throw cannotRunFailure(file, text('it is encoded as UTF-16'), saveAsUtf8Advice);
  if (!isUtf16 && bytes.includes(0)) {
    if (!isWindows && (await isExecutable(path))) return [path];
    throw cannotRunFailure(file, text('it is neither text nor an executable program'));
  }
  const interpreter = shebangInterpreter(source) ?? INTERPRETERS_BY_EXTENSION[extension];
  if (!interpreter)
    throw cannotRunFailure(
      file,
      text('it does not say which program runs it'),
      text('Begin it with a line such as #!/bin/sh.'),
    );
  const { names, options = [] } = interpreter;
  // A shell takes a carriage return or a byte order mark for a part of a command, and may still exit with 0.
  if (names.some(isShell) && source.includes('\r'))
    throw cannotRunFailure(
      file,
      text('it has Windows line endings (CRLF), which shells cannot read'),
      text('Save it with LF line endings.'),
    );
  if (names.some(isShell) && bytes.toString('hex', 0, 3) === 'efbbbf')
    throw cannotRunFailure(
      file,
      text('it begins with a byte order mark, which shells cannot read'),
      saveAsUtf8Advice,
    );
  for (const name of names) {
    const program = await findProgram(name);
    if (program) return [program, ...options, path];
  }
  throw cannotRunFailure(
    file,
    text('it needs {0}, which was not found', String(names[0])),
    isWindows && names.some(isShell)
      ? text('Put Git Bash on the PATH, or use a .ps1 or .cmd file.')
      : text('Install that program, or name another one in the script’s #! line.'),
  );
}

/** @throws Failure */
async function readScript(file: string): Promise<Buffer> {
  try {
    // A pipe could be read only once, and reading it may never end.
    if ((await stat(file)).isFile()) return await readFile(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT')
      throw cannotRunFailure(
        file,
        text('there is no such file'),
        text('Give the path of a file, without arguments.'),
      );
    throw new Failure(text('{0} could not be read', file), { why: errorMessage(error) });
  }
  throw cannotRunFailure(file, text('it is a folder, or not a regular file'));
}

function shebangInterpreter(source: string): Interpreter | undefined {
  const line = /^#![ \t]*(?:\S*\/env[ \t]+(?:-S[ \t]*)?)?(\S.*)/.exec(source)?.[1];
  const [name, ...options] = line?.trim().split(/\s+/) ?? [];
  if (name === undefined) return undefined;
  if (!isWindows) return { names: [name], options };
  // Windows has no /bin, and its Python is rarely called python3.
  return name.includes('python') ? INTERPRETERS_BY_EXTENSION['.py'] : { names: [basename(name)], options };
}

const isExecutable = (path: string): Promise<boolean> =>
  access(path, constants.X_OK).then(
    () => true,
    () => false,
  );

/** @returns what to start. A bare name lets the script's own PATH decide, which may have a Python environment. */
async function findProgram(name: string): Promise<string | undefined> {
  if (isAbsolute(name)) return (await isExecutable(name)) ? name : undefined;
  const isWindowsShell = isWindows && isShell(name);
  for (const folder of process.env.PATH?.split(delimiter) ?? []) {
    // The bash.exe of Windows starts WSL, which knows neither the script's path nor its variables.
    if (isWindowsShell && /\\(?:System32|WindowsApps)\\?$/i.test(folder)) continue;
    const path = join(folder, isWindows ? `${name}.exe` : name);
    if (await isExecutable(path)) return isWindowsShell ? path : name;
  }
  return undefined;
}
