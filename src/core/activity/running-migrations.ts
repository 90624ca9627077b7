import { Failure } from '../model/failure';
import type { OperationContext } from '../model/operation-context';
import type { LastMigrationOutcome, MigrationProgress } from '../model/slots/migration-progress';
import { text } from '../model/text';
import { Emitter } from '../model/util/emitter';

/** Controls a running migration; checked before each batch. */
export interface MigrationControl {
  /** Resolves when the migration may continue: immediately, or once it is resumed or cancelled. */
  waitToContinue(): Promise<void>;
  /**
   * For batches that are completed while the migration is paused.
   * @throws LockLostFailure, Failure
   */
  assertLockHeld(): Promise<void>;
  /** Aborted when the migration is to end with no slot left open. */
  readonly signal: AbortSignal;
  readonly isPaused: boolean;
}

interface RunningMigration {
  progress: MigrationProgress | undefined;
  readonly abortController: AbortController;
  /** Set while it is paused, and resolved when the pause ends. */
  pauseResolvers?: PromiseWithResolvers<void> | undefined;
}

/**
 * The migrations of this window, at most one per topology, with their progress and the user's pause, continue and
 * cancel.
 */
export class MigrationRegistry {
  readonly #running = new Map<string, RunningMigration>();
  readonly #lastResults = new Map<string, LastMigrationOutcome>();
  readonly #changed = new Emitter<string>();
  /** Reports the id of a topology whose migration changed. */
  readonly onChange = this.#changed.subscribe;

  /** Progress of the topology's migration; undefined when none runs in this window. */
  progressOf(topologyId: string): MigrationProgress | undefined {
    return this.#running.get(topologyId)?.progress;
  }

  /** Topologies with a migration running in this window that has not been cancelled. */
  get runningTopologyIds(): readonly string[] {
    return [...this.#running].flatMap(([id, { abortController }]) =>
      abortController.signal.aborted ? [] : [id],
    );
  }

  /** Result of the topology's last migration; undefined while one runs or before the first. */
  lastResultOf(topologyId: string): LastMigrationOutcome | undefined {
    return this.#running.has(topologyId) ? undefined : this.#lastResults.get(topologyId);
  }

  /** Records the result; called after {@link run} has ended. */
  recordResult(topologyId: string, result: LastMigrationOutcome): void {
    this.#lastResults.set(topologyId, result);
    this.#changed.emit(topologyId);
  }

  /**
   * Runs a migration, one at a time per topology.
   * @throws Failure when one is already running; whatever `migrate` throws
   */
  async run<T>(
    topologyId: string,
    { signal, assertLockHeld = async () => {} }: Pick<OperationContext, 'signal' | 'assertLockHeld'>,
    migrate: (control: MigrationControl, onProgress: (progress: MigrationProgress) => void) => Promise<T>,
  ): Promise<T> {
    if (this.#running.has(topologyId))
      throw new Failure(text('Slots of this topology are already being migrated.'));
    const migration: RunningMigration = { progress: undefined, abortController: new AbortController() };
    const cancel = () => this.cancel(topologyId);
    this.#running.set(topologyId, migration);
    this.#lastResults.delete(topologyId);
    signal.addEventListener('abort', cancel, { once: true });
    if (signal.aborted) cancel();
    const control: MigrationControl = {
      async waitToContinue() {
        if (migration.pauseResolvers) await migration.pauseResolvers.promise;
        await assertLockHeld();
      },
      assertLockHeld,
      signal: migration.abortController.signal,
      get isPaused() {
        return migration.pauseResolvers !== undefined;
      },
    };
    try {
      return await migrate(control, (progress) => {
        migration.progress = progress;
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
    const migration = this.#running.get(topologyId);
    if (!migration || migration.abortController.signal.aborted) return;
    migration.pauseResolvers ??= Promise.withResolvers();
    this.#setState(topologyId, migration, 'paused');
  }

  continue(topologyId: string): void {
    const migration = this.#running.get(topologyId);
    if (!migration?.pauseResolvers) return;
    this.#endPause(migration);
    this.#setState(topologyId, migration, 'running');
  }

  /** Ends the migration as soon as no slot is open. */
  cancel(topologyId: string): void {
    const migration = this.#running.get(topologyId);
    if (!migration) return;
    migration.abortController.abort();
    this.#endPause(migration);
    this.#setState(topologyId, migration, 'cancelling');
  }

  #endPause(migration: RunningMigration): void {
    migration.pauseResolvers?.resolve();
    migration.pauseResolvers = undefined;
  }

  #setState(topologyId: string, migration: RunningMigration, state: MigrationProgress['state']): void {
    if (migration.progress) migration.progress = { ...migration.progress, state };
    this.#changed.emit(topologyId);
  }
}
