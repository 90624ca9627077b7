/**
 * The checks and precautions before the first of some nodes stops. master-stop-guard.ts decides again when writes are
 * paused.
 */

import { MigrationRegistry } from '../../core/activity/running-migrations';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { joinNames } from '../../core/model/node-names';
import { isRunningOrPaused } from '../../core/model/node-presence';
import { LockLostFailure, NEVER_ABORTED } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { keyCountOf, observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { cancelableDelay } from '../../core/wait';
import { assertNoOpenSlots } from '../failover/plan-failover';
import { runFailover } from '../failover/run-failover';
import { type ShardActionPlan, shardStepsOfKind } from '../newest-copy/decision';
import { describeShardLoss } from '../newest-copy/describe-loss';
import {
  nodeIdsInSameContainers,
  type ShardNodes,
  shardsContainingNodes,
  topologiesContainingNodes,
} from '../newest-copy/find-shards';
import { recordDataLossConsent } from '../newest-copy/record-stop';
import { ShardAnalyzer } from '../newest-copy/shard-analyzer';
import { replicaKnowsOpenSlots } from '../nodes/master-status';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { shardOfNode } from '../nodes/shard-roles';
import { awaitAllThenThrow } from '../nodes/wait';
import { blockPromotion, SENTINEL_INFO_REFRESH_WAIT_MS } from '../promotion-blocks/promotion-blocks';
import { finishOpenSlotMoves } from '../slots/close-migration';
import type { WriteBlocks } from '../write-pause/write-blocks';
import { runBackupSteps } from './safeguards';

/** How long a replica that has just started may take to copy the data. */
const COPY_TIMEOUT_MS = 20_000;

async function previewStop(analyzer: ShardAnalyzer, nodes: readonly string[]): Promise<ShardActionPlan> {
  const acceptsLoss = analyzer.operation.acceptLoss === true;
  const action = { kind: 'stop', nodes, acceptsLoss, isPreview: true } as const;
  const masters = analyzer.shard.nodes.filter(
    (node) => nodes.includes(node.id) && observedRole(node) === 'master',
  );
  const isDataKeptOrLossAccepted =
    acceptsLoss ||
    (await awaitAllThenThrow(masters.map((node) => analyzer.keepsDataAfterStop(node)))).every(Boolean);
  return analyzer.plan(action, { catchUpTimeoutMs: isDataKeptOrLossAccepted ? 0 : COPY_TIMEOUT_MS });
}

interface ExpectedLosses {
  /** One warning for each kind of loss. */
  readonly warnings: Text[];
  /** The servers that cause the loss, and those of the chosen nodes that are in their containers. */
  readonly nodeIds: string[];
}

/** Finds what would be lost if the containers of these nodes stopped. @throws Failure, Cancelled */
export const findLossesOfStop = (
  monitor: ServerAndContainerAccess,
  nodes: readonly NodeSnapshot[],
): Promise<ExpectedLosses> => findLossesInShards(monitor, nodes, () => true);

/**
 * Finds what would be lost if these nodes were restarted: the memory of servers that have neither persistence nor
 * replicas. Whether another node is at risk shows only when it is its turn ({@link prepareNodeForRestart}).
 * @throws Failure, Cancelled
 */
export const findLossesOfRestart = (
  monitor: ServerAndContainerAccess,
  nodes: readonly NodeSnapshot[],
): Promise<ExpectedLosses> => findLossesInShards(monitor, nodes, (shard) => shard.nodes.length === 1);

async function findLossesInShards(
  monitor: ServerAndContainerAccess,
  nodes: readonly NodeSnapshot[],
  includesShard: (shard: ShardNodes) => boolean,
): Promise<ExpectedLosses> {
  const ids = nodeIdsInSameContainers(monitor, nodes);
  const nodesLosingDataByShard: NodeSnapshot[][] = [];
  const affectedNodes: NodeSnapshot[] = [];
  for (const { id } of topologiesContainingNodes(monitor, ids)) {
    const topology = await monitor.queryNodes(id);
    if (!topology) continue;
    const preview = async (shard: ShardNodes) => {
      const analyzer = new ShardAnalyzer(monitor, topology, shard, {
        signal: NEVER_ABORTED,
        reportStep() {},
      });
      return { reader: analyzer, ...(await previewStop(analyzer, ids).finally(() => analyzer.close())) };
    };
    for (const { reader: analyzer, losses } of await awaitAllThenThrow(
      shardsContainingNodes(topology, ids).filter(includesShard).map(preview),
    )) {
      nodesLosingDataByShard.push(losses.map(({ node }) => analyzer.node(node)));
      if (losses.length > 0)
        affectedNodes.push(...analyzer.shard.nodes.filter((node) => ids.includes(node.id)));
    }
  }
  const chosenNodes = nodes.filter(({ container }) =>
    affectedNodes.some((node) => node.container?.id === container?.id),
  );
  return {
    warnings: memoryLossWarnings(nodesLosingDataByShard),
    nodeIds: [...new Set([...chosenNodes, ...affectedNodes].map(({ id }) => id))],
  };
}

/** @param byShard the nodes whose memory would be dropped */
function memoryLossWarnings(byShard: readonly (readonly NodeSnapshot[])[]): Text[] {
  const nodesWithMostKeys = byShard.flatMap((nodes) =>
    nodes.toSorted((a, b) => keyCountOf(b) - keyCountOf(a)).slice(0, 1),
  );
  const respondingNodes = nodesWithMostKeys.filter(observedRole);
  const unresponsiveNodes = nodesWithMostKeys.filter((node) => !observedRole(node));
  const keyCount = formatCount(respondingNodes.reduce((sum, node) => sum + keyCountOf(node), 0));
  const certainLoss = respondingNodes.some((node) => keyCountOf(node) > 0)
    ? text('Data that is only in memory will be lost: {0} (keys: {1})', joinNames(respondingNodes), keyCount)
    : text(
        'Data that is only in memory will be lost: {0} (functions or search indexes)',
        joinNames(respondingNodes),
      );
  const possibleLoss = text(
    'Data that is only in memory may be lost: {0} (not responding)',
    joinNames(unresponsiveNodes),
  );
  return [
    ...(respondingNodes.length > 0 ? [certainLoss] : []),
    ...(unresponsiveNodes.length > 0 ? [possibleLoss] : []),
  ];
}

/**
 * @param lossAcceptedNodeIds ids of the nodes whose keys the user has agreed to lose
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export async function prepareNodesForStop(
  { monitor, topology, operation }: TopologyOperationScope,
  nodeIds: readonly string[],
  lossAcceptedNodeIds: readonly string[],
  writeBlocks: WriteBlocks,
): Promise<Remark[]> {
  const analyzers = shardsContainingNodes(topology, nodeIds).map(
    (shard) => new ShardAnalyzer(monitor, topology, shard, operation),
  );
  try {
    const plans = await awaitAllThenThrow(
      analyzers.map(async (analyzer) => ({ reader: analyzer, ...(await previewStop(analyzer, nodeIds)) })),
    );
    const nodesLosingData = plans.map(({ reader: analyzer, losses }) =>
      losses.flatMap(({ node }) => (lossAcceptedNodeIds.includes(node) ? [] : analyzer.node(node))),
    );
    assertLossAccepted(operation, memoryLossWarnings(nodesLosingData), text('Nothing was changed.'));
    const remarks: Remark[] = [];
    for (const { reader: analyzer, steps } of plans) {
      remarks.push(...(await runBackupSteps(analyzer, steps, writeBlocks)));
      if (!hasMaster(analyzer.shard)) await blockReplicaPromotions(analyzer, steps);
    }
    return remarks;
  } finally {
    await awaitAllThenThrow(analyzers.map((analyzer) => analyzer.close()));
  }
}

const hasMaster = ({ nodes }: ShardNodes): boolean => nodes.some((node) => observedRole(node) === 'master');

/** For a shard whose master is down already. */
async function blockReplicaPromotions(
  analyzer: ShardAnalyzer,
  steps: ShardActionPlan['steps'],
): Promise<void> {
  const { monitor, topology, operation } = analyzer;
  const promotionBlocks = shardStepsOfKind(steps, 'hold');
  for (const { node } of shardStepsOfKind(steps, 'giveUp'))
    await recordDataLossConsent(analyzer, analyzer.node(node));
  if (promotionBlocks.length === 0) return;
  await operation.assertLockHeld?.();
  await awaitAllThenThrow(
    promotionBlocks.map(({ node }) => blockPromotion(monitor, topology, analyzer.node(node))),
  );
  await cancelableDelay(SENTINEL_INFO_REFRESH_WAIT_MS, operation.signal);
}

/**
 * If only a node's memory has the data, this waits until another node has copied it, and fails a master over.
 * @param mayLoseData whether the user has agreed to lose the keys of this node ({@link findLossesOfRestart})
 * @throws LossNotAcceptedFailure, Failure, Cancelled; the node must not be restarted then
 */
export async function prepareNodeForRestart(
  scope: OperationScope,
  nodeId: string,
  mayLoseData: boolean,
  writeBlocks: WriteBlocks,
): Promise<Remark[]> {
  const { monitor, operation } = scope;
  const server = monitor.store.findNode(nodeId);
  if (!server) return [];
  for (const deadline = performance.now() + COPY_TIMEOUT_MS; ; await cancelableDelay(250, operation.signal)) {
    const topology = await monitor.queryNodesOrThrow(server.topology.id);
    const [shard] = shardsContainingNodes(topology, [nodeId]);
    if (!shard) return [];
    const analyzer = new ShardAnalyzer(monitor, topology, shard, operation);
    try {
      const node = analyzer.node(nodeId);
      const plan = await analyzer.plan({ kind: 'restart', node: nodeId, acceptsLoss: false });
      const isRunning = ({ container }: NodeSnapshot): boolean => container?.state === 'running';
      const mayBeCopied =
        isRunning(node) && observedRole(node) !== 'replica' && shard.nodes.filter(isRunning).length > 1;
      if (plan.losses[0]?.kind === 'dropped' && mayBeCopied && performance.now() < deadline) {
        operation.reportStep(text('Waiting for a replica of {0} to catch up', node.name));
        continue;
      }
      if (!mayLoseData) refuseRestartIfLossy(analyzer, node, plan);
      const remarks = operation.acceptLoss ? [] : await runBackupSteps(analyzer, plan.steps, writeBlocks);
      if (shardStepsOfKind(plan.steps, 'handOver').length > 0)
        return [await failOverBeforeRestart(analyzer, node)];
      if (!hasMaster(shard)) {
        const stopPlan = await analyzer.plan({
          kind: 'stop',
          nodes: [nodeId],
          acceptsLoss: true,
          isPartOfRestart: true,
        });
        await blockReplicaPromotions(analyzer, stopPlan.steps);
      }
      return remarks;
    } finally {
      await analyzer.close();
    }
  }
}

function refuseRestartIfLossy(
  analyzer: ShardAnalyzer,
  node: NodeSnapshot,
  { losses: [loss] }: ShardActionPlan,
): void {
  if (!loss) return;
  const { what, next } = describeShardLoss(loss, (id) => analyzer.node(id).name);
  const otherNodes = analyzer.shard.nodes.filter((one) => one !== node);
  // Whatever the user accepts, a restart is not meant to empty a shard that has replicas.
  if (loss.kind === 'overwritten' || otherNodes.some((one) => isRunningOrPaused(one) && keyCountOf(one) > 0))
    assertLossAccepted(analyzer.operation, [what], next);
  else if (node.container?.state === 'paused')
    throw new Failure(what, { next: text('The container is paused. Unpause it first.') });
  else if (otherNodes.length > 0) throw new Failure(what, { next });
  else
    throw new Failure(what, {
      next: text('To restart it anyway, use {0} and accept the loss.', userActionTitle('restartNode')),
    });
}

async function failOverBeforeRestart(
  { monitor, topology, operation }: TopologyOperationScope,
  node: NodeSnapshot,
): Promise<Remark> {
  assertNoOpenSlots(node, topology);
  operation.reportStep(
    text('{0} keeps no data on disk, so a replica is promoted to master first', node.name),
  );
  const { to } = await runFailover({ monitor, operation }, topology.id, node.id);
  return { node: node.id, what: text('{1} became master, because {0} keeps no data on disk', node.name, to) };
}

/**
 * Runs before masters stop. One with open slots could only be replaced by a replica that loses track of their keys, so
 * the move of these slots is finished first. If that fails, shut-down.ts blocks the promotion of its replicas instead.
 * @throws LockLostFailure, Cancelled
 */
export async function finishOpenSlotsBeforeStop(
  topologyScope: TopologyOperationScope,
  stoppingIds: readonly string[],
): Promise<Remark[]> {
  const { monitor, topology, operation } = topologyScope;
  const master = topology.nodes.find(
    (node) =>
      stoppingIds.includes(node.id) &&
      observedRole(node) === 'master' &&
      shardOfNode(topology, node.id)?.replicas.some(
        (one) =>
          observedRole(one) === 'replica' &&
          !stoppingIds.includes(one.id) &&
          !replicaKnowsOpenSlots(one, node),
      ),
  );
  if (!master) return [];
  const { id, name } = master;
  try {
    const losslessOperation = { ...operation, acceptLoss: false };
    const { outcome } = await finishOpenSlotMoves(
      { monitor, operation: losslessOperation },
      new MigrationRegistry(),
      topology.id,
    );
    if (outcome === 'cancelled') throw new Cancelled();
    const what = text(
      'The interrupted slot move of {0} was finished first, because its replicas did not know about it',
      name,
    );
    return [{ node: id, what }];
  } catch (error) {
    if (!(error instanceof Failure) || error instanceof LockLostFailure) throw error;
    const what = text(
      'The interrupted slot move of {0} could not be finished: {1}',
      name,
      errorMessage(error),
    );
    return [{ node: id, what }];
  }
}
