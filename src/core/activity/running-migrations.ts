import { Failure } from '../model/failure';
import type { OperationContext } from '../model/operation-context';
import type { MigrationEnd, MigrationProgress } from '../model/slots/migration-progress';
import { text } from '../model/text';
import { Emitter } from '../model/util/emitter';

/** Controls a running migration; checked before each batch. */
export interface MigrationControl {
  /** Resolves when the migration may continue: immediately, or once it is resumed or cancelled. */
  pass(): Promise<void>;
  /** For batches that are completed while the migration is paused. @throws LockLost, Failure */
  proveLock(): Promise<void>;
  /** Aborted when the migration is to end with no slot left open. */
  readonly signal: AbortSignal;
  readonly paused: boolean;
}

interface Running {
  progress: MigrationProgress | undefined;
  readonly cancel: AbortController;
  /** Set while it is paused, and resolved when the pause ends. */
  pause?: PromiseWithResolvers<void> | undefined;
}

/**
 * The migrations of this window, at most one per topology, with their progress and the user's pause, continue and
 * cancel.
 */
export class Migrations {
  readonly #running = new Map<string, Running>();
  readonly #ended = new Map<string, MigrationEnd>();
  readonly #changed = new Emitter<string>();
  /** Reports the id of a topology whose migration changed. */
  readonly onChange = this.#changed.subscribe;

  /** Progress of the topology's migration; undefined when none runs in this window. */
  of(topologyId: string): MigrationProgress | undefined {
    return this.#running.get(topologyId)?.progress;
  }

  /** Topologies with a migration running in this window that has not been cancelled. */
  get running(): readonly string[] {
    return [...this.#running].flatMap(([id, { cancel }]) => (cancel.signal.aborted ? [] : [id]));
  }

  /** Result of the topology's last migration; undefined while one runs or before the first. */
  ended(topologyId: string): MigrationEnd | undefined {
    return this.#running.has(topologyId) ? undefined : this.#ended.get(topologyId);
  }

  /** Records the result; called after {@link run} has ended. */
  conclude(topologyId: string, end: MigrationEnd): void {
    this.#ended.set(topologyId, end);
    this.#changed.emit(topologyId);
  }

  /**
   * Runs a migration, one at a time per topology.
   * @throws Failure when one is already running; whatever `act` throws
   */
  async run<T>(
    topologyId: string,
    { signal, proveLock = async () => {} }: Pick<OperationContext, 'signal' | 'proveLock'>,
    act: (control: MigrationControl, tell: (progress: MigrationProgress) => void) => Promise<T>,
  ): Promise<T> {
    if (this.#running.has(topologyId))
      throw new Failure(text('Slots of this topology are already being migrated.'));
    const running: Running = { progress: undefined, cancel: new AbortController() };
    const cancel = () => this.cancel(topologyId);
    this.#running.set(topologyId, running);
    this.#ended.delete(topologyId);
    signal.addEventListener('abort', cancel, { once: true });
    if (signal.aborted) cancel();
    const control: MigrationControl = {
      async pass() {
        if (running.pause) await running.pause.promise;
        await proveLock();
      },
      proveLock,
      signal: running.cancel.signal,
      get paused() {
        return running.pause !== undefined;
      },
    };
    try {
      return await act(control, (progress) => {
        running.progress = progress;
        this.#changed.emit(topologyId);
      });
    } finally {
      signal.removeEventListener('abort', cancel);
      this.#running.delete(topologyId);
      this.#changed.emit(topologyId);
    }
  }

  /** Starts nothing new; batches in progress are completed. */
  pause(topologyId: string): void {
    const running = this.#running.get(topologyId);
    if (!running || running.cancel.signal.aborted) return;
    running.pause ??= Promise.withResolvers();
    this.#show(topologyId, running, 'paused');
  }

  continue(topologyId: string): void {
    const running = this.#running.get(topologyId);
    if (!running?.pause) return;
    this.#release(running);
    this.#show(topologyId, running, 'running');
  }

  /** Ends the migration as soon as no slot is open. */
  cancel(topologyId: string): void {
    const running = this.#running.get(topologyId);
    if (!running) return;
    running.cancel.abort();
    this.#release(running);
    this.#show(topologyId, running, 'cancelling');
  }

  #release(running: Running): void {
    running.pause?.resolve();
    running.pause = undefined;
  }

  #show(topologyId: string, running: Running, state: MigrationProgress['state']): void {
    if (running.progress) running.progress = { ...running.progress, state };
    this.#changed.emit(topologyId);
  }
}
