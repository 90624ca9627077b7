import { Failure } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import {
  type BackgroundProgram,
  isWindows,
  killTreeOnWindows,
  PROGRAM_EXIT_GRACE_MS,
  programNotStartedFailure,
  shellExitCodeOf,
  startProcess,
  superviseProgram,
} from '../../drills/programs/child-program';
import { renderForCli, STATUS_SYMBOLS } from '../core/output';
import { programEnvironmentWith } from './stale-variables';

/** The signals by which people and CI systems end a job. */
const TERMINATION_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

const warn = (message: Text): void =>
  void process.stderr.write(`${STATUS_SYMBOLS.warning} ${renderForCli(message)}\n`);

export interface ProgramOutputOptions {
  /** The open file of `--program-output`. */
  readonly outputFd?: number | undefined;
}

/** Runs a program until it ends, and passes signals on to it. @returns its exit code, as a shell would */
export async function runProgramInForeground(
  program: string,
  args: readonly string[],
  variables: Readonly<Record<string, string>>,
  timeoutSignal: AbortSignal | undefined,
  outputFd?: number,
): Promise<number> {
  // A terminal sends Ctrl-C to the program, too. Without one, the program gets a process group of its own, so that
  // signals reach whatever it has started, and each of them once.
  const isInTerminal = process.stdin.isTTY === true;
  const detached = !isInTerminal && !isWindows;
  const child = startProcess(program, args, {
    stdio: outputFd === undefined ? 'inherit' : [0, outputFd, outputFd],
    env: programEnvironmentWith(variables),
    detached,
  });
  let windowsTermination: Promise<void> | undefined;
  const sendSignal = (signal: NodeJS.Signals) => {
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    if (isWindows) windowsTermination ??= killTreeOnWindows(child, warn);
    else if (detached) process.kill(-child.pid, signal);
    else child.kill(signal);
  };
  const forwardSignal = (signal: NodeJS.Signals) => {
    if (signal !== 'SIGINT' || !isInTerminal) sendSignal(signal);
  };
  let killTimer: NodeJS.Timeout | undefined;
  const onTimeout = () => {
    sendSignal('SIGTERM');
    killTimer = setTimeout(() => sendSignal('SIGKILL'), PROGRAM_EXIT_GRACE_MS);
  };
  for (const signal of TERMINATION_SIGNALS) process.on(signal, forwardSignal);
  timeoutSignal?.addEventListener('abort', onTimeout);
  return new Promise<number>((resolve, reject) => {
    child.once('error', (error) => reject(programNotStartedFailure(program, error)));
    child.once('exit', (code, signal) => {
      if (timeoutSignal?.aborted)
        reject(new Failure(text('{0} did not end in time and was stopped', program)));
      else resolve(shellExitCodeOf(code, signal));
    });
  }).finally(() => {
    for (const signal of TERMINATION_SIGNALS) process.off(signal, forwardSignal);
    timeoutSignal?.removeEventListener('abort', onTimeout);
    clearTimeout(killTimer);
    return windowsTermination;
  });
}

/** Starts a program without input. By default, its output goes to standard error, which leaves standard output to results. @throws Failure */
export async function startProgramInBackground(
  program: string,
  args: readonly string[],
  variables: Readonly<Record<string, string>>,
  outputFd = 2,
): Promise<BackgroundProgram> {
  const child = startProcess(program, args, {
    stdio: ['ignore', outputFd, outputFd],
    env: programEnvironmentWith(variables),
    detached: !isWindows,
  });
  return superviseProgram(child, program, warn);
}
