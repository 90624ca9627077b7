import type { StreamPosition } from '../../core/model/copies/copy';
import { debugOnError } from '../../core/model/failure';
import { parseServerMemory, type ServerMemory } from '../../core/model/memory-limits';
import type { Hold } from '../../core/model/observed/hold';
import { type Info, parseInfo } from '../../core/model/parse/info';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { ServerAccess } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { cancelableDelay } from '../../core/wait';
import { infoHasReached } from '../start-stop/master-data';
import { isServerRequestError } from './node-handle';

/** @throws Failure, NoRoute, NoReply, ServerError */
export async function readInfo(
  monitor: ServerAccess,
  { id }: NodeSnapshot,
  section = 'default',
): Promise<Info> {
  return parseInfo(String(await (await monitor.connectionTo(id)).run(['INFO', section])));
}

/** Whether a node has everything up to a position. It is false for a node that does not respond. */
export async function hasReachedPosition(
  monitor: ServerAccess,
  node: NodeSnapshot,
  position: StreamPosition,
): Promise<boolean> {
  const logNoReply = debugOnError(monitor.log, `${node.name} does not tell its offset`, isServerRequestError);
  const info = await readInfo(monitor, node, 'replication').catch(logNoReply);
  return info !== undefined && infoHasReached(info, position) === true;
}

/** The value that a server has now for the setting of a hold. @throws NoRoute, NoReply, ServerError */
export async function readHoldSetting(
  connection: NodeConnection,
  { setting, masterName }: Pick<Hold, 'setting' | 'masterName'>,
): Promise<string> {
  const command = masterName === undefined ? ['CONFIG', 'GET', setting] : ['SENTINEL', 'MASTER', masterName];
  const value = flatReplyToMap(await connection.run(command))?.get(setting);
  if (value === undefined) throw new ServerError(`it has no setting ${setting}`);
  return value;
}

/** @throws NoRoute, NoReply, ServerError */
export async function readMemory(connection: NodeConnection): Promise<ServerMemory> {
  return parseServerMemory(parseInfo(String(await connection.run(['INFO'], timeLimits.slowReply))));
}

/** A cache that clients keep filling never stops evicting. */
const EVICTION_TIMEOUT_MS = 5000;

/**
 * Reads a server's memory once it has evicted what it has to, which it does in short bursts (evict.c,
 * performEvictions).
 * @throws NoRoute, NoReply, ServerError
 */
export async function readMemoryAfterEviction(connection: NodeConnection): Promise<ServerMemory> {
  const deadline = performance.now() + EVICTION_TIMEOUT_MS;
  let memory = await readMemory(connection);
  while (memory.limit > 0 && memory.used > memory.limit && performance.now() < deadline) {
    const { evictedKeys } = memory;
    await cancelableDelay(50);
    memory = await readMemory(connection);
    if (memory.evictedKeys === evictedKeys) break;
  }
  return memory;
}
