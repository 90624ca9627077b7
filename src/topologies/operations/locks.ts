/**
 * The one place that takes the lock of a topology. Most operations hold it from start to end. Those that must be possible
 * beside another operation, such as starting a crashed master, get it only for the steps that need it.
 */

import type { OperationAnnouncement } from '../../core/locks/announcement';
import { takeOperationLease } from '../../core/locks/operation-lease';
import { errorMessage, Failure, warnOnError } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import type { TopologyReader } from '../../core/monitor/monitor-interfaces';
import { TopologyBusyFailure } from '../../core/sessions/topology-locks';
import { cancelableDelay } from '../../core/wait';
import type { OperationScope } from '../nodes/operation-scope';
import { cleanUpAbandonedOperations } from './abandoned-operations';
import type { OperationRun } from './operation-run';

/** How long an operation waits for another of its kind. */
const SAME_KIND_WAIT_TIMEOUT_MS = 120_000;

const LOCK_RETRY_DELAY_MS = 200;

type OperationCallback<O, T> = (operation: O) => Promise<T>;

/**
 * Runs `action` with the lock, without it, or with the means to get it later, as the option `takesLock` says.
 * @throws TopologyBusyFailure; what `action` throws
 */
export function runWithLockMode<O extends OperationContext, T>(
  run: OperationRun,
  operation: O,
  action: OperationCallback<O, T>,
): Promise<T> {
  const { takesLock: exclusive = true } = run.options;
  if (exclusive === true) return runWithAllLocks(run, operation, action, announcementOf(run));
  if (exclusive === false) return runWithAnnouncementOnly(run, operation, action);
  const withLock: OperationContext['withDeferredLock'] = (step) => waitForTurnAndLock(run, operation, step);
  return runWithAnnouncementOnly(run, { ...operation, withDeferredLock: withLock }, action);
}

/** Tells other processes which symptoms the operation causes. Undefined if it declares no effects. */
function announcementOf({ app, topology, options }: OperationRun): OperationAnnouncement | undefined {
  const { progressTitle, intendedEffects: effects } = options;
  return (
    effects && {
      topology: topology.id,
      origin: app.monitor.store.runningOperations.originId,
      doing: progressTitle,
      effects,
    }
  );
}

/** Without the lock, a lease that excludes nobody carries the announcement. */
async function runWithAnnouncementOnly<O, T>(
  run: OperationRun,
  operation: O,
  action: OperationCallback<O, T>,
): Promise<T> {
  const announcement = announcementOf(run);
  if (!announcement) return action(operation);
  const { monitor } = run.app;
  const { id, name } = run.topology;
  // Nodes must also start on a Swarm without managers, which has no leases.
  const operationLease = await monitor
    .connect()
    .then((engine) => takeOperationLease(engine, id, monitor.log, undefined, announcement))
    .catch(warnOnError(monitor.log, `announcing an operation on ${name}`));
  return action(operation).finally(() => operationLease?.release());
}

/** Scripts start several nodes side by side, so operations of the same kind take turns. */
async function waitForTurnAndLock<T>(
  run: OperationRun,
  operation: OperationContext,
  action: OperationCallback<OperationContext, T>,
): Promise<T> {
  const deadline = performance.now() + SAME_KIND_WAIT_TIMEOUT_MS;
  while (true) {
    try {
      return await runWithAllLocks(run, operation, action);
    } catch (error) {
      const isSameKind =
        error instanceof TopologyBusyFailure &&
        error.blockingOperation?.key === run.options.progressTitle.key;
      if (!isSameKind || performance.now() > deadline) throw error;
    }
    operation.reportStep(text('Waiting for another operation on {0} to finish', run.topology.name));
    await cancelableDelay(LOCK_RETRY_DELAY_MS, operation.signal);
  }
}

/** An operation on several topologies has to lock the outer ones too. */
function runWithAllLocks<O extends OperationContext, T>(
  run: OperationRun,
  operation: O,
  action: OperationCallback<O, T>,
  announcement?: OperationAnnouncement,
): Promise<T> {
  if (!operation.withDeferredLock) return runWithTopologyLock(run, operation, action, announcement);
  return operation.withDeferredLock((outerOperation) =>
    runWithTopologyLock(
      run,
      { ...operation, ...outerOperation, withDeferredLock: undefined },
      action,
      announcement,
    ),
  );
}

function runWithTopologyLock<O extends OperationContext, T>(
  { app: { locks, monitor }, topology, options }: OperationRun,
  operation: O,
  action: OperationCallback<O, T>,
  announcement: OperationAnnouncement | undefined,
): Promise<T> {
  const takeOverAndRun = async (lockedOperation: O): Promise<T> => {
    await cleanUpAbandonedOperations(monitor, topology.id);
    return action(lockedOperation);
  };
  return locks.whileLocked(monitor, topology, options.progressTitle, operation, takeOverAndRun, announcement);
}

/**
 * Runs a step that needs the lock. If the operation locks only when needed, the lock is taken for that step.
 * @throws TopologyBusyFailure; what `step` throws
 */
export const runLockedStep = <T>(
  operation: OperationContext,
  step: OperationCallback<OperationContext, T>,
): Promise<T> => (operation.withDeferredLock ? operation.withDeferredLock(step) : step(operation));

/** A change that has looked at the topology, and can tell whether it concerns other operations. */
export interface LockAwareChange<T> {
  /** Whether the change is safer with the lock, but possible without it. */
  prefersLock(): Promise<boolean>;
  /** What the log says if the change goes on without the lock that it wants. */
  readonly warningWithoutLock: string;
  /** Whether the change is impossible without the lock. It is always asked before a run without the lock. */
  requiresLock(): Promise<boolean>;
  run(): Promise<T>;
}

/**
 * Prepares a change and runs it. If the operation locks only when needed, the lock is taken only if the change asks for
 * it. The change is then prepared again, since any other operation may have run in between.
 * @throws TopologyBusyFailure if the change needs the lock; what the change throws
 */
export async function runLockedIfNeeded<T>(
  { monitor, operation }: OperationScope<TopologyReader>,
  prepare: OperationCallback<OperationContext, LockAwareChange<T>>,
): Promise<T> {
  const change = await prepare(operation);
  const { withDeferredLock: withLock } = operation;
  if (!withLock) return change.run();
  let hasLock = false;
  const prepareAgainAndRun = async (lockedOperation: OperationContext): Promise<T> => {
    hasLock = true;
    await monitor.relistTopologies();
    return (await prepare(lockedOperation)).run();
  };
  try {
    if (await change.prefersLock()) return await withLock(prepareAgainAndRun);
  } catch (error) {
    // A master that has crashed during another operation must still be able to start.
    if (hasLock || !(error instanceof Failure)) throw error;
    monitor.log.warn(`${change.warningWithoutLock}: ${errorMessage(error)}`);
  }
  return (await change.requiresLock()) ? withLock(prepareAgainAndRun) : change.run();
}
