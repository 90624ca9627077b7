import { Failure } from '../../../core/model/failure';
import { type Text, text } from '../../../core/model/text';
import {
  type BackgroundProgram,
  endOnWindows,
  exitCodeOf,
  GRACE_MS,
  isWindows,
  notStarted,
  startProcess,
  superviseProgram,
} from '../../../drills/programs/child-program';
import { SIGNS, say } from '../../core/output';
import { environmentWith } from './stale-variables';

/** The signals by which people and CI systems end a job. */
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

const warn = (what: Text): void => void process.stderr.write(`${SIGNS.warning} ${say(what)}\n`);

export interface OutputOptions {
  /** The open file of `--program-output`. */
  readonly outputFd?: number | undefined;
}

/** Runs a program until it ends, and passes signals on to it. @returns its exit code, as a shell would */
export async function runProgram(
  program: string,
  args: readonly string[],
  variables: Readonly<Record<string, string>>,
  deadline: AbortSignal | undefined,
  outputFd?: number,
): Promise<number> {
  // A terminal sends Ctrl-C to the program, too. Without one, the program gets a process group of its own, so that
  // signals reach whatever it has started, and each of them once.
  const isInTerminal = process.stdin.isTTY === true;
  const detached = !isInTerminal && !isWindows;
  const child = startProcess(program, args, {
    stdio: outputFd === undefined ? 'inherit' : [0, outputFd, outputFd],
    env: environmentWith(variables),
    detached,
  });
  let ending: Promise<void> | undefined;
  const send = (signal: NodeJS.Signals) => {
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    if (isWindows) ending ??= endOnWindows(child, warn);
    else if (detached) process.kill(-child.pid, signal);
    else child.kill(signal);
  };
  const forward = (signal: NodeJS.Signals) => {
    if (signal !== 'SIGINT' || !isInTerminal) send(signal);
  };
  let hardEnd: NodeJS.Timeout | undefined;
  const onDeadline = () => {
    send('SIGTERM');
    hardEnd = setTimeout(() => send('SIGKILL'), GRACE_MS);
  };
  for (const signal of SIGNALS) process.on(signal, forward);
  deadline?.addEventListener('abort', onDeadline);
  return new Promise<number>((resolve, reject) => {
    child.once('error', (error) => reject(notStarted(program, error)));
    child.once('exit', (code, signal) => {
      if (deadline?.aborted) reject(new Failure(text('{0} did not end in time and was stopped', program)));
      else resolve(exitCodeOf(code, signal));
    });
  }).finally(() => {
    for (const signal of SIGNALS) process.off(signal, forward);
    deadline?.removeEventListener('abort', onDeadline);
    clearTimeout(hardEnd);
    return ending;
  });
}

/** Starts a program without input. By default, its output goes to standard error, which leaves standard output to results. @throws Failure */
export async function startInBackground(
  program: string,
  args: readonly string[],
  variables: Readonly<Record<string, string>>,
  outputFd = 2,
): Promise<BackgroundProgram> {
  const child = startProcess(program, args, {
    stdio: ['ignore', outputFd, outputFd],
    env: environmentWith(variables),
    detached: !isWindows,
  });
  return superviseProgram(child, program, warn);
}
