import type { ProgramImpact } from '../../../core/model/observed/program-impact';
import { SUBSCRIPTION } from '../forwarded/connection-work';
import { type DroppedWrites, LINGER_MS } from '../forwarded/dropped-writes';
import type { ProgramRecord } from './program-log';
import { hasMoved, missing, type Period, workloadsOf } from './sampled-workloads';

/** A program that had moved on well before the old master answered was no longer waiting for it, unless it stayed connected. */
export function lossOf(
  record: ProgramRecord,
  dropped: readonly DroppedWrites[],
  period: Period,
): Pick<ProgramImpact, 'lostWrites' | 'possiblyLostWrites'> {
  let lost = 0;
  let possibly = 0;
  const workloads = workloadsOf(record, period).filter(({ part }) => part !== SUBSCRIPTION);
  for (const { node, at, writes, acknowledgment, inFlight = 0 } of dropped) {
    const own = workloads.filter(({ covers }) => covers(node));
    const movedBy = (until: number): boolean =>
      own.length > 0 && own.every((workload) => hasMoved(workload, period, { node, until }));
    if (acknowledgment === 'received' || (acknowledgment === 'likely' && !movedBy(at))) {
      lost += writes - inFlight;
      possibly += inFlight;
    } else if (acknowledgment === 'unknown' || !movedBy(at - LINGER_MS)) possibly += writes;
    // A server needs a moment for a long backlog, so that alone does not show that a connection was left behind.
    else if (
      acknowledgment === 'likely' &&
      own.some((workload) => missing(workload, { ...period, until: at }) > 0)
    )
      possibly += writes;
  }
  return { lostWrites: lost, ...(possibly > 0 && { possiblyLostWrites: possibly }) };
}
