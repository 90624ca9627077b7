import { type Fault, STORED_FAULTS } from '../../core/model/observed/drill-report';
import type { OperationContext } from '../../core/model/operation-context';
import { isText, type Text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import { Emitter } from '../../core/model/util/emitter';
import { guardForFields, isString, listOf, objectWith, oneOf, optional } from '../../core/model/util/guards';
import type { ProgramNodeUsage } from '../programs/forwarded/program-node-usage';

/** `starting`: a program was started for the drill, and does not work yet. `fault`: the fault has taken effect. */
export const DRILL_STAGES = ['starting', 'preparing', 'fault', 'recovery', 'checking'] as const;

export type DrillStage = (typeof DRILL_STAGES)[number];

/** A drill that is under way. */
export interface RunningDrill {
  /** Undefined if another window or process runs it. Only the fault and the node are known then. */
  readonly stage?: DrillStage;
  readonly fault: Fault;
  readonly pausesInstead?: boolean;
  /** The name of the node, once it is chosen. */
  readonly victim?: string;
  /** The name of the program that was started for the drill. */
  readonly command?: string;
  /** When the fault began, ms since 1970. */
  readonly faultAt?: number;
  /** What the drill is doing or waiting for. */
  readonly currentStep?: Text;
  readonly isCanceling?: boolean;
  readonly programs?: readonly ProgramNodeUsage[];
}

const isProgramPosition = objectWith({
  ...guardForFields(isString, 'name', 'library', 'host'),
  nodes: listOf(isString),
});

/** Whether a value read from a message is a running drill. */
export const isRunningDrill = objectWith<RunningDrill>({
  fault: oneOf(STORED_FAULTS),
  stage: optional(oneOf(DRILL_STAGES)),
  currentStep: optional(isText),
  programs: optional(listOf(isProgramPosition)),
});

interface RunningDrillEntry {
  state: RunningDrill;
  readonly cancellation: AbortController;
}

/** The handle through which a drill reports its state. */
export interface DrillTracker {
  /** Aborted by {@link RunningDrills.cancel}. */
  readonly cancelSignal: AbortSignal;
  update(changes: Partial<RunningDrill>): void;
}

/**
 * The drills of this process. Of another process's drill, only the record that undoes its fault is known. Kept apart from
 * drill.ts, which is loaded on first use.
 */
class RunningDrills {
  /** By topology id. */
  readonly #entries = new Map<string, RunningDrillEntry>();
  readonly #changed = new Emitter<string>();
  /** Calls back with the id of each topology whose drill has changed. */
  readonly onChange = this.#changed.subscribe;

  /** Returns the same object until the drill's state changes. */
  get(topologyId: string): RunningDrill | undefined {
    return this.#entries.get(topologyId)?.state;
  }

  cancel(topologyId: string): void {
    this.#update(topologyId, { isCanceling: true });
    this.#entries.get(topologyId)?.cancellation.abort();
  }

  /**
   * Lists a drill while `run` runs. If one is listed already, because its program was started first, this continues it.
   */
  async track<T>(
    topologyId: string,
    state: RunningDrill,
    run: (tracker: DrillTracker) => Promise<T>,
  ): Promise<T> {
    const existingEntry = this.#entries.get(topologyId);
    const entry = existingEntry ?? { state, cancellation: new AbortController() };
    entry.state = { ...entry.state, ...state };
    this.#entries.set(topologyId, entry);
    this.#changed.emit(topologyId);
    try {
      return await run({
        cancelSignal: entry.cancellation.signal,
        update: (changes) => this.#update(topologyId, changes),
      });
    } finally {
      if (!existingEntry) this.#entries.delete(topologyId);
      this.#changed.emit(topologyId);
    }
  }

  #update(topologyId: string, changes: Partial<RunningDrill>): void {
    const entry = this.#entries.get(topologyId);
    if (!entry || deepEqual(entry.state, { ...entry.state, ...changes })) return;
    entry.state = { ...entry.state, ...changes };
    this.#changed.emit(topologyId);
  }
}

export const runningDrills = new RunningDrills();

/** An operation that the tracker can cancel, and whose steps it shows. */
export const withDrillTracker = <O extends OperationContext>(
  { cancelSignal, update }: DrillTracker,
  operation: O,
): O => ({
  ...operation,
  signal: AbortSignal.any([operation.signal, cancelSignal]),
  reportStep(activity: Text) {
    update({ currentStep: activity });
    operation.reportStep(activity);
  },
});
