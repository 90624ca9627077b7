/** Makes a node that comes back a replica of the present master. As a second master, it would accept writes and discard them. */

import { dataFingerprint, hasRunNoWrite, isUnchangedSinceStart } from '../../core/model/copies/running-copy';
import { isPausedOrCutOff } from '../../core/model/node-presence';
import { type Info, parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { masterOf, rootMaster } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { backUpNode } from '../backup/create-backup';
import { FOLLOW_NOBODY_COMMAND, nodeRef, replicaOfCommand } from '../failover/failover-plan';
import { rejoinAsReplicas } from '../failover/rejoin-as-replica';
import { StepLog } from '../failover/switch-roles';
import { hasBeenMaster, inspectNode, withInfoReply } from '../newest-copy/read-member';
import { DROP_CLIENTS_COMMAND, REWRITE_COMMAND } from '../nodes/commands';
import { readInfo } from '../nodes/node-state';
import { pauseCommands, UNPAUSE_COMMAND } from '../nodes/pause-commands';
import { wrapServerError } from '../nodes/server-errors';
import { readSettings } from '../nodes/server-settings';
import type { Task } from '../nodes/task';
import { WriteBlocks } from '../write-pause/write-blocks';
import { masterRefForSentinels } from './roles-at-start';

/**
 * An action to run on a node as soon as it responds. It is repeated while the node loads its data, and may return a
 * warning.
 */
export type AfterStartAction = readonly [nodeId: string, act: () => Promise<Text | undefined>];

export const roleNotSetMessage = (name: string): Text =>
  text('{0} was started, but its role could not be set', name);

interface FollowTask extends Task {
  readonly node: NodeSnapshot;
  /** For a node that is paused or cut off: the INFO reply by which its data was judged. */
  readonly judged?: Info | undefined;
  /** Whether the node's data has to be backed up, which is possible only once it runs. */
  readonly needsBackup?: boolean;
}

/** @returns no action if the node's configuration file now names the master @throws Failure */
export async function prepareToFollow(task: FollowTask, master: NodeSnapshot): Promise<AfterStartAction[]> {
  const { monitor, topology, operation, node, judged, needsBackup = false } = task;
  // The files of discovered topologies are the user's.
  const savesRole = topology.origin === 'created';
  if (savesRole && !isPausedOrCutOff(node)) {
    const steps = new StepLog(operation, monitor.log);
    const { unreconfigured } = await rejoinAsReplicas(
      monitor,
      topology,
      [nodeRef(node)],
      nodeRef(master),
      steps,
    );
    if (unreconfigured.length === 0) return [];
  }
  const masterRef = masterRefForSentinels(await monitor.query(topology.id), master);
  const demote = async (): Promise<Text | undefined> => {
    const connection = await monitor.connectionTo(node.id);
    // Unlike REPLICAOF, a pause is accepted while the server loads its data, so it then begins before the first write.
    const [, reply] = await connection.batch([...pauseCommands('pause'), ['INFO', 'all']]);
    await connection.run(['PING']);
    const info = parseInfo(String(reply));
    const hasNewWrites = judged
      ? dataFingerprint(info) !== dataFingerprint(judged)
      : !(typeof reply === 'string' && (isUnchangedSinceStart(info) || hasRunNoWrite(info)));
    const isAtRisk = needsBackup || (info.get('role') === 'master' && hasNewWrites);
    await using blocks = new WriteBlocks(task);
    const remark = isAtRisk ? await backUpBeforeFollowing(task, master, blocks) : undefined;
    await copyMasterAuth(monitor, master, node);
    blocks.assertUnbroken();
    await connection.run(replicaOfCommand(masterRef));
    await connection.batch([DROP_CLIENTS_COMMAND, UNPAUSE_COMMAND, ...(savesRole ? [REWRITE_COMMAND] : [])]);
    return remark;
  };
  return [[node.id, demote]];
}

/**
 * For a replica that has just woken up, and may have obeyed an outdated order to become master. It needs no backup: that order
 * also disconnects its clients, and no sentinel sends any to it.
 * @throws Failure
 */
export async function followIfPromoted(
  { monitor, topology, node }: FollowTask,
  master: NodeSnapshot,
): Promise<void> {
  // Discovery takes a master that no sentinel knows for a topology of its own.
  const allNodes = monitor.store.topologies.flatMap(({ nodes }) => nodes);
  const wokenNode =
    allNodes.find((one) => one.container?.id === node.container?.id && one.port === node.port) ?? node;
  if ((await readInfo(monitor, wokenNode, 'replication')).get('role') !== 'master') return;
  const saveCommands = topology.origin === 'created' ? [REWRITE_COMMAND] : [];
  const connection = await monitor.connectionTo(wokenNode.id);
  await connection.runAll([replicaOfCommand(masterRefForSentinels(topology, master)), ...saveCommands]);
  await monitor.queryNodes(monitor.store.findNode(wokenNode.id)?.topology.id ?? topology.id);
  await monitor.relist();
}

/** A pause of writes could expire during the backup, so the node is a replica of nobody meanwhile. */
async function backUpBeforeFollowing(
  task: FollowTask,
  master: NodeSnapshot,
  blocks: WriteBlocks,
): Promise<Text> {
  const { monitor, topology, operation, node } = task;
  const connection = await monitor.connectionTo(node.id);
  await connection.run(FOLLOW_NOBODY_COMMAND);
  await connection.batch([DROP_CLIENTS_COMMAND, UNPAUSE_COMMAND]);
  // With `replica-read-only no`, it would still take writes.
  await blocks.add(node);
  const queriedNode = withInfoReply(node, await readInfo(monitor, node, 'all'));
  const { name } = await backUpNode(monitor, topology, queriedNode, operation, {
    isPaused: blocks.has(node),
  });
  return text(
    '{0} {1}',
    text('{0} may have writes that {1} lacks.', node.name, master.name),
    text('The previous data of {0} is in the backup “{1}”.', node.name, name),
  );
}

/** A node that was set up only as a master has no login for its successor. */
async function copyMasterAuth(
  monitor: NodeControl,
  master: NodeSnapshot,
  replica: NodeSnapshot,
): Promise<void> {
  if (monitor.store.findNode(master.id)?.node.container?.state !== 'running') return;
  const connection = await monitor.connectionTo(replica.id);
  const { config: replicaConfig } = await readSettings(connection);
  const { config: masterConfig } = await readSettings(await monitor.connectionTo(master.id));
  const user = masterConfig?.get('masteruser');
  const password = masterConfig?.get(user ? 'masterauth' : 'requirepass');
  if (replicaConfig?.get('masterauth') !== '' || !password) return;
  if (user) await connection.run(['CONFIG', 'SET', 'masteruser', user]);
  await connection.run(['CONFIG', 'SET', 'masterauth', password]);
}

/** A replica that was absent during a failover still follows the old master, which is a replica itself now. @throws Failure */
export async function leaveOldMaster({ monitor, topology, operation, node }: FollowTask): Promise<void> {
  const directMaster = masterOf(node, topology);
  const master = rootMaster(node, topology);
  if (!directMaster || !master || directMaster === master) return;
  if (!hasBeenMaster(await inspectNode(monitor, { node: directMaster, topology }))) return;
  operation.step(text('{0} follows {1}', node.name, master.name));
  try {
    await copyMasterAuth(monitor, master, node);
    const connection = await monitor.connectionTo(node.id);
    await connection.run(replicaOfCommand(masterRefForSentinels(topology, master)));
    if (topology.origin === 'created') await connection.run(REWRITE_COMMAND);
  } catch (error) {
    throw wrapServerError(roleNotSetMessage(node.name), error);
  }
}
