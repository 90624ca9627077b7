import type { PartitionRecord } from '../../core/docker/records/partition-records';
import type { DataLoss } from '../../core/model/losses/data-loss';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { masterOf } from '../../core/model/topology';
import { type NodeBackup, replicationIdOf } from './heal-backups';

/**
 * The losses of the masters that were replicas already when the heal began, but still had their own data, as after a
 * REPLICAOF that the user has typed.
 * @param topology before the nodes were reconnected
 * @param at ms since 1970
 */
export function lossesOfDemotedMasters(
  { masters }: PartitionRecord,
  topology: TopologySnapshot,
  backups: readonly NodeBackup[],
  at: number,
): DataLoss[] {
  return masters.flatMap(({ id, stream }): DataLoss[] => {
    const node = topology.nodes.find((one) => one.id === id);
    const successor = node && replicationIdOf(node) === stream ? masterOf(node, topology) : undefined;
    const backup = backups.findLast((one) => one.node === node?.name)?.backup;
    return successor && backup !== undefined
      ? [{ kind: 'discarded', node: id, heir: successor.id, stream, at, writes: { least: 0 }, backup }]
      : [];
  });
}
