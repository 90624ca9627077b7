import { FAULT_KINDS } from '../faults/faults';
import { LINGER_MS } from '../programs/forwarded/dropped-writes';
import type { DrillPlan } from './plan-drill';

/** A time by which a drill has to have its result. */
export interface DrillDeadline {
  /** ms since 1970 */
  readonly at: number;
  /** The longest interruption that programs are allowed, ms. Undefined if they do not decide whether the drill passes. */
  readonly maxProgramOutageMs?: number | undefined;
}

/** For checking and deleting the keys of the test clients. ms */
export const FINISH_MS = 1000;

/** A replaced master takes about 12 s to become a replica, and twice that on a busy machine. ms */
const RECOVERY_MS = 25_000;

/** A sentinel that was paused together with the master stays in TILT for 30 s. ms */
const MACHINE_RECOVERY_MS = 45_000;

/** The least time in which a topology can be seen to have recovered. ms */
const MIN_RECOVERY_MS = 3000;

/**
 * When a drill stops waiting for programs before and during its fault, so that the topology has time to recover. A program
 * whose verdict is unknown fails a drill that depends on it, so such a drill takes the risk of waiting longer.
 * @param faultAt when the fault began or begins, ms since 1970
 * @returns ms since 1970
 */
export function latestFaultEnd(
  deadline: DrillDeadline | undefined,
  { fault }: Partial<Pick<DrillPlan, 'fault'>>,
  faultAt: number,
): number {
  if (!deadline) return Number.POSITIVE_INFINITY;
  const { at, maxProgramOutageMs } = deadline;
  const safe = at - (fault && FAULT_KINDS[fault].hitsMachine ? MACHINE_RECOVERY_MS : RECOVERY_MS);
  if (maxProgramOutageMs === undefined) return safe;
  return Math.max(safe, Math.min(faultAt + maxProgramOutageMs + LINGER_MS, at - MIN_RECOVERY_MS));
}

/** How long a program gets from its first command until it works steadily. ms */
const STEADY_WITHIN_MS = 20_000;

/** For a failover, the longest default hold, and the recovery. ms */
const DRILL_MS = 60_000;

/** When a run stops waiting for steady work. That wait takes no time that the drill itself may need. ms since 1970 */
export const steadyWaitEnd = (deadline: DrillDeadline | undefined, now: number): number =>
  Math.min(now + STEADY_WITHIN_MS, (deadline?.at ?? Number.POSITIVE_INFINITY) - DRILL_MS);
