/** Makes a node that comes back a replica of the present master. As a second master, it would accept writes and discard them. */

import {
  dataFingerprint,
  hasRunNoWrite,
  isDataUnchangedSinceStart,
} from '../../core/model/copies/running-copy';
import { isPausedOrCutOff } from '../../core/model/node-presence';
import { type InfoFields, parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { masterOf, rootMaster } from '../../core/model/topology';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { backUpNode } from '../backup/create-backup';
import { REPLICAOF_PORT_ZERO_COMMAND, replicaOfCommand, toNodeRef } from '../failover/failover-plan';
import { reconfigureStoppedAsReplicas } from '../failover/rejoin-as-replica';
import { FailoverStepLog } from '../failover/switch-roles';
import { hasBeenMaster, inspectNodeData, withInfoReply } from '../newest-copy/read-member';
import { CONFIG_REWRITE_COMMAND, KILL_NORMAL_CLIENTS_COMMAND } from '../nodes/commands';
import { readNodeInfo } from '../nodes/node-state';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { CLIENT_UNPAUSE_COMMAND, writePauseCommands } from '../nodes/pause-commands';
import { wrapServerError } from '../nodes/server-errors';
import { readServerSettings } from '../nodes/server-settings';
import { WriteBlocks } from '../write-pause/write-blocks';
import { masterRefForSentinels } from './roles-at-start';

/**
 * An action to run on a node as soon as it responds. It is repeated while the node loads its data, and may return a
 * warning.
 */
export type AfterStartAction = readonly [nodeId: string, act: () => Promise<Text | undefined>];

export const roleNotSetMessage = (name: string): Text =>
  text('{0} was started, but its role could not be set', name);

interface FollowMasterScope extends TopologyOperationScope {
  readonly node: NodeSnapshot;
  /** For a node that is paused or cut off: the INFO reply by which its data was judged. */
  readonly infoAtPlanning?: InfoFields | undefined;
  /** Whether the node's data has to be backed up, which is possible only once it runs. */
  readonly needsBackup?: boolean;
}

/** @returns no action if the node's configuration file now names the master @throws Failure */
export async function prepareStartAsReplica(
  scope: FollowMasterScope,
  master: NodeSnapshot,
): Promise<AfterStartAction[]> {
  const { monitor, topology, operation, node, infoAtPlanning, needsBackup = false } = scope;
  // The files of discovered topologies are the user's.
  const savesRole = topology.origin === 'created';
  if (savesRole && !isPausedOrCutOff(node)) {
    const stepLog = new FailoverStepLog(operation, monitor.log);
    const { unreconfiguredNodes } = await reconfigureStoppedAsReplicas(
      monitor,
      topology,
      [toNodeRef(node)],
      toNodeRef(master),
      stepLog,
    );
    if (unreconfiguredNodes.length === 0) return [];
  }
  const masterRef = masterRefForSentinels(await monitor.queryNodesOrThrow(topology.id), master);
  const demote = async (): Promise<Text | undefined> => {
    const connection = await monitor.connectionTo(node.id);
    // Unlike REPLICAOF, a pause is accepted while the server loads its data, so it then begins before the first write.
    const [, reply] = await connection.runAllSettled([...writePauseCommands('pause'), ['INFO', 'all']]);
    await connection.run(['PING']);
    const info = parseInfo(String(reply));
    const hasNewWrites = infoAtPlanning
      ? dataFingerprint(info) !== dataFingerprint(infoAtPlanning)
      : !(typeof reply === 'string' && (isDataUnchangedSinceStart(info) || hasRunNoWrite(info)));
    const mayLoseWrites = needsBackup || (info.get('role') === 'master' && hasNewWrites);
    await using writeBlocks = new WriteBlocks(scope);
    const remark = mayLoseWrites ? await backUpBeforeFollowing(scope, master, writeBlocks) : undefined;
    await copyMasterAuth(monitor, master, node);
    writeBlocks.assertNoBlockLapsed();
    await connection.run(replicaOfCommand(masterRef));
    await connection.runAllSettled([
      KILL_NORMAL_CLIENTS_COMMAND,
      CLIENT_UNPAUSE_COMMAND,
      ...(savesRole ? [CONFIG_REWRITE_COMMAND] : []),
    ]);
    return remark;
  };
  return [[node.id, demote]];
}

/**
 * For a replica that has just woken up, and may have obeyed an outdated order to become master. It needs no backup: that order
 * also disconnects its clients, and no sentinel sends any to it.
 * @throws Failure
 */
export async function demoteIfWronglyPromoted(
  { monitor, topology, node }: FollowMasterScope,
  master: NodeSnapshot,
): Promise<void> {
  // Discovery takes a master that no sentinel knows for a topology of its own.
  const allNodes = monitor.store.topologies.flatMap(({ nodes }) => nodes);
  const wokenNode =
    allNodes.find((one) => one.container?.id === node.container?.id && one.port === node.port) ?? node;
  if ((await readNodeInfo(monitor, wokenNode, 'replication')).get('role') !== 'master') return;
  const saveCommands = topology.origin === 'created' ? [CONFIG_REWRITE_COMMAND] : [];
  const connection = await monitor.connectionTo(wokenNode.id);
  await connection.runAllOrThrow([
    replicaOfCommand(masterRefForSentinels(topology, master)),
    ...saveCommands,
  ]);
  await monitor.queryNodes(monitor.store.findNode(wokenNode.id)?.topology.id ?? topology.id);
  await monitor.relistTopologies();
}

/** A pause of writes could expire during the backup, so the node is a replica of nobody meanwhile. */
async function backUpBeforeFollowing(
  scope: FollowMasterScope,
  master: NodeSnapshot,
  writeBlocks: WriteBlocks,
): Promise<Text> {
  const { monitor, topology, operation, node } = scope;
  const connection = await monitor.connectionTo(node.id);
  await connection.run(REPLICAOF_PORT_ZERO_COMMAND);
  await connection.runAllSettled([KILL_NORMAL_CLIENTS_COMMAND, CLIENT_UNPAUSE_COMMAND]);
  // With `replica-read-only no`, it would still take writes.
  await writeBlocks.blockWritesOn(node);
  const queriedNode = withInfoReply(node, await readNodeInfo(monitor, node, 'all'));
  const { name } = await backUpNode({ monitor, topology, operation }, queriedNode, {
    areWritesPaused: writeBlocks.has(node),
  });
  return text(
    '{0} {1}',
    text('{0} may have writes that {1} lacks.', node.name, master.name),
    text('The previous data of {0} is in the backup “{1}”.', node.name, name),
  );
}

/** A node that was set up only as a master has no login for its successor. */
async function copyMasterAuth(
  monitor: ServerAndContainerAccess,
  master: NodeSnapshot,
  replica: NodeSnapshot,
): Promise<void> {
  if (monitor.store.findNode(master.id)?.node.container?.state !== 'running') return;
  const connection = await monitor.connectionTo(replica.id);
  const { config: replicaConfig } = await readServerSettings(connection);
  const { config: masterConfig } = await readServerSettings(await monitor.connectionTo(master.id));
  const user = masterConfig?.get('masteruser');
  const password = masterConfig?.get(user ? 'masterauth' : 'requirepass');
  if (replicaConfig?.get('masterauth') !== '' || !password) return;
  if (user) await connection.run(['CONFIG', 'SET', 'masteruser', user]);
  await connection.run(['CONFIG', 'SET', 'masterauth', password]);
}

/** A replica that was absent during a failover still follows the old master, which is a replica itself now. @throws Failure */
export async function repointReplicaToNewMaster({
  monitor,
  topology,
  operation,
  node,
}: FollowMasterScope): Promise<void> {
  const directMaster = masterOf(node, topology);
  const master = rootMaster(node, topology);
  if (!directMaster || !master || directMaster === master) return;
  if (!hasBeenMaster(await inspectNodeData(monitor, { node: directMaster, topology }))) return;
  operation.reportStep(text('{0} follows {1}', node.name, master.name));
  try {
    await copyMasterAuth(monitor, master, node);
    const connection = await monitor.connectionTo(node.id);
    await connection.run(replicaOfCommand(masterRefForSentinels(topology, master)));
    if (topology.origin === 'created') await connection.run(CONFIG_REWRITE_COMMAND);
  } catch (error) {
    throw wrapServerError(roleNotSetMessage(node.name), error);
  }
}
