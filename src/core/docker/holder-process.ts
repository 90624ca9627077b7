/** Lets a process on the holder's machine prove that the holder of a lease has ended, without waiting for its silence. */

import { createHash } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { LABEL } from '../stored/labels';

/** @returns undefined if the system has no such file, or hides it. The holder's state is then unknown */
function tryRead(read: () => string): string | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** The state of a process, and its start time in clock ticks after boot (proc_pid_stat(5)). */
function readProcessStatus(pid: number): {
  readonly state?: string | undefined;
  readonly started?: string | undefined;
} {
  const stat = tryRead(() => readFileSync(`/proc/${pid}/stat`, 'latin1'));
  // The name in parentheses may itself contain parentheses.
  const fields = stat?.slice(stat.lastIndexOf(')') + 2).split(' ');
  return { state: fields?.[0], started: fields?.[19] };
}

/**
 * A hash of the host, boot and namespaces, within which process ids and start times are comparable. Only Linux provides
 * these.
 */
function readProcessScope(): string | undefined {
  const bootId = tryRead(() => readFileSync('/proc/sys/kernel/random/boot_id', 'latin1'));
  const pidNamespace = tryRead(() => readlinkSync('/proc/self/ns/pid'));
  // A sandbox may show the /proc of another namespace.
  if (!bootId || !pidNamespace || tryRead(() => readlinkSync('/proc/self')) !== String(process.pid))
    return undefined;
  const timeNamespace = tryRead(() => readlinkSync('/proc/self/ns/time'));
  // Copies of a running virtual machine share their boot id.
  return createHash('sha256')
    .update([hostname(), bootId, pidNamespace, timeNamespace].join())
    .digest('hex')
    .slice(0, 32);
}

/** The label by which the volumes of a lease name this process; none where it could not be recognized. */
export function currentProcessLabels(): Record<string, string> {
  const scope = readProcessScope();
  const { started: startTime } = readProcessStatus(process.pid);
  return scope && startTime ? { [LABEL.leaseProcess]: `${scope} ${process.pid} ${startTime}` } : {};
}

type LabeledVolume = { readonly labels: Readonly<Record<string, string>> };

/** Whether the process that made a volume has certainly ended. False if the volume names no process. */
export const hasVolumeCreatorExited = (volume: LabeledVolume): boolean => isCreatorGone(volume) === true;

/** Whether the process that made a volume certainly exists, although it may be suspended. */
export const isVolumeCreatorAlive = (volume: LabeledVolume): boolean => isCreatorGone(volume) === false;

/** Undefined if this machine cannot tell. */
function isCreatorGone({ labels }: LabeledVolume): boolean | undefined {
  const [, scope, pid, labeledStartTime] =
    /^(\w+) ([1-9]\d*) (\d+)$/.exec(labels[LABEL.leaseProcess] ?? '') ?? [];
  if (scope === undefined || scope !== readProcessScope()) return undefined;
  const { state, started: startTime } = readProcessStatus(Number(pid));
  if (startTime !== undefined) return startTime !== labeledStartTime || state === 'Z';
  // /proc may hide the processes of other users. Signal 0 finds them, and is not delivered.
  try {
    process.kill(Number(pid), 0);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}
