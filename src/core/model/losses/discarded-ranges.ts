/** Finds the parts of replication streams that nodes have discarded, from their replies, their logs and the backups. */

import type { Backup } from '../backup';
import { endOf, type Position } from '../copies/copy';
import type { TopologySnapshot } from '../snapshot';
import { dataNodes, mastersOf, nodeAt, observedRole } from '../topology';
import { type FailedResync, knownForks, type Promotion, type ReplicationLogs } from './replication-log';
import { type Fork, lastSharedOffset, positionOf } from './stream-forks';

/** A part of a master's stream that the master which replaced it does not have. Nodes are given by id. */
export interface DiscardedRange {
  /** The master that wrote it. */
  readonly node: string;
  readonly heir: string;
  /** The offset of the last byte before it. */
  readonly after: number;
  readonly end: Position;
  /** False if only a replica discarded it, after the master had gone. */
  readonly wasMaster: boolean;
  /** When it was discarded, by the server's clock. Undefined if no log tells. */
  readonly at: number | undefined;
  /** The promotion at which the streams parted, if a log has it. */
  readonly promotion: Partial<Promotion> | undefined;
  readonly backup: Backup | undefined;
}

/** Both ends of a link that still works notice its end within this time. */
const SAME_MOMENT_MS = 1000;

/** Whether the heir heard from the master until their link ended. Otherwise, the range may have begun long before that. */
export const wasLinkAlive = ({ node, promotion }: DiscardedRange, logs: ReplicationLogs): boolean =>
  logs
    .get(node)
    ?.replicaLostTimes.some(
      (at) => Math.abs(at - (promotion?.linkLostAt ?? Number.NaN)) <= SAME_MOMENT_MS,
    ) === true;

interface Parting {
  readonly heir: string;
  readonly after: number;
}

interface History {
  readonly topology: TopologySnapshot;
  readonly logs: ReplicationLogs;
  readonly forks: readonly (Fork & Partial<Promotion>)[];
}

/** At most one for each stream. @param backups newest first */
export function findDiscardedRanges(
  topology: TopologySnapshot,
  logs: ReplicationLogs,
  backups: readonly Backup[],
): DiscardedRange[] {
  const history = { topology, logs, forks: knownForks(topology, logs) };
  const own = backups.filter((backup) => backup.topology.id === topology.id);
  const ranges = [
    ...[...logs].flatMap(([node, { failedResyncs }]) =>
      failedResyncs.flatMap((one) => rangeInLog(history, node, one) ?? []),
    ),
    ...own.flatMap((backup) => rangeInBackup(history, backup) ?? []),
  ].filter(({ after, end }) => after < end.offset && (closestMaster(history, end)?.after ?? 0) < end.offset);
  return [...Map.groupBy(ranges, ({ end }) => end.replicationId).values()].map(uniteRanges);
}

/** The master's own account comes before those of its replicas, which may have received less. */
function uniteRanges(ranges: readonly DiscardedRange[]): DiscardedRange {
  const best = ranges.reduce((a, b) =>
    (Number(b.wasMaster) - Number(a.wasMaster) || b.end.offset - a.end.offset) > 0 ? b : a,
  );
  return { ...best, backup: ranges.find(({ backup }) => backup)?.backup };
}

function rangeInLog(history: History, node: string, resync: FailedResync): DiscardedRange | undefined {
  const { position: end, wasMaster, at } = resync;
  const parting = partingOf(history, end);
  if (!parting) return undefined;
  const promotion = promotionAt(history, end, parting);
  // Without a promotion, the master has restarted, and an append-only file may have had more than its offset tells.
  const author = wasMaster ? node : promotion?.master && nodeAt(history.topology, ...promotion.master)?.id;
  if (author === undefined || author === parting.heir) return undefined;
  return { node: author, ...parting, end, wasMaster, at, promotion, backup: undefined };
}

/** A paused master was backed up with its position, and has become a replica since. */
function rangeInBackup(history: History, backup: Backup): DiscardedRange | undefined {
  const end = backup.ownWrites?.end;
  const node = dataNodes(history.topology).find(({ name }) => name === backup.shards[0]?.node);
  const parting = end && node && observedRole(node) === 'replica' ? partingOf(history, end) : undefined;
  if (!end || !node || !parting) return undefined;
  const promotion = promotionAt(history, end, parting);
  return { node: node.id, ...parting, end, wasMaster: true, at: undefined, promotion, backup };
}

const promotionAt = (
  { forks }: History,
  end: Position,
  { after }: Parting,
): History['forks'][number] | undefined =>
  forks.find(({ parent }) => parent.offset === after && lastSharedOffset(end, parent, forks) === after);

/** Where the master that refused to continue from a position had left that stream; without such a refusal, today's master. */
function partingOf(history: History, position: Position): Parting | undefined {
  const { logs, forks } = history;
  const partings = [...logs].flatMap(([refuser, { refusals }]) =>
    refusals.flatMap((refusal): Partial<Parting>[] => {
      if (refusal.kind === 'otherId') {
        if (refusal.askedId !== position.replicationId) return [];
        // A replica refuses its own replicas too, so the heir is whoever began the stream.
        const heir = forks.find(({ replicationId }) => replicationId === refusal.ownId)?.node ?? refuser;
        const after = lastSharedOffset(position, endOf(refusal.ownId), forks);
        return [after === undefined ? {} : { heir, after }];
      }
      const { askedOffset, lastOffset } = refusal;
      const isItsFork = ({ node, parent }: Fork): boolean =>
        node === refuser && parent.replicationId === position.replicationId && parent.offset === lastOffset;
      return askedOffset === position.offset && forks.some(isItsFork)
        ? [{ heir: refuser, after: lastOffset }]
        : [];
    }),
  );
  // A refusal by a master of unknown descent proves nothing: it may have restarted with all of the data.
  return partings.length > 0
    ? partings.find((one): one is Parting => one.heir !== undefined)
    : closestMaster(history, position);
}

/** The responding master that has most of what leads up to a position. */
function closestMaster({ topology, forks }: History, position: Position): Parting | undefined {
  return mastersOf(topology)
    .flatMap((master) => {
      // Its reply may be older than the position, so it counts as having all of its own stream.
      const after = lastSharedOffset(position, endOf(positionOf(master)?.replicationId ?? ''), forks);
      return after === undefined ? [] : [{ heir: master.id, after }];
    })
    .sort((a, b) => b.after - a.after)[0];
}
