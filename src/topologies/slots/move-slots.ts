import type { MigrationRegistry } from '../../core/activity/running-migrations';
import { nothingChangedFailure } from '../../core/model/failure';
import { countSlots } from '../../core/model/slot-ranges';
import type { MigrationMethod, MigrationResult, SlotMove } from '../../core/model/slots/migration-progress';
import { text } from '../../core/model/text';
import type { OperationScope } from '../nodes/operation-scope';
import { findClusterSearchProblems } from '../nodes/search-problems';
import { waitForSlowNodes } from '../nodes/wait-for-slow-nodes';
import { assertMigrationNodesWritable } from './accepts-writes';
import { moveSlotsAtomically } from './atomic';
import { chooseSafeMigrationMethod, prepareSlotMoves } from './check-moves';
import { copyNewlyLoadedLibraries, planNonKeyDataCopy, waitForSearchIndexes } from './copy-non-key-data';
import { countKeysOfMoves, type SlotMoveWithKeyCounts, totalKeysOf } from './count-keys';
import { moveKeyByKey } from './key-by-key';
import { type MigrationContext, runMigration } from './migrate';
import { ownerLookupViaMonitor } from './migration-node';
import { describeSlotMovesProblem } from './plans/moves';
import type { NonKeyDataPlan } from './plans/plan-non-key-data';

/** The default limit for how long one call may block a source. */
export const DEFAULT_MAX_MIGRATE_CALL_MS = 20;

export interface SlotMoveOptions {
  /** Default: atomic if all nodes involved support it. Atomic migration is avoided where it can drop keys. */
  readonly method?: MigrationMethod;
  /** The longest that a call that moves keys may block a source, in ms. */
  readonly maxMigrateCallMs?: number;
}

/**
 * Moves slots between masters while clients continue. On cancellation, slots in progress are completed: each slot has
 * then either moved completely or stayed where it was, and none is open.
 * @throws Failure when the moves do not fit the cluster (nothing was changed), or naming the node that did not respond
 *   as expected; slots left open can be finished or undone
 */
export async function moveSlots(
  scope: OperationScope,
  migrations: MigrationRegistry,
  topologyId: string,
  moves: readonly SlotMove[],
  options: SlotMoveOptions,
): Promise<MigrationResult> {
  const { monitor, operation } = scope;
  const topology = await waitForSlowNodes(monitor, topologyId, operation.signal);
  const problem = describeSlotMovesProblem(topology, moves);
  if (problem) throw nothingChangedFailure(text('Slots of {0} cannot be moved: {1}', topology.name, problem));
  const countedMoves = await countKeysOfMoves(moves, ownerLookupViaMonitor(monitor, topology));
  const { method, why, isSafetyFallback } = await chooseSafeMigrationMethod(
    monitor,
    topology,
    countedMoves,
    options.method,
  );
  const slotCount = moves.reduce((sum, m) => sum + countSlots(m.slots), 0);
  const blockBudgetMs = options.maxMigrateCallMs ?? DEFAULT_MAX_MIGRATE_CALL_MS;
  operation.reportStep(text('Moving {0} slots of {1}', slotCount, topology.name));
  const migrationSize = { method, slotCount, keyCount: totalKeysOf(countedMoves) };
  let getCompletedMoves = (): readonly SlotMove[] => [];
  const move = async (migration: MigrationContext): Promise<number | undefined> => {
    // A cancellation can end this function after some slots have moved.
    getCompletedMoves = () => migration.progressTracker.completedMoves;
    if (isSafetyFallback) migration.progressTracker.addRemark(why);
    const copyPlan = await planNonKeyDataCopy(migration.nodePool, moves, method);
    await prepareSlotMoves(migration, countedMoves, copyPlan);
    const remainingMoves =
      method === 'atomic' ? await moveAtomicallyWithIndexes(migration, countedMoves, copyPlan) : countedMoves;
    if (remainingMoves.length === 0) return undefined;
    await assertMigrationNodesWritable(migration.nodePool, remainingMoves, 'keyByKey');
    migration.progressTracker.method = 'keyByKey';
    return moveKeyByKey(migration, remainingMoves, 'new');
  };
  const result = await runMigration({ ...scope, topology }, migrations, migrationSize, blockBudgetMs, move);
  const searchProblems = await findClusterSearchProblems(monitor, monitor.store.get(topologyId) ?? topology);
  return { ...result, moves: getCompletedMoves(), remarks: [...result.remarks, ...searchProblems] };
}

/** @returns the moves that are left to be made key by key. @throws LossNotAcceptedFailure, Failure, Cancelled */
async function moveAtomicallyWithIndexes(
  migration: MigrationContext,
  moves: readonly SlotMoveWithKeyCounts[],
  { transfers }: NonKeyDataPlan,
): Promise<SlotMoveWithKeyCounts[]> {
  const { nodePool: nodes, progressTracker: counter, operation } = migration;
  const remainingMoves = await moveSlotsAtomically(migration, moves);
  for (const delivery of transfers)
    if (counter.completedMoves.some(({ from, to }) => from === delivery.from.id && to === delivery.to.id))
      await waitForSearchIndexes(nodes, delivery, operation);
  // A migration that the servers have aborted may not have brought the indexes.
  await copyNewlyLoadedLibraries(migration, remainingMoves, 'keyByKey');
  return remainingMoves;
}
