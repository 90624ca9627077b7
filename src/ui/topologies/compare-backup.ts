import { type QuickPickItem, QuickPickItemKind, window } from 'vscode';
import type { Backup } from '../../core/model/backup';
import { Cancelled } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import type { TopologySnapshot } from '../../core/model/snapshot';
import {
  describeBackupComparison,
  describeValuePreview,
  diffBackup,
  differenceKindHeading,
  formatKeyWithDatabase,
  hasKeyDifferences,
  summarizeBackupDiff,
} from '../../topologies/backup/diff/diff';
import {
  type BackupDiff,
  KEY_DIFFERENCE_KINDS,
  type KeyDifference,
} from '../../topologies/backup/diff/find-differences';
import {
  describeKeyRestoreCounts,
  keyRestoreProgressText,
  proposeKeyRestore,
} from '../../topologies/backup/partial-restore/propose-key-restore';
import { isSingleShardBackup, singleShardBackupWarnings } from '../../topologies/backup/single-shard-backup';
import type { CommandContext } from '../core/command-context';
import { confirmInDialog, runWithProgressAndLossPrompt } from '../core/dialogs/confirm';
import { withNotificationProgress } from '../core/dialogs/progress';
import { localize, t } from '../core/localize';
import { queryAndWaitForDataLoading } from './query-loaded';

/** The limit for each kind of difference. VS Code takes seconds to show a list that is much longer. */
const MAX_LISTED_KEYS = 2000;

interface DifferenceItem extends QuickPickItem {
  /** What a tick restores. Undefined for headings, and for keys that the backup lacks. */
  readonly restoreTarget?: KeyDifference | 'allMissing';
}

/** Lists the differences between a backup and a topology, and restores the keys that the user ticks. @throws Failure, Cancelled */
export async function compareBackupAndRestoreKeys(
  context: CommandContext,
  backup: Backup,
  topologyId: string,
): Promise<void> {
  const topology = await queryAndWaitForDataLoading(context, topologyId, 'restore');
  const diff = await withNotificationProgress(
    context.log,
    localize(describeBackupComparison(backup, topology)),
    true,
    (operation) => diffBackup(context, topology, backup, MAX_LISTED_KEYS, operation),
  );
  if (!hasKeyDifferences(diff)) {
    for (const message of [summarizeBackupDiff(diff, backup, topology), ...singleShardBackupWarnings(backup)])
      context.notify(message);
    return;
  }
  const selectedKeys = await pickKeysToRestore(diff, backup, topology);
  const restoresAllMissing = selectedKeys.includes('allMissing');
  const listedDifferences = selectedKeys
    .filter((one) => one !== 'allMissing')
    .filter(({ kind }) => !restoresAllMissing || kind !== 'onlyInBackup');
  const proposal = await proposeKeyRestore(context, topology, backup, {
    onlyMissing: restoresAllMissing,
    listedKeys: listedDifferences,
  });
  const replacedKeyCount = listedDifferences.filter(({ kind }) => kind !== 'onlyInBackup').length;
  if (replacedKeyCount > 0) {
    const counts = describeKeyRestoreCounts(
      restoresAllMissing ? diff.counts.onlyInBackup : listedDifferences.length - replacedKeyCount,
      replacedKeyCount,
    );
    await confirmInDialog({ ...proposal, remarks: [counts, ...proposal.remarks] }, t('Restore'));
  }
  context.notify(
    (await runWithProgressAndLossPrompt(context, localize(keyRestoreProgressText(topology)), proposal.run))
      .summary,
  );
}

/** @returns at least one choice @throws Cancelled */
function pickKeysToRestore(
  diff: BackupDiff,
  backup: Backup,
  topology: TopologySnapshot,
): Promise<(KeyDifference | 'allMissing')[]> {
  const input = window.createQuickPick<DifferenceItem>();
  input.title = isSingleShardBackup(backup)
    ? t('"{0}" (one shard) and the same slots of {1}', backup.name, topology.name)
    : t('"{0}" and {1}', backup.name, topology.name);
  input.placeholder = t('Select the keys to restore from the backup');
  input.canSelectMany = true;
  input.ignoreFocusOut = true;
  input.matchOnDescription = true;
  input.items = differenceItems(diff, topology.name);
  const selection = new Promise<(KeyDifference | 'allMissing')[]>((resolve, reject) => {
    input.onDidChangeSelection((items) => {
      // A list has no rows without a check box.
      if (items.some(({ restoreTarget }) => !restoreTarget))
        input.selectedItems = items.filter(({ restoreTarget }) => restoreTarget);
    });
    input.onDidAccept(() => {
      const chosen = input.selectedItems.flatMap(({ restoreTarget }) => restoreTarget ?? []);
      if (chosen.length > 0) resolve(chosen);
      else reject(new Cancelled());
    });
    input.onDidHide(() => reject(new Cancelled()));
    input.show();
  });
  return selection.finally(() => input.dispose());
}

/** VS Code would draw `$(name)` as an icon. */
const escapeIcons = (label: string): string => label.replace(/\$\([\w-]+(~\w+)?\)/g, '\\$&');

function differenceItems(diff: BackupDiff, topologyName: string): DifferenceItem[] {
  const missingKeyCount = diff.counts.onlyInBackup;
  const allMissingItem: DifferenceItem = {
    label: `$(checklist) ${t('All {0} keys that are only in the backup', formatCount(missingKeyCount))}`,
    restoreTarget: 'allMissing',
  };
  return KEY_DIFFERENCE_KINDS.flatMap((kind) => {
    const items = diff.keys.filter((one) => one.kind === kind).map(keyItem);
    if (items.length === 0) return [];
    const heading = {
      label: localize(differenceKindHeading(kind, diff, topologyName)),
      kind: QuickPickItemKind.Separator,
    };
    return [heading, ...(kind === 'onlyInBackup' && missingKeyCount > 1 ? [allMissingItem] : []), ...items];
  });
}

function keyItem(difference: KeyDifference): DifferenceItem {
  const key = escapeIcons(formatKeyWithDatabase(difference));
  const backupValue = escapeIcons(localize(describeValuePreview(difference.backupValue)));
  const currentValue = escapeIcons(localize(describeValuePreview(difference.topologyValue)));
  if (difference.kind === 'onlyInBackup')
    return { label: `$(diff-removed) ${key}`, description: backupValue, restoreTarget: difference };
  if (difference.kind === 'onlyInTopology')
    return {
      label: `$(diff-added) ${key}`,
      description: t('not in the backup, will be kept: {0}', currentValue),
    };
  return {
    label: `$(diff-modified) ${key}`,
    description: t('backup: {0}', backupValue),
    detail: t('now: {0}', currentValue),
    restoreTarget: difference,
  };
}
