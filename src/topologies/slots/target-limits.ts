import { Failure } from '../../core/model/failure';
import { formatBytes } from '../../core/model/format';
import { flatReplyToMap, parseModuleNames } from '../../core/model/parse/sentinel';
import { formatSlots, toSlotRanges } from '../../core/model/slot-ranges';
import { text } from '../../core/model/text';
import { type BytesReply, ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { readServerMemory } from '../nodes/read-memory';
import { formatKeyForMessage } from './migrate-keys';
import type { MigrationNode } from './migration-node';
import type { SlotWithKeyCount } from './plans/migration-method';

/** Limits that a target reports, beyond which it rejects keys. */
export interface MigrationTargetLimits {
  /** Largest serialized value in bytes (proto-max-bulk-len). */
  readonly maxValueBytes: number;
  /** Memory limit in bytes; infinite if there is none, or if the user has accepted that keys are evicted. */
  readonly maxMemoryBytes: number;
  /** Modules that are loaded on the source but not on the target. */
  readonly missingModules: readonly string[];
}

/** Keys of a slot, as listed for a move. */
export interface SlotKeyListing {
  readonly keys: readonly Buffer[];
  /** Keys that take more memory than the given limit, with their size; not included in `keys`. */
  readonly bigKeys: readonly { readonly key: Buffer; readonly bytes: number }[];
  /** Average memory of `keys` in bytes; 0: unknown. */
  readonly averageBytes: number;
}

export const allKeysIn = ({ keys, bigKeys }: SlotKeyListing): Buffer[] => [
  ...keys,
  ...bigKeys.map(({ key }) => key),
];

/**
 * Reads the limits of a target. A setting it does not report counts as no limit; the target will then reject the key
 * itself.
 */
export async function readTargetLimits(
  source: MigrationNode,
  target: MigrationNode,
  mayEvict: boolean,
): Promise<MigrationTargetLimits> {
  const [[sourceModulesReply], [bulkLimitReply, targetModulesReply], memory] = await Promise.all([
    source.controlConnection.runAllSettled([['MODULE', 'LIST']], timeLimits.slowReply),
    target.controlConnection.runAllSettled(
      [
        ['CONFIG', 'GET', 'proto-max-bulk-len'],
        ['MODULE', 'LIST'],
      ],
      timeLimits.slowReply,
    ),
    readServerMemory(target.controlConnection),
  ]);
  const toLimit = (bytes: string | number | undefined) => Number(bytes) || Number.POSITIVE_INFINITY;
  const targetModules = parseModuleNames(targetModulesReply);
  return {
    maxValueBytes: toLimit(flatReplyToMap(bulkLimitReply)?.get('proto-max-bulk-len')),
    maxMemoryBytes: toLimit(
      mayEvict && memory.evictionPolicy !== 'noeviction' ? undefined : memory.maxmemoryBytes,
    ),
    missingModules: parseModuleNames(sourceModulesReply).filter((name) => !targetModules.includes(name)),
  };
}

/**
 * The name of a module's type has exactly this many characters (RedisModule_CreateDataType). No built-in type has, and
 * servers keep getting new ones, such as `array` and `bitmap`.
 */
const MODULE_TYPE_NAME_LENGTH = 9;

/**
 * Checks whether the target would reject any of the keys that are about to move.
 * @param lists the keys of each slot
 * @throws Failure with the key, or the slots there is no room for, and the reason; nothing was changed
 */
export async function assertKeysMovable(
  { source, target }: { readonly source: MigrationNode; readonly target: MigrationNode },
  { maxValueBytes: valueBytes, maxMemoryBytes, missingModules }: MigrationTargetLimits,
  slots: readonly SlotWithKeyCount[],
  lists: readonly SlotKeyListing[],
): Promise<void> {
  const keyRefusedFailure = (key: Buffer, why: string) =>
    new Failure(
      text('Key {0} of {1} cannot be moved to {2}', formatKeyForMessage(key), source.name, target.name),
      {
        why,
        remedies: ['showLog'],
      },
    );
  for (const { key, bytes } of lists.flatMap((list) => list.bigKeys)) {
    // The serialized value may be smaller, because it is compressed.
    const dumpSize = bytes > valueBytes ? await readDumpSize(source, key) : 0;
    if (dumpSize > valueBytes)
      throw keyRefusedFailure(
        key,
        `it takes ${dumpSize} bytes, and proto-max-bulk-len of ${target.name} is ${valueBytes}`,
      );
  }
  if (Number.isFinite(maxMemoryBytes)) {
    const neededBytes = slots.reduce(
      (sum, { keyCount: keys }, i) => sum + estimateSlotBytes(lists[i], keys),
      0,
    );
    // Clients may have filled the target since the migration began.
    const { usedBytes: used } = await readServerMemory(target.controlConnection);
    if (neededBytes > 0 && used + neededBytes > maxMemoryBytes)
      throw new Failure(
        text(
          '{0} does not have enough memory for slots {1}',
          target.name,
          formatSlots(toSlotRanges(slots.map((s) => s.slot))),
        ),
        {
          why: `their keys take ${formatBytes(Math.ceil(neededBytes))}, ${formatBytes(used)} are used, and maxmemory is ${formatBytes(maxMemoryBytes)}`,
          next: text('Raise the memory limit, delete keys, or move fewer slots.'),
          remedies: ['showLog'],
        },
      );
  }
  if (missingModules.length === 0) return;
  const keys = lists.flatMap(allKeysIn);
  const types = await source.controlConnection.runAllSettledAsBytes(
    keys.map((key) => ['TYPE', key]),
    timeLimits.slowReply,
  );
  for (const [i, key] of keys.entries()) {
    const type = String(types[i]);
    if (types[i] instanceof ServerError || type.length === MODULE_TYPE_NAME_LENGTH)
      throw keyRefusedFailure(
        key,
        `its type is ${type}, and ${target.name} lacks modules: ${missingModules.join(', ')}`,
      );
  }
}

/** Estimates the memory of all keys of a slot from those listed, in bytes. */
function estimateSlotBytes(list: SlotKeyListing | undefined, keyCount: number): number {
  if (!list) return 0;
  const bigBytes = list.bigKeys.reduce((sum, { bytes }) => sum + bytes, 0);
  return bigBytes + list.averageBytes * Math.max(0, keyCount - list.bigKeys.length);
}

async function readDumpSize(source: MigrationNode, key: Buffer): Promise<number> {
  const [length]: (BytesReply | ServerError | undefined)[] =
    await source.controlConnection.runAllSettledAsBytes(
      [['EVAL', "return #redis.call('DUMP', ARGV[1])", '0', key]],
      timeLimits.slowReply,
    );
  return Number(length) || 0;
}
