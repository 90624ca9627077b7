import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { observedRole } from '../../../core/model/topology';

/** Must be met before the next step. `lacks` describes what a snapshot is still missing; undefined if nothing. */
export interface Condition {
  readonly what: Text;
  readonly lacks: (now: TopologySnapshot) => string | undefined;
  readonly withinMs: number;
  /** Set if the step has to be repeated until it takes effect. It says why. */
  readonly repeatsBecause?: Text;
}

/** For steps that take effect only together, such as those that connect nodes with each other. */
export const waitAtEnd = <S extends { readonly until?: Condition }>(
  steps: readonly S[],
  until: Condition,
): S[] => steps.map((step) => (step === steps.at(-1) ? { ...step, until } : step));

/** Time that allows for a full sync. ms */
export const SYNCED_MS = 60_000;

/** Met once a server that was started has loaded its data. */
export const responds = ({ id, name }: NodeSnapshot): Condition => ({
  what: text('{0} responds', name),
  withinMs: 60_000,
  lacks: (now) => {
    const node = now.nodes.find((n) => n.id === id);
    return node && observedRole(node) ? undefined : `${name}: ${node?.container?.status ?? 'gone'}`;
  },
});
