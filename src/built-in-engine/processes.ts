import { readdirSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';

/** Identifies a process for good: a PID can be reused, but not together with the same start time. */
export interface ProcessId {
  readonly pid: number;
  /** Start time in clock ticks after boot, and the boot id. */
  readonly started: string;
}

interface Status {
  readonly pid: number;
  readonly parent: number;
  readonly session: number;
  /** Device number of its terminal. */
  readonly terminal: number;
  /** Processor time in clock ticks, which are 10 ms on Linux. */
  readonly ticks: number;
  readonly started: string;
}

const MACHINE_START = readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim();

/** Reads `/proc/PID/stat` (proc(5)). @returns undefined if the process has exited, even if it is still a zombie */
function statusOf(pid: number): Status | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The name in parentheses may itself contain parentheses, so parse from the last one.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    const [state, parent, , session, terminal, , , , , , , user, system] = fields;
    if (state === 'Z' || state === 'X') return undefined;
    const started = `${fields[19]} ${MACHINE_START}`;
    const ticks = Number(user) + Number(system);
    return {
      pid,
      parent: Number(parent),
      session: Number(session),
      terminal: Number(terminal),
      ticks,
      started,
    };
  } catch {
    // It exited, perhaps while it was being read.
    return undefined;
  }
}

/** Identifies the process that has this PID now. One that has already exited never counts as alive again. */
export const identify = (pid: number): ProcessId => ({ pid, started: statusOf(pid)?.started ?? 'ended' });

export const isAlive = ({ pid, started }: ProcessId): boolean => statusOf(pid)?.started === started;

/**
 * Sends a signal to a container's first process, and never to another process that has reused its PID. Like PID 1 in a
 * container, it is spared signals that it does not handle: a plain `sleep` survives SIGTERM.
 */
export function signalFirst(process: ProcessId, signal: NodeJS.Signals): void {
  const always = signal === 'SIGKILL' || signal === 'SIGSTOP' || signal === 'SIGCONT';
  if (isAlive(process) && (always || listensTo(process.pid, constants.signals[signal])))
    send(process.pid, signal);
}

/**
 * Init programs, which forward every signal. They receive signals by sigwait(3) rather than by handlers, and the kernel
 * shows that only to processes allowed to trace them.
 */
const INITS = new Set(['tini', 'docker-init', 'dumb-init', 'catatonit']);

function listensTo(pid: number, signal: number): boolean {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  if (INITS.has(/^Name:\s*(.*)$/m.exec(status)?.[1] ?? '')) return true;
  const caught = /^SigCgt:\s*([0-9a-f]+)$/m.exec(status)?.[1] ?? '0';
  return ((BigInt(`0x${caught}`) >> BigInt(signal - 1)) & 1n) === 1n;
}

function send(pid: number, signal: NodeJS.Signals): void {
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
const membersOf = (session: number): Status[] => everybody().filter((status) => status.session === session);

const everybody = (): Status[] =>
  readdirSync('/proc')
    .filter((entry) => /^\d+$/.test(entry))
    .flatMap((entry) => statusOf(Number(entry)) ?? []);

export function signalSession(session: number, signal: NodeJS.Signals): void {
  for (const { pid } of membersOf(session)) send(pid, signal);
}

/** Kills the processes of a session, except its leader and one more. */
export function killOthersInSession(session: number, spared: number): void {
  for (const { pid } of membersOf(session)) if (pid !== session && pid !== spared) send(pid, 'SIGKILL');
}

/** Processor time used by a session's processes, ns. */
export const processorTime = (session: number): number =>
  membersOf(session).reduce((sum, { ticks }) => sum + ticks, 0) * 1e7;

/** The terminal device of a process's child; undefined if it has none. */
export function terminalBelow(pid: number): string | undefined {
  const child = everybody().find(({ parent, terminal }) => parent === pid && terminal !== 0);
  // The bits of the minor device number are in two places (proc(5), tty_nr).
  return child && `/dev/pts/${(child.terminal & 0xff) | ((child.terminal >> 12) & 0xfff00)}`;
}
