import type { OperationContext } from '../../core/model/operation-context';
import { type Text, text } from '../../core/model/text';
import type { ServerAccess } from '../../core/monitor/roles';
import { compareReplica } from '../compare-data/compare-replica';
import type { FailoverNode } from '../nodes/node-handle';
import type { Participant } from './readiness';

/**
 * The loss if a replica takes over that has rejected commands of its master, as one of another version does. A full
 * synchronization since may have made up for them, so their data decides.
 * @throws Failure, Cancelled, and connection errors
 */
export async function skippedWrites(
  monitor: ServerAccess,
  master: FailoverNode,
  to: FailoverNode,
  { info }: Participant,
  operation: OperationContext,
): Promise<Text[]> {
  if (!(Number(info.get('unexpected_error_replies')) > 0)) return [];
  const comparison = await compareReplica(monitor, master.place, to.place, operation);
  return comparison.kind === 'different'
    ? [
        text(
          '{0} has rejected writes replicated from {1}, so a failover would lose those writes (for example {2}).',
          to.name,
          master.name,
          comparison.example,
        ),
      ]
    : [];
}
