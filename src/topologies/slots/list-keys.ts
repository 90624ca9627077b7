import { text } from '../../core/model/text';
import { type BytesReply, ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { replyItems } from '../nodes/keyspace';
import { retryableFailure } from '../nodes/server-errors';
import type { MigrationNode } from './migration-node';
import type { SlotKeyListing } from './target-limits';

/**
 * Lists keys of a slot with their sizes in one command: asking for each size separately would cost more than moving the
 * keys. MEMORY USAGE takes 0.1 to 0.4 µs in the server (measured). Returns the keys, the positions and sizes of big
 * ones, and the total size of the others.
 *
 * It also shortens an expiry that is over 290 million years ahead. MIGRATE sends the time that is left, which overflows
 * when the target adds its own clock: the target then reports success and drops the key (redis/redis#15756).
 */
const LIST_KEYS_SCRIPT = `local keys = redis.call('CLUSTER', 'GETKEYSINSLOT', ARGV[1], ARGV[2])
local most, big, rest = tonumber(ARGV[3]), {}, 0
for i = 1, #keys do
  local bytes = tonumber(redis.pcall('MEMORY', 'USAGE', keys[i])) or 0
  if ARGV[4] == '1' and (tonumber(redis.pcall('PTTL', keys[i])) or 0) > 9.2e18 then
    redis.pcall('PEXPIRE', keys[i], '9200000000000000000')
  end
  if bytes > most then big[#big + 1] = i big[#big + 1] = bytes else rest = rest + bytes end
end
return {keys, big, rest}`;

/**
 * Lists up to `maxKeys` keys of each slot.
 * @param bigKeyBytes keys that take more memory than this count as big
 * @param mayExpire false saves time if the node has no keys with an expiry
 * @throws Failure naming the node
 */
export async function listSlotKeys(
  source: MigrationNode,
  slots: readonly number[],
  maxKeys: number,
  bigKeyBytes: number,
  mayExpire = true,
): Promise<SlotKeyListing[]> {
  try {
    const replies = await source.controlConnection.runAllSettledAsBytes(
      slots.map((slot) => [
        'EVAL',
        LIST_KEYS_SCRIPT,
        '0',
        String(slot),
        String(maxKeys),
        String(bigKeyBytes),
        mayExpire ? '1' : '0',
      ]),
      timeLimits.slowReply,
    );
    return await Promise.all(
      // If ACL rules forbid scripts, the keys are listed without sizes.
      replies.map((reply, i) =>
        reply instanceof ServerError ? listWithoutSizes(source, slots[i] ?? 0, maxKeys) : parseListing(reply),
      ),
    );
  } catch (error) {
    throw retryableFailure(text('{0} did not return the keys of its slots', source.name), error);
  }
}

async function listWithoutSizes(
  source: MigrationNode,
  slot: number,
  maxKeys: number,
): Promise<SlotKeyListing> {
  const [keys] = await source.controlConnection.runAllSettledAsBytes(
    [['CLUSTER', 'GETKEYSINSLOT', String(slot), String(maxKeys)]],
    timeLimits.slowReply,
  );
  if (keys instanceof ServerError) throw keys;
  return { keys: replyItems(keys).filter(Buffer.isBuffer), bigKeys: [], averageBytes: 0 };
}

function parseListing(reply: BytesReply): SlotKeyListing {
  const [keysReply, bigReply, smallKeyBytes] = replyItems(reply);
  const allKeys = replyItems(keysReply).filter(Buffer.isBuffer);
  const pairs = replyItems(bigReply).map(Number);
  const bigSizeByIndex = new Map<number, number>();
  for (let i = 0; i < pairs.length; i += 2) bigSizeByIndex.set((pairs[i] ?? 0) - 1, pairs[i + 1] ?? 0);
  const keys = allKeys.filter((_, i) => !bigSizeByIndex.has(i));
  return {
    keys,
    bigKeys: [...bigSizeByIndex].flatMap(([i, size]) =>
      allKeys[i] ? [{ key: allKeys[i], bytes: size }] : [],
    ),
    averageBytes: keys.length > 0 ? Number(smallKeyBytes ?? 0) / keys.length : 0,
  };
}
