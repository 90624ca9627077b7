import { text } from '../../core/model/text';
import { type BytesReply, ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { listOf } from '../compare-data/keyspace';
import { retryable } from '../nodes/node-handle';
import type { MigrationNode } from './migration-node';
import type { Listed } from './target-limits';

/**
 * Lists keys of a slot with their sizes in one command: asking for each size separately would cost more than moving the
 * keys. MEMORY USAGE takes 0.1 to 0.4 µs in the server (measured). Returns the keys, the positions and sizes of big
 * ones, and the total size of the others.
 *
 * It also shortens an expiry that is over 290 million years ahead. MIGRATE sends the time that is left, which overflows
 * when the target adds its own clock: the target then reports success and drops the key (redis/redis#15756).
 */
const SCRIPT = `local keys = redis.call('CLUSTER', 'GETKEYSINSLOT', ARGV[1], ARGV[2])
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
 * Lists up to `most` keys of each slot.
 * @param bigBytes keys that take more memory than this count as big
 * @param mayExpire false saves time if the node has no keys with an expiry
 * @throws Failure naming the node
 */
export async function listKeys(
  source: MigrationNode,
  slots: readonly number[],
  most: number,
  bigBytes: number,
  mayExpire = true,
): Promise<Listed[]> {
  try {
    const replies = await source.control.batchBytes(
      slots.map((slot) => [
        'EVAL',
        SCRIPT,
        '0',
        String(slot),
        String(most),
        String(bigBytes),
        mayExpire ? '1' : '0',
      ]),
      timeLimits.slowReply,
    );
    return await Promise.all(
      // If ACL rules forbid scripts, the keys are listed without sizes.
      replies.map((reply, i) =>
        reply instanceof ServerError ? plain(source, slots[i] ?? 0, most) : read(reply),
      ),
    );
  } catch (error) {
    throw retryable(text('{0} did not return the keys of its slots', source.name), error);
  }
}

async function plain(source: MigrationNode, slot: number, most: number): Promise<Listed> {
  const [keys] = await source.control.batchBytes(
    [['CLUSTER', 'GETKEYSINSLOT', String(slot), String(most)]],
    timeLimits.slowReply,
  );
  if (keys instanceof ServerError) throw keys;
  return { keys: listOf(keys).filter(Buffer.isBuffer), big: [], averageBytes: 0 };
}

function read(reply: BytesReply): Listed {
  const [found, places, rest] = listOf(reply);
  const all = listOf(found).filter(Buffer.isBuffer);
  const pairs = listOf(places).map(Number);
  const bytes = new Map<number, number>();
  for (let i = 0; i < pairs.length; i += 2) bytes.set((pairs[i] ?? 0) - 1, pairs[i + 1] ?? 0);
  const keys = all.filter((_, i) => !bytes.has(i));
  return {
    keys,
    big: [...bytes].flatMap(([i, size]) => (all[i] ? [{ key: all[i], bytes: size }] : [])),
    averageBytes: keys.length > 0 ? Number(rest ?? 0) / keys.length : 0,
  };
}
