import { killContainer } from '../../core/docker/containers/containers';
import { startServerContainer } from '../../core/docker/servers/start-server';
import { assertChecksPassed, type ReadinessCheck } from '../../core/model/checks';
import { causeOptionsOf, errorMessage, Failure, throwIfCancelled } from '../../core/model/failure';
import { monitoredMasterName } from '../../core/model/health/node-health';
import { joinNames } from '../../core/model/node-names';
import type { NodeRef } from '../../core/model/node-ref';
import { LockLostFailure } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { masterOf, observedRole, requireContainer } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { recordDataLossConsent } from '../newest-copy/record-stop';
import { createFailoverNodeResolver, type FailoverNode, readRole } from '../nodes/node-handle';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import { rethrowAsFailure, wrapServerError } from '../nodes/server-errors';
import { findFailingOverSentinel, shardOfNode } from '../nodes/shard-roles';
import { awaitAllThenThrow } from '../nodes/wait';
import { releasePromotionBlocks } from '../promotion-blocks/release-promotion-blocks';
import { WriteBlocks } from '../write-pause/write-blocks';
import { backUpOverwrittenNodes } from './back-up-overwritten';
import { checkFailoverReadiness, probeReplicaOfRefusal, readEvictionsAndRemarks } from './check-readiness';
import { promoteClusterReplica } from './cluster-failover';
import {
  type FailoverOutcome,
  findNodeByRef,
  type PromoteMethod,
  type PromotionPlan,
  toNodeRef,
} from './failover-plan';
import { planPromotions } from './plan-failover';
import { reconfigureStoppedAsReplicas, stillLoadingRemarks } from './rejoin-as-replica';
import { createRoleSaver } from './save-roles';
import {
  prepareSentinelUpdate,
  readSentinelDeployment,
  sentinelsDisagreeRemark,
  verifySentinelsReportMaster,
} from './sentinel-failover';
import {
  type FailoverContext,
  FailoverStepLog,
  promoteToMaster,
  redirectReplica,
  verifyRolesAfterFailover,
} from './switch-roles';
import { waitUntilElectable } from './until-electable';

interface PromoteOptions {
  /** The old master is started right afterwards. */
  readonly isBeforeOldMasterStart?: boolean | undefined;
  /** The caller has compared the replicas, and backed up what they would lose. */
  readonly areOverwritesBackedUp?: boolean;
}

/**
 * Promotes a replica whose master is gone. Writes that the old master acknowledged but did not replicate are lost; how
 * many is unknown (`lostBytes` is undefined). A master that still responds is left alone, except when a cluster has
 * lost most of its masters and no election is possible.
 * @param method as planned (see topologies/failover/plan-failover.ts); refused if the plan would now be different
 * @throws Failure naming the node that did not respond as expected; Cancelled until the replica is promoted
 */
export async function runPromotion(
  scope: OperationScope,
  topologyId: string,
  nodeId: string,
  method: PromoteMethod,
  { isBeforeOldMasterStart = false, areOverwritesBackedUp }: PromoteOptions = {},
): Promise<FailoverOutcome> {
  const { monitor, operation } = scope;
  await monitor.connect();
  let topology = await monitor.queryNodesOrThrow(topologyId);
  // Before the plan is final, because the master may return or be replaced during the wait.
  if (
    method === 'force' &&
    (await waitUntilElectable({ ...scope, topology }, replanPromotion(topology, nodeId, method), true))
  )
    topology = await monitor.queryNodesOrThrow(topologyId);
  const topologyScope = { monitor, topology, operation };
  const promotion = {
    ...replanPromotion(topology, nodeId, method),
    ...(areOverwritesBackedUp && { overwrites: [] }),
    // The caller makes the old master a replica before anybody can reach it.
    ...(isBeforeOldMasterStart && { masterToKill: undefined }),
  };
  try {
    const outcome = await executePromotion(topologyScope, promotion, isBeforeOldMasterStart);
    // The user has been told what the promoted replica lacks.
    const replacedIds = promotion.unresponsiveNodes.map(({ id }) => id);
    // Without a file that names its successor, only this record makes a master that we have just killed start as a replica.
    const isKilledUnreconfigured =
      promotion.masterToKill !== undefined && outcome.unreconfiguredOldMaster !== undefined;
    if (isKilledUnreconfigured) await monitor.relistTopologies();
    const stoppedReplacedNodes = topology.nodes
      .map((node) => (isKilledUnreconfigured && monitor.store.findNode(node.id)?.node) || node)
      .filter(({ id, container }) => replacedIds.includes(id) && container?.state === 'exited');
    if (!isBeforeOldMasterStart)
      for (const node of stoppedReplacedNodes) await recordDataLossConsent(topologyScope, node);
    await releasePromotionBlocks(scope, topologyId, { replacedMasterIds: replacedIds });
    return outcome;
  } finally {
    await monitor.queryNodes(topologyId);
  }
}

