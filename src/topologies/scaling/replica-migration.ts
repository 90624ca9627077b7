import { warnOnError } from '../../core/model/failure';
import type { NodeRef } from '../../core/model/node-ref';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { changeSettingsTemporarily } from '../temporary-changes/note-changes';

/**
 * Drains shards that are about to be removed. Left to themselves, a master that loses its last slot and its replicas
 * become replicas of the receiver, and copy all its data.
 *
 * The setting that prevents this does not affect failovers, so no data is at risk if a node refuses the change.
 * @throws Failure; what `drain` throws
 */
export async function withoutReplicaMigration<T>(
  monitor: ServerAndContainerAccess,
  nodeRefs: readonly Pick<NodeRef, 'id'>[],
  drain: () => Promise<T>,
): Promise<T> {
  const nodes = nodeRefs.flatMap(({ id }) => monitor.store.findNode(id)?.node ?? []);
  await using _ = await changeSettingsTemporarily(
    monitor,
    nodes,
    { 'cluster-allow-replica-migration': 'no' },
    ({ name }, error) => warnOnError(monitor.log, `${name} may become a replica of the receiver`)(error),
  );
  return await drain();
}
