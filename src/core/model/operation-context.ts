import { Failure } from './failure';
import type { ClientProgramImpact } from './observed/program-impact';
import { type Text, text } from './text';

/** Lets an operation report its progress and be canceled. */
export interface OperationContext {
  readonly signal: AbortSignal;
  /** Reports the start of a step, or an update of its numbers. */
  reportStep(message: Text): void;
  /**
   * Await this right before anything irreversible. It verifies that the topology is still locked for this operation:
   * while a process is suspended, others may consider it dead and take over. Undefined if nothing is locked.
   * @throws LockLostFailure; Failure if the lock cannot be checked
   */
  readonly assertLockHeld?: (() => Promise<void>) | undefined;
  /**
   * Set while an operation has no lock, because it may not need one. Only topologies/operations/locks.ts calls it.
   * @throws Failure if the topology is busy
   */
  readonly withDeferredLock?:
    | (<T>(action: (locked: OperationContext) => Promise<T>) => Promise<T>)
    | undefined;
  /**
   * Lets other processes have the topology while `action` runs, and then waits for the lock again. Undefined if nothing
   * is locked. If getting the lock again fails, `assertLockHeld` throws from then on.
   * @throws Failure
   */
  readonly withLockReleased?: (<T>(action: () => Promise<T>) => Promise<T>) | undefined;
  /** The user has explicitly accepted a loss that the operation would otherwise refuse ({@link assertLossAccepted}). */
  readonly acceptLoss?: boolean | undefined;
  /** Receives the remarks that would otherwise be notifications, for example that a run's topology is now kept. */
  readonly onRemark?: ((remark: Text) => void) | undefined;
  /** If given, a failover or a migration waits for the user's programs to come back, and reports on them here. */
  readonly onProgramImpacts?: (programs: readonly ClientProgramImpact[]) => void;
}

/** A signal that is never aborted, for work that must not be canceled halfway. */
export const NEVER_ABORTED: AbortSignal = new AbortController().signal;

/** Another operation has taken over the topology. This one must not change anything more, nor undo anything. */
export class LockLostFailure extends Failure {}

/** For an operation whose lease has lapsed. */
export const createLockLostFailure = (topologyId: string, topologyName: string): LockLostFailure =>
  new LockLostFailure(
    text(
      'This operation was stopped, because it did not respond for a while and another operation may have taken over',
    ),
    {
      next: text('Check the state of {0} before you start the operation again.', topologyName),
      remedies: ['openDashboard'],
      remedyTargetId: topologyId,
    },
  );
