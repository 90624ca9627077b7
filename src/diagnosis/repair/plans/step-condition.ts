import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { observedRole } from '../../../core/model/topology';

/** Must be met before the next step. `lacks` describes what a snapshot is still missing; undefined if nothing. */
export interface StepCondition {
  readonly what: Text;
  readonly describeUnmet: (latest: TopologySnapshot) => string | undefined;
  readonly withinMs: number;
  /** Set if the step has to be repeated until it takes effect. It says why. */
  readonly repeatsBecause?: Text;
}

/** For steps that take effect only together, such as those that connect nodes with each other. */
export const waitAfterLastStep = <S extends { readonly until?: StepCondition }>(
  steps: readonly S[],
  condition: StepCondition,
): S[] => steps.map((step) => (step === steps.at(-1) ? { ...step, until: condition } : step));

/** Time that allows for a full sync. ms */
export const FULL_SYNC_TIMEOUT_MS = 60_000;

/** Met once a server that was started has loaded its data. */
export const nodeResponds = ({ id, name }: NodeSnapshot): StepCondition => ({
  what: text('{0} responds', name),
  withinMs: 60_000,
  describeUnmet: (latest) => {
    const node = latest.nodes.find((n) => n.id === id);
    return node && observedRole(node) ? undefined : `${name}: ${node?.container?.status ?? 'gone'}`;
  },
});
