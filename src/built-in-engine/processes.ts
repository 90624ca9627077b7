import { readdirSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';

/** Identifies a process for good: a PID can be reused, but not together with the same start time. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Start time in clock ticks after boot, and the boot id. */
  readonly started: string;
}

interface ProcessStatus {
  readonly pid: number;
  readonly parentPid: number;
  readonly sessionId: number;
  /** Device number of its terminal. */
  readonly terminalDevice: number;
  /** Processor time in clock ticks, which are 10 ms on Linux. */
  readonly cpuTicks: number;
  readonly started: string;
}

const BOOT_ID = readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim();

/** The process has exited, perhaps while it was being read, or `hidepid` hides it because it is another user's. */
const GONE_OR_HIDDEN_CODES: ReadonlySet<unknown> = new Set(['ENOENT', 'ESRCH', 'EACCES', 'EPERM']);

/** Reads `/proc/PID/stat` (proc(5)). @returns undefined if the process has exited, even if it is still a zombie */
function readProcessStatus(pid: number): ProcessStatus | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The name in parentheses may itself contain parentheses, so parse from the last one.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    const [state, parent, , session, terminal, , , , , , , user, system] = fields;
    if (state === 'Z' || state === 'X') return undefined;
    const started = `${fields[19]} ${BOOT_ID}`;
    const ticks = Number(user) + Number(system);
    return {
      pid,
      parentPid: Number(parent),
      sessionId: Number(session),
      terminalDevice: Number(terminal),
      cpuTicks: ticks,
      started,
    };
  } catch (error) {
    // Any other error, such as a lack of file descriptors, must not make a running process count as exited.
    if (error instanceof Error && 'code' in error && GONE_OR_HIDDEN_CODES.has(error.code)) return undefined;
    throw error;
  }
}

/** Identifies the process that has this PID now. One that has already exited never counts as alive again. */
export const identifyProcess = (pid: number): ProcessIdentity => ({
  pid,
  started: readProcessStatus(pid)?.started ?? 'ended',
});

export const isProcessAlive = ({ pid, started }: ProcessIdentity): boolean =>
  readProcessStatus(pid)?.started === started;

/**
 * Sends a signal to a container's first process, and never to another process that has reused its PID. Like PID 1 in a
 * container, it is spared signals that it does not handle: a plain `sleep` survives SIGTERM.
 */
export function signalMainProcess(process: ProcessIdentity, signal: NodeJS.Signals): void {
  const isAlwaysDelivered = signal === 'SIGKILL' || signal === 'SIGSTOP' || signal === 'SIGCONT';
  if (isProcessAlive(process) && (isAlwaysDelivered || handlesSignal(process.pid, constants.signals[signal])))
    sendSignal(process.pid, signal);
}

/**
 * Init programs, which forward every signal. They receive signals by sigwait(3) rather than by handlers, and the kernel
 * shows that only to processes allowed to trace them.
 */
const INIT_PROGRAMS = new Set(['tini', 'docker-init', 'dumb-init', 'catatonit']);

function handlesSignal(pid: number, signal: number): boolean {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  if (INIT_PROGRAMS.has(/^Name:\s*(.*)$/m.exec(status)?.[1] ?? '')) return true;
  const caughtMask = /^SigCgt:\s*([0-9a-f]+)$/m.exec(status)?.[1] ?? '0';
  return ((BigInt(`0x${caughtMask}`) >> BigInt(signal - 1)) & 1n) === 1n;
}

function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    // It exited before the signal reached it.
    if (!(error instanceof Error && 'code' in error && error.code === 'ESRCH')) throw error;
  }
}

/**
 * All processes of a session: its leader and everything that it started, whatever their process groups. The kernel does
 * not reuse the number of a session while it has members.
 */
const sessionProcesses = (session: number): ProcessStatus[] =>
  listProcesses().filter((status) => status.sessionId === session);

const listProcesses = (): ProcessStatus[] =>
  readdirSync('/proc')
    .filter((entry) => /^\d+$/.test(entry))
    .flatMap((entry) => readProcessStatus(Number(entry)) ?? []);

export function signalSession(session: number, signal: NodeJS.Signals): void {
  for (const { pid } of sessionProcesses(session)) sendSignal(pid, signal);
}

/** Kills the processes of a session, except its leader and one more. */
export function killOthersInSession(session: number, sparedPid: number): void {
  for (const { pid } of sessionProcesses(session))
    if (pid !== session && pid !== sparedPid) sendSignal(pid, 'SIGKILL');
}

/** Processor time used by a session's processes, ns. */
export const sessionCpuTimeNs = (session: number): number =>
  sessionProcesses(session).reduce((sum, { cpuTicks }) => sum + cpuTicks, 0) * 1e7;

/** The terminal device of a process's child; undefined if it has none. */
export function findChildTerminal(pid: number): string | undefined {
  const child = listProcesses().find(
    ({ parentPid, terminalDevice }) => parentPid === pid && terminalDevice !== 0,
  );
  // The bits of the minor device number are in two places (proc(5), tty_nr).
  return child && `/dev/pts/${(child.terminalDevice & 0xff) | ((child.terminalDevice >> 12) & 0xfff00)}`;
}
