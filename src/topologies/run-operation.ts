import type { Severity } from '../core/activity/entry';
import type { OperationStart, Timelines } from '../core/activity/timelines';
import type { Application } from '../core/application';
import { removeNeverStarted } from '../core/docker/containers/helper-container';
import { LABEL } from '../core/docker/labels';
import { listBackupVolumes, removeVolume } from '../core/docker/volumes/volumes';
import { TopologyBusy } from '../core/locks/topology-locks';
import { beginWork, isWorkOn, revokeWork } from '../core/locks/work-lease';
import { isStopped } from '../core/model/capabilities';
import { assertPossible } from '../core/model/conditions';
import { Cancelled, errorMessage, Failure, warnOf, withCause } from '../core/model/failure';
import { isUp } from '../core/model/node-presence';
import { LockLost, type OperationContext } from '../core/model/operation-context';
import type { Effects, TopologySnapshot } from '../core/model/snapshot';
import { isReadOnly, readOnlyFailure } from '../core/model/sources';
import { joinTexts, type Text, text } from '../core/model/text';
import type { NodeControl } from '../core/monitor/roles';
import { rest } from '../core/wait';
import { refreshTimeSeries } from './nodes/modules';
import { closeSentinels } from './servers/close-sentinels';
import { keepTopology, whileReading } from './temporary/keep-topology';
import { undoLeftChanges } from './temporary-changes/undo-left-changes';

interface Ending {
  readonly severity: Severity;
  readonly what: Text;
}

/** How an operation appears to others. */
interface Shown<T> {
  /** Shown to anyone who tries to start another operation on the topology. */
  readonly doing: Text;
  /** What it does on purpose, which views then show as `doing`. Without them, it explains no symptom. */
  readonly effects?: Effects | undefined;
  /** For an operation that also returns when it was canceled. */
  readonly hasSucceeded?: (result: T) => boolean;
  /**
   * Whether the topology is locked meanwhile; true by default. False for fault injection, which must be possible at any
   * time, and for operations that only read. With `ifNeeded`, the operation gets `withLock`, and decides itself.
   */
  readonly exclusive?: boolean | 'ifNeeded';
  /** Set if it starts servers, which then know nothing of what their modules were told before. */
  readonly startsNodes?: boolean;
  /** True if it leaves nothing in the topology that the user would miss, so that runs may still reuse or remove it. */
  readonly leavesNothing?: boolean;
  /** Set if it may lock a topology that is partitioned. So may removals, and operations that leave nothing. */
  readonly duringPartition?: boolean;
  /**
   * The timeline entry, which also collects the engine events of the topology's nodes. Without it, the operation writes
   * to the timeline itself.
   */
  readonly entry?: Omit<OperationStart, 'what'> & { readonly ended: (result: T) => Ending };
}

