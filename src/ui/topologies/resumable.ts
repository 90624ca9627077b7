import { Cancelled, Failure } from '../../core/model/failure';
import { withoutClaim } from '../../core/model/partly-done';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { Text } from '../../core/model/text';
import { awaitSlowNodes } from '../../core/monitor/await-slow-nodes';
import { finishOpenMigration } from '../../topologies/slots/migration';
import type { CommandContext } from '../core/command-context';
import { runWithProgress } from '../core/dialogs/confirm';
import { t } from '../core/localize';
import { FailedAfterAnswers } from '../core/run-command';

/**
 * Runs work that moves slots. If it breaks off, Try Again closes the slots that it left open and goes on to its goal.
 * @param act plans from the cluster as it is now
 * @param reword says what is left to do, given what failed
 * @throws Failure, Cancelled
 */
export function resumable(
  first: CommandContext,
  topologyId: string,
  act: (context: CommandContext, isAgain: boolean) => Promise<void>,
  reword?: (what: Text) => Text,
): Promise<void> {
  const attempt = async (context: CommandContext, isAgain: boolean): Promise<void> => {
    try {
      if (isAgain) await closeSlots(context, topologyId);
      await act(context, isAgain);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      const { what, next, cause } = error;
      const others = error.remedies.filter((remedy) => remedy !== 'finishMigration');
      // A refusal passes when its cause does. A failure with only other remedies, such as a loss, needs those first.
      const remedies = others.length > 0 ? others : (['retry'] as const);
      const said = { ...error, remedies, next: isAgain || reword ? withoutClaim(next) : next, cause };
      throw new FailedAfterAnswers(new Failure(reword?.(what) ?? what, said), {
        retry: (again) => attempt(again, true),
      });
    }
  };
  return attempt(first, false);
}

async function closeSlots(context: CommandContext, topologyId: string): Promise<void> {
  const topology = await awaitSlowNodes(context.monitor, topologyId);
  if (openSlots(topology).length === 0) return;
  const title = t('Finishing the migration in {0}', topology.name);
  const { outcome, remarks } = await runWithProgress(context, title, (operation) =>
    finishOpenMigration(context, topology, operation),
  );
  for (const remark of remarks) context.notify(remark);
  if (outcome === 'cancelled') throw new Cancelled();
}
