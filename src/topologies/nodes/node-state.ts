import type { Position } from '../../core/model/copies/copy';
import { errorMessage } from '../../core/model/failure';
import type { Hold } from '../../core/model/observed/hold';
import { type Info, parseInfo } from '../../core/model/parse/info';
import { fieldsOf } from '../../core/model/parse/sentinel';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { ServerAccess } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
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
  try {
    return hasReached(await readInfo(monitor, node, 'replication'), position) === true;
  } catch (error) {
    if (!isServerTrouble(error)) throw error;
    monitor.log.debug(`${node.name} does not tell its offset: ${errorMessage(error)}`);
    return false;
  }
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
