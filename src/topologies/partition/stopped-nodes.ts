/** Brings back the nodes that were killed, stopped or removed during a partition, in which `start` is refused. */

import type { PartitionRecord } from '../../core/docker/records/partition-records';
import { readSentinelPauses } from '../../core/docker/records/shutdown-records';
import { startServerContainer } from '../../core/docker/servers/start-server';
import { startableNodes } from '../../core/model/capabilities';
import { reportsClusterDown } from '../../core/model/cluster-facts';
import { outageOf } from '../../core/model/health/outage';
import { joinFirstThreeNames } from '../../core/model/node-names';
import { isRunningAndConnected, isRunningOrPaused } from '../../core/model/node-presence';
import { areSeparatedByPartition } from '../../core/model/observed/partition';
import { isLoadingData } from '../../core/model/poll-results/poll-results';
import { LossNotAcceptedFailure } from '../../core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  dataNodes,
  mastersOf,
  observedRole,
  refusesOurPassword,
  requireContainer,
  sentinelNodes,
} from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import { poll } from '../../core/wait';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { awaitAllThenThrow, waitWithProgress } from '../nodes/wait';
import { blockPromotion, hasAutomaticFailover } from '../promotion-blocks/promotion-blocks';
import { releasePromotionBlocks } from '../promotion-blocks/release-promotion-blocks';
import { findStoppedNodeIds, startNodes, stopAndRebuildTopology } from '../start-stop/lifecycle';
import { resumePausedSentinels } from '../start-stop/outdated-sentinels';
import { NODE_RETURN_TIMEOUT_MS } from '../start-stop/topology-starter';
import { confirmNodesStarted } from '../verify/node-states';
import { findReplacingMaster, masterWithHighestEpochFor } from './plan-heal';

/** A server that was started a moment ago replies within this time, unless it has much data to load. */
const STARTUP_GRACE_MS = 5000;

const LOADING_TIMEOUT_MS = 60_000;

/** The topology, once the nodes that Docker has just killed are listed as stopped, and those it has started reply. */
export async function waitForRestartingNodes(
  { monitor, operation }: OperationScope,
  topologyId: string,
): Promise<TopologySnapshot> {
  const pendingNodesIn = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
    nodes.filter((node) => isRunningAndConnected(node) && !observedRole(node) && !refusesOurPassword(node));
  const query = (): Promise<TopologySnapshot> =>
    monitor.queryNodesOrThrow(topologyId, { relist: true, retry: true });
  const initialTopology = await query();
  const pendingNodes = pendingNodesIn(initialTopology);
  if (pendingNodes.length === 0) return initialTopology;
  const { reportStep: step, signal } = operation;
  await findStoppedNodeIds(
    monitor,
    pendingNodes.map(({ id }) => id),
    signal,
  );
  const graceDeadline = performance.now() + STARTUP_GRACE_MS;
  const isWaitOver = (currentTopology: TopologySnapshot): boolean =>
    !pendingNodesIn(currentTopology).some((node) => isLoadingData(node) || performance.now() < graceDeadline);
  return waitWithProgress(step, text('Waiting for {0} to respond', joinFirstThreeNames(pendingNodes)), () =>
    poll(query, isWaitOver, { timeoutMs: LOADING_TIMEOUT_MS, intervalMs: 100, signal }),
  );
}

/**
 * Creates the containers of removed nodes, because the others may take one of those for their master. A lost network is
 * left to {@link startStoppedNodes}: it needs all nodes stopped.
 * @throws Failure, Cancelled
 */
export async function recreateRemovedNodes(scope: TopologyOperationScope<NodeProvisioner>): Promise<void> {
  const { missingParts: missing } = scope.topology;
  if (missing && missing.nodes.length > 0 && !missing.isNetworkMissing && !missing.isNetworkHolderMissing)
    await stopAndRebuildTopology(scope);
}

/** The stopped sentinels that have to be asked first, since they may be the only ones to know which master was elected. */
export const sentinelsToStartFirst = (topology: TopologySnapshot): NodeSnapshot[] =>
  mastersOf(topology).length > 0 && !topology.missingParts
    ? sentinelNodes(topology).filter((node) => !isRunningOrPaused(node))
    : [];

