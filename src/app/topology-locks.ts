import { type Lease, LeaseLost, LeaseTaken, takeLease } from '../docker/lease';
import { Emitter } from '../domain/emitter';
import { errorMessage, Failure } from '../domain/failure';
import { formatDuration } from '../domain/format';
import { isRecord, parseJson } from '../domain/json';
import { LockLost, type OperationContext } from '../domain/operation-context';
import type { TopologySnapshot } from '../domain/snapshot';
import { isText, type Text, text } from '../domain/text';
import type { EngineMonitor } from '../monitor/engine-monitor';

/** The operation that holds a topology, as described to anyone who has to wait. */
interface Running {
  readonly doing: Text;
  /** ms since 1970. */
  readonly since: number;
  /** The window or process that runs it; undefined for this one. */
  readonly place?: string;
}

/** Allows one operation at a time on a topology, across all windows and processes that use its engine. */
export class TopologyLocks {
  readonly #place: () => string;
  readonly #running = new Map<string, Running>();
  readonly #leases = new Set<Lease>();
  readonly #changed = new Emitter();
  /** Called when an operation in this window starts or ends. */
  readonly onChange = this.#changed.subscribe;

  /** @param place how other windows and processes refer to this one */
  constructor(place: () => string) {
    this.#place = place;
  }

  /** The operation in this window that holds the topology; undefined if none does. */
  doing(topology: TopologySnapshot): Text | undefined {
    return this.#running.get(lockName(topology))?.doing;
  }

  /**
   * Runs `act` while holding the topology's lock.
   * @param doing describes the operation to anyone who wants the topology meanwhile
   * @param act receives an operation that can prove that it still holds the lock
   * @throws Failure saying which operation holds the topology, since when and where; what `act` throws
   */
  async hold<O extends OperationContext, T>(
    monitor: EngineMonitor,
    topology: TopologySnapshot,
    doing: Text,
    operation: O,
    act: (operation: O) => Promise<T>,
  ): Promise<T> {
    const name = lockName(topology);
    const present = this.#running.get(name);
    if (present) throw busy(topology, present);
    const running = { doing, since: Date.now() };
    this.#running.set(name, running);
    this.#changed.emit();
    try {
      const holder = JSON.stringify({ ...running, place: this.#place() });
      const lease = await takeLease(await monitor.connect(), name, holder, {
        signal: operation.signal,
        onWait: () =>
          operation.step(text('Checking whether another operation on {0} is still running', topology.name)),
      }).catch((error: unknown) => {
        throw error instanceof LeaseTaken ? busy(topology, readHolder(error.holder)) : error;
      });
      this.#leases.add(lease);
      try {
        return await act({ ...operation, proveLock: () => prove(lease, topology, operation) });
      } finally {
        this.#leases.delete(lease);
        await lease
          .release()
          .catch((error: unknown) => monitor.log.warn(`unlocking ${topology.name}: ${errorMessage(error)}`));
      }
    } finally {
      this.#running.delete(name);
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

/**
 * The same in every window. The id of a discovered topology depends on the route by which a window reaches the engine;
 * the ids of its containers do not.
 */
function lockName({ id, origin, nodes }: TopologySnapshot): string {
  const [first] = nodes.flatMap(({ container }) => container?.id || []).sort();
  return origin === 'discovered' && first ? first : id;
}

/** @throws LockLost, Failure */
async function prove(lease: Lease, { id, name }: TopologySnapshot, outer: OperationContext): Promise<void> {
  await outer.proveLock?.();
  try {
    await lease.prove();
  } catch (error) {
    if (error instanceof LeaseLost) {
      throw new LockLost(
        text(
          'This operation was stopped: it did not respond for a while, and another one may have taken over',
        ),
        {
          next: text('Check the state of {0} before you start it again.', name),
          remedies: ['openDashboard'],
          about: id,
        },
      );
    }
    throw new Failure(
      text('This operation was stopped: it is not certain that nothing else changes {0}', name),
      {
        why: errorMessage(error),
        ...(error instanceof Failure && { next: error.next, remedies: error.remedies }),
        cause: error,
      },
    );
  }
}

/** Another operation is changing the topology. */
export class TopologyBusy extends Failure {}

function busy({ name }: TopologySnapshot, { doing, since, place }: Running): TopologyBusy {
  const ago = formatDuration(Math.max(0, Date.now() - since));
  return new TopologyBusy(text('{0} is busy: {1}', name, doing), {
    next:
      place === undefined
        ? text('This was started here {0} ago. Try again when it has finished.', ago)
        : text('This was started {0} ago in {1}. Try again when it has finished.', ago, place),
    remedies: ['retry'],
  });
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
