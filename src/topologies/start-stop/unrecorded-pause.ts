/** Prepares a node for waking up if somebody else has paused it, so that no record tells what data it has in memory. */

import { inspectContainer, killContainer, unpauseContainer } from '../../core/docker/containers/containers';
import { clusterPeersOf } from '../../core/model/cluster-facts';
import { dataCopyOfRunningServer } from '../../core/model/copies/examined-copy';
import { hasReachedPosition } from '../../core/model/copies/proofs';
import { isPaused } from '../../core/model/node-presence';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import {
  isNodeAtAddress,
  observedRole,
  otherNodesInContainer,
  requireContainer,
} from '../../core/model/topology';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { stopMasterFirstAdvice } from '../newest-copy/describe-loss';
import { findShards } from '../newest-copy/find-shards';
import {
  inspectNodeData,
  type NodeDataInspection,
  readFullInfo,
  readPausedContainerRecord,
} from '../newest-copy/read-member';
import type { NodeInTopology } from '../nodes/node-handle';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { rethrowAsFailure } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import { hasAutomaticFailover } from '../promotion-blocks/promotion-blocks';
import { confirmNodesKilled } from '../verify/node-states';
import { endContainerIsolation, isolateContainer } from './isolation';
import { saveRdbWithoutWritePause } from './stopping-server';

/** A paused node, and the running master of its shard. */
export interface PausedNodeScope extends TopologyOperationScope, NodeInTopology {
  readonly master: NodeSnapshot;
  readonly inspection: NodeDataInspection;
}

/**
 * Finds the masters among these nodes that were replaced, and refuses to wake a replica that may have the last copy of the
 * data. It changes nothing.
 * @throws LossNotAcceptedFailure, Failure
 */
export async function findMastersReplacedWhilePaused(
  scope: TopologyOperationScope,
  nodeIds: readonly string[],
): Promise<PausedNodeScope[]> {
  const { monitor, operation } = scope;
  const engine = await monitor.connect();
  const pausedNodes = (monitor.store.get(scope.topology.id)?.nodes ?? []).filter(
    (node) => nodeIds.includes(node.id) && node.intendedRole !== 'sentinel' && isPaused(node),
  );
  const records = await awaitAllThenThrow(pausedNodes.map((node) => readPausedContainerRecord(engine, node)));
  const unrecordedIds = pausedNodes.filter((_, i) => !records[i]).map(({ id }) => id);
  if (unrecordedIds.length === 0) return [];
  const topology = await monitor.queryNodesOrThrow(scope.topology.id);
  const replacedMasters: PausedNodeScope[] = [];
  for (const { nodes, reportedMasterId: namedMasterId } of await findShards(monitor, topology)) {
    const master = nodes.find(
      (one) => observedRole(one) === 'master' && (namedMasterId ?? one.id) === one.id,
    );
    for (const node of nodes.filter(({ id }) => unrecordedIds.includes(id))) {
      if (!master || otherNodesInContainer(node, topology.nodes).length > 0) continue;
      const inspection = await inspectNodeData(monitor, { node, topology });
      const pausedNode = { monitor, topology, operation, node, master, inspection };
      if (!wasMasterBeforePause(pausedNode, inspection)) await refuseOverwrite(pausedNode);
      else if (hasAutomaticFailover(topology) && namedMasterId === master.id)
        replacedMasters.push(pausedNode);
    }
  }
  return replacedMasters;
}

/** The other nodes remember the node's last role. Without them, its log or its configuration tells. */
export function wasMasterBeforePause(
  { node, topology }: NodeInTopology,
  { loggedHistory: history, startup }: NodeDataInspection,
): boolean {
  const peer = topology.nodes.flatMap(clusterPeersOf).find(({ ip, port }) => isNodeAtAddress(node, ip, port));
  return peer ? peer.flags.includes('master') : (history?.isMaster ?? startup.likelyReplicaOf === undefined);
}

/**
 * If its master has restarted empty, for example, a replica copies that within moments of waking up.
 * @throws LossNotAcceptedFailure, Failure
 */
