/** Ends the lockout of a restore (topologies/backup/lockout/lockout.ts), whichever process began it. */

import { posix } from 'node:path';
import { readFile } from '../../../core/docker/files/files';
import { readChangeNotes } from '../../../core/docker/records/change-notes';
import { parseUsers } from '../../../core/model/config/server-settings';
import { Failure } from '../../../core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { containerOf } from '../../../core/model/topology';
import type { EngineAccess } from '../../../core/monitor/roles';
import type { Command } from '../../../core/redis/reply';
import { timeLimits } from '../../../core/time-limits';
import { infoOf, listOf, runIn, type Server, settingOf } from '../../compare-data/keyspace';
import { admissionCommands, type Users } from './lockout';

/** Sends batches one after another. @throws Failure at the first with a rejected command; NoRoute, NoReply */
export async function runBatches(server: Server, batches: readonly (readonly Command[])[]): Promise<void> {
  for (const batch of batches) if (batch.length > 0) await runIn(server, 0, batch, timeLimits.stalledReply);
}

/** @throws Failure, NoRoute, NoReply */
export async function usersOf(server: Server): Promise<Users> {
  const [lines] = await runIn(server, 0, [['ACL', 'LIST']], timeLimits.stalledReply);
  return parseUsers(listOf(lines).map(String));
}

/**
 * Gives the users of a node their rules back.
 * @returns whether it was still locked
 * @throws Failure, NoRoute, NoReply
 */
export async function admitClients(
  monitor: EngineAccess,
  node: NodeSnapshot,
  server: Server,
  loader: string,
): Promise<boolean> {
  const [restore, remove] = admissionCommands(await usersOf(server), loader);
  const isLocked = remove.length > 0;
  await runBatches(server, [restore, remove]);

  // A file into which the lockout was saved, as sentinels do in a failover, is rewritten. The others stay untouched,
  // because saving would also make other settings permanent.
  const engine = await monitor.connect();
  const [info, aclFile, folder = '/'] = await Promise.all([
    infoOf(server, 'server'),
    settingOf(server, 'aclfile'),
    settingOf(server, 'dir'),
  ]);
  const file = aclFile || info.get('config_file');
  const content = file
    ? await readFile(engine, containerOf(node).id, posix.resolve(folder, file))
    : undefined;
  if (content?.includes(loader))
    await runBatches(server, [[aclFile ? ['ACL', 'SAVE'] : ['CONFIG', 'REWRITE']]]);
  return isLocked;
}

/** Whether a restore that has not given up keeps clients from a topology's data. @throws Failure */
export const isRestoring = async (monitor: EngineAccess, topologyId: string): Promise<boolean> =>
  (await readChangeNotes(await monitor.connect())).some(
    ({ topology, creator, changes }) =>
      topology === topologyId && creator !== undefined && changes.some(({ kind }) => kind === 'lockout'),
  );

export const lockedOut = (topology: string): Text =>
  text('Clients cannot use {0} during a restore', topology);

/** A restore may take far longer than anybody waits for a topology to be ready. @throws Failure */
export async function refuseWhileRestoring(
  monitor: EngineAccess,
  { id, name }: TopologySnapshot,
): Promise<void> {
  if (await isRestoring(monitor, id))
    throw new Failure(lockedOut(name), { next: text('Try again when the restore has finished.') });
}
