/** Makes a node that comes back a replica of the present master. As a second master, it would accept writes and discard them. */

import { hasRunNoWrite, isUnchanged, versionOf } from '../../core/model/copies/running-copy';
import { isAbsent } from '../../core/model/node-presence';
import { type Info, parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { masterOf, rootMaster } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { backUpNode } from '../backup/create-backup';
import {
  DROP_CLIENTS,
  FOLLOW_NOBODY,
  nodeRef,
  pauseCommands,
  RELEASE,
  REWRITE,
  replicaOfCommand,
} from '../failover/failover-plan';
import { rejoinAsReplicas } from '../failover/rejoin-as-replica';
import { StepLog } from '../failover/switch-roles';
import { explained, type Task } from '../nodes/node-handle';
import { readInfo } from '../nodes/node-state';
import { readSettings } from '../nodes/server-settings';
import { WriteBlocks } from '../nodes/write-blocks';
import { examine, hasBeenMaster, withReply } from './newest-copy/read-member';
import { placeOf } from './roles-at-start';

/** What to send to a node as soon as it responds. It is repeated while the node loads its data, and may return a warning. */
export type AfterStart = readonly [nodeId: string, act: () => Promise<Text | undefined>];

export const roleNotSet = (name: string): Text =>
  text('{0} was started, but its role could not be set', name);

interface Follower extends Task {
  readonly node: NodeSnapshot;
  /** For a node that is paused or cut off: the reply by which its data was judged. */
  readonly judged?: Info | undefined;
  /** Its data has to be backed up, which is possible only once it runs. */
  readonly needsBackup?: boolean;
}

/** @returns nothing if its configuration file now says so @throws Failure */
export async function follow(follower: Follower, master: NodeSnapshot): Promise<AfterStart[]> {
  const { monitor, topology, operation, node, judged, needsBackup = false } = follower;
  // The files of discovered topologies are the user's.
  const savesRole = topology.origin === 'created';
  if (savesRole && !isAbsent(node)) {
    const steps = new StepLog(operation, monitor.log);
    const { untold } = await rejoinAsReplicas(monitor, topology, [nodeRef(node)], nodeRef(master), steps);
    if (untold.length === 0) return [];
  }
  const place = placeOf(await monitor.query(topology.id), master);
  const demote = async (): Promise<Text | undefined> => {
    const connection = await monitor.connectionTo(node.id);
    // Unlike REPLICAOF, a pause is accepted while the server loads its data, so it then begins before the first write.
    const [, reply] = await connection.batch([...pauseCommands('pause'), ['INFO', 'all']]);
    await connection.run(['PING']);
    const info = parseInfo(String(reply));
    const hasNewWrites = judged
      ? versionOf(info) !== versionOf(judged)
      : !(typeof reply === 'string' && (isUnchanged(info) || hasRunNoWrite(info)));
    const isAtRisk = needsBackup || (info.get('role') === 'master' && hasNewWrites);
    await using blocks = new WriteBlocks(follower);
    const said = isAtRisk ? await keepData(follower, master, blocks) : undefined;
    await lendLogin(monitor, master, node);
    blocks.confirm();
    await connection.run(replicaOfCommand(place));
    await connection.batch([DROP_CLIENTS, RELEASE, ...(savesRole ? [REWRITE] : [])]);
    return said;
  };
  return [[node.id, demote]];
}

/**
 * For a replica that has just woken up, and may have obeyed an outdated order to become master. It needs no backup: that order
 * also disconnects its clients, and no sentinel sends any to it.
 * @throws Failure
 */
export async function followIfPromoted(
  { monitor, topology, node }: Follower,
  master: NodeSnapshot,
): Promise<void> {
  // Discovery takes a master that no sentinel knows for a topology of its own.
  const all = monitor.store.topologies.flatMap(({ nodes }) => nodes);
  const woken = all.find((one) => one.container?.id === node.container?.id && one.port === node.port) ?? node;
  if ((await readInfo(monitor, woken, 'replication')).get('role') !== 'master') return;
  const saving = topology.origin === 'created' ? [REWRITE] : [];
  const connection = await monitor.connectionTo(woken.id);
  await connection.runAll([replicaOfCommand(placeOf(topology, master)), ...saving]);
  await monitor.askAll(monitor.store.findNode(woken.id)?.topology.id ?? topology.id);
  await monitor.relist();
}

/** A pause of writes could expire during the backup, so the node is a replica of nobody meanwhile. */
async function keepData(follower: Follower, master: NodeSnapshot, blocks: WriteBlocks): Promise<Text> {
  const { monitor, topology, operation, node } = follower;
  const connection = await monitor.connectionTo(node.id);
  await connection.run(FOLLOW_NOBODY);
  await connection.batch([DROP_CLIENTS, RELEASE]);
  // With `replica-read-only no`, it would still take writes.
  await blocks.add(node);
  const asked = withReply(node, await readInfo(monitor, node, 'all'));
  const { name } = await backUpNode(monitor, topology, asked, operation, { isPaused: blocks.has(node) });
  return text(
    '{0} {1}',
    text('{0} may have writes that {1} lacks.', node.name, master.name),
    text('The previous data of {0} is in the backup “{1}”.', node.name, name),
  );
}

/** A node that was set up only as a master has no login for its successor. */
async function lendLogin(monitor: NodeControl, from: NodeSnapshot, to: NodeSnapshot): Promise<void> {
  if (monitor.store.findNode(from.id)?.node.container?.state !== 'running') return;
  const connection = await monitor.connectionTo(to.id);
  const { config: own } = await readSettings(connection);
  const { config: its } = await readSettings(await monitor.connectionTo(from.id));
  const user = its?.get('masteruser');
  const password = its?.get(user ? 'masterauth' : 'requirepass');
  if (own?.get('masterauth') !== '' || !password) return;
  if (user) await connection.run(['CONFIG', 'SET', 'masteruser', user]);
  await connection.run(['CONFIG', 'SET', 'masterauth', password]);
}

/** A replica that was absent during a failover still follows the old master, which is a replica itself now. @throws Failure */
export async function leaveOldMaster({ monitor, topology, operation, node }: Follower): Promise<void> {
  const source = masterOf(node, topology);
  const master = rootMaster(node, topology);
  if (!source || !master || source === master) return;
  if (!hasBeenMaster(await examine(monitor, { node: source, topology }))) return;
  operation.step(text('{0} follows {1}', node.name, master.name));
  try {
    await lendLogin(monitor, master, node);
    const connection = await monitor.connectionTo(node.id);
    await connection.run(replicaOfCommand(placeOf(topology, master)));
    if (topology.origin === 'created') await connection.run(REWRITE);
  } catch (error) {
    throw explained(roleNotSet(node.name), error);
  }
}
