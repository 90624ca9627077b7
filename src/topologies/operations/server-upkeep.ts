/** What must happen to the servers before and after any operation. */

import { isRunningOrPaused } from '../../core/model/node-presence';
import { LockLostFailure, type OperationContext } from '../../core/model/operation-context';
import { refreshTimeSeriesClusterMap } from '../nodes/refresh-time-series';
import { addAclUsersToSentinels } from '../servers/secure-sentinels';
import { undoLeftoverChanges } from '../temporary-changes/undo-leftover-changes';
import { latestSnapshot, type OperationRun, operationChangesNodes } from './operation-run';

/**
 * Secures the sentinels before nodes start, and undoes the temporary changes and lockouts of interrupted operations.
 * @returns the ids of the nodes that are stopped, for {@link tidyUpServersAfterOperation}
 */
export async function prepareServersForOperation(
  run: OperationRun,
  operation: OperationContext,
): Promise<string[]> {
  const { app, topology, options } = run;
  if (options.startsNodes || options.intendedEffects?.starts)
    await addAclUsersToSentinels(app.monitor, topology.id);
  await undoAndReportLeftovers(run, operation);
  return latestSnapshot(run)
    .nodes.filter((node) => !isRunningOrPaused(node))
    .map(({ id }) => id);
}

/** Brings the servers up to date that the operation has changed, started or unpaused. */
export async function tidyUpServersAfterOperation(
  run: OperationRun,
  operation: OperationContext,
  previouslyStoppedIds: readonly string[],
): Promise<void> {
  const { app, topology, options } = run;
  if (!operationChangesNodes(run) && !options.activityEntry?.actionsShownAsSteps.includes('unpause')) return;
  // A node that was paused or down when an earlier operation ended may come back with that one's temporary changes.
  await undoAndReportLeftovers(run, operation, previouslyStoppedIds);
  if (operationChangesNodes(run))
    await refreshTimeSeriesClusterMap(app.monitor, topology.id, options.startsNodes ? operation : undefined);
  await addAclUsersToSentinels(app.monitor, topology.id);
}

/** An operation may have started nodes or moved slots before it failed. */
export async function tidyUpServersAfterFailure(run: OperationRun, error: unknown): Promise<void> {
  if (operationChangesNodes(run) && !(error instanceof LockLostFailure))
    await refreshTimeSeriesClusterMap(run.app.monitor, run.topology.id);
}

async function undoAndReportLeftovers(
  { app, topology }: OperationRun,
  operation: OperationContext,
  startedNodeIds?: readonly string[],
): Promise<void> {
  if (!app.monitor.store.get(topology.id)?.temporaryChanges) return;
  for (const remark of await undoLeftoverChanges(app.monitor, topology.id, startedNodeIds))
    (operation.onRemark ?? app.notify)(remark);
}
