import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';

/**
 * A condition that must be met before the next step. `describeUnmet` says what a snapshot is still missing, or returns
 * undefined if the condition is met.
 */
export interface StepCondition {
  readonly what: Text;
  readonly describeUnmet: (latest: TopologySnapshot) => string | undefined;
  readonly timeoutMs: number;
  /** The reason why the step has to be repeated until it takes effect, if it has to. */
  readonly repeatReason?: Text;
}

/**
 * Adds the condition to the last step, for steps that take effect only together, such as those that connect nodes with
 * each other.
 */
export const waitAfterLastStep = <S extends { readonly until?: StepCondition }>(
  steps: readonly S[],
  condition: StepCondition,
): S[] => steps.map((step) => (step === steps.at(-1) ? { ...step, until: condition } : step));

/** This is long enough for a full sync. */
export const FULL_SYNC_TIMEOUT_MS = 60_000;

/** Met once a server that was started has loaded its data. */
export const nodeRespondsCondition = ({ id, name }: NodeSnapshot): StepCondition => ({
  what: text('{0} responds', name),
  timeoutMs: 60_000,
  describeUnmet: (latest) => {
    const node = latest.nodes.find((n) => n.id === id);
    return node && observedRole(node) ? undefined : `${name}: ${node?.container?.status ?? 'gone'}`;
  },
});
