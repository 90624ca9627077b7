import type { TopologySnapshot } from '../snapshot';
import { masterOf } from '../topology';
import type { DataLoss } from './data-loss';
import type { ReplicationLogs } from './replication-log';

/**
 * The losses of masters that were cut off, came back from a restart as masters, and then had to copy another one. Such a
 * master has forgotten its stream, so only the record of the partition links its log to the writes that it had.
 * @param explained the replication ids of the streams whose ends the logs explain by themselves
 */
export function lossesAfterRestart(
  topology: TopologySnapshot,
  logs: ReplicationLogs,
  explained: readonly string[],
  now: number,
): DataLoss[] {
  const { since = now, masters = [] } = topology.unhealed ?? {};
  return masters.flatMap(({ id, stream }): DataLoss[] => {
    const node = topology.nodes.find((one) => one.id === id);
    const heir = node && masterOf(node, topology);
    const hasCopied = logs
      .get(id)
      ?.failedResyncs.some(
        ({ at, wasMaster, position: { replicationId } }) =>
          wasMaster && at >= since && replicationId !== stream && !explained.includes(replicationId),
      );
    return heir && hasCopied
      ? [{ kind: 'discarded', node: id, heir: heir.id, stream, at: now, writes: { least: 0 } }]
      : [];
  });
}
