// The evidence that an observer gives to the judge. Forwarding and sampling both produce it. Times are in ms since
// 1970.

import type {
  DegradedProgramWork,
  ProgramIdentity,
  ProgramImpact,
  ProgramWorkKind,
  StalledProgramWork,
  StuckLock,
} from '../../core/model/observed/program-impact';

/** An error that a piece of work did not get before the fault. */
export interface NewWorkError {
  readonly node: string;
  readonly code: string;
  /**
   * `lasting`: it keeps coming. `suspect`: it was the last reply, and would probably come again. `last`: it was the last
   * reply, but such errors pass.
   */
  readonly weight: 'lasting' | 'suspect' | 'last';
}

/** One piece of a program's work: a command and key pattern, or all work of a kind, on one shard. */
export interface WorkEvidence {
  /** Such as `RPUSH orders`. Undefined if the observer only sees that connections are used. */
  readonly label: string | undefined;
  readonly kind: ProgramWorkKind;
  readonly shard: number | undefined;
  /**
   * False if the observer cannot be sure that the work is this program's, or that it is still needed. Such work fails
   * no program.
   */
  readonly isCertain: boolean;
  /** Undefined if the work was not regular before the fault. */
  readonly baseline: Pick<WorkBaseline, 'perSecond' | 'overdueMs'> | undefined;
  /**
   * How the work has been served since the recovery. A client may resend, once, what a task had queued before it died.
   */
  readonly servedAgain: 'never' | 'once' | 'regularly';
  /** For how long the work has not been served, although it could have been. */
  readonly quietMs: number;
  /** When the work was first missed, if it is missing. */
  readonly missedSince: number;
  /** Whether the work has met an error or a broken connection since it was last served. */
  readonly hasFailedSinceServed: boolean;
  readonly error?: NewWorkError | undefined;
  /** Set if the work is served, but not as before. */
  readonly change?: DegradedProgramWork['change'] | undefined;
  /** Whether the client that carried the work has reached the new master, if only with other work. */
  readonly hasClientMoved: boolean;
  /** Its longest interruption that is over. */
  readonly outage: { readonly from: number; readonly ms: number };
  /** The node that served the work last, and one to which the program is connected for it. */
  readonly node: string | undefined;
  readonly connectedTo?: string | undefined;
}

/** A command or subscription that waits for a master that was replaced, or for unusually long on another node. */
export interface WaitingCommand extends StalledProgramWork {
  readonly since: number;
  /** Whether the same work goes on over other connections. */
  readonly goesOnElsewhere: boolean;
}

/** A lock that was taken and released in turn before the fault, and that a program has asked for since the recovery. */
export interface LockEvidence {
  readonly node: string;
  /** Whether it is too early to tell if it is released again. */
  readonly isDue: boolean;
  readonly stuck: StuckLock | undefined;
  /** How long the program has waited for it because of the fault. */
  readonly outage: WorkEvidence['outage'];
}

/** How a program is doing at one moment. */
export interface ProgramWorkState {
  readonly work: readonly WorkEvidence[];
  readonly waits: readonly WaitingCommand[];
  /** Undefined if the observer sees no replies. */
  readonly locks?: readonly LockEvidence[];
  /** Its most frequent work, if it now sends nothing at all. */
  readonly silentWork?: string | undefined;
}

export interface ProgramEvidence extends ProgramWorkState {
  /**
   * The facts that are measured rather than judged, and the reasons for which the observer may have missed something.
   */
  readonly facts: ProgramIdentity &
    Pick<ProgramImpact, 'via' | 'connections' | 'perSecond' | 'refusals' | 'work' | 'clients' | 'behavior'> &
    Pick<ProgramImpact, 'lostWrites' | 'possiblyLostWrites' | 'lostCommands' | 'abandonedWrites'> &
    Pick<
      ProgramImpact,
      'unreadable' | 'withoutKeys' | 'missingConnections' | 'missingConsumers' | 'suspectedError'
    >;
  /** The labels of the work that it has only done regularly since the fault. */
  readonly newWork: readonly string[];
  /** The program's state when the fault was undone, if it had had all its time to move by then. */
  readonly stateAtFaultEnd: ProgramWorkState | undefined;
  /** The longest time without work in which an interruption may hide, ms. */
  readonly pauseMs: number;
  /** Whether work that it is missing may go on under another identity. */
  readonly hasLookalike?: boolean;
  /** Whether the program may still be moving, or may still read replies on a connection that it has just left. */
  readonly isMoving: boolean;
  readonly isLingering: boolean;
  /** Whether it may have written to this master before the fault. */
  wroteTo(node: string): boolean;
}

/** The rate and timing of regular work before a fault, with which it is compared afterwards. */
export interface WorkBaseline {
  readonly perSecond: number;
  /** After a longer silence, the work counts as stopped. */
  readonly overdueMs: number;
  /** Work that comes later than this was held up. */
  readonly lateMs: number;
  /** Whether the work comes so often or so evenly that its gaps measure an interruption. */
  readonly isSteady: boolean;
}
