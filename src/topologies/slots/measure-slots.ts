import { throwIfCancelled } from '../../core/model/failure';
import { SLOT_COUNT } from '../../core/model/slot-ranges';
import { keySlotOfBytes } from '../../core/model/slots/key-slot';
import type { NodeConnection } from '../../core/redis/connection';
import { type BytesReply, ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { readServerMemory } from '../nodes/read-memory';
import { type SlotMoveWithKeyCounts, totalKeysOf } from './count-keys';
import type { MigrationNode } from './migration-node';

/** Elements that are measured per collection. Measuring all would block the server for large ones. */
const MEMORY_USAGE_SAMPLES = '100';

/** The memory that a server allocates after its start even without keys, mostly for latency histograms. */
const EMPTY_SERVER_OVERHEAD_BYTES = 2 ** 20;

/** The allocator rounds sizes up by at most this factor. Overhead beyond it is taken to be the same for each key. */
const MAX_ROUNDING_FACTOR = 1.25;

/**
 * The bytes that each slot takes on a node, in all databases. Every key is measured, because a sample misses a single
 * large one. What MEMORY USAGE leaves out, such as expiry tables and search indexes, is shared among the keys. If
 * that command is forbidden, all keys count as equally large.
 * @param onProgress gets the number of keys measured so far
 * @throws NoRouteError, NoReplyError, ServerError, Cancelled
 */
export async function measureSlotBytes(
  { controlConnection }: MigrationNode,
  signal: AbortSignal,
  onProgress: (keys: number) => void,
): Promise<number[]> {
  const bytes = new Array<number>(SLOT_COUNT).fill(0);
  const counts = new Array<number>(SLOT_COUNT).fill(0);
  const keyspace = String(await controlConnection.run(['INFO', 'keyspace'], timeLimits.slowReply));
  let measuredKeyCount = 0;
  for (const [, database = '0'] of keyspace.matchAll(/^db(\d+):/gm)) {
    const send = async (commands: (string | Buffer)[][]): Promise<(BytesReply | ServerError)[]> =>
      (
        await controlConnection.runAllSettledAsBytes(
          [['SELECT', database], ...commands, ['SELECT', '0']],
          timeLimits.slowReply,
        )
      ).slice(1);
    let cursor = '0';
    do {
      throwIfCancelled(signal);
      const [page] = await send([['SCAN', cursor, 'COUNT', '500']]);
      if (page instanceof ServerError) throw page;
      const [nextCursor, keys] = page as [Buffer, Buffer[]];
      // Without ASKING, keys in a slot that the node is importing are redirected.
      const sizes = await send(
        keys.flatMap((key) => [['ASKING'], ['MEMORY', 'USAGE', key, 'SAMPLES', MEMORY_USAGE_SAMPLES]]),
      );
      for (const [i, key] of keys.entries()) {
        const slot = keySlotOfBytes(key);
        const size = sizes[2 * i + 1];
        counts[slot] = (counts[slot] ?? 0) + 1;
        bytes[slot] = (bytes[slot] ?? 0) + (typeof size === 'number' ? size : 1);
      }
      measuredKeyCount += keys.length;
      onProgress(measuredKeyCount);
      cursor = String(nextCursor);
    } while (cursor !== '0');
  }
  const total = bytes.reduce((sum, size) => sum + size, 0);
  const { data: dataBytes } = await readServerMemory(controlConnection);
  const actualBytes = Math.max(total, dataBytes - EMPTY_SERVER_OVERHEAD_BYTES);
  const factor = Math.min(MAX_ROUNDING_FACTOR, actualBytes / Math.max(1, total));
  const overheadPerKey = (actualBytes - total * factor) / Math.max(1, measuredKeyCount);
  return bytes.map((size, slot) => size * factor + overheadPerKey * (counts[slot] ?? 0));
}

/** An estimate is made while the user fills in a form, so it measures about this many keys at most. */
const MAX_SAMPLED_KEYS = 1000;

/**
 * The bytes that the keys of some slots take: measured if they are few, and otherwise estimated from a sample.
 * @param totalKeys how many keys the node has
 * @throws NoRouteError, NoReplyError, ServerError
 */
export async function estimateMoveBytes(
  control: NodeConnection,
  move: SlotMoveWithKeyCounts,
  totalKeys: number,
): Promise<number> {
  const keyCount = totalKeysOf([move]);
  if (keyCount === 0) return 0;
  const slotsWithKeys = move.slots.filter(({ keyCount: keys }) => keys > 0);
  const sampledSlots = slotsWithKeys.filter(
    (_, i) => i % Math.ceil(slotsWithKeys.length / MAX_SAMPLED_KEYS) === 0,
  );
  const lists = await control.runAllSettledAsBytes(
    sampledSlots.map(({ slot, keyCount: keys }) => [
      'CLUSTER',
      'GETKEYSINSLOT',
      `${slot}`,
      `${Math.ceil((keys * MAX_SAMPLED_KEYS) / keyCount)}`,
    ]),
    timeLimits.slowReply,
  );
  const keys = lists.flat().filter((key) => Buffer.isBuffer(key));
  const replies = await control.runAllSettledAsBytes(
    keys.map((key) => ['MEMORY', 'USAGE', key]),
    timeLimits.slowReply,
  );
  const sizes = replies.filter((size) => typeof size === 'number');
  const measuredBytes = sizes.reduce((sum, size) => sum + size, 0);
  if (sizes.length >= keyCount) return measuredBytes;
  // A sample misses single large keys, and is empty if the command is forbidden.
  const { data: dataBytes } = await readServerMemory(control);
  const share = keyCount / Math.max(keyCount, totalKeys);
  return sizes.length === 0
    ? dataBytes * share
    : Math.max((measuredBytes / sizes.length) * keyCount, (dataBytes - EMPTY_SERVER_OVERHEAD_BYTES) * share);
}
