import { type QuickPickItem, QuickPickItemKind, window } from 'vscode';
import type { Backup } from '../../core/model/backup';
import { Cancelled } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import type { TopologySnapshot } from '../../core/model/snapshot';
import {
  describeComparing,
  describeValue,
  diffBackup,
  diffSummary,
  hasDifferences,
  keyLabel,
  kindHeading,
} from '../../topologies/backup/diff/diff';
import {
  type BackupDiff,
  DIFFERENCE_KINDS,
  type KeyDifference,
} from '../../topologies/backup/diff/find-differences';
import { isOneShardBackup, oneShardRemarks } from '../../topologies/backup/one-shard';
import {
  describeKeyCounts,
  describeRestoringKeys,
  proposeKeyRestore,
} from '../../topologies/backup/partial-restore/propose-key-restore';
import type { CommandContext } from '../core/command-context';
import { confirm, runWithProgress } from '../core/dialogs/confirm';
import { withNotificationProgress } from '../core/dialogs/progress';
import { localize, t } from '../core/localize';
import { queryLoaded } from './query-loaded';

/** The limit for each kind of difference. VS Code takes seconds to show a list that is much longer. */
const MAX_LISTED_KEYS = 2000;

interface DifferenceItem extends QuickPickItem {
  /** What a tick restores. Undefined for headings, and for keys that the backup lacks. */
  readonly restores?: KeyDifference | 'allMissing';
}

/** Lists the differences between a backup and a topology, and restores the keys that the user ticks. @throws Failure, Cancelled */
export async function compareAndRestore(
  context: CommandContext,
  backup: Backup,
  topologyId: string,
): Promise<void> {
  const topology = await queryLoaded(context, topologyId, 'restore');
  const diff = await withNotificationProgress(
    context.log,
    localize(describeComparing(backup, topology)),
    true,
    (operation) => diffBackup(context, topology, backup, MAX_LISTED_KEYS, operation),
  );
  if (!hasDifferences(diff)) {
    for (const message of [diffSummary(diff, backup, topology), ...oneShardRemarks(backup)])
      context.notify(message);
    return;
  }
  const ticked = await pickKeysToRestore(diff, backup, topology);
  const missing = ticked.includes('allMissing');
  const listed = ticked
    .filter((one) => one !== 'allMissing')
    .filter(({ kind }) => !missing || kind !== 'onlyInBackup');
  const proposal = await proposeKeyRestore(context, topology, backup, { missing, listed });
  const replacements = listed.filter(({ kind }) => kind !== 'onlyInBackup').length;
  if (replacements > 0) {
    const counts = describeKeyCounts(
      missing ? diff.counts.onlyInBackup : listed.length - replacements,
      replacements,
    );
    await confirm({ ...proposal, remarks: [counts, ...proposal.remarks] }, t('Restore'));
  }
  context.notify(
    (await runWithProgress(context, localize(describeRestoringKeys(topology)), proposal.run)).what,
  );
}

/** @returns at least one choice @throws Cancelled */
function pickKeysToRestore(
  diff: BackupDiff,
  backup: Backup,
  topology: TopologySnapshot,
): Promise<(KeyDifference | 'allMissing')[]> {
  const input = window.createQuickPick<DifferenceItem>();
  input.title = isOneShardBackup(backup)
    ? t('"{0}" (one shard) and the same slots of {1}', backup.name, topology.name)
    : t('"{0}" and {1}', backup.name, topology.name);
  input.placeholder = t('Tick the keys to restore from the backup');
  input.canSelectMany = true;
  input.ignoreFocusOut = true;
  input.matchOnDescription = true;
  input.items = differenceItems(diff, topology.name);
  const ticked = new Promise<(KeyDifference | 'allMissing')[]>((resolve, reject) => {
    input.onDidChangeSelection((items) => {
      // A list has no rows without a check box.
      if (items.some(({ restores }) => !restores))
        input.selectedItems = items.filter(({ restores }) => restores);
    });
    input.onDidAccept(() => {
      const chosen = input.selectedItems.flatMap(({ restores }) => restores ?? []);
      if (chosen.length > 0) resolve(chosen);
      else reject(new Cancelled());
    });
    input.onDidHide(() => reject(new Cancelled()));
    input.show();
  });
  return ticked.finally(() => input.dispose());
}

/** VS Code would draw `$(name)` as an icon. */
const escapeIcons = (label: string): string => label.replace(/\$\([\w-]+(~\w+)?\)/g, '\\$&');

function differenceItems(diff: BackupDiff, topologyName: string): DifferenceItem[] {
  const count = diff.counts.onlyInBackup;
  const allMissing: DifferenceItem = {
    label: `$(checklist) ${t('All {0} keys that only the backup has', formatCount(count))}`,
    restores: 'allMissing',
  };
  return DIFFERENCE_KINDS.flatMap((kind) => {
    const items = diff.keys.filter((one) => one.kind === kind).map(keyItem);
    if (items.length === 0) return [];
    const heading = {
      label: localize(kindHeading(kind, diff, topologyName)),
      kind: QuickPickItemKind.Separator,
    };
    return [heading, ...(kind === 'onlyInBackup' && count > 1 ? [allMissing] : []), ...items];
  });
}

function keyItem(difference: KeyDifference): DifferenceItem {
  const key = escapeIcons(keyLabel(difference));
  const backupValue = escapeIcons(localize(describeValue(difference.inBackup)));
  const currentValue = escapeIcons(localize(describeValue(difference.inTopology)));
  if (difference.kind === 'onlyInBackup')
    return { label: `$(diff-removed) ${key}`, description: backupValue, restores: difference };
  if (difference.kind === 'onlyInTopology')
    return {
      label: `$(diff-added) ${key}`,
      description: t('not in the backup, so it stays: {0}', currentValue),
    };
  return {
    label: `$(diff-modified) ${key}`,
    description: t('backup: {0}', backupValue),
    detail: t('now: {0}', currentValue),
    restores: difference,
  };
}
