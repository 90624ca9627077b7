import { parseInfo } from '../../core/model/parse/info';
import type { NodeConnection } from '../../core/redis/connection';
import { timeLimits } from '../../core/time-limits';
import { cancelableDelay } from '../../core/wait';
import { parseServerMemory, type ServerMemory } from './memory-limits';

/** @throws NoRouteError, NoReplyError, ServerError */
export async function readServerMemory(connection: NodeConnection): Promise<ServerMemory> {
  return parseServerMemory(parseInfo(String(await connection.run(['INFO'], timeLimits.slowReply))));
}

/** A cache that clients keep filling never stops evicting. */
const EVICTION_TIMEOUT_MS = 5000;

/**
 * Reads a server's memory once it has evicted what it has to, which it does in short bursts (evict.c,
 * performEvictions).
 * @throws NoRouteError, NoReplyError, ServerError
 */
export async function readMemoryAfterEviction(connection: NodeConnection): Promise<ServerMemory> {
  const deadline = performance.now() + EVICTION_TIMEOUT_MS;
  let memory = await readServerMemory(connection);
  while (
    memory.maxmemoryBytes > 0 &&
    memory.usedBytes > memory.maxmemoryBytes &&
    performance.now() < deadline
  ) {
    const { evictedKeys } = memory;
    await cancelableDelay(50);
    memory = await readServerMemory(connection);
    if (memory.evictedKeys === evictedKeys) break;
  }
  return memory;
}
