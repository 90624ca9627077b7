import type { Engine } from '../docker/engine';
import { listAllLeaseVolumes } from '../docker/volumes/volumes';
import { parseOperationAnnouncement } from '../locks/announcement';
import { LeaseWatcher } from '../locks/lease-watch';
import { areAllNodesStopped } from '../model/container-capabilities';
import { debugOnError, errorMessage } from '../model/failure';
import { CoalescingQueue } from './coalescing-queue';
import type { MonitorContext } from './monitor-context';

interface ExternalOperationTrackerOptions extends MonitorContext {
  /** The engine, while it is connected and anything is being viewed. */
  readonly engine: () => Engine | undefined;
  /** Lists the containers and volumes, and queries a topology's nodes. */
  readonly refresh: (topologyId: string) => Promise<unknown>;
}

/** A lease ends or lapses without an event, so it is read this often, ms. */
const LEASE_POLL_INTERVAL_MS = 500;

/** Adds the operations that other windows and processes announce in their leases to the store's running operations. */
export class ExternalOperationTracker {
  readonly #leaseWatcher = new LeaseWatcher();
  /** By the description of the lease's holder, since successive operations take a lease of the same name. */
  readonly #operationsByHolder = new Map<
    string,
    { readonly topology: string; readonly end: (needsTimeToStabilize: boolean) => void }
  >();
  readonly #readQueue = new CoalescingQueue(async () => {
    clearTimeout(this.#timer);
    await this.#readLeases().catch((error: unknown) => {
      this.options.log.debug(`the leases could not be read: ${errorMessage(error)}`);
      this.#endAll();
    });
    if (this.#operationsByHolder.size > 0)
      this.#timer = setTimeout(() => this.poll(), LEASE_POLL_INTERVAL_MS).unref();
  });
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly options: ExternalOperationTrackerOptions) {}

  /** Reads the leases. Readings take turns, so that an older one never replaces a newer one. */
  poll(): void {
    void this.#readQueue.enqueue();
  }

  async #readLeases(): Promise<void> {
    const { runningOperations } = this.options.store;
    const engine = this.options.engine();
    if (!engine) return this.#endAll();
    const now = Date.now();
    const leaseWatcher = this.#leaseWatcher;
    leaseWatcher.observe(await listAllLeaseVolumes(engine), now);
    const holderStates = new Map(
      leaseWatcher.leaseNames.map((name) => [
        leaseWatcher.holderDescriptionOf(name) ?? '',
        leaseWatcher.holderStateOf(name),
      ]),
    );
    for (const [holderDescription, state] of holderStates) {
      const announcement =
        state !== 'gone' &&
        !this.#operationsByHolder.has(holderDescription) &&
        parseOperationAnnouncement(holderDescription);
      if (!announcement || announcement.origin === runningOperations.originId) continue;
      const { topology, doing, effects } = announcement;
      this.#operationsByHolder.set(holderDescription, {
        topology,
        end: runningOperations.begin(topology, doing, effects),
      });
    }
    for (const [holderDescription, { topology, end }] of this.#operationsByHolder) {
      const state = holderStates.get(holderDescription);
      if (state === 'alive' || state === 'unsure') continue;
      this.#operationsByHolder.delete(holderDescription);
      void this.#needsTimeToStabilize(topology).then((needsTimeToStabilize) =>
        end(needsTimeToStabilize && state !== 'gone'),
      );
    }
  }

  /**
   * Whether the servers need time to settle. A lease does not say what its operation has done, so the operation counts
   * as running until the store has caught up.
   */
  async #needsTimeToStabilize(topologyId: string): Promise<boolean> {
    const { store, log, refresh } = this.options;
    await refresh(topologyId).catch(debugOnError(log, 'list after an operation'));
    const topology = store.get(topologyId);
    return topology !== undefined && !areAllNodesStopped(topology);
  }

  #endAll(): void {
    for (const { end } of this.#operationsByHolder.values()) end(false);
    this.#operationsByHolder.clear();
  }
}