async function executePromotion(
  topologyScope: TopologyOperationScope,
  promotion: PromotionPlan,
  isBeforeOldMasterStart: boolean,
): Promise<FailoverOutcome> {
  const { monitor, topology, operation } = topologyScope;
  const { method } = promotion;
  const failoverNodeOf = await createFailoverNodeResolver(topologyScope);
  const stepLog = new FailoverStepLog(operation, monitor.log);
  const successor = failoverNodeOf(promotion.to);
  const otherReplicas = promotion.otherReplicas.map(failoverNodeOf);
  const readiness = await checkFailoverReadiness(topologyScope, {
    to: successor,
    otherReplicas,
    isBeforeOldMasterStart,
  }).catch(rethrowAsFailure(text('{0} was not promoted', successor.name)));
  await using writeBlocks = new WriteBlocks(topologyScope);
  stepLog.remarks.push(...(await backUpOverwrittenNodes(topologyScope, promotion.overwrites, writeBlocks)));
  // Comparing takes time, in which the master may have returned or been replaced.
  if (promotion.overwrites.length > 0)
    replanPromotion(await monitor.queryNodesOrThrow(topology.id), promotion.to.id, method);
  const saveRoles = await createRoleSaver(topologyScope);
  throwIfCancelled(operation.signal);
  writeBlocks.assertNoBlockLapsed();
  const engine = await monitor.connect();
  const nodeToKill = topology.nodes.find((n) => n.id === promotion.masterToKill?.id);
  if (nodeToKill) {
    await assertAcceptsReplicaOf(successor);
    stepLog.report(
      text(
        'Killing {0}, which is not responding, so that it cannot come back as a second master',
        nodeToKill.name,
      ),
    );
    await operation.assertLockHeld?.();
    await killContainer(engine, requireContainer(nodeToKill).id, 'SIGKILL');
  }
  // Done before there is a new master: if this process dies now, none of the old ones comes back as a second master.
  const reconfiguration =
    method === 'promote' ? await reconfigureOldMasters(topologyScope, promotion, stepLog) : undefined;
  stepLog.report(text('Promoting {0}', successor.name));
  const context = {
    to: successor,
    otherReplicas: otherReplicas.filter((node) => !readiness.strandedReplicas.includes(node)),
    isNewMasterWritable: readiness.isNewMasterWritable,
    canAllReplicasFollow: readiness.strandedReplicas.length === 0,
    steps: stepLog,
    saveRoles,
  };
  let checks: readonly ReadinessCheck[];
  try {
    checks =
      method === 'promote'
        ? await promoteAndRedirect(topologyScope, context, promotion.sentinels.map(failoverNodeOf))
        : await promoteClusterReplica(context, respondingDataNodes(topology).map(failoverNodeOf), method);
  } catch (error) {
    if (error instanceof LockLostFailure) throw error;
    const role = await readRole(successor, 1000).catch((roleError: unknown) => errorMessage(roleError));
    if (role === 'master') await reconfiguration?.restartKilledMaster();
    else if (role === 'slave') await reconfiguration?.undo();
    if (role !== 'master' && nodeToKill)
      throw new Failure(text('{0} was not promoted', successor.name), {
        ...causeOptionsOf(error),
        // Not started here: it may have lost data that its replicas still have, and they would copy that.
        next: text('{0} was killed and remains stopped. Start it.', nodeToKill.name),
        remedies: ['showLog'],
      });
    const what =
      role === 'master'
        ? text('{0} is now master, but not all nodes could be checked', successor.name)
        : text('{0} was not promoted', successor.name);
    throw wrapServerError(what, error);
  }
  const unreconfiguredNodes = await reconfiguration?.restartKilledMaster();
  // Nodes that are still loading may have writes that the new master lacks, so they are left to a repair, which
  // compares them first.
  stepLog.remarks.push(...stillLoadingRemarks(topology, unreconfiguredNodes ?? []));
  const successorSnapshot = findNodeByRef(topology, promotion.to);
  const oldMaster = successorSnapshot && masterOf(successorSnapshot, topology);
  if (oldMaster && !oldMaster.container)
    stepLog.remarks.push(
      text('If {0} is running or comes back, it is a second master: make it a replica.', oldMaster.name),
    );
  return {
    from: oldMaster?.name ?? joinNames(promotion.unresponsiveNodes),
    to: successor.name,
    writesPausedMs: 0,
    lostBytes: undefined,
    unreconfiguredOldMaster:
      oldMaster?.container && unreconfiguredNodes?.find((ref) => ref.id === oldMaster.id)?.name,
    checks,
    ...(await readEvictionsAndRemarks(successor, readiness, stepLog.remarks)),
  };
}

/**
 * Checks that a replica would obey us, before its master is killed for it.
 * @throws Failure when our user lacks the permission, or the command was renamed; NoRouteError, NoReplyError
 */
async function assertAcceptsReplicaOf(replica: FailoverNode): Promise<void> {
  const refusal = await probeReplicaOfRefusal(replica);
  if (!refusal) return;
  throw new Failure(text('{0} was not promoted', replica.name), {
    why: refusal.message,
    next: text('Nothing was changed.'),
    remedies: ['showLog'],
    cause: refusal,
  });
}

