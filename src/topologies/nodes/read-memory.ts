import { type Memory, memoryOf } from '../../core/model/memory-limits';
import { parseInfo } from '../../core/model/parse/info';
import type { NodeConnection } from '../../core/redis/connection';
import { timeLimits } from '../../core/time-limits';
import { rest } from '../../core/wait';

/** @throws NoRoute, NoReply, ServerError */
export async function readMemory(connection: NodeConnection): Promise<Memory> {
  return memoryOf(parseInfo(String(await connection.run(['INFO'], timeLimits.slowReply))));
}

/** A cache that clients keep filling never stops evicting. In ms. */
const EVICTING_MS = 5000;

/**
 * Reads a server's memory once it has evicted what it has to, which it does in short bursts (evict.c,
 * performEvictions).
 * @throws NoRoute, NoReply, ServerError
 */
export async function memoryAfterEviction(connection: NodeConnection): Promise<Memory> {
  const end = performance.now() + EVICTING_MS;
  let memory = await readMemory(connection);
  while (memory.limit > 0 && memory.used > memory.limit && performance.now() < end) {
    const { evictedKeys } = memory;
    await rest(50);
    memory = await readMemory(connection);
    if (memory.evictedKeys === evictedKeys) break;
  }
  return memory;
}
