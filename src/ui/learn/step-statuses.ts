import { Emitter } from '../../core/model/util/emitter';
import type { ExerciseStepStatus } from '../../protocol';

const statuses = new Map<string, ExerciseStepStatus>();
const changeEmitter = new Emitter<string>();

/** By topology id. They are kept here because VS Code discards the page of a dashboard that is out of sight. */
export const exerciseStepStatuses = {
  onChange: changeEmitter.subscribe,
  of: (topologyId: string): ExerciseStepStatus | undefined => statuses.get(topologyId),
  /** Drops the status of an earlier step, and ignores a late change to an earlier step. */
  update(topologyId: string, change: ExerciseStepStatus): void {
    const current = statuses.get(topologyId);
    if (current && current.step > change.step) return;
    statuses.set(topologyId, current?.step === change.step ? { ...current, ...change } : change);
    changeEmitter.emit(topologyId);
  },
};
