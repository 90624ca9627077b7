import { nameBefore } from '../docker/containers/container-row';
import type { Engine } from '../docker/engine';
import { LABEL } from '../docker/labels';
import { listAllLeaseVolumes } from '../docker/volumes/volumes';
import { errorMessage, Failure, warnOf } from '../model/failure';
import { formatDuration } from '../model/format';
import { NEVER, type OperationContext, takenOver } from '../model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { isText, type Text, text } from '../model/text';
import { Emitter } from '../model/util/emitter';
import { isRecord, parseJson } from '../model/util/json';
import type { EngineMonitor } from '../monitor/engine-monitor';
import { retry } from '../wait';
import { type Lease, LeaseLost, LeaseTaken, takeLease } from './lease';
import type { Announcement } from './work-lease';

/** The operation that holds a topology, as described to anyone who has to wait. */
interface Running {
  readonly doing: Text;
  /** ms since 1970. */
  readonly since: number;
  /** The window or process that runs it; undefined for this one. */
  readonly place?: string;
}

/** How long an operation that has let go of its lock waits for another one that took it. */
const RELOCKING = { timeoutMs: 60_000, everyMs: 200 };

/** Allows one operation at a time on a topology, across all windows and processes that use its engine. */
export class TopologyLocks {
  /** By topology id. */
  readonly #running = new Map<string, Running>();
  readonly #leases = new Set<Lease>();
  readonly #changed = new Emitter();
  /** Called when an operation in this window starts or ends. */
  readonly onChange = this.#changed.subscribe;

  /** @param place how other windows and processes refer to this one */
  constructor(private readonly place: () => string) {}

  /** The operation in this window that holds the topology; undefined if none does. */
  doing(topology: TopologySnapshot): Text | undefined {
    return this.#running.get(topology.id)?.doing;
  }

