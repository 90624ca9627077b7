import type { ActivityEntry } from '../../src/core/model/activity-entry';
import { backupNameOf } from '../../src/core/model/losses/data-loss';
import type { PageActions } from '../state/render-context';
import { actionLabel } from './action-labels';

interface LossAction {
  readonly label: string;
  readonly run: () => void;
}

/** The actions that lead from a loss to its writes and its keys. Without a backup, those no longer exist anywhere. */
export function dataLossActions(
  { id: loss, lostData }: ActivityEntry,
  pageActions: PageActions,
): LossAction[] {
  if (!lostData || backupNameOf(lostData) === undefined) return [];
  const hasListedWrites = lostData.kind === 'discarded' && lostData.listedAfter !== undefined;
  const actions = hasListedWrites
    ? (['showLostWrites', 'compareBackup'] as const)
    : (['compareBackup'] as const);
  return actions.map((action) => ({
    label: actionLabel(action),
    run: () => pageActions.runCommand({ name: 'topology', action, loss }),
  }));
}
