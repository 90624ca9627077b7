import { Emitter } from '../../core/model/util/emitter';
import type { StepStatus } from '../../protocol';

const statuses = new Map<string, StepStatus>();
const changed = new Emitter<string>();

/** By topology id. They are kept here because VS Code discards the page of a dashboard that is out of sight. */
export const stepStatuses = {
  onChange: changed.subscribe,
  of: (topologyId: string): StepStatus | undefined => statuses.get(topologyId),
  /** What is known about an earlier step goes, and news of one comes too late. */
  update(topologyId: string, change: StepStatus): void {
    const known = statuses.get(topologyId);
    if (known && known.step > change.step) return;
    statuses.set(topologyId, known?.step === change.step ? { ...known, ...change } : change);
    changed.emit(topologyId);
  },
};
