import { type Fault, STORED_FAULTS } from '../../core/model/observed/drill-report';
import { isText, type Text } from '../../core/model/text';
import { each, isString, listOf, objectWith, oneOf, optional } from '../../core/model/util/guards';
import type { ProgramPosition } from '../programs/forwarded/program-positions';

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
  /** What the program is called that was started for it. */
  readonly command?: string;
  /** When the fault began, ms since 1970. */
  readonly faultAt?: number;
  /** What it is doing or waiting for. */
  readonly activity?: Text;
  readonly isCanceling?: boolean;
  readonly programs?: readonly ProgramPosition[];
}

const isPosition = objectWith({ ...each(isString, 'name', 'library', 'host'), nodes: listOf(isString) });

/** Whether a value read from a message is a running drill. */
export const isRunningDrill = objectWith<RunningDrill>({
  fault: oneOf(STORED_FAULTS),
  stage: optional(oneOf(DRILL_STAGES)),
  activity: optional(isText),
  programs: optional(listOf(isPosition)),
});
