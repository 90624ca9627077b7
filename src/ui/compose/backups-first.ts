import { engineOf, writeAfterBackups } from '../../compose/projects/keep-data';
import type { ServerAtStake } from '../../core/model/observed/next-start';
import type { Text } from '../../core/model/text';
import type { CommandContext } from '../core/command-context';
import { runWithProgress } from '../core/dialogs/confirm';
import { t } from '../core/localize';

/** {@link writeAfterBackups} with progress. If a backup is impossible, it asks the user. @throws Failure, Cancelled */
export async function backUpAndWrite(
  context: CommandContext,
  atStake: readonly ServerAtStake[],
  write: () => Promise<void>,
): Promise<Text[]> {
  if (atStake.length === 0) return write().then(() => []);
  return runWithProgress(context, t('Applying the fix'), (operation) =>
    writeAfterBackups(engineOf(context), atStake, operation, write),
  );
}
