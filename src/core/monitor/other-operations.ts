import type { Engine } from '../docker/engine';
import { listAllLeaseVolumes } from '../docker/volumes/volumes';
import { readAnnouncement } from '../locks/announcement';
import { LeaseWatch } from '../locks/lease-watch';
import { isStopped } from '../model/capabilities';
import { debugOnError, errorMessage } from '../model/failure';
import { CoalescingQueue } from './coalescing-queue';
import type { MonitorContext } from './monitor-context';

interface OtherOperationsOptions extends MonitorContext {
  /** The engine, while it is connected and anything is being viewed. */
  readonly engine: () => Engine | undefined;
  /** Lists the containers and volumes, and queries a topology's nodes. */
  readonly refresh: (topologyId: string) => Promise<unknown>;
}

/** A lease ends or lapses without an event, so it is read this often, ms. */
const LEASE_POLL_INTERVAL_MS = 500;

/** Adds the operations that other windows and processes announce in their leases to the store's running operations. */
export class OtherOperations {
  readonly #leases = new LeaseWatch();
  /** By the description of the lease's holder, since successive operations take a lease of the same name. */
  readonly #running = new Map<
    string,
    { readonly topology: string; readonly end: (needsSettling: boolean) => void }
  >();
  readonly #readQueue = new CoalescingQueue(async () => {
    clearTimeout(this.#timer);
    await this.#read().catch((error: unknown) => {
      this.options.log.debug(`the leases could not be read: ${errorMessage(error)}`);
      this.#endAll();
    });
    if (this.#running.size > 0) this.#timer = setTimeout(() => this.poll(), LEASE_POLL_INTERVAL_MS).unref();
  });
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly options: OtherOperationsOptions) {}

  /** Reads the leases. Readings take turns, so that an older one never replaces a newer one. */
  poll(): void {
    void this.#readQueue.enqueue();
  }

  async #read(): Promise<void> {
    const { runningOperations } = this.options.store;
    const engine = this.options.engine();
    if (!engine) return this.#endAll();
    const now = Date.now();
    const leases = this.#leases;
    leases.observe(await listAllLeaseVolumes(engine), now);
    const states = new Map(leases.names.map((name) => [leases.holderOf(name) ?? '', leases.stateOf(name)]));
    for (const [holder, state] of states) {
      const announcement = state !== 'gone' && !this.#running.has(holder) && readAnnouncement(holder);
      if (!announcement || announcement.origin === runningOperations.origin) continue;
      const { topology, doing, effects } = announcement;
      this.#running.set(holder, { topology, end: runningOperations.begin(topology, doing, effects) });
    }
    for (const [holder, { topology, end }] of this.#running) {
      const state = states.get(holder);
      if (state === 'alive' || state === 'unsure') continue;
      this.#running.delete(holder);
      void this.#needsSettling(topology).then((needsSettling) => end(needsSettling && state !== 'gone'));
    }
  }

  /**
   * Whether the servers need time to settle. A lease does not say what its operation has done, so the operation counts
   * as running until the store has caught up.
   */
  async #needsSettling(topologyId: string): Promise<boolean> {
    const { store, log, refresh } = this.options;
    await refresh(topologyId).catch(debugOnError(log, 'list after an operation'));
    const topology = store.get(topologyId);
    return topology !== undefined && !isStopped(topology);
  }

  #endAll(): void {
    for (const { end } of this.#running.values()) end(false);
    this.#running.clear();
  }
}
