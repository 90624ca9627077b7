import type { StreamPosition } from '../../core/model/copies/copy';
import { debugOnError } from '../../core/model/failure';
import type { PromotionBlock } from '../../core/model/observed/promotion-block';
import { type InfoFields, parseInfo } from '../../core/model/parse/info';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import { infoShowsPositionReached } from './master-data';
import { isServerRequestError } from './server-errors';

/** @throws Failure, NoRouteError, NoReplyError, ServerError */
export async function readNodeInfo(
  monitor: RedisServerAccess,
  { id }: NodeSnapshot,
  section = 'default',
): Promise<InfoFields> {
  return parseInfo(String(await (await monitor.connectionTo(id)).run(['INFO', section])));
}

/** Whether a node has everything up to a position. It is false for a node that does not respond. */
export async function hasNodeReachedPosition(
  monitor: RedisServerAccess,
  node: NodeSnapshot,
  position: StreamPosition,
): Promise<boolean> {
  const logNoReply = debugOnError(monitor.log, `${node.name} does not tell its offset`, isServerRequestError);
  const info = await readNodeInfo(monitor, node, 'replication').catch(logNoReply);
  return info !== undefined && infoShowsPositionReached(info, position) === true;
}

/** The value that a server has now for the setting of a promotion block. @throws NoRouteError, NoReplyError, ServerError */
export async function readPromotionBlockSetting(
  connection: NodeConnection,
  { setting, masterName }: Pick<PromotionBlock, 'setting' | 'masterName'>,
): Promise<string> {
  const command = masterName === undefined ? ['CONFIG', 'GET', setting] : ['SENTINEL', 'MASTER', masterName];
  const value = flatReplyToMap(await connection.run(command))?.get(setting);
  if (value === undefined) throw new ServerError(`it has no setting ${setting}`);
  return value;
}
