import {
  Cancelled,
  errorMessage,
  Failure,
  throwIfCancelled,
  withNothingChanged,
} from '../../core/model/failure';
import type { NodeRef } from '../../core/model/node-ref';
import { LockLostFailure } from '../../core/model/operation-context';
import { isLoadingData } from '../../core/model/poll-results/poll-results';
import { text } from '../../core/model/text';
import { slotOwningMasters } from '../../core/model/topology';
import { waitForNodesToLoad } from '../nodes/await-loading';
import { createFailoverNodeResolver } from '../nodes/node-handle';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import { rethrowAsFailure, retryableFailure } from '../nodes/server-errors';
import { shardOfNode } from '../nodes/shard-roles';
import { writePauseStrategyFor } from '../write-pause/pause-writes';
import { checkFailoverReadiness, readEvictionsAndRemarks } from './check-readiness';
import { failOverCluster } from './cluster-failover';
import { type FailoverOutcome, findNodeByRef, type RoleSwitchPlan, toNodeRef } from './failover-plan';
import { planFailover } from './plan-failover';
import { reconfigureStoppedAsReplicas, stillLoadingRemarks } from './rejoin-as-replica';
import { createRoleSaver } from './save-roles';
import { failOverSentinel, readSentinelDeployment } from './sentinel-failover';
import {
  type FailoverContext,
  type FailoverOptions,
  FailoverStepLog,
  failOverReplication,
  NodeNotFollowingFailure,
} from './switch-roles';
import { waitUntilElectable } from './until-electable';

/**
 * Fails a master over to a replica without losing an acknowledged write. Returns when the roles have changed, every
 * replica follows, and every sentinel and node agrees. Until the replica is promoted, cancellation and failures leave
 * the topology unchanged and accepting writes; after that, the failover runs to completion.
 * @param nodeId the replica to promote, or a master to replace by its most up-to-date replica; undefined where there is
 * only one master
 * @param confirmedPlan the plan that the user has seen, if any
 * @throws Failure if another master or replica than in the confirmed plan would change its role, or naming the node
 * that did not respond as expected; Cancelled
 */
export async function runFailover(
  { monitor, operation }: OperationScope,
  topologyId: string,
  nodeId: string | undefined,
  confirmedPlan?: RoleSwitchPlan,
  options: FailoverOptions = {},
): Promise<FailoverOutcome> {
  await monitor.connect();
  const initialTopology = await monitor.queryNodesOrThrow(topologyId);
  // A replica refuses REPLICAOF while it loads, and would go on following the old master.
  const shard = shardOfNode(initialTopology, nodeId);
  const loadingReplicas = shard?.master ? shard.replicas.filter(isLoadingData) : [];
  const topology = await waitForNodesToLoad(
    { monitor, topology: initialTopology, operation },
    loadingReplicas,
  );
  const plan = planFailover(topology, nodeId);
  if (plan.kind === 'cannot')
    throw new Failure(text('The master of {0} cannot be failed over: {1}', topology.name, plan.why));
  // If the chosen replica has become master in the meantime, the new plan would demote it.
  if (confirmedPlan && (plan.master.id !== confirmedPlan.master.id || plan.to.id !== confirmedPlan.to.id))
    throw new Failure(text('The topology has changed since the plan was shown'), {
      next: withNothingChanged(text('Run the command again to see the current plan.')),
      remedies: ['retry'],
    });
  try {
    return await executeFailover({ monitor, topology, operation }, plan, options);
  } finally {
    await monitor.queryNodes(topologyId);
  }
}

