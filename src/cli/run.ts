import { execFile } from 'node:child_process';
import { constants } from 'node:os';
import spawn from 'cross-spawn';
import { createTemporary } from '../app/temporary-topology';
import { NAT_MAP_VARIABLE } from '../domain/connection-code/connection-info';
import { errorMessage, Failure, throwIfCancelled } from '../domain/failure';
import { NEVER } from '../domain/operation-context';
import type { Spec } from '../domain/spec';
import { text } from '../domain/text';
import { demandReachable, type Invocation, warnOfMachines } from './topologies';

interface RunOptions {
  /** Whether the ports may be chosen freely. */
  readonly anyPorts: boolean;
  /** Aborted when the program's time is up. */
  readonly deadline: AbortSignal | undefined;
}

/**
 * Runs a program with a topology of its own, and removes the topology however the program ends.
 * @returns the program's exit code
 * @throws Failure, Cancelled
 */
export async function run(
  { app, out, operation }: Invocation,
  spec: Spec,
  [program = '', ...args]: readonly string[],
  { anyPorts, deadline }: RunOptions,
): Promise<number> {
  await demandReachable(app);
  await warnOfMachines({ app, out }, spec);
  const topology = await createTemporary(app, spec, anyPorts, operation);
  try {
    throwIfCancelled(operation.signal);
    out.clear();
    const { variables } = topology.access;
    const { local } = await app.monitor.connect();
    if (NAT_MAP_VARIABLE in variables && !(local && process.platform === 'linux'))
      out.note(
        `The servers announce addresses that do not work here. ${NAT_MAP_VARIABLE} maps them: pass it to ioredis as natMap, or to node-redis as nodeAddressMap.`,
      );
    return await runProgram(program, args, variables, deadline);
  } finally {
    await topology.remove({ ...operation, signal: NEVER });
  }
}

/** The signals by which people and CI systems end a job. */
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** How long a program may take to end when its time is up, ms. */
const GRACE_MS = 10_000;

/** Runs a program until it ends, and passes signals on to it. @returns its exit code, as a shell would */
function runProgram(
  program: string,
  args: readonly string[],
  variables: Readonly<Record<string, string>>,
  deadline: AbortSignal | undefined,
): Promise<number> {
  // A terminal sends Ctrl-C to the program, too. Without one, the program gets a process group of its own, so that
  // signals reach whatever it has started, and each of them once.
  const isInTerminal = process.stdin.isTTY === true;
  const isWindows = process.platform === 'win32';
  const detached = !isInTerminal && !isWindows;
  // Node itself could not start npm and its like on Windows, which are scripts there.
  const child = spawn(program, args, {
    stdio: 'inherit',
    env: { ...process.env, ...variables },
    detached,
  });
  const send = (signal: NodeJS.Signals) => {
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    // Windows has no signals, and would end a script's shell without the programs that it runs.
    if (isWindows) execFile('taskkill', ['/pid', `${child.pid}`, '/T', '/F'], () => {});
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
    child.once('error', (error) =>
      reject(new Failure(text('{0} could not be started', program), { why: errorMessage(error) })),
    );
    child.once('exit', (code, signal) => {
      if (deadline?.aborted) reject(new Failure(text('{0} did not end in time and was stopped', program)));
      else resolve(code ?? 128 + (signal ? constants.signals[signal] : 0));
    });
  }).finally(() => {
    for (const signal of SIGNALS) process.off(signal, forward);
    deadline?.removeEventListener('abort', onDeadline);
    clearTimeout(hardEnd);
  });
}
