import type { Application } from '../core/application';
import { assertActionPossible } from '../core/model/conditions';
import { areAllNodesStopped } from '../core/model/container-capabilities';
import type { OperationContext } from '../core/model/operation-context';
import type { TopologySnapshot } from '../core/model/snapshot';
import { isReadOnly, readOnlyFailure } from '../core/model/sources';
import { runAsActivityEntry } from './operations/activity-entry';
import { runWithLockMode } from './operations/locks';
import {
  latestSnapshot,
  type OperationOptions,
  type OperationRun,
  operationChangesNodes,
} from './operations/operation-run';
import {
  prepareServersForOperation,
  tidyUpServersAfterFailure,
  tidyUpServersAfterOperation,
} from './operations/server-upkeep';
import { makeTopologyPermanent } from './temporary/keep-topology';
import { withUncountedReads } from './temporary/read-unused-topology';

/**
 * Runs an operation on a topology. The editor, the API and the assistant tools all lock here, so operations can call
 * each other freely. A topology that a run has left behind becomes an ordinary one first, unless the operation leaves
 * nothing there.
 * @throws Failure if another operation holds the topology; what `action` throws
 */
export async function runOperation<O extends OperationContext, T>(
  app: Application,
  topology: TopologySnapshot,
  options: OperationOptions<T>,
  operation: O,
  action: (operation: O) => Promise<T>,
): Promise<T> {
  // This also applies to operations that take no lock.
  if (isReadOnly(topology)) throw readOnlyFailure();
  if (!options.leavesNoUserChanges) await makeTopologyPermanent(app, topology, operation);
  const run = { app, topology, options };
  return runWithLockMode(run, operation, (context) => runStages(run, context, action));
}

async function runStages<O extends OperationContext, T>(
  run: OperationRun<T>,
  operation: O,
  action: (operation: O) => Promise<T>,
): Promise<T> {
  assertChangeAllowed(run);
  const stoppedNodeIds = await prepareServersForOperation(run, operation);
  let result: T;
  try {
    result = await runAsActivityEntry(run, () => runWithEffectsShown(run, operation, action));
  } catch (error) {
    await tidyUpServersAfterFailure(run, error);
    throw error;
  }
  await tidyUpServersAfterOperation(run, operation, stoppedNodeIds);
  return result;
}

/** @throws Failure if the topology's state, such as a partition, forbids the change */
function assertChangeAllowed(run: OperationRun): void {
  const {
    intendedEffects: effects,
    leavesNoUserChanges,
    isAllowedDuringPartition = leavesNoUserChanges || effects?.removesAll,
  } = run.options;
  if ((operationChangesNodes(run) || effects?.starts) && !isAllowedDuringPartition)
    assertActionPossible(latestSnapshot(run), 'change');
}

/** Runs `action`, while this process's views show its intended effects instead of their symptoms. */
async function runWithEffectsShown<O extends OperationContext, T>(
  run: OperationRun<T>,
  operation: O,
  action: (operation: O) => Promise<T>,
): Promise<T> {
  const { app, topology } = run;
  const {
    progressTitle,
    intendedEffects: effects,
    leavesNoUserChanges,
    hasSucceeded = () => true,
  } = run.options;
  const endOperation =
    effects && app.monitor.store.runningOperations.begin(topology.id, progressTitle, effects);
  const endAsFailed = (): void => endOperation?.(false);
  operation.signal.addEventListener('abort', endAsFailed);
  try {
    const result = await (leavesNoUserChanges
      ? withUncountedReads(app, topology, () => action(operation))
      : action(operation));
    endOperation?.(hasSucceeded(result) && !areAllNodesStopped(latestSnapshot(run)));
    return result;
  } finally {
    operation.signal.removeEventListener('abort', endAsFailed);
    endAsFailed();
  }
}