/**
 * Reconfigures stopped old masters to follow the new one.
 * @returns functions that restart the killed master as a replica, or undo the reconfiguration
 */
async function reconfigureOldMasters(
  { monitor, topology }: TopologyOperationScope,
  { unresponsiveNodes, to, masterToKill }: PromotionPlan,
  stepLog: FailoverStepLog,
) {
  await monitor.relistTopologies();
  const currentTopology = monitor.store.get(topology.id) ?? topology;
  const { unreconfiguredNodes, undo } = await reconfigureStoppedAsReplicas(
    monitor,
    currentTopology,
    unresponsiveNodes,
    to,
    stepLog,
  );
  /** @returns the nodes that could not be reconfigured */
  const restartKilledMaster = async (): Promise<readonly NodeRef[]> => {
    for (const ref of unreconfiguredNodes)
      stepLog.report(text('{0} may come back as a second master. If it does, make it a replica', ref.name));
    const killedMaster = unreconfiguredNodes.some((ref) => ref.id === masterToKill?.id)
      ? undefined
      : masterToKill && findNodeByRef(currentTopology, masterToKill);
    if (killedMaster) await startServerContainer(await monitor.connect(), requireContainer(killedMaster).id);
    return unreconfiguredNodes;
  };
  return { undo, restartKilledMaster };
}

/** @throws Failure when the replica does not respond, its master does, or this method no longer applies */
function replanPromotion(topology: TopologySnapshot, nodeId: string, method: PromoteMethod): PromotionPlan {
  const shard = shardOfNode(topology, nodeId);
  const node = topology.nodes.find((n) => n.id === nodeId);
  if (!shard || !node) throw new Failure(text('Node {0} no longer exists.', nodeId));
  if (observedRole(node) !== 'replica')
    throw new Failure(text('{0} cannot be promoted: it is not responding as a replica', node.name));
  const failingOverSentinel = findFailingOverSentinel(topology);
  if (failingOverSentinel !== undefined)
    throw new Failure(text('{0} is already failing over', failingOverSentinel));
  const [promotion] = planPromotions(topology, shard, node);
  if (promotion?.method !== method || (shard.master && method !== 'takeover'))
    throw new Failure(text('{0} cannot be promoted with the chosen method right now', node.name), {
      why: shard.master ? `${shard.master.name} is responding as its master` : undefined,
      next: text(
        'Use {0} again, and choose one of the methods that it offers now.',
        userActionTitle('failover'),
      ),
    });
  return promotion;
}

const respondingDataNodes = (topology: TopologySnapshot) =>
  topology.nodes.filter((n) => n.pollResult.kind === 'data').map(toNodeRef);

interface PromotionContext
  extends Pick<FailoverContext, 'to' | 'otherReplicas' | 'steps' | 'saveRoles' | 'isNewMasterWritable'> {
  /** False if `others` leaves out replicas that cannot follow the new master. */
  readonly canAllReplicasFollow: boolean;
}

/**
 * Promotes a replica whose master is gone, makes the others follow it, and informs the sentinels. The sentinels vote
 * first: those that have voted start no failover of their own in the meantime.
 * @throws Failure
 */
async function promoteAndRedirect(
  topologyScope: TopologyOperationScope,
  { to, otherReplicas, steps, saveRoles, isNewMasterWritable, canAllReplicasFollow }: PromotionContext,
  sentinels: readonly FailoverNode[],
): Promise<ReadinessCheck[]> {
  // Without a majority the sentinels cannot be informed. That must not prevent the promotion, and is reported below.
  const warn = (error: unknown): undefined => void steps.log.warn(errorMessage(error));
  const sentinelUpdate =
    sentinels.length === 0
      ? undefined
      : await readSentinelDeployment(topologyScope, sentinels)
          .then((deployment) => prepareSentinelUpdate(deployment, steps))
          .catch(warn);
  await promoteToMaster(to);
  steps.report(text('{0} is master', to.name));
  try {
    await awaitAllThenThrow(otherReplicas.map((o) => redirectReplica(o, to)));
  } finally {
    await sentinelUpdate?.master(to).catch(warn);
    await sentinelUpdate?.restoreSettings().catch(warn);
    steps.remarks.push(...(await saveRoles(to, otherReplicas)));
  }
  if (sentinels.length > 0) {
    const masterName = monitoredMasterName(topologyScope.topology);
    const { what, outcome, evidence } = await verifySentinelsReportMaster(to, {
      sentinels,
      name: masterName,
    });
    if (outcome === 'passed') steps.report(what);
    else steps.remarks.push(sentinelsDisagreeRemark(to, evidence.join('; ')));
  }
  const checks = await verifyRolesAfterFailover(to, otherReplicas, isNewMasterWritable);
  assertChecksPassed(checks);
  if (canAllReplicasFollow) steps.report(text('Every replica follows {0}', to.name));
  return checks;
}
