import type { TemporaryTopologyState } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';

/** The label that lists show for a temporary topology. */
export const temporaryTopologyLabel = (state: TemporaryTopologyState): Text => STATE_LABELS[state];

const STATE_LABELS: Readonly<Record<TemporaryTopologyState, Text>> = {
  inUse: text('in use by a run'),
  reusable: text('left for reuse'),
  abandoned: text('left by a run'),
};

/** Warns of what will happen to a temporary topology's data. */
export function temporaryTopologyWarning(state: TemporaryTopologyState): Text {
  return state === 'inUse'
    ? text('This topology’s data is deleted when the run ends.')
    : text(
        'The next run may delete this topology’s data. An operation that changes the topology makes it permanent.',
      );
}
