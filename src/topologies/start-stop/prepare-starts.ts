import { Failure } from '../../core/model/failure';
import { isPausedOrCutOff, isRunningAndConnected } from '../../core/model/node-presence';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { cancelableDelay } from '../../core/wait';
import { type ShardActionPlan, type ShardStartAction, shardStepsOfKind } from '../newest-copy/decision';
import { describeShardLoss } from '../newest-copy/describe-loss';
import { findShards } from '../newest-copy/find-shards';
import { ShardAnalyzer } from '../newest-copy/shard-analyzer';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { findFailingOverSentinel } from '../nodes/shard-roles';
import { awaitAllThenThrow } from '../nodes/wait';

export interface StartNodesOptions extends Pick<ShardStartAction, 'afterPartition'> {
  /** Whether the start is the second half of a restart. */
  readonly isPartOfRestart?: boolean;
  /** Whether the start ends the fault of a drill. It then prevents no failover. */
  readonly isDrillFault?: boolean | undefined;
  /** Ids of nodes whose files are known to lack writes. */
  readonly unsavedNodeIds?: readonly string[];
}

export interface ShardStartPlan extends ShardActionPlan {
  readonly analyzer: ShardAnalyzer;
}

/** Within this time, sentinels end a failover that is in progress, and servers load their data. */
const NODES_READY_TIMEOUT_MS = 60_000;

/** Plans the start of nodes for each shard that it affects. It changes nothing. @throws Failure, Cancelled */
export async function planShardStarts(
  { monitor, topology, operation }: TopologyOperationScope,
  nodeIds: readonly string[],
  { isPartOfRestart = false, isDrillFault, unsavedNodeIds, afterPartition }: StartNodesOptions = {},
): Promise<ShardStartPlan[]> {
  const startingNodes = topology.nodes.filter(({ id }) => nodeIds.includes(id));
  // The nodes of such a topology have no roles or data yet.
  if (topology.state === 'incomplete' || topology.state === 'creating') return [];
  const shards = await findShards(monitor, topology);
  const acceptsLoss = isDrillFault === true || operation.acceptLoss === true;
  const leavesDemotionToSentinels = isDrillFault === true || Boolean(topology.manualMode);
  const plans = shards.flatMap((shard) => {
    const isMasterOfOtherShard = (id: string): boolean =>
      shards.some((other) => other !== shard && other.reportedMasterId === id);
    const startsSentinelsOrOtherMasters = startingNodes.some(
      (node) =>
        !isRunningAndConnected(node) && (node.intendedRole === 'sentinel' || isMasterOfOtherShard(node.id)),
    );
    const isAffected =
      startsSentinelsOrOtherMasters || startingNodes.some((node) => shard.nodes.includes(node));
    // Servers in one container cannot be started apart.
    if (!isAffected || new Set(shard.nodes.map(({ container }) => container?.id)).size < 2) return [];
    const analyzer = new ShardAnalyzer(monitor, topology, shard, operation);
    const action = {
      kind: 'start',
      nodes: nodeIds,
      acceptsLoss,
      isPartOfRestart,
      startsVoters: startsSentinelsOrOtherMasters,
      leavesDemotionToSentinels,
      afterPartition,
    } as const;
    const pendingPlan = analyzer.plan(action, { unsavedNodeIds });
    return pendingPlan.finally(() => analyzer.close()).then((plan) => ({ ...plan, analyzer }));
  });
  return awaitAllThenThrow(plans);
}

/**
 * Like {@link planShardStarts}, but waits for what the plan depends on, and refuses a loss.
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export async function planShardStartsWithoutLoss(
  scope: TopologyOperationScope,
  nodeIds: readonly string[],
  options: StartNodesOptions,
): Promise<ShardStartPlan[]> {
  const { monitor, operation } = scope;
  for (
    const deadline = performance.now() + NODES_READY_TIMEOUT_MS;
    ;
    await cancelableDelay(500, operation.signal)
  ) {
    const topology = await monitor.queryNodesOrThrow(scope.topology.id);
    const plans = await planShardStarts({ monitor, topology, operation }, nodeIds, options);
    const losses = plans.flatMap(({ analyzer, losses }) =>
      losses.map((loss) => ({
        ...describeShardLoss(
          loss,
          (id) => analyzer.node(id).name,
          isPausedOrCutOff(analyzer.node(loss.node)),
        ),
        kind: loss.kind,
        node: analyzer.node(loss.node),
      })),
    );
    const unresponsiveNodeLoss = losses.find(({ kind }) => kind === 'unasked');
    if (unresponsiveNodeLoss) {
      const { what, next, node } = unresponsiveNodeLoss;
      // A paused node will not respond by itself, while a running one may still be loading its data.
      if (node.container?.state === 'paused')
        throw new Failure(what, { why: `${node.name}: ${node.container.status}`, next });
      operation.reportStep(text('Waiting for {0} to respond', node.name));
      if (performance.now() < deadline) continue;
      throw new Failure(what, {
        why: `${node.name} does not answer`,
        next: text('Start the replicas first.'),
      });
    }
    if (losses[0]) assertLossAccepted(operation, [losses[0].what], losses[0].next);
    const hasPromotion = plans.some(({ steps }) => shardStepsOfKind(steps, 'promote').length > 0);
    if (!hasPromotion || findFailingOverSentinel(topology) === undefined || performance.now() > deadline)
      return plans;
    operation.reportStep(text('Waiting for the sentinels to finish their failover'));
  }
}

/** The given stopped masters that would come back with less data than a replica has. @throws Failure */
export async function findOutdatedMasterIds(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  nodeIds: readonly string[],
): Promise<string[]> {
  if (nodeIds.length === 0) return [];
  const plans = await planShardStarts(
    {
      monitor,
      topology,
      operation: {
        signal: NEVER_ABORTED,
        reportStep() {},
        acceptLoss: true,
      },
    },
    nodeIds,
  );
  return plans.flatMap(({ steps }) => shardStepsOfKind(steps, 'promote').map(({ other }) => other));
}
