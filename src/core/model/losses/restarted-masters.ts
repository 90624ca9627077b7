import type { TopologySnapshot } from '../snapshot';
import { masterOf } from '../topology';
import type { DataLoss } from './data-loss';
import type { ReplicationLogs } from './replication-log';

/**
 * The losses of masters that were cut off, came back from a restart as masters, and then had to copy another one. Such
 * a master has forgotten its stream, so only the record of the partition links its log to the writes that it had.
 * @param explainedStreams the replication ids of the streams whose ends the logs explain by themselves
 */
export function lossesOfRestartedCutOffMasters(
  topology: TopologySnapshot,
  logs: ReplicationLogs,
  explainedStreams: readonly string[],
  now: number,
): DataLoss[] {
  const { since = now, replaceableMasters: masters = [] } = topology.unhealedPartition ?? {};
  return masters.flatMap(({ id, replicationId: stream }): DataLoss[] => {
    const node = topology.nodes.find((one) => one.id === id);
    const successor = node && masterOf(node, topology);
    const hasCopied = logs
      .get(id)
      ?.failedResyncs.some(
        ({ at, wasMaster, position: { replicationId } }) =>
          wasMaster && at >= since && replicationId !== stream && !explainedStreams.includes(replicationId),
      );
    return successor && hasCopied
      ? [{ kind: 'discarded', node: id, heir: successor.id, stream, at: now, writes: { least: 0 } }]
      : [];
  });
}

/** A master has restarted with less than a replica had, which has then copied it. Times are the server's. */
export interface RestartRollback {
  readonly loss: Extract<DataLoss, { kind: 'restartedEmpty' | 'restartedStale' }>;
  readonly replica: string;
  /** How far that replica had come in the lost stream. */
  readonly offset: number;
  /** When that replica had last synchronized before. */
  readonly lastSyncedAt: number;
  readonly hadLoadedKeys: boolean;
  /** How much more of the stream it had than the snapshot, if that is known. */
  readonly lostBytes: number | undefined;
}

/** One for each replica. A master that loads an append-only file refuses its replicas too, but has all of its data. */
export function rollbacksIn(logs: ReplicationLogs): RestartRollback[] {
  const refusals = [...logs].flatMap(([node, log]) => log.psyncRefusals.map((one) => ({ ...one, node })));
  return [...logs].flatMap(([replica, { failedResyncs }]) =>
    failedResyncs.flatMap(
      ({ at, position, wasMaster, lastSyncedAt: linkedAt, hadLoadedKeys = false }): RestartRollback[] => {
        if (wasMaster || linkedAt === undefined) return [];
        const refusal = refusals.find(
          ({ start, ...candidate }) =>
            start &&
            start.at > linkedAt &&
            start.at <= at &&
            start.loadedFrom !== 'appendOnlyFile' &&
            (candidate.kind === 'tooFar'
              ? candidate.requestedOffset === position.offset
              : candidate.requestedId === position.replicationId),
        );
        if (!refusal) return [];
        const lossBase = { node: refusal.node, stream: position.replicationId, at };
        const loss: RestartRollback['loss'] =
          refusal.start?.loadedFrom === 'nothing'
            ? { kind: 'restartedEmpty', ...lossBase, isEverywhere: false }
            : { kind: 'restartedStale', ...lossBase, writes: { least: 0 } };
        const bytes = refusal.kind === 'tooFar' ? refusal.requestedOffset - refusal.lastOffset : undefined;
        return [
          { loss, replica, offset: position.offset, lastSyncedAt: linkedAt, hadLoadedKeys, lostBytes: bytes },
        ];
      },
    ),
  );
}
