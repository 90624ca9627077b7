import { Cancelled, Failure, withoutNothingChanged } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import {
  describeMigrationProgress,
  describeMigrationResult,
  type MigrationMethod,
  type MigrationResult,
  type SlotMove,
} from '../../core/model/slots/migration-progress';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import type { SlotMoveForm } from '../../protocol';
import { waitForSlowNodes } from '../../topologies/nodes/wait-for-slow-nodes';
import {
  finishOpenMigration,
  proposeReshard,
  proposeSlotMoves,
  type ReshardOutcome,
  undoOpenMigration,
} from '../../topologies/slots/migration';
import { planMoveBack, planRemainingMoves } from '../../topologies/slots/plans/move-back';
import { describeSlotMovesProblem } from '../../topologies/slots/plans/moves';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { confirmInDialog, runWithProgressAndLossPrompt } from '../core/dialogs/confirm';
import { chooseMigratingTopologyId, pickTopology } from '../core/dialogs/pick';
import { t } from '../core/localize';
import { ResumableFailure, runCommandReportingErrors } from '../core/run-command';
import { isSelectedInTree } from '../core/tree/selection';
import { queryAndWaitForDataLoading } from './query-loaded';

/**
 * Creates a command that opens a form in the dashboard, where the user sees the plan before anything moves. If invoked
 * on a master, the form starts with it selected.
 * @param prompt the question if the command was not invoked on a topology
 */
export function createSlotMoveFormCommand(form: SlotMoveForm, prompt: Text): CommandHandler {
  return async (baseContext, args) => {
    const { context, topology } = await pickTopology(baseContext, args, prompt, 'movable');
    const node =
      topology.nodes.find(({ id }) => id === args[0]) ??
      topology.nodes.find((one) => isSelectedInTree(one.id) && observedRole(one) === 'master');
    context.openDashboard(topology.id, { form, ...(node && { node: node.id }) });
  };
}

/** Pauses a migration: keys being moved still arrive, but no further moves begin. */
export const pauseMigrationCommand: CommandHandler = async (context, args) =>
  context.migrations.pause(
    await chooseMigratingTopologyId(context, args, text('Select a migration to pause')),
  );

export const continueMigrationCommand: CommandHandler = async (context, args) =>
  context.migrations.continue(
    await chooseMigratingTopologyId(context, args, text('Select a migration to continue')),
  );

/** Ends a migration as soon as no slot is open. */
export const cancelMigrationCommand: CommandHandler = async (context, args) =>
  context.migrations.cancel(
    await chooseMigratingTopologyId(context, args, text('Select a migration to cancel')),
  );

/** Moves every open slot on to its target. */
export const finishMigrationCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a cluster to finish its migration');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'unfinished');
  await runMigrationWithProgress(
    context,
    topology,
    t('Finishing the migration in {0}', topology.name),
    (operation) => finishOpenMigration(context, topology, operation),
  );
};

/** Moves every open slot back to its source. */
export const undoMigrationCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a cluster to undo its migration');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'unfinished');
  await runMigrationWithProgress(
    context,
    topology,
    t('Undoing the migration in {0}', topology.name),
    (operation) => undoOpenMigration(context, topology, operation),
  );
};

/** Gives every master of a cluster its share of the slots, including masters that have none, and shows the progress. */
export const rebalanceAfterAddingShard = (
  initialContext: CommandContext,
  { id }: TopologySnapshot,
): Promise<void> =>
  runResumableSlotOperation(
    initialContext,
    id,
    async (context) => {
      const topology = await waitForSlowNodes(context.monitor, id);
      const { run } = proposeReshard(context, topology, { how: 'rebalance' });
      await runMigrationWithProgress(context, topology, t('Rebalancing {0}', topology.name), run);
    },
    (what) => text('The shard was added, but needs Rebalance… to get its share of the slots. {0}', what),
  );

/**
 * Starts moving slots and returns. The notification and the dashboard show the progress.
 * @throws Failure if the moves do not fit the cluster's current state
 */