/**
 * Runs an operation on a topology. The editor, the API and the assistant tools all lock here and the operations
 * themselves never do, so operations can call each other freely. A topology that a run has left behind becomes an
 * ordinary one first, unless the operation leaves nothing there.
 * @throws Failure if another operation holds the topology; what `act` throws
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
  }: Shown<T>,
  operation: O,
  act: (operation: O) => Promise<T>,
): Promise<T> {
  const { locks, monitor, timeline } = app;
  // Also those that take no lock.
  if (isReadOnly(topology)) throw readOnlyFailure();
  if (!leavesNothing) await keepTopology(app, topology, operation);
  const acted = async (own: O): Promise<T> => {
    const end = effects && monitor.store.activities.begin(topology.id, doing, effects);
    const giveUp = (): void => end?.(false);
    own.signal.addEventListener('abort', giveUp);
    try {
      const result = await (leavesNothing ? whileReading(app, topology, () => act(own)) : act(own));
      end?.(hasSucceeded(result) && !isStopped(monitor.store.get(topology.id) ?? topology));
      return result;
    } finally {
      own.signal.removeEventListener('abort', giveUp);
      giveUp();
    }
  };
  const undoOthers = async (started?: readonly string[]): Promise<void> => {
    if (!monitor.store.get(topology.id)?.temporaryChanges) return;
    for (const note of await undoLeftChanges(monitor, topology.id, started))
      (operation.onRemark ?? app.notify)(note);
  };
  const told = async (own: O): Promise<T> => {
    // Other operations only read, or inject a fault.
    const changesNodes = exclusive === true || startsNodes;
    if ((changesNodes || effects?.starts) && !duringPartition)
      assertPossible(monitor.store.get(topology.id) ?? topology, 'change');
    if (startsNodes || effects?.starts) await closeSentinels(monitor, topology.id);
    await undoOthers();
    const stopped = (monitor.store.get(topology.id) ?? topology).nodes.filter((node) => !isUp(node));
    const result = await (entry
      ? onTimeline(timeline, topology.id, { what: doing, ...entry }, () => acted(own))
      : acted(own)
    ).catch(async (error: unknown) => {
      // It may have started nodes or moved slots before it failed.
      if (changesNodes && !(error instanceof LockLost)) await refreshTimeSeries(monitor, topology.id);
      throw error;
    });
    // A node that was paused or down when an earlier operation ended may come back with that one's temporary changes.
    if (changesNodes || entry?.gathers.includes('unpause')) await undoOthers(stopped.map(({ id }) => id));
    if (changesNodes) await refreshTimeSeries(monitor, topology.id, startsNodes ? own : undefined);
    if (changesNodes || entry?.gathers.includes('unpause')) await closeSentinels(monitor, topology.id);
    return result;
  };
  const announcement = effects && {
    topology: topology.id,
    origin: monitor.store.activities.origin,
    doing,
    effects,
  };
  const unlocked = async (own: O): Promise<T> => {
    if (!announcement) return told(own);
    // Nodes must also start on a Swarm without managers, which has no leases.
    const work = await monitor
      .connect()
      .then((engine) => beginWork(engine, topology.id, monitor.log, undefined, announcement))
      .catch(warnOf(monitor.log, `announcing an operation on ${topology.name}`));
    return told(own).finally(() => work?.release());
  };
  if (!exclusive) return unlocked(operation);
  const lock = <P extends OperationContext, R>(outer: P, locked: (own: P) => Promise<R>): Promise<R> =>
    locks.whileLocked(
      monitor,
      topology,
      doing,
      outer,
      async (own) => {
        await clearEndedWork(monitor, topology.id);
        return locked(own);
      },
      exclusive === true ? announcement : undefined,
    );
  // An operation on several topologies has to lock the outer ones too.
  const lockAll = <R>(locked: (own: O) => Promise<R>): Promise<R> =>
    operation.withLock
      ? operation.withLock((outer) => lock({ ...operation, ...outer, withLock: undefined }, locked))
      : lock(operation, locked);
  if (exclusive === true) return lockAll(told);
  const withLock: OperationContext['withLock'] = async (locked) => {
    for (const end = performance.now() + IN_TURN_MS; ; await rest(200, operation.signal))
      try {
        return await lockAll(locked);
      } catch (error) {
        // Scripts start several nodes side by side, so operations of the same kind take turns.
        if (!(error instanceof TopologyBusy) || error.doing?.key !== doing.key || performance.now() > end)
          throw error;
        operation.step(text('Waiting for another operation on {0} to finish', topology.name));
      }
  };
  return unlocked({ ...operation, withLock });
}

/** How long an operation waits for another of its kind, in ms. */
const IN_TURN_MS = 120_000;

/** Runs `act` as an entry of the timeline that collects the engine events meanwhile and ends with the outcome. */
async function onTimeline<T>(
  timeline: Timelines,
  topologyId: string,
  { ended, ...begun }: OperationStart & { readonly ended: (result: T) => Ending },
  act: () => Promise<T>,
): Promise<T> {
  const end = timeline.begin(topologyId, begun);
  try {
    const result = await act();
    end(ended(result));
    return result;
  } catch (error) {
    end(failedEntry(begun.what, error));
    throw error;
  }
}

/** The outcome of an operation, followed by its remarks. */
export const endedWith =
  (done: Text) =>
  (remarks: readonly Text[]): Ending => {
    const all = joinTexts(remarks, ' ');
    return all
      ? { severity: 'warning', what: text('{0}. {1}', done, all) }
      : { severity: 'good', what: done };
  };

/** The timeline's description of an operation that failed or was canceled. */
export function failedEntry(doing: Text, error: unknown): Ending {
  if (error instanceof Cancelled) return { severity: 'info', what: text('{0}: canceled', doing) };
  if (!(error instanceof Failure))
    return { severity: 'error', what: text('{0}: {1}', doing, errorMessage(error)) };
  return { severity: 'error', what: withCause(error) };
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
  const hasEnded = await monitor.endedWork(topologyId);
  await revokeWork(engine, topologyId, hasEnded);
  for (const { name, labels } of volumes) {
    const creator = labels[LABEL.creator] ?? '';
    if (!isWorkOn(topologyId, creator) || !hasEnded(creator)) continue;
    try {
      await removeNeverStarted(engine, name);
      await removeVolume(engine, name);
    } catch (error) {
      // Say the importing process is suspended, not dead.
      // The volume is then still mounted, and stays in the list of backups.
      monitor.log.warn(`the copy of an interrupted import was not deleted: ${errorMessage(error)}`);
    }
  }
}
