import type { Application } from '../../core/application';
import { assertActionPossible } from '../../core/model/conditions';
import { Cancelled, describeWithCause, errorMessage, Failure } from '../../core/model/failure';
import { formatBytes, formatCount } from '../../core/model/format';
import { closeSlotsEffects, slotMoveEffects } from '../../core/model/health/effects';
import type { OperationContext } from '../../core/model/operation-context';
import { LossNotAcceptedFailure } from '../../core/model/refuse-loss';
import { countSlots, formatSlots } from '../../core/model/slot-ranges';
import {
  describeMigrationResult,
  type LastMigrationOutcome,
  type MigrationMethod,
  type MigrationResult,
  type SlotMove,
} from '../../core/model/slots/migration-progress';
import type { OperationEffects, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findNodeByName } from '../../core/model/topology';
import type { Proposal } from '../proposal';
import { runOperation } from '../run-operation';
import { checkSlotMoves } from './check-moves';
import { finishOpenSlotMoves, undoOpenSlotMoves } from './close-migration';
import { estimateMigration } from './estimate';
import { moveSlots } from './move-slots';
import { fitInActivityEntry } from './plans/move-back';
import { type MigrationRequestByName, planSlotMoves, resolveMigrationRequest } from './plans/plan-migration';

/** Moves slots of a cluster while clients keep working. @throws Failure, Cancelled */
export const migrateSlots = (
  app: Application,
  topology: TopologySnapshot,
  moves: readonly SlotMove[],
  method: MigrationMethod | undefined,
  operation: OperationContext,
): Promise<MigrationResult> =>
  runWithReporting(
    app,
    topology,
    text('Moving slots in {0}', topology.name),
    slotMoveEffects(moves),
    operation,
    (innerOperation) =>
      moveSlots({ monitor: app.monitor, operation: innerOperation }, app.migrations, topology.id, moves, {
        maxMigrateCallMs: app.maxBlockingCallMs(),
        ...(method && { method }),
      }),
  );

const createCloseSlotsUseCase =
  (close: typeof finishOpenSlotMoves, describe: (topology: string) => Text) =>
  (app: Application, topology: TopologySnapshot, operation: OperationContext): Promise<MigrationResult> =>
    runWithReporting(
      app,
      topology,
      describe(topology.name),
      closeSlotsEffects(topology),
      operation,
      (innerOperation) =>
        close(
          { monitor: app.monitor, operation: innerOperation },
          app.migrations,
          topology.id,
          app.maxBlockingCallMs(),
        ),
    );

/** Moves every open slot on to its target. @throws Failure, Cancelled */
export const finishOpenMigration = createCloseSlotsUseCase(finishOpenSlotMoves, (name) =>
  text('Finishing the migration in {0}', name),
);

/** Moves every open slot back to its source. @throws Failure, Cancelled */
export const undoOpenMigration = createCloseSlotsUseCase(undoOpenSlotMoves, (name) =>
  text('Undoing the migration in {0}', name),
);

/** Runs a migration and reports its outcome to the dashboard and the activity. @throws what `action` throws */
function runWithReporting(
  app: Application,
  topology: TopologySnapshot,
  progressTitle: Text,
  effects: OperationEffects,
  operation: OperationContext,
  action: (operation: OperationContext) => Promise<MigrationResult>,
): Promise<MigrationResult> {
  const { monitor, migrations, activity } = app;
  const hasSucceeded = ({ outcome }: MigrationResult): boolean => outcome === 'done';
  return runOperation(
    app,
    topology,
    { progressTitle, intendedEffects: effects, hasSucceeded },
    operation,
    async (innerOperation) => {
      const endEntry = activity.beginOperation(topology.id, {
        what: progressTitle,
        nodes: [],
        actionsShownAsSteps: [],
        topic: 'slots',
      });
      const recordOutcome = (end: Omit<LastMigrationOutcome, 'at'>, moves: readonly SlotMove[] = []) => {
        const severity = end.outcome === 'done' ? 'good' : end.outcome === 'failed' ? 'error' : 'info';
        migrations.recordResult(topology.id, { at: monitor.now(), ...end });
        endEntry({ severity, what: end.summary, ...(fitInActivityEntry(moves) && { moves }) });
      };
      try {
        const result = await app.featureHooks.observeClientPrograms(
          app,
          topology,
          progressTitle,
          innerOperation,
          () => action(innerOperation),
          {
            slotsMove: true,
          },
        );
        const { outcome, remarks } = result;
        recordOutcome(
          { outcome, summary: describeMigrationResult(result, topology.nodes), remarks },
          result.moves,
        );
        for (const what of result.lossRemarks ?? [])
          activity.addEvent(topology.id, { severity: 'warning', what, nodes: [] });
        return result;
      } catch (error) {
        recordOutcome({ ...describeAbort(error), remarks: [] });
        throw error;
      }
    },
  );
}

