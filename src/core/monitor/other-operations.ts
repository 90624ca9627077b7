import type { Engine } from '../docker/engine';
import { listAllLeaseVolumes } from '../docker/volumes/volumes';
import { LeaseWatch } from '../locks/lease-watch';
import { readAnnouncement } from '../locks/work-lease';
import { isStopped } from '../model/capabilities';
import { debugOf, errorMessage } from '../model/failure';
import type { MonitorContext } from './monitor-context';
import { Turns } from './turns';

interface OtherOperationsOptions extends MonitorContext {
  /** The engine, while it is connected and anything is being viewed. */
  readonly engine: () => Engine | undefined;
  /** Lists the containers and volumes, and queries a topology's nodes. */
  readonly refresh: (topologyId: string) => Promise<unknown>;
}

/** A lease ends or lapses without an event, so it is read this often, ms. */
const POLL_MS = 500;

/** Keeps the operations that other windows and processes announce in their leases among the store's activities. */
export class OtherOperations {
  readonly #leases = new LeaseWatch();
  /** By the description of the lease's holder, since successive operations take a lease of the same name. */
  readonly #running = new Map<
    string,
    { readonly topology: string; readonly end: (settles: boolean) => void }
  >();
  readonly #readings = new Turns(async () => {
    clearTimeout(this.#timer);
    await this.#read().catch((error: unknown) => {
      this.options.log.debug(`the leases could not be read: ${errorMessage(error)}`);
      this.#giveUp();
    });
    if (this.#running.size > 0) this.#timer = setTimeout(() => this.look(), POLL_MS).unref();
  });
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly options: OtherOperationsOptions) {}

  /** Reads the leases. Readings take turns, so that an older one never replaces a newer one. */
  look(): void {
    void this.#readings.next();
  }

  async #read(): Promise<void> {
    const { activities } = this.options.store;
    const engine = this.options.engine();
    if (!engine) return this.#giveUp();
    const now = Date.now();
    const leases = this.#leases;
    leases.observe(await listAllLeaseVolumes(engine), now);
    const states = new Map(leases.names.map((name) => [leases.holderOf(name) ?? '', leases.stateOf(name)]));
    for (const [holder, state] of states) {
      const said = state !== 'gone' && !this.#running.has(holder) && readAnnouncement(holder);
      if (!said || said.origin === activities.origin) continue;
      const { topology, doing, effects } = said;
      this.#running.set(holder, { topology, end: activities.begin(topology, doing, effects) });
    }
    for (const [holder, { topology, end }] of this.#running) {
      const state = states.get(holder);
      if (state === 'alive' || state === 'unsure') continue;
      this.#running.delete(holder);
      void this.#settles(topology).then((settles) => end(settles && state !== 'gone'));
    }
  }

  /** A lease does not say what its operation has done. Until the store has caught up, it counts as running. */
  async #settles(topologyId: string): Promise<boolean> {
    const { store, log, refresh } = this.options;
    await refresh(topologyId).catch(debugOf(log, 'list after an operation'));
    const topology = store.get(topologyId);
    return topology !== undefined && !isStopped(topology);
  }

  #giveUp(): void {
    for (const { end } of this.#running.values()) end(false);
    this.#running.clear();
  }
}
