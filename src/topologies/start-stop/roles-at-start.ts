/** A server starts in the role that its command or file gives it, which may be from before a failover. */

import { clusterPeersOf, myselfEntryOf } from '../../core/model/cluster-facts';
import { errorMessage } from '../../core/model/failure';
import { allSentinelViews } from '../../core/model/health/node-health';
import type { NodeRef } from '../../core/model/node-ref';
import { LockLostFailure } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findNodeAt, findNodeByName, masterChosenBySentinels } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { type PromotionPlan, replicaOfCommand, toNodeRef } from '../failover/failover-plan';
import { refWithMasterAddress } from '../failover/master-address';
import { planPromotions } from '../failover/plan-failover';
import { runPromotion } from '../failover/promote';
import { runFailover } from '../failover/run-failover';
import { replicaPromotedFirstMessage } from '../newest-copy/decision';
import { masterReportedBySentinels } from '../nodes/master-status';
import { readNodeInfo } from '../nodes/node-state';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { isExpectedError } from '../nodes/server-errors';
import { findFailingOverSentinel, shardOfNode } from '../nodes/shard-roles';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import { SENTINEL_FAILOVER_TIMEOUT_MS } from './elections';

/**
 * Promotes a node that has more data than the stopped master.
 * @returns the new master, which is another node if that was elected meanwhile
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export async function promoteBeforeStart(
  scope: TopologyOperationScope,
  successor: NodeSnapshot,
  oldMaster: NodeSnapshot,
): Promise<NodeSnapshot> {
  const { monitor, topology, operation } = scope;
  const { id, name } = successor;
  operation.reportStep(replicaPromotedFirstMessage(oldMaster.name, name));
  const check = async (): Promise<NodeSnapshot | PromotionPlan | ConditionNotMet> => {
    const currentTopology = await monitor.queryNodesOrThrow(topology.id, { retry: true });
    const node = findNodeByName(currentTopology, id);
    const shard = shardOfNode(currentTopology, id);
    const failingOverSentinel = findFailingOverSentinel(currentTopology);
    if (failingOverSentinel !== undefined)
      return new ConditionNotMet(`${failingOverSentinel} is failing over`);
    if (
      shard?.master === node &&
      masterReportedBySentinels(currentTopology)?.id === oldMaster.id &&
      !masterChosenBySentinels(currentTopology)
    ) {
      // The successor has started as a master, but the sentinels name the old one, and we tell them only as part of a
      // promotion. So it first becomes a replica of the old master, which is down and cannot overwrite its data.
      await (await monitor.connectionTo(id)).run(
        replicaOfCommand(masterRefForSentinels(currentTopology, oldMaster)),
      );
      return new ConditionNotMet(`${name} is not a replica yet`);
    }
    if (shard?.master)
      return isListedWithoutSlots(shard.master, currentTopology)
        ? new ConditionNotMet(`${name} has outdated slots`)
        : shard.master;
    return (
      (shard && planPromotions(currentTopology, shard, node)[0]) ??
      new ConditionNotMet(`${name} does not answer as a replica with data`)
    );
  };
  const refusalMessage = text(
    '{0} was not started, because its replicas would then lose their data',
    oldMaster.name,
  );
  const masterOrPromotion = await waitUntil(refusalMessage, check, {
    signal: operation.signal,
    reportStep: operation.reportStep,
    stepText: text('Waiting until {0} can be promoted', name),
    timeoutMs: SENTINEL_FAILOVER_TIMEOUT_MS,
    pollIntervalMs: 200,
  });
  if (!('method' in masterOrPromotion)) return masterOrPromotion;
  await runPromotion(scope, topology.id, id, masterOrPromotion.method, {
    isBeforeOldMasterStart: true,
    areOverwritesBackedUp: true,
  });
  return findNodeByName(await monitor.queryNodesOrThrow(topology.id), id);
}

/** Whether other cluster nodes know a master without its slots. */
function isListedWithoutSlots(master: NodeSnapshot, { nodes }: TopologySnapshot): boolean {
  const id = myselfEntryOf(master)?.id;
  const peers = nodes.flatMap(clusterPeersOf);
  return peers.some((peer) => peer.id === id && peer.slots.length === 0);
}

/**
 * Gives a master its role back once it has copied the data.
 * @returns a remark on the outcome
 * @throws Cancelled, LockLostFailure
 */
export async function failBackToOriginalMaster(
  scope: TopologyOperationScope,
  interimMaster: NodeSnapshot,
  originalMaster: NodeSnapshot,
): Promise<Text> {
  const { monitor, topology, operation } = scope;
  const stepText = text('{0} synchronizes with {1}', originalMaster.name, interimMaster.name);
  const isLinked = async (): Promise<true | ConditionNotMet> =>
    (await readNodeInfo(monitor, originalMaster, 'replication')).get('master_link_status') === 'up' ||
    new ConditionNotMet('master_link_status:down');
  try {
    operation.reportStep(stepText);
    await waitUntil(stepText, isLinked, {
      signal: operation.signal,
      timeoutMs: SENTINEL_FAILOVER_TIMEOUT_MS,
      pollIntervalMs: 200,
    });
    await runFailover({ monitor, operation }, topology.id, originalMaster.id);
    return text(
      '{0} had lost data, and got it back from {1} before it became master again',
      originalMaster.name,
      interimMaster.name,
    );
  } catch (error) {
    if (error instanceof LockLostFailure || !isExpectedError(error)) throw error;
    return text(
      '{0} had lost data, so {1} was promoted. Giving the role back failed ({2}). Use {3} to try again.',
      originalMaster.name,
      interimMaster.name,
      errorMessage(error),
      userActionTitle('failover'),
    );
  }
}

/** The address under which the sentinels know a master, if they do. */
export function masterRefForSentinels(currentTopology: TopologySnapshot, { id }: NodeSnapshot): NodeRef {
  const master = findNodeByName(currentTopology, id);
  const view = allSentinelViews(currentTopology).find(
    (one) => findNodeAt(currentTopology, one.view.masterIp, one.view.masterPort) === master,
  )?.view;
  return view
    ? { ...toNodeRef(master), ip: view.masterIp, port: view.masterPort }
    : refWithMasterAddress(currentTopology, master);
}
