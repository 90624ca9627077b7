import { FAULT_DEFINITIONS } from '../faults/faults';
import { READ_AFTER_CLOSE_DURATION_MS } from '../programs/workloads/dropped-writes';
import type { DrillPlan } from './plan-drill';

/** A time by which a drill has to have its result. */
export interface DrillDeadline {
  /** ms since 1970 */
  readonly at: number;
  /** The longest interruption that programs are allowed, ms. Undefined if they do not decide whether the drill passes. */
  readonly maxProgramOutageMs?: number | undefined;
}

/** The time for checking and deleting the keys of the test clients. */
export const DRILL_CLEANUP_DURATION_MS = 1000;

/** A replaced master takes about 12 s to become a replica, and twice that on a busy machine. */
const RECOVERY_DURATION_MS = 25_000;

/** A sentinel that was paused together with the master stays in TILT for 30 s. */
const MACHINE_RECOVERY_DURATION_MS = 45_000;

/** The least time in which a topology can be seen to have recovered. */
const MIN_RECOVERY_DURATION_MS = 3000;

/**
 * When a drill stops waiting for programs before and during its fault, so that the topology has time to recover. A program
 * whose verdict is unknown fails a drill that depends on it, so such a drill takes the risk of waiting longer.
 * @param faultAt when the fault began or begins, ms since 1970
 * @returns ms since 1970
 */
export function latestFaultEndTime(
  deadline: DrillDeadline | undefined,
  { fault }: Partial<Pick<DrillPlan, 'fault'>>,
  faultAt: number,
): number {
  if (!deadline) return Number.POSITIVE_INFINITY;
  const { at, maxProgramOutageMs } = deadline;
  const safeEnd =
    at -
    (fault && FAULT_DEFINITIONS[fault].affectsWholeMachine
      ? MACHINE_RECOVERY_DURATION_MS
      : RECOVERY_DURATION_MS);
  if (maxProgramOutageMs === undefined) return safeEnd;
  return Math.max(
    safeEnd,
    Math.min(faultAt + maxProgramOutageMs + READ_AFTER_CLOSE_DURATION_MS, at - MIN_RECOVERY_DURATION_MS),
  );
}

/** How long a program gets from its first command until it works steadily. */
const STEADY_WORKLOAD_TIMEOUT_MS = 20_000;

/** The time for a failover, the longest default hold, and the recovery. */
const DRILL_DURATION_MS = 60_000;

/** When a run stops waiting for steady work. That wait takes no time that the drill itself may need. ms since 1970 */
export const steadyWorkloadDeadline = (deadline: DrillDeadline | undefined, now: number): number =>
  Math.min(now + STEADY_WORKLOAD_TIMEOUT_MS, (deadline?.at ?? Number.POSITIVE_INFINITY) - DRILL_DURATION_MS);
