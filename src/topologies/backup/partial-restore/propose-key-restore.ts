import type { Application } from '../../../core/application';
import type { Backup } from '../../../core/model/backup';
import { assertActionPossible } from '../../../core/model/conditions';
import { formatCount } from '../../../core/model/format';
import type { OperationContext } from '../../../core/model/operation-context';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { queryTopology } from '../../find-topologies';
import { outcomeWithRemarks } from '../../operations/activity-entry';
import type { Confirmation, Proposal } from '../../proposal';
import { runOperation } from '../../run-operation';
import { describeSafetyBackup, withSafetyBackupNote } from '../backup-layout';
import { formatKeyWithDatabase } from '../diff/diff';
import type { KeySelection } from './find-keys-to-restore';
import {
  type KeyRestoreCounts,
  type KeyRestoreProgress,
  planKeyRestore,
  restoreSelectedKeys,
} from './restore-some-keys';

export interface KeyRestoreResult extends KeyRestoreCounts {
  /** The result in words. It has no name of a key, and so may enter the activity. */
  readonly summary: Text;
}

export interface KeyRestoreProposal extends Proposal<KeyRestoreResult> {
  /** Loads the backup to find the keys that would be written now. Changes nothing. @throws Failure, Cancelled */
  preview(operation: OperationContext): Promise<Confirmation & { readonly losses: readonly Text[] }>;
}

/** Plans to bring back some keys of a backup. @throws Failure */
export async function proposeKeyRestore(
  app: Application,
  topology: TopologySnapshot,
  backup: Backup,
  selection: KeySelection,
): Promise<KeyRestoreProposal> {
  assertActionPossible(await queryTopology(app, topology.id), 'restore');
  const { onlyMissing: missing, pattern, listedKeys: listed = [] } = selection;
  const mayReplace =
    (pattern !== undefined && !missing) || listed.some(({ topologyDigest: fingerprint }) => fingerprint);
  const title = text('Restore keys from "{0}" into {1}?', backup.name, topology.name);
  const remarksFor = (replaces: boolean): Text[] => [
    text(
      'Other keys are not affected, and clients can keep working. Keys that clients change during the restore are skipped.',
    ),
    ...(replaces ? [text('The current values will be backed up before they are replaced.')] : []),
  ];
  return {
    title,
    remarks: remarksFor(mayReplace),
    stepLines: [],
    run: (operation) => restoreKeysInto(app, topology, backup, selection, operation),
    async preview(operation) {
      const {
        additionCount: additions,
        replacementCount: replacements,
        examples,
        losses,
      } = await planKeyRestore({ monitor: app.monitor, operation }, backup, topology.id, selection);
      const lines = examples.map((example) =>
        example.replaces
          ? text('Replace {0}', formatKeyWithDatabase(example))
          : text('Add {0}', formatKeyWithDatabase(example)),
      );
      const remainingCount = additions + replacements - lines.length;
      return {
        title,
        remarks: [describeKeyRestoreCounts(additions, replacements), ...remarksFor(replacements > 0)],
        stepLines: remainingCount > 0 ? [...lines, text('and {0} more', formatCount(remainingCount))] : lines,
        losses,
      };
    },
  };
}

export const describeKeyRestoreCounts = (additions: number, replacements: number): Text =>
  text('Keys to add: {0}; to replace: {1}.', formatCount(additions), formatCount(replacements));

export const keyRestoreProgressText = ({ name }: TopologySnapshot): Text =>
  text('Restoring keys into {0}', name);

async function restoreKeysInto(
  app: Application,
  topology: TopologySnapshot,
  backup: Backup,
  selection: KeySelection,
  operation: OperationContext,
): Promise<KeyRestoreResult> {
  const { monitor, activity } = app;
  const progress: KeyRestoreProgress = {};
  try {
    const restored = await runOperation(
      app,
      topology,
      { progressTitle: keyRestoreProgressText(topology), intendedEffects: {} },
      operation,
      (context) =>
        restoreSelectedKeys({ monitor, operation: context }, backup, topology.id, selection, progress),
    );
    const outcome = outcomeWithRemarks(summaryOf(restored, backup, selection))(remarksOn(restored));
    const what = withSafetyBackupNote(outcome, restored.safetyBackupName);
    activity.addEvent(topology.id, { severity: outcome.severity, topic: 'data', what, nodes: [] });
    return { ...restored, summary: what };
  } catch (error) {
    const what = describeInterruptedKeyRestore(backup, progress);
    if (!what) throw error;
    activity.addEvent(topology.id, { severity: 'warning', topic: 'data', what, nodes: [] });
    (operation.onRemark ?? app.notify)(what);
    throw error;
  } finally {
    await monitor.relistAfterOperation();
    await monitor.queryNodes(topology.id);
  }
}

function summaryOf(
  { addedCount: added, replacedCount: replaced, selectedCount: selected }: KeyRestoreCounts,
  { name }: Backup,
  { pattern }: KeySelection,
): Text {
  if (selected === 0 && pattern !== undefined) return text('No key of "{0}" matches the pattern', name);
  return text(
    'Restored keys from "{0}": {1} added, {2} replaced',
    name,
    formatCount(added),
    formatCount(replaced),
  );
}

function remarksOn({
  skippedCount: skipped,
  changedAfterWriteCount: changedSince,
  expiredCount: expired,
  remarks,
}: KeyRestoreCounts): Text[] {
  const countedRemarks: [number, Text][] = [
    [skipped, text('Keys that changed meanwhile were left as they are: {0}.', formatCount(skipped))],
    [
      changedSince,
      text('Further keys were restored, but have changed again since: {0}.', formatCount(changedSince)),
    ],
    [expired, text('Keys that expired meanwhile: {0}.', formatCount(expired))],
  ];
  return [...countedRemarks.flatMap(([count, remark]) => (count > 0 ? [remark] : [])), ...remarks];
}

/** Undefined if nothing was written. */
function describeInterruptedKeyRestore(
  { name }: Backup,
  { writtenCount: written, safetyBackupName: safetyBackup }: KeyRestoreProgress,
): Text | undefined {
  if (written === undefined) return undefined;
  const message = text(
    'Restoring keys of "{0}" did not finish. Those that were written stay: at least {1}.',
    name,
    formatCount(written),
  );
  return joinTexts(
    [message, ...(safetyBackup === undefined ? [] : [describeSafetyBackup(safetyBackup)])],
    ' ',
  );
}
