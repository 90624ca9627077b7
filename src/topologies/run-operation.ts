import type { ActivityLogs, OperationStart } from '../core/activity/activity-logs';
import type { Application } from '../core/application';
import { removeUnstartedHelpersOfVolume } from '../core/docker/containers/helper-container';
import { listBackupVolumes, removeVolume } from '../core/docker/volumes/volumes';
import { isWorkLeaseOf, revokeWorkLeases, takeWorkLease } from '../core/locks/work-lease';
import type { ActivitySeverity } from '../core/model/activity-entry';
import { isStopped } from '../core/model/capabilities';
import { assertActionPossible } from '../core/model/conditions';
import { Cancelled, describeWithCause, errorMessage, Failure, warnOnError } from '../core/model/failure';
import { hasProcess } from '../core/model/node-presence';
import { LockLost, type OperationContext } from '../core/model/operation-context';
import type { OperationEffects, TopologySnapshot } from '../core/model/snapshot';
import { isReadOnly, readOnlyFailure } from '../core/model/sources';
import { joinTexts, type Text, text } from '../core/model/text';
import type { NodeControl } from '../core/monitor/roles';
import { TopologyBusy } from '../core/sessions/topology-locks';
import { LABEL } from '../core/stored/labels';
import { cancelableDelay } from '../core/wait';
import { refreshTimeSeries } from './nodes/refresh-time-series';
import { secureSentinels } from './servers/secure-sentinels';
import { makeTopologyPermanent } from './temporary/keep-topology';
import { withUncountedReads } from './temporary/read-unused-topology';
import { undoLeftoverChanges } from './temporary-changes/undo-leftover-changes';

interface OperationOutcome {
  readonly severity: ActivitySeverity;
  readonly what: Text;
}

/** How an operation appears to others. */
interface OperationOptions<T> {
  /** Shown to anyone who tries to start another operation on the topology. */
  readonly doing: Text;
  /** The operation's intended effects, which views then show as `doing`. Without them, it explains no symptom. */
  readonly effects?: OperationEffects | undefined;
  /** For an operation that also returns when it was canceled. */
  readonly hasSucceeded?: (result: T) => boolean;
  /**
   * Whether the topology is locked meanwhile; true by default. False for fault injection, which must be possible at any
   * time, and for operations that only read. With `ifNeeded`, the operation gets `withLock`, and decides itself.
   */
  readonly exclusive?: boolean | 'ifNeeded';
  /** Set if the operation starts servers, whose modules then lack the settings that they were sent before. */
  readonly startsNodes?: boolean;
  /** True if it leaves nothing in the topology that the user would miss, so that runs may still reuse or remove it. */
  readonly leavesNothing?: boolean;
  /** Set if it may lock a topology that is partitioned. So may removals, and operations that leave nothing. */
  readonly duringPartition?: boolean;
  /**
   * The activity entry, which also collects the engine events of the topology's nodes. Without it, the operation writes
   * to the activity itself.
   */
  readonly entry?: Omit<OperationStart, 'what'> & {
    readonly describeOutcome: (result: T) => OperationOutcome;
  };
}

/**
 * Runs an operation on a topology. The editor, the API and the assistant tools all lock here and the operations
 * themselves never do, so operations can call each other freely. A topology that a run has left behind becomes an
 * ordinary one first, unless the operation leaves nothing there.
 * @throws Failure if another operation holds the topology; what `action` throws
 */
