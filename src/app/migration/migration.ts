import { Cancelled, errorMessage, existing, Failure, withCause } from '../../domain/model/failure';
import { closing, moving } from '../../domain/model/health/effects';
import { LossRefused } from '../../domain/model/loss';
import type { OperationContext } from '../../domain/model/operation-context';
import type { Move } from '../../domain/model/slots/move';
import type { SlotStats } from '../../domain/model/slots/slot-stats';
import type { Effects, TopologySnapshot } from '../../domain/model/snapshot';
import { type Text, text } from '../../domain/model/text';
import {
  type MigrationEnd,
  type MigrationEstimate,
  type MigrationResult,
  type MoveMethod,
  migrationEnd,
} from '../../domain/topologies/migration/migration-progress';
import { areWorthKeeping } from '../../domain/topologies/migration/move-back';
import { movesProblem } from '../../domain/topologies/migration/moves';
import { finishMigration as finish, undoMigration as undo } from '../../operations/migration/close-migration';
import { estimateMigration as estimate, slotHeat as heat } from '../../operations/migration/estimate';
import { moveSlots as move } from '../../operations/migration/move-slots';
import type { Application } from '../application';
import { runOperation } from '../run-operation';

/**
 * Estimates what moving slots would cost.
 * @param moves may be out of date, or come from another program
 * @throws Failure if the moves are not possible, or a master is not responding
 */
export async function estimateMigration(
  { monitor }: Application,
  topologyId: string,
  moves: readonly Move[],
): Promise<MigrationEstimate> {
  const topology = existing(monitor.store.get(topologyId));
  const problem = movesProblem(topology, moves);
  if (problem) throw new Failure(problem);
  return estimate(monitor, topologyId, moves);
}

/** What each slot costs its server, if the servers measure that. @throws Failure if no master is responding */
export const slotHeat = ({ monitor }: Application, topologyId: string): Promise<SlotStats> =>
  heat(monitor, topologyId);

/** Moves slots of a cluster while clients keep working. @throws Failure, Cancelled */
export const moveSlots = (
  app: Application,
  topology: TopologySnapshot,
  moves: readonly Move[],
  method: MoveMethod | undefined,
  operation: OperationContext,
): Promise<MigrationResult> =>
  run(app, topology, text('Moving slots in {0}', topology.name), moving(moves), operation, (own) =>
    move(
      app.monitor,
      app.migrations,
      topology.id,
      moves,
      { budgetMs: app.blockBudgetMs(), ...(method && { method }) },
      own,
    ),
  );

/** Moves every open slot on to its target. @throws Failure, Cancelled */
export const finishMigration = (
  app: Application,
  topology: TopologySnapshot,
  operation: OperationContext,
): Promise<MigrationResult> =>
  run(
    app,
    topology,
    text('Finishing the migration in {0}', topology.name),
    closing(topology),
    operation,
    (own) => finish(app.monitor, app.migrations, topology.id, own, app.blockBudgetMs()),
  );

/** Moves every open slot back to its source. @throws Failure, Cancelled */
export const undoMigration = (
  app: Application,
  topology: TopologySnapshot,
  operation: OperationContext,
): Promise<MigrationResult> =>
  run(
    app,
    topology,
    text('Undoing the migration in {0}', topology.name),
    closing(topology),
    operation,
    (own) => undo(app.monitor, app.migrations, topology.id, own, app.blockBudgetMs()),
  );

/** Runs a migration and reports its outcome to the dashboard and the timeline. @throws what `act` throws */
function run(
  app: Application,
  topology: TopologySnapshot,
  doing: Text,
  effects: Effects,
  operation: OperationContext,
  act: (operation: OperationContext) => Promise<MigrationResult>,
): Promise<MigrationResult> {
  const { monitor, migrations, timeline } = app;
  const hasSucceeded = ({ outcome }: MigrationResult): boolean => outcome === 'done';
  return runOperation(app, topology, { doing, effects, hasSucceeded }, operation, async (own) => {
    const endEntry = timeline.begin(topology.id, { what: doing, nodes: [], gathers: [], topic: 'slots' });
    const conclude = (end: Omit<MigrationEnd, 'at'>, moves: readonly Move[] = []) => {
      const severity = end.outcome === 'done' ? 'good' : end.outcome === 'failed' ? 'error' : 'info';
      migrations.conclude(topology.id, { at: monitor.now(), ...end });
      endEntry({ severity, what: end.what, ...(areWorthKeeping(moves) && { moves }) });
    };
    try {
      const result = await app.features.observePrograms(app, topology, doing, own, () => act(own), {
        slotsMove: true,
      });
      const { outcome, remarks } = result;
      conclude({ outcome, what: migrationEnd(result, topology.nodes), remarks }, result.moves);
      for (const what of result.losses ?? [])
        timeline.note(topology.id, { severity: 'warning', what, nodes: [] });
      return result;
    } catch (error) {
      conclude({ ...broken(error), remarks: [] });
      throw error;
    }
  });
}

function broken(error: unknown): Pick<MigrationEnd, 'outcome' | 'what'> {
  if (error instanceof Cancelled)
    return { outcome: 'cancelled', what: text('The slot migration was canceled.') };
  if (error instanceof LossRefused)
    return { outcome: 'cancelled', what: text('The slot migration was refused: {0}', error.what) };
  const why = error instanceof Failure ? inOneLine(error) : errorMessage(error);
  return { outcome: 'failed', what: text('The slot migration failed: {0}', why) };
}

const inOneLine = (failure: Failure): Text =>
  failure.next ? text('{0}. {1}', withCause(failure), failure.next) : withCause(failure);
