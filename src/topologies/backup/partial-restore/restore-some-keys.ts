import { listBackups } from '../../../core/docker/volumes/volumes';
import type { Backup } from '../../../core/model/backup';
import { formatCount } from '../../../core/model/format';
import { assertLossAccepted } from '../../../core/model/refuse-loss';
import { type Text, text } from '../../../core/model/text';
import { sum } from '../../nodes/keyspace';
import type { OperationScope } from '../../nodes/operation-scope';
import { wrapServerError } from '../../nodes/server-errors';
import { safetyBackupName } from '../backup-layout';
import { createBackup } from '../create-backup';
import { type BackupComparison, withBackupComparison } from '../diff/comparison';
import type { KeyDifference } from '../diff/find-differences';
import {
  ABSENT_KEY_DIGEST,
  findKeyRestoreMemoryProblems,
  findKeysToRestore,
  type KeyPageToRestore,
  type KeySelection,
  type KeysToRestore,
} from './find-keys-to-restore';
import { type KeyWriteResult, RestoredKeyWriter } from './key-writer';

/** The keys that a partial restore would write now. */
export interface KeyRestorePlan {
  readonly additionCount: number;
  readonly replacementCount: number;
  /** The first few of these keys. */
  readonly examples: readonly (Pick<KeyDifference, 'db' | 'key'> & { readonly replaces: boolean })[];
  /** The losses for which the restore would be refused, unless they are accepted. */
  readonly losses: readonly Text[];
}

export interface KeyRestoreCounts extends KeyWriteResult {
  /** How many keys of the backup were selected, including those that needed no restore. */
  readonly selectedCount: number;
  /** The name of the backup that has the replaced values. Undefined if none was to be replaced. */
  readonly safetyBackupName: string | undefined;
}

/** How far a partial restore has come. Keys that it has written stay if it fails, since clients may have used them. */
export interface KeyRestoreProgress {
  /** How many keys were written, without those whose reply did not arrive. Undefined until writing begins. */
  writtenCount?: number;
  safetyBackupName?: string;
}

const MAX_EXAMPLES = 20;

/** Changes nothing. @throws Failure, Cancelled */
export function planKeyRestore(
  scope: OperationScope,
  backup: Backup,
  topologyId: string,
  selection: KeySelection,
): Promise<KeyRestorePlan> {
  return withKeysToRestore(scope, backup, topologyId, selection, async (_, { pages }, losses) => {
    const replacements = sum(pages.map((page) => page.replacementCount));
    const examples = pages.values().flatMap(examplesOf).take(MAX_EXAMPLES).toArray();
    return {
      additionCount: sum(pages.map(({ count }) => count)) - replacements,
      replacementCount: replacements,
      examples,
      losses,
    };
  });
}

function examplesOf(page: KeyPageToRestore): KeyRestorePlan['examples'] {
  const { db, keys, fingerprints } = page.unpack();
  return keys.map((key, i) => ({ db, key, replaces: fingerprints[i] !== ABSENT_KEY_DIGEST }));
}

/**
 * Restores some keys of a backup while clients keep working. It notes the values to replace, backs up the topology, and
 * then replaces only values that are still the same. So whatever it overwrites is in that backup.
 * @param progress is kept up to date, for the caller to report a failure or cancellation
 * @throws LossNotAcceptedFailure if the keys do not fit; Failure, Cancelled
 */
export function restoreSelectedKeys(
  scope: OperationScope,
  backup: Backup,
  topologyId: string,
  selection: KeySelection,
  progress: KeyRestoreProgress = {},
): Promise<KeyRestoreCounts> {
  const { monitor, operation } = scope;
  return withKeysToRestore(
    scope,
    backup,
    topologyId,
    selection,
    async (comparison, { pages, selectedCount: selected, expiredCount: expired }, losses) => {
      assertLossAccepted(operation, losses, text('Raise the memory limit.'));
      if (pages.some(({ replacementCount }) => replacementCount > 0)) {
        const { completed: existingBackups } = await listBackups(await monitor.connect(), operation.signal);
        const name = safetyBackupName(
          comparison.masters.target.topology.name,
          monitor.now(),
          existingBackups,
        );
        progress.safetyBackupName = (await createBackup(scope, topologyId, name)).name;
      }
      const writer = new RestoredKeyWriter(scope, comparison, pages);
      operation.reportStep(text('Restoring keys: {0} of {1}', '0', formatCount(writer.totalKeyCount)));
      try {
        const writtenKeys = await writer.run();
        return {
          ...writtenKeys,
          expiredCount: expired + writtenKeys.expiredCount,
          selectedCount: selected,
          safetyBackupName: progress.safetyBackupName,
        };
      } finally {
        progress.writtenCount = writer.countWritten();
      }
    },
  );
}

function withKeysToRestore<T>(
  scope: OperationScope,
  backup: Backup,
  topologyId: string,
  selection: KeySelection,
  action: (comparison: BackupComparison, chosen: KeysToRestore, losses: readonly Text[]) => Promise<T>,
): Promise<T> {
  return withBackupComparison(scope, backup, topologyId, async (comparison) => {
    const chosenKeys = await findKeysToRestore(scope, comparison, selection);
    return action(
      comparison,
      chosenKeys,
      await comparison.retryIfMastersChange((target) =>
        findKeyRestoreMemoryProblems(scope, target, chosenKeys.pages),
      ),
    );
  }).catch((error: unknown) => {
    throw wrapServerError(text('{0} was not restored', backup.name), error);
  });
}
