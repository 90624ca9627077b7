import type { Migrations } from '../../core/activity/running-migrations';
import { refusedWith } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { countSlots } from '../../core/model/slot-ranges';
import type { MigrationResult, Move, MoveMethod } from '../../core/model/slots/migration-progress';
import { text } from '../../core/model/text';
import { awaitSlowNodes } from '../../core/monitor/await-slow-nodes';
import type { NodeControl } from '../../core/monitor/roles';
import { searchFaults } from '../nodes/modules';
import { assertAcceptWrites } from './accepts-writes';
import { moveAtomically } from './atomic';
import { awaitIndexes, carryAgain, planForMoves } from './carry-beside-keys';
import { prepareMoves, safeMethod } from './check-moves';
import { type CountedMove, countMoves, keysIn } from './count-keys';
import { moveKeyByKey } from './key-by-key';
import { type MigrationContext, migrate } from './migrate';
import { monitoredOwners } from './migration-node';
import { movesProblem } from './plans/moves';
import type { CarryingPlan } from './plans/plan-carrying';

/** Default limit for how long one call may block a source, in ms. */
export const DEFAULT_BUDGET_MS = 20;

export interface MoveOptions {
  /** Default: atomic if all nodes involved support it. Atomic migration is avoided where it can drop keys. */
  readonly method?: MoveMethod;
  /** The longest that a call that moves keys may block a source, in ms. */
  readonly budgetMs?: number;
}

/**
 * Moves slots between masters while clients continue. On cancellation, slots in progress are completed: each slot has
 * then either moved completely or stayed where it was, and none is open.
 * @throws Failure when the moves do not fit the cluster (nothing was changed), or naming the node that did not respond
 *   as expected; slots left open can be finished or undone
 */
export async function moveSlots(
  monitor: NodeControl,
  migrations: Migrations,
  topologyId: string,
  moves: readonly Move[],
  options: MoveOptions,
  operation: OperationContext,
): Promise<MigrationResult> {
  const topology = await awaitSlowNodes(monitor, topologyId, operation.signal);
  const problem = movesProblem(topology, moves);
  if (problem) throw refusedWith(text('Slots of {0} cannot be moved: {1}', topology.name, problem));
  const counted = await countMoves(moves, monitoredOwners(monitor, topology));
  const { method, why, isForced } = await safeMethod(monitor, topology, counted, options.method);
  const slots = moves.reduce((sum, m) => sum + countSlots(m.slots), 0);
  const budgetMs = options.budgetMs ?? DEFAULT_BUDGET_MS;
  operation.step(text('Moving {0} slots of {1}', slots, topology.name));
  const size = { method, slots, keys: keysIn(counted) };
  let moved = (): readonly Move[] => [];
  const move = async (migration: MigrationContext): Promise<number | undefined> => {
    // A cancellation can end this function after some slots have moved.
    moved = () => migration.counter.moved;
    if (isForced) migration.counter.remark(why);
    const carrying = await planForMoves(migration.nodes, moves, method);
    await prepareMoves(migration, counted, carrying);
    const left = method === 'atomic' ? await moveWithIndexes(migration, counted, carrying) : counted;
    if (left.length === 0) return undefined;
    await assertAcceptWrites(migration.nodes, left, 'keyByKey');
    migration.counter.method = 'keyByKey';
    return moveKeyByKey(migration, left, 'new');
  };
  const result = await migrate(monitor, migrations, topology, size, budgetMs, operation, move);
  const faults = await searchFaults(monitor, monitor.store.get(topologyId) ?? topology);
  return { ...result, moves: moved(), remarks: [...result.remarks, ...faults] };
}

/** @returns the moves that are left to be made key by key. @throws LossRefused, Failure, Cancelled */
async function moveWithIndexes(
  migration: MigrationContext,
  moves: readonly CountedMove[],
  { deliveries }: CarryingPlan,
): Promise<CountedMove[]> {
  const { nodes, counter, operation } = migration;
  const left = await moveAtomically(migration, moves);
  for (const delivery of deliveries)
    if (counter.moved.some(({ from, to }) => from === delivery.from.id && to === delivery.to.id))
      await awaitIndexes(nodes, delivery, operation);
  // A migration that the servers have aborted may not have brought the indexes.
  await carryAgain(migration, left, 'keyByKey');
  return left;
}
