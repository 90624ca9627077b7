import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { dataNodes, keyCountOf, mastersOf } from '../../core/model/topology';
import type { ReplicatedKeyCount } from '../../core/stored/exercise-progress';
import { type GoalCheck, shortcomingForNodes } from './shortcoming';

/**
 * Stands for however many keys a node has when it is next seen as a master. Unlike a replica's real count, it does not
 * change with each write.
 */
const ALL_KEYS_COUNT = Number.MAX_SAFE_INTEGER;

function updateCopiedKeys(
  { pollResult }: NodeSnapshot,
  previous: ReplicatedKeyCount | undefined,
): ReplicatedKeyCount | undefined {
  if (pollResult.kind !== 'data') return previous;
  const { server, replication } = pollResult;
  if (replication.role === 'replica') return { history: '', count: ALL_KEYS_COUNT };
  const replicationHistoryId = replication.formerHistory?.id ?? previous?.history ?? '';
  // A promotion begins a new history, so one that happened unseen counts too.
  if (replicationHistoryId !== (previous?.history ?? ''))
    return { history: replicationHistoryId, count: server.keyCount };
  // The count also follows deletions, or the next key would not count as new.
  return previous && { history: replicationHistoryId, count: Math.min(previous.count, server.keyCount) };
}

/** Returns the copied keys of each node, brought up to date with the nodes' answers. */
export function replicatedKeyCountsOf(
  snapshot: TopologySnapshot,
): Readonly<Record<string, ReplicatedKeyCount>> {
  const { shape, exercise } = snapshot;
  // Sentinels have promoted a replica, even if it shows no sign of that after a restart.
  const fallback = shape === 'sentinel' ? { history: '', count: ALL_KEYS_COUNT } : undefined;
  return Object.fromEntries(
    dataNodes(snapshot).flatMap((node) => {
      const copiedKeys = updateCopiedKeys(node, exercise?.copiedKeys?.[node.id] ?? fallback);
      return copiedKeys ? [[node.id, copiedKeys]] : [];
    }),
  );
}

/** The masters that have no more keys than they had when they became one. */
export const mastersWithOnlyReplicatedKeys = (snapshot: TopologySnapshot): NodeSnapshot[] =>
  mastersOf(snapshot).filter(
    (master) => keyCountOf(master) <= (replicatedKeyCountsOf(snapshot)[master.id]?.count ?? 0),
  );

export const checkMastersHaveDirectlyWrittenKeys: GoalCheck = (snapshot) =>
  shortcomingForNodes(mastersWithOnlyReplicatedKeys(snapshot), (names) =>
    text(
      '{0} has been a replica, so its keys may be copies. Write one there with a name that you have not used.',
      names,
    ),
  );
