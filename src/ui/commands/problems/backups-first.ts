import { engineOf, writeAfterBackups } from '../../../app/compose/keep-data';
import type { ServerAtStake } from '../../../domain/compose/next-start';
import type { Text } from '../../../domain/model/text';
import type { CommandContext } from '../../command-context';
import { t } from '../../localize';
import { runWithProgress } from '../dialogs/confirm';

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