  /**
   * Runs `act` while holding the topology's lock.
   * @param doing describes the operation to anyone who wants the topology meanwhile
   * @param act receives an operation that can prove that it still holds the lock
   * @throws Failure saying which operation holds the topology, since when and where; what `act` throws
   */
  async whileLocked<O extends OperationContext, T>(
    monitor: EngineMonitor,
    topology: TopologySnapshot,
    doing: Text,
    operation: O,
    act: (operation: O) => Promise<T>,
    announcement?: Announcement,
  ): Promise<T> {
    const present = this.#running.get(topology.id);
    if (present) throw busy(topology, present);
    const running = { doing, since: Date.now() };
    this.#running.set(topology.id, running);
    this.#changed.emit();
    let held: Lease | undefined;
    const unlock = async (): Promise<void> => {
      if (!held || !this.#leases.delete(held)) return;
      await held.release().catch(warnOf(monitor.log, `unlocking ${topology.name}`));
    };
    try {
      const engine = await monitor.connect();
      const holder = JSON.stringify({
        ...running,
        place: this.place(),
        containers: topology.origin === 'discovered' ? namesOf(topology.nodes) : undefined,
        announcement,
      });
      const take = (name: string, signal: AbortSignal): Promise<Lease> =>
        takeLease(engine, name, holder, {
          signal,
          onWait: () =>
            operation.step(text('Checking whether another operation on {0} is still running', topology.name)),
        }).catch((error: unknown) => {
          throw error instanceof LeaseTaken ? busy(topology, readHolder(error.holder)) : error;
        });
      // Taking a lease fails while its holder is alive, and keeps one that was only suspended from continuing.
      const excludeOthers = async (signal: AbortSignal): Promise<void> => {
        for (const name of await overlappingLocks(engine, topology, signal))
          await (await take(name, signal)).release();
      };
      // The first check keeps a refused caller from briefly holding a lease that the running operation is about to need.
      // The second finds a caller that arrived at the same time.
      const lock = async (signal: AbortSignal): Promise<Lease> => {
        await excludeOthers(signal);
        held = await take(lockName(topology), signal);
        this.#leases.add(held);
        await excludeOthers(signal);
        return held;
      };
      /** Undefined while others may have the topology. */
      let lease: Lease | undefined = await lock(operation.signal);
      const withoutLock = async <R>(unlocked: () => Promise<R>): Promise<R> => {
        const released = lease;
        lease = undefined;
        await unlock();
        try {
          return await unlocked();
        } finally {
          // Not cancelable: a canceled operation needs the lock to clean up.
          lease = await retry(
            () => unlock().then(() => lock(NEVER)),
            (error) => error instanceof TopologyBusy,
            RELOCKING,
          ).catch((error: unknown) => {
            lease = released;
            throw error;
          });
        }
      };
      const proveLock = async (): Promise<void> => lease && prove(lease, topology, operation);
      return await act({ ...operation, proveLock, withoutLock });
    } finally {
      await unlock();
      this.#running.delete(topology.id);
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

/** @throws LockLost, Failure */
async function prove(lease: Lease, { id, name }: TopologySnapshot, outer: OperationContext): Promise<void> {
  await outer.proveLock?.();
  try {
    await lease.prove();
  } catch (error) {
    if (error instanceof LeaseLost) throw takenOver(id, name);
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
export class TopologyBusy extends Failure {
  doing: Text | undefined;
}

function busy({ name }: TopologySnapshot, { doing, since, place }: Running): TopologyBusy {
  const ago = formatDuration(Math.max(0, Date.now() - since));
  const failure = new TopologyBusy(text('{0} is busy: {1}', name, doing), {
    next:
      place === undefined
        ? text('That operation was started here {0} ago. Try again when it has finished.', ago)
        : text('That operation was started {0} ago in {1}. Try again when it has finished.', ago, place),
    remedies: ['retry'],
  });
  failure.doing = doing;
  return failure;
}

/** Anyone can write labels, so this makes do with whatever is readable. */
function readHolder(json: string): Running {
  const value = parseJson(json);
  // If it is not ours, or written by another version, what matters is that someone holds the lock.
  const said = isRecord(value) ? value : {};
  return {
    doing: isText(said.doing) ? said.doing : text('another operation'),
    since: Number(said.since) || Date.now(),
    place: String(said.place ?? '?'),
  };
}

/**
 * The name of a topology's lease, which is the same in every window. The id of a discovered
 * topology depends on the route by which a window reaches the engine; the ids of its containers do not. They change when
 * a repair replaces containers, so {@link overlappingLocks} finds the leases that were taken before that.
 */
function lockName({ id, origin, nodes }: TopologySnapshot): string {
  const [first] = nodes.flatMap(({ container }) => container?.id || []).sort();
  return origin === 'discovered' && first ? first : id;
}

/** A container that is being replaced has a temporary name. It counts under the name that its replacement gets. */
function namesOf(nodes: readonly NodeSnapshot[]): string[] {
  return nodes.flatMap(({ container }) =>
    container ? (nameBefore(container.name, container.id) ?? container.name) : [],
  );
}

/**
 * The leases other than {@link lockName} that cover containers of a discovered topology. One shared container is enough:
 * in the middle of a repair, a replaced node can look like a topology of its own.
 * @throws Failure, Cancelled
 */
async function overlappingLocks(
  engine: Engine,
  topology: TopologySnapshot,
  signal: AbortSignal,
): Promise<string[]> {
  if (topology.origin !== 'discovered') return [];
  // Sentinels may also monitor other topologies, which need not wait for this one.
  const dataNodes = topology.nodes.filter(({ intended }) => intended !== 'sentinel');
  const nodes = dataNodes.length > 0 ? dataNodes : topology.nodes;
  const names = new Set(namesOf(nodes));
  const overlaps = (holder: unknown): boolean =>
    isRecord(holder) && Array.isArray(holder.containers) && holder.containers.some((name) => names.has(name));
  const found = (await listAllLeaseVolumes(engine, signal)).flatMap(({ labels }) => {
    const lease = labels[LABEL.lease] ?? '';
    return overlaps(parseJson(labels[LABEL.leaseHolder] ?? '')) ? [lease] : [];
  });
  return [...new Set(found)].filter((lease) => lease !== lockName(topology));
}
