import { undoLeftoverChangesIfAny } from '../../topologies/temporary-changes/check-leftover-changes';
import type { CommandContext } from '../core/command-context';

/** The time of this window's last attempt, by topology id, in ms. */
const lastAttemptAt = new Map<string, number>();

/** Each attempt causes listings, which lead here again, also if a node keeps failing. In ms. */
const RETRY_INTERVAL_MS = 30_000;

/** Undoes the temporary changes of interrupted operations, and tells the user. @throws Failure */
export async function undoAllLeftoverChanges(
  context: Pick<CommandContext, 'locks' | 'monitor' | 'notify'>,
): Promise<void> {
  const { locks, monitor } = context;
  for (const topology of monitor.store.topologies) {
    const isDue = monitor.now() - (lastAttemptAt.get(topology.id) ?? 0) > RETRY_INTERVAL_MS;
    if (!isDue || topology.temporaryChanges !== 'left') continue;
    // An operation undoes them itself at its end, and knows which nodes it has started.
    if (
      locks.currentOperation(topology) ||
      topology.runningOperations?.some(({ endedAt }) => endedAt === undefined)
    )
      continue;
    lastAttemptAt.set(topology.id, monitor.now());
    await undoLeftoverChangesIfAny(context, topology.id);
  }
}