async function refuseOverwrite(pausedNode: PausedNodeScope): Promise<void> {
  const { monitor, topology, operation, node, master, inspection } = pausedNode;
  const engine = await monitor.connect();
  const readStartTime = async (target: NodeSnapshot): Promise<number> =>
    Date.parse((await inspectContainer(engine, requireContainer(target).id)).State.StartedAt);
  const replication = master.pollResult.kind === 'data' ? master.pollResult.replication : undefined;
  const isListedAsReplica = replication?.replicas?.some(({ ip, port }) => isNodeAtAddress(node, ip, port));
  if (isListedAsReplica || (await readStartTime(master)) < (await readStartTime(node))) return;
  const info = await readFullInfo(monitor, master).catch(
    rethrowAsFailure(text('{0} could not be checked', master.name)),
  );
  const masterInspection = await inspectNodeData(monitor, { node: master, topology });
  const masterCopy = dataCopyOfRunningServer(info, { ...masterInspection, stopRecord: undefined });
  const links = [...masterCopy.positionLinks, ...(inspection.loggedHistory?.positionLinks ?? [])];
  const hasAllWrites = inspection.loggedHistory?.endsAt.some((end) =>
    hasReachedPosition(masterCopy, end, links),
  );
  if (hasAllWrites || (info.get('aof_enabled') === '1' && masterCopy.content === 'data')) return;
  if (inspection.files?.kind === 'aof' && inspection.files.content === 'blank') return;
  assertLossAccepted(
    operation,
    [
      text(
        '{1} has restarted, and may have lost data that {0} still has. {0} would copy it.',
        node.name,
        master.name,
      ),
    ],
    stopMasterFirstAdvice(node.name, master.name),
  );
}

/**
 * Ends a replaced master, so that it can be started as a replica. Awake, it would first acknowledge the writes that have
 * waited in its sockets, and discard them later. Its files have its data afterwards.
 * @returns no remark if it has to be unpaused after all, which the user has then accepted
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export async function killReplacedMaster(pausedNode: PausedNodeScope): Promise<Remark[]> {
  const { monitor, operation, node, master, inspection } = pausedNode;
  const engine = await monitor.connect();
  const { id } = requireContainer(node);
  const replacedMessage = text('{1} replaced {0} while it was paused.', node.name, master.name);
  if ((await inspectContainer(engine, id)).HostConfig.AutoRemove) {
    const loss = text(
      'Once unpaused, it accepts the writes that are waiting for it, and then discards them.',
    );
    assertLossAccepted(
      operation,
      [replacedMessage, loss],
      text('Its container was started with --rm, so it cannot be restarted instead.'),
    );
    return [];
  }
  await operation.assertLockHeld?.();
  operation.reportStep(text('Restarting {0} as a replica of {1}', node.name, master.name));
  const hasWritesOnDisk = inspection.files?.kind === 'aof';
  if (!hasWritesOnDisk && (await isolateContainer(engine, pausedNode))) await saveInIsolation(monitor, node);
  else if (!hasWritesOnDisk) {
    const loss = text('It has to restart as a replica, which drops any writes that are only in its memory.');
    assertLossAccepted(operation, [replacedMessage, loss], text('It stays paused.'));
  }
  await killContainer(engine, id, 'SIGKILL');
  await confirmNodesKilled({ monitor, operation: { ...operation, signal: NEVER_ABORTED } }, [node.id]);
  await endContainerIsolation(engine, [id]);
  const restartedMessage = text(
    'It was restarted as a replica, because it would have accepted the writes that were waiting for it, and then discarded them. Settings that it had only in memory are gone.',
  );
  return [
    { node: node.id, what: text('{0} {1}', replacedMessage, restartedMessage), reportsFateOfData: true },
  ];
}

/** The server runs the writes that have waited, but its replies never leave the container. @throws Failure */
async function saveInIsolation(monitor: ServerAndContainerAccess, node: NodeSnapshot): Promise<void> {
  await unpauseContainer(await monitor.connect(), requireContainer(node).id);
  await monitor.relistTopologies();
  await saveRdbWithoutWritePause(monitor, node).catch(
    rethrowAsFailure(text('{0} could not save its data, so it stays cut off from its network', node.name)),
  );
}
