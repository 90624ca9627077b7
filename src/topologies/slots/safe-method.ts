import type { MoveMethod } from '../../core/model/slots/migration-progress';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { ServerAccess } from '../../core/monitor/roles';
import { timeLimits } from '../../core/time-limits';
import { indexesOf } from '../compare-data/beside-keys';
import { writeRefusal } from './accepts-writes';
import { type CountedMove, checkOnNodes, type MigrationNodes, serverOf } from './migration-node';
import { type ChosenMethod, chooseMethod, dropsRejectedKeys } from './plans/migration-method';

/**
 * The method for a move. A target with min-replicas-to-write rejects writes as soon as a replica fails, so it gets its
 * keys one by one if an atomic migration would drop them then. The exception is a move that only works atomically.
 * @param wanted by default, atomic if all nodes involved support it
 * @returns `isForced` if it is not the method that was wanted or that the versions suggest
 * @throws Failure
 */
export async function safeMethod(
  monitor: ServerAccess,
  topology: TopologySnapshot,
  moves: readonly CountedMove[],
  wanted?: MoveMethod,
): Promise<ChosenMethod & { readonly isForced?: true }> {
  const supported = chooseMethod(topology, moves);
  const chosen = { ...supported, method: wanted ?? supported.method };
  if (chosen.method === 'keyByKey') return chosen;
  return checkOnNodes(monitor, topology, async (nodes) => {
    for (const { id, name, answer } of topology.nodes) {
      if (answer.kind !== 'data' || !dropsRejectedKeys(answer.server)) continue;
      if (!moves.some(({ to }) => to === id)) continue;
      const info = await (await monitor.connectionTo(id)).run(['INFO', 'replication'], timeLimits.slowReply);
      if (!/^min_slaves_good_slaves:/m.test(String(info))) continue;
      if (await needsAtomic(nodes, moves)) return chosen;
      const why = text(
        '{0} has min-replicas-to-write, with which an atomic migration can lose keys before Redis 8.12, so slots move key by key',
        name,
      );
      return { method: 'keyByKey', why, isForced: true };
    }
    return chosen;
  });
}

/** Whether a source cannot send keys one by one, or has search indexes that would stay behind. */
async function needsAtomic(nodes: MigrationNodes, moves: readonly CountedMove[]): Promise<boolean> {
  const indexesOn = (id: string) => indexesOf(serverOf(nodes.of(id)));
  for (const { from, to } of moves) {
    if (await writeRefusal(nodes.of(from), 'source')) return true;
    const needed = await indexesOn(from);
    const present = await indexesOn(to);
    if (needed.some((index) => !present.includes(index))) return true;
  }
  return false;
}
