import { originalNameOfReplacedContainer } from '../docker/containers/container-row';
import type { Engine } from '../docker/engine';
import { listAllLeaseVolumes } from '../docker/volumes/volumes';
import type { OperationAnnouncement } from '../locks/announcement';
import { type Lease, LeaseLostError, LeaseTakenError, takeLease } from '../locks/lease';
import { errorMessage, Failure, warnOnError } from '../model/failure';
import { formatDuration } from '../model/format';
import { createLockLostFailure, NEVER_ABORTED, type OperationContext } from '../model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { isText, type Text, text } from '../model/text';
import { Emitter } from '../model/util/emitter';
import { isRecord, parseJson } from '../model/util/json';
import type { EngineMonitor } from '../monitor/engine-monitor';
import { LABEL } from '../stored/labels';
import { retry } from '../wait';

/** The operation that holds a topology, as described to anyone who has to wait. */
interface LockHolder {
  readonly doing: Text;
  /** ms since 1970. */
  readonly since: number;
  /** The window or process that runs it; undefined for this one. */
  readonly processDescription?: string;
}

/** How long an operation that has let go of its lock waits for another one that took it. */
const RELOCK_RETRY = { timeoutMs: 60_000, intervalMs: 200 };

/** Allows one operation at a time on a topology, across all windows and processes that use its engine. */
export class TopologyLocks {
  /** By topology id. */
  readonly #holders = new Map<string, LockHolder>();
  readonly #leases = new Set<Lease>();
  readonly #changed = new Emitter();
  /** Called when an operation in this window starts or ends. */
  readonly onChange = this.#changed.subscribe;

  /** @param describeProcess returns how other windows and processes refer to this one */
  constructor(private readonly describeProcess: () => string) {}

  /** The operation in this window that holds the topology; undefined if none does. */
  currentOperation(topology: TopologySnapshot): Text | undefined {
    return this.#holders.get(topology.id)?.doing;
  }