export async function startSlotMoves(
  context: CommandContext,
  topologyId: string,
  moves: readonly SlotMove[],
  method: MigrationMethod | undefined,
): Promise<void> {
  await queryAndWaitForDataLoading(context, topologyId, 'moveSlots');
  const topology = await waitForSlowNodes(context.monitor, topologyId);
  const problem = describeSlotMovesProblem(topology, moves);
  if (problem) throw new Failure(problem);
  const attemptMoves = async (attemptContext: CommandContext, isRetry: boolean): Promise<void> => {
    const currentTopology = isRetry ? await waitForSlowNodes(attemptContext.monitor, topologyId) : topology;
    const remainingMoves = isRetry ? planRemainingMoves(currentTopology, moves) : moves;
    if (remainingMoves.length === 0)
      return attemptContext.notify(text('All slots have reached their targets.'));
    const { run } = proposeSlotMoves(attemptContext, currentTopology, remainingMoves, { method });
    await runMigrationWithProgress(
      attemptContext,
      currentTopology,
      t('Moving slots in {0}', currentTopology.name),
      run,
    );
  };
  // Not awaited: `runCommandReportingErrors` reports every failure to the user and never throws.
  void runCommandReportingErrors(context, 'redisTopologyLab.reshard', [topologyId], () =>
    runResumableSlotOperation(context, topologyId, attemptMoves),
  );
}

/** More ranges would not fit in a dialog. */
const MAX_SHOWN_RANGES = 6;

/** Offers to return the slots of an earlier migration. Returns at once; failures are shown in a notification. */
export function offerToMoveSlotsBack(
  context: CommandContext,
  topologyId: string,
  completedMoves: readonly SlotMove[],
): void {
  void runCommandReportingErrors(context, 'redisTopologyLab.reshard', [topologyId], async () => {
    const topology = await context.monitor.queryNodesOrThrow(topologyId);
    const moves = planMoveBack(topology, completedMoves);
    const { stepLines: lines } = proposeSlotMoves(context, topology, moves, {
      maxRangesPerLine: MAX_SHOWN_RANGES,
    });
    const remarks = [text('The slots move with the keys that they contain now.')];
    await confirmInDialog(
      { title: text('Move these slots back?'), remarks, stepLines: lines },
      t('Move Back'),
    );
    await startSlotMoves(context, topologyId, moves, undefined);
  });
}

/**
 * Runs a migration with a notification that shows its progress and can cancel it, even if no dashboard is open. The
 * dashboard and the activity record the outcome.
 * @throws what `migrate` throws
 */
async function runMigrationWithProgress(
  context: CommandContext,
  topology: TopologySnapshot,
  title: string,
  migrate: (operation: OperationContext) => Promise<MigrationResult | ReshardOutcome>,
): Promise<void> {
  const { migrations } = context;
  const result = await runWithProgressAndLossPrompt(context, title, (operation, report) => {
    const unsubscribe = migrations.onChange((id) => {
      const progress = id === topology.id ? migrations.progressOf(id) : undefined;
      if (progress) report(describeMigrationProgress(progress));
    });
    return migrate(operation).finally(unsubscribe);
  });
  const summary =
    'summary' in result && !result.method ? result.summary : describeMigrationResult(result, topology.nodes);
  for (const message of [summary, ...result.remarks]) context.notify(message);
}

/**
 * Runs work that moves slots. If it breaks off, Try Again closes the slots that it left open and goes on to its goal.
 * @param callback plans from the cluster's current state
 * @param rewordFailure says what is left to do, given what failed
 * @throws Failure, Cancelled
 */
export function runResumableSlotOperation(
  initialContext: CommandContext,
  topologyId: string,
  callback: (context: CommandContext, isRetry: boolean) => Promise<void>,
  rewordFailure?: (what: Text) => Text,
): Promise<void> {
  const attempt = async (context: CommandContext, isRetry: boolean): Promise<void> => {
    try {
      if (isRetry) await closeOpenSlots(context, topologyId);
      await callback(context, isRetry);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      const { what, next, cause } = error;
      const otherRemedies = error.remedies.filter((remedy) => remedy !== 'finishMigration');
      // A refusal ends when its cause does, so it can be retried. A failure that has other remedies, such as a loss,
      // needs those first.
      const remedies = otherRemedies.length > 0 ? otherRemedies : (['retry'] as const);
      const failureDetails = {
        ...error,
        remedies,
        next: isRetry || rewordFailure ? withoutNothingChanged(next) : next,
        cause,
      };
      throw new ResumableFailure(new Failure(rewordFailure?.(what) ?? what, failureDetails), {
        retry: (retryContext) => attempt(retryContext, true),
      });
    }
  };
  return attempt(initialContext, false);
}

async function closeOpenSlots(context: CommandContext, topologyId: string): Promise<void> {
  const topology = await waitForSlowNodes(context.monitor, topologyId);
  if (openSlots(topology).length === 0) return;
  const title = t('Finishing the migration in {0}', topology.name);
  const { outcome, remarks } = await runWithProgressAndLossPrompt(context, title, (operation) =>
    finishOpenMigration(context, topology, operation),
  );
  for (const remark of remarks) context.notify(remark);
  if (outcome === 'cancelled') throw new Cancelled();
}
