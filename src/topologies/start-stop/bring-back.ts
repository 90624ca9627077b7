import { readShutdownRecords } from '../../core/docker/records/shutdown-records';
import { warnOnError } from '../../core/model/failure';
import { LockLostFailure, type OperationContext } from '../../core/model/operation-context';
import type { TopologyReader } from '../../core/monitor/monitor-interfaces';
import { topologiesContainingNodes } from '../newest-copy/find-shards';
import type { OperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { awaitAllThenThrow } from '../nodes/wait';
import { type LockAwareChange, runLockedIfNeeded } from '../operations/locks';
import type { StartNodesOptions } from './prepare-starts';
import { NODE_RETURN_TIMEOUT_MS, TopologyStarter } from './topology-starter';

/** Starts, unpauses or reconnects the containers of some nodes. A paused one may have been ended meanwhile. */
type StartContainers = (nodeIds: readonly string[], operation: OperationContext) => Promise<unknown>;

/**
 * The counterpart of shut-down.ts. All nodes that are stopped, paused or cut off become reachable again through this
 * function. It follows the steps of the shard planners, and lets no client write to a node before that node has its
 * role.
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export function startNodesSafely(
  scope: OperationScope,
  nodeIds: readonly string[],
  startContainers: StartContainers,
  options: StartNodesOptions = {},
): Promise<Remark[]> {
  return runLockedIfNeeded(scope, (operation) =>
    prepareSafeStart({ ...scope, operation }, nodeIds, startContainers, options),
  );
}

/** Reads how the nodes went down. Their return needs the lock only to change other nodes than these. @throws Failure */
async function prepareSafeStart(
  scope: OperationScope,
  nodeIds: readonly string[],
  startContainers: StartContainers,
  options: StartNodesOptions,
): Promise<LockAwareChange<Remark[]>> {
  const { monitor, operation } = scope;
  const engine = await monitor.connect();
  const starters = await awaitAllThenThrow(
    topologiesContainingNodes(monitor, nodeIds).map(async (topology) => {
      const containerIds = topology.nodes.flatMap(({ container }) => container?.id ?? []);
      const records = await readShutdownRecords(engine, topology.id, containerIds);
      return new TopologyStarter(monitor, topology, nodeIds, records, operation, options);
    }),
  );
  return {
    prefersLock: () => someInOrder(starters, (starter) => starter.wouldBenefitFromLock()),
    warningWithoutLock: 'starting without a hold on the sentinels',
    requiresLock: () => someInOrder(starters, (starter) => starter.requiresLock()),
    run: () => runStarters(scope, starters, nodeIds, startContainers),
  };
}

async function someInOrder<T>(items: readonly T[], test: (item: T) => Promise<boolean>): Promise<boolean> {
  for (const item of items) if (await test(item)) return true;
  return false;
}

/**
 * Without the lock, each starter must have answered `requiresLock` with false, which plans it.
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
async function runStarters(
  { monitor, operation }: OperationScope<TopologyReader>,
  starters: readonly TopologyStarter[],
  nodeIds: readonly string[],
  startContainers: StartContainers,
): Promise<Remark[]> {
  const startAll = async (ids: readonly string[]): Promise<void> => {
    if (ids.length === 0) return;
    for (const starter of starters) await starter.beforeStart(ids);
    await startContainers(ids, operation);
    // Not cancellable: a replica that has started needs its promotion block.
    await awaitAllThenThrow(starters.map((one) => one.afterStart(ids)));
  };
  const finishStarters = async (waitMs: number): Promise<Remark[]> =>
    (await awaitAllThenThrow(starters.map((one) => one.waitAndCleanUp(waitMs)))).flat();
  try {
    if (!operation.withDeferredLock) for (const starter of starters) await starter.plan();
    for (const starter of starters) await starter.prepare();
    const idsToStartFirst = starters.flatMap((one) => one.idsToStartFirst);
    await startAll(idsToStartFirst);
    const idsToStartBeforePromotion = starters
      .flatMap((one) => one.idsToStartBeforePromotion)
      .filter((id) => !idsToStartFirst.includes(id));
    await startAll(idsToStartBeforePromotion);
    for (const starter of starters) await starter.assignRoles();
    // A sentinel exits if it cannot resolve the name of a master that was still stopped.
    const isStarted = (id: string): boolean =>
      idsToStartFirst.includes(id) ||
      (idsToStartBeforePromotion.includes(id) &&
        monitor.store.findNode(id)?.node.container?.state === 'running');
    for (const starter of starters) await starter.startReplacedMasters(startAll);
    const replacedMasterIds = starters.flatMap((one) => one.replacedMasterIds);
    const otherIds = nodeIds.filter((id) => !isStarted(id) && !replacedMasterIds.includes(id));
    // Each of these accepts writes until it is told not to, so it does not wait for the start of others.
    const idsToDemote = otherIds.filter((id) =>
      starters.some((one) => one.idsToDemoteAfterStart.includes(id)),
    );
    for (const id of idsToDemote) await startAll([id]);
    await startAll(otherIds.filter((id) => !idsToDemote.includes(id)));
    for (const starter of starters) await starter.finishRoleChanges();
  } catch (error) {
    if (!(error instanceof LockLostFailure))
      await finishStarters(0).catch(warnOnError(monitor.log, 'releasing holds'));
    throw error;
  }
  return finishStarters(NODE_RETURN_TIMEOUT_MS);
}