function describeAbort(error: unknown): Pick<LastMigrationOutcome, 'outcome' | 'summary'> {
  if (error instanceof Cancelled)
    return { outcome: 'cancelled', summary: text('The slot migration was canceled.') };
  if (error instanceof LossNotAcceptedFailure)
    return { outcome: 'cancelled', summary: text('The slot migration was refused: {0}', error.what) };
  const why = error instanceof Failure ? describeWithAdvice(error) : errorMessage(error);
  return { outcome: 'failed', summary: text('The slot migration failed: {0}', why) };
}

const describeWithAdvice = (failure: Failure): Text =>
  failure.next ? text('{0}. {1}', describeWithCause(failure), failure.next) : describeWithCause(failure);

export interface ReshardOutcome extends Omit<MigrationResult, 'method'> {
  /** Undefined if there was nothing to move. */
  readonly method?: MigrationMethod;
  readonly summary: Text;
}

export interface ReshardProposal extends Proposal<ReshardOutcome> {
  /** Estimates what the move would cost. That takes time, so it is not among the remarks. @throws Failure */
  describeEstimate(): Promise<Text[]>;
}

/** Plans which slots move where. There are no lines if nothing has to move. @throws Failure */
export function proposeReshard(
  app: Application,
  topology: TopologySnapshot,
  request: MigrationRequestByName,
): ReshardProposal {
  assertActionPossible(topology, 'moveSlots');
  const plan = planSlotMoves(topology, resolveMigrationRequest(topology, request));
  if (plan.kind === 'cannot')
    throw new Failure(text('Slots of {0} cannot be moved: {1}', topology.name, plan.why));
  if (plan.kind === 'nothing') {
    const emptyResult = { slotsMoved: 0, keysMoved: 0, tookMs: 0, longestCallMs: undefined, remarks: [] };
    return {
      title: text('Move slots in {0}?', topology.name),
      remarks: [plan.why],
      stepLines: [],
      describeEstimate: async () => [],
      run: async () => ({
        outcome: 'done',
        ...emptyResult,
        summary: text('Nothing was moved. {0}', plan.why),
      }),
    };
  }
  return proposeSlotMoves(app, topology, plan.moves);
}

/**
 * Like {@link proposeReshard}, for moves that the user has chosen.
 * @param options `maxRangesPerLine`: how many ranges of slots a line names
 */
export function proposeSlotMoves(
  app: Application,
  topology: TopologySnapshot,
  moves: readonly SlotMove[],
  {
    method,
    maxRangesPerLine,
  }: { readonly method?: MigrationMethod; readonly maxRangesPerLine?: number } = {},
): ReshardProposal {
  const nameOf = (id: string): string => findNodeByName(topology, id).name;
  return {
    title: text('Move slots in {0}?', topology.name),
    remarks: [],
    stepLines: moves.map(({ from, to, slots }) =>
      text(
        '{0} slots from {1} to {2}: {3}',
        countSlots(slots),
        nameOf(from),
        nameOf(to),
        formatSlots(slots, maxRangesPerLine),
      ),
    ),
    async describeEstimate() {
      const { keys, bytes } = await estimateMigration(app.monitor, topology.id, moves);
      return [text('{0} keys ({1})', formatCount(keys), formatBytes(bytes))];
    },
    runPreflightChecks: (operation) => checkSlotMoves({ monitor: app.monitor, topology, operation }, moves),
    async run(operation) {
      const result = await migrateSlots(app, topology, moves, method, operation);
      return { ...result, summary: describeMigrationResult(result) };
    },
  };
}
