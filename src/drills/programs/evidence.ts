// The evidence that an observer gives to the judge. Forwarding and sampling both produce it. Times are in ms since
// 1970.

import type {
  ClientProgramIdentity,
  ClientProgramImpact,
  DegradedWorkload,
  ProgramCommandKind,
  StalledWorkload,
  StuckLock,
} from '../../core/model/observed/program-impact';

/** An error that a workload did not get before the fault. */
export interface NewWorkloadError {
  readonly node: string;
  readonly code: string;
  /**
   * `lasting`: it keeps coming. `suspect`: it was the last reply, and would probably come again. `last`: it was the last
   * reply, but such errors pass.
   */
  readonly recurrence: 'lasting' | 'suspect' | 'last';
}

/** One workload of a program: a command and key pattern, or all commands of a kind, on one shard. */
export interface WorkloadEvidence {
  /** Such as `RPUSH orders`. Undefined if the observer only sees that connections are used. */
  readonly label: string | undefined;
  readonly kind: ProgramCommandKind;
  readonly shard: number | undefined;
  /**
   * False if the observer cannot be sure that the workload is this program's, or that it is still needed. Such a
   * workload fails no program.
   */
  readonly isCertain: boolean;
  /** Undefined if the workload was not regular before the fault. */
  readonly baseline: Pick<WorkloadBaseline, 'perSecond' | 'stoppedAfterMs'> | undefined;
  /**
   * How the workload has been served since the recovery. A client may resend, once, what a task had queued before it
   * died.
   */
  readonly servedSinceRecovery: 'never' | 'once' | 'regularly';
  /** For how long the workload has not been served, although it could have been. */
  readonly unservedMs: number;
  /** When the workload was first missed, if it is missing. */
  readonly missedSince: number;
  /** Whether the workload has met an error or a broken connection since it was last served. */
  readonly hasFailedSinceServed: boolean;
  readonly error?: NewWorkloadError | undefined;
  /** Set if the workload is served, but not as before. */
  readonly degradation?: DegradedWorkload['change'] | undefined;
  /** Whether the client that carried the work has reached the new master, if only with other work. */
  readonly hasClientMoved: boolean;
  /** Its longest interruption that is over. */
  readonly longestOutage: { readonly from: number; readonly ms: number };
  /** The node that served the workload last, and one to which the program is connected for it. */
  readonly node: string | undefined;
  readonly connectedTo?: string | undefined;
}

/** A command or subscription that waits for a master that was replaced, or for unusually long on another node. */
export interface WaitingCommand extends StalledWorkload {
  readonly since: number;
  /** Whether the same workload goes on over other connections. */
  readonly continuesOnOtherConnections: boolean;
}

/** A lock that was taken and released in turn before the fault, and that a program has asked for since the recovery. */
export interface LockEvidence {
  readonly node: string;
  /** Whether it is too early to tell if it is released again. */
  readonly isTooEarlyToJudge: boolean;
  readonly stuckLock: StuckLock | undefined;
  /** How long the program has waited for it because of the fault. */
  readonly longestOutage: WorkloadEvidence['longestOutage'];
}

/** How a program is doing at one moment. */
export interface ProgramWorkloadState {
  readonly workloadEvidence: readonly WorkloadEvidence[];
  readonly waitingCommands: readonly WaitingCommand[];
  /** Undefined if the observer sees no replies. */
  readonly locks?: readonly LockEvidence[];
  /** Its most frequent work, if it now sends nothing at all. */
  readonly mainCommandIfIdle?: string | undefined;
}

export interface ProgramEvidence extends ProgramWorkloadState {
  /**
   * The facts that are measured rather than judged, and the reasons for which the observer may have missed something.
   */
  readonly facts: ClientProgramIdentity &
    Pick<
      ClientProgramImpact,
      'via' | 'connections' | 'perSecond' | 'refusals' | 'work' | 'clients' | 'behavior'
    > &
    Pick<ClientProgramImpact, 'lostWrites' | 'possiblyLostWrites' | 'lostCommands' | 'abandonedWrites'> &
    Pick<
      ClientProgramImpact,
      'unreadable' | 'withoutKeys' | 'missingConnections' | 'missingConsumers' | 'suspectedError'
    >;
  /** The labels of the work that it has only done regularly since the fault. */
  readonly newCommandLabels: readonly string[];
  /** The program's state when the fault was undone, if it had had all its time to move by then. */
  readonly stateAtFaultEnd: ProgramWorkloadState | undefined;
  /** The longest time without work in which an interruption may hide, ms. */
  readonly longestIdleMs: number;
  /** Whether work that it is missing may go on under another identity. */
  readonly mayHaveOtherIdentity?: boolean;
  /** Whether the program may still be moving, or may still read replies on a connection that it has just left. */
  readonly mayBeReconnecting: boolean;
  readonly mayReadOldConnection: boolean;
  /** Whether it may have written to this master before the fault. */
  mayHaveWrittenTo(node: string): boolean;
}

/** The rate and timing of regular work before a fault, with which it is compared afterwards. */
export interface WorkloadBaseline {
  readonly perSecond: number;
  /** After a longer silence, the workload counts as stopped. */
  readonly stoppedAfterMs: number;
  /** Work that comes later than this was held up. */
  readonly lateAfterMs: number;
  /** Whether the workload comes so often or so evenly that its gaps measure an interruption. */
  readonly isSteady: boolean;
}
