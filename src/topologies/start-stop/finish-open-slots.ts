import { Migrations } from '../../core/activity/running-migrations';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import { LockLost, type OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { shardFor } from '../failover/plan-failover';
import type { Remark } from '../nodes/remark';
import { finishMigration } from '../slots/close-migration';
import { knowsOpenSlots } from './succession';

/**
 * Runs before masters stop. One with open slots could only be replaced by a replica that loses track of their keys, so
 * the move of these slots is finished first. If that fails, take-down.ts holds its replicas back instead.
 * @param stopping ids of the nodes that are going to stop
 * @throws LockLost, Cancelled
 */
export async function finishOpenSlots(
  monitor: NodeControl,
  topology: TopologySnapshot,
  stopping: readonly string[],
  operation: OperationContext,
): Promise<Remark[]> {
  const master = topology.nodes.find(
    (node) =>
      stopping.includes(node.id) &&
      observedRole(node) === 'master' &&
      shardFor(topology, node.id)?.replicas.some(
        (one) => observedRole(one) === 'replica' && !stopping.includes(one.id) && !knowsOpenSlots(one, node),
      ),
  );
  if (!master) return [];
  const { id, name } = master;
  try {
    const safely = { ...operation, acceptLoss: false };
    const { outcome } = await finishMigration(monitor, new Migrations(), topology.id, safely);
    if (outcome === 'cancelled') throw new Cancelled();
    const what = text(
      'The interrupted slot move of {0} was finished first, because its replicas did not know about it',
      name,
    );
    return [{ node: id, what }];
  } catch (error) {
    if (!(error instanceof Failure) || error instanceof LockLost) throw error;
    return [
      {
        node: id,
        what: text('The interrupted slot move of {0} could not be finished: {1}', name, errorMessage(error)),
      },
    ];
  }
}
