/** Ends the lockout of a restore (topologies/backup/lockout/lockout.ts), whichever process began it. */

import { posix } from 'node:path';
import { readFile } from '../../../core/docker/files/files';
import {
  type LockedNode,
  type LockoutRecord,
  narrowLockout,
  readLockouts,
} from '../../../core/docker/records/restore-records';
import { parseUsers } from '../../../core/model/config/server-settings';
import { errorMessage, Failure } from '../../../core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { containerOf } from '../../../core/model/topology';
import type { EngineAccess, NodeControl } from '../../../core/monitor/roles';
import type { Command } from '../../../core/redis/reply';
import { timeLimits } from '../../../core/time-limits';
import { infoOf, listOf, runIn, type Server, settingOf } from '../../compare-data/keyspace';
import { isForeseen, ownConnection } from '../../nodes/node-handle';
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
 * Ends the lockouts of restores that are no longer running. That takes no lock, which would have to lapse first: a restore
 * that only stood still loses its user, and so can change nothing more.
 * @returns what the user should know, in whole sentences
 * @throws Failure if the engine does not respond
 */
export async function endLeftLockouts(monitor: NodeControl, topologyId: string): Promise<Text[]> {
  const records = await readLockouts(await monitor.connect(), topologyId);
  if (records.length === 0) return [];
  const hasEnded = await monitor.endedWork(topologyId);
  await monitor.relist();
  const topology = monitor.store.get(topologyId);
  const notes: Text[] = [];
  for (const record of records) {
    if (!topology || (record.creator !== undefined && !hasEnded(record.creator))) continue;
    const { wasLocked, problems } = await admitClients(monitor, topology, record);
    notes.push(...problems);
    await monitor.relist();
    if (!wasLocked || problems.length > 0) continue;
    notes.push(
      monitor.store.get(topologyId)?.unfinishedRestore
        ? text(
            'An interrupted restore or import had locked clients out of {0}. They can read and write again, but the data may be incomplete.',
            topology.name,
          )
        : text(
            'An interrupted restore or import had locked clients out of {0}. They can read and write again.',
            topology.name,
          ),
    );
  }
  return notes;
}

/**
 * Gives the users their rules back. Nodes that are down or fail stay in the record, for a later operation.
 * @returns whether any node was still locked, and a sentence for each that failed
 * @throws Failure if the engine does not respond
 */
export async function admitClients(
  monitor: NodeControl,
  topology: TopologySnapshot,
  record: LockoutRecord,
): Promise<{ wasLocked: boolean; problems: Text[] }> {
  const problems: Text[] = [];
  const remaining: LockedNode[] = [];
  const admit = async (locked: LockedNode): Promise<boolean> => {
    const node = topology.nodes.find(({ id }) => id === locked.id);
    if (!node) return false;
    const report = (why: string | Text): void =>
      void problems.push(
        text(
          'After a restore or import, {0} may still refuse reads and writes ({1}). The next operation on the topology tries again to allow them.',
          node.name,
          why,
        ),
      );
    try {
      if (node.container?.state === 'running')
        return await admitTo(monitor, node, record.lockout.loader, locked.compression);
      // Only once: the record has no creator after the first attempt.
      if (node.container?.state === 'paused' && record.creator !== undefined) report(text('paused'));
    } catch (error) {
      if (!isForeseen(error)) throw error;
      report(errorMessage(error));
    }
    remaining.push(locked);
    return false;
  };
  const wasLocked = (await Promise.all(record.lockout.nodes.map(admit))).includes(true);
  await narrowLockout(await monitor.connect(), topology, record, remaining);
  return { wasLocked, problems };
}

/** @returns whether the node was still locked */
async function admitTo(
  monitor: NodeControl,
  node: NodeSnapshot,
  loader: string,
  compression: string | undefined,
): Promise<boolean> {
  using connection = ownConnection(monitor, node);
  const server = { name: node.name, connection };
  const [restore, remove] = admissionCommands(await usersOf(server), loader);
  const isLocked = remove.length > 0;
  const compress = isLocked && compression ? [['CONFIG', 'SET', 'rdbcompression', compression]] : [];
  await runBatches(server, [[...restore, ...compress], remove]);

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
  (await readLockouts(await monitor.connect(), topologyId)).some(({ creator }) => creator !== undefined);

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
