import { eachSlot } from '../../core/model/slot-ranges';
import type { Move } from '../../core/model/slots/migration-progress';
import { text } from '../../core/model/text';
import type { NodeConnection } from '../../core/redis/connection';
import { countSlotKeys, type DatabaseCounts, sumOf } from '../../core/redis/queries/query-evidence';
import { timeLimits } from '../../core/time-limits';
import { retryable } from '../nodes/node-handle';
import type { MigrationNode } from './migration-node';
import type { CountedSlot } from './plans/migration-method';

/** Number of keys that a node has in each slot, whether it owns the slot or not. @throws Failure naming the node */
export const countKeys = async (
  node: Pick<MigrationNode, 'name' | 'control'>,
  slots: readonly number[],
): Promise<number[]> => sumOf(await countByDatabase(node, slots));

/** Like {@link countKeys}, for each database that has keys. @throws Failure naming the node */
export async function countByDatabase(
  site: Pick<MigrationNode, 'name' | 'control'>,
  slots: readonly number[],
): Promise<DatabaseCounts> {
  return countSlotKeys(site.control, slots, timeLimits.slowReply).catch((error: unknown) => {
    throw retryable(text('{0} did not return key counts', site.name), error);
  });
}

/** A move with the number of keys its owner counts in each slot. */
export interface CountedMove {
  readonly from: string;
  readonly to: string;
  readonly slots: readonly CountedSlot[];
}

/** Asks the owners for their key counts. @throws Failure naming the node that did not respond */
export function countMoves(
  moves: readonly Move[],
  owner: (nodeId: string) => Promise<{ readonly name: string; readonly control: NodeConnection }>,
): Promise<CountedMove[]> {
  return Promise.all(
    moves.map(async ({ from, to, slots }) => {
      const all = [...eachSlot(slots)];
      const counts = await countKeys(await owner(from), all);
      return { from, to, slots: all.map((slot, i) => ({ slot, keys: counts[i] ?? 0 })) };
    }),
  );
}

export const keysIn = (moves: readonly CountedMove[]): number =>
  moves.reduce((sum, { slots }) => sum + slots.reduce((n, { keys }) => n + keys, 0), 0);
