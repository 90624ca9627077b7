import { t } from '../l10n';
import type { SlotRun } from './owners';

/** The state of slots in words. */
export function slotRunStateLabel({
  state,
  moveTargetName: to = '?',
}: Pick<SlotRun, 'state' | 'moveTargetName'>): string {
  switch (state) {
    case 'served':
      return t('served');
    case 'migrating':
      return t('migrating to {0}', to);
    case 'importing':
      return t('being imported by {0}', to);
    case 'unassigned':
    case 'unserved':
      return t('not served');
    case 'disputed':
      return t('disputed');
  }
}

/** The text on the ribbon itself. Symbols mark unusual states, so that they do not depend on color alone. */
export function slotRunLabel({ state, owner, moveTargetName: to }: SlotRun): string {
  if (state === 'unassigned') return t('unassigned');
  if (state === 'unserved') return `✖ ${t('not served')}`;
  if (state === 'disputed') return `▲ ${t('disputed')}`;
  if (state === 'served') return owner?.name ?? '';
  return `${owner?.name ?? ''} → ${to ?? '?'}`;
}

export const findSlotRunAt = (runs: readonly SlotRun[], slot: number): SlotRun | undefined =>
  runs.find(({ range }) => range[0] <= slot && slot <= range[1]);

/** "orders-7002 · served" */
export function describeSlotOwner(runs: readonly SlotRun[], slot: number): string {
  const run = findSlotRunAt(runs, slot);
  return run ? `${run.owner?.name ?? t('unassigned')} · ${slotRunStateLabel(run)}` : '';
}

/** "slot 5461 · orders-7002 · served" */
export const slotLabel = (runs: readonly SlotRun[], slot: number): string =>
  `${t('slot {0}', slot)} · ${describeSlotOwner(runs, slot)}`;