export async function runOperation<O extends OperationContext, T>(
  app: Application,
  topology: TopologySnapshot,
  {
    doing,
    effects,
    hasSucceeded = () => true,
    exclusive = true,
    startsNodes,
    leavesNothing = false,
    duringPartition = leavesNothing || effects?.removesAll,
    entry,
  }: OperationOptions<T>,
  operation: O,
  action: (operation: O) => Promise<T>,
): Promise<T> {
  const { locks, monitor, activity } = app;
  // This also applies to operations that take no lock.
  if (isReadOnly(topology)) throw readOnlyFailure();
  if (!leavesNothing) await makeTopologyPermanent(app, topology, operation);
  const runTracked = async (context: O): Promise<T> => {
    const endOperation = effects && monitor.store.runningOperations.begin(topology.id, doing, effects);
    const endAsFailed = (): void => endOperation?.(false);
    context.signal.addEventListener('abort', endAsFailed);
    try {
      const result = await (leavesNothing
        ? withUncountedReads(app, topology, () => action(context))
        : action(context));
      endOperation?.(hasSucceeded(result) && !isStopped(monitor.store.get(topology.id) ?? topology));
      return result;
    } finally {
      context.signal.removeEventListener('abort', endAsFailed);
      endAsFailed();
    }
  };
  const undoOthers = async (startedNodeIds?: readonly string[]): Promise<void> => {
    if (!monitor.store.get(topology.id)?.temporaryChanges) return;
    for (const remark of await undoLeftoverChanges(monitor, topology.id, startedNodeIds))
      (operation.onRemark ?? app.notify)(remark);
  };
  const runWithHooks = async (context: O): Promise<T> => {
    // Other operations only read, or inject a fault.
    const changesNodes = exclusive === true || startsNodes;
    if ((changesNodes || effects?.starts) && !duringPartition)
      assertActionPossible(monitor.store.get(topology.id) ?? topology, 'change');
    if (startsNodes || effects?.starts) await secureSentinels(monitor, topology.id);
    await undoOthers();
    const stoppedNodes = (monitor.store.get(topology.id) ?? topology).nodes.filter(
      (node) => !hasProcess(node),
    );
    const result = await (entry
      ? runAsActivityEntry(activity, topology.id, { what: doing, ...entry }, () => runTracked(context))
      : runTracked(context)
    ).catch(async (error: unknown) => {
      // It may have started nodes or moved slots before it failed.
      if (changesNodes && !(error instanceof LockLost)) await refreshTimeSeries(monitor, topology.id);
      throw error;
    });
    // A node that was paused or down when an earlier operation ended may come back with that one's temporary changes.
    if (changesNodes || entry?.stepActions.includes('unpause'))
      await undoOthers(stoppedNodes.map(({ id }) => id));
    if (changesNodes) await refreshTimeSeries(monitor, topology.id, startsNodes ? context : undefined);
    if (changesNodes || entry?.stepActions.includes('unpause')) await secureSentinels(monitor, topology.id);
    return result;
  };
  const announcement = effects && {
    topology: topology.id,
    origin: monitor.store.runningOperations.origin,
    doing,
    effects,
  };
  const runUnlocked = async (context: O): Promise<T> => {
    if (!announcement) return runWithHooks(context);
    // Nodes must also start on a Swarm without managers, which has no leases.
    const workLease = await monitor
      .connect()
      .then((engine) => takeWorkLease(engine, topology.id, monitor.log, undefined, announcement))
      .catch(warnOnError(monitor.log, `announcing an operation on ${topology.name}`));
    return runWithHooks(context).finally(() => workLease?.release());
  };
  if (!exclusive) return runUnlocked(operation);
  const runLocked = <P extends OperationContext, R>(
    outer: P,
    lockedAction: (context: P) => Promise<R>,
  ): Promise<R> =>
    locks.whileLocked(
      monitor,
      topology,
      doing,
      outer,
      async (context) => {
        await clearEndedWork(monitor, topology.id);
        return lockedAction(context);
      },
      exclusive === true ? announcement : undefined,
    );
  // An operation on several topologies has to lock the outer ones too.
  const runWithAllLocks = <R>(lockedAction: (context: O) => Promise<R>): Promise<R> =>
    operation.withLock
      ? operation.withLock((outer) =>
          runLocked({ ...operation, ...outer, withLock: undefined }, lockedAction),
        )
      : runLocked(operation, lockedAction);
  if (exclusive === true) return runWithAllLocks(runWithHooks);
  const withLock: OperationContext['withLock'] = async (lockedAction) => {
    for (
      const deadline = performance.now() + SAME_KIND_WAIT_TIMEOUT_MS;
      ;
      await cancelableDelay(200, operation.signal)
    )
      try {
        return await runWithAllLocks(lockedAction);
      } catch (error) {
        // Scripts start several nodes side by side, so operations of the same kind take turns.
        if (
          !(error instanceof TopologyBusy) ||
          error.doing?.key !== doing.key ||
          performance.now() > deadline
        )
          throw error;
        operation.step(text('Waiting for another operation on {0} to finish', topology.name));
      }
  };
  return runUnlocked({ ...operation, withLock });
}

/** How long an operation waits for another of its kind, in ms. */
const SAME_KIND_WAIT_TIMEOUT_MS = 120_000;

/** Runs `action` as an activity entry that collects the engine events meanwhile and ends with the outcome. */
async function runAsActivityEntry<T>(
  activity: ActivityLogs,
  topologyId: string,
  {
    describeOutcome,
    ...start
  }: OperationStart & { readonly describeOutcome: (result: T) => OperationOutcome },
  action: () => Promise<T>,
): Promise<T> {
  const endEntry = activity.beginOperation(topologyId, start);
  try {
    const result = await action();
    endEntry(describeOutcome(result));
    return result;
  } catch (error) {
    endEntry(failedOutcome(start.what, error));
    throw error;
  }
}

/** The outcome of an operation, followed by its remarks. */
export const outcomeWithRemarks =
  (successMessage: Text) =>
  (remarks: readonly Text[]): OperationOutcome => {
    const joinedRemarks = joinTexts(remarks, ' ');
    return joinedRemarks
      ? { severity: 'warning', what: text('{0}. {1}', successMessage, joinedRemarks) }
      : { severity: 'good', what: successMessage };
  };

/** The activity's description of an operation that failed or was canceled. */
export function failedOutcome(doing: Text, error: unknown): OperationOutcome {
  if (error instanceof Cancelled) return { severity: 'info', what: text('{0}: canceled', doing) };
  if (!(error instanceof Failure))
    return { severity: 'error', what: text('{0}: {1}', doing, errorMessage(error)) };
  return { severity: 'error', what: describeWithCause(error) };
}

/**
 * Takes over from processes that have stopped working on a topology: revokes their leases, so that they do nothing more
 * should they wake up, and deletes the copies of the files that they were importing. The caller holds the topology's lock.
 * @throws Failure
 */
async function clearEndedWork(monitor: NodeControl, topologyId: string): Promise<void> {
  const engine = await monitor.connect();
  // Volumes are listed before leases. An import takes its lease before it creates its volume,
  // so in the other order, one that has just begun could seem to have no lease, and lose its volume.
  const volumes = await listBackupVolumes(engine);
  const hasEnded = await monitor.readWorkEndedCheck(topologyId);
  await revokeWorkLeases(engine, topologyId, hasEnded);
  for (const { name, labels } of volumes) {
    const creator = labels[LABEL.creator] ?? '';
    if (!isWorkLeaseOf(topologyId, creator) || !hasEnded(creator)) continue;
    try {
      await removeUnstartedHelpersOfVolume(engine, name);
      await removeVolume(engine, name);
    } catch (error) {
      // Say the importing process is suspended, not dead.
      // The volume is then still mounted, and stays in the list of backups.
      monitor.log.warn(`the copy of an interrupted import was not deleted: ${errorMessage(error)}`);
    }
  }
}
