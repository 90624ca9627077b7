import { readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { isError } from '../../src/core/model/failure';

/**
 * Identifies the scope in which a process id is unique, so that test runs in the same scope can check on each other.
 * Containers may share their machine's name and boot id, but not its processes.
 */
function processSpace(): string {
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    return `${boot} ${readlinkSync('/proc/self/ns/pid')}`;
  } catch {
    // Not Linux: process ids are unique within the machine.
    return hostname();
  }
}

let space: string | undefined;

/** Identifies this process in the record of what it creates. */
export const thisCreator = (): string => {
  space ??= processSpace();
  return `${process.pid} ${space}`;
};

/** Whether the process named in a record is known to have exited. Always false for processes on other machines. */
export function isCreatorGone(creator: string | undefined): boolean {
  const [, pid, where] = /^(\d{1,10}) (.+)$/.exec(creator ?? '') ?? [];
  if (pid === undefined || thisCreator() !== `${process.pid} ${where}`) return false;
  try {
    process.kill(Number(pid), 0);
    return false;
  } catch (error) {
    // EPERM: it is running, but belongs to another user.
    return isError(error) && 'code' in error && error.code === 'ESRCH';
  }
}