/** @throws Failure, Cancelled */
export async function startSentinels(
  { monitor, operation }: OperationScope,
  sentinels: readonly NodeSnapshot[],
): Promise<void> {
  const engine = await monitor.connect();
  await operation.assertLockHeld?.();
  operation.reportStep(text('Starting {0}', joinFirstThreeNames(sentinels)));
  await awaitAllThenThrow(
    sentinels.map((node) => startServerContainer(engine, requireContainer(node).id, operation.signal)),
  );
}

/**
 * Keeps the nodes that a stopped master could not reach from being elected in its place, between the end of the cut and
 * its start. {@link startStoppedNodes} releases them.
 * @throws Failure
 */
export async function blockOutdatedReplicaPromotion(
  { monitor, topology, operation }: TopologyOperationScope,
  record: PartitionRecord,
): Promise<void> {
  if (!hasAutomaticFailover(topology)) return;
  const recordedPartition = {
    partition: { cutOffNodeIds: record.nodes.map(({ id }) => id), since: record.since },
  };
  for (const node of dataNodes(topology).filter(observedRole)) {
    const master = masterWithHighestEpochFor(node, topology);
    if (
      !master ||
      isRunningOrPaused(master) ||
      !(areSeparatedByPartition(recordedPartition, node, master) || findReplacingMaster(node, topology))
    )
      continue;
    await operation.assertLockHeld?.();
    await blockPromotion(monitor, topology, node);
  }
}

/**
 * Starts all stopped nodes as `start` does, and ends what an interrupted start has left.
 * @param backedUpNodeIds the ids of the nodes whose present data is in a backup
 * @returns remarks
 * @throws Failure, Cancelled
 */
export async function startStoppedNodes(
  scope: TopologyOperationScope<NodeProvisioner>,
  backedUpNodeIds: readonly string[],
): Promise<Text[]> {
  const { monitor, topology, operation } = scope;
  const ids = startableNodes(topology).map(({ id }) => id);
  const start = (acceptLoss: boolean): Promise<readonly Remark[]> =>
    startNodes({ monitor, operation: { ...operation, acceptLoss } }, ids, {
      afterPartition: { backedUpNodeIds },
    });
  const remarks: Remark[] = [];
  if (ids.length > 0) {
    // A start that may lose data makes no backups at all, whereas a heal gives up only those that fail.
    const startRemarks = await start(false).catch((error: unknown) => {
      if (error instanceof LossNotAcceptedFailure && operation.acceptLoss) return start(true);
      throw error;
    });
    remarks.push(...startRemarks, ...(await confirmNodesStarted({ monitor, operation }, ids)));
  }
  if ((await readSentinelPauses(await monitor.connect(), topology)).length > 0)
    remarks.push(...(await resumePausedSentinels({ monitor, operation }, topology.id)));
  if (ids.length === 0)
    remarks.push(...(await releasePromotionBlocks(scope, topology.id, { waitMs: NODE_RETURN_TIMEOUT_MS })));
  return remarks.map(({ what }) => what);
}

/** A cluster node that was in the minority waits for up to 5 s, and an election may have to come first. */
const WRITABLE_TIMEOUT_MS = 30_000;

/** @returns a remark if some data has no master that accepts writes by then @throws Failure, Cancelled */
export async function waitUntilWritable({
  monitor,
  topology,
  operation,
}: TopologyOperationScope): Promise<Text[]> {
  // Nodes that the user wires by hand may not be connected yet.
  if (topology.manualMode) return [];
  const isWritable = (currentTopology: TopologySnapshot): boolean =>
    !outageOf(currentTopology) && !mastersOf(currentTopology).some(reportsClusterDown);
  const pollOptions = { timeoutMs: WRITABLE_TIMEOUT_MS, intervalMs: 100, signal: operation.signal };
  const lastTopology = await waitWithProgress(
    operation.reportStep,
    text('Waiting until {0} is ready', topology.name),
    () => poll(() => monitor.queryNodesOrThrow(topology.id), isWritable, pollOptions),
  );
  return isWritable(lastTopology)
    ? []
    : [
        text(
          '{0} does not accept all writes yet. {1} shows the cause.',
          topology.name,
          userActionTitle('showStatus'),
        ),
      ];
}