/** @throws Failure, Cancelled */
export async function executeFailover(
  scope: TopologyOperationScope,
  plan: RoleSwitchPlan,
  options: FailoverOptions = {},
): Promise<FailoverOutcome> {
  const { monitor, topology, operation } = scope;
  const failoverNodeOf = await createFailoverNodeResolver(scope);
  const stepLog = new FailoverStepLog(operation, monitor.log);
  const roles = {
    master: failoverNodeOf(plan.master),
    to: failoverNodeOf(plan.to),
    otherReplicas: plan.otherReplicas.map(failoverNodeOf),
  };
  const readiness = await checkFailoverReadiness(scope, roles).catch(
    rethrowAsFailure(text('{0} could not be failed over', plan.master.name)),
  );
  let isPromoted = false;
  const context: FailoverContext = {
    plan,
    pauseStrategy: writePauseStrategyFor(monitor, plan.master.id, plan.pauseMethod),
    ...roles,
    isNewMasterWritable: readiness.isNewMasterWritable,
    steps: stepLog,
    signal: operation.signal,
    ...options,
    saveRoles: await createRoleSaver(scope),
    onPromoted: () => {
      isPromoted = true;
    },
  };
  const sentinels = plan.sentinels.map(failoverNodeOf);
  stepLog.report(text('Failing over from {0} to {1}', plan.master.name, plan.to.name));
  const outcome = await runByMethod().catch(async (error: unknown) => {
    // Sentinels and clusters reconfigure a returning node by themselves.
    if (isPromoted && plan.method === 'switch' && !(error instanceof LockLostFailure)) {
      const reconfiguredNodes = await reconfigureStoppedNodes().catch((cause: unknown) =>
        monitor.log.warn(errorMessage(cause)),
      );
      if (
        error instanceof NodeNotFollowingFailure &&
        reconfiguredNodes?.some(({ id }) => id === error.node.id)
      )
        throw stoppedDuringFailoverFailure(error, plan.to);
    }
    if (error instanceof Failure || error instanceof Cancelled) throw error;
    throw retryableFailure(text('{0} could not be failed over', plan.master.name), error);
  });
  if (plan.method !== 'clusterFailover') {
    const absentDataNodes = plan.unresponsiveNodes.filter(
      (ref) => findNodeByRef(topology, ref)?.intendedRole !== 'sentinel',
    );
    await reconfigureStoppedAsReplicas(monitor, topology, absentDataNodes, plan.to, stepLog);
    stepLog.remarks.push(...stillLoadingRemarks(topology, absentDataNodes));
  }
  const evictionsAndRemarks = await readEvictionsAndRemarks(roles.to, readiness, stepLog.remarks);
  return { from: plan.master.name, to: plan.to.name, ...outcome, ...evictionsAndRemarks };

  /**
   * A node that died before it had saved its new role would otherwise return in its old one.
   * @returns the nodes that will start as replicas
   */
  async function reconfigureStoppedNodes(): Promise<NodeRef[]> {
    await operation.assertLockHeld?.();
    await monitor.relistTopologies();
    const currentTopology = monitor.store.get(topology.id) ?? topology;
    const nodes = [plan.master, ...plan.otherReplicas, ...plan.unresponsiveNodes];
    const { unreconfiguredNodes } = await reconfigureStoppedAsReplicas(
      monitor,
      currentTopology,
      nodes,
      plan.to,
      stepLog,
    );
    return nodes.filter((node) => !unreconfiguredNodes.includes(node));
  }

  async function runByMethod() {
    // Before writes are paused: connecting through a tunnel takes longer than writers may be kept waiting.
    const participants = [context.master, context.to, ...context.otherReplicas, ...sentinels];
    await Promise.all(participants.map(({ connection }) => connection.run(['PING'])));
    throwIfCancelled(operation.signal);
    switch (plan.method) {
      case 'switch':
        return failOverReplication(context);
      case 'announce':
      case 'monitor':
        return failOverSentinel(context, await readSentinelDeployment(scope, sentinels));
      case 'clusterFailover': {
        await waitUntilElectable(scope, plan);
        const respondingNodes = topology.nodes.filter((n) => n.pollResult.kind === 'data');
        const voters = slotOwningMasters(topology).map(toNodeRef).map(failoverNodeOf);
        return failOverCluster(context, respondingNodes.map(toNodeRef).map(failoverNodeOf), voters);
      }
    }
  }
}

const stoppedDuringFailoverFailure = (
  { node, why, cause }: NodeNotFollowingFailure,
  master: NodeRef,
): Failure =>
  new Failure(text('{0} is now master, but {1} stopped during the failover', master.name, node.name), {
    why,
    next: text('Start {0}; it will come back as a replica.', node.name),
    remedies: ['showLog'],
    cause,
  });
