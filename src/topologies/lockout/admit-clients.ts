/** Ends the lockout of a restore (topologies/lockout/lockout.ts), whichever process began it. */

import { posix } from 'node:path';
import { readContainerFile } from '../../core/docker/files/files';
import { readChangeNotes } from '../../core/docker/records/change-notes';
import { parseAclList } from '../../core/model/config/server-settings';
import { Failure } from '../../core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import type { EngineAccess } from '../../core/monitor/monitor-interfaces';
import type { RedisCommand } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import {
  type ConnectedServer,
  queryConfigValue,
  queryInfo,
  replyItems,
  runInDatabase,
} from '../nodes/keyspace';
import { type AclUsers, endLockoutCommands } from './lockout';

/** Sends batches one after another. @throws Failure at the first with a rejected command; NoRouteError, NoReplyError */
export async function runCommandBatches(
  server: ConnectedServer,
  batches: readonly (readonly RedisCommand[])[],
): Promise<void> {
  for (const batch of batches)
    if (batch.length > 0) await runInDatabase(server, 0, batch, timeLimits.stalledReply);
}

/** @throws Failure, NoRouteError, NoReplyError */
export async function readAclUsers(server: ConnectedServer): Promise<AclUsers> {
  const [lines] = await runInDatabase(server, 0, [['ACL', 'LIST']], timeLimits.stalledReply);
  return parseAclList(replyItems(lines).map(String));
}

/**
 * Gives the users of a node their rules back.
 * @returns whether it was still locked
 * @throws Failure, NoRouteError, NoReplyError
 */
export async function endClientLockout(
  monitor: EngineAccess,
  node: NodeSnapshot,
  server: ConnectedServer,
  loaderUserName: string,
): Promise<boolean> {
  const [restoreCommands, removeCommands] = endLockoutCommands(await readAclUsers(server), loaderUserName);
  const wasLockedOut = removeCommands.length > 0;
  await runCommandBatches(server, [restoreCommands, removeCommands]);

  // A file into which the lockout was saved, as sentinels do in a failover, is rewritten. The others stay untouched,
  // because saving would also make other settings permanent.
  const engine = await monitor.connect();
  const [info, aclFile, folder = '/'] = await Promise.all([
    queryInfo(server, 'server'),
    queryConfigValue(server, 'aclfile'),
    queryConfigValue(server, 'dir'),
  ]);
  const file = aclFile || info.get('config_file');
  const content = file
    ? await readContainerFile(engine, requireContainer(node).id, posix.resolve(folder, file))
    : undefined;
  if (content?.includes(loaderUserName))
    await runCommandBatches(server, [[aclFile ? ['ACL', 'SAVE'] : ['CONFIG', 'REWRITE']]]);
  return wasLockedOut;
}

/** Whether a restore that has not given up keeps clients from a topology's data. @throws Failure */
export const isRestoring = async (monitor: EngineAccess, topologyId: string): Promise<boolean> =>
  (await readChangeNotes(await monitor.connect())).some(
    ({ topology, creator, changes }) =>
      topology === topologyId && creator !== undefined && changes.some(({ kind }) => kind === 'lockout'),
  );

export const restoreLockoutMessage = (topology: string): Text =>
  text('Clients cannot use {0} during a restore', topology);

/** A restore may take far longer than anybody waits for a topology to be ready. @throws Failure */
export async function refuseWhileRestoring(
  monitor: EngineAccess,
  { id, name }: TopologySnapshot,
): Promise<void> {
  if (await isRestoring(monitor, id))
    throw new Failure(restoreLockoutMessage(name), {
      next: text('Try again when the restore has finished.'),
    });
}
