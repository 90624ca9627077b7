import { eachSlot } from '../../core/model/slot-ranges';
import type { SlotMove } from '../../core/model/slots/migration-progress';
import { text } from '../../core/model/text';
import type { NodeConnection } from '../../core/redis/connection';
import {
  countSlotKeysByDatabase,
  type SlotKeyCountsByDatabase,
  sumSlotKeysOverDatabases,
} from '../../core/redis/queries/query-evidence';
import { timeLimits } from '../../core/time-limits';
import { retryableFailure } from '../nodes/server-errors';
import type { MigrationNode } from './migration-node';
import type { SlotWithKeyCount } from './plans/migration-method';
import { withUnresponsiveNode } from './unresponsive-node';

/** Number of keys that a node has in each slot, whether it owns the slot or not. @throws Failure naming the node */
export const countNodeKeysInSlots = async (
  node: Pick<MigrationNode, 'name' | 'controlConnection'>,
  slots: readonly number[],
): Promise<number[]> => sumSlotKeysOverDatabases(await countNodeSlotKeysByDatabase(node, slots));

/** Like {@link countNodeKeysInSlots}, for each database that has keys. @throws Failure naming the node */
export async function countNodeSlotKeysByDatabase(
  node: Pick<MigrationNode, 'name' | 'controlConnection'>,
  slots: readonly number[],
): Promise<SlotKeyCountsByDatabase> {
  return countSlotKeysByDatabase(node.controlConnection, slots, timeLimits.slowReply).catch(
    (error: unknown) => {
      throw withUnresponsiveNode(retryableFailure(text('{0} did not return key counts', node.name), error));
    },
  );
}

/** A move with the number of keys its owner counts in each slot. */
export interface SlotMoveWithKeyCounts {
  readonly from: string;
  readonly to: string;
  readonly slots: readonly SlotWithKeyCount[];
}

/** Asks the owners for their key counts. @throws Failure naming the node that did not respond */
export function countKeysOfMoves(
  moves: readonly SlotMove[],
  getOwner: (
    nodeId: string,
  ) => Promise<{ readonly name: string; readonly controlConnection: NodeConnection }>,
): Promise<SlotMoveWithKeyCounts[]> {
  return Promise.all(
    moves.map(async ({ from, to, slots }) => {
      const slotNumbers = [...eachSlot(slots)];
      const counts = await countNodeKeysInSlots(await getOwner(from), slotNumbers);
      return { from, to, slots: slotNumbers.map((slot, i) => ({ slot, keyCount: counts[i] ?? 0 })) };
    }),
  );
}

export const totalKeysOf = (moves: readonly SlotMoveWithKeyCounts[]): number =>
  moves.reduce((sum, { slots }) => sum + slots.reduce((n, { keyCount: keys }) => n + keys, 0), 0);
