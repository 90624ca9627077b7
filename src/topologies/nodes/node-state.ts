import type { Position } from '../../core/model/copies/copy';
import { debugOf } from '../../core/model/failure';
import { type Memory, memoryOf } from '../../core/model/memory-limits';
import type { Hold } from '../../core/model/observed/hold';
import { type Info, parseInfo } from '../../core/model/parse/info';
import { fieldsOf } from '../../core/model/parse/sentinel';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { ServerAccess } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { rest } from '../../core/wait';
import { hasReached } from '../start-stop/master-data';
import { isServerTrouble } from './node-handle';

/** @throws Failure, NoRoute, NoReply, ServerError */
export async function readInfo(
  monitor: ServerAccess,
  { id }: NodeSnapshot,
  section = 'default',
): Promise<Info> {
  return parseInfo(String(await (await monitor.connectionTo(id)).run(['INFO', section])));
}

/** Whether a node proves to have everything up to a position. One that does not respond proves nothing. */
export async function provesToHave(
  monitor: ServerAccess,
  node: NodeSnapshot,
  position: Position,
): Promise<boolean> {
  const silent = debugOf(monitor.log, `${node.name} does not tell its offset`, isServerTrouble);
  const info = await readInfo(monitor, node, 'replication').catch(silent);
  return info !== undefined && hasReached(info, position) === true;
}

/** The value that a server has now for the setting of a hold. @throws NoRoute, NoReply, ServerError */
export async function presentValue(
  connection: NodeConnection,
  { setting, masterName }: Pick<Hold, 'setting' | 'masterName'>,
): Promise<string> {
  const ask = masterName === undefined ? ['CONFIG', 'GET', setting] : ['SENTINEL', 'MASTER', masterName];
  const value = fieldsOf(await connection.run(ask))?.get(setting);
  if (value === undefined) throw new ServerError(`it has no setting ${setting}`);
  return value;
}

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
