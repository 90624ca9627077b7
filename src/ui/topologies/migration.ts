import { Cancelled, Failure, withoutClaim } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import {
  type MigrationResult,
  type Move,
  type MoveMethod,
  migrationEnd,
  migrationLine,
} from '../../core/model/slots/migration-progress';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { awaitSlowNodes } from '../../core/monitor/await-slow-nodes';
import type { MoveForm } from '../../protocol';
import {
  finishOpenMigration,
  proposeMoves,
  proposeReshard,
  type Resharded,
  undoOpenMigration,
} from '../../topologies/slots/migration';
import { planMoveBack, planRest } from '../../topologies/slots/plans/move-back';
import { movesProblem } from '../../topologies/slots/plans/moves';
import type { Command, CommandContext } from '../core/command-context';
import { confirm, runWithProgress } from '../core/dialogs/confirm';
import { tellResult } from '../core/dialogs/notices';
import { chooseMigration, pickTopology } from '../core/dialogs/pick';
import { t } from '../core/localize';
import { FailedAfterAnswers, runCommand } from '../core/run-command';
import { isSelected } from '../core/tree/selection';
import { queryLoaded } from './loaded';

/**
 * Creates a command that opens a form in the dashboard, where the user sees the plan before anything moves. If invoked
 * on a master, the form starts with it selected.
 * @param which the question if the command was not invoked on a topology
 */
export function moveForm(form: MoveForm, which: Text): Command {
  return async (from, args) => {
    const { context, topology } = await pickTopology(from, args, which, 'movable');
    const node =
      topology.nodes.find(({ id }) => id === args[0]) ??
      topology.nodes.find((one) => isSelected(one.id) && observedRole(one) === 'master');
    context.openDashboard(topology.id, { form, ...(node && { node: node.id }) });
  };
}

/** Pauses a migration: keys being moved still arrive, but no further moves begin. */
export const pauseMigrationCommand: Command = async (context, args) =>
  context.migrations.pause(await chooseMigration(context, args, text('Select a migration to pause')));

export const continueMigrationCommand: Command = async (context, args) =>
  context.migrations.continue(await chooseMigration(context, args, text('Select a migration to continue')));

/** Ends a migration as soon as no slot is open. */
export const cancelMigrationCommand: Command = async (context, args) =>
  context.migrations.cancel(await chooseMigration(context, args, text('Select a migration to cancel')));

/** Moves every open slot on to its target. */
export const finishMigrationCommand: Command = async (from, args) => {
  const which = text('Select a cluster to finish its migration');
  const { context, topology } = await pickTopology(from, args, which, 'unfinished');
  await showMigration(context, topology, t('Finishing the migration in {0}', topology.name), (operation) =>
    finishOpenMigration(context, topology, operation),
  );
};

/** Moves every open slot back to its source. */
export const undoMigrationCommand: Command = async (from, args) => {
  const which = text('Select a cluster to undo its migration');
  const { context, topology } = await pickTopology(from, args, which, 'unfinished');
  await showMigration(context, topology, t('Undoing the migration in {0}', topology.name), (operation) =>
    undoOpenMigration(context, topology, operation),
  );
};

/** Gives every master of a cluster its share of the slots, including masters that have none, and shows the progress. */
export const rebalanceOnto = (first: CommandContext, { id }: TopologySnapshot): Promise<void> =>
  resumable(
    first,
    id,
    async (context) => {
      const topology = await awaitSlowNodes(context.monitor, id);
      const { run } = proposeReshard(context, topology, { how: 'rebalance' });
      await showMigration(context, topology, t('Rebalancing {0}', topology.name), run);
    },
    (what) => text('The shard was added, but needs Rebalance… to get its share of the slots. {0}', what),
  );

/**
 * Starts moving slots and returns. The notification and the dashboard show the progress.
 * @throws Failure if the moves do not fit the cluster's current state
 */
export async function startMoving(
  context: CommandContext,
  topologyId: string,
  moves: readonly Move[],
  method: MoveMethod | undefined,
): Promise<void> {
  await queryLoaded(context, topologyId, 'moveSlots');
  const topology = await awaitSlowNodes(context.monitor, topologyId);
  const problem = movesProblem(topology, moves);
  if (problem) throw new Failure(problem);
  const move = async (own: CommandContext, isAgain: boolean): Promise<void> => {
    const now = isAgain ? await awaitSlowNodes(own.monitor, topologyId) : topology;
    const left = isAgain ? planRest(now, moves) : moves;
    if (left.length === 0) return tellResult(own, topologyId, text('All slots have reached their targets.'));
    const { run } = proposeMoves(own, now, left, { method });
    await showMigration(own, now, t('Moving slots in {0}', now.name), run);
  };
  // Not awaited: `runCommand` reports every failure to the user and never throws.
  void runCommand(context, 'redisTopologyLab.reshard', [topologyId], () =>
    resumable(context, topologyId, move),
  );
}

/** More ranges would not fit in a dialog. */
const SHOWN_RANGES = 6;

/** Offers to return the slots of an earlier migration. Returns at once; failures are shown in a notification. */
export function moveBack(context: CommandContext, topologyId: string, done: readonly Move[]): void {
  void runCommand(context, 'redisTopologyLab.reshard', [topologyId], async () => {
    const topology = await context.monitor.query(topologyId);
    const moves = planMoveBack(topology, done);
    const { lines } = proposeMoves(context, topology, moves, { shownRanges: SHOWN_RANGES });
    const remarks = [text('The slots move with the keys that they contain now.')];
    await confirm({ title: text('Move these slots back?'), remarks, lines }, t('Move Back'));
    await startMoving(context, topologyId, moves, undefined);
  });
}

/**
 * Runs a migration with a notification that shows its progress and can cancel it, even if no dashboard is open. The
 * dashboard and the timeline record the outcome.
 * @throws what `act` throws
 */
async function showMigration(
  context: CommandContext,
  topology: TopologySnapshot,
  title: string,
  act: (operation: OperationContext) => Promise<MigrationResult | Resharded>,
): Promise<void> {
  const { migrations } = context;
  const result = await runWithProgress(context, title, (operation, report) => {
    const end = migrations.onChange((id) => {
      const progress = id === topology.id ? migrations.of(id) : undefined;
      if (progress) report(migrationLine(progress));
    });
    return act(operation).finally(end);
  });
  const summary =
    'summary' in result && !result.method ? result.summary : migrationEnd(result, topology.nodes);
  if (result.remarks.length === 0) return tellResult(context, topology.id, summary);
  for (const what of [summary, ...result.remarks]) context.notify(what);
}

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