  /**
   * Runs `action` while holding the topology's lock.
   * @param progressText describes the operation to anyone who wants the topology meanwhile
   * @param action receives an operation that can check that it still holds the lock
   * @throws Failure saying which operation holds the topology, since when and where; what `action` throws
   */
  async whileLocked<O extends OperationContext, T>(
    monitor: EngineMonitor,
    topology: TopologySnapshot,
    progressText: Text,
    operation: O,
    action: (operation: O) => Promise<T>,
    announcement?: OperationAnnouncement,
  ): Promise<T> {
    const currentHolder = this.#holders.get(topology.id);
    if (currentHolder) throw busyFailure(topology, currentHolder);
    const localHolder = { doing: progressText, since: Date.now() };
    this.#holders.set(topology.id, localHolder);
    this.#changed.emit();
    let heldLease: Lease | undefined;
    const unlock = async (): Promise<void> => {
      if (!heldLease || !this.#leases.delete(heldLease)) return;
      await heldLease.release().catch(warnOnError(monitor.log, `unlocking ${topology.name}`));
    };
    try {
      const engine = await monitor.connect();
      const holderJson = JSON.stringify({
        ...localHolder,
        place: this.describeProcess(),
        containers: topology.origin === 'discovered' ? containerNamesOf(topology.nodes) : undefined,
        announcement,
      });
      const takeLeaseOrThrowBusy = (name: string, signal: AbortSignal): Promise<Lease> =>
        takeLease(engine, name, holderJson, {
          signal,
          onWaitForHolder: () =>
            operation.reportStep(
              text('Checking whether another operation on {0} is still running', topology.name),
            ),
        }).catch((error: unknown) => {
          throw error instanceof LeaseTakenError
            ? busyFailure(topology, parseLockHolder(error.holder))
            : error;
        });
      // Taking a lease fails while its holder is alive, and keeps one that was only suspended from continuing.
      const assertNoOverlappingLocks = async (signal: AbortSignal): Promise<void> => {
        for (const name of await findOverlappingLocks(engine, topology, signal))
          await (await takeLeaseOrThrowBusy(name, signal)).release();
      };
      // The first check keeps a refused caller from briefly holding a lease that the running operation is about to need.
      // The second finds a caller that arrived at the same time.
      const lock = async (signal: AbortSignal): Promise<Lease> => {
        await assertNoOverlappingLocks(signal);
        heldLease = await takeLeaseOrThrowBusy(lockName(topology), signal);
        this.#leases.add(heldLease);
        await assertNoOverlappingLocks(signal);
        return heldLease;
      };
      /** Undefined while others may have the topology. */
      let lease: Lease | undefined = await lock(operation.signal);
      const withoutLock = async <R>(unlockedAction: () => Promise<R>): Promise<R> => {
        const releasedLease = lease;
        lease = undefined;
        await unlock();
        try {
          return await unlockedAction();
        } finally {
          // Not cancelable: a canceled operation needs the lock to clean up.
          lease = await retry(
            () => unlock().then(() => lock(NEVER_ABORTED)),
            (error) => error instanceof TopologyBusyFailure,
            RELOCK_RETRY,
          ).catch((error: unknown) => {
            lease = releasedLease;
            throw error;
          });
        }
      };
      const assertLockHeld = async (): Promise<void> => lease && assertLeaseHeld(lease, topology, operation);
      return await action({ ...operation, assertLockHeld, withLockReleased: withoutLock });
    } finally {
      await unlock();
      this.#holders.delete(topology.id);
      this.#changed.emit();
    }
  }

  /**
   * Called when the window closes: operations still running do nothing irreversible anymore, and others need not wait
   * for the leases to expire.
   */
  async release(): Promise<void> {
    await Promise.allSettled([...this.#leases].map((lease) => lease.release()));
  }
}

/** @throws LockLostFailure, Failure */
async function assertLeaseHeld(
  lease: Lease,
  { id, name }: TopologySnapshot,
  outerOperation: OperationContext,
): Promise<void> {
  await outerOperation.assertLockHeld?.();
  try {
    await lease.assertHeld();
  } catch (error) {
    if (error instanceof LeaseLostError) throw createLockLostFailure(id, name);
    throw new Failure(
      text(
        'This operation was stopped, because it could not make sure that no other operation is changing {0}',
        name,
      ),
      {
        why: errorMessage(error),
        ...(error instanceof Failure && { next: error.next, remedies: error.remedies }),
        cause: error,
      },
    );
  }
}

/** Another operation is changing the topology. */
export class TopologyBusyFailure extends Failure {
  blockingOperation: Text | undefined;
}

function busyFailure(
  { name }: TopologySnapshot,
  { doing, since, processDescription: place }: LockHolder,
): TopologyBusyFailure {
  const ago = formatDuration(Math.max(0, Date.now() - since));
  const failure = new TopologyBusyFailure(text('{0} is busy: {1}', name, doing), {
    next:
      place === undefined
        ? text('That operation was started here {0} ago. Try again when it has finished.', ago)
        : text('That operation was started {0} ago in {1}. Try again when it has finished.', ago, place),
    remedies: ['retry'],
  });
  failure.blockingOperation = doing;
  return failure;
}

/** Anyone can write labels, so this makes do with whatever is readable. */
function parseLockHolder(json: string): LockHolder {
  const value = parseJson(json);
  // If it is not ours, or written by another version, what matters is that someone holds the lock.
  const fields = isRecord(value) ? value : {};
  return {
    doing: isText(fields.doing) ? fields.doing : text('another operation'),
    since: Number(fields.since) || Date.now(),
    processDescription: String(fields.place ?? '?'),
  };
}

/**
 * The name of a topology's lease, which is the same in every window. The id of a discovered topology depends on the
 * route by which a window reaches the engine; the ids of its containers do not. They change when a repair replaces
 * containers, so {@link findOverlappingLocks} finds the leases that were taken before that.
 */
function lockName({ id, origin, nodes }: TopologySnapshot): string {
  const [firstContainerId] = nodes.flatMap(({ container }) => container?.id || []).sort();
  return origin === 'discovered' && firstContainerId ? firstContainerId : id;
}

/** A container that is being replaced has a temporary name. It counts under the name that its replacement gets. */
function containerNamesOf(nodes: readonly NodeSnapshot[]): string[] {
  return nodes.flatMap(({ container }) =>
    container ? (originalNameOfReplacedContainer(container.name, container.id) ?? container.name) : [],
  );
}

/**
 * The leases other than {@link lockName} that cover containers of a discovered topology. One shared container is enough:
 * in the middle of a repair, a replaced node can look like a topology of its own.
 * @throws Failure, Cancelled
 */
async function findOverlappingLocks(
  engine: Engine,
  topology: TopologySnapshot,
  signal: AbortSignal,
): Promise<string[]> {
  if (topology.origin !== 'discovered') return [];
  // Sentinels may also monitor other topologies, which need not wait for this one.
  const dataNodes = topology.nodes.filter(({ intendedRole: intended }) => intended !== 'sentinel');
  const nodes = dataNodes.length > 0 ? dataNodes : topology.nodes;
  const names = new Set(containerNamesOf(nodes));
  const overlaps = (holder: unknown): boolean =>
    isRecord(holder) && Array.isArray(holder.containers) && holder.containers.some((name) => names.has(name));
  const leaseNames = (await listAllLeaseVolumes(engine, signal)).flatMap(({ labels }) => {
    const lease = labels[LABEL.lease] ?? '';
    return overlaps(parseJson(labels[LABEL.leaseHolder] ?? '')) ? [lease] : [];
  });
  return [...new Set(leaseNames)].filter((lease) => lease !== lockName(topology));
}
